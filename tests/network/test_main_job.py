"""One command on BusyBox, two people added in the browser, and a call that outlives the node."""

import json
import os
import shutil
import signal
from pathlib import Path

import pytest

from network.lab import freeswitch
from network.lab.calls import connected, leave_message, play_message, talk
from network.lab.hosts import USER
from network.lab.internet import Router
from network.lab.pbx import Managed
from network.lab.phone import Phone
from rig.installed import BROWSER
from rig.waiting import wait_for

CONSOLE = Path(__file__).parents[1] / "console"
SCRIPT_NOTICES = ("switch_self_test", "switch_lua_error", "records")


@pytest.fixture(scope="module")
def kind():
    return Managed


def up_on_busybox(pbx, flags):
    """As on Alpine. The mount exists only for this command and the processes that it starts."""
    busybox, tools = shutil.which("busybox"), pbx.host.folder / "busybox"
    script = f"""mkdir {tools}; {busybox} --install -s {tools}; mount --bind {busybox} /bin/sh
        setpriv --reuid={USER} --regid={USER} --clear-groups env PATH={tools} \
            "$(command -v fipple)" up --freeswitch {freeswitch.BINARY} {flags} --json 2>up.log"""
    return json.loads(pbx.host.sh(script))


@pytest.mark.needs(*BROWSER)
def test_two_softphones_talk_while_the_node_is_killed_and_one_leaves_a_voicemail(internet):
    cloud = Router(internet, "cloud", 10, "10.0.0", exposes=5)
    home = Router(internet, "home", 21, "192.168.1")
    pbx = Managed(cloud.host("pbx", 5))
    started = up_on_busybox(pbx, f"--public {cloud.ip}")
    environment = Path(f"/proc/{started['switch_pid']}/environ").read_text().split("\0")
    assert f"PATH={pbx.host.folder}/busybox" in environment

    logins = json.loads(pbx.host.sh(f"node {CONSOLE}/new-office.mjs '{started['link']}'"))
    assert pbx.json("switch show")["settings"]["codecs"] == ["PCMA", "PCMU"]
    ada, ben = (
        Phone(home.host(f"phone{number}", number), login).start(login["server"])
        for number, login in enumerate(logins, 101)
    )

    with connected(ada, ben.login["username"], ben):
        talk((ada, ben), seconds=10)
        os.kill(started["node_pid"], signal.SIGKILL)
        talk((ada, ben), seconds=50)
    again = pbx.json("up")
    assert again["node_pid"] != started["node_pid"]
    assert again["switch_pid"] == started["switch_pid"]

    (office,) = (
        it["id"] for it in pbx.rest("GET", "accounts") if it["realm"] == ben.login["realm"]
    )
    leave_message(ada, f"*99{ben.login['username']}")
    wait_for("three legs have CDRs", lambda: len(pbx.rest("GET", f"accounts/{office}/cdrs")) == 3)
    play_message(ben, ada)
    assert not [it for it in pbx.json("notices") if it["key"].startswith(SCRIPT_NOTICES)]
