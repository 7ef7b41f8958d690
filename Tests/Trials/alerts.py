#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Stages incidents, and checks which alerts a real Prometheus fires, with the manual's configuration and the shipped rules.

Usage: alerts.py REDLOCK. ExampleShop must be beside the command.
"""

import json
import signal
import sys
import time

from deployment import ROOT, Deployment, get, recipe
from namespaces import wait_until

# Longer than the waiting time of every alert that a brief incident could raise.
CALM_SECONDS = 200


def firing(site):
    _, body = get(f"http://{site.subnet}8:9090/api/v1/alerts")
    return {
        alert["labels"]["alertname"].removeprefix("Redlock")
        for alert in json.loads(body)["data"]["alerts"]
        if alert["state"] == "firing"
    }


def observe(site, is_done, allowed, seconds=600):
    deadline = time.monotonic() + seconds
    while not is_done(alerts := firing(site)):
        assert alerts <= allowed, f"unexpected alerts: {alerts - allowed}"
        assert time.monotonic() < deadline, f"after {seconds} s: {alerts}"
        time.sleep(1)
    assert alerts <= allowed, f"unexpected alerts: {alerts - allowed}"


def watch(site, seconds, allowed):
    end = time.monotonic() + seconds
    observe(site, lambda _: time.monotonic() > end, allowed)


def stage(site, name, begin, end, expected, consequences="", lasting=""):
    """Consequences are true alerts that may follow, depending on timing; lasting ones outlive the incident."""
    allowed = set(f"{expected} {consequences} {lasting}".split())
    began = time.monotonic()
    begin()
    observe(site, lambda alerts: alerts >= set(expected.split()), allowed)
    seconds = time.monotonic() - began
    watch(site, 30, allowed)
    alerts = firing(site)
    end()
    observe(site, lambda alerts: alerts <= set(lasting.split()), allowed)
    print(f"{name}: {expected} after {seconds:.0f} s; {sorted(alerts)}", flush=True)


def signal_postgresql(site, number):
    server = site.processes["postgresql"].pid
    site.run(f"kill -{number} {server}; pkill -{number} -P {server}")


def trial(site):
    site.start_nodes()
    site.start_postgresql()
    store = site.store()
    site.environment |= {"REDLOCK_LEDGER": store, "REDLOCK_SAGAS": store}
    site.environment |= {"REDLOCK_POOL_STORE": store, "REDLOCK_POOL": "printers"}
    shop = site.start_shop()
    site.run("echo '#: name=job\n@every 10s test ! -e '$PWD/broken >jobs")

    def work():
        site.start("worker", "redlock schedule run jobs --listen 10.0.0.1:9100")

    def serve():
        site.start("serve", "redlock serve --bind 10.0.0.9 --host-name locks.example")

    def lead():
        site.start("leader", "redlock elect chief -- sleep infinity")

    for start in (work, serve, lead):
        start()
    configuration = recipe("monitoring.md", "scrape_configs").replace(
        "redlock.rules", f"{ROOT}/Examples/Prometheus/redlock.rules"
    )
    (site.folder / "prometheus.yml").write_text(
        configuration.replace("10.0.0.", site.subnet)
    )
    site.start(
        "prometheus",
        "prometheus --config.file=prometheus.yml --storage.tsdb.path=tsdb --web.listen-address=10.0.0.8:9090",
    )
    wait_until(lambda: get(f"http://{site.subnet}8:9090/-/ready")[0] == 200)
    site.buy(shop, "ann")
    site.stop("redis-2")
    site.start_redis(2)
    watch(site, CALM_SECONDS, set())
    print("all is well, with a restart: no alert", flush=True)

    def each(action, *items):
        return lambda: [action(item) for item in items]

    def shell(line):
        return lambda: site.run(line)

    stage(
        site,
        "a node is down",
        each(site.stop, "redis-1"),
        each(site.start_redis, 1),
        "NodeLost",
    )
    stage(site, "the leader is gone", each(site.stop, "leader"), lead, "NoLeader")
    stage(
        site,
        "a saga is stuck",
        lambda: (
            site.run("for p in left right; do redlock pool bench $p --note jam; done"),
            site.buy(shop, "bob"),
        ),
        shell("redlock pool restore --all; redlock saga retry --all"),
        "SagaStuck",
    )
    stage(site, "a job fails", shell("touch broken"), shell("rm broken"), "JobFailed")
    stage(
        site,
        "the exporter is gone",
        lambda: site.stop("serve", signal.SIGKILL),
        serve,
        "ExporterGone",
    )
    watch(site, CALM_SECONDS, set())
    print("all is well again: no alert", flush=True)

    # These make the job miss occurrences, whose incident stays open for an hour.
    stage(
        site,
        "the worker is gone",
        each(site.stop, "worker"),
        work,
        "NoWorker JobNotRunning",
        lasting="ScheduleIncident",
    )
    observe(site, bool, {"ScheduleIncident"})
    stage(
        site,
        "the store hangs",
        lambda: signal_postgresql(site, "STOP"),
        lambda: signal_postgresql(site, "CONT"),
        "StoreDown",
        "JobFailed",
        lasting="ScheduleIncident",
    )
    stage(
        site,
        "two nodes are down",
        each(site.stop, "redis-1", "redis-2"),
        each(site.start_redis, 1, 2),
        "NoQuorum",
        "JobFailed",
        lasting="ScheduleIncident",
    )


with Deployment(sys.argv[1]) as deployment:
    trial(deployment)
