#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Times commands and library calls at a usual size and at ten times that.

Usage: scale.py REDLOCK [MODULE...]. Library calls need ModuleCalls beside REDLOCK.
Times and memory are medians of three runs; a fourth counts the round trips.
"""

import io
import os
import shlex
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

from scale_rows import MODULES
from scale_stores import Store
from servers import servers

REDLOCK = os.path.abspath(sys.argv[1])
CALLS = Path(REDLOCK).with_name("ModuleCalls")
PROGRESS = sys.stderr if sys.stderr.isatty() else io.StringIO()
PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}


def trips_of(store, work):
    before = store.round_trips()
    work()
    return None if before is None else store.round_trips() - before


def peak_megabytes(process):
    status = Path(f"/proc/{process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) / 1000


def run(store, row, number, is_counted=False):
    """Returns seconds, processor seconds and megabytes. `!` expects a refusal; `$` is another program."""
    words = shlex.split(row.lstrip("!$").replace("{i}", str(number)))
    program = [] if row[0] == "$" else [REDLOCK]
    # A child of this process would inherit its peak memory.
    command = ["/usr/bin/time", "-o", "usage", "-f", "%U %S %M", *program, *words]
    began = time.monotonic()
    result = subprocess.run(
        command,
        env=store.environment(is_counted),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
    )
    seconds = time.monotonic() - began
    if (result.returncode != 0) != (row[0] == "!"):
        sys.exit(f"{row}: status {result.returncode}: {result.stderr[-300:]}")
    user, system, peak = map(float, Path("usage").read_text().split()[-3:])
    return seconds, user + system, peak / 1000


def measure_command(store, row, reset):
    runs = []
    for number in (1, 2, 3):
        reset()
        runs.append(run(store, row, number))
    trips = None
    if store.kind != "sqlite" and row[0] != "$":
        reset()
        trips = trips_of(store, lambda: run(store, row, 4, is_counted=True))
    return (*map(statistics.median, zip(*runs, strict=True)), trips)


def measure_call(store, name, concurrency="1"):
    """The figures of one call, among as many as take a third of a second."""
    count = int(concurrency)

    def start(url):
        return subprocess.Popen(
            [CALLS, name, url, os.environ["REDLOCK_REDIS"]], **PIPES
        )

    def repeat(process):
        print(count, concurrency, file=process.stdin, flush=True)
        return float(process.stdout.readline()) / count

    with start(store.url) as process:
        repeat(process)
        count *= max(1, min(100, int(0.3 / repeat(process) / count)))
        seconds = statistics.median(repeat(process) for _ in range(3))
        peak = peak_megabytes(process)
    with start(store.counted_url) as process:
        repeat(process)
        trips = trips_of(store, lambda: repeat(process))
    return seconds, None, peak, trips and trips / count


def measure_serve(store):
    """The processor time of an idle dashboard, for each second."""

    def used():
        fields = Path(f"/proc/{process.pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    command = [REDLOCK, "serve", "--bind", "127.0.0.1", "--port", "0"]
    with subprocess.Popen(command, env=store.environment(), **PIPES) as process:
        time.sleep(4)
        before = used()
        time.sleep(SERVE_SECONDS)
        share, peak = (used() - before) / SERVE_SECONDS, peak_megabytes(process)
        process.terminate()
    return None, share, peak, None


def sweep(module, kind, factor, port):
    with Store(REDLOCK, kind, module.__name__, factor, port) as store:
        for entry in module(store, factor):
            row, reset = entry if isinstance(entry, tuple) else (entry, lambda: None)
            print(f"\r{kind} ×{factor}: {row[:60]}\033[K", end="\r", file=PROGRESS)
            if row == "serve":
                yield "serve, each idle second", measure_serve(store)
            elif not row.startswith("call "):
                name = row.split()[1] + " alone" if row[0] == "$" else row
                yield name, measure_command(store, row, reset)
            elif CALLS.exists():
                yield row, measure_call(store, *row.split()[1:])


def cell(small, large, unit=1):
    if large is None:
        return " " * 17
    return f"{small * unit:7.{int(small * unit < 10)}f} → {large * unit:<7.{int(large * unit < 10)}f}"


SERVE_SECONDS = int(os.getenv("SERVE_SECONDS", "20"))
signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
with servers(REDLOCK) as postgres_port:
    for module, kinds in MODULES.items():
        for kind in (
            kinds if module.__name__ in sys.argv[2:] or len(sys.argv) == 2 else []
        ):
            usual, tenfold = (
                list(sweep(module, kind, f, postgres_port)) for f in (1, 10)
            )
            titles = "".join(
                f"{title:^17}" for title in ("ms", "CPU ms", "MB", "round trips")
            )
            print(
                f"\n{module.__name__} in {kind}: {module.__doc__}, and tenfold\n{'':32}{titles}"
            )
            for (name, small), (_, large) in zip(usual, tenfold, strict=True):
                cells = map(cell, small, large, (1000, 1000, 1, 1))
                print(f"{name:31.31} {''.join(cells)}".rstrip(), flush=True)
