"""A handwritten emergency gateway is green only if it fails over in time and needs no DNS."""

import pytest

from network.lab.emergency import Site
from network.lab.pbx import Stock
from rig.waiting import wait_for

GATEWAY = """<gateway name="{0}">
  <param name="proxy" value="{1}"/>
  <param name="username" value="office"/>
  <param name="password" value="secret"/>
  <param name="register" value="false"/>
</gateway>"""


@pytest.fixture(scope="module")
def kind():
    return Stock


def test_each_flaw_is_named_with_its_remedy(kind, internet):
    with Site.open(kind, internet) as site:
        pbx = site.pbx
        for profile, server in ("internal", "never.test"), ("external", site.host.ip):
            name, file = f"own-{profile}", pbx.conf / f"sip_profiles/{profile}.xml"
            gateway = GATEWAY.format(name, server)
            file.write_text(file.read_text().replace("</gateways>", f"{gateway}\n</gateways>"))
            pbx.api(f"sofia profile {profile} rescan")
            wait_for("the switch has it", lambda name=name: name in pbx.api("sofia status"))
            pbx.set_emergency_gateway(name)
            finding, is_flawed = pbx.findings()["emergency calls"], profile == "internal"
            assert finding["verdict"] == ("advice" if is_flawed else "ok")
            for text in finding["detail"], pbx.fipple("status", check=False):
                assert ["timer-T1X64" in text, "DNS" in text] == [is_flawed] * 2, text
