"""Which units .ci/thorough selects for a change, and which passes the change voids."""

import subprocess
import sys

import pytest

# In one piece, this would count as a folder that these tests read.
FEATURES = "/".join(["node", "layers", "services", "src"])
TOP = "../../../../.."
NARROW = "A change here needs only these:"
SHARED = "Every test depends on this code. Start with these:"
ALL = ["credit", "fax", "manual", "sms"]


def readme(sentence, *items, rest=""):
    listed = "".join(f"- {item}\n" for item in items)
    return f"\n## Where the rest is\n\n{rest}\n\n## Tests\n\n{sentence}\n\n{listed}"


def link(name):
    return f"[{name}]({TOP}/tests/calls/test_{name}.py)"


def with_features(repository):
    """SMS imports billing. The shell stops before the Python in a test file."""
    repository.tests(
        credit="exit\nfrom rig import bank",
        fax="exit\nprint('see docs/start.md')",
        manual='exit\nread("start.md")',
        sms="exit\nfrom rig.smsc import Smsc",
    )
    script = f"[script]({TOP}/scripts/pot.lua)"
    files = {
        f"{FEATURES}/billing/README.md": readme(NARROW, link("credit"), rest=script),
        f"{FEATURES}/billing/mod.rs": "",
        f"{FEATURES}/faxes/README.md": readme(NARROW, link("fax")),
        f"{FEATURES}/faxes/mod.rs": "//! Unlike [`crate::billing`].",
        f"{FEATURES}/sms/README.md": readme(NARROW, link("sms")),
        f"{FEATURES}/sms/mod.rs": "use crate::{\n    billing::Credit,\n    runtime::Route,\n};",
        f"{FEATURES}/runtime/README.md": readme(SHARED, link("sms"), link("manual")),
        f"{FEATURES}/runtime/mod.rs": "",
        "docs/start.md": "",
        "scripts/pot.lua": "",
        "tests/rig/bank.py": "from .money import Money",
        "tests/rig/money.py": "",
        "tests/rig/smsc.py": "",
        "tests/storage/test_disk.py": "",
    }
    for name, text in files.items():
        repository.script(name, text)
    repository.commit()
    return repository


@pytest.fixture
def project(repository):
    return with_features(repository)


@pytest.fixture(scope="module")
def proven(new_repository):
    project = with_features(new_repository())
    assert project.run("calls") == (0, ALL)
    return project


def edit(project, name, text="# edited\n"):
    file = project.folder / name
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("a") as opened:
        opened.write(text)


def listed(project, *words, state=""):
    """The units in the order of `--status`."""
    assert project.run("--status", *words)[1] == []
    lines = [line for line in project.output.splitlines()[:-1] if line.startswith(state)]
    return [line[9:].split()[0].removeprefix("calls/") for line in lines]


@pytest.mark.parametrize(
    ("file", "units"),
    [
        (f"{FEATURES}/faxes/mod.rs", ["fax"]),
        (f"{FEATURES}/faxes/new.rs", ["fax"]),
        (f"{FEATURES}/faxes/tests.rs", []),
        (f"{FEATURES}/faxes/README.md", []),
        (f"{FEATURES}/sms/mod.rs", ["sms"]),
        (f"{FEATURES}/billing/mod.rs", ["credit", "sms"]),
        (f"{FEATURES}/runtime/mod.rs", ALL),
        ("scripts/pot.lua", ["credit"]),
        ("scripts/unclaimed.lua", ALL),
        ("docs/start.md", ["manual"]),
        ("docs/other.md", []),
        ("tests/calls/test_fax.py", ["fax"]),
        ("tests/calls/conftest.py", ALL),
        ("tests/calls/data.xml", ALL),
        ("tests/storage/data.xml", []),
        ("tests/rig/smsc.py", ["sms"]),
        ("tests/rig/money.py", ["credit"]),
        ("tests/rig/never_imported.py", ALL),
    ],
)
def test_a_change_selects_the_units_whose_passes_it_voids(proven, file, units):
    proven.git("checkout", ".")
    proven.git("clean", "--force", "-d")
    edit(proven, file)
    assert listed(proven, "calls", state="outdated") == units
    assert sorted(listed(proven, "calls", "--changed")) == units


def test_a_pass_stands_as_long_as_its_code(project):
    edit(project, "scripts/pot.lua")
    assert project.run("--changed") == (0, ["credit"])
    assert project.run("--changed") == (0, [])
    assert project.run("--changed", "--again") == (0, ["credit"])
    project.commit()
    edit(project, "scripts/pot.lua")
    assert listed(project, "calls", state="outdated") == ["credit"]
    project.git("checkout", ".")
    assert listed(project, "calls", state="passed") == ["credit"]


