#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures delayed jobs on PostgreSQL: their rate, and an idle worker beside a million that wait.

Usage: jobs.py REDLOCK. JobCalls must be beside the command.
"""

import os
import statistics
import subprocess
import sys
import time
from pathlib import Path

from servers import postgres_url, servers

REDLOCK = os.path.abspath(sys.argv[1])
COUNT = 20_000
IDLE_SECONDS = 120


def seconds(worker, kind, count):
    print(kind, count, file=worker.stdin, flush=True)
    return float(worker.stdout.readline())


def processor_time(worker):
    fields = Path(f"/proc/{worker.pid}/stat").read_text().split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


with servers(REDLOCK) as port:
    program = Path(REDLOCK).with_name("JobCalls")
    command = [program, postgres_url(port), os.environ["REDLOCK_REDIS"]]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, **pipes) as worker:
        rates = {"jobs": [], "sagas": []}
        for kind in [*rates] * 3:
            rates[kind].append(COUNT / seconds(worker, kind, COUNT))
        for kind, values in rates.items():
            print(f"{kind}: {statistics.median(values):.0f} a second", flush=True)
        rate = 1_000_000 / seconds(worker, "waiting", 1_000_000)
        print(f"enqueued: {rate:.0f} a second", flush=True)
        before = processor_time(worker)
        time.sleep(IDLE_SECONDS)
        share = (processor_time(worker) - before) / IDLE_SECONDS
        print(f"idle beside a million waiting jobs: {share:.2%} of a core")
