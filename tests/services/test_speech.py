"""Naming a speech service, typing greetings and choosing a language, without a switch."""

import base64
import json
import re
import shutil
import time

import pytest

from rig.media import STUDIO
from rig.node import form
from rig.rest import Failed, envelope
from rig.tone_speech import TRANSCRIPT, ToneSpeech, rendered
from rig.waiting import eventually
from services.conftest import Office

KEY = "the-operators-key"
GREETING = {"name": "Closed", "media_source": "tts", "tts": {"text": "We are closed."}}


def with_command(node, *words):
    node.dir.mkdir(exist_ok=True)
    (node.dir / "fipple.toml").write_text(f"speech_command = {json.dumps(words)}\n")
    return node


@pytest.fixture
def node(machines):
    return with_command(machines.node("a")).found()


@pytest.fixture
def service(node):
    """The cluster's."""
    service = ToneSpeech()
    node.run("docs", "put", "cluster", "speech", json.dumps({"url": service.url, "api_key": KEY}))
    return service


def warnings(office, method, path, data):
    reply = office.node.fetch(method, f"/v2/accounts/{office.id}/{path}", envelope(data))
    return str(json.loads(reply).get("warnings", ""))


def audio(office, media):
    return office.node.fetch("GET", f"/v2/accounts/{office.id}/media/{media}/raw")


def stored_texts(office):
    documents = office.node.text("docs", "list", f"account.{office.id}")
    return len(set(re.findall(r"spoken-\w+", documents)))


def with_stock_prompts(office):
    """Waits for the few English ones that an engine words better, and returns their number."""
    eventually("the prompts are rendered", lambda: rendered(office.ask))
    return stored_texts(office)


def test_an_accounts_url_passes_the_guard_and_never_gets_the_clusters_key(office, service):
    office.ask("POST", "speech/preview", {"text": "One."})
    assert service.requests[0].headers["Authorization"] == f"Bearer {KEY}"
    assert KEY not in office.node.text("docs", "get", "cluster", "speech")

    for own in (ToneSpeech(), service):
        own.requests.clear()
        office.ask("POST", "speech", {"url": own.url})
        with pytest.raises(Failed, match="account allow"):
            office.ask("POST", "speech/preview", {"text": "Two."})
        assert not own.requests
        office.node.run("account", "allow", office.id, own.address)
        office.ask("POST", "speech/preview", {"text": "Two."})
        assert "Authorization" not in own.requests[0].headers


def test_no_document_can_name_a_command(office, tmp_path):
    command = ["touch", str(tmp_path / "ran")]
    for field in ("command", "speech_command"):
        settings = json.dumps({"url": "http://127.0.0.1:9/v1", field: command})
        done = office.node.cli("docs", "put", "cluster", "speech", settings)
        assert field in done.stderr
        assert field in warnings(office, "POST", "speech", {field: command})
    with pytest.raises(Failed, match="cannot be rendered"):
        office.ask("POST", "speech/preview", {"text": "Hello."})
    assert not (tmp_path / "ran").exists()


def test_a_command_gets_the_text_as_its_input_only(machines, tmp_path):
    (tmp_path / "de.wav").write_bytes(STUDIO.file("music", 1))
    script = f"cat >> {tmp_path}/texts; cat {tmp_path}/$0.wav"
    office = Office(with_command(machines.node("a"), "sh", "-c", script, "{language}").found())
    text = f"Grüße $(touch {tmp_path}/ran)"
    preview = office.ask("POST", "speech/preview", {"text": text, "language": "de-at"})
    assert preview["engine"] == "command" and base64.b64decode(preview["audio"])[:4] == b"RIFF"
    # The node renders its stock prompts meanwhile.
    assert text in (tmp_path / "texts").read_text().split("\n") and not (tmp_path / "ran").exists()
    with pytest.raises(Failed, match="sh fails"):
        office.ask("POST", "speech/preview", {"text": "Hello.", "language": "fr"})


