"""Texts for Twilio applications: the Messages resource, and replies by TwiML."""

# ruff: noqa: F811
import threading

import pytest

from calls.twiml_fixtures import app, office, speech  # noqa: F401
from calls.twiml_server import TwilioRestException
from rig.smsc import Smsc, option
from rig.tenant import deny
from rig.waiting import eventually, wait_for

OTHER = "+14155550123"


@pytest.fixture
def smsc(office):
    smsc = Smsc()
    office.cluster.run("account", "allow", office.id, f"127.0.0.1:{smsc.port}")
    smpp = {"server": "127.0.0.1", "port": smsc.port, "system_id": "pbx", "password": "x"}
    office.add("resources", name="texts", gateways=[], smpp=smpp)
    eventually("a node binds", lambda: smsc.requests)
    return smsc


@pytest.fixture
def own(office, app):
    """The application's number."""
    return office.did + office.flow(app.pivot(sms_url=f"{app.url}/sms"))


def test_a_text_is_sent_reported_and_listed(office, app, smsc, own):
    messages = app.client().messages
    sent = messages.create(to=OTHER, from_=own, body="Grüße", status_callback=f"{app.url}/state")
    assert (sent.status, sent.direction, len(sent.sid)) == ("queued", "outbound-api", 34)
    assert app.gets("/state")["MessageStatus"] == "sent"
    smsc.deliver(b"", kind=4, more=option(0x1E, b"1") + option(0x427, b"\2"))
    last = app.gets("/state", 2)
    assert (last["MessageStatus"], last["MessageSid"]) == ("delivered", sent.sid)
    assert messages(sent.sid).fetch().status == "delivered"
    for number in range(3):
        messages.create(to=f"+1415555017{number}", from_=own, body="hi")
    eventually("all are listed", lambda: len(messages.list(page_size=3)) == 4)
    assert [it.body for it in messages.page(to=OTHER, page_size=1)] == ["Grüße"]
    assert not messages.list(date_sent_before="2020-01-01")


def test_the_policy_and_stop_refuse_a_text(office, app, smsc, own):
    def code(**wish):
        with pytest.raises(TwilioRestException) as failure:
            app.client().messages.create(**{"to": OTHER, "from_": own, "body": "hi"} | wish)
        return failure.value.code

    assert [code(from_="+12025550100"), code(body=""), code(to="7")] == [21606, 21602, 21211]
    assert code(media_url=["https://a.example/cat.png"]) == 20001
    smsc.deliver(b"STOP", to=own)
    app.gets("/sms")
    assert code() == 21610
    office.change("", call_restriction=deny("international"))
    assert code(to="+447400123456") == 21211
    assert not smsc.accepted


def test_an_application_replies_and_keeps_its_cookies(office, app, smsc, own):
    def count(request):
        number = int((request.headers["Cookie"] or "n=0")[2:]) + 1
        return 200, {"Set-Cookie": f"n={number}"}, f"<Message>Text {number}</Message>"

    app.pages["/sms"] = count
    for number in (1, 2):
        smsc.deliver(b"hello", to=own)
        wait_for("the reply is sent", lambda number=number: len(smsc.accepted) == number)
    assert [body[-6:] for body in smsc.accepted] == [b"Text 1", b"Text 2"]
    arrived = app.gets("/sms")
    assert (arrived["From"], arrived["To"], arrived["Body"]) == (OTHER, own, "hello")


def test_a_reply_is_sent_once_although_the_node_dies_during_the_request(office, app, smsc, own):
    killed = threading.Event()
    app.pages["/sms"] = lambda _: killed.wait(20) and "<Message>Thanks</Message>"
    smsc.deliver(b"hello", to=own)
    app.gets("/sms")
    office.cluster.kill(*office.cluster.nodes)
    killed.set()
    office.cluster.settle()
    wait_for("the reply is sent", lambda: smsc.accepted, 90)
    first, second = app.all("/sms")[:2]
    assert first.fields == second.fields
    assert len(app.client().messages.list(to=OTHER)) == len(smsc.accepted) == 1
