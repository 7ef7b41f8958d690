#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the manual's recipes for a locked block through faults, while a rival waits for the lock.

Usage: blocks.py REDLOCK [TIMES]. The processes of the block hold a file lock, so the rival detects any overlap.
"""

import json
import os
import signal
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from deployment import Deployment, recipe
from namespaces import wait_until

# The work ignores TERM, so only the final KILL ends it.
WORK: str = "#!/bin/sh\ntrap '' TERM; exec 9>judge; flock -s 9; touch held; sleep 600\n"

# For each language: the program, a marker of its recipe, the placeholder in it, and the bodies that replace that.
LANGUAGES: dict[str, tuple[str, str, str, dict[str, str]]] = {
    "shell": (
        "sh",
        "./first-half",
        "./first-half\n./second-half",
        {
            "subprocess": "./work",
            "fork": "(sleep 600) & touch held",
            "blocked": "trap '' TERM; exec 9>judge; flock -s 9; touch held; while :; do sleep 0.1; done",
        },
    ),
    "Python": (
        "python3",
        "contextlib",
        "print(token, flush=True)",
        {
            "subprocess": "subprocess.run(['./work'])",
            "fork": "import time; os.fork() or exit(); os.wait(); os.fork() or time.sleep(600); open('held', 'w')",
            "blocked": "import fcntl, signal, time; signal.signal(15, signal.SIG_IGN); judge = open('judge', 'w');"
            " fcntl.flock(judge, fcntl.LOCK_SH); open('held', 'w'); time.sleep(600)",
        },
    ),
    "Node": (
        "node --input-type=module -",
        "child_process",
        "console.log(token)",
        {
            "subprocess": "await promisify(execFile)('./work')",
            "fork": "{ (await import('node:child_process')).spawn('sleep', ['600'], {stdio: 'inherit'}).unref(); execFileSync('touch', ['held']); }",
            "blocked": "{ process.on('SIGTERM', () => {}); execFileSync('./work'); }",
        },
    ),
}


def lose(site: Deployment, name: str) -> None:
    """Cuts the holder off: only its user loses access to the servers."""
    for host in (1, 2, 3):
        site.run(f"redis-cli -h 10.0.0.{host} ACL DELUSER holder")


def force(site: Deployment, name: str) -> None:
    site.run(f"redlock release --force {name}")


def kill_caller(site: Deployment, name: str) -> None:
    site.processes["holder"].kill()


def kill_keeper(site: Deployment, name: str) -> None:
    status = json.loads(site.run(f"redlock status --json {name}"))
    os.kill(status["process"], signal.SIGKILL)


def do_nothing(site: Deployment, name: str) -> None:
    """The block ends by itself, although its child lives on."""


Fault = Callable[[Deployment, str], None]
FAULTS: dict[str, tuple[str, Fault]] = {
    "loss": ("subprocess", lose),
    "forced release": ("subprocess", force),
    "killed caller": ("subprocess", kill_caller),
    "killed redlock": ("subprocess", kill_keeper),
    "fork": ("fork", do_nothing),
    "blocked main thread": ("blocked", force),
}


def run_once(site: Deployment, language: str, fault: str) -> float:
    """Returns the seconds from the fault to the rival's turn, and fails if the two overlap."""
    program, marker, placeholder, bodies = LANGUAGES[language]
    body, inject = FAULTS[fault]
    name: str = "batch" if language == "shell" else "invoices/42"
    text: str = recipe("recipes.md", marker)
    assert placeholder in text and len(text.splitlines()) < 15
    (site.folder / "program").write_text(text.replace(placeholder, bodies[body]))
    (site.folder / "held").unlink(missing_ok=True)
    for host in (1, 2, 3):
        site.run(
            f"redis-cli -h 10.0.0.{host} ACL SETUSER holder on '>x' '~*' '&*' +@all"
        )
    nodes: str = site.environment["REDLOCK_REDIS"].replace("//", "//holder:x@")
    line: str = f"setsid sh -c 'exec {program} <program'"
    site.start("holder", line, REDLOCK_REDIS=nodes)
    wait_until((site.folder / "held").exists, 60)
    site.start("rival", f"redlock run -q -w 60s {name} -- flock -n judge true")
    start: float = time.monotonic()
    inject(site, name)
    code: int = site.processes["rival"].wait(90)
    seconds: float = time.monotonic() - start
    assert code == 0, (
        f"{language}, {fault}: an overlap or no lock: {site.text('rival')}"
    )
    status: int = site.processes["holder"].wait(60)
    assert (status == 0) == (fault == "fork"), (
        f"{language}, {fault}: exit code {status}"
    )
    if fault == "fork":
        # A release must leave the child running.
        os.killpg(site.processes["holder"].pid, signal.SIGKILL)
    return seconds


def run_language(language: str) -> None:
    with Deployment(sys.argv[1]) as site:
        site.start_nodes()
        (site.folder / "work").write_text(WORK)
        (site.folder / "work").chmod(0o755)
        for fault in FAULTS:
            times: list[float] = [run_once(site, language, fault) for _ in range(TIMES)]
            print(
                f"{language}, {fault}: no overlap in {TIMES}; the rival waited up to {max(times):.1f} s"
            )


TIMES: int = int(sys.argv[2]) if len(sys.argv) > 2 else 1
with ThreadPoolExecutor() as executor:
    list(executor.map(run_language, LANGUAGES))
