#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A short use of each command group, for the interface check and for fixtures."""

import os
import shlex
import subprocess
import tempfile
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

STORE_VARIABLES = "LEDGER SESSIONS STOCK POOL_STORE SAGAS".split()
SAGA = "01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc"


class Site:
    """Private lock servers, and the programs of one build."""

    def __init__(self, programs, folder):
        self.programs, self.folder = Path(programs).resolve(), folder
        self.environment = {
            k: v for k, v in os.environ.items() if not k.startswith("REDLOCK")
        }
        self.transcript = []

    def start(self, program, line):
        return subprocess.Popen(
            [self.programs / program, *shlex.split(line)],
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def call(self, program, line, status=0):
        process = self.start(program, line)
        output, errors = process.communicate(timeout=120)
        assert process.returncode == status, (line, process.returncode, output, errors)
        return output, errors

    def run(self, command, arguments="", status=0):
        output, errors = self.call("redlock", f"{command} --json {arguments}", status)
        self.transcript.append((command, output + errors))
        return output

    @contextmanager
    def background(self, line):
        process = self.start("redlock", line)
        try:
            yield process
        finally:
            process.terminate()
            process.communicate(timeout=60)

    @contextmanager
    def redis(self, name, count, options=""):
        line, _ = self.call(
            "redlock", f"local up --nodes {count} --directory {name} {options}"
        )
        try:
            yield shlex.split(line)[1].partition("=")[2].split(",")
        finally:
            self.call("redlock", f"local down --directory {name}")

    def use(self, store):
        self.environment.update({f"REDLOCK_{name}": store for name in STORE_VARIABLES})

    def locks(self, lease=""):
        self.run("acquire", f"deploy --note migration {lease}")
        self.run("acquire", f"archive --shared --label bob {lease}")
        for _ in range(2):
            self.run("run", "report --record 4 -c true")

    def ledger(self):
        tasks = "#: name=backup\n0 0 29 2 * true\n#: name=report\n0 0 29 2 * echo no paper; false\n"
        (self.folder / "crontab").write_text("CRON_TZ=UTC\n" + tasks)
        with self.background("schedule run crontab") as worker:
            log = ""
            while "ready for" not in log:
                line = worker.stderr.readline()
                assert line, (worker.wait(), log)
                log += line
            self.run("schedule trigger", "backup --wait")
            self.run("schedule trigger", "report --wait", status=1)
            self.run("schedule pause", "report --note broken")
            self.run("schedule list")

    def sessions(self):
        return self.call("StoreClient", "sessions")[0].split()

    def sagas(self):
        self.call("StoreClient", f"sagas {SAGA} crash")

    def waits(self):
        self.call("StoreClient", f"waits {SAGA}")

    def marks(self):
        self.call("StoreClient", f"marks {SAGA}")

    def jobs(self):
        self.call("StoreClient", "jobs")

    def stock(self):
        self.run("stock init")
        self.run("stock receive", "mug 10 --at berlin --key delivery")
        self.run("stock reserve", "mug 2 --for 1h --key sold")
        self.run("stock commit", "sold")
        self.run("stock reserve", "mug 3 --for 1h --key held")

    def pools(self):
        (self.folder / "lab.pool").write_text(
            "[board] process-group\nboard-1\nboard-2\n"
        )
        self.run("pool define", "lab.pool")
        self.run("pool bench", "board-2 --note smoke")
        self.run("claim", "board --label ann -c true")


@contextmanager
def site_of(programs):
    with ExitStack() as stack:
        site = Site(programs, Path(stack.enter_context(tempfile.TemporaryDirectory())))
        site.nodes = stack.enter_context(site.redis("nodes", 3))
        site.environment["REDLOCK_REDIS"] = ",".join(site.nodes)
        yield site


def retrying(action):
    """Repeats an action while it raises OSError, for a minute at most."""
    for _ in range(600):
        try:
            return action()
        except OSError:
            time.sleep(0.1)
    return action()
