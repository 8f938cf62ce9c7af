"""The manual's Twilio examples on a real switch, with the call's owner killed at each step."""

import io
import runpy
import threading
import time
import wave
from queue import Queue
from typing import NamedTuple

import pytest

from rig.hearing import hears, talk
from rig.installed import REPOSITORY
from rig.peer import RINGS, Answer
from rig.ports import HOST, address, free_address
from rig.tenant import MOBILE, step
from rig.tone_speech import ToneSpeech
from rig.waiting import wait_for

pytestmark = pytest.mark.imports("flask", "twilio")

# Without it, each node would put its own address into `RecordingUrl`.
SETTINGS = 'api_url = "https://pbx.example"\n'
# Long enough to restart a node and kill the next one during a prompt.
PROMPT_S = 8
TONES = ["104", "106", "107", "109"]


class Request(NamedTuple):
    token: str
    path: str
    fields: dict
    cookies: dict


class Example:
    """Runs an example, and holds back its first response to each request."""

    def __init__(self, office, monkeypatch, measured, name, prompts):
        from werkzeug.serving import make_server

        self.office, self.cluster, self.requests, self.held = office, office.cluster, [], Queue()
        self.measured, self.earlier_kills = measured, self.cluster.killed
        self.speech, at = ToneSpeech(), free_address(HOST)
        self.speech.seconds, self.speech.tones = PROMPT_S, dict(zip(prompts, TONES, strict=False))
        for server in at, self.speech.address:
            self.cluster.run("account", "allow", office.id, server)
        office.rest("POST", "speech", {"url": self.speech.url})
        key = office.rest("PUT", "api_keys", {"name": name})
        variables = {"API_KEY": key["api_key"], "ACCOUNT_ID": office.id, "DID": f"{office.did}101"}
        variables["API_URL"] = f"http://{self.cluster.at(self.cluster.attached()).api}"
        for variable in (variables | {"APP_URL": f"http://{at}"}).items():
            monkeypatch.setenv(*variable)
        self.app = runpy.run_path(f"{REPOSITORY}/docs/examples/twilio/{name}.py")["app"]
        self.app.after_request(self.hold)
        server = make_server(*address(at), self.app, threaded=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        how = {"req_format": "twiml", "api_key_id": key["id"]}
        self.number = office.flow(step("pivot", voice_url=f"http://{at}/voice", **how))

    def hold(self, response):
        from flask import request

        token = request.headers["I-Twilio-Idempotency-Token"]
        is_new = all(it.token != token for it in self.requests)
        asked = Request(token, request.path, dict(request.form), dict(request.cookies))
        self.requests.append(asked)
        if is_new:
            self.held.put((asked, release := threading.Event()))
            release.wait(30)
        return response

    def owners(self):
        """The owner of each leg that has one, by its SID."""
        legs = [it for it in self.cluster.calls() if it["owner"]]
        return {"CA" + it["uuid"].replace("-", ""): it["owner"] for it in legs}

    def kill(self, sid=None):
        """Restarts the last victim, and kills a leg's owner: by default, the last request's."""
        sid = sid or self.requests[-1].fields["CallSid"]
        self.cluster.settle()
        owner = wait_for("the call has an owner", lambda: self.owners().get(sid))
        self.cluster.kill(self.cluster.name(owner))

    def kill_each(self):
        """The legs of a call can have different owners."""
        self.cluster.settle()
        for sid in wait_for("the legs have owners", self.owners):
            self.kill(sid)

    def gets(self, path, kill=None):
        """Kills the owner while the next request is in flight, and returns its fields."""
        request, release = self.held.get(timeout=30)
        assert request.path == path
        (kill or self.kill)()
        release.set()
        wait_for(f"{path} is repeated", lambda: self.requests[-1] is not request)
        assert self.requests[-1] == request
        return request.fields

    def says(self, call, prompt, sid=None):
        """Kills the owner during a prompt, which has to continue."""
        tone = self.speech.tones[prompt]
        hears(call, tone, 0.3, within=20, since=time.monotonic())
        self.kill(sid)
        hears(call, tone, 0.3, since=time.monotonic())

    def check(self, *paths, placed=()):
        """The app got only these requests, each with its own token, and the trunks these calls."""
        first = list({it.token: it for it in self.requests}.values())
        assert [it.path for it in first] == list(paths)
        assert all(it in first for it in self.requests), "a token has two sets of parameters"
        trunks = self.office.provider.trunk, self.office.provider.backup
        invited = [it.number for one in trunks for it in one.dialogs.values() if it.request]
        assert [number.lstrip("+") for number in invited] == [it.lstrip("+") for it in placed]
        kills, repeats = self.cluster.killed - self.earlier_kills, len(self.requests) - len(first)
        self.measured(f"{kills} kills, {repeats} repeated requests")


@pytest.fixture
def office(tenant):
    return tenant()


@pytest.fixture
def example(office, monkeypatch, measured):
    yield lambda name, *prompts: Example(office, monkeypatch, measured, name, prompts)
    office.cluster.settle()


def ends(call):
    wait_for("the call ends", lambda: call.has_ended)


def test_phone_tree(office, example):
    app, trunk = example("phone_tree", "For sales", "Connecting", "Thanks"), office.provider.trunk
    trunk.script = [RINGS]
    caller = office.call("customer", app.number)
    app.gets("/voice")
    app.says(caller, "For sales")
    caller.sound.press("1")
    assert app.gets("/choice")["Digits"] == "1"
    app.says(caller, "Connecting")
    sales = trunk.gets_call(within=20)
    app.kill()
    sales.answer(Answer(0, 200))
    talk(caller, sales)
    app.kill_each()
    talk(caller, sales)
    sales.hang_up()
    assert app.gets("/dialed")["DialCallStatus"] == "completed"
    app.says(caller, "Thanks")
    ends(caller)
    app.check("/voice", "/choice", "/dialed", placed=["+14155550170"])


def test_order_status(office, example):
    app = example("order_status", "Enter your", "no order 9 8", "4 7 1 1 has shipped")
    caller = office.call("customer", app.number)
    app.gets("/voice")
    app.says(caller, "Enter your")
    caller.sound.press("98#")
    assert app.gets("/status")["Digits"] == "98"
    app.says(caller, "no order 9 8")
    app.gets("/voice")
    hears(caller, app.speech.tones["Enter your"], 0.3, since=time.monotonic())
    office.cluster.settle()
    caller.sound.press("47")
    app.kill()
    caller.sound.press("11#")
    assert app.gets("/status")["Digits"] == "4711"
    app.says(caller, "4 7 1 1 has shipped")
    ends(caller)
    app.check("/voice", "/status", "/voice", "/status")


def test_reminder(office, example, capsys):
    app, cluster = example("reminder", "Your bicycle", "Thank you"), office.cluster
    office.provider.trunk.script, placer = [], cluster.attached()
    result = app.app.test_cli_runner().invoke(args=["remind", MOBILE], catch_exceptions=False)
    cluster.kill(placer)
    customer = office.provider.trunk.gets_call(within=20)
    app.kill_each()
    customer.answer(RINGS)
    app.kill_each()
    customer.answer(Answer(0, 200))
    assert app.gets("/voice")["CallSid"] == result.output.strip()
    app.says(customer, "Your bicycle")
    customer.sound.press("1")
    assert app.gets("/confirm")["Digits"] == "1"
    app.says(customer, "Thank you")
    ends(customer)

    def kill_all():
        """A call that has ended has no owner."""
        cluster.kill(*cluster.nodes)
        cluster.settle()

    cluster.settle()
    app.gets("/status", kill_all)
    assert f"{MOBILE}: completed, confirmed" in capsys.readouterr().out
    app.check("/voice", "/confirm", "/status", placed=[MOBILE])


def test_survey(office, example):
    app = example("survey", "the repair", "the price", "Leave a comment", "answered 5 and 3.")
    caller = office.call("customer", app.number)
    app.gets("/voice")
    for question, digit in ("the repair", "5"), ("the price", "3"):
        app.says(caller, question)
        caller.sound.press(digit)
        assert app.gets("/answer")["Digits"] == digit
    app.says(caller, "Leave a comment")
    hears(caller, "beep", 0.2, within=20)
    began = time.monotonic()
    app.kill()
    time.sleep(4)
    spoken = time.monotonic() - began
    caller.sound.press("#")
    comment = app.gets("/comment")
    app.says(caller, "answered 5 and 3.")
    ends(caller)
    office.cluster.settle()
    assert comment["Digits"] == "#" and abs(int(comment["RecordingDuration"]) - spoken) < 2
    (recording,) = wait_for("it is stored", lambda: office.rest("GET", "recordings"))
    audio = office.provider.ask("GET", f"accounts/{office.id}/recordings/{recording['id']}/raw")
    with wave.open(io.BytesIO(audio)) as file:
        assert abs(file.getnframes() / file.getframerate() - spoken) < 2
    app.check("/voice", "/answer", "/answer", "/comment")


def test_conference(office, example):
    app = example("conference", "Press pound", "Please wait", "You are", "has ended")
    guest = office.call("101", app.number)
    guest_sid = app.gets("/voice")["CallSid"]
    app.says(guest, "Press pound")
    guest.sound.press("#")
    assert not app.gets("/join").get("Digits")
    app.says(guest, "Please wait")
    wait_for("the guest waits", lambda: "(1 member" in office.cluster.switch.ask("conference list"))
    app.kill()
    office.cluster.settle()

    moderator = office.call("customer", app.number)
    app.gets("/voice")
    hears(moderator, app.speech.tones["Press pound"], 0.3)
    office.cluster.settle()
    moderator.sound.press("24")
    app.kill()
    moderator.sound.press("68#")
    assert app.gets("/join")["Digits"] == "2468"
    app.says(moderator, "You are")
    talk(guest, moderator, within=20)
    app.kill_each()
    talk(guest, moderator)
    moderator.hang_up()
    app.says(guest, "has ended", guest_sid)
    ends(guest)
    app.check("/voice", "/join", "/voice", "/join")
