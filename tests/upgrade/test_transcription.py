"""A separate transcription service while a cluster is upgraded."""

import json

import pytest

from rig.installed import FIPPLE
from rig.node import form, meet
from rig.rest import Failed
from rig.tone_speech import TRANSCRIPT, ToneSpeech
from rig.waiting import eventually


def test_no_member_can_send_voicemail_to_the_speech_service_instead(machines, previous):
    old, new = form([machines.node("a", binary=previous), machines.node("b")])
    speech, transcription = ToneSpeech(), ToneSpeech()
    separate = {"transcription_service": {"url": transcription.url}}
    account = new.ask("PUT", "/v2/accounts", {"name": "Office", "realm": "office.example"})["id"]
    office = f"/v2/accounts/{account}"
    both = json.dumps({"url": speech.url} | separate)
    own = json.dumps({"pvt_type": "speech"} | separate)
    writes = [
        lambda: new.run("docs", "put", "cluster", "speech", both),
        lambda: new.run("docs", "put", f"account.{account}", "speech", own),
        lambda: new.ask("POST", f"{office}/speech", separate),
        lambda: new.ask("PATCH", f"{office}/limits", {"speech_characters_per_hour": 1000}),
        lambda: new.ask("PATCH", f"{office}/limits", {"transcription_minutes_per_hour": 5}),
    ]
    for write in writes:
        with pytest.raises(Failed, match="upgrade node a first"):
            write()
    old.stop()
    old.binary = FIPPLE
    meet([old.start(), new])
    for write in writes:
        write()
    eventually(
        "it transcribes",
        lambda: old.ask("POST", "/v2/speech/test", {})["transcript"] == TRANSCRIPT,
    )
    assert all(request.path.endswith("/speech") for request in speech.requests)
