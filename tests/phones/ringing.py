"""What a caller hears until somebody answers, and which phones ring."""

import time

from phones.account import MOBILE, RINGS_S
from rig.hearing import accept, hears, talk
from rig.media import STUDIO
from rig.peer import RINGS, Answer, answers
from rig.waiting import wait_for


def sound_then_ringing(company):
    """A carrier plays its ringing tone, and then says that it rings: the tone goes on."""
    sound = Answer(0.1, 183, sound="announcement")
    company.carrier.script = [sound, Answer(2, 180), Answer(3, 200)]
    caller = company.phone("101").call(MOBILE)
    mobile = company.carrier.gets_call()
    talk(caller, mobile)
    hears(caller, "announcement", 4, within=0)


def ringing_then_sound(company):
    """A mobile rings, and then its carrier announces something: the caller hears it."""
    sound = Answer(1, 183, sound="announcement")
    company.carrier.script = [RINGS, sound, Answer(3, 200)]
    caller = company.phone("101").call(MOBILE)
    mobile = company.carrier.gets_call()
    talk(caller, mobile)
    hears(caller, "announcement", 2, within=0)


def sound_without_answer(company):
    """A mobile with a ringing tone of its own is not answered: the caller reaches the mailbox."""
    company.carrier.script = [Answer(0.1, 183, sound="announcement")]
    customer = company.customer_calls("mobile")
    mobile = company.carrier.gets_call()
    hears(customer, "beep", 0.3, within=RINGS_S + 4)
    hears(customer, "announcement", RINGS_S - 2, within=0)
    assert mobile.has_ended, "the mobile still rings"


def announcement(company):
    """A carrier says that the number has changed, and refuses the call."""
    company.carrier.script = [Answer(0.1, 183, sound="announcement"), Answer(3, 404)]
    caller = company.phone("101").call(MOBILE)
    wait_for("the call ends", lambda: caller.has_ended)
    hears(caller, "announcement", 2, within=0)
    assert not company.backup.received, "the second carrier got the call too"


def short_ringback(company):
    """A group goes on ringing when the caller's music has come to its end."""
    account = company.account
    music = account.add("media")["id"]
    path = f"/v2/accounts/{account.id}/media/{music}/raw"
    company.cluster.ask("a", "POST", path, STUDIO.file("music", 1), "audio/wav")
    member = {"endpoint_type": "device", "id": account.devices["102"], "timeout": 10}
    account.add_flow(["209"], "ring_group", {"endpoints": [member], "ringback": music})
    company.phone("102").script = answers(after=4)
    account.wait_until_applied()
    caller = company.phone("101").call("209")
    talk(caller, company.phone("102").gets_call())
    hears(caller, "music", 2.5, within=0)


def two_phones_with_one_login(company):
    """Both ring, also in a group, and the one that answers gets the call."""
    first, caller = company.phone("102"), company.phone("101")
    second = company.another("102", "second 102")
    company.phone("103").script = [RINGS]
    try:
        for number in ["102", "200"]:
            first.script, second.script = [RINGS], answers(after=1)
            call = caller.call(number)
            first.gets_call()
            talk(call, second.gets_call())
            call.hang_up()
    finally:
        second.leave()


def after_power_cut(company):
    """102 comes back with another port: a group calls it there."""
    dead, caller = company.phone("102"), company.phone("101")
    dead.has_power = False
    company.phone("103").script = [RINGS]
    new = company.another("102")
    try:
        talk(caller.call("200"), new.gets_call())
    finally:
        new.leave()
        dead.has_power = True


def beside_phone_that_is_off(company):
    """In a group that one phone can refuse for all, a phone that is off refuses nothing."""
    phone, caller = company.phone("102"), company.phone("101")
    call = caller.call("201")
    talk(call, phone.gets_call())


def busy_phone_refuses_for_all(company):
    """In the same group, a phone that is busy does."""
    busy, other, caller = map(company.phone, ["103", "102", "101"])
    busy.script, other.script = [RINGS, Answer(1, 486)], [RINGS]
    call = caller.call("202")
    ringing = other.gets_call()
    wait_for("the other phone stops ringing", lambda: ringing.has_ended, RINGS_S - 3)
    hears(call, "beep", 0.3)
    call.hang_up()


def phone_vanishes(company):
    """A phone loses its power while it rings: the customer reaches the mailbox."""
    phone = company.phone("101")
    phone.script = [RINGS]
    customer = company.customer_calls()
    phone.gets_call()
    time.sleep(1)
    phone.has_power = False
    try:
        hears(customer, "beep", 0.3, within=RINGS_S + 3)
    finally:
        phone.has_power = True


def late_key(company):
    """108 forwards to a mobile, which answers in the last second, and accepts after that."""
    company.carrier.script = answers(after=RINGS_S - 1)
    caller = company.phone("101").call("108")
    mobile = company.carrier.gets_call()
    wait_for("the mobile answers", mobile.is_up)
    time.sleep(3)
    accept(mobile, within=0.5)
    talk(caller, mobile)


RINGING = {
    "sound-then-ringing": sound_then_ringing,
    "ringing-then-sound": ringing_then_sound,
    "sound-without-answer": sound_without_answer,
    "announcement": announcement,
    "short-ringback": short_ringback,
    "two-phones-with-one-login": two_phones_with_one_login,
    "phone-after-power-cut": after_power_cut,
    "group-with-phone-that-is-off": beside_phone_that_is_off,
    "group-with-busy-phone": busy_phone_refuses_for_all,
    "phone-vanishes": phone_vanishes,
    "late-key": late_key,
}
