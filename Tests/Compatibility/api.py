#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compares the Swift API with that of each release, and compiles a client of each.

api.py BUILD                    BUILD is the folder with the programs of the test build
api.py BUILD --record VERSION   writes the baseline, from the test build of a release
"""

import json
import lzma
import re
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
MODULES = """Hiredis RedisTransport Redlock FencedStorage LeaderElection TaskScheduling
    SessionManagement HummingbirdSessionManagement InventoryManagement ResourceAllocation
    MicroservicesCoordination SagaHTTP SagaTesting RedlockTesting LocalRedis""".split()


def import_flags(build):
    """The search paths and module maps of a target that imports every product."""
    commands = json.loads((build / "description.json").read_text())["swiftCommands"]
    [words] = [
        c["otherArguments"]
        for c in commands.values()
        if c["moduleName"] == "ExampleTests"
    ]
    flags = ["-I", build / "Modules"]
    for word, value in zip(words, words[1:]):
        if word in ("-Xcc", "-sdk", "-target", "-module-cache-path"):
            flags += [word, value]
        elif word.startswith("-I/"):
            flags += ["-I", word[2:]]
    return flags


def run(*command):
    result = subprocess.run(command, capture_output=True, text=True)
    if result.returncode != 0:
        sys.exit(f"{command[0]} failed:\n{result.stderr}")
    return result.stdout


def breakages(digester, old, new, folder):
    (folder / "old.json").write_text(old)
    (folder / "new.json").write_text(new)
    inputs = ["-input-paths", folder / "old.json", "-input-paths", folder / "new.json"]
    run(digester, "-diagnose-sdk", *inputs, "-o", folder / "report")
    return set(re.findall(r"^\w.*", (folder / "report").read_text(), re.MULTILINE))


def public_api(node):
    """Drops imports and package declarations from a node of the dump."""
    if "children" in node:
        node["children"] = [
            c
            for c in node["children"]
            if not c.get("isInternal") and c["kind"] != "Import"
        ]
    node.pop("tool_arguments", None)
    return node


def without_a_conformance(node):
    if node.get("name") == "SagaID" and "conformances" in node:
        node["conformances"] = [
            c for c in node["conformances"] if c["name"] != "Comparable"
        ]
    return node


def main(build, folder):
    flags = import_flags(build)
    resources = json.loads(run("swiftc", "-print-target-info"))["paths"][
        "runtimeResourcePath"
    ]
    digester = Path(resources).parents[1] / "bin/swift-api-digester"
    modules = [word for module in MODULES for word in ("-module", module)]
    run(
        digester,
        "-dump-sdk",
        "-abort-on-module-fail",
        "-avoid-location",
        *modules,
        *flags,
        "-o",
        folder / "dump",
    )
    current = json.dumps(
        json.loads((folder / "dump").read_text(), object_hook=public_api)
    )
    if "--record" in sys.argv:
        baseline = HERE / f"api-{sys.argv[3]}.json.xz"
        baseline.write_bytes(lzma.compress(current.encode()))
        return
    allowed = set((HERE / "compatible-changes.txt").read_text().splitlines())
    for baseline in sorted(HERE.glob("api-*.json.xz")):
        released = lzma.decompress(baseline.read_bytes()).decode()
        if broken := breakages(digester, released, current, folder) - allowed:
            sys.exit("\n".join([f"{baseline.name} is broken:", *sorted(broken)]))
    control = json.dumps(json.loads(current, object_hook=without_a_conformance))
    if not breakages(digester, released, control, folder) - allowed:
        sys.exit("The digester does not detect a removed conformance.")
    # Compiled outside the package, where package declarations are invisible.
    for client in sorted(HERE.glob("ClientOfRelease*")):
        options = (
            "-typecheck -wmo -parse-as-library -swift-version 6 -DSQLite -DPostgreSQL"
        )
        run("swiftc", *options.split(), *flags, *client.glob("*.swift"))
    print("the API of each release is intact, and its client compiles")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        main(Path(sys.argv[1]), Path(temporary))
