"""A real Prometheus sees what fipple knows, and one outage raises one notice.

It scrapes headquarters and a node in the cloud. The branch is behind NAT, so its target never
answers.
"""

import contextlib
import re
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from network.lab.emergency import Carrier, Site
from network.lab.hosts import Host
from network.lab.internet import Internet, Router
from network.lab.pbx import Managed, Pbx
from network.lab.prometheus import Prometheus
from network.lab.ties import wait_for_line
from rig.peer import Peer
from rig.waiting import wait_for

pytestmark = pytest.mark.needs("prometheus")

# FreeSWITCH's pings, the notice, a sample, a scrape and the rule's delay, one after the other.
ALERT_SECONDS = 300

# Longer than a notice takes once its cause can be found.
NOTICE_SECONDS = 100

# What the office has not set up, and the test machine's own load, disk and prompts.
UNRELATED = ("backup", "disk", "emergency_unalerted", "switch_busy", "switch_overloaded")
UNRELATED += ("switch_prompts",)
UNRELATED_ALERTS = ("FippleBackupProblem", "FippleCommandsSlow")


@dataclass
class Branch:
    router: Router
    pbx: Managed


@dataclass
class Company:
    hq: Site
    telco: Carrier
    desk: Peer
    shop: Branch
    prometheus: Prometheus


@pytest.fixture(scope="module")
def kind() -> type[Pbx]:
    return Managed


def start_node(host: Host, seed: Pbx, token_flags: str, flags: str = "") -> Pbx:
    """Starts a node without a switch."""
    node = Pbx(host)
    line = node.join_line(seed, token_flags, "node")
    host.start("node", f"{line} --name {host.name} {flags}", root=False)
    alive = re.compile(rf"(?m)^.*\b{host.name}\b.* alive ")
    wait_for(f"{host.name} joins", lambda: alive.search(seed.fipple("members")), 60)
    return node


def open_branch(internet: Internet, hq: Site) -> Branch:
    """A branch with a phone, whose emergency calls use a trunk that only the branch has."""
    router = Router(internet, "shop-router", 20, "192.168.20")
    pbx = Managed(router.host("shop", 10)).join(hq.pbx, "--role edge --zone shop", "--name shop")
    lan = router.host("shop-peers", 20)
    login = hq.pbx.json("person add Office Till")["phone"]
    with lan.inside():
        trunk = Peer("mobile", "local", lan.ip, (pbx.host.ip, 5080))
        secrets = {"realm": login["realm"], "password": login["password"]}
        phone = Peer("103", login["username"], lan.ip, (pbx.host.ip, 5060), **secrets)
    hq.peers += [trunk, phone]
    hq.pbx.fipple(f"carrier add Office local --server {trunk.address} --switch shop")
    gateway = next(one["gateway"] for one in hq.pbx.json("carriers") if one["carrier"] == "local")
    pbx.set_emergency_gateway(gateway)
    own = f'{{"pvt_emergency_gateway": "{gateway}"}}'
    hq.pbx.fipple(f"docs put account.{hq.office.id} {login['id']} --merge '{own}'")
    hq.pbx.wait_until_applied()
    phone.register()
    wait_for_line(hq.pbx, pbx)
    return Branch(router, pbx)


@pytest.fixture(scope="module")
def lab(kind: type[Pbx], internet: Internet) -> Iterator[Company]:
    with Site.open(kind, internet) as hq:
        hq.router.forward(hq.pbx.host, "7400, 5080, 16384-32768")
        hq.router.forward(hq.pbx.host, "5082", "tcp")
        telco = Carrier("mobile", internet.host("telco", 50), "telco.test")
        hq.peers.append(telco)
        hq.office.rest("PATCH", hq.tenants_trunk("sip.telco.test"), {"switches": [hq.pbx.name]})
        outside = {"numbers": ["no_match"], "flow": {"module": "resources"}}
        hq.office.rest("PUT", "callflows", outside)
        desk = hq.phone("101", flags="--number +13125550101")
        hq.phone("102")
        hq.change(hq.office.id, caller_id={"external": {"number": "+13125550101"}})
        shop = open_branch(internet, hq)
        cloud = internet.host("cloud", 40)
        start_node(cloud, hq.pbx, "", f"--api {cloud.ip}:8000")
        targets = ["127.0.0.1:8000", f"{cloud.ip}:8000", f"{shop.router.ip}:8000"]
        prometheus = Prometheus(hq.pbx.host, targets)
        yield Company(hq, telco, desk, shop, prometheus)


def notices(lab: Company) -> list[dict[str, Any]]:
    listed = lab.hq.pbx.rest("GET", "notices")
    return [notice for notice in listed if not notice["key"].startswith(UNRELATED)]


def keys(lab: Company) -> list[str]:
    return [notice["key"] for notice in notices(lab)]


def alerts(lab: Company) -> list[tuple[str, str, str]]:
    """The name, severity and subject of each firing alert."""
    found = []
    for labels, _ in lab.prometheus.query('ALERTS{alertstate="firing"}'):
        name = labels["alertname"]
        subject = next(filter(None, map(labels.get, ["key", "trunk", "path", "switch"])), "")
        if name not in UNRELATED_ALERTS and not subject.startswith(UNRELATED):
            found.append((name, labels["severity"], subject))
    return sorted(found)


def becomes(read: Callable[[], object], expected: object, seconds: int = ALERT_SECONDS) -> None:
    with contextlib.suppress(AssertionError):
        wait_for("it is as expected", lambda: read() == expected, seconds, 3)
    assert read() == expected


def stays(check: Callable[[], None], seconds: int) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        check()
        time.sleep(3)


def path_is(lab: Company, state: str) -> bool:
    return [path["state"] for path in lab.hq.pbx.rest("GET", "probes")[0]["paths"]] == [state]


