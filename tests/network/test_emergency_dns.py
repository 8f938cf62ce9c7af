"""Emergency calls while DNS is silent. The first gateway has a name and wants a digest."""

import contextlib
import time
from pathlib import Path

import pytest

from network.lab.calls import call, connected, talk
from network.lab.emergency import FAILOVER_SECONDS, Site, rings
from rig.waiting import wait_for

# The lab's DNS records last for 30 seconds.
EXPIRED_SECONDS = 32

# FreeSWITCH offers its public address to any named server, and this proxy is on the LAN.
OWN_GATEWAY = """<include>
  <gateway name="{name}">
    <param name="proxy" value="never.test"/>
    <param name="outbound-proxy" value="{proxy}"/>
    <param name="register" value="false"/>
    <variables>
      <variable name="rtp_adv_audio_ip" value="$${{local_ip_v4}}"/>
    </variables>
  </gateway>
</include>
"""


@pytest.fixture(scope="module")
def site(kind, internet):
    with Site.open(kind, internet) as site:
        site.mobile = site.office.connect_carrier(internet)
        site.desk = site.office.phone(site.router, site.pbx.host.ip)
        site.backup = site.trunk("ambulance", emergency=True)
        site.caller = site.phone("101")
        wait_for("both have lifelines", lambda: site.pbx.api("sofia status").count("-lifeline") > 1)
        yield site


def reaches_the_carrier(site):
    call(site.desk, site.mobile, "911", seconds=5)
    assert not site.backup.received


def fails_over(site, internet):
    telco = next(host for host in internet.lab.hosts if host.name == "telco")
    with internet.unplugged(telco):
        caller = site.caller.call("911")
        site.reaches(caller, site.backup, within=FAILOVER_SECONDS)
    rings(caller)


@pytest.mark.parametrize("weight", [1, 0])
def test_a_name_with_several_addresses_takes_no_longer(site, internet, weight):
    internet.publish(f"""_sip._udp.sip.telco.test. 30 IN SRV 1 {weight} 5060 sip.telco.test.
        _sip._udp.sip.telco.test. 30 IN SRV 2 {weight} 5060 silent.telco.test.
        silent.telco.test. 30 IN A 198.51.100.1""")
    reaches_the_carrier(site)
    fails_over(site, internet)
    internet.publish("")
    reaches_the_carrier(site)


def test_the_carrier_is_reached_without_dns(site, internet):
    internet.sh(f"""nft 'table ip dns {{ chain queries {{
        type filter hook input priority 0; ip saddr {site.router.ip} udp dport 53 drop;
    }}; }}'""")
    time.sleep(EXPIRED_SECONDS)
    reaches_the_carrier(site)
    trace = (internet.lab.folder / "telco/log/freeswitch.log").read_text()
    assert "INVITE sip:911@sip.telco.test" in trace and "INVITE sip:911@203" not in trace


def test_the_next_gateway_rings_in_time(site, internet):
    fails_over(site, internet)


@contextlib.contextmanager
def own_gateway(site, name, proxy=""):
    """Meanwhile the office first tries a gateway from the operator's own XML."""
    folder = Path(site.pbx.api("global_getvar conf_dir"), "sip_profiles/external")
    (folder / f"{name}.xml").write_text(OWN_GATEWAY.format(name=name, proxy=proxy))
    site.pbx.api("sofia profile external rescan")
    assert name in site.pbx.api("sofia status")
    site.change(site.office.id, pvt_emergency_gateway=name)
    try:
        yield
    finally:
        site.change(site.office.id, pvt_emergency_gateway=None)


def test_a_name_that_was_never_resolved_is_skipped_in_time(site):
    with own_gateway(site, "unresolved"):
        began = time.monotonic()
        with connected(site.desk, "911", site.mobile):
            assert time.monotonic() - began < FAILOVER_SECONDS
            talk((site.desk, site.mobile), seconds=5)


def test_a_gateway_behind_an_outbound_proxy_needs_no_dns(site):
    with own_gateway(site, "proxied", site.backup.address):
        assert "911@never.test" in site.reaches(site.caller.call("911"), site.backup, 1).start


def test_an_ordinary_call_skips_such_a_name_in_time(site):
    first = site.trunk("customer", weight_cost=1)
    with own_gateway(site, "ordinary"):
        place = f"account.{site.office.id} {first.path.split('/')[1]}"
        site.pbx.fipple(f"""docs put {place} --merge '{{"pvt_gateways": ["ordinary"]}}'""")
        second = site.trunk("second mobile", weight_cost=2)
        site.reaches(site.caller.call("+13125550177"), second, within=FAILOVER_SECONDS)
    for trunk in first, second:
        site.office.rest("DELETE", trunk.path)


def test_the_same_holds_after_a_reboot_and_without_nodes(site, internet):
    copy = Path(site.pbx.api("global_getvar storage_dir"), f"fipple_phones.{site.office.id}.xml")
    wait_for("the last test's gateway is gone", lambda: "proxied" not in copy.read_text(), 70)
    site.pbx.power_off()
    site.pbx.power_on()
    site.kill_nodes()
    reaches_the_carrier(site)
    fails_over(site, internet)
