#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures large crontabs and bursts on Linux: crontab.py REDLOCK [scale|burst|jobs]."""

import contextlib
import os
import resource
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

REDLOCK = os.path.abspath(sys.argv[1])


def redlock(*words):
    return subprocess.check_output([REDLOCK, *words], text=True)


def wait_for(condition):
    start = time.monotonic()
    while not condition():
        if time.monotonic() - start > 180:
            sys.exit("timed out:\n" + Path("log").read_text()[-2000:])
        time.sleep(0.05)
    return time.monotonic() - start


def lines(path):
    return Path(path).read_text().splitlines() if Path(path).exists() else []


def write_crontab(tasks):
    named = (f"#: name=t{number}\n{task}\n" for number, task in enumerate(tasks))
    Path("tab").write_text("REDLOCK_ON=any\nCRON_TZ=Europe/Berlin\n" + "".join(named))


@contextlib.contextmanager
def worker(name, *options):
    os.environ["REDLOCK_LEDGER"] = f"sqlite:{name}.db"
    # The lock servers allow a scheduler only one ledger.
    command = [REDLOCK, "schedule", "run", "tab", f"--name={name}", *options]
    with open("log", "w") as log, subprocess.Popen(command, stderr=log) as process:
        try:
            yield process, wait_for(lambda: "is ready" in Path("log").read_text())
        finally:
            process.terminate()
    if process.returncode != 0:
        sys.exit(f"the worker exited with {process.returncode}")


def scale():
    for count in (1000, 10000):
        write_crontab(f"{n % 60} {n % 23} {n % 28 + 1} * * true" for n in range(count))
        start = time.monotonic()
        redlock("schedule", "check", "tab")
        check = time.monotonic() - start
        with worker(count) as (process, ready):
            time.sleep(11)
            status = Path(f"/proc/{process.pid}/status").read_text()
        peak = int(status.split("VmHWM:")[1].split()[0]) * 1024 / 1e6
        print(f"{count} tasks: check {check:.2f} s, ready {ready:.1f} s, {peak:.0f} MB")


def burst():
    resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))
    for name, count, seconds in (("burst", 1000, 1), ("pause", 224, 300)):
        due = time.time() + 10
        fields = time.strftime("CRON_TZ=UTC %S %M %H * * *", time.gmtime(due))
        task = f"{fields} echo $REDLOCK_TASK >>{name}; sleep {seconds}"
        write_crontab(["@yearly true"] + [task] * count)
        with worker(name, "--dialect", "robfig") as (process, _):
            wait_for(lambda name=name, count=count: len(lines(name)) >= count)
            print(f"{count} tasks started within {time.time() - int(due):.1f} s")
            if name == "pause":
                process.send_signal(signal.SIGSTOP)
                time.sleep(12)
                process.send_signal(signal.SIGCONT)
                start = time.monotonic()
                redlock("schedule", "trigger", "t0", "--wait", f"--name={name}")
                print(f"recovered {time.monotonic() - start:.1f} s after a pause")
        if not count == len(lines(name)) == len(set(lines(name))):
            sys.exit("a task ran twice")
        failures = redlock("schedule", "failures", f"--name={name}")
        if name == "burst" and "no run has" not in failures:
            sys.exit(failures)


def supervision_kilobytes(process):
    """Sums the proportional memory of a worker's children: its guardians."""
    tasks = Path(f"/proc/{process.pid}/task").glob("*/children")
    children = [child for task in tasks for child in task.read_text().split()]
    rollups = (Path(f"/proc/{child}/smaps_rollup").read_text() for child in children)
    return sum(int(rollup.split("Pss:")[1].split()[0]) for rollup in rollups)


def jobs(count=1000):
    due = time.time() + 12
    fields = time.strftime("CRON_TZ=UTC %S %M %H * * *", time.gmtime(due))
    write_crontab([f"{fields} echo $REDLOCK_TASK >>jobs; exec sleep 300"] * count)
    options = ("--dialect", "robfig", "--grace", "0")
    with contextlib.ExitStack() as stack:
        workers = [stack.enter_context(worker("jobs", *options))[0] for _ in range(3)]
        wait_for(lambda: len(lines("jobs")) >= count)
        seconds = time.time() - int(due)
        each = sum(map(supervision_kilobytes, workers)) / count
        print(f"{count} jobs on three workers: {seconds:.1f} s, {each:.0f} kB each")


with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
    nodes = redlock("local", "up", "--nodes", "3", "--directory", f"{folder}/nodes")
    os.environ.update(REDLOCK_REDIS=nodes.split("=", 1)[1].strip("'\n"), HOME=folder)
    try:
        # The burst comes last, because it lowers the limit of open files for good.
        for part in (scale, jobs, burst):
            if part.__name__ in sys.argv[2:] or len(sys.argv) == 2:
                part()
    finally:
        redlock("local", "down", "--directory", f"{folder}/nodes")
