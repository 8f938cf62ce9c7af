"""Checks the READMEs from which `.ci/thorough --changed` learns what to run."""

import os
import sys
from collections.abc import Iterator
from pathlib import Path

from readmes import FEATURES, all_readmes
from tree import Tree
from units import Load, all_units


def problems() -> Iterator[str]:
    tree = Tree()
    units = all_units(seeds=1)
    readmes = all_readmes(tree, units)
    for readme in readmes:
        yield from (f"{readme.path}: {problem}" for problem in readme.problems)

    inside = [Path(path).relative_to(FEATURES).parts for path in tree.below(FEATURES)]
    features = {f"{FEATURES}/{parts[0]}" for parts in inside if len(parts) > 1}
    for folder in sorted(features - {readme.folder for readme in readmes}):
        yield f'{folder} needs a README.md with the section "Tests"'

    named = {name for readme in readmes for name in readme.units}
    for unit in units:
        if unit.name not in named and not unit.reads and unit.load != Load.MEASURES:
            yield f'{unit.file or unit.name}: name it under "Tests" in the README of its code'


if __name__ == "__main__":
    os.chdir(Path(__file__).resolve().parents[2])
    sys.exit("\n".join(problems()) or 0)
