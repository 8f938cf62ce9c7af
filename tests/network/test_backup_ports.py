"""A backup switch is `ok` only while SIP and RTP reach it."""

import shutil

import pytest

from network.lab import notices
from network.lab.emergency import Carrier, Site
from network.lab.firewall import BLOCKS, blocking
from network.lab.pbx import Managed
from network.lab.what_if import doubts, predicts
from rig.installed import PREVIOUS


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def site(kind, internet):
    with Site.open(kind, internet) as site:
        # Without pings, its state says nothing about the backup.
        site.telco = site.trunk("mobile", {"ping": False})
        site.pbx.set_emergency_gateway("mobile")
        site.backup = Managed(site.router.host("backup", 6)).join(site.pbx, flags="--name backup")
        site.phone("101")
        site.pbx.fipple("account switches Office --phones-updated")
        yield site
        assert not site.telco.received, "nothing dials out by itself"


def is_green(site):
    predicts(site.pbx, site.pbx.name, phones="ok", emergency="ok")


@pytest.mark.parametrize("block", BLOCKS)
def test_what_if_names_the_blocked_port(site, block):
    is_green(site)
    with blocking(site.backup, block) as port:
        for asked in (site.pbx, site.backup):
            doubts(asked, site.pbx.name, f"{site.backup.host.ip} on {port}")


def test_a_notice_names_it_too(site):
    is_green(site)
    notices.cleared(site.pbx, "port_blocked")
    with blocking(site.backup, "sip-in") as port:
        title = notices.raised(site.pbx, "port_blocked")["title"]
        assert port in title and "machine backup" in title
    notices.cleared(site.pbx, "port_blocked")


def test_a_site_may_close_tcp_everywhere(site):
    with blocking(site.backup, "tcp-in") as port:
        doubts(site.pbx, site.pbx.name, port)
        with blocking(site.pbx, "tcp-in"):
            is_green(site)


def test_a_failing_probe_counts_although_the_ports_are_open(site):
    path = "probes/probe-switches"
    site.pbx.rest("PATCH", path, {"limits": {"delay_ms": 1, "ring_ms": 1}})
    doubts(site.pbx, site.pbx.name, "Test calls with switch backup fail", seconds=180)
    site.pbx.rest("PATCH", path, {"enabled": False, "limits": {"delay_ms": 1500, "ring_ms": 9999}})
    is_green(site)


def test_a_backup_that_cannot_reach_the_carrier_is_unknown(site, internet):
    site.peers.append(Carrier("ambulance", internet.host("telco", 50), "telco.test"))
    trunk = site.tenants_trunk("sip.telco.test")
    site.backup.set_emergency_gateway("sip.telco.test")
    is_green(site)
    route = f"blackhole {site.peers[-1].host}"
    site.backup.host.sh(f"ip route add {route}")
    doubts(site.pbx, site.pbx.name, "no OPTIONS", topics=("trunks", "emergency"), seconds=120)
    site.backup.host.sh(f"ip route delete {route}")
    is_green(site)
    site.backup.set_emergency_gateway("mobile")
    site.office.rest("DELETE", trunk)


@pytest.mark.previous
def test_an_older_backup_needs_a_probe_and_older_commands_read_the_answer(site):
    first, old = site.pbx, site.backup
    first.rest("PATCH", "probes/probe-switches", {"enabled": False})
    old.fipple("down")
    shutil.copy(PREVIOUS, old.host.folder / "fipple")
    old.host.environment["PATH"] = f"{old.host.folder}:{old.host.environment['PATH']}"
    old.power_on()
    doubts(first, first.name, "have not been tested")
    assert "have not been tested" in first.sh(
        f"{old.host.folder}/fipple status --machine {first.name}"
    )
    first.rest("PATCH", "probes/probe-switches", {"enabled": True, "limits": {"lost_percent": 50}})
    is_green(site)
    with blocking(old, "sip-in") as port:
        doubts(first, first.name, port)
        doubts(old, first.name, "SIP port")
