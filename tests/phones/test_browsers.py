"""The tests of tests/console that place calls on a real switch."""

import subprocess
from pathlib import Path

import pytest

from rig.installed import BROWSER, FIPPLE, SIMULATOR

pytestmark = [
    pytest.mark.freeswitch,
    pytest.mark.simulator,
    pytest.mark.needs(*BROWSER, "espeak-ng"),
]
TESTS = Path(__file__).parents[1]


def run_in_browser(capfd, name, *flags):
    test = ["bash", TESTS / "console/run", FIPPLE, SIMULATOR, name]
    # Captured output would hide that test's skips.
    with capfd.disabled():
        subprocess.run([TESTS / "rig/with-switch", *flags, FIPPLE, *test], check=True)


@pytest.mark.group("console")
def test_an_office_built_in_the_console_takes_calls(capfd):
    run_in_browser(capfd, "office")


@pytest.mark.group("console")
def test_less_common_features_built_in_the_console_take_calls(capfd):
    run_in_browser(capfd, "features")


@pytest.mark.group("console")
@pytest.mark.parametrize("name", ["practice", "law-firm", "support-desk"])
def test_an_ordinary_office_needs_no_json(capfd, name):
    run_in_browser(capfd, name)


@pytest.mark.group("browsers")
def test_the_web_phone_and_a_call_button(capfd):
    run_in_browser(capfd, "browser-phone", "--tls")


@pytest.mark.group("browsers")
@pytest.mark.parametrize("name", ["reception", "portal", "agent", "first-login", "reseller"])
def test_people_do_their_jobs_in_the_console(capfd, name):
    run_in_browser(capfd, name, "--tls")
