"""SMSCs that differ a little, refuse or throttle, and recipients who reply STOP."""

import time

import pytest

from rig.rest import Failed
from rig.smsc import BIND, DATA, UNBIND, Smsc, option
from rig.waiting import eventually

OWN, OTHER = "+13125550100", "+14155550123"
SYSTEM_ERROR, NO_CREDIT, BAD_RECIPIENT, THROTTLED = 8, 0x401, 0x0B, 0x58


@pytest.fixture
def carrier(office):
    """Adds an SMSC. Earlier ones are preferred."""
    office.ask("PUT", "callflows", {"numbers": [OWN], "flow": {"module": "hangup"}})
    office.node.run("docs", "put", "cluster", "webhooks", '{"allow": ["127.0.0.1"]}')
    added = []

    def add(**settings):
        added.append(smsc := Smsc())
        smpp = {"server": "127.0.0.1", "port": smsc.port, "system_id": "pbx", "password": "x"}
        trunk = {"name": f"telco{len(added)}", "gateways": [], "weight_cost": len(added)}
        office.ask("PUT", "resources", trunk | {"smpp": smpp | settings})
        eventually("the node binds", lambda: smsc.requests)
        return smsc

    return add


def send(office, body="hi", to=OTHER):
    return office.ask("PUT", "sms", {"from": OWN, "to": to, "body": body})["id"]


def reaches(office, message, state):
    def found():
        return (one := office.ask("GET", f"sms/{message}"))["state"] == state and one

    return eventually(f"the message is {state}", found, 30)


def test_what_can_be_understood_is_taken(office, carrier):
    smsc = carrier(password="twelve-chars")
    assert smsc.requests[0][0] == BIND and b"\0twelve-chars\0" in smsc.requests[0][1]
    assert smsc.deliver("Привет".encode("iso8859-5"), coding=6) == 0
    assert smsc.deliver(b"as data", how=DATA) == 0
    assert smsc.deliver(b"code 1234", sender=b"\5\0M\xfcller") == 0
    arrived = {one["body"]: one["from"] for one in office.ask("GET", "sms")}
    assert arrived == {"Привет": OTHER, "as data": OTHER, "code 1234": "Müller"}

    reaches(office, message := send(office, to="72345"), "sent")
    assert smsc.deliver(b"", kind=4, more=option(0x1E, b"1") + option(0x427, b"\2"), how=DATA) == 0
    reaches(office, message, "delivered")

    assert smsc.request(0x21, b"\0") != 0
    assert "SubmitMulti" in eventually("a notice", lambda: office.notices("smsc_pdu"))[0]
    office.node.stop()
    eventually("the node unbinds", lambda: smsc.requests[-1][0] == UNBIND, 5)


def test_the_default_alphabet_can_be_latin1(office, carrier):
    smsc = carrier(default_alphabet="latin1")
    smsc.deliver(b"a_b@c")
    assert office.ask("GET", "sms")[0]["body"] == "a_b@c"
    reaches(office, send(office, "ü_@"), "sent")
    assert smsc.accepted[0].endswith(b"\xfc_@")


@pytest.mark.parametrize("refusal", [SYSTEM_ERROR, NO_CREDIT])
def test_the_next_smsc_gets_what_one_refuses_and_a_notice_names_it(office, carrier, refusal):
    first, second = carrier(), carrier()
    first.status = lambda: refusal
    second.status = lambda: refusal
    for _ in range(2):
        send(office)
    eventually("both are tried", lambda: len(second.requests) > 2)
    second.status = lambda: 0
    reaches(office, send(office), "sent")
    (title,) = eventually("a notice", lambda: office.notices("smsc_refusing"), 240)
    assert "telco1" in title


def test_a_wrong_recipient_fails_at_once(office, carrier):
    first, second = carrier(), carrier()
    first.status = lambda: BAD_RECIPIENT
    assert "ESME_RINVDSTADR" in reaches(office, send(office), "failed")["reason"]
    assert not second.accepted


def test_an_smsc_that_throttles_is_not_flooded(office, carrier):
    smsc, last = carrier(), [0]

    def ten_a_second():
        if time.monotonic() - last[0] < 0.1:
            return THROTTLED
        last[0] = time.monotonic()
        return 0

    smsc.status = ten_a_second
    for number in range(100):
        send(office, to=f"+1415555{1000 + number}")
    eventually("all are sent", lambda: len(smsc.accepted) == 100)
    assert len(smsc.requests) < 150


def test_stop_is_honored_until_start(office, carrier):
    smsc = carrier()
    smsc.status = lambda: SYSTEM_ERROR
    waiting = send(office)
    smsc.deliver(b"Stop.", sender=b"\2\x014155550123")
    assert "STOP" in reaches(office, waiting, "failed")["reason"]
    smsc.status = lambda: 0
    with pytest.raises(Failed, match="STOP"):
        send(office, to="(415) 555-0123")
    reaches(office, send(office, to="+14155550124"), "sent")
    smsc.deliver(b"START")
    reaches(office, send(office), "sent")
    smsc.deliver("UNSUBSCRIBE".encode("utf-16-be"), coding=8)
    (listed,) = office.ask("GET", "sms_opt_outs")
    assert listed["number"] == OTHER
    office.ask("DELETE", f"sms_opt_outs/{listed['id']}")
    reaches(office, send(office), "sent")
