"""Which units a file can affect. A unit covers the files that can affect it.

This one rule selects the units for `--changed`, and says when a pass is void.
"""

from collections import defaultdict
from collections.abc import Iterator
from enum import IntEnum, auto
from fnmatch import fnmatchcase
from typing import NamedTuple

from inputs import Inputs, is_test_code
from readmes import Readme, all_readmes
from tree import PLANTED_BUGS, Tree, is_below
from units import RUST_TESTS, SCENARIOS, Unit

# No binary contains these, so they affect only the units that read them.
NOT_IN_BINARIES = ("*.md", "docs/*", "LICENSE-*", f"{SCENARIOS}/*", PLANTED_BUGS, *RUST_TESTS)


class Distance(IntEnum):
    DIRECT = auto()
    INDIRECT = auto()
    # Nothing rules the unit out.
    UNKNOWN = auto()


class Reason(NamedTuple):
    """The least one is the closest."""

    distance: Distance
    # In the README's list.
    place: int
    text: str


def matches(path: str, patterns: tuple[str, ...]) -> bool:
    return any(fnmatchcase(path, pattern) for pattern in patterns)


class Selection:
    def __init__(self, tree: Tree, units: list[Unit]) -> None:
        self.tree = tree
        self.units = units
        self.readmes = all_readmes(tree, units)
        self.importers: dict[str, list[Readme]] = defaultdict(list)
        for readme in self.readmes:
            for feature in readme.imported_features(tree) if readme.narrows else []:
                self.importers[feature].append(readme)
        inputs = Inputs(tree)
        self.readers: dict[str, list[str]] = defaultdict(list)
        self.by_patterns: dict[tuple[str, ...], list[str]] = defaultdict(list)
        for unit in units:
            for path in inputs.of(unit):
                self.readers[path].append(unit.name)
            self.by_patterns[unit.reads].append(unit.name)
        self.covered: dict[str, list[str]] = defaultdict(list)
        for path in tree.files:
            for name in {name for names, _ in self.affected_by(path) for name in names}:
                self.covered[name].append(path)

    def affected_by(self, path: str) -> Iterator[tuple[list[str], Reason]]:
        """The file need not exist any more."""
        readers = self.readers.get(path, [])
        distance = Distance.DIRECT if is_below(path, "tests") else Distance.INDIRECT
        yield readers, Reason(distance, 0, f"uses {path}")
        for patterns, names in self.by_patterns.items():
            if matches(path, patterns):
                yield names, Reason(Distance.INDIRECT, len(self.units), f"reads {path}")
        if matches(path, NOT_IN_BINARIES) or (is_test_code(path) and readers):
            return

        claims = [readme for readme in self.readmes if readme.claim(path)]
        closest = max((readme.claim(path) for readme in claims), default=0)
        deciding = [readme for readme in claims if readme.claim(path) == closest]
        is_narrow = bool(deciding) and all(readme.narrows for readme in deciding)
        for readme in claims:
            if readme.narrows or not is_narrow:
                distance = Distance.DIRECT if readme in deciding else Distance.INDIRECT
                for name, place in readme.units.items():
                    yield [name], Reason(distance, place, f"{readme.path} names it, for {path}")
            if path.endswith(".rs") and is_below(path, readme.folder):
                for importer in self.importers.get(readme.folder, []):
                    text = f"{importer.path} names it, and imports the feature of {path}"
                    for name, place in importer.units.items():
                        yield [name], Reason(Distance.INDIRECT, place, text)
        if not is_narrow:
            yield self.dependents(path), Reason(Distance.UNKNOWN, 0, f"may depend on {path}")

    def dependents(self, path: str) -> list[str]:
        """A suite's other files can affect whatever uses that suite. Any other can affect all."""
        if is_below(path, "tests"):
            suite = "/".join(path.split("/")[:2])
            if any(unit.file and is_below(str(unit.file), suite) for unit in self.units):
                files = self.tree.below(suite)
                return [name for file in files for name in self.readers.get(file, [])]
        return [unit.name for unit in self.units]

    def reasons(self, changed: list[str]) -> dict[str, Reason]:
        """The closest reason for each unit that these files can affect."""
        found: dict[str, Reason] = {}
        for path in changed:
            for names, reason in self.affected_by(path):
                for name in names:
                    found[name] = min(reason, found.get(name, reason))
        return found

    def digest(self, unit: Unit) -> str:
        return self.tree.digest(unit.command, self.covered[unit.name])

    def is_current(self, unit: Unit) -> bool:
        """Whether the files that a unit covers are still as they were when this was made."""
        return self.tree.is_current(self.covered[unit.name])
