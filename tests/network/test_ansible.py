"""Runs the playbook of docs/operator/automation.md, and makes calls through what it has built."""

import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from network.lab import manual
from network.lab.calls import PERIOD_SECONDS, call
from network.lab.internet import Internet, Router
from network.lab.office import mobile_phone, start_carrier
from network.lab.pbx import Managed
from network.lab.phone import Phone
from rig.waiting import wait_for

pytestmark = pytest.mark.imports("ansible")

PAGE = manual.read("operator/automation.md")
NAMES = ["alpha", "beta", "gamma"]


class Site:
    """The machines of the page's inventory. A shell that enters a machine stands in for SSH."""

    def __init__(self, internet: Internet) -> None:
        self.internet = internet
        self.router = Router(internet, "router", 10, "192.168.1")
        self.folder = internet.lab.folder / "ansible"
        (self.folder / "host_vars").mkdir(parents=True)
        for name, language in [("hosts.ini", "ini"), ("site.yml", "yaml")]:
            (block,) = re.findall(rf"(?s)```{language}\n(.*?)```", PAGE)
            (self.folder / name).write_text(block)
        self.machines = [self.machine(name, number) for number, name in enumerate(NAMES, 10)]
        self.telco = start_carrier(internet)
        internet.publish(f"sip.telco.example. 30 IN A {self.telco.ip}")

    def machine(self, name: str, number: int) -> Managed:
        pbx = Managed(self.router.host(name, number))
        pbx.prepare()
        shell = self.folder / f"enter-{name}"
        enter = shlex.join(pbx.host.command('exec sh "$@"', root=False))
        shell.write_text(f'#!/bin/sh\nexec {enter} - "$@"\n')
        shell.chmod(0o755)
        variables = {
            "ansible_connection": "local",
            "ansible_become": False,
            "ansible_pipelining": True,
            "ansible_python_interpreter": "/usr/bin/python3",
            "ansible_shell_executable": str(shell),
            "ansible_shell_type": "sh",
            "ansible_remote_tmp": str(pbx.host.folder / "ansible"),
            "data_dir": str(pbx.data),
        }
        (self.folder / f"host_vars/{name}.json").write_text(json.dumps(variables))
        return pbx

    def play(self, *flags: str) -> subprocess.CompletedProcess[str]:
        (line,) = re.findall(r"(?m)^    (ansible-playbook .*)", PAGE)
        path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
        return subprocess.run(
            [*shlex.split(line), *flags],
            cwd=self.folder,
            env={"PATH": path, "HOME": str(self.folder), "LC_ALL": "C.UTF-8"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=900,
        )

    def changes(self) -> list[int]:
        """Runs the playbook, and returns how many tasks have changed each machine."""
        done = self.play()
        assert done.returncode == 0, done.stdout
        return [int(count) for count in re.findall(r"ok=\d+ +changed=(\d+)", done.stdout)]

    def state(self) -> list[object]:
        alpha = self.machines[0]
        export = alpha.fipple("export Office - --config-only --secrets 2>/dev/null")
        settings = [pbx.json("switch show")["settings"] for pbx in self.machines]
        return [export, settings, alpha.json("token list")]


@pytest.fixture(scope="module")
def kind() -> type[Managed]:
    return Managed


@pytest.fixture(scope="module")
def site(internet: Internet) -> Site:
    return Site(internet)


def alive(pbx: Managed) -> list[str]:
    return sorted(member["name"] for member in pbx.json("members") if member["state"] == "alive")


def test_the_playbook_builds_one_cluster(site: Site) -> None:
    assert [count > 0 for count in site.changes()] == [True] * 3
    wait_for("all see each other", lambda: all(alive(pbx) == NAMES for pbx in site.machines))
    for pbx in site.machines:
        pbx.wait_until_attached()
        assert [account["name"] for account in pbx.rest("GET", "accounts")] == ["Office"]
        assert pbx.json("switch show")["settings"]["emergency_gateway"]


def test_a_second_run_changes_nothing(site: Site) -> None:
    before = site.state()
    assert site.changes() == [0, 0, 0]
    assert site.state() == before


def test_its_phones_reach_each_other_and_a_dispatcher(site: Site) -> None:
    alpha, beta, gamma = site.machines
    alpha.wait_until_applied()
    export = alpha.fipple("export Office - --config-only --secrets 2>/dev/null")
    documents = [json.loads(line).get("fields", {}) for line in export.splitlines()]
    logins = sorted((one["name"], one["sip"]) for one in documents if "sip" in one)
    ada, ben = (
        Phone(site.router.host(f"phone{number}", number), login | {"realm": "office.example"})
        for number, (_, login) in enumerate(logins, 101)
    )
    call(ada.start(beta.host.ip), ben.start(gamma.host.ip), "102", PERIOD_SECONDS)
    call(ada, mobile_phone(site.internet, site.telco), "911", PERIOD_SECONDS)


def test_pruning_spares_the_emergency_trunk(site: Site) -> None:
    alpha = site.machines[0]
    before = site.state()
    alpha.fipple("""export Office - --config-only | grep -v '"resource"' >office.jsonl""")
    for flags in ("--prune --dry-run", "--prune"):
        assert "emergency calls of switch" in alpha.fipple(f"import office.jsonl {flags}", False)
    assert site.state() == before


def test_a_reinstalled_first_machine_founds_no_second_cluster(site: Site) -> None:
    alpha, beta, _ = site.machines
    alpha.power_off()
    alpha.sh(f"rm -r {alpha.data}")
    alpha.prepare()
    assert site.play("--limit", "alpha").returncode != 0
    assert not (alpha.data / "node.key").exists()
    wait_for("it is down", lambda: "alpha" not in alive(beta))
    beta.fipple("members remove alpha")
    assert [count > 0 for count in site.changes()] == [True, False, False]
    wait_for("it is back", lambda: alive(alpha) == NAMES)
