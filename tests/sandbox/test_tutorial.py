"""Runs the applications of the README and the tutorial, and compares what the commands print."""

import os
import re
import subprocess
import sys

import pytest

from rig.installed import FIPPLE, REPOSITORY, environment

pytestmark = pytest.mark.imports("flask", "twilio")

SESSIONS = {"docs/developer/first-app.md": ["call", "kill", "bug"], "README.md": ["kill"]}


def words(output):
    """Times vary, and so does the node that controls a call."""
    return re.sub(r"(?m)^ *\d+\.\d|node-\d|\d+ ms", "", output).split()


@pytest.mark.parametrize(("page", "name"), [(it, name) for it in SESSIONS for name in SESSIONS[it]])
def test_each_command_prints_what_the_page_shows(page, name, tmp_path):
    text = (REPOSITORY / page).read_text()
    (code,) = re.findall(r"```python\n(.*?)```", text, re.DOTALL)
    assert len(code.splitlines()) <= 20
    (tmp_path / "app.py").write_text(code)
    sessions = re.findall(r"```console\n\$ (.*)\n([^`]*)```", text)
    command, shown = dict(zip(SESSIONS[page], sessions, strict=True))[name]
    (tmp_path / "fipple").symlink_to(FIPPLE)
    path = os.pathsep.join([str(tmp_path), os.path.dirname(sys.executable), *os.get_exec_path()])
    how = {"cwd": tmp_path, "env": environment() | {"PATH": path}, "timeout": 200}
    done = subprocess.run(command, shell=True, capture_output=True, text=True, **how)
    errors = [line for line in done.stderr.splitlines() if line.startswith("error:")]
    assert words(done.stdout + "".join(errors)) == words(shown), done.stderr
    assert done.returncode == len(errors)
