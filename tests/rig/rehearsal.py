"""`fipple-sim rehearse`, and its report."""

import json
import subprocess

from rig.installed import SIMULATOR, environment


def run(*words, status):
    """Returns the finished process."""
    command = [SIMULATOR, "rehearse", *words]
    done = subprocess.run(command, env=environment(), capture_output=True, text=True)
    assert done.returncode == status, done.stdout + done.stderr
    return done


def rehearse(*words, status=1):
    """Returns the report, with `faults` by name."""
    report = json.loads(run(*words, "--json", status=status).stdout)
    print(json.dumps(report, indent=1))
    return report | {"faults": {fault["fault"]: fault for fault in report["faults"]}}


def failing(part):
    """The calls that go wrong in a report or one of its faults: their kind, and the site."""
    return {(one["kind"].removesuffix(" calls"), one["site"]) for one in part["failures"]}
