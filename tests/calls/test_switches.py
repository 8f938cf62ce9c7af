"""Two switches are one phone system. fs1 is the home switch, and the even phones are at fs2."""

import re
import time

import pytest

from rig.dialog import Dialog
from rig.hearing import talk
from rig.media import STUDIO
from rig.office import Office, transfer
from rig.peer import answers, refuses
from rig.ports import address
from rig.provider import TRUNK_HOST, Endpoint
from rig.sip import proof
from rig.tenant import step
from rig.waiting import wait_for

SWITCHES = 2


@pytest.fixture
def office(provider):
    office = Office(provider, remote=("102", "104", "108"))
    office.wait_until_applied()
    yield office
    provider.cluster.settle()
    provider.end_calls()


class Lamp:
    """A BLF key of a phone."""

    def __init__(self, phone, user):
        self.phone, self.dialog, uri = phone, Dialog(phone), f"sip:{user}@{phone.realm}"
        self.dialog.sound.end()
        phone.dialogs[self.dialog.id] = self.dialog
        self.dialog.local = f"<sip:{phone.user}@{phone.realm}>;tag={self.dialog.tag}"
        self.dialog.target, self.dialog.remote = uri, f"<{uri}>"
        headers = ["Event: dialog", "Accept: application/dialog-info+xml", "Expires: 600"]
        self.dialog.send("SUBSCRIBE", headers)
        answer = wait_for("the switch answers", self.messages)[0]
        if answer.status in (401, 407):
            login = proof(answer, uri, phone.user, phone.password)
            self.dialog.send("SUBSCRIBE", [*headers, login])

    def messages(self):
        return [it for it in self.phone.messages if it.header("Call-ID") == self.dialog.id]

    def state(self):
        bodies = [it.body for it in self.messages() if it.start.startswith("NOTIFY")]
        return bodies and (re.findall(r"<state[^>]*>([^<]*)<", bodies[-1]) or ["terminated"])[-1]

    def shows(self, state):
        wait_for(f"the lamp shows {state}", lambda: self.state() == state, 5)
        time.sleep(0.5)
        assert self.state() == state


def rooms(switch):
    return re.findall(r"Conference \S+ \((\d+) member", switch.ask("conference list"))


def conference(office, **fields):
    room = office.add("conferences", member={"join_muted": False}, **fields)
    return office.flow(step("conference", id=room))


def test_both_switches_share_a_conference_and_its_seats(office, provider):
    number = conference(office, max_participants=2)
    far, near = office.dial("102", number), office.dial("101", number)
    office.talk(near, far)
    assert list(map(rooms, provider.cluster.switches)) == [["2"], []]
    late = office.dial("104", number)
    wait_for("the room is full", lambda: late.has_ended)
    # Silence is no outage.
    for member in (near, far):
        STUDIO.remove(member.sound)
    time.sleep(10)
    assert list(map(rooms, provider.cluster.switches)) == [["2"], []]


def test_a_conference_goes_on_locally_and_returns_home_when_it_is_over(office, provider):
    number, (home, other) = conference(office), provider.cluster.switches
    first = office.dial("102", number)
    wait_for("it is at home", lambda: rooms(home) == ["1"])
    with home.dead():
        wait_for("it has moved", lambda: rooms(other) == ["1"], 15)
        office.talk(first, office.dial("104", number))
    provider.cluster.settle()
    office.dial("108", number)
    wait_for("a latecomer joins the others", lambda: rooms(other) == ["3"])
    office.hang_up()
    time.sleep(10)
    office.dial("102", number)
    wait_for("it is at home again", lambda: rooms(home) == ["1"] and not rooms(other))


@pytest.mark.parametrize(("parker", "retriever"), [("101", "102"), ("102", "101"), ("102", "104")])
def test_a_parked_call_is_shown_and_retrieved_anywhere(office, parker, retriever):
    lamp = Lamp(office.phones[retriever], "park+1")
    caller, desk = office.connect("108", parker)
    transfer(desk, "*31")
    lamp.shows("confirmed")
    office.talk(caller, office.dial(retriever, "*31"))
    office.hang_up()
    lamp.shows("terminated")


