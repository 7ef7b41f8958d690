#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the suites of a Swift Testing program, each in a process of its own.

The tags of Tests/Support/TestSupport/Tags.swift select a test's phase. The
`.timeLimit` trait only cancels a task, which does not end a blocked thread, so this
script kills a process in which no test starts or ends within the limit. It fails the
running test, and runs the rest of the suite in a new process.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

PROCESSORS: int = os.cpu_count() or 1
# The number of concurrent processes of each phase. Most tests wait most of the time.
WIDTHS: dict[str, int] = {
    "untagged": 3 * PROCESSORS,
    "deadline": 2 * PROCESSORS,
    "load": 1,
}
BACKTRACE_SECONDS: int = 30
EVENT_OPTIONS: list[str] = ["--event-stream-version", "0", "--event-stream-output-path"]


@dataclass
class Suite:
    """The tests of one suite in one phase, and their results."""

    name: str
    tests: set[str]
    running: set[str] = field(default_factory=set)
    ended: set[str] = field(default_factory=set)
    skipped: set[str] = field(default_factory=set)
    failed: set[str] = field(default_factory=set)
    seconds: float = 0

    def apply(self, event: dict[str, Any]) -> bool:
        """Applies one event, and returns whether it shows progress."""
        test: str = event.get("testID", "")
        kind: str = event["kind"]
        if test not in self.tests:
            return False
        if kind == "testStarted":
            self.running.add(test)
        elif kind == "testEnded":
            self.running.discard(test)
            self.ended.add(test)
        elif kind == "testSkipped":
            self.skipped.add(test)
        elif kind == "issueRecorded" and not event["issue"]["isKnown"]:
            self.failed.add(test)
        return kind in ("testStarted", "testEnded", "testCaseEnded")


def list_tests(program: list[str]) -> dict[str, set[str]]:
    """Returns the tags of each test, including those of its suites."""
    with tempfile.NamedTemporaryFile() as events:
        subprocess.run(
            [*program, "--list-tests", *EVENT_OPTIONS, events.name],
            env=os.environ | {"SWT_EXPERIMENTAL_EVENT_STREAM_FIELDS_ENABLED": "1"},
            stdout=subprocess.DEVNULL,
            check=True,
        )
        records: list[dict[str, Any]] = [json.loads(line)["payload"] for line in events]
    tags: dict[str, set[str]] = {
        record["id"]: {tag.lstrip(".") for tag in record.get("_tags", [])}
        for record in records
    }
    if not any(tags.values()):
        sys.exit("this version of Swift Testing does not list tags")
    return {
        record["id"]: tags[record["id"]] | tags.get(record["id"].split("/")[0], set())
        for record in records
        if record["kind"] == "function"
    }


def watch(
    process: subprocess.Popen[bytes], events: Path, suite: Suite, limit: float
) -> str | None:
    """Follows the events of a process; returns the cause if it ends abnormally."""
    deadline: float = time.monotonic() + limit
    partial: bytes = b""
    with events.open("rb") as stream:
        while time.monotonic() < deadline:
            status: int | None = process.poll()
            *lines, partial = (partial + stream.read()).split(b"\n")
            for line in lines:
                if suite.apply(json.loads(line)["payload"]):
                    deadline = time.monotonic() + limit
            if status is not None:
                is_normal: bool = status == 0 or (status == 1 and bool(suite.failed))
                return None if is_normal and not suite.running else "crashed"
            time.sleep(0.05)
    # The Swift runtime prints a backtrace on this signal.
    process.send_signal(signal.SIGABRT)
    try:
        process.wait(BACKTRACE_SECONDS)
    except subprocess.TimeoutExpired:
        process.kill()
    return f"exceeded the time limit of {limit:g} s"


def run(suite: Suite, program: list[str], limit: float) -> None:
    """Runs every test of a suite, and prints the output that concerns failures."""
    start: float = time.monotonic()
    while remaining := suite.tests - suite.ended - suite.skipped - suite.failed:
        pattern: str = "^(" + "|".join(map(re.escape, sorted(remaining))) + ")$"
        with tempfile.TemporaryFile() as log, tempfile.NamedTemporaryFile() as events:
            process: subprocess.Popen[bytes] = subprocess.Popen(
                [*program, "--no-parallel", "--filter", pattern]
                + [*EVENT_OPTIONS, events.name],
                stdout=log,
                stderr=log,
            )
            cause: str | None = watch(process, Path(events.name), suite, limit)
            if not cause and remaining - suite.ended - suite.skipped:
                cause = "did not run"
            log.seek(0)
            output: str = log.read().decode(errors="replace")
        report: list[str] = re.findall(
            r"^✘ .* recorded an issue.*(?:\n[^◇✔✘].*){0,12}", output, re.MULTILINE
        )
        if cause:
            culprits: set[str] = suite.running or remaining - suite.ended or remaining
            report += [f"✘ {test} {cause}" for test in sorted(culprits)]
            report += output.splitlines()[-80:]
            suite.failed |= culprits
            suite.running = set()
        if report:
            lines: list[str] = "\n".join(report).splitlines()[:200]
            print("\n".join(line[:600] for line in lines), flush=True)
    suite.seconds = time.monotonic() - start


def main() -> int:
    parser: argparse.ArgumentParser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--filter", default="", help="a pattern of test identifiers")
    parser.add_argument("--phase", action="append", choices=WIDTHS)
    parser.add_argument("--long", action="store_true", help="include the long tests")
    parser.add_argument("--limit", type=float, default=420, help="in seconds")
    parser.add_argument("program")
    options: argparse.Namespace = parser.parse_args()
    program: list[str] = [options.program, "--testing-library", "swift-testing"]

    phases: dict[str, dict[str, Suite]] = defaultdict(dict)
    for test, tags in list_tests(program).items():
        if re.search(options.filter, test) and (options.long or "long" not in tags):
            phase: str = max(tags & WIDTHS.keys(), default="untagged")
            name: str = test.split("/")[0]
            phases[phase].setdefault(name, Suite(name, set())).tests.add(test)

    suites: list[Suite] = []
    for phase in options.phase or WIDTHS:
        # The suites of the command take longest, so they start first.
        queue: list[Suite] = sorted(
            phases[phase].values(),
            key=lambda suite: ("CLI" not in suite.name, suite.name),
        )
        with ThreadPoolExecutor(WIDTHS[phase]) as pool:
            list(pool.map(lambda suite: run(suite, program, options.limit), queue))
        suites += queue

    for suite in sorted(suites, key=lambda suite: -suite.seconds):
        if suite.seconds >= 10:
            print(f"{suite.seconds:7.1f} s  {suite.name}")
    failed: int = sum(len(suite.failed) for suite in suites)
    passed: int = sum(len(suite.ended - suite.failed) for suite in suites)
    print(f"{passed} passed, {failed} failed")
    return int(failed > 0 or passed == 0)


if __name__ == "__main__":
    sys.exit(main())
