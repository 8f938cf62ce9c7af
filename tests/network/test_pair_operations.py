"""What an operator does to a pair while calls are up. Each test leaves it to the next."""

import contextlib
import os
import signal
import socket
import time
from pathlib import Path

import pytest

from network.lab import ears, processes
from network.lab.books import Books, eventually_none
from network.lab.firm import ADDRESS, MOBILE, answered, connect
from network.lab.pair import Pair
from network.lab.pbx import Managed
from network.lab.softphones import Softphones
from rig.installed import BROWSER
from rig.waiting import wait_for

CONSOLE = Path(__file__).parents[1] / "console"


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def pair(internet):
    with Pair(internet) as pair:
        yield pair.equip()


@pytest.fixture(scope="module")
def paid():
    """The trunk's side of each prepaid call so far."""
    return []


def prepaid_call(pair, phone, paid):
    sides = connect(phone.call(MOBILE), pair.carrier)
    paid.append(sides[1])
    ears.talk(*sides)
    return sides


def test_a_machine_that_has_founded_a_pair_by_mistake_becomes_the_standby(pair):
    other, typo = pair.standby, ADDRESS.removesuffix("10") + "99"
    other.fipple(f"switch remove {pair.pbx.name}")
    assert "begins a new pair" in other.sh(f"fipple up --pair {typo} --name typo")
    other.fipple("switch remove typo")
    other.sh(f"fipple up --pair {ADDRESS} --name {other.host.name}")
    term = pair.term
    pair.settle()
    time.sleep(8)
    assert (pair.pbx.pair_status()["standby"], pair.term) == ("ready", term)


@pytest.mark.parametrize(
    ("fault", "port"), [("hang", 5061), ("hang", 5080), ("move", 5060), ("crash", 5061)]
)
def test_a_peer_without_a_registration_learns_that_its_connection_is_gone(pair, fault, port):
    pair.settle()
    # A switch has to answer a ping before it can hang.
    time.sleep(2)
    if fault == "hang":
        pair.hang()
    with pair.host.inside():
        link = socket.create_connection((ADDRESS, port), 20)
    with link, contextlib.suppress(ConnectionResetError):
        if fault == "hang":
            link.sendall(b"\r\n")
        else:
            getattr(pair, fault)()
        assert not link.recv(1)
    pair.settle(pair.term + 1)


def test_a_recording_has_one_part_for_each_machine_in_turn(pair, paid):
    phone = pair.phone("101", call_recording={"outbound": {"offnet": {"enabled": True}}})
    sides = prepaid_call(pair, phone, paid)
    books = Books(pair)
    for leave in (pair.move, lambda: pair.pbx.sh("fipple down"), pair.plug):
        time.sleep(4)
        old = pair.pbx
        leave()
        time.sleep(4)
        ears.talk(*sides)
        if leave == pair.plug:
            old.power_on()
        else:
            old.sh("fipple up")
        pair.settle(pair.term + 1)
    sides[0].hang_up()
    eventually_none(lambda: books.of_recordings(4))
    parts = pair.office.rest("GET", "recordings")
    assert len(parts) == 4, parts
    parties = {(one["caller_number"], one["dialled_number"]) for one in parts}
    assert len(parties) == 1 and MOBILE in parties.pop()[1], parts
    eventually_none(books.of_records)
    [trunk] = [one for one in books.records() if one["direction"] == "outbound"]
    assert f":{trunk['caller_id_number']}@" in sides[1].remote, trunk
    eventually_none(lambda: books.of_money(paid))


def test_a_bye_arrives_after_a_plug_although_its_connection_had_no_registration(pair):
    phones = Softphones(pair, [phone := "baresip tls"])
    pair.move()
    pair.settle(pair.term + 1)
    # baresip reconnects for its next request, but registers only when that is due.
    phones.hang_up(phone)
    phones.dial(phone)
    assert not ears.deaf(phones.ears, 10)
    old = pair.pbx
    pair.plug()
    old.power_on()
    pair.settle(pair.term + 1)
    assert not ears.deaf(phones.ears, 15)
    phones.hang_up(phone)
    phones.close()


