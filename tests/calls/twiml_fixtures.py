"""What the tests of Twilio applications share."""

import pytest

from calls.twiml_server import TwimlServer
from rig.peer import answers
from rig.tone_speech import ToneSpeech
from rig.waiting import wait_for


@pytest.fixture
def speech():
    return ToneSpeech()


@pytest.fixture
def office(tenant, speech):
    office = tenant()
    office.cluster.run("account", "allow", office.id, speech.address)
    office.rest("POST", "speech", {"url": speech.url})
    yield office
    office.provider.trunk.script = answers()
    office.cluster.settle()


@pytest.fixture
def app(office):
    return TwimlServer(office)


def ends(call):
    wait_for("the call ends", lambda: call.has_ended)
