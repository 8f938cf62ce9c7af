"""One command, two people added in the browser, and a call that outlives the node."""

import json
import os
import signal
from pathlib import Path

import pytest

from lab.calls import connected, talk
from lab.hosts import run
from lab.internet import Router
from lab.pbx import Managed
from lab.phone import Phone

CONSOLE = Path(__file__).parents[1] / "console"


@pytest.fixture(scope="module")
def kind():
    return Managed


def test_two_softphones_behind_nat_talk_for_a_minute_while_the_node_is_killed(internet):
    run("bash", CONSOLE / "run", "install")
    cloud = Router(internet, "cloud", 10, "10.0.0", exposes=5)
    home = Router(internet, "home", 21, "192.168.1")
    pbx = Managed(cloud.host("pbx", 5))
    started = pbx.json(f"up --public {cloud.ip}")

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
