"""Histories that once lost their audio or a part of their CDRs when FreeSWITCH crashed."""

import time

import pytest

from calls.applications import Applications
from calls.player import Player
from rig.office import Office
from rig.waiting import wait_for

HISTORIES = {
    "multipart body": "quirks-3336 in:phone",
    "unanswered attended transfer": "in:phone early:pickup",
    "transferred mobile": "dial:mobile rest:queue",
}


@pytest.mark.parametrize("name", HISTORIES)
def test_the_call_is_restored_whole(provider, name):
    def crash():
        provider.switch.kill()
        time.sleep(1)
        wait_for("the switch is back", provider.switch.is_ready, 60)

    player, history = Player(Office(provider), Applications()), HISTORIES[name]
    assert not player.play(history, player.prepare(history), crash)
    provider.end_calls()