def test_a_greeting_is_rendered_when_saved_and_keeps_its_audio_until_the_next(office, service):
    prompts = with_stock_prompts(office)
    media = office.ask("PUT", "media", GREETING)["id"]
    first = audio(office, media)
    assert first.startswith(b"RIFF") and service.texts.count("We are closed.") == 1

    service.status = 503
    change = {"tts": {"text": "Here is music."}}
    assert "not rendered yet" in warnings(office, "PATCH", f"media/{media}", change)
    assert audio(office, media) == first
    assert "out of order" in office.ask("GET", "speech/status")["problem"]
    service.status = 200
    eventually("it is rendered", lambda: audio(office, media) != first)

    eventually("the old text is deleted", lambda: stored_texts(office) == prompts + 1)
    office.ask("DELETE", f"media/{media}")
    eventually("so is the new one", lambda: stored_texts(office) == prompts)


@pytest.mark.parametrize("is_removed", [False, True])
def test_a_service_that_keeps_failing_raises_a_notice(office, service, is_removed):
    service.status = 401
    office.ask("PUT", "media", GREETING)
    (title,) = eventually("a notice", lambda: office.notices("speech"), 200)
    assert service.url in title and "check the API key" in title
    if is_removed:
        office.node.run("docs", "delete", "cluster", "speech")
    else:
        service.status = 200
        assert office.node.ask("POST", "/v2/speech/test", {})["transcript"] == TRANSCRIPT
    eventually("it clears", lambda: not office.notices("speech"))


def test_a_recording_replaces_a_typed_greeting_for_good(office, service):
    media = office.ask("PUT", "media", GREETING)["id"]
    path = f"/v2/accounts/{office.id}/media/{media}/raw"
    office.node.fetch("POST", path, STUDIO.file("music", 3), "audio/wav")
    recording = audio(office, media)
    office.ask("POST", "speech", {"voice": "nova"})
    office.ask("PATCH", f"media/{media}", {"name": "Renamed"})
    office.ask("PUT", "media", GREETING | {"name": "Other", "tts": {"text": "Other."}})
    eventually("all is rendered", lambda: rendered(office.ask))
    assert audio(office, media) == recording and len(recording) > 3 * 8000


def test_a_new_voice_renders_all_texts_again(office, service):
    media = office.ask("PUT", "media", GREETING)["id"]
    before, service.tones = audio(office, media), {"closed": "music"}
    office.ask("POST", "speech", {"voice": "nova"})
    eventually("it has the new voice", lambda: audio(office, media) != before)
    assert json.loads(service.requests[-1].body)["voice"] == "nova"


def test_a_cluster_renders_each_text_once_and_every_member_gets_it(machines):
    nodes, service = form([with_command(machines.node(name)) for name in "abc"]), ToneSpeech()
    nodes[0].run("docs", "put", "cluster", "speech", json.dumps({"url": service.url}))
    office = Office(nodes[0])
    office.ask("PATCH", "", {"language": "es-es"})
    eventually("they are rendered", lambda: stored_texts(office) > 90)
    # Choosing the language has tried one.
    assert len(service.texts) - len(set(service.texts)) <= 1, service.texts
    media = office.ask("PUT", "media", GREETING)["id"]
    for office.node in nodes[::-1]:
        eventually("it has them", lambda: rendered(office.ask) and audio(office, media))


def test_typed_greetings_move_with_their_account(office, service, machines, tmp_path):
    media = office.ask("PUT", "media", GREETING)["id"]
    expected = audio(office, media), with_stock_prompts(office)
    office.node.run("export", office.id, tmp_path / "office.jsonl")
    office.node = with_command(machines.node("b")).found()
    done = office.node.cli("import", tmp_path / "office.jsonl")
    assert done.returncode == 0 and "warning" not in done.stderr, done.stderr
    assert (audio(office, media), stored_texts(office)) == expected


def test_choosing_a_language_says_what_is_missing(office):
    def choose(language):
        return warnings(office, "PATCH", "?strict=true", {"language": language})

    assert "no speech engine is set up" in choose("de-de")
    assert "no texts in nl-nl" in choose("nl-nl")
    assert not choose("en-us")
    service = ToneSpeech()
    office.node.run("docs", "put", "cluster", "speech", json.dumps({"url": service.url}))
    assert not choose("de-de")
    service.status = 400
    assert "cannot be rendered in fr-fr" in choose("fr-fr")
    assert "not a language code" in warnings(office, "PATCH", "", {"language": "fe-fr"})


