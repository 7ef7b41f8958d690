#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs Swift Testing with a time limit for every test.

    limit_tests.py SECONDS REPORT.xml COMMAND...

The `.timeLimit` trait only cancels a task, which does not end a blocked thread or
a lost continuation. If no test starts or ends for SECONDS, this script kills the
process, fails the tests that were running, and runs the rest in a new process.
"""

from __future__ import annotations

import json
import re
import signal
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from xml.sax.saxutils import quoteattr

# A fault that hangs every test must not cost the limit once for each of them.
MAXIMUM_HANGS: int = 3
BACKTRACE_SECONDS: int = 30


@dataclass
class Progress:
    """The state of the test functions, from the event stream of Swift Testing."""

    planned: set[str] = field(default_factory=set)
    running: set[str] = field(default_factory=set)
    ended: set[str] = field(default_factory=set)
    failed: set[str] = field(default_factory=set)

    def apply(self, record: dict[str, Any]) -> bool:
        """Applies one record, and returns whether it shows progress."""
        payload: dict[str, Any] = record["payload"]
        kind: str = payload["kind"]
        if kind == "function":
            self.planned.add(payload["id"])
        test: str = payload.get("testID", "")
        if test not in self.planned:
            return False
        if kind == "testStarted":
            self.running.add(test)
        elif kind == "testEnded":
            self.running.discard(test)
            self.ended.add(test)
        elif kind == "issueRecorded" and not payload["issue"]["isKnown"]:
            self.failed.add(test)
        return kind in ("testStarted", "testEnded", "testCaseEnded")

    def xunit(self) -> str:
        """The report that the killed process did not write."""
        lines: list[str] = ["<testsuite>"]
        for test in sorted(self.ended | self.running):
            suite, _, name = map(quoteattr, test.partition("/"))
            result: str = "<failure/>" if test in self.failed | self.running else ""
            lines.append(f"<testcase classname={suite} name={name}>{result}</testcase>")
        return "\n".join([*lines, "</testsuite>\n"])


def wait(process: subprocess.Popen[bytes], seconds: float) -> int | None:
    try:
        return process.wait(seconds)
    except subprocess.TimeoutExpired:
        return None


def run(command: list[str], limit: float, progress: Progress) -> int | None:
    """Returns the exit status, or None if the process was killed at the limit."""
    with tempfile.NamedTemporaryFile(prefix="redlock-events.") as events:
        process: subprocess.Popen[bytes] = subprocess.Popen(
            [*command, "--event-stream-version", "0"]
            + ["--event-stream-output-path", events.name]
        )
        try:
            deadline: float = time.monotonic() + limit
            partial: bytes = b""
            while time.monotonic() < deadline:
                if (status := wait(process, 0.2)) is not None:
                    return status
                *lines, partial = (partial + events.read()).split(b"\n")
                for line in lines:
                    if progress.apply(json.loads(line)):
                        deadline = time.monotonic() + limit
            # The Swift runtime prints a backtrace on this signal.
            process.send_signal(signal.SIGABRT)
            wait(process, BACKTRACE_SECONDS)
            return None
        finally:
            process.kill()
            process.wait()


def main(limit: float, report: Path, command: list[str]) -> int:
    for hangs in range(MAXIMUM_HANGS):
        progress: Progress = Progress()
        path: Path = report.with_suffix(f".{hangs}.xml") if hangs else report
        status: int | None = run(
            [*command, "--xunit-output", str(path)], limit, progress
        )
        if status is not None:
            return int(status != 0 or hangs > 0)
        path.write_text(progress.xunit())
        for test in sorted(progress.running) or ["The test process"]:
            print(f"\n✘ {test} exceeded the time limit of {limit:g} s", flush=True)
        done: set[str] = progress.ended | progress.running
        if not progress.running or done == progress.planned:
            break
        for test in sorted(done):
            command = [*command, "--skip", f"^{re.escape(test)}$"]
    return 1


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    sys.exit(main(float(sys.argv[1]), Path(sys.argv[2]), sys.argv[3:]))
