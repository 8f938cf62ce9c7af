"""Finds the files that a test imports or names, and those that these do in turn.

This is a text search. `selection.py` says what becomes of a file that it does not find.
"""

import os
import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from tree import Tree
from units import Unit

COMMENT = re.compile(r'(?:\A|:\n)\s*"""[\s\S]*?"""|^\s*(?:#|//|/?\*\*? ).*', re.MULTILINE)
FROM = re.compile(r"^\s*from (\.*)([\w.]*) import (\([^)]*|.*)", re.MULTILINE)
IMPORT = re.compile(r"^\s*import (.*)", re.MULTILINE)
WORD = re.compile(r"[\w./-]+")
QUOTED = re.compile(r'"([\w./-]+)"')


def is_test_code(path: str) -> bool:
    return path.startswith("tests/") and path.endswith((".py", ".mjs"))


class Inputs:
    def __init__(self, tree: Tree) -> None:
        self.tree = tree
        self.direct: dict[str, set[str]] = {}
        self.by_ending: dict[str, list[str]] = defaultdict(list)
        self.by_folder: dict[str, list[str]] = defaultdict(list)
        for path in tree.files:
            parts = path.split("/")
            for index in range(1, len(parts)):
                self.by_ending["/".join(parts[index:])].append(path)
                self.by_folder["/".join(parts[:index])].append(path)

    def of(self, unit: Unit) -> set[str]:
        left = [word for word in WORD.findall(unit.command) if word in self.tree.files]
        if unit.file:
            left.append(str(unit.file))
        for file in [Path(path) for path in left if path.endswith(".py")]:
            left += [str(folder / "conftest.py") for folder in file.parents]
        found: set[str] = set()
        while left:
            path = left.pop()
            if path in self.tree.files and path not in found:
                found.add(path)
                if path not in self.direct:
                    self.direct[path] = set(self.used_by(path))
                left += self.direct[path]
        return found

    def used_by(self, path: str) -> Iterator[str]:
        if not is_test_code(path):
            return
        folder = os.path.dirname(path)
        code = COMMENT.sub("", Path(path).read_text())
        quoted = set(QUOTED.findall(code))
        for word in set(WORD.findall(code)):
            # Messages often point to a page of the manual, without reading it.
            if word in quoted or not word.endswith(".md"):
                yield from self.named(word, folder)
        if "console/run" in code:
            yield from (f"tests/console/{name}.test.mjs" for name in quoted)
        # Such as pytest's plugins, and what follows `python -m`.
        modules = [name for name in quoted if "." in name]
        if path.endswith(".py"):
            modules += re.findall(r"[\w.]+", " ".join(IMPORT.findall(code)))
            for dots, module, names in FROM.findall(code):
                package = folder.split("/")[1:]
                parents = package[: len(package) + 1 - len(dots)] if dots else []
                modules += [".".join([*parents, module, name]) for name in WORD.findall(names)]
        for module in modules:
            parts = [part for part in module.split(".") if part]
            for length in range(1, len(parts) + 1):
                stem = "/".join(parts[:length])
                yield from (f"tests/{stem}.py", f"tests/{stem}/__init__.py", f"{folder}/{stem}.py")

    def named(self, word: str, folder: str) -> list[str]:
        """The files that a word may stand for: by their path, their folder's, or its end."""
        path = re.sub(r"^(\.*/)+|/$", "", word)
        if "/" not in path and "." not in path:
            return []
        for exact in os.path.normpath(f"{folder}/{word}"), path:
            if exact in self.tree.files:
                return [exact]
        return self.by_folder.get(path) or self.by_ending.get(path, [])
