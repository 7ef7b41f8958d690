#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes fixtures with the programs of a release.

    write_fixtures.py BUILD FOLDER POSTGRESQL
    write_fixtures.py BUILD FOLDER --policies

BUILD has redlock and StoreClient. POSTGRESQL is the URL of a new, private server, without a database.
--policies needs only redlock. It adds the missing records of failovers and vote policies to an existing FOLDER.
"""

import json
import re
import shutil
import sqlite3
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlsplit

import deploys
from scenario import site_of

SQL_ONLY = ("waits", "marks", "jobs", "stock", "pools")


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
        site.run("init", "--new --max-ttl 1h")
        site.locks("--ttl 1h --max-ttl 1h")
        site.run("fence", "raised --at-least 4000000000000000")
        for number, node in enumerate(site.nodes, 1):
            (folder / f"node-{number}.redis.json").write_text(dump_redis(node))
            redis(node, "FLUSHALL")
        site.run("init", f"--new --redis {named[0]} --max-ttl 1s --failover-bound 1s")
        site.run("init", "--online --max-ttl 1s --failover-bound 1s")
        for number, node in enumerate(site.nodes, 1):
            (folder / f"grown-{number}.redis.json").write_text(dump_redis(node))
        write_witnesses(site, folder)
    write_policies(build, folder)
    for path in folder.iterdir():
        path.write_text(path.read_text().replace(str(site.folder), "/srv/cron"))


@contextmanager
def sentinel_group(site):
    """Enrols a group with two replicas, and yields a function that finds its primary."""
    with site.redis("group", 3, "--topology sentinel") as [group]:
        site.environment["REDLOCK_REDIS"] = group
        site.run("init", "--update --yes --max-ttl 1s")
        site.run("run", "report --max-ttl 1s --wait-quarantine -c true")
        sentinel, service = re.search(r"//([^/]+)/(\w+)", group).groups()
        query = (f"redis://{sentinel}", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", service)
        yield lambda: "redis://" + ":".join(redis(*query))


def write_witnesses(site, folder):
    """Dumps the primary of a Sentinel group with acknowledged votes."""
    with sentinel_group(site) as primary:
        (folder / "witnesses.redis.json").write_text(dump_redis(primary()))


def write_policies(build, folder):
    """Dumps nodes before and after a failover, and those with other vote policies."""
    with site_of(build) as site:
        # Each yields a fixture's name, its server, and a pattern of its record.
        for records in (only_replica, successor, bound, best_effort):
            for name, url, fields in records(site):
                record = redis(url, "GET", "redlock:node")
                assert re.search(fields, record), (name, record)
                path = Path(folder, f"{name}.redis.json")
                if not path.exists():
                    path.write_text(dump_redis(url))


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the servers did not reach the state"
        time.sleep(0.05)


def is_replicated(primary):
    """Whether the primary has replicas, and each has acknowledged all of its writes."""
    _, offset, replicas = redis(primary, "ROLE")
    return replicas and all(int(replica[2]) == offset for replica in replicas)


@contextmanager
def pair(site):
    """Yields a primary and its replica, without a node record."""
    with site.redis("pair", 2) as [primary, replica]:
        redis(primary, "FLUSHALL")
        redis(primary, "CONFIG", "SET", "repl-diskless-sync-delay", "0")
        redis(replica, "REPLICAOF", "127.0.0.1", str(urlsplit(primary).port))
        wait_until(lambda: is_replicated(primary))
        yield primary, replica


def lock(site, url, options="", is_new=False):
    site.environment["REDLOCK_REDIS"] = f"{url}#redlock"
    if is_new:
        site.run("init", f"--new --max-ttl 1s {options}")
    site.run("run", f"report --max-ttl 1s {options} --wait-quarantine -c true")


def only_replica(site):
    with pair(site) as [primary, replica]:
        lock(site, primary, is_new=True)
        yield "replica", primary, r"votes=acknowledged .* replicas=1 .*/counted/"
        wait_until(lambda: is_replicated(primary))
        redis(replica, "REPLICAOF", "NO", "ONE")
        lock(site, replica)
        yield "promoted", replica, r"reason=promoted .* replicas=0 "


def successor(site):
    with sentinel_group(site) as primary:
        former = primary()
        wait_until(lambda: is_replicated(former))
        # The other replica is down during the failover, so it cannot follow.
        site.call("redlock", "local kill 3 1 --directory group")
        wait_until(lambda: primary() != former)
        url = primary()
        # The servers of `local up` refuse every write while they have no replica.
        redis(url, "CONFIG", "SET", "min-replicas-to-write", "0")
        record = redis(url, "GET", "redlock:node")
        # Without a replica there is no vote, so this client only enrols the node.
        with site.background("run report --max-ttl 1s --wait-quarantine -c true"):
            wait_until(lambda: redis(url, "GET", "redlock:node") != record)
        yield "successor", url, r" previous-replica-list="


def bound(site):
    with pair(site) as [primary, _]:
        lock(site, primary, "--failover-bound 1s", is_new=True)
        yield "bound", primary, r"failover-bound=1000 .* replicas=1"


def best_effort(site):
    with pair(site) as [primary, _]:
        lock(site, primary, "--best-effort", is_new=True)
        yield "best-effort", primary, r"votes=best-effort"


if __name__ == "__main__":
    if sys.argv[3:] == ["--policies"]:
        write_policies(*sys.argv[1:3])
    else:
        main(*sys.argv[1:])
