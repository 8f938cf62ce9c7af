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
    # Of the files that the unit covered. Empty if they changed while it ran.
    digest: str = ""
    is_outdated: bool = False


class Results:
    def __init__(self, folder: Path, digests: dict[str, str]) -> None:
        """`digests` has each unit's present one."""
        self.folder = folder
        self.digests = digests

    def log(self, name: str) -> Path:
        file = self.folder / f"{name}.log"
        file.parent.mkdir(parents=True, exist_ok=True)
        return file

    def get(self, name: str) -> Result | None:
        try:
            stored = json.loads((self.folder / f"{name}.json").read_text())
        except (FileNotFoundError, ValueError):
            return None
        # The script of another commit may have written other fields.
        return Result(**{key: stored[key] for key in stored.keys() & Result.__annotations__})

    def put(self, name: str, result: Result) -> None:
        self.log(name).with_suffix(".json").write_text(json.dumps(asdict(result)))

    def outdate(self, name: str) -> None:
        if last := self.get(name):
            self.put(name, replace(last, is_outdated=True))

    def state(self, name: str) -> str:
        last = self.get(name)
        if last is None:
            return "not run"
        if not last.has_passed:
            return "FAILED"
        return "outdated" if last.is_outdated or last.digest != self.digests[name] else "passed"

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
