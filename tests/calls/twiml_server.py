"""An application's server, which checks each signature with Twilio's own validator."""

import base64
import contextlib
import json
import socketserver
import threading
from http.server import BaseHTTPRequestHandler
from typing import NamedTuple
from urllib.parse import parse_qsl
from urllib.request import Request, urlopen

import pytest

from rig.ports import HOST, address, free_address
from rig.tenant import step
from rig.waiting import wait_for

Client = pytest.importorskip("twilio.rest", reason="twilio is not installed").Client
RequestValidator = pytest.importorskip("twilio.request_validator").RequestValidator
TwilioRestException = pytest.importorskip("twilio.base.exceptions").TwilioRestException
uri_to_iri = pytest.importorskip("werkzeug.urls").uri_to_iri


class Asked(NamedTuple):
    path: str
    fields: dict
    headers: dict
    body: bytes
    is_signed: bool


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_POST(self):
        server, body = self.server, self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, _, query = self.path.partition("?")
        is_json = body.startswith(b"{")
        form = json.loads(body) if is_json else dict(parse_qsl(body.decode(), True))
        # As Flask's `request.url`.
        signature, url = (
            self.headers.get("X-Twilio-Signature", ""),
            uri_to_iri(server.url + self.path),
        )
        is_signed = not is_json and RequestValidator(server.key).validate(url, form, signature)
        asked = Asked(path, dict(parse_qsl(query, True)) | form, self.headers, body, is_signed)
        server.requests.append(asked)
        page = server.pages.get(path, "")
        page = page(asked) if callable(page) else page
        status, headers, page = page if isinstance(page, tuple) else (200, {}, page)
        if isinstance(page, str):
            page = f"<Response>{page}</Response>".encode()
        content = page if isinstance(page, bytes) else json.dumps(page).encode()
        with contextlib.suppress(OSError):
            self.send_response_only(status)
            for name, value in (headers | {"Content-Length": len(content)}).items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(content)

    do_GET = do_POST


class TwimlServer(socketserver.ThreadingTCPServer):
    """`pages` has each path's verbs, steps or bytes, `(status, headers, those)`, or a function."""

    daemon_threads, request_queue_size = True, 128

    def __init__(self, office):
        self.office, self.address, self.pages, self.requests = office, free_address(HOST), {}, []
        self.url = f"http://{self.address}"
        key = office.rest("PUT", "api_keys", {"name": "app"})
        self.key, self.key_id = key["api_key"], key["id"]
        office.cluster.run("account", "allow", office.id, self.address)
        super().__init__(address(self.address), Handler)
        threading.Thread(target=self.serve_forever, args=[None], daemon=True).start()

    def client(self, node=None, key=None):
        client = Client(f"AC{self.office.id}", key or self.key)
        client.api.base_url = f"http://{self.office.cluster.at(node).api}"
        return client

    def download(self, url):
        login = base64.b64encode(f"AC{self.office.id}:{self.key}".encode()).decode()
        with urlopen(Request(url, headers={"Authorization": f"Basic {login}"}), timeout=20) as file:
            return file.read()

    def pivot(self, path="/voice", then=None, **data):
        data = {"req_format": "twiml", "api_key_id": self.key_id} | data
        return step("pivot", then, voice_url=self.url + path, **data)

    def answers(self, verbs, **pages):
        """Gives the extension 200 these verbs, and returns it."""
        self.pages |= {"/voice": verbs} | {f"/{path}": page for path, page in pages.items()}
        return self.office.flow(self.pivot())

    def all(self, path):
        return [asked for asked in self.requests if asked.path == path]

    def gets(self, path, count=1, within=20):
        """The fields of a path's request with this number, which has to be signed."""
        wait_for(f"{path} gets request {count}", lambda: len(self.all(path)) >= count, within)
        asked = self.all(path)[count - 1]
        assert asked.is_signed, asked
        return asked.fields
