#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes fixtures with the programs of a release.

    write_fixtures.py BUILD FOLDER POSTGRESQL

BUILD has redlock and StoreClient. POSTGRESQL is the URL of a new, private server, without a database.
"""

import json
import re
import shutil
import sqlite3
import subprocess
import sys
from pathlib import Path

import deploys
from scenario import site_of

SQL_ONLY = ("waits", "marks", "stock", "pools")


def redis(url, *command):
    return json.loads(
        subprocess.check_output(["redis-cli", "-2", "--json", "-u", url, *command])
    )


def dump_redis(url):
    commands = []
    for key in sorted(redis(url, "KEYS", "*")):
        kind = redis(url, "TYPE", key)
        write, read, *arguments = {
            "string": "SET MGET",
            "hash": "HSET HGETALL",
            "set": "SADD SMEMBERS",
            "list": "RPUSH LRANGE 0 -1",
            "zset": "ZADD ZRANGE 0 -1 WITHSCORES",
        }[kind].split()
        values = redis(url, read, key, *arguments)
        commands.append([write, key, *(values[::-1] if kind == "zset" else values)])
        if (ttl := redis(url, "PTTL", key)) > 0:
            commands.append(["PEXPIRE", key, str(ttl)])
    return "[\n" + ",\n".join(map(json.dumps, commands)) + "\n]\n"


def main(build, folder, postgresql):
    folder, cookies = Path(folder), {}
    folder.mkdir()

    def fill(module, kind, url):
        site.use(url)
        # Each fixture is the first ledger of its scheduler.
        for node in site.nodes:
            redis(node, "DEL", "redlock:store:schedule/default")
        if module == "rollout":
            deploys.rollout(site)
        elif values := getattr(site, module)():
            cookies[kind] = dict(zip(("ada", "bob"), values))

    with site_of(build) as site, site.redis("data", 1) as [data]:
        for module in ("ledger", "rollout", "sessions", "sagas", *SQL_ONLY):
            fill(module, "sqlite", f"sqlite:{module}.db")
            lines = sqlite3.connect(site.folder / f"{module}.db").iterdump()
            (folder / f"{module}.sqlite.sql").write_text("\n".join(lines) + "\n")
            subprocess.check_call(["createdb", "--maintenance-db", postgresql, module])
            fill(module, "postgresql", f"{postgresql}/{module}")
            dump = subprocess.check_output(
                ["pg_dump", "--inserts", "--no-owner", f"{postgresql}/{module}"],
                text=True,
            )
            (folder / f"{module}.postgresql.sql").write_text(
                re.sub(r"(?m)^(--.*|\\.*)?\n", "", dump)
            )
            if module not in SQL_ONLY:
                redis(data, "FLUSHALL")
                fill(module, "redis", data)
                (folder / f"{module}.redis.json").write_text(dump_redis(data))
        (folder / "cookies.json").write_text(json.dumps(cookies, indent=1) + "\n")
        site.call("StoreClient", "file guarded.txt")
        for name in ("guarded.txt", "guarded.txt.fence"):
            shutil.copyfile(site.folder / name, folder / name)
        for node in site.nodes:
            redis(node, "FLUSHALL")
        named = [
            f"{node}#127.0.0.1:740{number}" for number, node in enumerate(site.nodes, 1)
        ]
        site.environment["REDLOCK_REDIS"] = ",".join(named)
        site.run("init", "--max-ttl 1h")
        site.locks("--ttl 1h --max-ttl 1h")
        site.run("fence", "raised --at-least 4000000000000000")
        for number, node in enumerate(site.nodes, 1):
            (folder / f"node-{number}.redis.json").write_text(dump_redis(node))
            redis(node, "FLUSHALL")
        site.run("init", f"--redis {named[0]} --max-ttl 1s --failover-bound 1s")
        site.run("init", "--online --max-ttl 1s --failover-bound 1s")
        for number, node in enumerate(site.nodes, 1):
            (folder / f"grown-{number}.redis.json").write_text(dump_redis(node))
        write_witnesses(site, folder)
    for path in folder.iterdir():
        path.write_text(path.read_text().replace(str(site.folder), "/srv/cron"))


def write_witnesses(site, folder):
    """Dumps the primary of a Sentinel group with acknowledged votes."""
    with site.redis("group", 3, "--topology sentinel") as [group]:
        site.environment["REDLOCK_REDIS"] = group
        site.run("init", "--update --yes --max-ttl 1s")
        site.run("run", "report --max-ttl 1s --wait-quarantine -c true")
        sentinel, service = re.search(r"//([^/]+)/(\w+)", group).groups()
        address = redis(
            f"redis://{sentinel}", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", service
        )
        (folder / "witnesses.redis.json").write_text(
            dump_redis("redis://" + ":".join(address))
        )


if __name__ == "__main__":
    main(*sys.argv[1:])
