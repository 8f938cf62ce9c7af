"""What `switch install` and `switch check` do on a switch that its operator manages."""

import pytest

from network.lab import freeswitch
from network.lab.internet import Router
from network.lab.pbx import Stock
from rig.script_errors import DELIBERATE
from rig.stock_switch import stock_configuration


@pytest.fixture(scope="module")
def kind():
    return Stock


@pytest.fixture(scope="module")
def router(internet):
    return Router(internet, "router", 30, "192.168.10")


@pytest.fixture(scope="module")
def pbx(router):
    """Installed while the uplink is down."""
    pbx = Stock(router.host("pbx", 5))
    router.cut()
    assert "no public address" in pbx.install()
    router.heal()
    return pbx


def files(folder):
    paths = (path for path in folder.rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in paths}


def edit(path, old, new):
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


def follow_advice(pbx, subject):
    pbx.sh(pbx.findings()[subject]["mend"][0])
    pbx.power_off()
    pbx.power_on()
    assert pbx.findings()[subject]["verdict"] == "ok"


def test_the_check_names_a_missing_or_outdated_public_address(pbx, router):
    follow_advice(pbx, "public address")
    router.renumber(31)
    finding = pbx.findings()["public address"]
    assert finding["verdict"] == "missing" and router.ip in finding["detail"]
    follow_advice(pbx, "public address")


def test_the_check_names_scripts_that_fail_only_in_a_call(pbx):
    broken = f"function() error('{DELIBERATE}') end"
    edit(pbx.host.folder / "scripts/fipple_step.lua", "table.unpack or unpack", broken)
    findings = pbx.findings()
    assert (findings["fence"]["verdict"], findings["steps"]["verdict"]) == ("ok", "missing")
    follow_advice(pbx, "steps")


def test_the_check_names_open_samples_and_ports(pbx):
    assert "samples" not in pbx.findings()
    assert "ws-binding" in pbx.findings()["open ports"]["mend"][0]
    pbx.sh("for saved in conf/di*/*/*.before-fipple; do cp $saved ${saved%.*}; done")
    pbx.fipple("switch install")
    pbx.api("reloadxml")
    assert len(pbx.findings()["samples"]["mend"]) == 4


def test_remove_restores_everything_but_the_sample_password(pbx):
    pbx.sh("for saved in conf/di*/*/*.before-fipple; do rm -f ${saved%.*}; done")
    password = pbx.api("global_getvar default_password")
    pbx.fipple("switch install --remove")
    edit(pbx.conf / "vars.xml", password, "1234")
    (pbx.conf / "vars.xml.before-fipple").unlink()
    now, stock = files(pbx.conf), files(stock_configuration(freeswitch.BINARY))
    changed = [name for name in now | stock if now.get(name) != stock.get(name)]
    assert changed == ["autoload_configs/event_socket.conf.xml"], "only the operator edited it"


def test_what_the_operator_has_changed_survives(pbx):
    edit(pbx.conf / "vars.xml", "stun:stun.freeswitch.org", "host:pbx.test")
    edit(pbx.conf / "vars.xml", "default_password=1234", "default_password=in-use")
    edit(pbx.conf / "directory/default/default.xml", "</include>", '<user id="7"/>\n</include>')
    own = ["vars.xml", "directory/default/default.xml", "dialplan/public.xml"]
    before = files(pbx.conf)
    assert "without internet" in pbx.fipple("switch install")
    assert all((pbx.conf / name).read_bytes() == before[name] for name in own)

    override = '<param name="ping-mean-interval" value="7"/>\n</settings>'
    edit(pbx.conf / "sip_profiles/internal.xml", "</settings>", override)
    before = files(pbx.conf)
    pbx.fipple("switch install")
    assert files(pbx.conf) == before
