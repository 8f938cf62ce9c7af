"""A suspended account keeps its emergency calls and no others, even without a node."""

from network.lab.emergency import Site
from rig.waiting import wait_for


def test_a_phone_reaches_its_own_gateway_with_all_nodes_dead(kind, internet):
    with Site.open(kind, internet) as site:
        trunk, desk, colleague = site.trunk("ambulance"), site.phone("101"), site.phone("102")
        own = f'{{"pvt_emergency_gateway": "{trunk.gateway}"}}'
        for device in site.office.rest("GET", "devices"):
            site.pbx.fipple(f"docs put account.{site.office.id} {device['id']} --merge '{own}'")
        site.change(site.office.id, enabled=False)

        def refusal(number):
            call = desk.call(number)
            wait_for(f"{number} is refused", lambda: (call.status or 0) >= 400, 8)
            return call.status

        assert refusal(colleague.extension) == 403
        site.reaches(desk.call("911"), trunk, within=10)
        site.kill_nodes()
        for number in "911", "911%23":
            assert "sip:911@" in site.reaches(desk.call(number), trunk, within=10).start
        assert [refusal(colleague.extension), refusal("+13125559999")] == [403, 403]
