"""The tests of tests/console that place calls on a real switch."""

import subprocess
from pathlib import Path

import pytest

from rig import FIPPLE

HERE = Path(__file__).parent


def run_in_browser(capfd, name, *flags):
    test = ["bash", HERE.parent / "console/run", FIPPLE, FIPPLE.with_name("fipple-sim"), name]
    # Captured output would hide that test's skips.
    with capfd.disabled():
        subprocess.run([HERE / "with-switch", *flags, FIPPLE, *test], check=True)


@pytest.mark.group("console")
def test_an_office_built_in_the_console_takes_calls(capfd):
    run_in_browser(capfd, "office")


@pytest.mark.group("browsers")
def test_the_web_phone_and_a_call_button(capfd):
    run_in_browser(capfd, "browser-phone", "--tls")


@pytest.mark.group("browsers")
@pytest.mark.parametrize("name", ["reception", "first-login", "reseller"])
def test_people_do_their_jobs_in_the_console(capfd, name):
    run_in_browser(capfd, name, "--tls")
