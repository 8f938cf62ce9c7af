"""A mail server that keeps what it accepts."""

import email
import email.policy
import json

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import MISSING

from rig.ports import HOST, address, free_address


def use_mail_server(node, server):
    settings = {"server": server, "encryption": "none", "from": "pbx@office.example"}
    node.run("docs", "put", "cluster", "email", json.dumps(settings))


class MailServer:
    """`refusals` has the replies to MAIL, RCPT or DATA, and `refused` counts their use."""

    def __init__(self, at=None):
        self.address, self.refusals, self.refused = at or free_address(HOST), {}, 0
        self.emails, self.recipients = [], []
        options = {"server_hostname": "mail.example", "ready_timeout": 60, "enable_SMTPUTF8": False}
        Controller(self, *address(self.address), **options).start()

    def to(self, recipient):
        """The oldest comes first."""
        return [message for message in self.emails if message["To"] == recipient]

    def reply(self, command):
        self.refused += command in self.refusals
        return self.refusals.get(command, MISSING)

    async def handle_MAIL(self, *_):
        return self.reply("MAIL")

    async def handle_RCPT(self, *_):
        return self.reply("RCPT")

    async def handle_DATA(self, _server, _session, envelope):
        if (reply := self.reply("DATA")) is MISSING:
            self.recipients += envelope.rcpt_tos
            text = envelope.content.replace(b"\r\n", b"\n")
            self.emails.append(email.message_from_bytes(text, policy=email.policy.default))
        return reply
