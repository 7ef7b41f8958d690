#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures claims that contend for a pool: claims.py REDLOCK [PART...]."""

import os
import statistics
import subprocess
import sys
import time
from pathlib import Path

from servers import postgres_url, servers

REDLOCK = os.path.abspath(sys.argv[1])


def start(line):
    return subprocess.Popen([REDLOCK, *line.split()], stdout=subprocess.DEVNULL)


def run(line, succeeds=True):
    began = time.monotonic()
    process = start(line)
    _, status, usage = os.wait4(process.pid, 0)
    if (status == 0) != succeeds:
        sys.exit(f"unexpected status {status}: {line[:80]}")
    return time.monotonic() - began, usage.ru_maxrss * 1024 / 1e6


def define(pool, count):
    os.environ["REDLOCK_POOL"] = pool
    Path("units").write_text(f"[board] isolation\nb[1:{count}] rack={{}}\n")
    run("pool define units")


def claims():
    define("claims", 10)
    began = time.monotonic()
    jobs = [start("claim -q -w 5m board -- sleep 0.5") for _ in range(200)]
    if failed := sum(job.wait() != 0 for job in jobs):
        sys.exit(f"{failed} of 200 claims failed")
    print(f"200 claims over 10 units succeeded in {time.monotonic() - began:.1f} s")
    began = time.monotonic()
    for job in [start("--version") for _ in range(200)]:
        job.wait()
    print(f"starting 200 processes takes {time.monotonic() - began:.1f} s")
    for count in (1000, 10000):
        define(f"racks{count}", count)
        seconds, _ = run("claim -q board:2 --same rack -- true", succeeds=False)
        print(f"an unsatisfiable --same over {count} racks: {seconds:.2f} s")


def burst(count):
    """Returns the processor time of each of some simultaneous claims, in milliseconds."""
    jobs = [start("claim -q board -- sleep 0.1") for _ in range(count)]
    ends = [os.wait4(job.pid, 0) for job in jobs]
    if failed := sum(status != 0 for _, status, _ in ends):
        sys.exit(f"{failed} of {count} claims failed")
    return 1000 * sum(use.ru_utime + use.ru_stime for _, _, use in ends) / count


def bursts():
    for store in ("sqlite:pools.db", URL):
        os.environ["REDLOCK_POOL_STORE"] = store
        for count in (1000, 10000):
            define(f"burst{count}{store[0]}", count)
            alone = statistics.median(burst(1) for _ in range(9))
            each = statistics.median(burst(200) for _ in range(3))
            name = f"{store.split(':')[0]}, {count} units"
            print(f"{name}: {alone:.0f} ms alone, {each:.0f} ms among 200")


def cpu_seconds(jobs):
    rows = [Path(f"/proc/{job.pid}/stat").read_text().split() for job in jobs]
    return sum(int(row[13]) + int(row[14]) for row in rows) / os.sysconf("SC_CLK_TCK")


def waiters():
    define("waiters", 10)
    jobs = []
    try:
        for count in (10, 30):
            jobs += [start("claim -q board -- sleep 600") for _ in range(count)]
            time.sleep(5)
        before = cpu_seconds(jobs[10:])
        time.sleep(15)
        share = (cpu_seconds(jobs[10:]) - before) / 15
        if any(job.poll() is not None for job in jobs):
            sys.exit("a claim has ended")
        print(f"30 waiters behind 10 holders: {share:.1%} of a core")
    finally:
        for job in reversed(jobs):
            job.terminate()
        for job in jobs:
            job.wait()


with servers(REDLOCK) as port:
    URL = os.environ["REDLOCK_POOL_STORE"] = postgres_url(port)
    for part in (claims, bursts, waiters):
        if part.__name__ in sys.argv[2:] or len(sys.argv) == 2:
            part()
