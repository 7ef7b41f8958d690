# SPDX-License-Identifier: Apache-2.0
"""Runs a trial in private network, mount and process namespaces."""

import os
import subprocess
import sys
import tempfile
import time


def shell(line):
    return subprocess.run(
        line, shell=True, check=True, capture_output=True, text=True
    ).stdout


def wait_until(condition, seconds=60):
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"line {condition.__code__.co_firstlineno}")
        time.sleep(0.02)
    return result


def run(trial, keeps_users=False):
    """Calls the trial with the command's path and the other arguments, in an empty folder."""
    # All processes of the namespace end with its first one.
    if not os.environ.get("IS_IN_NAMESPACE"):
        os.environ["IS_IN_NAMESPACE"] = "1"
        options = ["-nmp" if keeps_users else "-rnmp", "--kill-child", "--mount-proc"]
        os.execvp("unshare", ["unshare", *options, sys.executable, "-B", *sys.argv])
    os.environ["PATH"] += ":/usr/sbin"
    program = os.path.abspath(sys.argv[1])
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        os.chdir(folder)
        sys.exit(trial(program, *sys.argv[2:]))
