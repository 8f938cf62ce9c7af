"""TwiML on a real switch: what callers hear, and what the application is told."""

# ruff: noqa: F811
import hashlib
import hmac
import re
import threading
import time
from pathlib import Path

import pytest

from calls.twiml_fixtures import app, ends, office, speech  # noqa: F401
from calls.twiml_server import TwilioRestException
from rig.hearing import hears, talk
from rig.media import STUDIO
from rig.node import frozen
from rig.peer import RINGS, answers, refuses
from rig.tenant import CUSTOMER, MOBILE, step, texts
from rig.waiting import wait_for

# Requests


def test_a_menu_gets_twilios_parameters_digits_and_cookies(office, app, speech):
    question = '<Gather action="menu?level=1" numDigits="2"><Say>music</Say></Gather>'
    first = (200, {"Set-Cookie": "visit=7; HttpOnly"}, f"<Say>ambulance</Say>{question}")
    last = f'<Play>http://{speech.address}/mobile.wav</Play><Redirect method="GET">/end</Redirect>'
    number = app.answers(first, menu=last)
    call = office.call("customer", number, headers=["X-Ticket: 47", "X-fipple-x: 1"])
    hears(call, "ambulance", 0.6)
    hears(call, "music", 0.2)
    call.sound.press("42")
    hears(call, "mobile")
    ends(call)
    start, menu, end = (app.gets(path) for path in ("/voice", "/menu", "/end"))
    assert (start["From"], start["To"]) == (CUSTOMER, office.did + number)
    assert (start["Direction"], start["CallStatus"]) == ("inbound", "ringing")
    assert [name for name in start if name.startswith("SipHeader")] == ["SipHeader_X-Ticket"]
    assert (menu["Digits"], menu["level"], menu["CallStatus"]) == ("42", "1", "in-progress")
    assert "Digits" not in end and end["CallSid"] == start["CallSid"]
    assert [it.headers["Cookie"] for it in app.requests] == [None, "visit=7", "visit=7"]


def test_a_query_is_signed_as_a_framework_rebuilds_it(office, app):
    verbs = '<Gather action="/menu" method="GET" numDigits="1"><Say>music</Say></Gather>'
    hears(call := office.call("customer", app.answers(verbs)), "music", 0.2)
    call.sound.press("*")
    assert app.gets("/menu")["Digits"] == "*"


def test_silence_continues_with_the_next_verb(office, app):
    verbs = '<Gather timeout="1" action="/menu"><Say>music</Say></Gather><Say>ambulance</Say>'
    call = office.call("101", app.answers(verbs))
    hears(call, "ambulance", 0.6)
    ends(call)
    assert not app.all("/menu")
    (request,) = texts(office.timeline(), "pivot")
    assert request.startswith(f"{app.url}/voice responds with 200 after")


@pytest.mark.parametrize(
    ("page", "why"),
    [
        ("<Enqueue>sales</Enqueue>", "<Enqueue> in <Response> is not supported"),
        ("<Dial><Sip>sip:900@example.org</Sip></Dial>", "a SIP URI must be sip:USER@"),
        ((500, {}, ""), "500"),
    ],
)
def test_what_cannot_run_takes_the_failure_branch_and_says_why(office, app, page, why):
    app.pages["/voice"] = page
    call = office.call("101", office.flow(app.pivot(then=step("user", id=office.users["102"]))))
    talk(call, office.phones["102"].gets_call())
    call.hang_up()
    (failure,) = texts(office.timeline(), "pivot_failed")
    assert why in failure


def test_reject_does_not_answer_and_a_redirect_of_http_is_followed(office, app):
    app.pages["/new"] = '<Reject reason="busy"/>'
    assert office.refused("customer", app.answers((308, {"Location": "/new"}, ""))) == 486
    assert app.gets("/new")["From"] == CUSTOMER


def test_kazoos_pivot_is_signed_and_learns_why_a_user_was_not_reached(office, app):
    office.phones["102"].script = refuses(486)
    later = step("pivot", voice_url="after", method="post", req_body_format="json")
    app.pages["/voice"] = step("user", step("tts", later, text="music"), id=office.users["102"])
    app.pages["/after"] = {}
    call = office.call("101", office.flow(app.pivot(req_format="kazoo", method="post")))
    ends(call)
    for asked in app.requests:
        digest = hmac.new(app.key.encode(), asked.body, hashlib.sha256).hexdigest()
        assert asked.headers["X-Fipple-Signature"] == f"sha256={digest}"
    (after,) = app.all("/after")
    assert (after.fields["Dial-Status"], after.fields["Dial-Cause"]) == ("busy", "USER_BUSY")


