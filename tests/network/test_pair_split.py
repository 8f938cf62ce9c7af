"""Both machines of a pair serve callers for LAB_SPLIT_SECONDS. Each leg still counts once."""

import json
import os
import time
from types import SimpleNamespace

import pytest

from network.lab import ears
from network.lab.books import Books, channels, eventually_none, not_once
from network.lab.firm import ADDRESS, MOBILE, connect
from network.lab.pair import Pair
from network.lab.pbx import Managed
from network.lab.receivers import Receivers
from network.lab.strict import reinvited
from rig.waiting import wait_for

SPLIT_SECONDS = int(os.environ.get("LAB_SPLIT_SECONDS", 60))

# Only the trunk that stays with the old machine takes this number.
OTHER_MOBILE = "+17735559177"


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def pair(internet):
    with Pair(internet) as pair:
        yield pair.equip()


@pytest.fixture(scope="module")
def receivers(pair, internet):
    """A webhook, and a file sink beside each machine."""
    receivers = Receivers(internet.host("crm", 40))
    server = receivers.host.ip
    pair.pbx.fipple(f"account allow Office {server}:80")
    pair.add("webhooks", uri=f"http://{server}/", hook="channel_destroy", format="json")
    for machine in (pair.pbx, pair.standby):
        machine.sh("mkdir sink")
        follow = f"fipple records follow --account Office --to {machine.host.folder}/sink --every 1"
        machine.host.start("sink", follow, root=False)
    return receivers


@pytest.fixture(scope="module")
def stayers(pair, internet):
    """A phone and a trunk that keep using the old machine."""
    host = internet.host("stayers", 21)
    trunk = pair.trunk("other", "second mobile", host, "--order 10")
    made = next(one for one in pair.office.rest("GET", "resources") if one["name"] == "other")
    pair.office.rest("PATCH", f"resources/{made['id']}", {"rules": [r"^(\+1773\d+)$"]})
    return SimpleNamespace(host=host, trunk=trunk, phone=pair.phone("104", host))


def mac(machine):
    return machine.host.sh("cat /sys/class/net/eth0/address")


def pin(host, machine):
    host.sh(f"ip neigh replace {ADDRESS} lladdr {mac(machine)} dev eth0 nud permanent")


def ignore(host, machine):
    """The machine's BYEs get lost, so that a call can end there and continue on the other one."""
    rule = f"ether saddr {mac(machine)} ip saddr {ADDRESS} udp sport {{ 5060, 5080 }} drop"
    host.sh(f"""nft 'table inet ignored {{
        chain inbound {{ type filter hook input priority 0; {rule}; }}
    }}'""")


def short_call(phone, number, trunk, machine):
    """Returns the trunk's side, and the UUIDs of the legs."""
    before = channels(machine).keys()
    caller, callee = connect(phone.call(number), trunk)
    ears.talk(caller, callee)
    legs = channels(machine).keys() - before
    caller.hang_up()
    wait_for("the trunk gets the BYE", lambda: callee.has_ended, 10)
    assert len(legs) == 2
    return callee, legs


@pytest.fixture(scope="module")
def healed(pair, receivers, stayers):
    """Three prepaid calls are on both machines. Each side ends some, and makes a new one."""
    phone, shared, uuids = pair.phone("101"), {}, {}
    for name in ("ends on both", "ends on the new one", "ends on the old one"):
        before = channels(pair.pbx).keys()
        shared[name] = connect(phone.call(MOBILE), pair.carrier)
        ears.talk(*shared[name])
        uuids[name] = channels(pair.pbx).keys() - before
    pair.settle()
    old, new, books, began = pair.pbx, pair.standby, Books(pair), time.monotonic()
    pin(pair.host, new)
    pin(stayers.host, old)
    with pair.split_apart():
        sides = [call for both in shared.values() for call in both]
        wait_for("the standby takes over", lambda: all(reinvited(one, began) for one in sides))
        assert old.has_address() and new.has_address()
        for both in shared.values():
            ears.talk(*both)
        ignore(pair.host, old)
        for name in ("ends on both", "ends on the old one"):
            for uuid in uuids[name]:
                old.api(f"uuid_kill {uuid} MEDIA_TIMEOUT")
        made = [
            short_call(stayers.phone, OTHER_MOBILE, stayers.trunk, old),
            short_call(phone, MOBILE, pair.carrier, new),
        ]
        for name in ("ends on both", "ends on the new one"):
            shared[name][0].hang_up()
            wait_for("the trunk gets the BYE", lambda name=name: shared[name][1].has_ended, 10)
        time.sleep(max(0, began + SPLIT_SECONDS - time.monotonic()))
        assert old.has_address() and new.has_address()
    pair.settle(pair.term + 1)
    assert pair.pbx is new, "the machine that has restored the calls stays active"
    pair.host.sh("nft delete table inet ignored")
    ears.talk(*shared["ends on the old one"])
    shared["ends on the old one"][1].hang_up()
    return SimpleNamespace(
        books=books,
        paid=[callee for _, callee in shared.values()] + [callee for callee, _ in made],
        legs=set(books.legs).union(*(legs for _, legs in made)),
    )


def test_one_switch_remains(pair, healed):
    assert not pair.standby.has_address() and pair.standby.pair_status()["role"] == "standby"
    wait_for("no leg is left", lambda: not pair.pbx.legs())


def test_each_leg_has_one_cdr_and_one_booking(healed):
    books = healed.books
    eventually_none(
        lambda: not_once("the list", [one["uuid"] for one in books.records()], healed.legs), 120
    )
    eventually_none(books.of_records)
    eventually_none(books.of_terms)
    eventually_none(lambda: books.of_money(healed.paid), 120)


def test_sinks_and_webhooks_get_each_leg_once(pair, healed, receivers):
    def faults():
        prices = {one["uuid"]: one.get("price") for one in healed.books.records()}
        places = {"the webhook": [(one["call_id"], one.get("price")) for one in receivers.events]}
        for host in (pair.pbx.host, pair.standby.host):
            text = "".join(file.read_text() for file in host.folder.glob("sink/records-*.jsonl"))
            records = map(json.loads, text.splitlines())
            places[f"the sink of {host.name}"] = [(it["uuid"], it.get("price")) for it in records]
        for place, legs in places.items():
            yield from not_once(place, [uuid for uuid, _ in legs], healed.legs)
            for uuid, price in legs:
                if float(price or 0) != float(prices.get(uuid) or 0):
                    yield f"{place} has {price} for {uuid}, and its CDR {prices.get(uuid)}"

    eventually_none(faults, 120)
    # A duplicate would come from the other node, a little later.
    time.sleep(15)
    eventually_none(faults, 0)
    eventually_none(lambda: healed.books.of_money(healed.paid), 0)
