"""The Twilio examples of the manual, with and without a killed node."""

import base64
import contextlib
import os
import socket
import subprocess
import sys
import urllib.error
import urllib.request
import wave
from functools import partial

import pytest

from rig.installed import REPOSITORY
from rig.sandbox import sandbox
from rig.waiting import wait_for

pytestmark = pytest.mark.imports("flask", "twilio")

EXAMPLES = REPOSITORY / "docs/examples/twilio"
NAMES = ["phone_tree", "order_status", "reminder", "survey", "conference"]
GUEST, MODERATOR, SALES = "+14155550123", "+14155550124", "+14155550170"

with_and_without_kill = pytest.mark.parametrize("kill", [(), ("--kill",)], ids=["calm", "kill"])


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    with sandbox(tmp_path_factory.mktemp("demo"), "--rate", "0") as running:
        yield running


class Example:
    def __init__(self, name, port, variables, log):
        self.port, self.base, self.log = port, f"http://localhost:{port}", log
        self.url = f"{self.base}/voice"
        self.flask = [sys.executable, "-m", "flask", "--app", f"{EXAMPLES / name}.py"]
        command = [*self.flask, "run", "--port", str(port)]
        with log.open("a") as file:
            self.process = subprocess.Popen(command, env=os.environ | variables, stdout=file)

    def listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def prints(self, text):
        """Waits for a line with this text, and forgets all so far."""
        wait_for(f"the application prints {text!r}", lambda: text in self.log.read_text())
        line = next(it for it in self.log.read_text().splitlines() if text in it)
        self.log.write_text("")
        return line


@pytest.fixture(scope="module")
def apps(demo, tmp_path_factory):
    folder = tmp_path_factory.mktemp("apps")
    with contextlib.ExitStack() as stack:
        apps = {}
        for port, name in enumerate(NAMES, 5001):
            apps[name] = Example(name, port, demo.variables, folder / name)
            stack.enter_context(apps[name].process)
            stack.callback(apps[name].process.terminate)
        wait_for("the examples listen", lambda: all(it.listens() for it in apps.values()), 60)
        yield apps


def kills(result):
    return sum(line.startswith("kill") for line in result["lines"])


@pytest.mark.parametrize("name", NAMES)
def test_an_unsigned_request_is_refused(apps, name):
    request = urllib.request.Request(apps[name].url, b"Digits=1", {"X-Twilio-Signature": "AAAA"})
    with pytest.raises(urllib.error.HTTPError, match="403"):
        urllib.request.urlopen(request, timeout=30)


@with_and_without_kill
def test_phone_tree(demo, apps, kill):
    script = "--press", "7", *kill, "--press", "1", "--expect", "connect +", *kill
    result = demo.call(apps["phone_tree"].url, *script)
    menu = "For sales, press 1. For our opening hours, press 2."
    wrong, connecting = "That is not an option.", "Connecting you to sales."
    assert result["said"] == [menu, wrong, menu, connecting, "Thanks for calling."]
    assert result["lines"].count(f"dial {SALES}") == 1 and kills(result) == 2 * len(kill)


def test_phone_tree_with_a_busy_line(demo, apps):
    sales = demo.start("answer", SALES, "--busy").reaches("ready")
    said = demo.call(apps["phone_tree"].url, "--press", "1")["said"]
    assert said[-1] == "Nobody is available. Please try again later."
    assert sales.finish()["cause"] == "USER_BUSY"


@with_and_without_kill
def test_order_status(demo, apps, kill):
    result = demo.call(apps["order_status"].url, *kill, "--press", "99#", "--press", "4711#", *kill)
    ask = "Enter your order number, then press pound."
    assert result["said"] == [ask, "There is no order 9 9.", ask, "Order 4 7 1 1 has shipped."]
    assert kills(result) == 2 * len(kill)


def remind(demo, app, *script):
    command = "env", f"APP_URL={app.base}", *app.flask, "remind", GUEST
    return demo.start("answer", GUEST, *script, "--", *command).finish()


@with_and_without_kill
def test_reminder(demo, apps, kill):
    result = remind(demo, apps["reminder"], "--press", "1", *kill)
    assert result["lines"][1] == f"ring from {demo.variables['DID']}"
    assert result["said"][1:] == ["Thank you. See you tomorrow."] and kills(result) == len(kill)
    apps["reminder"].prints(f"{GUEST}: completed, confirmed")


def test_reminder_to_a_busy_customer(demo, apps):
    assert remind(demo, apps["reminder"], "--busy")["said"] == []
    apps["reminder"].prints(f"{GUEST}: busy, not confirmed")


@with_and_without_kill
def test_survey(demo, apps, kill):
    script = "--press", "5", *kill, "--press", "3", "--expect", "record", *kill, "--speak", "2#"
    result = demo.call(apps["survey"].url, *script)
    assert result["said"][-1] == "You answered 5 and 3. Thank you!" and len(result["said"]) == 4
    assert "recorded 2." in " ".join(result["lines"]) and kills(result) == 2 * len(kill)
    url = apps["survey"].prints("5 and 3, 2 s at http").split()[-1]
    assert url.startswith(demo.variables["API_URL"])
    login = base64.b64encode("AC{ACCOUNT_ID}:{API_KEY}".format(**demo.variables).encode()).decode()
    request = urllib.request.Request(url, headers={"Authorization": f"Basic {login}"})
    download = partial(urllib.request.urlopen, request, timeout=30)
    response = wait_for("the comment is stored", download, despite=urllib.error.HTTPError)
    with response, wave.open(response) as comment:
        assert round(comment.getnframes() / comment.getframerate()) == 2


@with_and_without_kill
def test_conference(demo, apps, kill):
    url = apps["conference"].url
    guest = demo.start("call", url, "--press", "#", "--expect", "conference", *kill)
    guest.reaches("kill" if kill else "conference")
    script = "--press", "2468#", "--expect", f"join {GUEST}", "--wait", "1", "--hang-up"
    assert demo.call(url, "--from", MODERATOR, *script)["said"][-1] == "You are the moderator."
    result = guest.finish()
    assert result["said"][1] == "Please wait for the moderator."
    assert result["said"][-1] == "The conference has ended." and kills(result) == len(kill)
    heard = [it for it in result["lines"] if it.startswith(("hold", "join", "leave"))]
    assert heard == ["hold until a moderator joins", f"join {MODERATOR}", f"leave {MODERATOR}"]
