"""Signaling works, and audio does not."""

from faults.trial import dropping

PORTS = "16384-32768"


def test_the_machine_accepts_no_rtp(trial):
    trial.check(dropping(trial.pbx.host, "input", f"udp dport {PORTS}"), "no audio.*firewall")


def test_the_machine_lets_no_rtp_out(trial):
    trial.check(dropping(trial.pbx.host, "output", f"udp sport {PORTS}"), "audio.*firewall")


def test_the_router_lets_no_rtp_in(trial, site):
    trial.check(dropping(site, "forward", f"iif eth0 udp dport {PORTS}"), "no audio.*telco")


def test_the_router_lets_no_rtp_out(trial, site):
    trial.check(dropping(site, "forward", f"oif eth0 udp sport {PORTS}"), "no audio.*telco")


def test_rtp_is_lost_on_its_way_to_a_phone(trial):
    trial.check(dropping(trial.ada.host, "input", f"udp sport {PORTS}"), None)
