"""How .ci/thorough runs units, and resumes."""

import pytest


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