def test_a_new_language_warns_of_the_texts_that_would_follow_it(office, service):
    office.ask("PUT", "media", GREETING)
    office.ask("PUT", "media", GREETING | {"name": "Own", "language": "en-us"})
    assert not warnings(office, "PATCH", "", {"language": "en-gb"})
    assert "their own (1) will be read as de" in warnings(office, "PATCH", "", {"language": "de"})


def test_a_text_that_nothing_can_speak_gets_a_warning(office):
    flow = {"module": "tts", "data": {"text": "Hello."}, "children": {}}
    found = warnings(office, "PUT", "callflows", {"numbers": ["200"], "flow": flow})
    assert "no speech engine is set up" in found


def test_an_account_cannot_spend_more_than_its_hours_characters(office, service):
    # Prompts have their own allowance. A status request would try a sentence, which counts.
    limit = 25
    eventually("prompts are rendered", lambda: sum(map(len, service.texts)) > limit)
    settings = json.dumps({"characters_per_hour": limit})
    office.node.run("docs", "put", "cluster", "speech", "--merge", settings)
    office.ask("POST", "speech/preview", {"text": "This has 20 letters."})
    with pytest.raises(Failed, match=f"its {limit} characters"):
        office.ask("POST", "speech/preview", {"text": "And so has this one."})
    assert "This has 20 letters." in service.texts
    assert "And so has this one." not in service.texts


def uploads(service):
    return [request for request in service.requests if request.path.endswith("/transcriptions")]


def set_cluster(node, **settings):
    node.run("docs", "put", "cluster", "speech", "--merge", json.dumps(settings))


def test_each_service_gets_only_its_own_requests_key_and_model(office, service):
    other = ToneSpeech()
    separate = {"url": other.url, "api_key": "another-key"}
    set_cluster(office.node, transcription_service=separate, transcription_model="small")
    assert "another-key" not in office.node.text("docs", "get", "cluster", "speech")
    result = office.ask("POST", "speech/test", {})
    assert result["transcript"] == TRANSCRIPT and not result["speech_problem"]
    (upload,) = other.requests
    assert upload.headers["Authorization"] == "Bearer another-key" and b"small" in upload.body
    assert not uploads(service)
    assert {request.headers["Authorization"] for request in service.requests} == {f"Bearer {KEY}"}

    # An account's own service gets neither key nor model, and speech stays with the operator.
    own = ToneSpeech()
    office.node.run("account", "allow", office.id, own.address)
    office.ask("POST", "speech", {"transcription_service": {"url": own.url}})
    assert office.ask("POST", "speech/test", {})["speech_ms"] is not None
    (upload,) = own.requests
    assert "Authorization" not in upload.headers and b"whisper-1" in upload.body
    assert len(other.requests) == 1


def test_each_service_is_tested_while_the_other_fails(office, service):
    other = ToneSpeech()
    set_cluster(office.node, transcription_service={"url": other.url})
    service.status = 404
    result = office.ask("POST", "speech/test", {})
    assert "404" in result["speech_problem"] and result["transcript"] == TRANSCRIPT
    assert result["was_silent"] and "Authorization" not in other.requests[0].headers

    service.status, other.status = 200, 503
    result = office.ask("POST", "speech/test?only=transcription", {})
    assert "503" in result["transcription_problem"] and result["speech_ms"] is None
    other.requests.clear()
    assert office.ask("POST", "speech/test?only=speech", {})["speech_ms"] is not None
    assert not other.requests
    with pytest.raises(Failed, match="must be one of"):
        office.ask("POST", "speech/test?only=both", {})


def test_a_cluster_can_have_transcription_alone(office):
    other = ToneSpeech()
    settings = {"transcription_service": {"url": other.url}, "transcribe": True}
    office.node.run("docs", "put", "cluster", "speech", json.dumps(settings))
    status = office.ask("GET", "speech/status")
    assert status["transcribes"] and status["engine"] is None
    assert office.node.ask("POST", "/v2/speech/test", {})["transcript"] == TRANSCRIPT
    with pytest.raises(Failed, match="No speech service"):
        office.node.ask("POST", "/v2/speech/test?only=speech", {})
    assert not other.texts


