"""The timeline says which steps a call has skipped, and what was wrong with a pivot."""

import hashlib
import json

import pytest

from calls.applications import Applications
from rig.hearing import talk
from rig.rest import Rest, envelope
from rig.tenant import step, texts

NODES = ["a"]
BEEP = "tone_stream://%(200,0,440)"


@pytest.fixture
def server():
    return Applications()


@pytest.fixture
def office(tenant, server):
    office = tenant()
    office.cluster.run("account", "allow", office.id, server.address)
    return office


def timeline(office, flow, reaches=None):
    """Calls these steps from 101."""
    call = office.call("101", office.flow(flow))
    if reaches:
        talk(call, office.phones[reaches].gets_call())
        call.hang_up()
    return office.timeline()


def as_the_caller_sees(office, story):
    office.change(f"users/{office.users['101']}", username="ann", password="Wheel-7")
    login = {"credentials": hashlib.md5(b"ann:Wheel-7").hexdigest(), "account_realm": office.realm}
    node = Rest(office.cluster.nodes["a"].api)
    token = json.loads(node.fetch("PUT", "/v2/user_auth", envelope(login)))["auth_token"]
    path = f"/v2/accounts/{office.id}/calls/{story['call']}/story?auth_token={token}"
    return str(node.ask("GET", path)["moments"])


def test_skipped_steps_are_named_once_and_the_call_continues(office):
    flow = step("user", id=office.users["102"])
    for module, data in reversed(
        [
            ("paly", {}),
            ("play", {"id": BEEP}),
            ("play", {"id": "gone"}),
            ("play", {"id": BEEP}),
            ("collect_dtmf", {"timeout": 200}),
            ("play", {"id": BEEP}),
            ("hangup", {"skip_module": True}),
            ("play", {"id": "https://me:secret@127.0.0.1:9/a.wav"}),
            ("menu", {}),
            ("user", {"id": "left"}),
        ]
    ):
        flow = step(module, flow, **data)
    story = timeline(office, flow, reaches="102")
    assert texts(story, "skipped") == [
        "The step paly is skipped: fipple has no such module",
        "The step play is skipped: gone does not exist, or is of the wrong type",
        "The step hangup is skipped: it is turned off",
        "The step menu is skipped: a required setting is missing",
        "The step user is skipped: left does not exist, or is of the wrong type",
    ]
    (download,) = texts(story, "download_failed")
    assert download.startswith("The audio at https://127.0.0.1:9/a.wav cannot be played")
    assert "secret" not in str(story) and "The call goes to a user" not in str(story)


def test_a_step_between_two_announcements_is_named_too(office):
    flow = step("play", step("paly", step("play", id=BEEP)), id=BEEP)
    assert len(texts(timeline(office, flow), "skipped")) == 1


def test_only_admins_see_the_url_and_reason_of_a_failed_pivot(office, server):
    url = server.pivot("no callflow")["data"]["voice_url"]
    private = url.replace("//", "//me:secret@") + "?token=secret"
    flow = step("pivot", step("user", id=office.users["102"]), voice_url=private)
    story = timeline(office, flow, reaches="102")
    (failure,) = texts(story, "pivot_failed")
    assert failure.startswith(f"The pivot request to {url} fails after ")
    assert " ms: the answer is not a callflow" in failure
    assert "secret" not in str(story)
    assert url not in as_the_caller_sees(office, story)


def test_a_pivots_response_is_checked(office, server):
    response = step("collect_dtmf", step("paly"), max_digit=4, timeout=200)
    story = timeline(office, server.pivot(response))
    setting, module, skipped = texts(story, "warning", "skipped")
    assert "at data.max_digit:" in setting and "Did you mean `max_digits`?" in setting
    assert "at children._.module:" in module and "Did you mean `play`?" in module
    assert "paly is skipped" in skipped and "runs paly" not in str(story)
    assert "http://" in str(story) and "http://" not in as_the_caller_sees(office, story)
