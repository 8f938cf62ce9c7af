"""Members of a mailbox, the way to reception, and the notices about mailboxes."""

import time

from calls.test_desk_phones import have, subscribe
from calls.test_employees import log_in
from rig.hearing import hears, talk
from rig.media import STUDIO
from rig.tenant import step
from rig.waiting import wait_for

NODES = ["a"]


def mailbox(office, number, **fields):
    fields = {"name": "Box", "skip_greeting": True, "skip_instructions": True} | fields
    box = office.add("vmboxes", mailbox=number, **fields)
    office.flow(step("voicemail", id=box), number)
    return f"vmboxes/{box}"


def leave_message(office, box):
    call = office.call("customer", office.rest("GET", box)["mailbox"])
    hears(call, "beep", 0.2, within=20)
    time.sleep(4)
    call.hang_up()
    [message] = wait_for(
        "it is stored", lambda: [it for it in office.rest("GET", f"{box}/messages") if it["length"]]
    )
    return f"{box}/messages/{message['media_id']}"


def press(call, digit):
    wait_for("the mailbox answers", call.is_up)
    time.sleep(1)
    call.sound.press(digit)
    return call


def test_only_members_get_mwi_and_can_listen(tenant):
    office = tenant()
    first, second, third = (office.users[name] for name in office.PHONES)
    mailbox(office, "401", owner_id=first)
    box = mailbox(office, "400", members=[first, second])
    lamps = [subscribe(phone, name) for name, phone in office.phones.items()]
    by_number = subscribe(office.phones["103"], "400")
    have(0, *lamps, by_number)
    message = leave_message(office, box)
    have(1, *lamps[:2])
    calls = [press(office.call(*it), "1") for it in [("101", "*97"), ("102", "*98400")]]
    for call in calls:
        hears(call, "customer", within=40)
        call.hang_up()
    refused = office.call("103", "*98400")
    wait_for("103 is refused before any menu", lambda: refused.has_ended, 8)
    have(0, lamps[2], by_number)

    member, other = log_in(office, "102"), log_in(office, "103")
    assert (member("GET", f"{message}/raw"), other("GET", f"{message}/raw")) == (200, 404)
    assert member("PATCH", box, pin="1234") == member("DELETE", box) == 403
    assert other("PATCH", box, members=[third]) == 404
    office.change(box, members=[first, third])
    have(0, lamps[1])
    have(1, lamps[2], by_number)
    assert (member("DELETE", message), other("DELETE", message)) == (404, 200)
    have(0, *lamps, by_number)


def test_zero_during_the_greeting_reaches_reception(tenant):
    office = tenant()
    greeting = office.add("media")
    office.rest("POST", f"media/{greeting}/raw", STUDIO.file("announcement", 10), "audio/wav")
    box = mailbox(office, "400", skip_greeting=False, media={"unavailable": greeting})
    office.flow(step("user", id=office.users["101"]), "0")
    for path, number in (box, None), ("", "102"), (box, "103"):
        office.change(path, operator_number=number)
        call = office.call("customer", "400")
        hears(call, "announcement")
        talk(press(call, "0"), office.phones[number or "101"].gets_call())
        call.hang_up()
    assert not office.rest("GET", f"{box}/messages")


def test_admins_are_told_before_voicemail_is_lost(tenant):
    office = tenant()
    members = [office.users["101"]]
    boxes = [mailbox(office, f"40{n}", members=members, max_message_count=n) for n in (1, 2, 9)]
    for box in boxes:
        leave_message(office, box)
    # The cluster has no mail server.
    boxes.append(mailbox(office, "400", notify_email_addresses=["desk@example.com"]))

    def notices():
        own = (it for it in office.rest("GET", "notices") if it["key"].startswith("mailbox_"))
        return {it["key"].split("/")[0]: it["title"].split(": ")[1] for it in own}

    expected = {"mailbox_full": "Box (401)", "mailbox_filling": "Box (402)"}
    expected["mailbox_unattended"] = "Box (400)"
    wait_for("each has its notice", lambda: notices() == expected, 120)
    for box in boxes:
        office.change(box, members=members, max_message_count=None)
    wait_for("they clear", lambda: not notices(), 150)
