"""A caller that sends no SDP reaches a switch behind NAT, and its ACK does too."""

import re

import pytest

from network.lab.internet import Router
from network.lab.office import Office
from network.lab.strict import StrictPeer
from rig.hearing import hang_up, talk
from rig.quirks import Quirks


class Literal(StrictPeer):
    """Sends a call's requests where the dialog says, even to a private address."""

    def next_hop(self, message):
        if message.status or "tag=" not in message.header("To"):
            return self.switch
        uris = " ".join([*message.all("Route"), message.start])
        hops = [(ip, int(port)) for ip, port in re.findall(r"([\d.]+):(\d+)", uris)]
        return next((hop for hop in hops if hop[0] != self.host), self.switch)


@pytest.fixture(scope="module")
def cloud(internet):
    return Router(internet, "cloud", 10, "10.0.0", exposes=5)


@pytest.fixture(scope="module")
def office(kind, cloud):
    return Office(kind(cloud.host("pbx", 5), public=cloud.ip))


def phone(office, network, sound, server):
    person = office.person(network)
    login = {key: person.login[key] for key in ("realm", "password")}
    peer = Literal(person.host, sound, person.login["username"], (server, 5060), **login)
    peer.extension = person.extension
    return peer.register()


def test_calls_connect_and_end_from_both_sides_of_the_nat(office, internet, cloud):
    near = phone(office, cloud, "101", office.pbx.host.ip)
    far = phone(office, internet, "102", cloud.ip)
    proxies = [f"<sip:{name}@{far.address};lr>" for name in ("edge", "core")]
    for one, other, route in (far, near, []), (far, near, proxies), (near, far, []):
        for order in 1, -1:
            headers = [f"Record-Route: {proxy}" for proxy in route]
            caller = one.call(other.extension, headers=headers, quirks=Quirks(offers_late=True))
            legs = caller, other.gets_call()
            talk(*legs)
            assert caller.route[: len(route)] == route[::-1]
            hang_up(*legs[::order])
