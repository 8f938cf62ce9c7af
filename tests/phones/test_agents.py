"""Callers talk to programs, and programs listen to calls."""

import base64
import hashlib
import hmac
import json
import time
from contextlib import suppress

import pytest

from phones import agent_trials
from phones.agent import Program, Relay
from phones.company import Company
from rig.hearing import hears, talk
from rig.media import STUDIO
from rig.peer import RINGS, answers
from rig.rest import Failed, Rest
from rig.running import running_cluster
from rig.waiting import wait_for

pytestmark = [pytest.mark.freeswitch, pytest.mark.group("agents")]

# What the program says.
VOICE = "announcement"


class Scene:
    """A company whose callflows lead to a program."""

    def __init__(self, cluster):
        self.cluster, self.switch = cluster, cluster.switch
        self.company, self.program = Company(cluster, 1), Program()
        self.relay = Relay(cluster.fipple, cluster.folder, self.program.url)
        account = self.account = self.company.account
        self.key = account.ask("PUT", "api_keys", {"name": "Agent"})
        cluster.run("account", "allow", account.id, self.program.address, self.relay.address)
        music = account.add("media")["id"]
        path = f"/v2/accounts/{account.id}/media/{music}/raw"
        cluster.ask("a", "POST", path, STUDIO.file("music", 5), "audio/wav")
        account.ask("PATCH", "", {"music_on_hold": {"media_id": music}})

        def phone(name, **children):
            data = {"id": account.devices[name], "timeout": 3}
            return {"module": "device", "data": data, "children": children}

        children = {
            "_": phone("102"),
            "failed": phone("103"),
            "sales": phone("104", _=phone("102")),
        }
        direct = {"url": self.program.url, "parameters": {"a": "ü"}, "api_key_id": self.key["id"]}
        account.add_flow(["300"], "stream", direct, children)
        account.add_flow(["301"], "stream", {"url": self.relay.url}, children)
        account.add_flow(["302"], "stream", {"url": f"ws://{cluster.rest['a']}/"}, children)
        account.add_flow(["303"], "listen", {"url": self.relay.url}, {"_": phone("102")})
        account.add_flow(["304"], "echo", {}, {})
        account.add_flow(["305"], "voicemail", account.mailbox["data"], {})
        for name in ["101", "102", "103", "104"]:
            self.company.phone(name)

    def call(self, number):
        """101 calls a program. Returns the call and its stream."""
        call = self.company.phone("101").call(number)
        return call, self.program.gets_stream()

    def talks_to(self, call, name):
        """The callflow has gone on to a phone."""
        talk(call, self.company.phone(name).gets_call())

    def carrier(self):
        """The node that carries the sound."""
        return self.cluster.carrier_of(self.switch.ask("show channels"))


@pytest.fixture(scope="module")
def cluster(request):
    with running_cluster(request, has_streams=True) as running:
        yield running


@pytest.fixture(scope="module")
def scene(cluster):
    scene = Scene(cluster)
    yield scene
    scene.relay.stop()
    cluster.settle()
    scene.account.remove_carriers()


@pytest.fixture(autouse=True)
def _reset(scene):
    scene.cluster.settle()
    scene.program.streams, scene.program.reacts = [], None
    yield
    scene.company.forget()


def test_conversation(scene):
    """Sound in both directions, keys, marks, clear, and a goodbye that is played to its end."""
    for number in ["300", "301"]:
        call, stream = scene.call(number)
        assert (stream.parameters["from_number"], stream.parameters["to_number"]) == ("101", number)
        wait_for("the program hears the caller", lambda stream=stream: stream.hears() == "101")
        call.sound.press("4#")
        wait_for("it gets keys", lambda stream=stream: len(stream.all("dtmf")) == 2)
        assert [key["digit"] for key in stream.all("dtmf")] == ["4", "#"]
        began = time.monotonic()
        stream.say(VOICE, 2)
        stream.send("mark", name="said")
        assert stream.gets("mark") == {"name": "said"} and time.monotonic() - began > 1.9
        stream.say("stranger", 60)
        stream.send("mark", name="interrupted")
        hears(call, "stranger", 0.5)
        stream.send("clear")
        wait_for("the mark returns", lambda stream=stream: len(stream.all("mark")) == 2)
        stream.say("ambulance", 3)
        stream.socket.close()
        scene.talks_to(call, "102")
        assert call.sound.seconds("ambulance") > 2.7, call.sound.story()
        assert call.sound.seconds("stranger") < 1.5, call.sound.story()
        scene.company.forget()


