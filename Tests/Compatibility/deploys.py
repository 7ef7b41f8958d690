# SPDX-License-Identifier: Apache-2.0
"""Leaves a schedule ledger in the middle of a deploy, for fixtures."""

import json
import time
from contextlib import contextmanager

LEAP_DAY = "CRON_TZ=UTC\n0 0 29 2 * "


@contextmanager
def worker(site, name, files):
    """A worker that is killed at the end, so that it cannot tidy up."""
    for file, text in files.items():
        (site.folder / file).write_text(text)
    process = site.start("redlock", f"schedule run --worker {name} {' '.join(files)}")
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the ledger did not reach the state"
        time.sleep(0.2)


def wait_for_log(process, text):
    while text not in (line := process.stderr.readline()):
        assert line, process.wait()


def tasks(site):
    return json.loads(site.run("schedule list"))["tasks"]


def run_and_pause(site, process):
    wait_for_log(process, "ready for")
    [name] = [task["name"] for task in tasks(site) if "~" in task["name"]]
    site.run("schedule trigger", f"{name} --key once --wait")
    site.run("schedule pause", f"{name} --note audit")


def rollout(site):
    """One worker has the old crontab, and one has the new and a rejected file."""
    named = "#: name=report\n0 {} 29 2 * true\n"
    old = LEAP_DAY + "echo backup\n" + named.format(1) + "#: name=gone\n@yearly true\n"
    new = LEAP_DAY + "echo backup --full\n" + named.format(2)
    with worker(site, "old", {"jobs": old}) as process:
        run_and_pause(site, process)
        site.run("schedule forget", "gone")
        with worker(site, "new", {"jobs": new, "broken": "61 * * * * true\n"}):
            wait_until(lambda: "rejected" in site.run("schedule failures"))
            wait_until(lambda: '"new"' in site.run("schedule list"))
