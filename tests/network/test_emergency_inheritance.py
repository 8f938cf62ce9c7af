"""A second machine joins before the first one has an emergency gateway, and outlives it."""

from network.lab.calls import call
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for


def test_the_gateway_is_inherited_and_kept(kind, internet):
    router = Router(internet, "router", 30, "192.168.10")
    office = Office(first := kind(router.host("first", 5)))
    founder = first.json("members")[0]["name"]
    second = Managed(router.host("second", 6)).join(first, flags="--name second")
    mobile, desk = office.connect_carrier(internet), office.phone(router, second.host.ip)
    ask = "global_getvar fipple_emergency_gateway"
    wait_for("it inherits the gateway", lambda: second.api(ask) == first.api(ask))
    wait_for("it stands by", lambda: "standby" in second.fipple("carriers"))
    call(desk, mobile, "911", seconds=5)

    first.power_off()
    wait_for("the first machine is down", lambda: "down" in second.fipple("members"))
    second.fipple(f"members remove {founder}")
    wait_for("it registers", lambda: "registered" in second.fipple("carriers"), 60)
    call(mobile, desk, desk.did, seconds=5)
    call(desk, mobile, "911", seconds=5)