def test_sub_accounts_share_their_parents_allowance(office, service):
    def ask(account, method, path, data=None):
        return office.node.ask(method, f"/v2/accounts/{account}/{path}", data)

    def preview(account, number):
        return ask(account, "POST", "speech/preview", {"text": f"{number}{' word' * 17}"})

    parent = f"/v2/accounts/{office.id}"
    branches = [office.node.ask("PUT", parent, {"name": f"Branch {n}"})["id"] for n in range(5)]
    # The prompts that are being rendered meanwhile use none of it.
    limit = 100
    set_cluster(office.node, characters_per_hour=limit)
    preview(branches[0], 0)
    # A larger limit below gains nothing.
    ask(branches[1], "PATCH", "limits", {"speech_characters_per_hour": 10**6})
    for number, branch in enumerate([*branches[1:], office.id], 1):
        with pytest.raises(Failed, match=f"its {limit} characters"):
            preview(branch, number)
    assert 0 < sum(len(text) for text in service.texts if " word" in text) <= 100

    neighbor = office.node.ask("PUT", "/v2/accounts", {"name": "Neighbor"})["id"]
    preview(neighbor, 6)
    office.ask("PATCH", "limits", {"speech_characters_per_hour": limit + 1000})
    preview(branches[2], 7)
    ask(branches[3], "PATCH", "limits", {"speech_characters_per_hour": 0})
    with pytest.raises(Failed, match="its 0 characters"):
        preview(branches[3], 8)


def test_transcription_has_an_allowance_which_failures_do_not_use_up(office, service):
    def problem(account):
        path = f"/v2/accounts/{account}/speech/test?only=transcription"
        return office.node.ask("POST", path, {})["transcription_problem"]

    branch = office.node.ask("PUT", f"/v2/accounts/{office.id}", {"name": "Branch"})["id"]
    other = ToneSpeech()
    set_cluster(
        office.node, transcription_service={"url": other.url}, transcription_minutes_per_hour=1
    )
    service.seconds, other.status = 40, 503
    assert "503" in problem(branch)
    other.status = 200
    assert problem(branch) is None
    assert "allowance is used up" in problem(office.id)
    office.ask("PATCH", "limits", {"transcription_minutes_per_hour": 2})
    assert problem(office.id) is None


@pytest.mark.needs("espeak-ng")
def test_espeak_does_not_replace_what_an_import_brings(machines, tmp_path):
    [old], speech = machines.start(["old"]), ToneSpeech()
    old.run("docs", "put", "cluster", "speech", json.dumps({"url": speech.url}))
    fields = {"name": "Shop", "realm": "shop.example", "language": "de-de"}
    account = old.ask("PUT", "/v2/accounts", fields)["id"]
    path = f"/v2/accounts/{account}"
    # More documents than one request of the import takes.
    rows = "".join(f"Customer {row},+4930555{row:04}\n" for row in range(600))
    old.fetch("POST", f"{path}/contacts/raw", f"Name,Phone\n{rows}".encode(), "text/csv")
    eventually("all is rendered", lambda: rendered(lambda m, p: old.ask(m, f"{path}/{p}")), 180)
    greeting = f"{path}/media/{old.ask('PUT', f'{path}/media', GREETING)['id']}/raw"
    recording = old.fetch("GET", greeting)
    old.run("export", account, tmp_path / "shop.jsonl", "--secrets")
    old.stop()

    # A slow machine, on which espeak-ng is still at work when the import's audio arrives.
    slow, done = tmp_path / "bin/espeak-ng", tmp_path / "imported"
    slow.parent.mkdir()
    waiting = f"for _ in $(seq 40); do [ -e {done} ] || sleep 0.1; done"
    slow.write_text(f'#!/bin/sh\n{waiting}\nexec {shutil.which("espeak-ng")} "$@"\n')
    slow.chmod(0o755)
    new = machines.node("new")
    new.env["PATH"] = f"{slow.parent}:{new.env['PATH']}"
    new.found()
    new.run("import", tmp_path / "shop.jsonl")
    done.touch()
    time.sleep(10)
    documents = [entry["fields"] for entry in new.run("docs", "list", f"account.{account}")]
    spoken = [fields for fields in documents if fields.get("pvt_type") == "spoken"]
    assert spoken and not [fields["text"] for fields in spoken if fields["engine"] != "service"]
    assert new.fetch("GET", greeting) == recording
