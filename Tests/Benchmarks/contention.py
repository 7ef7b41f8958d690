#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures the processor time of a library call among 100, 1,000 and 10,000 concurrent callers.

Usage: contention.py REDLOCK [CALL[:KEYS]...]. It needs ModuleCalls beside REDLOCK.
Each figure is the median of three runs, on PostgreSQL and three nodes.
"""

import os
import select
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

from servers import postgres_url, psql, servers

REDLOCK: str = os.path.abspath(sys.argv[1])
PROGRAM: Path = Path(REDLOCK).with_name("ModuleCalls")
CALLS: str = "lock slot several-names election trigger reserve turn session claim saga"
CALLERS: tuple[int, ...] = (100, 1_000, 10_000)
RUN_SECONDS: int = int(os.getenv("RUN_SECONDS", "300"))


def processor_seconds(process: subprocess.Popen[str]) -> float:
    """Reads the Linux clock that clock_getcpuclockid(3) returns for the process."""
    return time.clock_gettime(~process.pid << 3 | 2)


def microseconds_per_call(process: subprocess.Popen[str], callers: int) -> float:
    """Makes at least 1,000 calls, in waves of concurrent callers."""
    assert process.stdin and process.stdout
    count: int = max(callers, 1_000)
    before: float = processor_seconds(process)
    print(count, callers, file=process.stdin, flush=True)
    if not select.select([process.stdout], [], [], RUN_SECONDS)[0]:
        raise RuntimeError(f"{callers} callers took over {RUN_SECONDS} s")
    if not process.stdout.readline():
        raise RuntimeError(f"one of {callers} callers has failed")
    return (processor_seconds(process) - before) * 1e6 / count


def measure(call: str, keys: str, url: str) -> None:
    print(f"{call:14}{keys:>7}", end="", flush=True)
    command: list[str] = [str(PROGRAM), call, url, os.environ["REDLOCK_REDIS"], keys]
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
        try:
            microseconds_per_call(process, CALLERS[0])
            figures: list[float] = []
            for callers in CALLERS:
                runs = (microseconds_per_call(process, callers) for _ in range(3))
                figures.append(statistics.median(runs))
                print(f"{figures[-1]:9.0f}", end="", flush=True)
            print(f"{figures[-1] / figures[0]:7.2f}", flush=True)
        except RuntimeError as error:
            process.kill()
            print(f"  {error}", flush=True)


signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
with servers(REDLOCK) as port:
    print(f"{'µs per call':14}{'keys':>7}", *(f"{n:8}" for n in CALLERS), " ratio")
    for entry in sys.argv[2:] or CALLS.split():
        name, *counts = entry.split(":")
        for key_count in counts or ("1", "100" if name == "claim" else "10000"):
            database: str = f"{name.replace('-', '_')}_{key_count}"
            psql(postgres_url(port), f"CREATE DATABASE {database}")
            measure(name, key_count, postgres_url(port, database))