def registrations(pair):
    """The rows of both tables, as the keeper copies them."""
    pair.pbx.wait_until_attached()
    status, *rows = pair.pbx.api("lua fipple_state.lua tables").splitlines()
    assert status == "+OK"
    return set(rows)


def test_registers_that_arrive_before_the_copy_is_loaded_outlast_it(pair):
    """In a takeover that moment is too short to aim at, so this loads a copy itself."""
    refreshed = pair.phone("101")
    time.sleep(2)
    copy = pair.pbx.data / "older-copy.txt"
    copy.write_text("\n".join(registrations(pair)))
    refreshed.register()
    new = pair.phone("102")
    time.sleep(1)
    current = registrations(pair)
    assert pair.pbx.api(f"lua fipple_state.lua load {copy} tables") == "+OK"
    assert registrations(pair) == current
    for caller, called in [(refreshed, new), (new, refreshed)]:
        connect(caller.call(called.user), called)[0].hang_up()


def test_a_phone_that_has_unregistered_on_the_other_machine_stays_away(pair):
    leaving, staying = pair.phone("101"), pair.phone("102")
    pair.move()
    pair.settle(pair.term + 1)
    leaving.register(0)
    pair.move()
    pair.settle(pair.term + 1)
    rows = "".join(registrations(pair))
    assert [rows.count(it.registration.id) for it in (leaving, staying)] == [0, 2]


def test_a_caller_who_was_leaving_a_voicemail_records_again(pair):
    box = pair.add("vmboxes", mailbox="900", skip_greeting=True, skip_instructions=True)
    pair.flow(["900"], "voicemail", box)
    call = answered(pair.phone("106").call("900"))
    time.sleep(3)
    pair.move()
    pair.settle(pair.term + 1)
    time.sleep(12)
    assert call.is_up()
    call.hang_up()
    path = f"vmboxes/{box['id']}/messages"
    # It is listed a second before its audio has been collected.
    wait_for(
        "it has a length", lambda: any(it["length"] for it in pair.office.rest("GET", path)), 60
    )
    [message] = pair.office.rest("GET", path)
    assert message["length"] > 9000, message


@pytest.mark.needs(*BROWSER)
def test_the_consoles_button_moves_the_calls(pair, paid):
    sides = prepaid_call(pair, pair.phone("104"), paid)
    old, new = pair.pbx, pair.standby
    # The lab's certificate is only for SIP.
    link = "http://127.0.0.1:8000/#" + new.json("console")["link"].partition("#")[2]
    new.host.sh(f"node {CONSOLE}/move.mjs '{link}' {old.host.name} {new.host.name}")
    pair.settle(pair.term + 1)
    assert pair.pbx is new
    ears.talk(*sides)
    sides[0].hang_up()


def test_what_if_does_not_count_on_a_dead_keeper(pair):
    def survives():
        answers = pair.standby.fipple(f"status --machine {pair.pbx.host.name}", check=False)
        return "The standby takes over" in answers

    wait_for("calls would survive", survives, 60, 1)
    os.kill(processes.find(pair.pbx, "keeper"), signal.SIGKILL)
    wait_for("calls would end", lambda: not survives(), 60, 1)
    pair.pbx.sh("fipple up")
    pair.settle()


def test_a_restore_names_the_shared_address(pair):
    pair.pbx.sh("fipple backup pair.backup --recovery-key recovery.key")
    restore = "fipple restore pair.backup --recovery-key recovery.key --yes --data-dir restored"
    assert f"--pair {ADDRESS}" in pair.pbx.sh(restore)


def test_a_call_is_billed_as_it_went_if_the_pair_ends_meanwhile(pair, paid):
    assert "--pair" not in pair.pbx.join_line(pair.pbx)
    sides = prepaid_call(pair, pair.phone("103"), paid)
    books = Books(pair)
    pair.standby.fipple(f"switch remove {pair.pbx.name}")
    time.sleep(5)
    ears.talk(*sides)
    sides[0].hang_up()
    eventually_none(books.of_records)
    assert pair.pbx.join_line(pair.pbx).endswith(f"--pair {ADDRESS}")
    pair.pbx.sh("fipple up --pair none")
    eventually_none(lambda: books.of_money(paid))
