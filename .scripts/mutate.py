#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the mutants, or applies all of them to a copy of the package.

    mutate.py [COPY]

Tests/Simulator/Mutants/MODULE.mutants has "@ File.swift" headings and substitutions,
separated by blank lines. As in a diff, each line of a substitution starts with "-",
"+" or a space. Its old text must occur exactly once; whitespace is ignored. Its new
text is guarded by isPlanted(...), so that one build serves all mutants.
"""

import re
import sys
from pathlib import Path

ROOT: Path = Path(__file__).resolve().parent.parent
SWITCH: Path = ROOT / "Tests/Simulator/MutationSwitch/PlantedBug.swift"
MANIFEST_SUFFIX: str = """
for target in core + useCases { target.dependencies.append("MutationSwitch") }
let controls = ["MicroservicesCoordination", "ResourceAllocation", "SessionManagement"]
package.targets.removeAll { $0.isTest && !controls.contains(where: $0.name.hasPrefix) }
"""


def substitute(source: str, substitution: str, path: Path) -> str:
    lines: list[str] = substitution.splitlines()
    old: str = "\n".join(line[1:] for line in lines if line[0] != "+")
    new: list[str] = [line[1:].strip() for line in lines if line[0] != "-"]
    gap: str = r"(?:\s|//.*\n)*"
    pattern: str = gap.join(map(re.escape, re.findall(r"\w+|\S", old)))
    source, count = re.subn(pattern, lambda _: "\n".join(new), source)
    if count != 1:
        sys.exit(f"{path}: a mutant matches {count} times, not once:\n{substitution}")
    return source


def mutated_sources() -> dict[Path, str]:
    sources: dict[Path, str] = {}
    for mutants in sorted(ROOT.glob("Tests/Simulator/Mutants/*.mutants")):
        for section in re.split(r"^@ ", mutants.read_text(), flags=re.MULTILINE)[1:]:
            name, *substitutions = section.strip().split("\n\n")
            paths: list[Path] = list(ROOT.glob(f"Sources/*/{mutants.stem}/**/{name}"))
            if len(paths) != 1:
                sys.exit(f"{mutants}: {len(paths)} files are named {name}")
            source: str = sources.get(paths[0], paths[0].read_text())
            for substitution in substitutions:
                source = substitute(source, substitution, paths[0])
            sources[paths[0]] = source + "import MutationSwitch\n"
    return sources


def write_copy(copy: Path, sources: dict[Path, str]) -> None:
    """Leaves unchanged files alone, so that the next build is incremental."""
    manifest: Path = ROOT / "Package.swift"
    sources[manifest] = manifest.read_text() + MANIFEST_SUFFIX
    sources[SWITCH] = substitute(
        SWITCH.read_text(), "  isMutatedCopy: Bool =\n- false\n+ true", SWITCH
    )
    files: list[Path] = [manifest]
    for folder in ("Sources", "Tests", "Examples"):
        files += filter(Path.is_file, (ROOT / folder).rglob("*"))
        for path in filter(Path.is_file, (copy / folder).rglob("*")):
            if not (ROOT / path.relative_to(copy)).exists():
                path.unlink()
    for path in files:
        data: bytes = sources[path].encode() if path in sources else path.read_bytes()
        target: Path = copy / path.relative_to(ROOT)
        if not target.exists() or target.read_bytes() != data:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(data)


if __name__ == "__main__":
    mutated: dict[Path, str] = mutated_sources()
    if len(sys.argv) > 1:
        destination: Path = Path(sys.argv[1]).resolve()
        if ROOT / ".build" not in destination.parents:
            sys.exit("the copy must be below .build: it is overwritten")
        write_copy(destination, mutated)
