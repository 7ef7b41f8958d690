#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the shop, crontab workers, an election, claims through a gate and the dashboard, through maintenance and an upgrade.

Usage: endurance.py REDLOCK PREVIOUS_REDLOCK [MINUTES]. ExampleShop must be beside each command.
"""

import collections
import itertools
import json
import os
import re
import shutil
import signal
import socket
import statistics
import sys
import threading
import time
from pathlib import Path

from clients import NEW_SERVERS
from deployment import ROOT, Deployment, get
from namespaces import wait_until

PERIOD = 5
# A second holder finds the file locked.
GUARDED = "exec 9>{folder}/guard-{name}; flock -n 9 || echo {name} >>{folder}/overlaps; echo {entry} >>{folder}/{name}; {work}"
# The growth that counts as level: a factor, and an amount.
TOLERANCES = {"kB": (1.1, 1024), "descriptors": (1.1, 3), "count": (1.15, 5)}


def upgrade_commands():
    """The commands in the steps of the changelog's latest upgrade procedure."""
    procedure = (ROOT / "CHANGELOG.md").read_text().split("\n### ")[1]
    return re.findall(r"`(redlock [^`]*)`", procedure)


class Endurance:
    def __init__(self, site, previous):
        self.site, self.previous = site, Path(previous).resolve()
        self.is_running, self.problems, self.shops = True, [], {}
        self.counts = collections.Counter()
        self.samples = collections.defaultdict(list)
        self.command = self.previous
        self.is_store_down = False
        self.claimants = threading.Semaphore(2)
        leader = self.guarded("terms", "$REDLOCK_FENCING_TOKEN", "exec sleep infinity")
        self.services = {
            "serve": ("the dashboard is at", "serve --bind 10.0.0.9"),
            "gate": (
                "listens",
                "pool gate --unit board --to 10.0.0.6:2300 --listen 10.0.0.6:7304 --state gate.state",
            ),
            "cleaner": ("", "pool cleaner device -- true"),
        }
        for name in "ab":
            self.services[f"worker-{name}"] = (
                "ready for",
                f"schedule run jobs --worker {name} --grace 30s",
            )
            self.services[f"candidate-{name}"] = (
                "",
                f"elect --identity {name} chief -c '{leader}'",
            )

    def guarded(self, name, entry, work):
        return GUARDED.format(
            folder=self.site.folder, name=name, entry=entry, work=work
        )

    def start(self, name):
        pattern, line = self.services[name]
        self.site.start_until(pattern, name, f"{self.command} {line}")

    def repeat(self, action, pause):
        def loop():
            while self.is_running:
                try:
                    action()
                except Exception as error:
                    self.problems.append(f"{action.__name__}: {error!r}"[:1500])
                time.sleep(pause)

        thread = threading.Thread(target=loop, daemon=True)
        thread.start()
        return thread

    # The load

    def serve_device(self, server):
        """Logs the token that each claim sends, and returns it."""
        while True:
            with server.accept()[0] as link, link.makefile("rwb", 0) as stream:
                try:
                    if token := stream.readline():
                        with open(self.site.folder / "device", "ab") as log:
                            log.write(token)
                        stream.write(token)
                except OSError:
                    pass

    def claim(self):
        talk = "exec 3<>/dev/tcp/${REDLOCK_UNIT_1_ADDRESS/://}; echo $REDLOCK_FENCING_TOKEN >&3; read -u 3; sleep 0.3"
        job = self.guarded("claims", "$REDLOCK_FENCING_TOKEN", talk)
        with self.claimants:
            status = self.site.run(
                f"{self.command} claim -w 2m device -- bash -ec '{job}' 2>>claims.log || echo $?"
            )
        self.counts[f"claims with exit code {status.strip() or 0}"] += 1

    def buy(self):
        number = self.counts["buyers"]
        self.counts["buyers"] += 1
        name = f"shop-{'ab'[number % 2]}"
        shop, was_down = self.shops[name], self.is_store_down
        try:
            if shop:
                self.site.buy(shop, f"buyer{number}")
                self.counts["orders"] += 1
        except AssertionError:
            if not was_down and not self.is_store_down and shop == self.shops[name]:
                raise

    def sample(self):
        figures = {}
        for name, process in list(self.site.processes.items()):
            if process.poll() is not None and self.site.processes.get(name) is process:
                self.site.processes.pop(name)
                self.problems.append(f"{name} exited with {process.returncode}")
            try:
                status = Path(f"/proc/{process.pid}/status").read_text()
                figures[name, "kB"] = int(status.split("RssAnon:")[1].split()[0])
                figures[name, "descriptors"] = len(
                    os.listdir(f"/proc/{process.pid}/fd")
                )
            except (OSError, IndexError):
                pass
        for name, line in {
            "Redis keys": "redis-cli -h 10.0.0.3 DBSIZE",
            "Redis connections": "redis-cli -h 10.0.0.3 CLIENT LIST | wc -l",
            "PostgreSQL connections": "psql -XAt shop -c 'SELECT count(*) FROM pg_stat_activity'",
        }.items():
            if (value := self.site.run(line, check=False).strip()).isdigit():
                figures[name, "count"] = int(value)
        get(f"http://{self.site.subnet}9:7180/metrics")
        get(f"http://{self.site.subnet}9:7180/")
        for key, value in figures.items():
            self.samples[key].append((time.monotonic(), value))

    # The maintenance

    def wait_for_votes(self):
        wait_until(
            lambda: time.sleep(1)
            or "3 of 3" in self.site.run(f"{self.command} doctor", False),
            120,
        )

    def restart_nodes(self):
        for host in (1, 2, 3):
            self.site.stop(f"redis-{host}")
            self.site.start_redis(host)
            self.wait_for_votes()
            time.sleep(2)

    def replace_node(self):
        self.site.stop("redis-1", signal.SIGKILL)
        shutil.rmtree(self.site.folder / "redis-1")
        self.site.start_redis(1)
        self.wait_for_votes()

    def restart_store(self):
        self.is_store_down = True
        self.site.stop("postgresql", signal.SIGINT)
        time.sleep(2)
        self.site.start_postgresql()
        time.sleep(5)
        self.is_store_down = False

    def back_up(self):
        self.site.run("pg_dump -Fc shop >shop.dump; vacuumdb -qz shop")
        self.site.run("for n in 1 2 3; do redis-cli -h 10.0.0.$n BGREWRITEAOF; done")

    def hand_over(self):
        for name in "ab":
            self.site.run(f"{self.command} elect --handover {name} chief")

    def reload(self):
        for name in "ab":
            self.site.processes[f"worker-{name}"].send_signal(signal.SIGUSR2)

    def start_all(self):
        for name in self.services:
            self.start(name)
        path = f"{self.command.parent}:{self.site.environment['PATH']}"
        for name in ("shop-a", "shop-b"):
            self.shops[name] = self.site.start_shop(name, PATH=path)

    def upgrade(self):
        """Follows the changelog's procedure, while a buyer has an article in the cart."""
        site, store = self.site, self.site.store()
        migrate, check = upgrade_commands()
        site.visit(self.shops["shop-a"], "loyal", "sign-in loyal", "click mug 1 1")
        began = time.monotonic()
        for _ in range(2):
            self.claimants.acquire()
        self.shops = dict.fromkeys(self.shops)
        for name in [*self.shops, *self.services]:
            site.stop(name)
        site.run(migrate, STORE=store)
        self.command = site.redlock
        self.start_all()
        self.claimants.release(2)
        self.counts["seconds of pause"] = round(time.monotonic() - began, 1)
        site.run(check, STORE=store)
        site.visit(self.shops["shop-b"], "loyal", "order")
        self.counts["orders before the upgrade"] = self.counts["orders"]
        self.counts["orders"] += 1

    def maintain(self, until):
        steps = [self.restart_nodes, self.back_up, self.hand_over]
        steps += [self.restart_store, self.reload, self.replace_node]
        for step in itertools.cycle(steps):
            if time.monotonic() > until:
                return
            step()
            self.counts[step.__name__] += 1
            time.sleep(20)

    # The checks

    def check_holders(self):
        if overlaps := self.site.text("overlaps"):
            self.problems.append(f"overlaps: {overlaps.split()}")
        for name in ("terms", "claims", "device"):
            tokens = [int(token) for token in self.site.text(name).split()]
            self.counts[name] = len(tokens)
            if not tokens or tokens != sorted(set(tokens)):
                self.problems.append(f"the tokens of {name} do not increase")

    def check_occurrences(self):
        """Each occurrence must have run once, or be in the ledger as skipped, lost or cancelled."""
        times = [int(time) for time in self.site.text("runs").split()]
        if len(times) != len(set(times)):
            self.problems.append("an occurrence ran twice")
        reported = self.site.sql(
            "SELECT first_ms / 1000, last_ms / 1000 FROM schedule_omissions WHERE task = 'tick' UNION ALL"
            " SELECT scheduled_ms / 1000, scheduled_ms / 1000 FROM schedule_runs WHERE task = 'tick' AND state <> 'succeeded'"
        )
        ranges = [list(map(int, line.split("|"))) for line in reported.split()]
        missing = set(range(min(times), max(times), PERIOD)) - set(times)
        silent = [t for t in missing if not any(a <= t <= b for a, b in ranges)]
        self.counts["runs"], self.counts["reported misses"] = len(times), len(missing)
        self.counts["stopped or failed runs"] = int(
            self.site.sql(
                "SELECT count(*) FROM schedule_runs WHERE state <> 'succeeded'"
            )
        )
        if silent or time.time() - max(times) > 60:
            self.problems.append(
                f"unreported misses: {silent}, last run at {max(times)}"
            )

    def check_shop(self):
        is_open = "SELECT count(*) FROM sagas WHERE closed_ms IS NULL"
        wait_until(lambda: self.site.sql(is_open) == "0")
        self.site.run(f"redlock stock audit --store {self.site.store()}")
        shipped, paid = self.site.sql(
            "SELECT count(*) FROM orders WHERE state = 'shipped';"
            "SELECT cents / 900 FROM accounts WHERE name = 'the shop'"
        ).split()
        if not int(shipped) == int(paid) >= self.counts["orders"]:
            self.problems.append(f"{shipped} orders shipped, and {paid} paid")

    def check_growth(self, first, middle, last):
        print("Medians of the last two sixths:")
        for (name, unit), samples in sorted(self.samples.items()):
            before, after = (
                statistics.median(value for at, value in samples if start <= at < end)
                for start, end in ((first, middle), (middle, last))
            )
            print(f"  {name}, {unit}: {before:.0f}, {after:.0f}")
            factor, amount = TOLERANCES[unit]
            if after > before * factor + amount and not name.startswith(
                ("redis-", "postgresql")
            ):
                self.problems.append(f"{name} grows: {before} to {after} {unit}")

    def run(self, seconds):
        site = self.site
        for host in (1, 2, 3):
            site.start_redis(host)
        site.start_postgresql()
        store = site.store()
        site.environment |= {
            "REDLOCK_REDIS": ",".join(f"redis://{site.subnet}{n}" for n in (1, 2, 3)),
            "REDLOCK_LEDGER": store,
            "REDLOCK_POOL_STORE": store,
            "REDLOCK_POOL": "lab",
        }
        job = self.guarded(
            "runs", '$(date -d "$REDLOCK_SCHEDULED_FOR" +\\%s)', "sleep 1"
        )
        (site.folder / "jobs").write_text(f"#: name=tick\n@every {PERIOD}s {job}\n")
        site.run(
            f"{self.previous} init; echo '[device]\nboard gate=10.0.0.6:7304' | {self.previous} pool define -",
            **NEW_SERVERS,
        )
        device = site.enter_context(socket.create_server((site.subnet + "6", 2300)))
        threading.Thread(target=self.serve_device, args=[device], daemon=True).start()
        self.start_all()
        site.run(
            f"{self.previous} stock receive mug 1000000 --at warehouse --key a --store {store}"
        )

        began = time.monotonic()
        loads = [(self.claim, 0.5), (self.claim, 0.5), (self.buy, 1), (self.sample, 5)]
        threads = [self.repeat(*load) for load in loads]
        self.maintain(until=began + seconds / 9)
        self.upgrade()
        self.maintain(until=began + seconds)
        self.is_running = False
        for thread in threads:
            thread.join()
        self.check_holders()
        self.check_occurrences()
        self.check_shop()
        self.check_growth(*(began + seconds * sixths / 6 for sixths in (4, 5, 6)))
        print(json.dumps(self.counts, indent=2), *self.problems, sep="\n")
        return bool(self.problems)


def main(redlock, previous, minutes="90"):
    with Deployment(redlock) as site:
        try:
            return Endurance(site, previous).run(60 * float(minutes))
        finally:
            logs = Path(".build/endurance")
            shutil.rmtree(logs, ignore_errors=True)
            logs.mkdir(parents=True)
            for log in site.folder.glob("*.log"):
                shutil.copy(log, logs)
            print(f"the logs are in {logs}")


sys.exit(main(*sys.argv[1:]))
