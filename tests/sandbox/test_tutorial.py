"""Runs the code and the commands of docs/developer/first-app.md, and compares what they print."""

import os
import re
import subprocess
import sys

import pytest

from rig.installed import FIPPLE, REPOSITORY, environment

pytestmark = pytest.mark.imports("flask", "twilio")

PAGE = (REPOSITORY / "docs/developer/first-app.md").read_text()
SESSIONS = re.findall(r"```console\n\$ (.*)\n([^`]*)```", PAGE)


def words(output):
    """Times vary, and so does the node that controls a call."""
    return re.sub(r"(?m)^ *\d+\.\d|node-\d|\d+ ms", "", output).split()


@pytest.mark.parametrize("session", range(3), ids=["call", "kill", "bug"])
def test_each_command_prints_what_the_page_shows(session, tmp_path):
    (code,) = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)
    assert len(code.splitlines()) <= 20 and len(SESSIONS) == 3
    (tmp_path / "app.py").write_text(code)
    command, shown = SESSIONS[session]
    (tmp_path / "fipple").symlink_to(FIPPLE)
    path = os.pathsep.join([str(tmp_path), os.path.dirname(sys.executable), *os.get_exec_path()])
    how = {"cwd": tmp_path, "env": environment() | {"PATH": path}, "timeout": 200}
    done = subprocess.run(command, shell=True, capture_output=True, text=True, **how)
    errors = [line for line in done.stderr.splitlines() if line.startswith("error:")]
    assert words(done.stdout + "".join(errors)) == words(shown), done.stderr
    assert done.returncode == len(errors)
