"""Mail servers that answer as Gmail and Microsoft 365 do."""

import pytest

from rig.mail import MailServer, use_mail_server
from rig.ports import HOST
from rig.waiting import eventually


@pytest.fixture
def smtp(node):
    server = MailServer()
    use_mail_server(node, server.address.replace(HOST, "localhost"))
    return server


def problem(node, to="ann@office.example"):
    return node.ask("POST", "/v2/email/test", {"to": to})["problem"]


def test_the_test_says_what_the_server_says(node, smtp):
    assert problem(node) is None
    assert smtp.emails[0]["Message-ID"] and smtp.emails[0].get_content_charset() == "utf-8"
    assert "not an email address" in problem(node, "ann")
    smtp.refusals["RCPT"] = "550 5.1.1 User unknown"
    assert "5.1.1 User unknown" in problem(node)
    node.run("docs", "put", "cluster", "email", "--merge", '{"encryption": "starttls"}')
    assert "offers no STARTTLS" in problem(node)


@pytest.mark.parametrize(
    ("command", "refusal"),
    [
        ("MAIL", "530 5.7.57 Client not authenticated to send mail"),
        ("RCPT", "550 5.7.64 TenantAttribution; Relay Access Denied"),
        ("DATA", "554 5.2.252 SendAsDenied; pbx not allowed to send as office"),
    ],
)
def test_an_email_waits_while_the_sender_is_refused(office, smtp, command, refusal):
    office.node.stop()
    office.node.start("--api-cors", "https://pbx.example")
    smtp.refusals[command] = refusal
    user = {"first_name": "Ann", "last_name": "Lee", "username": "ann", "password": "a-secret-1"}
    office.ask("PUT", "users", user | {"email": "ann@x.example", "send_email_on_creation": True})
    eventually("it is tried again", lambda: smtp.refused > 1)
    assert refusal[4:] in office.node.log.read_text()
    smtp.refusals.clear()
    (arrived,) = eventually("it arrives", lambda: smtp.emails)
    assert "Bäckerei" in arrived.get_payload(decode=True).decode()
