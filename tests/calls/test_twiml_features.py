"""Speech input, DTMF, screening and recordings for Twilio applications, and what is left out."""

# ruff: noqa: F811
import io
import threading
import time
import wave

import pytest

from calls.twiml_fixtures import app, ends, office, speech  # noqa: F401
from calls.twiml_server import TwilioRestException
from rig.hearing import hears, talk
from rig.injection import MARKERS
from rig.media import SILENCE, STUDIO
from rig.tenant import CUSTOMER, MOBILE, texts
from rig.tone_speech import TRANSCRIPT
from rig.waiting import eventually, wait_for

ASKS = '<Gather input="{}" speechTimeout="auto" action="/heard" {}><Say>music</Say></Gather>'


def falls_silent(call):
    call.sound.says = lambda _: b"\xff" * 160
    return call


def speaks(call, seconds=1.5):
    call.sound.says = None
    time.sleep(seconds)
    falls_silent(call)


def asked(office, app, verbs, **pages):
    """A silent caller who has heard the question to its end."""
    call = falls_silent(office.call("101", app.answers(verbs, **pages)))
    hears(call, "music", 0.6)
    time.sleep(0.8)
    return call


def transcriptions(speech):
    return [it for it in speech.requests if it.path.endswith("/transcriptions")]


def noticed(office):
    """The notices about applications. Others, such as for emergency calls, can come first."""

    def found():
        return [it for it in office.rest("GET", "notices") if it["key"].startswith("left_out/")]

    return str(eventually("a notice", found))


def left_out(office):
    """What the timeline and the notices say."""
    warnings = texts(office.timeline(), "warning")
    return " ".join(warnings), noticed(office)


def seconds_of(audio):
    with wave.open(io.BytesIO(audio)) as file:
        return file.getnframes() / file.getframerate()


def digits_of(call):
    return "".join(call.sound.digits.values())


def place(office, app, **more):
    app.client().calls.create(to=MOBILE, from_=f"{office.did}101", **more)
    return office.provider.trunk.gets_call()


# Speech


def test_speech_ends_when_the_caller_stops_talking(office, app, speech):
    verbs = ASKS.format("speech", 'timeout="20" language="de-DE" hints="Brot, Butter"')
    call = asked(office, app, verbs, heard="<Say>ambulance</Say><Redirect>/end</Redirect>")
    time.sleep(2)
    speaks(call)
    heard = app.gets("/heard", within=8)
    assert heard["SpeechResult"] == TRANSCRIPT and "Digits" not in heard
    assert "SpeechResult" not in app.gets("/end")
    (request,) = transcriptions(speech)
    assert b'"language"\r\n\r\nde\r\n' in request.body and b"Brot, Butter" in request.body


def test_digits_answer_a_question_that_takes_both(office, app, speech):
    call = asked(office, app, ASKS.format("dtmf speech", 'numDigits="3"'))
    call.sound.press("4#")
    heard = app.gets("/heard")
    assert heard["Digits"] == "4" and "SpeechResult" not in heard and not transcriptions(speech)


def test_silence_is_not_transcribed(office, app, speech):
    call = asked(office, app, ASKS.format("speech", 'timeout="2"') + "<Say>ambulance</Say>")
    hears(call, "ambulance", 0.6)
    assert not app.all("/heard") and not transcriptions(speech)


def test_a_service_that_fails_costs_only_the_answer(office, app, speech):
    call = asked(office, app, ASKS.format("speech", "") + "<Redirect>/end</Redirect>")
    speech.status = 500
    speaks(call)
    app.gets("/end")
    assert "speech has no transcript" in left_out(office)[0]


def test_without_a_service_digits_still_count(office, app):
    office.rest("POST", "speech", {})
    verbs = '<Gather input="speech dtmf" numDigits="1" action="/heard" timeout="9"/>'
    call = office.call("101", app.answers(verbs))
    wait_for("the call is answered", call.is_up)
    time.sleep(1)
    call.sound.press("7")
    assert app.gets("/heard")["Digits"] == "7"
    assert all("no transcription service" in said for said in left_out(office))


