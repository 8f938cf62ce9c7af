"""A TLS tie line follows its TCP connection. Only the branch can connect: it is behind NAT."""

import contextlib
import re
import time
from types import SimpleNamespace

import pytest

from network.lab.calls import connected, talk
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from network.lab.ties import both_ways, wait_for_line
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


@contextlib.contextmanager
def tls_blocked(router, match=""):
    rule = f"chain uplink {{ type filter hook forward priority 0; tcp dport 5082 {match} drop; }}"
    router.sh(f"nft 'table inet block {{ {rule}; }}'")
    try:
        yield
    finally:
        router.sh("nft delete table inet block")


@contextlib.contextmanager
def only_busybox(host):
    """A switch that starts meanwhile has no bash. test_sites.py covers one that has."""
    host.sh("""mkdir tools; "$(command -v busybox)" --install -s tools
               for tool in setpriv fipple; do ln -sf "$(command -v $tool)" tools; done""")
    path = host.environment["PATH"]
    host.environment["PATH"] = f"{host.folder}/tools:{host.sh('dirname $(command -v freeswitch)')}"
    yield
    host.environment["PATH"] = path


@pytest.fixture(scope="module")
def sites(internet):
    router = Router(internet, "hq-router", 10, "192.168.1")
    office = Office(Managed(router.host("hq", 10)))
    router.forward(office.pbx.host, "7400, 5080, 16384-32768")
    remote = Router(internet, "branch-router", 20, "192.168.2")
    branch = Managed(remote.host("branch", 10))
    phones = office.phone(router, office.pbx.host.ip), office.person(remote)
    with only_busybox(branch.host):
        branch.join(office.pbx, "--role edge --zone branch", "--name branch")
    # As if it had had TLS with some other switch.
    branch.sh("echo 0123abcd >data/switch/storage/fipple_ties.proven")
    wait_for("the phone registers", lambda: phones[1].register(branch.host.ip) == 200, 60)
    wait_for_line(office.pbx, branch, "plain")
    return SimpleNamespace(router=router, hq=office.pbx, branch=branch, phones=phones)


def is_up(near, far):
    return f"{far.name} up" in near.api("lua fipple_ties.lua check")


def connection(sites, flags):
    return sites.branch.host.sh(f"ss -Htn {flags} dst {sites.router.ip}:5082")


def wait_for_renewal(sites):
    """Afterward, SIP would take ten seconds to notice a failure."""
    wait_for_line(sites.hq, sites.branch)

    def idle_ms():
        return int((re.findall(r"lastsnd:(\d+)", connection(sites, "-i")) or [0])[0])

    wait_for("the line is idle", lambda: idle_ms() > 7000, 60)
    wait_for("the branch registers", lambda: 500 < idle_ms() < 7000)


def test_a_port_that_opens_late_is_used_before_tcp_retries(sites):
    # TCP gets that far only if the closed port causes no restarts.
    backoff = r"timer:\(on,(1min|5\dsec)"
    wait_for("TCP waits a minute", lambda: re.search(backoff, connection(sites, "-o")), 160)
    sites.router.forward(sites.hq.host, "5082", "tcp")
    wait_for("the line is encrypted", lambda: is_up(sites.branch, sites.hq), 45)
    both_ways(*sites.phones)


def test_both_ends_notice_a_short_cut_and_a_call_outlasts_it(sites):
    callee, caller = sites.phones
    wait_for_renewal(sites)
    with connected(caller, callee.extension, callee):
        with tls_blocked(sites.router):
            time.sleep(16.5)
            assert not is_up(sites.hq, sites.branch)
            assert not is_up(sites.branch, sites.hq)
        wait_for_line(sites.hq, sites.branch)
        talk(sites.phones, seconds=5)


def test_a_line_is_down_once_its_outbound_connection_has_closed(sites):
    wait_for_renewal(sites)
    with tls_blocked(sites.router, "tcp flags == syn"):
        sites.hq.api("sofia profile fipple_ties restart")
        wait_for("it closes", lambda: "ESTAB" not in connection(sites, ""))
        # The script reads the TCP table once a second.
        time.sleep(1)
        assert not is_up(sites.branch, sites.hq)
    wait_for_line(sites.hq, sites.branch)
    both_ways(*sites.phones)
