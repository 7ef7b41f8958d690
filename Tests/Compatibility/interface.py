#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that no released flag, JSON field, metric, route, variable or trait is gone.

interface.py BUILD                     BUILD is the folder with the programs of the test build
interface.py BUILD --record CHECKOUT   adds the interface of a release to the baseline
"""

import json
import re
import subprocess
import sys
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

from scenario import SAGA, retrying, site_of

HERE = Path(__file__).resolve().parent
BASELINE = HERE / "interface.txt"
QUERIES = f"""status:deploy, status:archive, list:, history:report, doctor:, fence:report --at-least 1,
    schedule check:crontab, schedule explain:@daily, schedule runs:report, schedule logs:report, schedule failures:,
    schedule resume:report,
    session list:ada, session stats:, stock levels:, stock holds:, stock history:mug, stock audit:,
    pool list:, pool show:board-1, pool history:board-1, saga list:, saga show:{SAGA}, saga stats:"""
PARTS = "servers locks elections schedules pools sagas stock sessions stores".split()
# The scenario does not reach every event and metric, so their names are read from the sources too.
LITERALS = {
    "field in source": r'"([a-z]\w*)"[:,]',
    "metric in source": r'(?:"redlock_|Gauge\(\s*")(\w+)"',
    "variable in source": r'"(REDLOCK_\w+)"',
}


def flags(command, path):
    path = f"{path} {command['commandName']}"
    for argument in command["arguments"]:
        for name in argument.get("names", []):
            yield path, ("--" if name["kind"] == "long" else "-") + name["name"]
    for subcommand in command.get("subcommands", []):
        yield from flags(subcommand, path)


def fields(value, path):
    if isinstance(value, list):
        for element in value:
            yield from fields(element, path + "[]")
    elif isinstance(value, dict):
        for key, member in value.items():
            yield path, key
            yield from fields(member, f"{path}.{key}")


def dashboard(site):
    with site.background("serve --json --port 0") as server:
        address = json.loads(server.stdout.readline())["address"]

        def get(route):
            return retrying(
                lambda: build_opener(ProxyHandler({}))
                .open(address + route)
                .read()
                .decode()
            )

        for route in [f"json/{part}" for part in PARTS] + ["json"]:
            yield from fields(json.loads(get(route)), f"route /{route} $")
        for name, labels in re.findall(
            r"^(redlock_\w+)(.*)", get("metrics"), re.MULTILINE
        ):
            yield from (
                (f"metric {name}", label)
                for label in ["-", *re.findall(r'(\w+)="', labels)]
            )


def interface(build, checkout):
    with site_of(build) as site:
        yield from flags(
            json.loads(site.call("redlock", "--experimental-dump-help")[0])["command"],
            "flag of",
        )
        site.use("sqlite:store.db")
        for step in (
            site.ledger,
            site.sessions,
            site.stock,
            site.pools,
            site.sagas,
            # The crashed coordinator is listed only until its leases expire.
            lambda: site.run("saga stats"),
            site.locks,
        ):
            step()
        site.run("run", "deploy -n -c true", status=1)
        yield from dashboard(site)
        for query in QUERIES.split(","):
            site.run(*query.strip().split(":"))
        for command, text in site.transcript:
            for value in map(json.loads, text.splitlines()):
                # Whether a command reports that it waits depends on timing.
                if not isinstance(value, dict) or value.get("event") != "waiting":
                    yield from fields(value, f"field of {command} $")
    for path in checkout.glob("Sources/**/*.swift"):
        # Up to 0.2.0, tools and examples were in Sources.
        if not re.search(
            "Simulat|RedlockBenchmarks|ExampleShop|SagaDemo",
            str(path.relative_to(checkout)),
        ):
            for kind, pattern in LITERALS.items():
                yield from (
                    (kind, name) for name in re.findall(pattern, path.read_text())
                )
    yield from re.findall(
        r'\.(trait|library)\(\s*name: "(\w+)"', (checkout / "Package.swift").read_text()
    )


def main(build, record=None, checkout=HERE.parents[1]):
    lines = [line.split(": ") for line in BASELINE.read_text().splitlines()]
    released = {(owner, name) for owner, names in lines for name in names.split()}
    current = set(interface(build, Path(checkout)))
    if record == "--record":
        # Most string literals are not fields; the help names those that are.
        events = subprocess.check_output([Path(build, "redlock"), "help", "events"])
        documented = set(re.findall(r"\w+", events.decode()))
        current = {
            (owner, name)
            for owner, name in current
            if owner != "field in source" or name in documented
        }
        groups = {}
        for owner, name in sorted(released | current):
            groups.setdefault(owner, []).append(name)
        BASELINE.write_text(
            "".join(f"{owner}: {' '.join(names)}\n" for owner, names in groups.items())
        )
    elif missing := released - current:
        sys.exit(
            "\n".join(f"missing {owner}: {name}" for owner, name in sorted(missing))
        )
    else:
        print(f"all {len(released)} released names are present")


if __name__ == "__main__":
    main(*sys.argv[1:])
