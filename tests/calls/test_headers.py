"""Only allowed SIP headers cross between a trunk and a phone."""

import pytest

from rig.hearing import talk
from rig.peer import Answer
from rig.rest import Failed
from rig.tenant import MOBILE
from rig.waiting import wait_for

NODES, SWITCHES = ["a"], 2

PRIVATE = ("X-Secret: 1", "P-Secret: 2")
SENT = (*PRIVATE, "X-Ticket: 7", "Identity: a.b.c;info=<https://telco.example/1>")
SCRIPT = [Answer(0.1, 180, PRIVATE), Answer(0.2, 200, PRIVATE)]


def change(provider, *flags):
    provider.cluster.run("carrier", "change", provider.id, "first", *flags)
    provider.cluster.wait_until_applied(provider.id)


def calls(office, extension):
    """Makes a call in each direction, and yields its INVITE."""
    phone, trunk = office.phones[extension], office.provider.trunk
    phone.script = trunk.script = SCRIPT
    for one, other, number in (phone, trunk, MOBILE), (trunk, phone, office.did + extension):
        caller, called = one.call(number, headers=SENT), other.gets_call()
        talk(caller, called)
        caller.send("BYE", PRIVATE)
        caller.sound.end()
        wait_for("the call ends", lambda called=called: called.has_ended)
        yield called.request


@pytest.mark.parametrize("extension", ["101", "103"], ids=["here", "other switch"])
def test_a_new_trunk_passes_only_allowed_headers(tenant, provider, extension):
    office = tenant(remote=["103"])
    change(provider, "--allow-header", "x-ticket")
    for invite in calls(office, extension):
        assert invite.header("X-Ticket") == "7"
        assert len(invite.all("Identity")) == 1
    for peer in office.phones[extension], provider.trunk:
        assert not peer.lines_with("Secret")


def test_a_trunk_without_the_filter_passes_all(tenant, provider):
    change(provider, "--filter-headers", "off")
    for invite in calls(tenant(), "101"):
        assert invite.header("X-Secret") == "1"


@pytest.mark.parametrize("name", ["Route", "X-*", "X-A,X-B", ""])
def test_a_header_that_cannot_cross_is_refused(provider, name):
    path = f"accounts/{provider.id}/resources"
    trunk = provider.rest("GET", path)[0]
    with pytest.raises(Failed) as refusal:
        provider.rest("PATCH", f"{path}/{trunk['id']}", {"allowed_headers": [name]})
    assert refusal.value.status == 400
