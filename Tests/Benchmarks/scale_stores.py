# SPDX-License-Identifier: Apache-2.0
"""A new store of each kind for the sweep, which can be filled behind the product's back."""

import contextlib
import json
import os
import subprocess
import time
from urllib.parse import urlsplit

from servers import CountingProxy, free_port, postgres_url, psql

VARIABLES = {
    "stock": "REDLOCK_STOCK",
    "schedule": "REDLOCK_LEDGER",
    "runs": "REDLOCK_LEDGER",
    "sessions": "REDLOCK_SESSIONS",
    "pools": "REDLOCK_POOL_STORE",
    "refusals": "REDLOCK_POOL_STORE",
    "sagas": "REDLOCK_SAGAS",
}


class Store(contextlib.ExitStack):
    def __init__(self, redlock, kind, module, factor, port):
        super().__init__()
        self.redlock, self.kind, self.is_redis = redlock, kind, kind == "redis"
        self.proxy, name = None, f"{module}{factor}"
        self.url = self.counted_url = f"sqlite:{name}.db"
        nodes = os.environ["REDLOCK_REDIS"].split(",")
        self.ports = [urlsplit(node).port for node in nodes]
        if kind == "postgresql":
            psql(postgres_url(port), f"CREATE DATABASE {name}")
            self.proxy = CountingProxy(port)
            self.url = postgres_url(port, name)
            self.counted_url = postgres_url(self.proxy.port, name)
        elif self.is_redis:
            self.start_redis(name)
        self.callback(self.clear_nodes, nodes)
        self.variable = VARIABLES.get(module)

    def start_redis(self, name):
        self.ports = [port := free_port()]
        os.mkdir(name)
        options = f"--bind 127.0.0.1 --port {port} --dir {name} --appendonly yes"
        server = subprocess.Popen(
            ["redis-server", *options.split()], stdout=subprocess.DEVNULL
        )
        self.enter_context(server)
        self.callback(server.kill)
        while "PONG" not in self.ask("ping"):
            time.sleep(0.05)
        self.url = self.counted_url = f"redis://127.0.0.1:{port}"

    def ask(self, *words):
        command = ["redis-cli", "-h", "127.0.0.1", "-p", str(self.ports[0]), *words]
        return subprocess.run(command, capture_output=True, text=True).stdout

    @staticmethod
    def clear_nodes(nodes):
        script = "for _, key in ipairs(redis.call('KEYS', ARGV[1])) do redis.call('DEL', key) end"
        for node in nodes:
            for pattern in ("redlock:lock:*", "redlock:store:*"):
                subprocess.check_output(
                    ["redis-cli", "-u", node, "EVAL", script, "0", pattern]
                )

    def round_trips(self):
        """Those to PostgreSQL, or the reads of the first Redis server; None for SQLite."""
        if self.kind == "sqlite":
            return None
        if self.proxy:
            return self.proxy.trips
        return int(
            self.ask("info", "stats").split("total_reads_processed:")[1].split()[0]
        )

    def environment(self, is_counted=False):
        url = self.counted_url if is_counted else self.url
        names = {"REDLOCK_POOL": "lab", "REDLOCK_SCHEDULER": "bench"}
        return os.environ | names | ({self.variable: url} if self.variable else {})

    def prepare(self, line):
        return subprocess.check_output(
            [self.redlock, *line.split()], env=self.environment()
        )

    def deploy(self, crontab, count):
        command = [self.redlock, "schedule", "run", "-q", crontab]
        with subprocess.Popen(command, env=self.environment()) as worker:
            while worker.poll() is None:
                time.sleep(1)
                with contextlib.suppress(subprocess.CalledProcessError):
                    if (
                        len(json.loads(self.prepare("schedule list --json"))["tasks"])
                        == count
                    ):
                        worker.terminate()
                        return
        raise SystemExit("the worker has ended")

    def fill(self, text):
        if self.proxy:
            psql(self.url, text + "; VACUUM ANALYZE")
        else:
            subprocess.run(
                ["sqlite3", "-bail", self.url[7:]],
                input=text + ";",
                text=True,
                check=True,
            )

    def empty(self, *tables):
        verb = "TRUNCATE" if self.proxy else "DELETE FROM"
        self.fill(";".join(f"{verb} {table}" for table in tables))

    def bare_import(self, file):
        """The row in which the database's own tool loads a file into a table with a primary key."""
        self.fill(
            "CREATE TABLE bare (sku text, location text, quantity bigint, PRIMARY KEY (sku, location))"
        )
        if self.proxy:
            line = f"$ psql -q {self.url} -c '\\copy bare from {file} csv header'"
        else:
            line = f"$ sqlite3 {self.url[7:]} '.import --csv --skip 1 {file} bare'"
        return line, lambda: self.empty("bare")

    def pipe(self, commands):
        text = "".join(
            f"*{len(words)}\r\n"
            + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
            for words in commands
        )
        for port in self.ports:
            command = ["redis-cli", "-h", "127.0.0.1", "-p", str(port), "--pipe"]
            subprocess.run(
                command, input=text.encode(), capture_output=True, check=True
            )