@pytest.mark.parametrize(
    ("watcher", "caller", "callee"), [("101", "102", "104"), ("102", "101", "103")]
)
def test_blf_and_pickup_for_a_call_within_the_other_switch(office, watcher, caller, callee):
    lamp = Lamp(office.phones[watcher], callee)
    lamp.shows("terminated")
    call, rung = office.dial(caller, callee), office.rung(callee)
    lamp.shows("early")
    Lamp(office.phones[watcher], caller).shows("confirmed")
    office.talk(call, office.dial(watcher, f"**{callee}"))
    assert rung.has_ended
    lamp.shows("terminated")


def test_a_lamp_goes_out_when_its_phone_has_transferred_the_call(office):
    lamps = {name: Lamp(office.phones["103"], name) for name in ("102", "104")}
    caller, desk = office.connect("101", "102")
    lamps["102"].shows("confirmed")
    transfer(desk, "104")
    office.talk(caller, office.answer(office.rung("104")))
    lamps["102"].shows("terminated")
    lamps["104"].shows("confirmed")


def test_message_waiting_reaches_the_other_switch(office):
    box = office.mailbox(owner_id=office.users["102"])
    caller = office.dial("101", office.flow(step("voicemail", id=box)))
    wait_for("the mailbox answers", caller.is_up)
    time.sleep(5)
    caller.hang_up()
    wait_for("102 is told", lambda: office.phones["102"].lines_with("Messages-Waiting: yes"), 30)


@pytest.fixture
def trunk(office, provider):
    """The office's own trunk, which only the home switch has."""
    peer = Endpoint("mobile", "own", TRUNK_HOST, address(provider.switch.external))
    flags = ["--server", peer.address, "--no-ping", "--switch", "fs1"]
    provider.cluster.run("carrier", "add", office.id, "own", *flags)
    office.rest("PATCH", "limits", {"prepaid": False})
    [resource] = office.rest("GET", "resources")
    office.change(f"resources/{resource['id']}", emergency=True, identity_header="preferred")
    wait_for("the switch has it", lambda: peer.address in provider.switch.ask("sofia status"))
    office.wait_until_applied()
    yield peer
    peer.forget()


@pytest.mark.parametrize("number", ["+491711230001", "112"])
def test_a_call_through_the_other_switchs_trunk_is_like_a_local_one(
    office, provider, trunk, number
):
    kinds = []
    for name in ("101", "102"):
        office.begin()
        caller, called = office.dial(name, number), trunk.gets_call()
        assert called.number == number and not trunk.lines_with("X-fipple")
        assert provider.switch.external in called.request.header("Via")
        assert office.did in called.request.header("P-Preferred-Identity")
        talk(caller, called)
        caller.hang_up()
        wait_for("the carrier gets the BYE", lambda called=called: called.has_ended)
        wait_for("there is a CDR", office.own_records)
        time.sleep(5)
        kinds.append(sorted(it["facts"]["kind"] for it in office.own_records()))
    assert kinds[0] == kinds[1]


def test_a_switch_prefers_its_own_trunk_and_pays_once_for_anothers(office, provider):
    path = f"accounts/{provider.id}/resources"
    trunks = {it["name"]: f"{path}/{it['id']}" for it in provider.rest("GET", path)}
    paid = []
    for name, peer in [("first", provider.backup), ("second", provider.trunk)]:
        provider.rest("PATCH", trunks[name], {"switches": ["fs1"]})
        office.wait_until_applied()
        peer.script = answers()
        caller = office.dial("102", f"{office.mobile}1")
        paid.append(peer.gets_call())
        talk(caller, paid[-1])
        caller.hang_up()
        wait_for("the call ends", lambda: paid[-1].has_ended)
    assert provider.switch.external in paid[1].request.header("Via")
    office.check_money(*paid)
    for trunk in trunks.values():
        provider.rest("PATCH", trunk, {"switches": []})


def test_the_carriers_refusal_reaches_the_caller(office, trunk):
    trunk.script = refuses(486)
    caller = office.dial("102", "+491711230001")
    trunk.gets_call()
    wait_for("the call ends", lambda: caller.has_ended, 20)
    assert caller.status == 486 and not trunk.received


def test_a_call_without_the_accounts_signature_is_refused(office, provider, trunk):
    [gateway] = re.findall(rf"::({office.id}-\S+)", provider.switch.ask("sofia status"))[:1]
    header = f"sip_h_X-fipple-home={office.id}/{'0' * 32}/trunk/{gateway}/110"
    leg = f"{{{header}}}sofia/external/fipple~home@{provider.switch.external}"
    assert provider.cluster.switches[1].ask(f"originate {leg} &park").startswith("-ERR")
    assert not trunk.received