# Dial


def test_a_dial_continues_after_the_conversation_and_masks_the_caller(office, app):
    own = f"{office.did}102"
    verbs = f'<Dial action="/after" callerId="{own}"><Number>{MOBILE}</Number></Dial>'
    caller, called = office.connect("customer", app.answers(verbs, after="<Say>music</Say>"))
    assert own[1:] in called.request.header("From")
    assert CUSTOMER[1:] not in "".join(called.request.lines)
    time.sleep(1)
    called.hang_up()
    hears(caller, "music", 0.6)
    after = app.gets("/after")
    assert after["DialCallStatus"] == "completed" and 2 <= int(after["DialCallDuration"]) < 15
    ends(caller)
    time.sleep(8)
    assert len(app.all("/after")) == 1


@pytest.mark.parametrize(
    ("noun", "script", "status"),
    [
        (MOBILE, refuses(486), "busy"),
        (f"<Number>{MOBILE}</Number>", [RINGS], "no-answer"),
        ("<Number>+499001234567</Number>", answers(), "failed"),
        ("<Number>112</Number>", answers(), "failed"),
    ],
)
def test_the_action_learns_why_a_dial_has_failed(office, app, noun, script, status):
    office.provider.trunk.script = script
    ends(office.call("customer", app.answers(f'<Dial action="/after" timeout="2">{noun}</Dial>')))
    assert app.gets("/after")["DialCallStatus"] == status
    assert bool(office.provider.trunk.received) == (status != "failed")


def test_the_action_and_the_status_url_hear_of_a_caller_who_hangs_up(office, app):
    app.pages["/voice"] = f'<Dial action="/after"><Sip>sip:102@{office.realm}</Sip></Dial>'
    caller = office.call("customer", office.flow(app.pivot(status_url=f"{app.url}/status")))
    talk(caller, office.phones["102"].gets_call())
    caller.hang_up()
    after, status = app.gets("/after"), app.gets("/status")
    assert (after["DialCallStatus"], after["CallStatus"]) == ("completed", "completed")
    assert status["CallStatus"] == "completed" and int(status["CallDuration"]) >= 1


def test_several_numbers_ring_at_once_and_a_time_limit_ends_the_conversation(office, app):
    office.phones["102"].script = [RINGS]
    nouns = f"<Number>102</Number><Number>{MOBILE}</Number>"
    number = app.answers(f'<Dial timeLimit="4">{nouns}</Dial><Say>music</Say>')
    caller, called = office.connect("customer", number)
    ends(office.phones["102"].gets_call())
    ends(called)
    hears(caller, "music", 0.6)


def test_a_dial_reaches_a_ring_group_and_comes_back(office, app):
    members = [{"id": office.users["102"], "endpoint_type": "user"}]
    office.flow(step("ring_group", endpoints=members), "300")
    caller = office.call("customer", app.answers('<Dial action="/after">300</Dial>'))
    talk(caller, called := office.phones["102"].gets_call())
    assert CUSTOMER[3:] in called.request.header("From")
    called.hang_up()
    assert app.gets("/after")["DialCallStatus"] == "completed"


def test_guests_wait_for_the_host_whose_exit_ends_the_room(office, app):
    def room(asked):
        is_host = str(asked.fields["From"] == CUSTOMER).lower()
        how = f'startConferenceOnEnter="{is_host}" endConferenceOnExit="{is_host}" waitUrl=""'
        return f"<Dial><Conference {how}>Board</Conference></Dial><Say>ambulance</Say>"

    number = app.answers(room)
    one, other = office.call("101", number), office.call("102", number)
    wait_for("both are answered", lambda: one.is_up() and other.is_up())
    time.sleep(4)
    assert not one.sound.seconds("102") and not other.sound.seconds("101")
    other.sound.says = lambda _: b"\xff" * 160
    host = office.call("customer", number)
    talk(host, one)
    host.hang_up()
    hears(one, "ambulance", 0.6)
    hears(other, "ambulance", 0.6)


# Record


