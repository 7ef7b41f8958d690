#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the complete programs of the manual and the starter, and compares their output with the text.

Usage: programs.py BUILD, the folder with the programs of the test build.
"""

import contextlib
import os
import re
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from urllib.request import ProxyHandler, Request, build_opener

from namespaces import wait_until

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(sys.argv.pop(1)).resolve()
FIRST_PROGRAM = r"```swift\n(?!// Package)(.*?)```\n\n(?:```\w+\n(.*?)```)?"


def first_program(page):
    """Returns the name, the code and the output of a page's first Swift block."""
    text = (ROOT / "docs" / page).read_text()
    name = page.removesuffix(".md").title().replace("-", "") + "Program"
    return name, *re.search(FIRST_PROGRAM, text, re.DOTALL).groups()


def fetch(port, path, method="GET"):
    """Returns the body of a successful response, or None."""
    request = Request(f"http://127.0.0.1:{port}/{path}", method=method)
    with contextlib.suppress(OSError):
        return build_opener(ProxyHandler({})).open(request, timeout=30).read().decode()


class ProgramTests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.enterClassContext(contextlib.chdir(folder))
        place = ["--directory", f"{folder}/nodes"]
        up = [BUILD / "redlock", "local", "up", "--nodes", "3", *place]
        nodes = subprocess.check_output(up, text=True).split("=", 1)[1].strip("'\n")
        down = [BUILD / "redlock", "local", "down", *place]
        cls.addClassCleanup(subprocess.run, down)
        store = f"sqlite:{folder}/store.db"
        cls.variables = os.environ | {"REDLOCK_REDIS": nodes, "REDLOCK_STORE": store}

    @contextlib.contextmanager
    def service(self, name):
        with socket.create_server(("127.0.0.1", 0)) as probe:
            port = probe.getsockname()[1]
        variables = self.variables | {"PORT": str(port)}
        with subprocess.Popen([BUILD / name], env=variables) as process:
            try:
                wait_until(lambda: fetch(port, "ready") is not None, 60)
                yield port
            finally:
                process.terminate()
            self.assertEqual(process.wait(30), 0)

    def test_each_page_prints_its_program_and_its_output(self):
        for folder in sorted((ROOT / "Tests/Manual").iterdir()):
            words = re.findall("[A-Z][a-z]*", folder.name)[:-1]
            name, code, output = first_program("-".join(words).lower() + ".md")
            with self.subTest(name):
                source = (folder / "main.swift").read_text()
                self.assertEqual(source.split("\n", 2)[2], code)
                if name == "ServicesProgram":
                    with self.service(name) as port:
                        response = fetch(port, "invoices/42", "POST")
                    self.assertEqual(response, output.splitlines()[1])
                    continue
                printed = subprocess.check_output(
                    [BUILD / name], env=self.variables, text=True, timeout=120
                )
                self.assertEqual(printed, output)

    def test_the_starter_keeps_a_reminder_through_a_restart(self):
        source = (ROOT / "Examples/Starter/Sources/Starter.swift").read_text()
        self.assertLess(source.count("\n"), 150)
        request = ("invoices/42?remind-in=2", "POST")
        with self.service("Starter") as port:
            self.assertEqual(fetch(port, *request), "sent")
        with self.service("Starter") as port:
            self.assertEqual(fetch(port, *request), "sent already")
            wait_until(
                lambda: "reminded of invoice 42" in fetch(port, "invoices/42"), 60
            )
            leader = [BUILD / "redlock", "elect", "--history", "reporter"]
            wait_until(
                lambda: (
                    f":{port} (leads)"
                    in subprocess.run(
                        leader, env=self.variables, capture_output=True, text=True
                    ).stdout
                ),
                60,
            )


unittest.main()
