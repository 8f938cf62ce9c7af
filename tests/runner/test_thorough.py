"""The real .ci/thorough, in a repository whose test files and simulator are shell scripts."""

import os
import shutil
import subprocess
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
        own = os.environ | {"CARGO_TARGET_DIR": "target"}
        done = subprocess.run(command, cwd=self.folder, env=own, capture_output=True, text=True)
        self.output = done.stdout + done.stderr
        ran = (self.folder / "ran").read_text().replace("tests/calls/test_", "").replace(".py", "")
        return done.returncode, sorted(ran.split())


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


def test_a_proof_resumes_across_commits(repository):
    repository.tests(a="true", b="false")
    first = repository.commit()
    assert repository.run("calls") == (1, ["a", "b"])
    repository.tests(b="true")
    second = repository.commit()
    assert repository.run("calls") == (0, ["b"])
    assert repository.run("calls", "--status") == (0, [])
    rows = [line.split()[:3] for line in repository.output.splitlines()[:2]]
    assert rows == [["passed", "calls/a", first], ["passed", "calls/b", second]]
    assert repository.run("--status") == (3, [])


def test_a_finished_proof_does_not_cover_new_code(repository):
    repository.tests(a="true", b="true")
    assert repository.run("calls") == (0, ["a", "b"])
    assert repository.run("calls") == (0, ["a", "b"])


def test_an_edited_test_loses_its_pass(repository):
    repository.tests(a="true", b="false")
    assert repository.run("calls") == (1, ["a", "b"])
    repository.tests(a="false", b="true")
    assert repository.run("calls") == (1, ["a", "b"])
    assert repository.run("calls", "--again") == (1, ["a", "b"])


def test_a_unit_that_is_stopped_has_no_result(repository):
    repository.tests(a="sleep 600", b="true")
    assert repository.run("calls", "--jobs=1", "--minutes=0.1")[0] == 3
    assert "2 not run" in repository.output


def test_a_heavy_file_has_no_other_test_beside_it(repository):
    alone = "mkdir busy && sleep 1 && rmdir busy; exit"
    heavy = f"{alone}\npytestmark = pytest.mark.heavy"
    repository.tests(a=heavy, b=alone, c=heavy)
    assert repository.run("calls", "--jobs=3") == (0, ["a", "b", "c"])


def test_a_missing_switch_is_a_failure(repository):
    repository.tests(a="echo 'skipped: a: FreeSWITCH is not installed (see docs/start.md)'")
    assert repository.run("calls") == (1, ["a"])


def test_seeds_stay_until_they_pass(repository):
    repository.script("broken", "")
    status, seeds = repository.run("simulator/branch")
    assert status == 1
    (repository.folder / "broken").unlink()
    assert repository.run("simulator/branch") == (0, seeds)
    assert repository.run("simulator/branch", "--again")[1] not in (seeds, [])


@pytest.mark.parametrize("word", ["clals", "--minutes=0", "--seeds=many", "--previous=nowhere"])
def test_a_mistake_runs_nothing(repository, word):
    repository.tests(a="true")
    assert repository.run("calls", word) == (2, [])


def test_a_planted_bug_remembers_the_seed_that_breaks_its_rule(repository):
    reports = '[{"seed":2,"invariant":"another"},{"seed":7,"invariant":"no ghosts"}]'
    repository.script("binary", f"echo \"$3\" >>ran; echo '{reports}'; false")
    table = "#\nghost random 0 no ghosts\nunseen random 0 no silence\n"
    (repository.folder / ".ci/planted-bugs.txt").write_text(table)
    assert repository.run("planted/ghost") == (0, ["0..100"])
    assert repository.run("planted/ghost", "--again") == (0, ["7..107"])
    assert repository.run("planted/unseen")[0] == 1
