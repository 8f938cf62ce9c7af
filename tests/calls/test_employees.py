"""Employees gain nothing by editing their own user, phone and mailbox."""

import base64
import hashlib
import json
import time

import pytest

from rig.hearing import accept, hears, talk
from rig.media import STUDIO
from rig.rest import Rest, envelope
from rig.tenant import CUSTOMER, MOBILE, deny, step
from rig.waiting import wait_for


def log_in(office, name):
    """Returns a function that sends a request as this user, and returns the status."""
    office.change(f"users/{office.users[name]}", username=name, password=office.password)
    digest = hashlib.md5(f"{name}:{office.password}".encode()).hexdigest()
    login = base64.b64encode(f"{office.id}:{digest}".encode()).decode()

    def ask(method, path, **fields):
        path, headers = f"/v2/accounts/{office.id}/{path}", {"Authorization": f"Basic {login}"}
        client = Rest(office.cluster.rest["a"])
        return client.raw(method, path, envelope(fields or None), headers)[0]

    return ask


def plant(office, document, **fields):
    """Writes what a node of an earlier release would have accepted."""
    office.cluster.run(
        "docs", "put", f"account.{office.id}", document, "--merge", json.dumps(fields)
    )
    office.wait_until_applied()


def mailbox(office, name):
    box = office.add("vmboxes", mailbox=name, owner_id=office.users[name], skip_instructions=True)
    office.flow(step("voicemail", id=box), f"8{name}")
    return box


def test_an_employee_cannot_take_a_colleagues_place(tenant):
    office = tenant()
    office.change(f"users/{office.users['101']}", call_restriction=deny("mobile"))
    ask, guest = log_in(office, "101"), {"users": {office.users["102"]: {}}}
    assert ask("PATCH", f"devices/{office.devices['101']}", hotdesk=guest) == 400
    assert office.refused("101", MOBILE) == 403
    office.connect("103", "102")
    assert not office.phones["101"].received


def test_mandatory_recording_stays_on(tenant):
    office = tenant(call_recording={"any": {"any": {"enabled": True}}})
    ask, off = log_in(office, "101"), {"any": {"any": {"enabled": False}}}
    for own in f"users/{office.users['101']}", f"devices/{office.devices['101']}":
        assert ask("PATCH", own, call_recording=off) == 400
    call, _ = office.connect("101", MOBILE)
    hears(call, "mobile", 4)
    call.hang_up()
    wait_for("the call is recorded", lambda: office.rest("GET", "recordings"))


def test_a_colleagues_voicemail_is_neither_a_greeting_nor_ones_own_message(tenant):
    office = tenant()
    own, other, ask = mailbox(office, "101"), mailbox(office, "102"), log_in(office, "101")
    customer = office.call("customer", "8102")
    hears(customer, "beep", 0.2, within=20)
    time.sleep(4)
    customer.hang_up()
    [message] = wait_for(
        "the message arrives",
        lambda: [
            it["media_id"] for it in office.rest("GET", f"vmboxes/{other}/messages") if it["length"]
        ],
    )

    assert ask("PATCH", f"vmboxes/{own}", media={"unavailable": message}) == 400
    plant(office, own, media={"unavailable": message})
    call = office.call("101", "8101")
    hears(call, "beep", 0.2, within=20)
    assert call.sound.seconds("customer") < 0.5
    call.hang_up()

    stored = office.provider.rest("GET", f"databases/account.{office.id}/documents/{message}")
    phone, disguise = office.devices["101"], {"mailbox_id": own, "sound": stored["sound"]}
    assert ask("PATCH", f"devices/{phone}", **disguise) == 400
    plant(office, phone, **disguise)
    assert ask("GET", f"vmboxes/{own}/messages/{phone}/raw") == 404
    assert phone not in str(office.rest("GET", f"vmboxes/{own}/messages"))


def test_an_employee_chooses_one_of_the_accounts_greetings(tenant):
    office = tenant()
    own, greeting = mailbox(office, "101"), office.add("media")
    office.rest("POST", f"media/{greeting}/raw", STUDIO.file("announcement", 5), "audio/wav")
    assert log_in(office, "101")("PATCH", f"vmboxes/{own}", media={"unavailable": greeting}) == 200
    office.wait_until_applied()
    hears(office.call("customer", "8101"), "announcement")


def test_forwarding_to_a_feature_code_does_not_divert_the_callers_calls(tenant):
    office = tenant()
    trap = {"enabled": True, "number": "*72103"}
    assert log_in(office, "101")("PATCH", f"users/{office.users['101']}", call_forward=trap) == 200
    office.wait_until_applied()
    call = office.call("102", "101")
    wait_for("the call ends", lambda: call.has_ended)
    assert "call_forward" not in office.rest("GET", f"users/{office.users['102']}")


@pytest.mark.parametrize("way", ["group", "queue"])
def test_a_call_that_they_take_on_their_mobile_is_in_their_list(tenant, provider, way):
    office = tenant()
    user = office.users["102"]
    group = step("ring_group", endpoints=[{"id": user, "endpoint_type": "user"}])
    number = office.queue("102") if way == "queue" else office.flow(group)
    office.change(f"users/{user}", call_forward={"enabled": True, "number": MOBILE})
    customer, mobile = office.call("customer", number), provider.trunk.gets_call()
    accept(mobile)
    talk(customer, mobile)
    customer.hang_up()
    wait_for("it is listed", lambda: CUSTOMER in str(office.rest("GET", f"calls?user={user}")))


def test_an_employee_cannot_administer_their_desk_phone(tenant):
    office = tenant()
    ask, device = log_in(office, "101"), f"devices/{office.devices['101']}"
    assert ask("GET", f"{device}/admin_password") == 403
    for provision in ({"password": "24681357"}, {"lines": ["P2 = 24681357"]}):
        assert ask("PATCH", device, provision=provision) == 400
