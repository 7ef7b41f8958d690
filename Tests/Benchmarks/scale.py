#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures stock and pools on default PostgreSQL: scale.py REDLOCK [PART...]."""

import contextlib
import glob
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

REDLOCK = os.path.abspath(sys.argv[1])
POSTGRES = os.getenv("POSTGRES_BIN") or max(glob.glob("/usr/lib/postgresql/*/bin"))


def postgres(program, *words, text=None):
    user = "postgres" if os.getuid() == 0 else None
    command = [f"{POSTGRES}/{program}", *words]
    return subprocess.check_output(command, input=text, text=True, user=user)


def sql(text):
    return postgres("psql", "-qAt", "-vON_ERROR_STOP=1", URL, text=text).strip()


def start(line):
    return subprocess.Popen([REDLOCK, *line.split()], stdout=subprocess.DEVNULL)


def run(line, succeeds=True):
    began = time.monotonic()
    process = start(line)
    _, status, usage = os.wait4(process.pid, 0)
    if (status == 0) != succeeds:
        sys.exit(f"unexpected status {status}: {line[:80]}")
    return time.monotonic() - began, usage.ru_maxrss * 1024 / 1e6


def clear():
    sql("TRUNCATE stock_levels, stock_movements")


def bare_insert(count):
    text = ""
    for first in range(0, count, 2000):
        keys = [f"('sku-{n}','main'" for n in range(first, first + 2000)]
        levels = ",".join(f"{key},9,0,0,0,0,0,1,0)" for key in keys)
        moves = ",".join(f"{key},1,'counted',9,'import',NULL,1)" for key in keys)
        text += f"BEGIN; INSERT INTO stock_levels VALUES {levels};\n"
        text += f"INSERT INTO stock_movements VALUES {moves}; COMMIT;\n"
    clear()
    began = time.monotonic()
    sql(text)
    seconds = time.monotonic() - began
    clear()
    return seconds


def stock():
    run("stock init")
    for count in (10000, 100000):
        rows = "".join(f"sku-{n},main,9\n" for n in range(count))
        Path("stock.csv").write_text("sku,location,quantity\n" + rows)
        runs = [(bare_insert(count), *run("stock import stock.csv")) for _ in range(3)]
        bare, seconds, peak = map(statistics.median, zip(*runs, strict=True))
        print(f"{count} rows: {seconds:.2f} s, {peak:.0f} MB; bare {bare:.2f} s")
        run("stock audit")
    clear()
    with start("stock import stock.csv") as process:
        while process.poll() is None and not sql("TABLE stock_levels LIMIT 1"):
            time.sleep(0.05)
        process.kill()
    print("killed after", sql("SELECT count(*) FROM stock_levels"), "rows")
    for line in ("audit", "import stock.csv", "audit"):
        run(f"stock {line}")
    if sql("SELECT sum(quantity) FROM stock_movements") != "900000":
        sys.exit("the repeat is incomplete")
    for count in (500, 5000):
        lines = " ".join(f"sku-{n} 1" for n in range(count))
        seconds, _ = run(f"stock reserve --key k{count} --for 1h {lines}")
        print(f"an order of {count} lines: {seconds:.2f} s")


def define(pool, count):
    os.environ["REDLOCK_POOL"] = pool
    Path("units").write_text(f"[board] isolation\nb[1:{count}] rack={{}}\n")
    run("pool define units")


def claims():
    define("claims", 10)
    began = time.monotonic()
    jobs = [start("claim -q -w 5m board -- sleep 0.5") for _ in range(200)]
    if failed := sum(job.wait() != 0 for job in jobs):
        sys.exit(f"{failed} of 200 claims failed")
    print(f"200 claims over 10 units succeeded in {time.monotonic() - began:.1f} s")
    began = time.monotonic()
    for job in [start("--version") for _ in range(200)]:
        job.wait()
    print(f"starting 200 processes takes {time.monotonic() - began:.1f} s")
    for count in (1000, 10000):
        define(f"racks{count}", count)
        seconds, _ = run("claim -q board:2 --same rack -- true", succeeds=False)
        print(f"an unsatisfiable --same over {count} racks: {seconds:.2f} s")


def burst(count):
    """Returns the processor time of each of some simultaneous claims, in milliseconds."""
    jobs = [start("claim -q board -- sleep 0.1") for _ in range(count)]
    ends = [os.wait4(job.pid, 0) for job in jobs]
    if failed := sum(status != 0 for _, status, _ in ends):
        sys.exit(f"{failed} of {count} claims failed")
    return 1000 * sum(use.ru_utime + use.ru_stime for _, _, use in ends) / count


def bursts():
    for store in ("sqlite:pools.db", URL):
        os.environ["REDLOCK_POOL_STORE"] = store
        for count in (1000, 10000):
            define(f"burst{count}{store[0]}", count)
            alone = statistics.median(burst(1) for _ in range(9))
            each = statistics.median(burst(200) for _ in range(3))
            name = f"{store.split(':')[0]}, {count} units"
            print(f"{name}: {alone:.0f} ms alone, {each:.0f} ms among 200")


def cpu_seconds(jobs):
    rows = [Path(f"/proc/{job.pid}/stat").read_text().split() for job in jobs]
    return sum(int(row[13]) + int(row[14]) for row in rows) / os.sysconf("SC_CLK_TCK")


def waiters():
    define("waiters", 10)
    jobs = []
    try:
        for count in (10, 30):
            jobs += [start("claim -q board -- sleep 600") for _ in range(count)]
            time.sleep(5)
        before = cpu_seconds(jobs[10:])
        time.sleep(15)
        share = (cpu_seconds(jobs[10:]) - before) / 15
        if any(job.poll() is not None for job in jobs):
            sys.exit("a claim has ended")
        print(f"30 waiters behind 10 holders: {share:.1%} of a core")
    finally:
        for job in reversed(jobs):
            job.terminate()
        for job in jobs:
            job.wait()


with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
    stack.enter_context(contextlib.chdir(folder))
    os.chmod(folder, 0o1777)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    URL = f"postgresql://bench@127.0.0.1:{port}/postgres"
    postgres("initdb", "-Ddb", "-Ubench", "-Atrust", "-EUTF8", "--no-sync")
    postgres("pg_ctl", "start", "-Ddb", "-llog", f"-o-p {port} -k {folder}")
    stack.callback(postgres, "pg_ctl", "stop", "-Ddb", "-mimmediate")
    up = [REDLOCK, "local", "up", "--nodes", "3", "--directory", f"{folder}/nodes"]
    nodes = subprocess.check_output(up, text=True).split("=", 1)[1].strip("'\n")
    stack.callback(run, f"local down --directory {folder}/nodes")
    os.environ.update(REDLOCK_REDIS=nodes, REDLOCK_STOCK=URL, REDLOCK_POOL_STORE=URL)
    for part in (stock, claims, bursts, waiters):
        if part.__name__ in sys.argv[2:] or len(sys.argv) == 2:
            part()
