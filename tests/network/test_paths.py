"""Nodes without switches, on networks that keep them apart."""

import pytest

from network.lab.internet import Router
from network.lab.pbx import Managed, Pbx
from rig.waiting import eventually


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def cloud(internet):
    """Has IPv4 and IPv6."""
    node = Pbx(internet.host("cloud", 5))
    node.fipple("init --name cloud")
    node.host.start("node", "fipple node", root=False)
    eventually("it answers", lambda: member(node, "cloud")["state"])
    return node


def join(host, cloud, seed):
    node, token = Pbx(host), cloud.json("token create")["token"]
    flags = f"--name {host.name} --seed '{seed}:7400' --token {token}"
    host.start("node", f"fipple node {flags}", root=False)
    eventually(f"{host.name} has joined", lambda: member(node, "cloud")["state"] == "alive")
    return node


def member(node, name):
    members = node.rest("GET", "cluster/members")
    return next((one for one in members if one["name"] == name), {"state": None})


def test_an_ipv4_only_member_reaches_an_ipv6_only_one(internet, cloud):
    hosts = internet.host("four", 4), internet.host("six", 6)
    hosts[0].sh("ip -6 addr flush eth0")
    hosts[1].sh("ip -4 addr flush eth0")
    four = join(hosts[0], cloud, cloud.host.ip)
    six = join(hosts[1], cloud, f"[{cloud.host.ip6}]")
    relay = [member(cloud, "cloud")["id"]]
    for node, other in ((four, "six"), (six, "four")):
        eventually("it is relayed", lambda: member(node, other).get("via") == relay)  # noqa: B023
        node.fipple("records --csv")


def test_two_members_behind_one_nat_need_no_uplink(internet, cloud):
    router = Router(internet, "router", 10, "192.168.1")
    one = join(router.host("one", 10), cloud, cloud.host.ip)
    two = join(router.host("two", 11), cloud, cloud.host.ip)
    eventually("they meet", lambda: member(one, "two").get("round_trip_ms"))
    router.cut()
    eventually("the cloud is gone", lambda: member(one, "cloud")["state"] == "down")
    one.fipple("account create Office --realm office.example")
    eventually("the other has it", lambda: two.rest("GET", "accounts"))
    assert member(one, "two")["state"] == "alive"