def test_signature(scene):
    """The request is signed with an API key, which also ends the call as at Twilio."""
    call, stream = scene.call("300")
    key = scene.key["api_key"]
    signed = hmac.digest(key.encode(), scene.program.url.encode(), hashlib.sha1)
    assert stream.headers["X-Twilio-Signature"] == base64.b64encode(signed).decode()
    assert stream.parameters["a"] == "ü"

    def end(password):
        account, sid = stream.start["accountSid"], stream.start["callSid"]
        path = f"/2010-04-01/Accounts/{account}/Calls/{sid}.json"
        login = base64.b64encode(f"{account}:{password}".encode()).decode()
        form = "application/x-www-form-urlencoded"
        headers = {"Authorization": f"Basic {login}", "Content-Type": form}
        status, body = Rest(scene.cluster.rest["b"]).raw("POST", path, b"Status=completed", headers)
        return json.loads(body)["status" if status < 300 else "code"]

    wait_for("the program hears the caller", lambda: stream.hears() == "101")
    assert (end("wrong"), end(key)) == (20003, "completed")
    stream.gets("stop")
    wait_for("the call ends", lambda: call.has_ended)
    wait_for("the call is unknown", lambda: end(key) == 20404)


def test_hold(scene):
    """A caller holds the call for 20 s: the program gets silence, and the stream goes on."""
    call, stream = scene.call("300")
    wait_for("the program hears the caller", lambda: stream.hears() == "101")
    call.hold(True)
    time.sleep(2)
    before = len(stream.all("media"))
    time.sleep(18)
    assert stream.hears() == "silence" and 800 < len(stream.all("media")) - before < 1000
    call.hold(False)
    wait_for("the program hears the caller again", lambda: stream.hears() == "101")
    assert not scene.program.streams and not stream.has_ended


def test_unreachable(scene):
    """A program that is down, or at an address that is not allowed, leads to the child `failed`."""
    scene.talks_to(scene.company.phone("101").call("302"), "103")
    scene.program.crash()
    try:
        for number in ["300", "301"]:
            scene.company.forget()
            began, call = time.monotonic(), scene.company.phone("101").call(number)
            scene.company.phone("103").gets_call()
            assert time.monotonic() - began < 2 and call.is_up()
    finally:
        scene.program.start()


def test_program_restarts(scene):
    """A program that is back within seconds gets the stream again."""
    for number in ["300", "301"]:
        call, stream = scene.call(number)
        stream.say(VOICE, 5)
        time.sleep(1.5)
        scene.program.crash()
        time.sleep(2)
        scene.program.start()
        again = scene.program.gets_stream()
        assert again.start["streamSid"] == stream.start["streamSid"]
        assert again.parameters["fipple_retry"] == "1"
        hears(call, VOICE, 4.5)
        scene.company.forget()


def test_program_returns(scene):
    """A program that drops the connection and still listens is done, and is not started again."""
    for number in ["300", "301"]:
        call, _ = scene.call(number)
        time.sleep(1.5)
        scene.program.streams.clear()
        scene.program.drop()
        scene.talks_to(call, "102")
        assert not scene.program.streams
        scene.company.forget()


def test_hand_over(scene):
    """The caller hears music while a colleague hears the summary. Then both talk."""
    call, stream = scene.call("301")
    assert stream.parameters["hand_over_to"] == "sales"
    stream.send("hand_over", to="+13125550177")
    assert "sales" in stream.gets("error")["message"]
    stream.say(VOICE, 2)
    stream.send("hand_over", to="sales", summary="Ann's parcel, {lost} ${x}")
    colleague, summary = scene.company.phone("104").gets_call(), scene.program.gets_stream()
    assert summary.parameters["summary"] == "Ann's parcel, {lost} ${x}" and stream.gets("stop")
    summary.say("stranger", 6)
    summary.socket.close()
    talk(call, colleague)
    assert call.sound.seconds(VOICE) > 1.7 and call.sound.seconds("music") > 5, call.sound.story()
    assert not call.sound.seconds("stranger"), call.sound.story()
    assert colleague.sound.seconds("stranger") > 5.5, colleague.sound.story()
    colleague.hang_up()
    wait_for("the call ends", lambda: call.has_ended)


def test_nobody_takes_over(scene):
    """The callflow goes on if the colleague does not answer, or hangs up during the summary."""
    for script in [[RINGS], answers()]:
        scene.company.phone("104").script = script
        call, stream = scene.call("300")
        stream.send("hand_over", to="sales", summary="A parcel")
        colleague = scene.company.phone("104").gets_call()
        if len(script) > 1:
            scene.program.gets_stream().say(VOICE, 10)
            hears(colleague, VOICE)
            colleague.hang_up()
        second = scene.company.phone("102").gets_call()
        scene.program.gets_stream().socket.close()
        talk(call, second)
        scene.company.forget()


def test_listening(scene):
    """A program hears both sides apart, also after its node was killed."""
    call, stream = scene.call("303")
    scene.talks_to(call, "102")

    def hears_both():
        stream.messages.clear()
        both = ["inbound", "outbound"]
        wait_for("it hears both", lambda: [stream.hears(it) for it in both] == ["101", "102"])

    hears_both()
    stream.say(VOICE, 2)
    scene.cluster.kill(scene.carrier())
    time.sleep(0.1)
    hears_both()
    call.hang_up()
    stream.gets("stop")
    assert not call.sound.seconds(VOICE) and not scene.program.streams


