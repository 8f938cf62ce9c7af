"""The machine's firewall blocks a SIP port."""

import pytest

from faults.trial import dropping


@pytest.mark.parametrize(("hook", "end"), [("input", "dport"), ("output", "sport")])
@pytest.mark.parametrize(("port", "cause"), [(5060, "phones.*5060"), (5080, "telco.*firewall")])
def test_a_sip_port_is_blocked(trial, port, cause, hook, end):
    trial.check(dropping(trial.pbx.host, hook, f"udp {end} {port}"), cause)
