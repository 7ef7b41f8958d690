#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sends TERM to a service with all six modules at random moments, while other instances run.

Usage: terminations.py REDLOCK COUNT. It needs AllModulesService beside REDLOCK.
Each instance must exit with 0 within its grace, leave no lock, and record no failure.
"""

import os
import random
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Benchmarks"))
from servers import postgres_url, psql, servers

REDLOCK: str = os.path.abspath(sys.argv[1])
PROGRAM: Path = Path(REDLOCK).with_name("AllModulesService")
GRACE_SECONDS: int = 3
FAILURES: dict[str, str] = {
    "failed or lost runs": "schedule_runs WHERE state IN ('failed', 'lost')",
    "failed saga steps": "saga_events WHERE kind IN ('failed', 'stuck')",
}


def terminate_one(number: int, store: str) -> tuple[float, list[str]]:
    """Returns the seconds from TERM to the exit, and the problems."""
    label: str = f"instance-{number:04}"
    nodes: str = os.environ["REDLOCK_REDIS"]
    command: list[str] = [str(PROGRAM), label, store, nodes, str(GRACE_SECONDS)]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        assert process.stdout
        process.stdout.readline()
        time.sleep(random.Random(number).uniform(0.05, 2.5))
        start: float = time.monotonic()
        process.terminate()
        try:
            log: str = process.communicate(timeout=60)[1]
        except subprocess.TimeoutExpired:
            process.kill()
            log = process.communicate()[1]
    seconds: float = time.monotonic() - start
    locks: str = subprocess.check_output([REDLOCK, "list"], text=True)
    problems: list[str] = [line for line in locks.splitlines() if label in line]
    if process.returncode != 0 or seconds > GRACE_SECONDS:
        problems.append(f"{label}: {process.returncode} after {seconds:.1f} s: {log}")
    return seconds, problems


with servers(REDLOCK) as port, ThreadPoolExecutor(4) as executor:
    url: str = postgres_url(port)
    numbers: range = range(int(sys.argv[2]))
    results = list(executor.map(lambda number: terminate_one(number, url), numbers))
    findings: list[str] = [problem for _, problems in results for problem in problems]
    for name, rows in FAILURES.items():
        if count := int(psql(url, f"SELECT count(*) FROM {rows}")):
            findings.append(f"{count} {name}")
    print(psql(url, "SELECT state, count(*) FROM schedule_runs GROUP BY 1"))
times: list[float] = [seconds for seconds, _ in results]
print(
    f"{len(times)} exits with a grace of {GRACE_SECONDS} s:",
    f"median {statistics.median(times):.1f} s, longest {max(times):.1f} s",
)
sys.exit("\n".join(findings) or None)
