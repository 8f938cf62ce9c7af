"""A voicemail's text in its email and in REST, also when the service or the node fails."""

import json
import time

import pytest

from rig.hearing import hears
from rig.mail import MailServer, use_mail_server
from rig.tenant import step
from rig.tone_speech import TRANSCRIPT, ToneSpeech
from rig.waiting import eventually

SETTINGS = "speech_command = []\n"
ADDRESS = "ann@office.example"


@pytest.fixture
def service(provider):
    service = ToneSpeech()
    provider.cluster.run("docs", "put", "cluster", "speech", json.dumps({"url": service.url}))
    return service


@pytest.fixture
def mail(provider):
    server = MailServer()
    use_mail_server(provider.cluster, server.address)
    return server


def leave_message(office, **settings):
    """Returns what reads the message's `transcription`."""
    brief = dict.fromkeys(["skip_greeting", "skip_instructions"], True)
    box = office.add("vmboxes", mailbox="7", notify_email_addresses=[ADDRESS], **brief, **settings)
    call = office.call("customer", office.flow(step("voicemail", id=box)))
    hears(call, "beep", 0.2)
    time.sleep(3)
    call.hang_up()
    path = f"vmboxes/{box}/messages"
    return lambda: next((it.get("transcription", {}) for it in office.rest("GET", path)), {})


def uploads(service):
    return [it.body for it in service.requests if it.path.endswith("/transcriptions")]


def body(mail):
    (email,) = eventually("the email arrives", lambda: mail.to(ADDRESS))
    return email.get_body().get_content()


def test_no_message_leaves_the_cluster_unless_somebody_has_asked(tenant, service, mail):
    transcription = leave_message(tenant())
    assert "0160 1237777 has left a message" in body(mail)
    assert not transcription() and not uploads(service)


def test_the_email_has_the_text_and_the_accounts_language(tenant, service, mail):
    office = tenant(language="de-de")
    office.rest("POST", "speech", {"transcribe": True})
    transcription = leave_message(office)
    assert TRANSCRIPT in body(mail) and "hinterlassen" in body(mail)
    assert transcription() == {"result": "success", "text": TRANSCRIPT}
    (upload,) = uploads(service)
    assert b"RIFF" in upload and b'name="language"' not in upload, "callers speak any language"


def test_the_email_does_not_wait_for_retries_which_outlive_the_nodes(tenant, service, mail):
    office, service.status = tenant(), 503
    transcription = leave_message(office, transcribe=True)
    assert TRANSCRIPT not in body(mail)
    assert transcription()["retrying"] and "out of order" in transcription()["problem"]
    # A node that dies before it has noted an email as sent sends it again.
    time.sleep(3)
    office.cluster.stop()
    service.status = 200
    office.cluster.settle()
    eventually("it has its text", lambda: transcription().get("text") == TRANSCRIPT)
    assert "problem" not in transcription() and len(mail.to(ADDRESS)) == 1


def test_a_recording_that_the_service_refuses_is_not_sent_again(tenant, service, mail):
    service.status = 415
    transcription = leave_message(tenant(), transcribe=True)
    body(mail)
    assert transcription()["result"] == "error" and "retrying" not in transcription()


def test_a_message_beyond_the_allowance_is_kept_and_emailed_with_the_reason(tenant, service, mail):
    office = tenant()
    office.rest("PATCH", "limits", {"transcription_minutes_per_hour": 0})
    transcription = leave_message(office, transcribe=True)
    assert "transcription allowance is used up" in " ".join(body(mail).split())
    (email,) = mail.to(ADDRESS)
    assert [file.get_content()[:4] for file in email.iter_attachments()] == [b"RIFF"]
    assert transcription()["over_allowance"] and "allowance" in transcription()["problem"]
    assert not uploads(service)


def test_voicemail_goes_to_the_transcription_service_only(tenant, service, mail):
    office, separate = tenant(), ToneSpeech()
    change = json.dumps({"transcription_service": {"url": separate.url}})
    office.cluster.run("docs", "put", "cluster", "speech", "--merge", change)
    leave_message(office, transcribe=True)
    assert TRANSCRIPT in body(mail)
    assert len(uploads(separate)) == 1 and not uploads(service)


def test_a_late_failure_does_not_replace_a_transcript_that_has_arrived(tenant, service, mail):
    office, service.status, service.delay_s = tenant(), 503, 10
    transcription = leave_message(office, transcribe=True)
    eventually("the service has the message", lambda: uploads(service))
    database = f"account.{office.id}"
    documents = office.cluster.run("docs", "list", database)
    (message,) = [entry["id"] for entry in documents if entry["id"].startswith("message-")]
    restored = {"result": "success", "text": "From a backup."}
    change = json.dumps({"transcription": restored})
    office.cluster.run("docs", "put", database, message, "--merge", change)
    time.sleep(service.delay_s + 3)
    assert transcription() == restored
