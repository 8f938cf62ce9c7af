"""What people do with their phones, while somebody kills nodes."""

import time
from contextlib import contextmanager

import pytest

from phones.desk_phone import DeskPhone
from rig.waiting import wait_for

# How long a phone must hear something, in seconds, to count as having heard it.
HEARD = 1.5

# How long that may take after the answer, in seconds.
AUDIO = 4

# How long a takeover may last, in seconds, before the phones do the next thing.
TAKEOVER = 8


def dial(cluster, phone, number, victim):
    """Dials a number, and waits until a node owns the call.

    To kill the owner and the attached node apart, they have to be two nodes, so it dials until they
    are.
    """
    for _ in range(20):
        phone.do("dial", number)
        owner = wait_for("the call has an owner", lambda: cluster.owner(number))
        if victim == "nobody" or owner != cluster.attached():
            return owner
        phone.hang_up()
        wait_for("the call ends", lambda: not cluster.owner(number))
    raise AssertionError("the attached node owns every call")


def kill(cluster, owner, victim):
    """Kills the nodes that the test is about, and lets others take over."""
    attached = cluster.attached()
    names = {"nobody": [], "owner": [owner], "attached": [attached], "both": [owner, attached]}
    cluster.kill(*names[victim])
    time.sleep(TAKEOVER if names[victim] else 1)


def hears(phone, tone, seconds=HEARD):
    """Checks what a phone has heard."""
    found = phone.heard(tone)
    assert found >= seconds, f"{phone.name} heard {tone} Hz for {found:.1f} s, not {seconds} s"


def hear_each_other(one, other):
    """Waits until there is audio in both directions."""
    wait_for(f"{one.name} hears {other.name}", lambda: one.heard(other.tone) >= HEARD, AUDIO)
    wait_for(f"{other.name} hears {one.name}", lambda: other.heard(one.tone) >= HEARD, AUDIO)


@contextmanager
def calling(cluster, phones):
    """Begins with silence and with all nodes, and hangs up everywhere at the end."""
    hang_up(cluster, phones)
    cluster.settle()
    for phone in phones.values():
        phone.forget()
        if isinstance(phone, DeskPhone):
            phone.register()
    yield
    hang_up(cluster, phones)


def hang_up(cluster, phones):
    """Ends all calls."""
    for phone in phones.values():
        phone.hang_up()
    wait_for("all calls end", lambda: not cluster.calls())


def talk(cluster, phones, victim):
    """Two phones hear each other."""
    caller, called = phones["101"], phones["102"]
    with calling(cluster, phones):
        owner = dial(cluster, caller, "102", victim)
        wait_for("the phones talk", lambda: caller.is_talking() and called.is_talking())
        kill(cluster, owner, victim)
        time.sleep(2)
        assert caller.is_talking() and called.is_talking(), "the call has ended"
    hears(caller, called.tone)
    hears(called, caller.tone)


def hold(cluster, phones, victim):
    """A held phone does not hear the other one until it is taken back."""
    caller, called = phones["101"], phones["102"]
    with calling(cluster, phones):
        owner = dial(cluster, caller, "102", victim)
        wait_for("the phones talk", lambda: caller.is_talking() and called.is_talking())
        time.sleep(2)
        caller.do("hold")
        held_since = time.monotonic()
        kill(cluster, owner, victim)
        time.sleep(2)
        held = time.monotonic() - held_since
        caller.do("resume")
        time.sleep(3)
    # Before and after the pause, but not in between.
    hears(called, caller.tone, 3)
    everything = called.heard(caller.tone)
    assert everything < 3 + 2 + held, f"{called.name} heard {everything:.1f} s while on hold"


def transfer(cluster, phones, victim):
    """A phone transfers its caller to a third one."""
    transfer_between(cluster, phones, (phones["101"], phones["102"]), victim)


def transfer_between(cluster, phones, talking, victim):
    """The second of two phones transfers the first one to 103."""
    (caller, called), third = talking, phones["103"]
    with calling(cluster, phones):
        owner = dial(cluster, caller, called.name, victim)
        wait_for("the phones talk", lambda: caller.is_talking() and called.is_talking())
        kill(cluster, owner, victim)
        called.do("transfer", "103")
        wait_for("the third phone talks", third.is_talking)
        hear_each_other(caller, third)
        assert caller.is_talking(), "the caller is gone"
        wait_for("the transferring phone leaves", lambda: not called.is_talking(), 2)


def attended_transfer(cluster, phones, victim):
    """A phone asks a third one, and then connects its caller with it."""
    caller, desk, third = phones["101"], phones["104"], phones["103"]
    with calling(cluster, phones):
        owner = dial(cluster, caller, "104", victim)
        wait_for("the phones talk", lambda: caller.is_talking() and desk.is_talking())
        first = desk.received[-1]
        second = desk.call("103")
        wait_for("the third phone answers", second.is_up)
        wait_for("the third phone talks", third.is_talking)
        kill(cluster, owner, victim)
        first.connect(second)
        assert first.answer_to("REFER") == 202
        hear_each_other(caller, third)
        assert caller.is_talking() and third.is_talking(), "the call has ended"
        wait_for("the transferring phone leaves", lambda: not desk.is_talking(), 2)