@pytest.mark.parametrize("page", ['<Gather input="speech"/>', "<Pay/>", (500, {}, "")])
def test_a_call_that_cannot_continue_hears_an_apology(office, app, page):
    office.rest("POST", "speech", {})
    call = office.call("101", app.answers(page))
    ends(call)
    assert call.status == 200 and set(call.sound.heard()) - {SILENCE}, call.sound.story()


# DTMF and screening


def test_digits_are_sent_to_a_placed_call_and_by_play(office, app):
    twiml = '<Response><Play digits="w3#"/><Pause length="9"/></Response>'
    called = place(office, app, twiml=twiml, send_digits="w12", time_limit=6)
    wait_for("the digits arrive", lambda: digits_of(called) == "123#")
    wait_for("the time limit ends the call", lambda: called.has_ended, 7)


def test_digits_are_sent_to_a_dialed_number(office, app):
    verbs = f'<Dial><Number sendDigits="w47">{MOBILE}</Number></Dial>'
    caller, called = office.connect("customer", app.answers(verbs))
    assert (digits_of(called), digits_of(caller)) == ("47", "")


def screened(office, app, choice):
    question = '<Gather numDigits="1" action="/choice" timeout="20"><Say>music</Say></Gather>'
    verbs = f'<Dial action="/after"><Number url="/screen">{MOBILE}</Number></Dial>'
    number = app.answers(verbs, screen=question + "<Hangup/>", choice=choice)
    caller, called = office.call("customer", number), office.provider.trunk.gets_call()
    hears(called, "music", 0.6)
    return caller, called


def test_a_screened_party_is_bridged_after_its_steps_although_nodes_die(office, app):
    caller, called = screened(office, app, "<Say>ambulance</Say>")
    office.cluster.kill(office.cluster.attached())
    called.sound.press("1")
    hears(called, "ambulance", 0.6, within=25)
    talk(caller, called)
    assert not caller.sound.seconds("music") and not caller.sound.seconds("ambulance")
    screen, choice = app.gets("/screen"), app.gets("/choice")
    assert (screen["ParentCallSid"], screen["To"]) == (app.gets("/voice")["CallSid"], MOBILE)
    assert choice["Digits"] == "1" and choice["CallSid"] == screen["CallSid"]


@pytest.mark.parametrize("declines", [lambda it: it.sound.press("2"), lambda it: it.hang_up()])
def test_a_screened_party_declines_and_no_other_trunk_is_tried(office, app, declines):
    caller, called = screened(office, app, "<Hangup/>")
    declines(called)
    assert app.gets("/after")["DialCallStatus"] == "no-answer"
    assert not caller.sound.seconds("mobile") and not office.provider.backup.received


def test_a_screened_party_cannot_dial(office, app):
    caller, called = screened(office, app, "<Dial>+14155550199</Dial>")
    called.sound.press("1")
    talk(caller, called)
    assert not office.provider.trunk.received and not office.provider.backup.received
    assert "cannot dial" in noticed(office)


# Recordings


def test_a_dial_is_recorded_and_only_the_dial(office, app):
    how = 'record="record-from-answer" recordingStatusCallback="/stored" action="/after"'
    number = app.answers(f"<Dial {how}>{MOBILE}</Dial>", after='<Pause length="6"/>')
    caller, called = office.connect("customer", number)
    time.sleep(2)
    called.hang_up()
    after, stored = app.gets("/after"), app.gets("/stored", within=40)
    assert after["RecordingSid"] == stored["RecordingSid"] and len(after["RecordingSid"]) == 34
    assert stored["RecordingSource"] == "DialVerb" and caller.has_ended
    assert 2 <= seconds_of(app.download(stored["RecordingUrl"])) < 6
    listed = app.client().recordings(stored["RecordingSid"]).fetch()
    assert (
        listed.duration == stored["RecordingDuration"] and listed.start_time < listed.date_created
    )


