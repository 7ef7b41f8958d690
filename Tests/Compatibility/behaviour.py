#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a program of each release, which checks its results and errors.

behaviour.py BUILD      BUILD is the folder with the programs of the test build

They are built outside the package, where deprecated declarations are no errors.
"""

import os
import sys
import tempfile
from pathlib import Path

from api import HERE, import_flags, run

SOURCES = {
    "Release1": "ClientOfRelease1/Client.swift",
    "Release2": "Behaviour/Modules.swift",
    "Release3": "Behaviour/Modules.swift",
}


def library_objects(build):
    """The objects of all libraries, from three programs that use them."""
    objects = set()
    for program in ("ExampleShop", "SagaNode", "redlock"):
        listing = build / f"{program}.product/Objects.LinkFileList"
        objects.update(listing.read_text().splitlines())
    mains = ("/ExampleShop.build/", "/SagaNode.build/", "/RedlockCLI.build/")
    return sorted(path for path in objects if not any(m in path for m in mains))


def main(build):
    Path("objects").write_text("\n".join(library_objects(build)))
    options = "-wmo -parse-as-library -swift-version 6 -suppress-warnings".split()
    options += ["@objects", "-lstdc++"]
    options += run("pkg-config", "--libs", "hiredis", "sqlite3").split()
    options += ["-use-ld=lld"] if sys.platform == "linux" else []
    for name, extra in SOURCES.items():
        files = ["Behaviour/Locks.swift", f"Behaviour/{name}.swift", extra]
        paths = [HERE / file for file in files]
        run("swiftc", *options, *import_flags(build), *paths, "-o", name)
        run(f"./{name}")
    print("the program of each release has its results and errors")


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory() as temporary:
        os.chdir(temporary)
        main(folder)
