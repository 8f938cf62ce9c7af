"""Small check scripts that use the real .ci/steps.sh, and the real test runners."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

HERE = Path(__file__).parent
CI = HERE.parents[1] / ".ci"

RUST = '#[test] #[ignore = "needs a modem"] fn dials() {}'
PYTEST = f"{sys.executable} -m pytest -q -p report_skips"
NODE = f"node --test --test-reporter={HERE}/report-skips.mjs a.mjs"
NODE_TEST = 'import test from "node:test"; test("dials", '

SKIPPING = {
    "shell": ("a.sh", "echo 'skipped: dials: needs a modem'", "sh a.sh"),
    "rust": ("a.rs", RUST, "rustc --test a.rs; ./a --color always"),
    "pytest": ("test_a.py", "import pytest\ndef test_a(): pytest.skip('needs a modem')", PYTEST),
    "xfail": ("test_a.py", "import pytest\ndef test_a(): pytest.xfail('needs a modem')", PYTEST),
    "node": ("a.mjs", NODE_TEST + '(it) => it.skip("needs a modem"))', NODE),
    "subtest": ("a.mjs", NODE_TEST + '(it) => it.test("b", { skip: "needs a modem" }))', NODE),
}


@pytest.fixture
def ci(tmp_path):
    """Runs a script with these functions. Returns its exit status and its output."""
    folder = shutil.copytree(CI, tmp_path / ".ci")

    def run(functions, *stages, allowed="another test: *"):
        (folder / "skips.toml").write_text(f'[[run]]\nreason = "Sold."\nskips = ["{allowed}"]')
        (folder / "run").write_text(f'set -euo pipefail\n. .ci/steps.sh\n{functions}\nmain "$@"')
        command = ["bash", ".ci/run", *stages]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=900)
        return done.returncode, done.stdout + done.stderr

    return run


@pytest.mark.parametrize(("file", "source", "command"), SKIPPING.values(), ids=SKIPPING)
def test_a_skip_fails_unless_it_is_listed(ci, tmp_path, file, source, command):
    (tmp_path / file).write_text(source)
    script = f"check() {{ {command}; }}; stage_all() {{ beside step tests check; }}"
    status, output = ci(script)
    assert status == 1 and "needs a modem" in output.partition("does not allow")[2], output
    status, output = ci(script, allowed="*: needs a modem")
    assert status == 0 and "=== 1 skipped\nSold.\n" in output, output


def test_an_ignored_test_that_also_runs_is_no_skip(ci, tmp_path):
    (tmp_path / "a.rs").write_text(RUST)
    status, output = ci("stage_all() { rustc --test a.rs; step a ./a; step b ./a --ignored; }")
    assert status == 0 and "=== 0 skipped" in output, output


@pytest.mark.parametrize("start", ["stages", "beside stages", "beside in_spare_time"])
@pytest.mark.parametrize("kind", ["step", "once"])
def test_the_first_failed_command_fails_its_step_and_the_script(ci, start, kind):
    status, output = ci(f"""
        check() {{ false; echo unreachable; }}
        stage_one() {{ {kind} first check; step second true; }}
        stage_all() {{ {start} one; }}""")
    assert status == 1 and "FAILED: first" in output and "unreachable" not in output, output
    assert ("=== second" in output) == (kind == "step")


def test_a_failure_between_background_steps_counts(ci):
    assert ci("stage_all() { beside false; step a true; }")[0] == 1


def test_stages_run_alone_and_share_a_build(ci):
    script = "\n".join(f"stage_{it}() {{ once build true; step {it} true; }}" for it in "xyz")
    status, output = ci(script, "x", "z")
    counts = [output.count(f"=== {title} ") for title in ["build", "x", "y", "z"]]
    assert (status, counts) == (0, [1, 1, 0, 1]), output
    assert ci(script, "typo") == (2, "usage: .ci/run [STAGE...]\nstages: x y z\n")


def test_a_daemon_does_not_hold_up_the_script(ci, tmp_path):
    alive = tmp_path / "alive"
    alive.touch()
    try:
        assert ci("stage_all() { step a sh -c 'while [ -e alive ]; do sleep 1; done &'; }")[0] == 0
    finally:
        alive.unlink()


@pytest.mark.parametrize(
    ("source", "status"),
    [
        ("select! {\n // Why.\n biased;\n a = b => {} }", 0),
        ("select! {\n // Unbiased: both can flood.\n a = b => {} }", 0),
        ("select! {\n // biased;\n a = b => {} }", 1),
        ('println!("skipped: no modem");', 1),
    ],
)
def test_rules_for_rust(tmp_path, source, status):
    (tmp_path / "a.rs").write_text(source)
    subprocess.run("git init -q && git add a.rs", shell=True, cwd=tmp_path, check=True)
    assert subprocess.call([sys.executable, CI / "check-rust"], cwd=tmp_path) == status