def test_a_placed_call_is_recorded_although_its_node_dies(office, app):
    twiml = '<Response><Say loop="30">music</Say></Response>'
    called = place(
        office, app, twiml=twiml, record=True, recording_status_callback=f"{app.url}/stored"
    )
    hears(called, "music", 1)
    office.cluster.kill(office.cluster.attached())
    hears(called, "music", 2, since=time.monotonic())
    called.hang_up()
    office.cluster.settle()
    stored = app.gets("/stored", within=60)
    (listed,) = eventually("it is stored", app.client().calls(stored["CallSid"]).recordings.list)
    assert listed.sid == stored["RecordingSid"]
    assert seconds_of(app.download(app.client().recordings(listed.sid).fetch().media_url)) > 3


def test_a_conference_is_recorded_and_left_by_star_or_in_time(office, app):
    def room(request):
        if request.fields["From"] != CUSTOMER:
            return '<Dial timeLimit="8"><Conference>A</Conference></Dial><Say>music</Say>'
        noun = '<Conference record="record-from-start" recordingStatusCallback="/stored">A'
        return f'<Dial hangupOnStar="true">{noun}</Conference></Dial><Say>ambulance</Say>'

    number = app.answers(room)
    host, guest = office.call("customer", number), office.call("101", number)
    talk(host, guest)
    host.sound.press("*")
    hears(host, "ambulance", 0.6)
    hears(guest, "music", 0.6, within=15)
    assert seconds_of(app.download(app.gets("/stored")["RecordingUrl"])) > 1


def test_a_recording_is_transcribed(office, app):
    verbs = '<Record transcribe="true" transcribeCallback="/text" action="/said"/>'
    call = office.call("customer", app.answers(verbs))
    hears(call, "beep", 0.2)
    time.sleep(2)
    call.hang_up()
    text = app.gets("/text", within=40)
    assert (text["TranscriptionStatus"], text["TranscriptionText"]) == ("completed", TRANSCRIPT)
    fetched = app.client().transcriptions(text["TranscriptionSid"]).fetch()
    assert (fetched.transcription_text, fetched.recording_sid) == (TRANSCRIPT, text["RecordingSid"])


def test_a_message_is_kept_if_nothing_can_transcribe_it(office, app):
    office.rest("POST", "speech", {})
    verbs = '<Record transcribe="true" transcribeCallback="/text" action="/said"/>'
    call = office.call("101", app.answers(verbs))
    hears(call, "beep", 0.2)
    time.sleep(2)
    call.sound.press("#")
    text = app.gets("/text", within=40)
    assert text["TranscriptionStatus"] == "failed"
    assert seconds_of(app.download(text["RecordingUrl"])) > 1
    assert all("no transcription service" in said for said in left_out(office))


# Requests and responses


def test_twiml_in_a_request_runs_without_its_side_features(office, app):
    twiml = '<Response><Say><prosody rate="slow">music</prosody></Say></Response>'
    more = {"status_callback": f"{app.url}/state", "status_callback_event": ["queued", "answered"]}
    called = place(
        office, app, twiml=twiml, machine_detection="Enable", fallback_url=app.url, **more
    )
    hears(called, "music", 0.6)
    assert app.gets("/state")["CallStatus"] == "in-progress"
    assert "MachineDetection" in noticed(office)


def test_an_answered_request_is_not_repeated_after_a_takeover(office, app, speech):
    responded = threading.Event()

    def menu(_):
        speech.delay_s = 2
        responded.set()
        return "<Say>ambulance</Say>"

    question = '<Gather action="/menu" numDigits="1"><Say>music</Say></Gather>'
    call = asked(office, app, question, menu=menu)
    owner = office.cluster.owner("200")
    call.sound.press("1")
    responded.wait(10)
    wait_for("the text is being rendered", lambda: "ambulance" in speech.texts)
    office.cluster.kill(owner)
    speech.delay_s = 0
    hears(call, "ambulance", 0.6, within=25)
    assert len(app.all("/menu")) == 1


