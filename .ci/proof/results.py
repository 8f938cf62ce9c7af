"""Each unit's last result, in a file of its own, so that a killed run loses nothing."""

import json
import subprocess
from dataclasses import asdict, dataclass, replace
from pathlib import Path


@dataclass(frozen=True)
class Result:
    has_passed: bool
    commit: str
    seconds: int
    first_seed: int
    checksum: int = 0
    is_outdated: bool = False


class Results:
    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def log(self, name: str) -> Path:
        file = self.folder / f"{name}.log"
        file.parent.mkdir(parents=True, exist_ok=True)
        return file

    def get(self, name: str) -> Result | None:
        try:
            return Result(**json.loads((self.folder / f"{name}.json").read_text()))
        except (FileNotFoundError, ValueError):
            return None

    def put(self, name: str, result: Result) -> None:
        self.log(name).with_suffix(".json").write_text(json.dumps(asdict(result)))

    def outdate(self, name: str) -> None:
        if last := self.get(name):
            self.put(name, replace(last, is_outdated=True))

    def state(self, name: str) -> str:
        last = self.get(name)
        if last is None:
            return "not run"
        return "FAILED" if not last.has_passed else "outdated" if last.is_outdated else "passed"

    def line(self, name: str) -> str:
        last, text = self.get(name), f"{self.state(name):9}{name:42}"
        if last is None:
            return text.rstrip()
        log = "" if last.has_passed else f"  {self.log(name)}"
        return f"{text}{last.commit:10}{last.seconds:5} s{log}"


def current_commit() -> str:
    """A plus stands for uncommitted changes."""
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], text=True)[:8]
    return commit + "+" * bool(subprocess.check_output(["git", "status", "--porcelain"]))
