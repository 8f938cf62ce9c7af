"""Emergency aliases inside the extension range of another PBX."""

from network.lab.emergency import Site


def test_an_alias_yields_to_the_range_of_another_pbx(kind, internet):
    with Site.open(kind, internet) as site:
        telco = site.trunk("ambulance", emergency=True, rules=[r"^\+"])
        other = site.trunk("102", rules=[r"^8\d{3}$"])
        site.change(site.office.id, country="GB")
        desk = site.phone("101")

        def reaches(peer, number):
            site.pbx.wait_until_applied()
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
