"""A speech service and file server for what a real one does not do on demand: fail, hang, or show
its requests. It speaks in tones, so that a test can tell which text a caller hears."""

import contextlib
import json
import os
import socketserver
import threading
import time
from http.server import BaseHTTPRequestHandler
from typing import NamedTuple
from urllib.parse import unquote

from rig.media import SOUNDS, STUDIO
from rig.ports import HOST, address, free_address

TRANSCRIPT = "Please call me back."


class Request(NamedTuple):
    path: str
    headers: dict
    body: bytes


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self, status, body=b"", **headers):
        with contextlib.suppress(OSError):
            self.send_response_only(status)
            for name, value in (headers | {"Content-Length": len(body)}).items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

    def do_POST(self):
        server, body = self.server, self.rfile.read(int(self.headers["Content-Length"]))
        server.requests.append(Request(self.path, self.headers, body))
        time.sleep(server.delay_s)
        if server.status != 200:
            self.reply(server.status, json.dumps({"error": {"message": "out of order"}}).encode())
        elif self.path.endswith("/transcriptions"):
            self.reply(200, json.dumps({"text": server.transcript}).encode())
        else:
            file = STUDIO.file(server.tone_of(json.loads(body)["input"]), server.seconds)
            self.reply(200, file[:-4] + os.urandom(4) if server.is_varied else file)

    def do_GET(self):
        """/SOUND.wav, /to/URL for a redirect, /huge, and /page for something that is no audio."""
        self.server.requests.append(Request(self.path, self.headers, b""))
        name = unquote(self.path[1:]).removesuffix(".wav")
        if name.startswith("to/"):
            self.reply(302, Location=self.path.removeprefix("/to/"))
        elif name in SOUNDS:
            self.reply(200, STUDIO.file(name, 2))
        elif name == "huge":
            self.reply(200, STUDIO.file("music", 2_200))
        else:
            self.reply(200 if name == "page" else 404, b"<html></html>")


# HTTPServer would ask DNS for its own name.
class ToneSpeech(socketserver.ThreadingTCPServer):
    """A text sounds like the first key of `tones` that it contains, or like the sound that it
    names, or else like "announcement". `status` and `delay_s` make it fail."""

    daemon_threads, request_queue_size = True, 128
    # Whether each text gets a file of its own, as with a real voice.
    is_varied = False
    transcript = TRANSCRIPT

    def __init__(self, at=None):
        self.address, self.requests, self.tones = at or free_address(HOST), [], {}
        self.url, self.status, self.delay_s, self.seconds = f"http://{self.address}/v1", 200, 0, 1
        super().__init__(address(self.address), Handler)
        threading.Thread(target=self.serve_forever, args=[None], daemon=True).start()

    def tone_of(self, text):
        known = self.tones | {name: name for name in ("music", "ambulance", "mobile")}
        return next((tone for words, tone in known.items() if words in text), "announcement")

    @property
    def texts(self):
        asked = [it for it in self.requests if it.path.endswith("/speech")]
        return [json.loads(it.body)["input"] for it in asked]


def rendered(ask):
    """Whether an account's fixed texts all have audio. `ask` sends its requests."""
    status = ask("GET", "speech/status")
    return 0 < status["rendered"] == status["texts"]
