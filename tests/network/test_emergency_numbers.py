"""A country's emergency numbers go out, unless an older extension has one."""

from network.lab import notices
from network.lab.emergency import Site


def test_an_older_extension_rings_until_it_is_renumbered(kind, internet):
    with Site.open(kind, internet) as site:
        trunk = site.trunk("ambulance")
        desk, colleague = site.phone("101"), site.phone("102", flags="--extension 105")
        # In Peru, 105 is the police and 116 the fire department.
        site.change(site.office.id, country="PE", pvt_emergency_gateway=trunk.gateway)
        for number in "116", "911", "112", "999", "000":
            assert f"sip:{number}@" in site.reaches(desk.call(number), trunk).start
        site.reaches(desk.call("105"), colleague)
        assert "105" in notices.raised(site.pbx, "emergency_extensions")["remedy"]

        person = next(it for it in site.office.rest("GET", "people") if it["extension"] == "105")
        site.office.rest("PATCH", f"people/{person['id']}", {"extension": "205"})
        site.pbx.wait_until_applied()
        assert "sip:105@" in site.reaches(desk.call("105"), trunk).start