def conference(cluster, phones, victim):
    """Two phones meet in a conference."""
    first, second = phones["101"], phones["102"]
    with calling(cluster, phones):
        owner = dial(cluster, first, "500", victim)
        second.do("dial", "500")
        wait_for("both are there", lambda: first.is_talking() and second.is_talking())
        kill(cluster, owner, victim)
        time.sleep(3)
        assert first.is_talking() and second.is_talking(), "the conference has ended"
    hears(first, second.tone)
    hears(second, first.tone)


def park(cluster, phones, victim):
    """A phone parks its caller, and a third one talks to him there."""
    caller, called, third = phones["101"], phones["102"], phones["103"]
    with calling(cluster, phones):
        owner = dial(cluster, caller, "102", victim)
        wait_for("the phones talk", lambda: caller.is_talking() and called.is_talking())
        called.do("transfer", "*35")
        wait_for("the caller is parked", lambda: not called.is_talking())
        time.sleep(1)
        kill(cluster, owner, victim)
        third.do("dial", "*35")
        wait_for("the third phone talks", third.is_talking)
        hear_each_other(caller, third)
        assert caller.is_talking() and third.is_talking(), "the call has ended"


def page(cluster, phones, victim):
    """A phone speaks to two others, which cannot answer."""
    caller, others = phones["101"], [phones["102"], phones["103"]]
    documents = cluster.run("docs", "list", cluster.database)
    names = [phone.name for phone in others]
    devices = [
        one["id"] for one in documents if one["fields"].get("sip", {}).get("username") in names
    ]
    endpoints = [{"endpoint_type": "device", "id": device} for device in devices]
    flow = {"module": "page_group", "data": {"endpoints": endpoints}}
    cluster.put("page", pvt_type="callflow", numbers=["600"], flow=flow)
    with calling(cluster, phones):
        owner = dial(cluster, caller, "600", victim)
        wait_for("the phones answer", lambda: all(phone.is_talking() for phone in others))
        kill(cluster, owner, victim)
        time.sleep(3)
    for phone in others:
        hears(phone, caller.tone)
        assert not caller.heard(phone.tone), f"{phone.name} was heard too"


def recording(cluster, phones, victim):
    """The account records a conversation and says so, and again when somebody presses the key."""
    caller, called = phones["101"], phones["102"]
    settings = {
        "call_recording": {"any": {"any": {"enabled": True, "announce": True}}},
        "metaflows": {"numbers": {"2": {"module": "record_call"}}},
    }

    def recorded():
        # Dialling until the right node owns the call leaves short ones too.
        return sum(length >= HEARD * 16_000 for length in cluster.recordings())

    before = recorded()
    cluster.announce(phones["103"].tone)
    cluster.set_account(settings)
    try:
        with calling(cluster, phones):
            owner = dial(cluster, caller, "102", victim)
            wait_for("the phones talk", lambda: caller.is_talking() and called.is_talking())
            kill(cluster, owner, victim)
            time.sleep(4)
            # This ends the first recording.
            called.do("sndcode", "*2")
            time.sleep(2)
            # This begins another one.
            called.do("sndcode", "*2")
            time.sleep(5)
            assert caller.is_talking() and called.is_talking(), "the call has ended"
    finally:
        cluster.set_account(dict.fromkeys(settings))
    for phone in [caller, called]:
        hears(phone, phones["103"].tone)
    wait_for("both recordings arrive", lambda: recorded() == before + 2, 40)


def voicemail(cluster, phones, victim):
    """A caller leaves a message, and hears it when he plays it back."""
    caller, before = phones["101"], cluster.messages()
    with calling(cluster, phones):
        owner = dial(cluster, caller, "400", victim)
        wait_for("the mailbox answers", caller.is_talking)
        kill(cluster, owner, victim)
        # The greeting, the beep, and the message.
        time.sleep(14)
    wait_for("the message arrives", lambda: cluster.messages() == before + 1)
    with calling(cluster, phones):
        owner = dial(cluster, caller, "*97", victim)
        wait_for("the mailbox answers", caller.is_talking)
        time.sleep(3)
        caller.do("sndcode", "4711#")
        kill(cluster, owner, victim)
        # The menu comes three times, the first time when another node has taken over.
        time.sleep(7)
        # Play the new messages.
        caller.do("sndcode", "1")
        # The envelope plays first. It takes nine seconds if the switch has the sound files.
        time.sleep(13)
        # Delete the message.
        caller.do("sndcode", "7")
        wait_for("the message is deleted", lambda: cluster.messages() == before)
    hears(caller, caller.tone)


CALLS = {
    "talk": talk,
    "hold": hold,
    "transfer": transfer,
    "attended-transfer": attended_transfer,
    "conference": conference,
    "park": park,
    "page": page,
}
RECORDED = {"recording": recording, "voicemail": voicemail}


def features(named):
    """Parameters that --only selects."""
    return [pytest.param(it, id=name, marks=pytest.mark.group(name)) for name, it in named.items()]
