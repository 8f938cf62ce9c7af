"""Numbers as people dial them by habit. Phones send a # as %23."""

import time

from lab.emergency import SETTLE_SECONDS, Site
from waiting import wait_for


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


def test_an_alias_yields_to_the_range_of_another_pbx(kind, internet):
    with Site.open(kind, internet) as site:
        telco = site.trunk("ambulance", emergency=True, rules=[r"^\+"])
        other = site.trunk("102", rules=[r"^8\d{3}$"])
        site.change(site.office.id, country="GB")
        desk = site.phone("101")

        def reaches(peer, number):
            time.sleep(SETTLE_SECONDS)
            assert f"sip:{number}@" in site.reaches(desk.call("9999"), peer, within=10).start
            assert peer.name in site.pbx.fipple(f"route Office {desk.extension} 9999")

        reaches(telco, "999")
        site.office.rest("PATCH", other.path, {"rules": [r"^9\d{3}$"]})
        reaches(other, "9999")
        assert "sip:911@" in site.reaches(desk.call("9911"), telco, within=10).start
        assert r"9911 in ^9\d{3}$" in site.pbx.fipple("status", check=False)
        site.office.rest("PATCH", other.path, {"rules": []})
        reaches(telco, "999")
        route = {"patterns": [r"^9\d{3}$"], "flow": {"module": "resources", "data": {}}}
        made = site.office.rest("PUT", "callflows", route)
        reaches(other, "9999")
        site.office.rest("DELETE", f"callflows/{made['id']}")
        reaches(telco, "999")