def test_code_that_changes_during_a_test_gets_no_pass(project):
    project.tests(credit="echo >>scripts/pot.lua")
    assert project.run("calls/credit") == (3, ["credit"])
    project.git("checkout", "scripts")
    assert listed(project, "calls", state="passed") == []


def test_a_file_that_moves_affects_both_features(project):
    project.git("mv", f"{FEATURES}/faxes/mod.rs", f"{FEATURES}/sms/fax.rs")
    assert listed(project, "calls", "--changed") == ["fax", "sms"]


def test_the_base_is_where_the_branch_left_its_upstream(project):
    first = project.commit()
    project.git("branch", "work")
    project.git("checkout", "-b", "trunk")
    edit(project, f"{FEATURES}/sms/mod.rs")
    project.commit()
    project.git("checkout", "work")
    edit(project, "scripts/pot.lua")
    project.commit()
    assert project.run("--changed") == (0, [])
    assert "No unit is affected" in project.output
    assert listed(project, "--changed", first) == ["credit"]
    project.git("branch", "--set-upstream-to=trunk")
    assert listed(project, "--changed") == ["credit"]
    assert project.run("--changed", "calls") == (2, [])


def test_the_closest_units_run_first_and_then_the_quickest(project):
    project.tests(credit="sleep 2")
    assert project.run("calls")[0] == 0
    project.commit()
    edit(project, f"{FEATURES}/runtime/mod.rs")
    project.run("calls", "--changed", "--jobs=1")
    assert project.order == ["sms", "manual", "fax", "credit"]


def test_each_unit_has_its_reason(project):
    edit(project, f"{FEATURES}/billing/mod.rs")
    assert listed(project, "--changed") == ["credit", "sms", "clippy", "docs"]
    credit, sms, *_ = project.output.splitlines()
    assert f"billing/README.md names it, for {FEATURES}/billing/mod.rs" in credit
    assert "sms/README.md names it, and imports" in sms


def test_the_most_specific_readme_decides(project):
    project.script("scripts/README.md", readme(SHARED))
    project.script(f"{FEATURES}/faxes/shared/README.md", readme(SHARED))
    project.commit()
    edit(project, "scripts/pot.lua")
    assert listed(project, "--changed") == ["credit"]
    edit(project, f"{FEATURES}/faxes/shared/mod.rs")
    assert sorted(listed(project, "calls", "--changed")) == ALL


def test_a_readme_names_scenarios_and_other_units(project):
    project.script("simulation/scenarios/branch.toml", "")
    project.script("simulation/scenarios/failed/branch-7.toml", "")
    scenario = f"- [branch]({TOP}/simulation/scenarios/branch.toml)\n- `.ci/thorough router`\n"
    edit(project, f"{FEATURES}/billing/README.md", scenario)
    project.commit()
    edit(project, "scripts/pot.lua")
    units = ["credit", "simulator/failed/branch-7", "simulator/branch/1-3", "router"]
    assert listed(project, "--changed") == units


def test_a_readme_with_a_broken_link_rules_nothing_out(project):
    edit(project, f"{FEATURES}/billing/README.md", f"- {link('renamed')}\n")
    edit(project, "scripts/pot.lua")
    assert sorted(listed(project, "calls", "--changed")) == ALL


def test_the_linter_finds_what_the_readmes_lack(project):
    def lint():
        command = [sys.executable, "-B", project.folder / ".ci/proof/check_readmes.py"]
        done = subprocess.run(command, capture_output=True, text=True)
        return done.returncode, done.stderr.splitlines()

    project.script("tests/runner/test_ci.py", "")
    project.script("CONTRIBUTING.md", "")
    others = "`.ci/thorough simulator storage packages`"
    project.script("simulation/README.md", readme(SHARED, others))
    assert lint() == (0, [])
    project.tests(orphan="")
    edit(project, f"{FEATURES}/queues/mod.rs")
    edit(project, f"{FEATURES}/sms/README.md", "- [gone](gone.rs) `.ci/thorough clals`\n")
    assert lint() == (
        1,
        [
            f"{FEATURES}/sms/README.md: {FEATURES}/sms/gone.rs does not exist",
            f"{FEATURES}/sms/README.md: no unit is called clals",
            f'{FEATURES}/queues needs a README.md with the section "Tests"',
            'tests/calls/test_orphan.py: name it under "Tests" in the README of its code',
        ],
    )