def test_audio_with_a_validator_is_checked_at_each_play(office, app):
    files = [STUDIO.file("music", 1), STUDIO.file("ambulance", 1)]

    def file(request):
        version = int(len(app.all("/a.wav")) > 2)
        is_same = request.headers["If-None-Match"] == str(version)
        return (304, {}, b"") if is_same else (200, {"ETag": version}, files[version])

    def voice(_):
        return "<Play>/a.wav</Play><Redirect/>" if len(app.all("/voice")) <= 3 else ""

    call = office.call("101", app.answers(voice, **{"a.wav": file}))
    ends(call)
    assert len(app.all("/a.wav")) == 3
    assert call.sound.seconds("music") > 1.5 > call.sound.seconds("ambulance") > 0.6


def test_a_url_can_respond_with_audio(office, app):
    page = (200, {"Content-Type": "audio/wav"}, STUDIO.file("music", 2))
    hears(office.call("101", app.answers(page)), "music", 1.5)


def test_a_query_is_signed_whatever_the_caller_sends(office, app):
    headers = [
        f'P-Asserted-Identity: "Bäckerei <Süß>" <sip:{CUSTOMER}@carrier.example>',
        'X-Trunk: id=7;zone="b"|{ü}%41',
    ]
    ends(office.call("customer", office.flow(app.pivot(method="get")), headers=headers))
    assert app.gets("/voice")["CallerName"].startswith("Backerei")


def test_lists_filter_before_they_page(office, app):
    for status in ("busy", "rejected", "rejected", "busy", "rejected", "rejected"):
        app.pages["/voice"] = f'<Reject reason="{status}"/>'
        ends(office.call("customer", "200" if app.requests else office.flow(app.pivot())))
    calls = app.client().calls
    eventually("all are listed", lambda: len(calls.list(page_size=4)) == 6)
    first = calls.page(status="busy", page_size=1)
    assert [len(list(page)) for page in (first, first.next_page())] == [1, 1]
    assert len(calls.list(start_time_after="2020-01-01")) == 6
    assert not calls.list(start_time_before="2020-01-01") and not calls.list(end_time="2020-01-01")


def test_errors_have_twilios_codes(office, app):
    client, own = app.client(), f"{office.did}101"
    for code, request in [
        (21211, lambda: client.calls.create(to="!", from_=own, url=app.url)),
        (21212, lambda: client.calls.create(to=MOBILE, from_="me", url=app.url)),
        (21205, lambda: client.calls.create(to=MOBILE, from_=own, url="ftp://a")),
        (20404, lambda: client.calls("CA" + "0" * 32).fetch()),
        (20404, client.queues("QU" + "0" * 32).fetch),
        (20004, client.calls("CA" + "0" * 32).delete),
    ]:
        with pytest.raises(TwilioRestException) as failure:
            request()
        assert failure.value.code == code, failure.value


@pytest.mark.parametrize("marker", MARKERS)
def test_a_marker_in_twiml_or_in_speech_stays_text(office, app, speech, marker):
    text = MARKERS[marker].replace("\uffff", "")
    written = "".join(f"&#{ord(letter)};" for letter in text)
    speech.transcript = text
    verbs = ASKS.format("speech", f'hints="{written}" language="{written}"')
    noun = f'<Number url="/screen?{written}" sendDigits="{written}">{MOBILE}</Number>'
    dial = f'<Dial record="true" recordingStatusCallback="/stored?{written}">{noun}</Dial>'
    heard = f'<Play digits="{written}"/>{dial}'
    call = asked(office, app, verbs, heard=heard, screen=f"<Say>{written}</Say>")
    speaks(call)
    called = office.provider.trunk.gets_call(20)
    call.sound.says = None
    talk(call, called)
    call.hang_up()
    assert app.gets("/heard")["SpeechResult"].split() == text.split()
    assert not office.provider.switch.ask("global_getvar m").isdigit()
    assert not called.request.header("X-Marker")
