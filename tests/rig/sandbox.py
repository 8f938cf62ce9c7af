"""`fipple demo` as a developer's CI uses it, and scripted calls."""

import contextlib
import json
import subprocess

from rig.installed import FIPPLE, environment
from rig.waiting import wait_for

# Beyond the command's own limits, so that its message is the one that fails a test.
COMMAND_TIMEOUT_S = 200


class Party:
    """`fipple demo call` or `answer`, which runs until `finish`."""

    def __init__(self, words, variables=None):
        self.process = subprocess.Popen(
            [FIPPLE, "--json", "demo", *words],
            env=environment() | (variables or {}),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def reaches(self, kind):
        """Waits for a line of this kind."""
        lines = iter(self.process.stderr.readline, "")
        assert any(line.split()[1:2] == [kind] for line in lines), self.finish()
        return self

    def finish(self, status=0):
        """Returns what it prints, with the transcript as `lines` such as "press 1"."""
        output, errors = self.process.communicate(timeout=COMMAND_TIMEOUT_S)
        assert self.process.returncode == status, errors
        result = json.loads(output)
        lines = [f"{it['kind']} {it['text']}".strip() for it in result["transcript"]]
        return result | {"lines": lines}


class Sandbox:
    def __init__(self, file):
        lines = file.read_text().splitlines()
        self.variables = dict(line.removeprefix("export ").split("=", 1) for line in lines)

    def start(self, *words):
        return Party(words, self.variables)

    def call(self, *words, status=0):
        return self.start("call", *words).finish(status)


@contextlib.contextmanager
def sandbox(folder, *flags):
    file = folder / "sandbox.env"
    command = [FIPPLE, "demo", "--env-file", file, *flags]
    with (folder / "demo.log").open("w") as log:
        demo = subprocess.Popen(command, env=environment(), stdout=log, stderr=log)
    try:
        wait_for("the demo is ready", lambda: file.exists() or demo.poll() is not None, 120)
        assert demo.poll() is None, (folder / "demo.log").read_text()
        yield Sandbox(file)
    finally:
        demo.terminate()
        demo.wait(60)
    assert demo.returncode == 0, (folder / "demo.log").read_text()
    assert not file.exists()
