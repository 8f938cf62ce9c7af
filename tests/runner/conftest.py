"""A Git repository with the real .ci, whose test files and simulator are shell scripts."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

CI = Path(__file__).parents[2] / ".ci"


class Repository:
    def __init__(self, folder):
        self.folder = folder
        shutil.copytree(CI, folder / ".ci")
        self.script(".ci/proof/tasks", "true")
        self.script("tests/run", 'echo "$2" >>ran; exec sh "$2"')
        self.script("binary", 'echo "$5" >>ran; [ ! -e broken ]')
        self.script(".gitignore", "ran\ntarget")
        self.git("init")
        self.commit()

    def script(self, name, text):
        file = self.folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"#!/bin/sh\n{text}\n")
        file.chmod(0o755)

    def tests(self, **scripts):
        for name, text in scripts.items():
            self.script(f"tests/calls/test_{name}.py", text)

    def git(self, *words):
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words]
        return subprocess.check_output(command, cwd=self.folder, text=True)

    def commit(self):
        self.git("add", ".")
        self.git("commit", "--allow-empty", "--message=Change")
        return self.git("rev-parse", "HEAD")[:8]

    def run(self, *words):
        """Returns the exit status, and the files or seeds that have run."""
        (self.folder / "ran").write_text("")
        command = ["bash", ".ci/thorough", "--fipple=binary", "--simulator=binary", *words]
        path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
        own = os.environ | {"CARGO_TARGET_DIR": "target", "PATH": path}
        done = subprocess.run(command, cwd=self.folder, env=own, capture_output=True, text=True)
        self.output = done.stdout + done.stderr
        ran = (self.folder / "ran").read_text().replace("tests/calls/test_", "").replace(".py", "")
        self.order = ran.split()
        return done.returncode, sorted(self.order)


@pytest.fixture(scope="session")
def new_repository(tmp_path_factory):
    return lambda: Repository(tmp_path_factory.mktemp("repository"))


@pytest.fixture
def repository(new_repository):
    return new_repository()
