"""A mail server and a web server, which keep what they receive."""

import email
import email.policy
import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer


class Receivers:
    def __init__(self, host):
        self.host, self.events = host, []
        handler = "aiosmtpd.handlers.Mailbox mail"
        host.start("smtp", f"{sys.executable} -m aiosmtpd -n -l {host.ip}:25 -c {handler}")
        events = self.events

        class Webhook(BaseHTTPRequestHandler):
            def do_POST(self):
                events.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                self.send_response(204)
                self.end_headers()

        with host.inside():
            # HTTPServer's own bind would ask DNS for the host's name.
            server = HTTPServer((host.ip, 80), Webhook, bind_and_activate=False)
        server.socket.bind((host.ip, 80))
        server.server_activate()
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def emails(self, to):
        """The oldest comes first."""
        files = sorted(self.host.folder.glob("mail/new/*"), key=lambda file: file.stat().st_mtime)
        policy = email.policy.default
        messages = [email.message_from_bytes(file.read_bytes(), policy=policy) for file in files]
        return [message for message in messages if message["To"] == to]