def test_a_recording_can_be_played_fetched_and_deleted_at_once(office, app):
    def play(asked):
        return f'<Play>{asked.fields["RecordingUrl"]}</Play><Pause length="20"/>'

    call = office.call("customer", app.answers('<Record action="/said"/>', said=play))
    hears(call, "beep", 0.2)
    time.sleep(3)
    call.sound.press("#")
    said = app.gets("/said")
    audio = app.download(said["RecordingUrl"])
    assert said["Digits"] == "#" and 2 <= int(said["RecordingDuration"]) <= 5
    assert audio.startswith(b"RIFF") and len(audio) > len(STUDIO.file("customer", 1))
    hears(call, "customer", 1.5)
    (listed,) = app.client().calls(said["CallSid"]).recordings.list()
    assert (listed.sid, listed.duration) == (said["RecordingSid"], said["RecordingDuration"])
    assert app.client().recordings(listed.sid).delete()
    call.hang_up()
    wait_for("the CDR", office.records)
    assert app.client().recordings.list() == []
    with pytest.raises(TwilioRestException, match="404"):
        app.client().recordings(listed.sid).fetch()


def test_a_recording_that_ends_with_the_call_is_reported_even_without_a_node(office, app):
    verbs = '<Record action="/said" recordingStatusCallback="/stored"/>'
    call, cluster = office.call("customer", app.answers(verbs)), office.cluster
    hears(call, "beep", 0.2)
    time.sleep(2)
    cluster.kill(*cluster.nodes)
    time.sleep(1)
    call.hang_up()
    cluster.settle()
    said, stored = app.gets("/said", within=60), app.gets("/stored")
    assert (said["Digits"], stored["RecordingStatus"]) == ("hangup", "completed")
    assert said["RecordingSid"] == stored["RecordingSid"] and int(said["RecordingDuration"]) >= 2
    assert app.download(stored["RecordingUrl"] + ".wav").startswith(b"RIFF")


# Takeover


def test_a_request_that_dies_with_its_node_is_repeated_as_it_was(office, app):
    killed = threading.Event()

    def menu(_):
        killed.wait(20)
        return "<Say>ambulance</Say>"

    question = '<Gather action="/menu" numDigits="4"><Say>music</Say></Gather>'
    call = office.call("101", app.answers((200, {"Set-Cookie": "a=1"}, question), menu=menu))
    hears(call, "music", 0.2)
    call.sound.press("4711")
    app.gets("/menu")
    office.cluster.kill(office.cluster.owner("200"))
    killed.set()
    hears(call, "ambulance", 0.6, within=20)
    first, second = app.all("/menu")
    assert first.fields == second.fields and first.fields["Digits"] == "4711"
    for name in ("Cookie", "I-Twilio-Idempotency-Token"):
        assert first.headers[name] and first.headers[name] == second.headers[name]


def test_a_former_owners_late_response_is_neither_played_nor_noted(office, app):
    thawed = threading.Event()

    def menu(_):
        if len(app.all("/menu")) > 1:
            return '<Say loop="0">ambulance</Say>'
        thawed.wait(20)
        return '<Say loop="0">music</Say>'

    question = '<Gather action="/menu" numDigits="1"><Say>music</Say></Gather>'
    call = office.call("101", app.answers(question, menu=menu))
    hears(call, "music", 0.2)
    cluster, switch = office.cluster, office.provider.switch
    former = cluster.at(cluster.owner("200"))
    uuid = re.search(r"^([\w-]+),inbound,", switch.ask("show channels"), re.MULTILINE)[1]
    call.sound.press("4")
    app.gets("/menu")
    with frozen(former):
        thawed.set()
        hears(call, "ambulance", 0.6, within=20)
        note = switch.ask(f"uuid_getvar {uuid} fipple_answered")
    assert note.split()[0] == app.all("/menu")[1].headers["I-Twilio-Idempotency-Token"]
    cluster.settle()
    hears(call, "ambulance", 2)
    assert switch.ask(f"uuid_getvar {uuid} fipple_answered") == note
    call.hang_up()


# Limits


def test_a_long_announcement_repeats(office, app) -> None:
    text = "ambulance " * 100 + "music " * 17
    call = office.call("customer", app.answers(f'<Say loop="0">{text}</Say>'))
    # The second part has a second of music.
    hears(call, "music", 2.5, within=40)
    hears(call, "ambulance", 2.5)
    call.hang_up()


def test_a_long_repeated_text_does_not_fill_the_memory(office, app) -> None:
    def peak_mb() -> int:
        lines = Path(f"/proc/{office.cluster.at().process.pid}/status").read_text().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM")) // 1024

    def place(loops: int) -> None:
        twiml = f'<Response><Say loop="{loops}">{"We are open. " * 14_000}</Say></Response>'
        app.client().calls.create(to=MOBILE, from_=f"{office.did}101", twiml=twiml)

    before = peak_mb()
    with pytest.raises(TwilioRestException, match="more than 200 steps"):
        place(1_000)
    place(0)
    assert peak_mb() - before < 40
    wait_for("it is answered", (call := office.provider.trunk.gets_call()).is_up)
    call.hang_up()
