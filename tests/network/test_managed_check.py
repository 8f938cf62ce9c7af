"""`switch install` and `switch check` leave the files of `fipple up` alone."""

import pytest

from network.lab.pbx import Managed


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def pbx(internet):
    pbx = Managed(internet.host("pbx", 10))
    pbx.install()
    return pbx


def test_install_refuses_its_folders(pbx):
    conf, scripts = (pbx.api(f"global_getvar {name}_dir") for name in ("conf", "script"))
    both = f"--conf {conf} --scripts {scripts}"
    for flags in [
        "",
        both,
        f"{both} --remove",
        f"--scripts {scripts}",
        f"--dialplan {conf}/dialplan",
    ]:
        assert "fipple switch set" in pbx.sh(f"! fipple switch install {flags}"), flags


def test_the_check_advises_commands_instead_of_xml(pbx):
    pbx.api("unload mod_fifo")
    findings = pbx.findings()
    problems = {subject for subject, one in findings.items() if one["verdict"] != "ok"}
    assert problems - {"version"} == {"mod_fifo", "emergency calls"}
    assert findings["emergency calls"]["mend"][-1].startswith("fipple switch set")
    for line in (line for one in findings.values() for line in one["mend"]):
        assert line.startswith(("fipple ", "apt ")) and "switch install" not in line
