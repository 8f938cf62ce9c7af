"""Numbers as people dial them by habit. Phones send a # as %23."""

from network.lab.emergency import Site
from rig.waiting import wait_for


def test_habits_connect_and_emergency_aliases_need_no_node(kind, internet):
    with Site.open(kind, internet) as site:
        trunk = site.trunk("ambulance")
        site.change(site.office.id, country="GB", pvt_emergency_gateway=trunk.gateway)
        site.pbx.fipple(
            "emergency address Office --street '1 High St' --city London --callback +442079460100"
        )
        desk = site.phone("101")
        assert "sip:999@" in site.reaches(desk.call("0999"), trunk).start
        wait_for("the call raises an alert", lambda: site.office.rest("GET", "emergency_calls"))
        assert "1 High St" in site.pbx.fipple(f"route Office {desk.extension} 0999")

        colleague = site.phone("102", flags="--extension 9112")
        for dialed in "14102079460123", "%2331%2302079460123%23":
            invite = site.reaches(desk.call(dialed), trunk)
            assert "442079460123@" in invite.start and invite.all("Privacy") == ["id"]
        for dialed in "9112", "9112%23":
            site.reaches(desk.call(dialed), colleague)

        site.kill_nodes()
        for dialed in "9999", "141999", "999%23", "+44999":
            assert "sip:999@" in site.reaches(desk.call(dialed), trunk).start
        assert "sip:18000@" in site.reaches(desk.call("18000"), trunk).start