def test_over_rest(scene):
    """Over REST, a program listens to a call, and another one takes the caller."""
    call = scene.company.phone("101").call("102")
    called = scene.company.phone("102").gets_call()
    talk(call, called)
    channel = next(
        one for one in scene.account.ask("GET", "channels") if one["direction"] == "inbound"
    )
    uuid, url = channel["uuid"], scene.program.url
    for _ in range(2):
        scene.account.ask(
            "POST", f"channels/{uuid}", {"action": "listen", "url": url, "track": "outbound"}
        )
    listener = scene.program.gets_stream()
    wait_for("it hears the other party", lambda: listener.hears("outbound") == "102")
    assert {one["track"] for one in listener.all("media")} == {"outbound"}
    for _ in range(2):
        scene.cluster.run("call", uuid, "--key", "once", "stream", url)
    first = scene.program.gets_stream()
    first.say(VOICE, 2)
    wait_for("the listener hears the program", lambda: listener.hears("outbound") == VOICE)
    assert called.has_ended, "the other party stays"
    assert not scene.program.streams, "a repeated request has begun a stream"
    listener.socket.close()
    first.socket.close()
    hears(call, VOICE, 1.8)
    time.sleep(1)
    channels = scene.switch.ask("show channels")
    assert call.is_up() and channels.endswith("\n1 total."), channels
    scene.account.ask("POST", f"channels/{uuid}", {"action": "stream", "url": url})
    second = scene.program.gets_stream()
    wait_for("the program hears the caller", lambda: second.hears() == "101")
    second.socket.close()
    wait_for("the call ends", lambda: call.has_ended)


def test_voicemail(scene):
    """A message gets the transcript that a program makes of its sound."""

    def transcribe(stream, message):
        if message["event"] == "stop":
            stream.send("transcript", text=f"The tone of {stream.hears()}")
            stream.socket.close()

    scene.program.reacts, box = transcribe, f"vmboxes/{scene.account.mailbox['data']['id']}"
    scene.account.ask("PATCH", box, {"transcription_url": scene.relay.url})
    call = scene.company.phone("101").call("305")
    hears(call, "beep", 0.2)
    time.sleep(4)
    call.hang_up()
    stream = scene.program.gets_stream(20)
    expected = {"result": "success", "text": "The tone of 101"}

    def stored():
        return {
            one["media_id"]: one.get("transcription")
            for one in scene.account.ask("GET", f"{box}/messages")
        }

    wait_for("it is stored", lambda: stored() == {stream.parameters["message_id"]: expected})


def test_story(scene):
    """The story of a call says that a node has died, and not that the call was cut off."""
    call, stream = scene.call("301")
    wait_for("the program hears the caller", lambda: stream.hears() == "101")
    scene.cluster.kill(scene.carrier())
    stream.say(VOICE, 2)
    hears(call, VOICE, 1.5)
    scene.cluster.settle()
    call.hang_up()

    def is_told():
        path = f"calls/{stream.parameters['call_id']}/story"
        with suppress(Failed):
            told = scene.account.ask("GET", path)
            texts = [moment["text"] for moment in told["moments"] if moment["kind"] == "stream"]
            return len(texts) == 2 and (texts, told["summary"])

    texts, summary = wait_for("the story has both legs", is_told, 30)
    assert "tries another node" in texts[0] and "ends" in texts[1], texts
    assert "hangs up" in summary, summary


def test_switch_crashes(scene):
    """The program learns that the call is over when the switch has crashed."""
    call, stream = scene.call("301")
    wait_for("the program hears the caller", lambda: stream.hears() == "101")
    scene.switch.crash()
    stream.gets("stop", 20)
    call.sound.end()
    scene.cluster.settle()
    for phone in scene.company.phones.values():
        phone.register()


@pytest.mark.parametrize("strike", agent_trials.STRIKES)
def test_a_stream_and_its_callflow_continue_on_another_node(scene, strike):
    for number in range(10):
        if agent_trials.trial(scene, number, strike):
            return
        scene.company.forget()
    pytest.fail("each call has involved all nodes")


def test_the_roster_is_the_last_resort(scene):
    """The attached node sees all nodes as down, but the switch still reaches them."""
    listed = scene.switch.ask("hash select/fipple_audio/nodes")
    _, roster = listed.split()
    scene.switch.ask(f"hash insert/fipple_audio/nodes/; {roster}")
    try:
        _, stream = scene.call("300")
        wait_for("the program hears the caller", lambda: stream.hears() == "101")
    finally:
        scene.switch.ask(f"hash insert/fipple_audio/nodes/{listed}")
