#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Upgrades three servers with `redlock init --update`, while the commands of both releases contend for two locks.

Usage: upgrade.py REDLOCK PREVIOUS_REDLOCK. Fails if two jobs overlap, or if a fencing token does not increase.
"""

import collections
import signal
import socket
import sys
import threading
import time
from pathlib import Path

from deployment import Deployment
from namespaces import wait_until

HOSTS = (1, 2, 3)
NAMES = ("plain", "raised")
FENCE = 4_000_000_000_000_000
OPTIONS = "--max-ttl 3s --node-timeout 300ms"
# Grants of each name by a release, before the trial goes on.
GRANTS = 25
# The kernel frees the lock of a job that is killed.
JOB = """
exec 9>>"$1.guard"
flock -n 9 || echo "$1" >>overlaps
echo "$2 $REDLOCK_FENCING_TOKEN" >>"$1.tokens"
sleep 0.02
"""


class Trial:
    def __init__(self, site, previous):
        self.site = site
        self.commands = {"old": Path(previous).resolve(), "new": site.redlock}
        self.is_running, self.kills = True, 0

    def grants(self, name):
        """The release and the token of each grant, in order."""
        lines = self.site.text(f"{name}.tokens").split("\n")[:-1]
        return [(release, int(token)) for release, token in map(str.split, lines)]

    def await_grants(self, release):
        def counts():
            return [sum(r == release for r, _ in self.grants(name)) for name in NAMES]

        before = counts()
        wait_until(lambda: all(n >= b + GRANTS for n, b in zip(counts(), before)), 180)

    def contend(self, release, name):
        line = f"{self.commands[release]} run {OPTIONS} --ttl 3s --wait 2s {name} -- sh job {name} {release}"
        while self.is_running:
            if self.site.run(f"{line} || echo refused"):
                time.sleep(0.2)

    # The forms of the upgrade

    def update(self):
        self.site.run(f"redlock init --update {OPTIONS}")

    def update_with_kills(self):
        """Kills the command when the first record is retired, and again when the first is converted."""
        for marker in (b"retired", b"format=2"):
            with socket.create_connection((self.site.subnet + "1", 6379)) as server:
                process = self.site.start("update", f"redlock init --update {OPTIONS}")
                while process.poll() is None:
                    server.sendall(b"GET redlock:node\r\n")
                    if marker in server.recv(4096):
                        process.kill()
                        break
                self.kills += process.wait() == -signal.SIGKILL
            # Clients of both releases meet the unfinished set, for longer than a quarantine.
            time.sleep(8)
        self.update()

    def update_without_a_node(self):
        self.site.stop("redis-3", signal.SIGKILL)
        self.await_grants("old")
        self.update()
        self.await_grants("new")
        self.site.start_redis(3)
        record = "redis-cli -h 10.0.0.3 GET redlock:node"
        wait_until(lambda: "format=2" in self.site.run(record))
        # The node that has returned is needed for every grant from here on.
        self.site.stop("redis-1", signal.SIGKILL)

    # The whole

    def run(self, upgrade):
        site = self.site
        for host in HOSTS:
            site.start_redis(host)
        nodes = ",".join(f"redis://{site.subnet}{host}" for host in HOSTS)
        site.environment["REDLOCK_REDIS"] = nodes
        (site.folder / "job").write_text(JOB)
        site.run(f"{self.commands['old']} init {OPTIONS}")
        site.run(f"{self.commands['old']} fence raised --at-least {FENCE} {OPTIONS}")
        threads = [
            threading.Thread(target=self.contend, args=[release, name])
            for release in self.commands
            for name in NAMES * 2
        ]
        for thread in threads:
            thread.start()
        try:
            self.await_grants("old")
            upgrade(self)
            self.await_grants("new")
            # The old command must not take the set back.
            site.run(f"! {self.commands['old']} init --update {OPTIONS}")
            self.await_grants("new")
        finally:
            self.is_running = False
            for thread in threads:
                thread.join()
        return self.judge()

    def judge(self):
        """Returns the counts of what happened, and those of what must not."""
        counts = collections.Counter(kills=self.kills)
        faults = collections.Counter(overlaps=len(self.site.text("overlaps").split()))
        for name in NAMES:
            grants = self.grants(name)
            counts.update(f"{release} grants" for release, _ in grants)
            pairs = list(zip(grants, grants[1:]))
            faults["falling tokens"] += sum(b[1] <= a[1] for a, b in pairs)
            faults["old after new"] += sum(a[0] < b[0] for a, b in pairs)
        faults["below the fence"] = sum(t <= FENCE for _, t in self.grants("raised"))
        return counts, faults


def main(redlock, previous):
    has_failed = False
    for upgrade in (Trial.update, Trial.update_with_kills, Trial.update_without_a_node):
        with Deployment(redlock) as site:
            counts, faults = Trial(site, previous).run(upgrade)
        numbers = [*counts.items(), *faults.items()]
        print(f"{upgrade.__name__}:", ", ".join(f"{k} {n}" for k, n in numbers))
        has_failed |= any(faults.values())
    return has_failed


sys.exit(main(*sys.argv[1:]))
