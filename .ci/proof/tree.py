"""The files of the checkout as they are now, committed or not."""

import hashlib
import os
import re
import subprocess
from collections.abc import Iterable
from pathlib import Path

PLANTED_BUGS = ".ci/planted-bugs.txt"


def git(*words: str) -> str | None:
    """None if the command fails."""
    done = subprocess.run(["git", *words], capture_output=True, text=True)
    return done.stdout if done.returncode == 0 else None


def git_files(command: str, *words: str) -> set[str]:
    listed = subprocess.check_output(["git", command, "-z", *words], text=True)
    return set(listed.split("\0")) - {""}


def new_files() -> set[str]:
    return git_files("ls-files", "--others", "--exclude-standard")


def default_base() -> str:
    return (git("merge-base", "HEAD", "@{upstream}") or "HEAD").strip()


def changed_since(base: str) -> list[str]:
    """A renamed file counts under both names."""
    return sorted(git_files("diff", "--name-only", "--no-renames", base, "--") | new_files())


def is_below(path: str, top: str) -> bool:
    return path == top or path.startswith(f"{top}/")


def fingerprint(path: str) -> bytes:
    """Of a file's name, mode and content. Empty if there is no such file."""
    if os.path.islink(path):
        content = os.readlink(path).encode()
    elif os.path.isfile(path):
        content = Path(path).read_bytes()
    else:
        return b""
    if path == PLANTED_BUGS:
        # The units write their seeds there, which must not void their passes.
        content = re.sub(rb" \d+ ", b" ", content)
    return hashlib.sha256(f"{path}\0{os.access(path, os.X_OK)}\0".encode() + content).digest()


class Tree:
    def __init__(self) -> None:
        listed = sorted(git_files("ls-files") | new_files())
        self.fingerprints = {path: found for path in listed if (found := fingerprint(path))}
        self.files = self.fingerprints.keys()

    def below(self, top: str) -> list[str]:
        return [path for path in self.files if is_below(path, top)]

    def digest(self, text: str, paths: Iterable[str]) -> str:
        parts = [text.encode(), *(self.fingerprints[path] for path in paths)]
        return hashlib.sha256(b"".join(parts)).hexdigest()

    def is_current(self, paths: Iterable[str]) -> bool:
        return all(fingerprint(path) == self.fingerprints[path] for path in paths)
