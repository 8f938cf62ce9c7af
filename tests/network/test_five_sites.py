"""Three offices behind NAT and two public machines, all full members, with nothing forwarded."""

import contextlib
import itertools
import time
from types import SimpleNamespace

import pytest

from network.lab import notices
from network.lab.calls import call, dialing, leave_message, play_message
from network.lab.internet import Router
from network.lab.links import CLEAR, LOSSY, THIN
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.ties import wait_for_line
from network.lab.what_if import predicts
from rig.waiting import wait_for

HUBS, OFFICES = ["hub1", "hub2"], ["north", "south", "east"]
# The offices never reach each other directly.
BETWEEN_OFFICES = {frozenset(pair) for pair in itertools.combinations(OFFICES, 2)}
BLOCKABLE = [tuple(HUBS), *itertools.product(HUBS, OFFICES)]


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def sites(internet):
    office = Office(first := Managed(internet.host("hub1", 10)))
    second = Managed(internet.host("hub2", 11)).join(first, "", "--name hub2")
    sites = {
        "hub1": SimpleNamespace(pbx=first, ip=first.host.ip, office=office),
        "hub2": SimpleNamespace(pbx=second, ip=second.host.ip),
    }
    for number, name in enumerate(OFFICES, 20):
        router = Router(internet, f"{name}-router", number, "192.168.1")
        phone, neighbor = office.person(router), office.person(router)
        pbx = Managed(router.host(name, 10)).join(first, "", f"--name {name} --zone {name}")
        sites[name] = SimpleNamespace(
            pbx=pbx, ip=router.ip, router=router, phone=phone, neighbor=neighbor
        )
        register(phone, pbx)
        boxes = office.rest("GET", "vmboxes")
        box = next(one for one in boxes if one["mailbox"] == phone.extension)
        sites[name].mailbox = f"accounts/{office.id}/vmboxes/{box['id']}"
        flow = {"module": "voicemail", "data": {"id": box["id"]}}
        office.rest("PUT", "callflows", {"numbers": [f"6{phone.extension}"], "flow": flow})
    for one, other in itertools.combinations(OFFICES, 2):
        wait_for_line(sites[one].pbx, sites[other].pbx, "relayed")
    return sites


def register(phone, pbx):
    wait_for("the phone registers", lambda: phone.register(pbx.host.ip) == 200, 60)


def has_relayed(sites, pairs):
    """Waits until every member knows that exactly these pairs are relayed, and none is blocked."""
    ids = {
        next(one["id"] for one in site.pbx.json("members") if one["local"]): name
        for name, site in sites.items()
    }

    def agrees(site):
        found = {
            (frozenset([ids[member["id"]], ids[path["to"]]]), path["state"])
            for member in site.pbx.json("members")
            for path in member["paths"]
        }
        return found == {(frozenset(pair), "relayed") for pair in pairs}

    for name, site in sites.items():
        wait_for(f"{name} knows the paths", lambda site=site: agrees(site), 60)


def messages(site):
    return site.pbx.rest("GET", f"{site.mailbox}/messages")


@contextlib.contextmanager
def blocked(hub, other):
    """The nodes of a hub and another site cannot reach each other."""
    rules = f"ip saddr {other.ip} udp dport 7400 drop; ip saddr {other.ip} udp sport 7400 drop;"
    chain = f"chain packets {{ type filter hook input priority 0; {rules} }}"
    hub.pbx.host.sh(f"nft 'table inet wall {{ {chain}; }}'")
    try:
        yield
    finally:
        hub.pbx.host.sh("nft delete table inet wall")


def play_and_repeat(owner, caller):
    """On a slow link, a new message can take longer than the 12 s that a caller waits for audio."""
    with dialing(owner, "*97") as hear:
        wait_for("the mailbox answers", owner.is_talking)
        for pause_s, digit in [(6, "1"), (18, "2")]:
            time.sleep(pause_s)
            owner.do("sndcode", digit)
        hear(caller)


def works(near, far, exporting, play=play_message):
    """A call, a voicemail, and from each of these sites an export with that call and a backup."""
    exported = exporting[0].pbx.fipple("records --csv").splitlines()
    call(near.phone, far.phone, seconds=5)
    before = len(messages(near))
    leave_message(far.phone, f"6{near.phone.extension}")
    wait_for("the message arrives", lambda: len(messages(near)) > before)
    play(near.phone, far.phone)
    for pbx in (site.pbx for site in exporting):
        assert set(pbx.fipple("records --csv").splitlines()) - set(exported)
        pbx.sh("rm -f backup.jsonl; fipple backup backup.jsonl; fipple backup verify backup.jsonl")


def test_the_offices_are_relayed_and_need_no_particular_hub(sites):
    has_relayed(sites, BETWEEN_OFFICES)
    works(sites["north"], sites["south"], list(sites.values()))
    assert not notices.find(sites["north"].pbx, "no_path")
    predicts(sites["east"].pbx, "hub2", branches="ok")


@pytest.mark.parametrize(("hub", "other"), BLOCKABLE)
def test_everything_works_with_one_path_blocked(sites, hub, other):
    near = other if other in OFFICES else OFFICES[0]
    far = OFFICES[OFFICES.index(near) - 1]
    with blocked(sites[hub], sites[other]):
        has_relayed(sites, {*BETWEEN_OFFICES, (hub, other)})
        works(sites[near], sites[far], [sites[other], sites[hub]])
        if (hub, other) == ("hub1", "north"):
            predicts(sites[far].pbx, "hub2", branches="fails")
    has_relayed(sites, BETWEEN_OFFICES)


@pytest.mark.parametrize("shape", [THIN, LOSSY], ids=["thin", "lossy"])
@pytest.mark.parametrize("hub", HUBS)
def test_everything_works_over_a_slow_link_with_one_path_blocked(internet, sites, hub, shape):
    north = sites["north"]
    uplink = internet.uplink(north.router)
    uplink.shape(shape)
    try:
        with blocked(sites[hub], north):
            has_relayed(sites, {*BETWEEN_OFFICES, (hub, "north")})
            works(north, sites["south"], [north, sites[hub]], play_and_repeat)
    finally:
        uplink.shape(CLEAR)
    has_relayed(sites, BETWEEN_OFFICES)


def test_a_site_that_is_cut_off_keeps_its_calls_and_says_what_is_missing(sites):
    east = sites["east"]
    register(east.neighbor, east.pbx)
    east.router.cut()
    try:
        wait_for("it notices", lambda: "1 of 5" in east.pbx.fipple("status", check=False), 60)
        call(east.phone, east.neighbor, seconds=5)
        for pbx in (east.pbx, sites["north"].pbx):
            assert "--partial" in pbx.fipple("records --csv", check=False)
            assert "incomplete" in pbx.fipple("backup cut.jsonl", check=False)
            export = "export Office cut-office.jsonl --config-only"
            assert "may be incomplete" in pbx.fipple(export, check=False)
    finally:
        east.router.heal()
    has_relayed(sites, BETWEEN_OFFICES)
    sites["north"].pbx.fipple("records --csv")
