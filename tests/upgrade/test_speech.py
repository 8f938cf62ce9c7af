"""Speech while a cluster is upgraded."""

import json

import pytest

from rig.installed import FIPPLE
from rig.node import form, meet
from rig.rest import Failed
from rig.tenant import step
from rig.tone_speech import ToneSpeech
from rig.waiting import eventually


@pytest.mark.needs("espeak-ng")
def test_new_steps_wait_for_the_upgrade_and_an_old_member_gets_typed_greetings(machines, previous):
    old, new = form([machines.node("a", binary=previous), machines.node("b")])
    service = ToneSpeech()
    with pytest.raises(Failed, match="upgrade node a first"):
        new.run("docs", "put", "cluster", "speech", json.dumps({"url": service.url}))
    account = new.ask("PUT", "/v2/accounts", {"name": "Office", "realm": "office.example"})
    office = f"/v2/accounts/{account['id']}"
    typed = {"name": "Closed", "media_source": "tts", "tts": {"text": "We are closed."}}
    raw = f"{office}/media/{new.ask('PUT', f'{office}/media', typed)['id']}/raw"
    eventually("the old member has it", lambda: old.fetch("GET", raw) == new.fetch("GET", raw))

    writes = [
        ("PUT", "callflows", {"numbers": ["200"], "flow": step("say", text="12")}),
        ("PUT", "callflows", {"numbers": ["201"], "flow": step("play", id="https://a.example/1")}),
        ("PUT", "vmboxes", {"name": "A", "mailbox": "1", "transcription_url": service.url}),
        ("POST", "speech", {"voice": "nova"}),
    ]
    for method, path, data in writes:
        with pytest.raises(Failed, match="upgrade node a first"):
            new.ask(method, f"{office}/{path}", data)
    old.stop()
    old.binary = FIPPLE
    meet([old.start(), new])
    for method, path, data in writes:
        old.ask(method, f"{office}/{path}", data)
