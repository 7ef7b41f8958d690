#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compares conversations through a gate with direct ones, and ends claims during transfers.

Usage: gate.py REDLOCK [CONVERSATIONS]
"""

import contextlib
import os
import random
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
import unittest
import zlib
from concurrent.futures import ThreadPoolExecutor

REDLOCK = os.path.abspath(sys.argv[1])
COUNT = int(sys.argv[2]) if len(sys.argv) > 2 else 40
THREADS = ThreadPoolExecutor(64)
socket.setdefaulttimeout(60)


def run(line, text=None):
    return subprocess.check_output([REDLOCK, *line.split()], input=text, text=True)


def setUpModule():
    folder = unittest.enterModuleContext(tempfile.TemporaryDirectory())
    unittest.enterModuleContext(contextlib.chdir(folder))
    nodes = run(f"local up --nodes 1 --directory {folder}/nodes")
    unittest.addModuleCleanup(run, f"local down --directory {folder}/nodes")
    os.environ["REDLOCK_REDIS"] = nodes.split("=", 1)[1].strip("'\n")
    os.environ["REDLOCK_POOL_STORE"] = f"sqlite:{folder}/pool.db"


def read(link, limit=sys.maxsize, pause=0):
    """Returns the length and the checksum of a stream, and how it ended."""
    count = checksum = 0
    try:
        while count < limit and (data := link.recv(min(65536, limit - count))):
            count, checksum = count + len(data), zlib.crc32(data, checksum)
            time.sleep(pause)
    except ConnectionResetError:
        return count, checksum, "reset"
    return count, checksum, "open" if count == limit else "closed"


def converse(link, seed, side):
    """Plays one side of a conversation, and returns what it received."""
    plan = random.Random(seed)
    sizes = [
        plan.randrange(plan.choice([1, 9, 3000, 200_000, 6_000_000])) for _ in "ab"
    ]
    pauses = [plan.choice([0, 0, 0.001, 0.004]) for _ in "ab"]
    form = plan.choice(["one way", "request", "duplex", "counted", "reset"])
    leads = plan.randrange(2) == side
    own = random.Random(2 * seed + side)

    def send(ends=True):
        data = own.randbytes(sizes[side])
        cut = own.randrange(len(data) + 1)
        for part in filter(None, (data[:cut], data[cut:])):
            time.sleep(own.choice([0, 0, 0, 0.03]))
            link.sendall(part)
        if ends:
            link.shutdown(socket.SHUT_WR)

    with link:
        if form == "one way":
            return send(ends=False) if leads else read(link, pause=pauses[side])
        if form == "duplex":
            sender = THREADS.submit(send)
            return read(link, pause=pauses[side]), sender.result()
        is_counted = form != "request"
        sizes = [size + is_counted for size in sizes]
        if leads:
            send(ends=not is_counted)
        result = read(
            link, sizes[1 - side] if is_counted else sys.maxsize, pauses[side]
        )
        if not leads:
            send(ends=False)
            return result, read(link)
        if form == "reset":
            link.setsockopt(
                socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)
            )
        return result


class GateTests(unittest.TestCase):
    def setUp(self):
        self.name = os.environ["REDLOCK_POOL"] = self.id().split(".")[-1]
        self.device = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.control = os.path.abspath("control")
        self.start_gate()
        run("pool define -", f"[board]\nb gate={self.control}\n")

    def start(self, line, *words):
        pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
        process = subprocess.Popen([REDLOCK, *line.split(), *words], text=True, **pipes)
        self.addCleanup(self.enterContext(process).kill)
        return process

    def start_gate(self, options=""):
        target = f"127.0.0.1:{self.device.getsockname()[1]}"
        self.gate = self.start(
            f"pool gate --unit b --to {target} --listen {self.control} --state {self.name} {options}"
        )
        self.assertIn("listens", self.gate.stdout.readline())

    def claim(self):
        """Returns the address of a job that ends with its input."""
        self.job = self.start("claim -w 1m b -c", "echo $REDLOCK_UNIT_1_ADDRESS; cat")
        return "127.0.0.1", int(self.job.stdout.readline().split(":")[1])

    def assert_exit(self, code):
        self.job.stdin.close()
        self.assertEqual(self.job.wait(90), code, self.job.stderr.read())

    def upload(self):
        """Ends an upload that the device has not read, and returns the device's side."""
        self.device.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        with socket.create_connection(self.claim()) as link:
            link.sendall(bytes(100_000))
        link = self.enterContext(self.device.accept()[0])
        link.recv(1, socket.MSG_PEEK)
        return link

    def test_conversations_are_as_direct_ones(self):
        addresses = [self.device.getsockname(), self.claim()]
        for first in range(0, COUNT, 5):
            seeds, results = range(first, min(first + 5, COUNT)), []
            for address in addresses:
                # The device must see the connections in this order.
                sides = [
                    THREADS.submit(converse, socket.create_connection(address), seed, 0)
                    for seed in seeds
                ]
                sides += [
                    THREADS.submit(converse, self.device.accept()[0], seed, 1)
                    for seed in seeds
                ]
                results.append([side.result() for side in sides])
            self.assertEqual(*results, seeds)
        self.assert_exit(0)

    def test_a_release_waits_for_the_device(self):
        link = self.upload()
        self.job.stdin.close()
        self.assertRaises(subprocess.TimeoutExpired, self.job.wait, 3)
        self.assertEqual(read(link)[::2], (100_000, "closed"))
        self.assert_exit(0)

    def test_a_device_that_stops_reading_fails_the_claim(self):
        link = self.upload()
        self.job.stdin.close()
        self.assertRaises(subprocess.TimeoutExpired, self.job.wait, 1)
        link.close()
        self.assert_exit(75)
        self.assertIn("cut short", run("pool history b"))

    def test_no_reply_excuses_a_reset_upload(self):
        self.device.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        reply = b"HTTP/1.1 413 No\r\n\r\n"
        with socket.create_connection(self.claim()) as link:
            link.sendall(bytes(60_000))
            with self.device.accept()[0] as served:
                served.recv(1)
                served.sendall(reply)
                self.assertEqual(link.recv(99), reply)
            self.assertEqual(read(link)[2], "reset")
        self.assert_exit(75)

    def test_after_the_device_has_closed_only_a_tls_alert_may_be_lost(self):
        alert, data = (
            b"\x17\x03\x03\x00\x13" + bytes(19),
            b"\x17\x03\x03\x00\x1b" + bytes(27),
        )
        for last, code in (alert, 0), (data, 75):
            with socket.create_connection(self.claim()) as link:
                link.sendall(b"hello")
                with self.device.accept()[0] as served:
                    served.recv(99)
                self.assertEqual(read(link)[2], "closed")
                link.sendall(last)
            self.assert_exit(code)

    def test_another_command_does_not_make_up_for_a_lost_one(self):
        place, address = self.device.getsockname(), self.claim()
        self.device.close()
        with socket.create_connection(address) as link:
            link.sendall(b"set 1")
            self.assertEqual(read(link)[2], "reset")
        device = self.enterContext(socket.create_server(place))
        with socket.create_connection(address) as link:
            link.sendall(b"set 10")
        with device.accept()[0] as served:
            self.assertEqual(read(served)[0], 6)
        self.assert_exit(75)

    def test_an_upload_that_is_closed_with_unread_input_fails_the_claim(self):
        with socket.create_connection(self.claim()) as link:
            served = self.enterContext(self.device.accept()[0])
            served.sendall(b"welcome")
            link.recv(1)
            result = THREADS.submit(read, served)
            link.sendall(bytes(3_000_000))
        self.assertEqual(result.result()[2], "reset")
        self.assert_exit(75)

    def test_a_command_for_a_dead_device_fails_the_claim(self):
        self.device.close()
        address = self.claim()
        self.gate.send_signal(signal.SIGSTOP)
        with socket.create_connection(address) as link:
            link.sendall(b"off\n")
        self.gate.send_signal(signal.SIGCONT)
        self.assert_exit(75)

    def test_polling_a_device_until_it_is_up_is_no_failure(self):
        place, address = self.device.getsockname(), self.claim()
        self.device.close()
        for end in ("reset", "closed"):
            with socket.create_connection(address) as link:
                link.sendall(b"ping")
                link.shutdown(socket.SHUT_WR)
                if end == "closed":
                    with self.device.accept()[0] as served:
                        read(served)
                self.assertEqual(read(link)[2], end)
            if end == "reset":
                self.device = self.enterContext(socket.create_server(place))
        self.assert_exit(0)

    def test_a_killed_gate_resets_and_fails_the_claim(self):
        link = self.upload()
        self.job.stdin.close()
        self.assertRaises(subprocess.TimeoutExpired, self.job.wait, 1)
        self.gate.kill()
        self.assert_exit(75)
        count, _, end = read(link)
        self.assertEqual((count <= 16384, end), (True, "reset"))

    def test_a_frozen_holder_loses_its_connections_with_its_lease(self):
        link = self.upload()
        self.job.send_signal(signal.SIGSTOP)
        deadline = time.monotonic() + 60
        while not link.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.1)
        self.assertLessEqual(read(link)[0], 16384)

    def test_fixed_ports_rotate_across_restarts(self):
        ports = set()
        for _ in range(2):
            self.gate.kill()
            self.gate.wait()
            self.start_gate("--ports 19400-19419")
            ports.add(self.claim()[1])
            self.assert_exit(0)
        self.assertEqual(len(ports & set(range(19400, 19420))), 2)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
