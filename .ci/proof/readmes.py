"""Reads which code a README speaks for, and which units it names. See CONTRIBUTING.md."""

import os
import re
import shlex
from dataclasses import dataclass
from pathlib import Path

from tree import Tree, is_below
from units import SCENARIOS, Unit

FEATURES = "node/layers/services/src"
NARROWS = "A change here needs only these:"

LINK = re.compile(r"\]\((?!\w+:)([^)#\s]+)[^)]*\)")
COMMAND = re.compile(r"`\.ci/thorough\s([^`]+)`")
# What follows may be one name, or a tree of them.
IMPORT = re.compile(r"\b(crate|fipple_services)::(\{[^;]*|\w+)")


def section(text: str, heading: str) -> str:
    return text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]


def units_at(path: str, units: list[Unit]) -> list[Unit]:
    """Those of a test file, a folder of them, or a scenario with its former failures."""
    if Path(path).parent == SCENARIOS:
        scenario = Path(path).stem
        names = f"simulator/{scenario}", f"simulator/failed/{scenario}-[0-9]*"
        return [unit for unit in units if any(unit.is_named(name) for name in names)]
    return [unit for unit in units if unit.file and is_below(str(unit.file), path)]


@dataclass(eq=False)
class Readme:
    path: str
    folder: str
    # Its folder, and what it links under "Where the rest is".
    code: list[str]
    # The name of each unit under "Tests", and which item of the list has it.
    units: dict[str, int]
    # Whether those units are enough for a change of the code.
    narrows: bool
    problems: list[str]

    @classmethod
    def read(cls, path: str, text: str, units: list[Unit]) -> "Readme":
        folder = os.path.dirname(path)

        def links(text: str) -> list[str]:
            return [os.path.normpath(os.path.join(folder, link)) for link in LINK.findall(text)]

        problems = [f"{link} does not exist" for link in links(text) if not os.path.exists(link)]
        tests = section(text, "Tests")
        places: dict[str, int] = {}
        for place, item in enumerate(tests.split("\n- ")):
            named = [unit for link in links(item) for unit in units_at(link, units)]
            for name in shlex.split(" ".join(COMMAND.findall(item))):
                found = [unit for unit in units if unit.is_named(name)]
                if not found:
                    problems.append(f"no unit is called {name}")
                named += found
            for unit in named:
                places.setdefault(unit.name, place)
        narrows = NARROWS in " ".join(tests.split())
        if narrows and not places:
            problems.append("it names no unit that covers its code")
        code = [folder, *links(section(text, "Where the rest is"))]
        # A broken link may be the very test that a change needs.
        return cls(path, folder, code, places, narrows and not problems, problems)

    def claim(self, path: str) -> int:
        """How specifically it speaks for a file. 0 if it does not."""
        return max((len(top) for top in self.code if is_below(path, top)), default=0)

    def imported_features(self, tree: Tree) -> set[str]:
        """The folders of the features that its Rust code may use."""
        names: set[str] = set()
        for path in tree.files:
            if path.endswith(".rs") and self.claim(path):
                code = re.sub(r"(?m)^\s*//.*", "", Path(path).read_text())
                for crate, used in IMPORT.findall(code):
                    if crate != "crate" or is_below(path, FEATURES):
                        names.update(re.findall(r"(?<![\w:])\w+", used))
        return {f"{FEATURES}/{name}" for name in names} - {self.folder}


def all_readmes(tree: Tree, units: list[Unit]) -> list[Readme]:
    texts = {path: Path(path).read_text() for path in tree.files if path.endswith("/README.md")}
    return [
        Readme.read(path, text, units) for path, text in texts.items() if section(text, "Tests")
    ]
