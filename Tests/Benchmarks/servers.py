# SPDX-License-Identifier: Apache-2.0
"""Private servers for the benchmarks of the command, and a proxy that counts round trips."""

import contextlib
import glob
import os
import select
import socket
import subprocess
import tempfile
import threading

POSTGRES = os.getenv("POSTGRES_BIN") or max(glob.glob("/usr/lib/postgresql/*/bin"))


def postgres(program, *words, text=None):
    user = "postgres" if os.getuid() == 0 else None
    command = [f"{POSTGRES}/{program}", *words]
    return subprocess.check_output(command, input=text, text=True, user=user)


def psql(url, text):
    return postgres("psql", "-qAt", "-vON_ERROR_STOP=1", url, text=text).strip()


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


def postgres_url(port, database="postgres"):
    return f"postgresql://bench@127.0.0.1:{port}/{database}?sslmode=disable"


@contextlib.contextmanager
def servers(redlock):
    """Enters a new folder, starts PostgreSQL and three nodes, and yields the former's port."""
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        stack.enter_context(contextlib.chdir(folder))
        os.chmod(folder, 0o1777)
        port = free_port()
        postgres("initdb", "-Ddb", "-Ubench", "-Atrust", "-EUTF8", "--no-sync")
        postgres("pg_ctl", "start", "-Ddb", "-llog", f"-o-p {port} -k {folder}")
        stack.callback(postgres, "pg_ctl", "stop", "-Ddb", "-mimmediate")
        place = ["--directory", f"{folder}/nodes"]
        up = [redlock, "local", "up", "--nodes", "3", *place]
        nodes = subprocess.check_output(up, text=True).split("=", 1)[1].strip("'\n")
        stack.callback(subprocess.run, [redlock, "local", "down", *place])
        os.environ["REDLOCK_REDIS"] = nodes
        yield port


class CountingProxy:
    """Forwards to a local port, and counts how often clients send after a response."""

    def __init__(self, target):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.trips = 0
        threading.Thread(target=self.accept, args=[target], daemon=True).start()

    def accept(self, target):
        while True:
            client, _ = self.listener.accept()
            server = socket.create_connection(("127.0.0.1", target))
            ends = [client, server]
            threading.Thread(target=self.forward, args=ends, daemon=True).start()

    def forward(self, client, server):
        for end in (client, server):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        previous = server
        with client, server, contextlib.suppress(OSError):
            while True:
                source = select.select([client, server], [], [])[0][0]
                if not (data := source.recv(1 << 18)):
                    return
                self.trips += source is client and previous is server
                previous = source
                (server if source is client else client).sendall(data)