def test_a_healthy_branch_that_cannot_be_scraped_has_metrics_and_no_alert(lab: Company) -> None:
    prometheus, hq = lab.prometheus, lab.hq.pbx.name
    becomes(lambda: prometheus.by("switch", "fipple_phones_registered"), {hq: 2, "shop": 1}, 60)
    assert prometheus.by("switch", "fipple_phones_unreachable") == {hq: 0, "shop": 0}
    trunks = {"sip.telco.test (Office)": 1, "local (Office)": 1}
    assert prometheus.by("trunk", "fipple_trunk_up") == trunks
    becomes(lambda: keys(lab), [])
    becomes(lambda: alerts(lab), [])

    def is_quiet() -> None:
        assert not alerts(lab)

    stays(is_quiet, NOTICE_SECONDS)
    assert sorted(prometheus.by("instance", "up").values()) == [0, 1, 1]
    assert prometheus.by("switch", "fipple_switch_attached")["shop"] == 0
    assert prometheus.by("switch", "fipple_switch_controlled") == {hq: 1, "shop": 1}
    assert len(prometheus.by("instance", 'fipple_trunk_up{switch="shop"}')) == 2


def test_a_dead_trunk_fires_alerts_until_it_is_back(lab: Company) -> None:
    lab.telco.has_power = False
    try:
        critical = ("FippleNotice", "critical", "emergency_calls")
        named = ("FippleTrunkDown", "warning", "sip.telco.test (Office)")
        becomes(lambda: alerts(lab), [critical, named])
        assert keys(lab) == ["emergency_calls"]
        down = lab.prometheus.by("switch", 'fipple_trunks{state="down"}')
        assert down == {lab.hq.pbx.name: 1, "shop": 0}
        assert len(lab.prometheus.by("instance", 'fipple_notice{kind="emergency_calls"}')) == 2
    finally:
        lab.telco.has_power = True
    becomes(lambda: alerts(lab), [])
    lab.hq.reaches(lab.desk.call("911"), lab.telco, within=10)


def test_a_silent_phone_has_a_metric_and_is_left_to_its_admins(lab: Company) -> None:
    prometheus, office = lab.prometheus, lab.hq.office
    devices = office.rest("GET", "devices")
    [device] = [one["id"] for one in devices if one["username"] == lab.desk.user]
    lab.desk.has_power = False
    try:
        becomes(lambda: prometheus.by("device", "fipple_phone_unreachable"), {device: 1})
        assert prometheus.by("switch", "fipple_phones_unreachable")[lab.hq.pbx.name] == 1
        notice = 'fipple_notice{kind="phones_unreachable"}'
        becomes(lambda: prometheus.by("account", notice), {office.id: 1})
        assert not alerts(lab)
    finally:
        lab.desk.has_power = True
    lab.desk.register()
    becomes(lambda: (keys(lab), prometheus.query("fipple_phone_unreachable")), ([], []))


def test_an_offline_branch_raises_one_notice_and_none_when_it_returns(lab: Company) -> None:
    def has_no_other() -> None:
        assert set(keys(lab)) <= {"switch_down/shop"}

    lab.shop.router.cut()
    try:
        wait_for("its probe fails", lambda: has_no_other() or path_is(lab, "down"), 240, 3)
        stays(has_no_other, NOTICE_SECONDS)
        assert keys(lab) == ["switch_down/shop"]
        assert alerts(lab) == [("FippleSwitchUnattended", "critical", "shop")]
        assert "shop" not in lab.prometheus.by("switch", "fipple_trunks")
        for_admins = [notice["key"] for notice in lab.hq.office.rest("GET", "notices")]
        assert f"branch_down/shop/{lab.hq.office.id}" in for_admins
    finally:
        lab.shop.router.heal()
    wait_for("its probe recovers", lambda: has_no_other() or path_is(lab, "up"), 300, 3)
    becomes(lambda: (keys(lab), alerts(lab)), ([], []), 60)


def test_a_lossy_link_raises_a_warning_whose_remedy_works(lab: Company) -> None:
    # Enough to exceed the default limit in nearly every call, while people can still talk.
    rtp = "udp sport 16384-32768 udp dport 16384-32768 numgen inc mod 16 == 0 drop;"
    rules = f"type filter hook input priority 0; {rtp}"
    hosts = [lab.hq.pbx.host, lab.shop.pbx.host]
    for host in hosts:
        host.sh(f"nft 'table inet loss {{ chain packets {{ {rules} }}; }}'")
    try:
        path = "~".join(sorted([lab.hq.pbx.name, "shop"]))
        becomes(lambda: alerts(lab), [("FipplePathDown", "warning", path)], 420)
        [notice] = notices(lab)
        assert "of the audio is lost" in notice["title"]
        lab.hq.pbx.sh(re.search("`(fipple .*--lost-percent.*)`", notice["remedy"])[1])
        becomes(lambda: keys(lab), [])
    finally:
        for host in hosts:
            host.sh("nft delete table inet loss")


def test_a_site_with_two_nodes_raises_one_notice_and_so_do_all_sites(
    lab: Company, internet: Internet
) -> None:
    start_node(lab.shop.router.host("backroom", 11), lab.hq.pbx, "--role edge --zone shop")
    mill = start_node(internet.host("mill", 41), lab.hq.pbx, "--role edge --zone mill")
    lab.shop.router.cut()
    becomes(lambda: alerts(lab), [("FippleNotice", "critical", "site_down/shop")])
    [notice] = notices(lab)
    assert notice["title"].endswith("no answer from backroom, shop")
    mill.power_off()
    becomes(lambda: keys(lab), ["site_isolated/default"])
