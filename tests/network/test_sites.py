"""Headquarters and a branch are one phone system, 80 ms apart and with 1 % loss.

Both are behind NAT. Only headquarters has forwarded ports, and the trunk.
"""

import re
from types import SimpleNamespace

import pytest

from network.lab import notices
from network.lab.calls import call, connected, dialing, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.ties import wait_for_line
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def hq(internet):
    router = Router(internet, "hq-router", 10, "192.168.1")
    office = Office(Managed(router.host("hq", 10)))
    router.forward(office.pbx.host, "7400, 5080, 16384-32768")
    mobile = office.connect_carrier(internet)
    [trunk] = office.rest("GET", "resources")
    office.rest(
        "PATCH", f"resources/{trunk['id']}", {"switches": [office.pbx.name], "emergency": True}
    )
    room = office.rest("PUT", "conferences", {"name": "Team", "member": {"join_muted": False}})
    queue = office.rest("PUT", "queues", {"name": "Support"})["id"]
    for number, module, named in [("500", "conference", room["id"]), ("600", "acdc_member", queue)]:
        flow = {"module": module, "data": {"id": named}}
        office.rest("PUT", "callflows", {"numbers": [number], "flow": flow})
    phone = office.phone(router, office.pbx.host.ip)
    return SimpleNamespace(
        router=router, office=office, pbx=office.pbx, phone=phone, mobile=mobile, queue=queue
    )


@pytest.fixture(scope="module")
def branch(internet, hq):
    router = Router(internet, "branch-router", 20, "192.168.2")
    internet.impair(router, 80, 0.01)
    phone, secure = hq.office.person(router), hq.office.person(router)
    media = {"encryption": {"enforce_security": True}}
    hq.office.rest("PATCH", f"devices/{secure.login['id']}", {"media": media})
    token = "--role edge --zone branch"
    pbx = Managed(router.host("branch", 10)).join(hq.pbx, token, "--name branch")
    wait_for("the phone registers", lambda: phone.register(pbx.host.ip) == 200, 60)
    secure.start(pbx.host.ip, mediaenc="srtp-mand")
    return SimpleNamespace(router=router, pbx=pbx, phone=phone, secure=secure)


def legs_between(pbx):
    """The SIP profile and the SRTP suite of each leg to the other switch."""
    rows = [row for row in pbx.api("show channels as delim |").splitlines() if "|ACTIVE|" in row]
    legs = re.findall(r"(?m)^([\w-]{36})\|.*?\|sofia/(external|fipple_ties)/", "\n".join(rows))
    return [(kind, pbx.api(f"uuid_getvar {leg} rtp_has_crypto").strip()) for leg, kind in legs]


def test_a_line_without_tls_works_and_raises_a_notice(hq, branch):
    wait_for_line(hq.pbx, branch.pbx, "plain")
    call(hq.phone, branch.phone, seconds=5)
    assert "TCP port 5082" in notices.raised(hq.pbx, "tie_plain")["remedy"]
    hq.router.forward(hq.pbx.host, "5082", "tcp")
    wait_for_line(hq.pbx, branch.pbx)
    notices.cleared(hq.pbx, "tie_")


def test_calls_are_encrypted_both_ways(hq, branch):
    for caller, callee in [(hq.phone, branch.secure), (branch.phone, hq.phone)]:
        with connected(caller, callee.extension, callee):
            # The answer is still on its way when the callee has it.
            legs = wait_for("headquarters has the answer", lambda: legs_between(hq.pbx), 10)
            assert legs == [("fipple_ties", "AES_CM_128_HMAC_SHA1_80")]
            talk((caller, callee), seconds=10)
        with connected(caller, callee.extension, callee):
            caller.do("hangup")
            wait_for("the caller's BYE arrives", callee.is_idle, 10)


@pytest.mark.parametrize("number", ["3125550177", "911"])
def test_the_branch_uses_the_trunk_of_headquarters(hq, branch, number):
    call(branch.phone, hq.mobile, number, seconds=10)


def confer(*phones, seconds=10):
    with dialing(phones[0], "500"), dialing(phones[1], "500") as hear:
        hear(phones[0])
        talk(phones, seconds=seconds)


def test_both_sites_meet_in_one_conference(hq, branch):
    confer(hq.phone, branch.phone)


def test_a_queue_rings_an_agent_at_the_branch(hq, branch):
    user = hq.office.rest("GET", f"devices/{branch.secure.login['id']}")["owner_id"]
    hq.office.rest("POST", f"queues/{hq.queue}/roster", [user])
    hq.office.rest("POST", f"agents/{user}/status", {"status": "login"})
    hq.pbx.wait_until_applied()
    for caller in (hq.phone, branch.phone):
        call(caller, branch.secure, "600", seconds=5)
    wait_for(
        "the report has both calls",
        lambda: [it["answered"] for it in hq.office.rest("GET", "queues/report")["agents"]] == [2],
        60,
    )


def test_the_other_site_retrieves_a_parked_call(hq, branch):
    with dialing(branch.phone, "*31"):
        wait_for("it is parked at home", lambda: "<extension" in hq.pbx.api("valet_info"))
        with dialing(hq.phone, "*31") as hear:
            hear(branch.phone)


def test_a_branch_that_is_cut_off_serves_itself_also_after_a_restart(hq, branch):
    with dialing(branch.phone, "500"), dialing(branch.secure, "500") as hear:
        hear(branch.phone)
        branch.router.cut()
        wait_for("both have moved", lambda: "2 members" in branch.pbx.api("conference list"), 20)
        talk((branch.phone, branch.secure), seconds=5)
    branch.pbx.power_off()
    branch.pbx.power_on()
    branch.phone.start(branch.pbx.host.ip)
    branch.secure.start(branch.pbx.host.ip, mediaenc="srtp-mand")
    call(branch.phone, branch.secure, seconds=5)
    with dialing(branch.phone, "600") as hear:
        hear(branch.secure)


def test_it_uses_the_home_switch_again_when_the_uplink_is_back(hq, branch):
    branch.router.heal()
    wait_for_line(hq.pbx, branch.pbx)
    call(branch.phone, hq.phone, seconds=5)
    confer(branch.phone, hq.phone, seconds=5)


def test_blocking_tls_gains_nothing_and_stops_no_emergency_call(hq, branch):
    block = "chain uplink { type filter hook forward priority 0; tcp dport 5082 drop; }"
    hq.router.sh(f"nft 'table inet block {{ {block}; }}'")
    wait_for_line(hq.pbx, branch.pbx, "down")
    call(branch.phone, hq.mobile, "911", seconds=5)
    hq.router.sh("nft delete table inet block")
    wait_for_line(hq.pbx, branch.pbx)
