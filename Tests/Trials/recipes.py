#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the operating recipes from the text of the manual; only addresses, paths and passwords are replaced.

Usage: recipes.py REDLOCK [TEST...]. ExampleShop must be beside the command.
"""

import json
import re
import signal
import sys
import time
import unittest

from deployment import ROOT, Deployment, get, recipe
from namespaces import wait_until

REDLOCK = sys.argv.pop(1)


class RecipeTests(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Deployment(REDLOCK))
        self.site.start_nodes()

    def on_host(self, host, script):
        return self.site.run(script.replace("redis-cli", f"redis-cli -h 10.0.0.{host}"))

    def assert_healthy(self, options, **variables):
        """Returns the metrics of a dashboard that can read everything."""
        line = f"redlock serve --port 0 --every 200ms {options}"
        page = self.site.start_until(r"http://\S+/", "serve", line, **variables)
        try:
            wait_until(lambda: get(page + "health")[0] == 200, 30)
        except TimeoutError:
            self.fail(get(page + "json"))
        self.assertNotIn("grant <code>", get(page)[1])
        return get(page + "metrics")[1]

    def wait_for_order(self, shop):
        self.site.buy(shop, "ann")
        shipped = "SELECT count(*) FROM orders WHERE state = 'shipped'"
        wait_until(lambda: self.site.sql(shipped) == "1")

    def test_the_acls_of_lock_nodes(self):
        site = self.site
        page = (ROOT / "docs/security.md").read_text()
        default = re.search(r"`user (default off [^`]*\+@all)`", page)[1]
        for host in (1, 2, 3):
            self.on_host(host, "redis-cli FLUSHALL")
            self.on_host(host, "redis-cli ACL SETUSER admin on '>admin' '~*' +@all")
            for user in ("monitor", "locker"):
                self.on_host(host, recipe("security.md", f"SETUSER {user} reset"))
            site.run(
                f"printf '%s\\n' 'ACL SETUSER {default}' 'CONFIG REWRITE' | redis-cli -h 10.0.0.{host} --user admin --pass admin"
            )
        nodes = site.environment["REDLOCK_REDIS"]
        site.environment |= {
            "REDLOCK_REDIS": nodes.replace("//", "//locker@"),
            "REDLOCK_REDIS_PASSWORD": "PASSWORD",
            "REDLOCK_POOL_STORE": "sqlite:pool.db",
        }
        site.run("redlock init --new; redlock run --record 2 a -- true")
        for host in (1, 2, 3):
            site.stop(f"redis-{host}")
            site.start_redis(host)
        site.run(
            """
            for kind in '' --fair -s '--slots 2' '--min-hold 1s' '--record 2' b; do
                redlock run $kind a -- sleep 0.5 & first=$!
                redlock run $kind a -- sleep 0.5
                wait $first
            done
            redlock run --ttl 1s --slots 2 c -- sleep 1
            redlock elect e -- true
            redlock elect --history e
            redlock fence a --at-least 4000000000000000
            redlock acquire held && redlock release --force --now held && redlock acquire held
            echo '[unit] rest=1s\nunit-1' | redlock pool define - && redlock claim unit -- true
            """
        )
        reading = "redlock doctor; redlock status held; redlock list; redlock history a"
        self.assertIn("3 of 3 votes count", site.run(reading))
        for host in (1, 2, 3):
            denials = self.on_host(host, "redis-cli --user admin --pass admin ACL LOG")
            self.assertEqual(denials.strip(), "")
        monitor = nodes.replace("//", "//monitor@")
        self.assertIn("3 of 3 votes count", site.run(reading, REDLOCK_REDIS=monitor))
        self.assertIn("locks_held 1", self.assert_healthy("", REDLOCK_REDIS=monitor))
        # The control.
        self.assertEqual(
            site.run("redlock run -n d -- echo ran", False, REDLOCK_REDIS=monitor), ""
        )

    def test_the_acls_of_stores(self):
        self.site.start_redis(4)
        self.use_store_acls("redis")

    def test_the_acls_of_stores_on_a_cluster(self):
        site = self.site
        site.start_redis(4, f"cluster-enabled yes\ncluster-announce-ip {site.subnet}4")
        self.on_host(4, "redis-cli CLUSTER ADDSLOTS $(seq 0 16383)")
        wait_until(lambda: "state:ok" in self.on_host(4, "redis-cli CLUSTER INFO"))
        self.use_store_acls("redis+cluster", "{redlock-store}")

    def use_store_acls(self, scheme, *markers):
        site = self.site
        blocks = ("SETUSER sessions reset", "SETUSER monitor reset", "monitor '~sched")
        for marker in blocks + markers:
            self.on_host(4, recipe("security.md", marker))
        sessions, ledger, monitor = (
            f"{scheme}://{user}:PASSWORD@{site.subnet}4"
            for user in ("sessions", "ledger", "monitor")
        )
        site.environment |= {"REDLOCK_SESSIONS": sessions, "REDLOCK_LEDGER": ledger}
        site.buy(site.start_shop(store="sqlite:shop.db", SHOP_SESSIONS=sessions), "ann")
        site.run("echo '#: name=invoices\n@yearly echo sent' >jobs")
        site.start_until("ready for", "worker", "redlock schedule run jobs")
        site.run("redlock schedule trigger invoices --wait")
        self.assertIn("sent", site.run(recipe("troubleshooting.md", "schedule logs")))
        metrics = self.assert_healthy("")
        self.assertRegex(metrics, r"sessions_signed_in{.*} 1")
        self.assertRegex(metrics, r"scheduler_workers{.*} 1")
        variables = {"REDLOCK_SESSIONS": monitor, "REDLOCK_LEDGER": monitor}
        metrics = self.assert_healthy("", **variables)
        self.assertRegex(metrics, r"sessions_signed_in{.*} 1")
        self.assertRegex(metrics, r"scheduler_workers{.*} 1")
        self.assertRegex(metrics, r"store_modules{.*} 1")
        for command in (
            "schedule list, schedule runs invoices, schedule logs invoices, schedule failures, session stats, session list ann"
        ).split(","):
            site.run(f"redlock {command}", **variables)
        for command in ("schedule pause invoices", "session end-user ann"):
            site.run(f"! redlock {command}", **variables)
        site.run("redlock session end-user ann; redlock schedule forget invoices")

    def test_the_monitor_detects_servers_that_refuse_writes(self):
        site = self.site
        site.start_redis(4)
        for host in (1, 2, 3, 4):
            self.on_host(host, recipe("security.md", "SETUSER monitor reset"))
        self.on_host(4, recipe("security.md", "monitor '~schedule-ledger"))
        variables = {
            "REDLOCK_REDIS": site.environment["REDLOCK_REDIS"].replace(
                "//", "//monitor:PASSWORD@"
            ),
            "REDLOCK_LEDGER": f"redis://monitor:PASSWORD@{site.subnet}4",
        }
        line = "redlock serve --port 0 --every 200ms"
        page = site.start_until(r"http://\S+/", "serve", line, **variables)

        def wait_for(value):
            pattern = rf"^redlock_(?:quorum_reached|store_usable\S*) {value}$"
            wait_until(
                lambda: len(re.findall(pattern, get(page + "metrics")[1], re.M)) == 2
            )

        wait_for(1)
        for fault, repair in {
            "CONFIG SET maxmemory 1": "CONFIG SET maxmemory 0",
            "CONFIG SET min-replicas-to-write 1": "CONFIG SET min-replicas-to-write 0",
            "CLIENT PAUSE 600000 WRITE": "CLIENT UNPAUSE",
        }.items():
            for command, value in ((fault, 0), (repair, 1)):
                for host in (1, 2, 4):
                    self.on_host(host, f"redis-cli {command}")
                wait_for(value)
        pause = "redis-cli --user monitor --pass PASSWORD CLIENT PAUSE 1"
        self.assertIn("NOPERM", self.on_host(1, pause))

    def test_a_worker_restores_an_emptied_ledger(self):
        site = self.site
        site.start_redis(4)
        self.on_host(4, recipe("security.md", "SETUSER sessions reset"))
        site.environment["REDLOCK_LEDGER"] = f"redis://ledger:PASSWORD@{site.subnet}4"
        site.run("echo '#: name=invoices\n@yearly true' >jobs")
        site.start_until("ready for", "worker", "redlock schedule run jobs")
        self.on_host(4, "redis-cli FLUSHALL")
        wait_until(lambda: "invoices" in site.run("redlock schedule list", False), 30)
        site.stop("worker")
        self.on_host(4, "redis-cli FLUSHALL")
        self.assertRegex(self.assert_healthy(""), r"store_modules{.*} 0")

    def test_the_grants(self):
        site = self.site
        site.start_postgresql()
        site.run(
            recipe("stores.md", "store migrate stock")
            .splitlines()[0]
            .replace("postgresql://dba@db/shop", site.store())
            .replace("stock sagas", "ledger pools sagas barrier stock sessions")
        )
        # The shop creates its own tables.
        site.start_shop()
        site.stop("shop")
        site.sql(
            "CREATE ROLE service LOGIN; CREATE ROLE viewer LOGIN; CREATE ROLE till"
        )
        site.sql(recipe("security.md", "GRANT SELECT ON schema_versions"))
        site.sql("GRANT ALL ON orders, accounts, reports TO service")
        self.wait_for_order(site.start_shop(store=site.store("service")))
        site.run(f"redlock doctor --store {site.store('service')}")
        viewer = site.store("viewer")
        metrics = self.assert_healthy(f"--store {viewer}")
        for name in ("sagas", "pool_units", "stock_units_held", "sessions_live"):
            self.assertIn(f"redlock_{name}{{", metrics)
        saga = site.sql("SELECT id FROM sagas")
        for command in (
            "stock levels, stock holds, stock history mug, stock audit, stock export, session stats, session list ann,"
            f"saga list, saga stats, saga show {saga}, pool list --pool printers, pool history left --pool printers"
        ).split(","):
            site.run(f"redlock {command} --store {viewer}")
        for command in ("list", "runs sales-report", "logs sales-report", "failures"):
            site.run(f"redlock schedule {command} --name shop --ledger {viewer}")
        self.assertNotIn("permission denied", site.text("postgresql.log"))

    def restore(self, store, backup, restore, steps):
        """Returns whether an occurrence that ran after the backup ran again."""
        site = self.site
        site.environment |= {"STORE": store, "REDLOCK_POOL": "lab"}
        site.run(
            """
            redlock store migrate sessions --store $STORE
            echo '[unit] isolation\nunit-1' | redlock pool define - --store $STORE
            echo '#: name=bill catch-up=1h,100\n@every 1s echo $REDLOCK_OCCURRENCE >>'$PWD/ran >jobs
            """
        )

        def work():
            count = len(site.text("ran").split())
            site.start("worker", "redlock schedule run jobs --ledger $STORE")
            wait_until(lambda: len(site.text("ran").split()) >= count + 2)
            site.stop("worker")

        work()
        site.run(backup)
        work()
        site.run("redlock claim unit --store $STORE -- true")
        site.run(restore + steps)
        work()
        site.run("! redlock claim -n unit --store $STORE -- true")
        self.assertIn("not clean", site.run("redlock pool list --store $STORE"))
        runs = site.text("ran").split()
        return len(runs) > len(set(runs))

    def test_a_restore_of_postgresql(self):
        self.site.start_postgresql()
        marks = ("pg_dump", "pg_restore", "after-restore")
        blocks = [recipe("stores.md", mark) for mark in marks]
        self.assertFalse(self.restore(self.site.store(), *blocks))

    def restore_sqlite(self, has_step=True):
        blocks = [recipe("stores.md", mark) for mark in (".backup", "cp copy")]
        step = recipe("stores.md", "after-restore") if has_step else ""
        return self.restore("sqlite:store.db", *blocks, step)

    def test_a_restore_of_sqlite(self):
        self.assertFalse(self.restore_sqlite())

    def test_clients_notice_a_restore_without_its_step(self):
        self.assertFalse(self.restore_sqlite(has_step=False))

    def test_a_restored_node_has_no_vote(self):
        site = self.site
        site.run("redlock init --new --prefix billing:; redlock acquire a-node")
        self.on_host(1, "redis-cli ACL SETUSER admin on '>PASSWORD' '~*' '&*' +@all")
        site.run(
            "printf '%s\\n' 'ACL SETUSER default off' 'CONFIG REWRITE' | redis-cli -h 10.0.0.1 --user admin --pass PASSWORD"
        )
        site.stop("redis-1")
        steps = recipe("deploying.md", "cli SHUTDOWN")
        for old, new in {
            "--user default": "--user admin",
            "/etc/redis/redis.conf": f"{site.folder}/redis-1/redis.conf --pidfile {site.folder}/pid --unixsocket socket",
            "cli SHUTDOWN": "test ! -e redis-1/socket || echo 0; cli SHUTDOWN",
            "127.0.0.1": "10.0.0.7",
            "redis-cli": "redis-cli -h 10.0.0.7",
        }.items():
            steps = steps.replace(old, new)
        self.assertEqual(re.findall(r"^\d+$", site.run(steps), re.M), ["1", "1"])
        site.start_redis(1)
        self.on_host(1, "redis-cli --user admin --pass PASSWORD ACL SETUSER default on")
        for prefix in ("redlock:", "billing:"):
            site.run(f"redlock run --prefix {prefix} a -- sleep 1")
            report = site.run(f"redlock doctor --prefix {prefix}", check=False)
            self.assertIn("in quarantine", report)
        records = site.run(recipe("troubleshooting.md", "GET redlock:node"))
        year = time.strftime("%Y")
        self.assertRegex(
            records, rf"1: {year}-.* reason=no_record quarantine=3\d{{4}}\n"
        )

    def test_a_cron_job_runs_on_one_host(self):
        site = self.site
        config = json.loads(recipe("recipes.md", '"redis"'))
        for host in (1, 2, 3):
            self.on_host(host, "redis-cli FLUSHALL")
            self.on_host(host, f"redis-cli CONFIG SET requirepass {config['password']}")
        del site.environment["REDLOCK_REDIS"]
        site.run(f"umask 077; echo '{json.dumps(config)}' >redlock.json")
        site.run("redlock init --new --config redlock.json")
        job, check = (
            recipe("recipes.md", marker)
            .split(maxsplit=5)[5]
            .replace("/usr/local/bin/report", "echo ran")
            .replace("/usr/local/bin/", "")
            .replace("/etc/", "")
            for marker in ("nightly-report", "redlock doctor")
        )
        self.assertEqual(site.run(job + job + check), "ran\n")

    def test_the_scripts(self):
        site = self.site
        site.run("for half in first second; do ln -s $(type -P true) $half-half; done")
        site.run(recipe("recipes.md", "./first-half"))
        site.run(recipe("recipes.md", "--renew"))
        self.assertNotRegex(site.run("redlock list"), "batch|deploy")

    def test_a_lock_is_broken(self):
        site = self.site
        line = "redlock run -v --label ci@runner-3:4711 deploy -- sleep 600"
        site.start_until("acquired", "holder", line)
        lines = re.findall(r"^\$ (.*)", recipe("recipes.md", "--force"), re.M)
        self.assertIn("ci@runner-3:4711", site.run("\n".join(lines)))
        self.assertEqual(site.processes["holder"].wait(60), 75)
        site.run("redlock run -n deploy -- true")

    def test_replicas_migrate_one_at_a_time(self):
        site = self.site
        for name, text in {
            "entry": recipe("recipes.md", "./migrate"),
            "migrate": "#!/bin/sh -e\nmkdir busy; test ! -e broken; sleep 0.2; touch done; rmdir busy",
            "server": "#!/bin/sh\nls done",
        }.items():
            (site.folder / name).write_text(text)
            (site.folder / name).chmod(0o755)
        self.assertEqual(site.run("./entry & ./entry & ./entry; wait"), "done\n" * 3)
        self.assertEqual(site.run("touch broken; ./entry || echo $?"), "1\n")

    def test_the_leader_gets_the_traffic(self):
        site = self.site
        arguments = re.search(
            r"args: \[(.*)\]", recipe("recipes.md", "readinessProbe")
        )[1]
        line = "redlock " + arguments.replace(",", "")
        for host in (5, 6):
            address = f"{site.subnet}{host}"
            (site.folder / "health").touch()
            site.start(f"api-{host}", f"python3 -m http.server -b {address} 8080")
            site.start(
                f"elector-{host}", re.sub(r"0\.0\.0\.0|127\.0\.0\.1", address, line)
            )

        def statuses():
            return [get(f"http://{site.subnet}{host}:8081/")[0] for host in (5, 6)]

        wait_until(lambda: sorted(statuses()) == [200, 503], 60)
        before = statuses()
        site.processes[f"api-{5 + before.index(200)}"].send_signal(signal.SIGSTOP)
        wait_until(lambda: statuses() == before[::-1], 60)

    def test_the_prometheus_configuration(self):
        text = recipe("monitoring.md", "scrape_configs")
        text = text.replace(
            "redlock.rules", f"{ROOT}/Examples/Prometheus/redlock.rules"
        )
        (self.site.folder / "prometheus.yml").write_text(text)
        self.assertIn(
            "rules found", self.site.run("promtool check config prometheus.yml")
        )


unittest.main()
