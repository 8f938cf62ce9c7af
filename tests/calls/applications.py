"""A web server with a pivot and a voice agent."""

import base64
import contextlib
import hashlib
import http.server
import json
import threading
import time

WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
HAND_OVER = b'{"event":"hand_over","hand_over":{"to":"person"}}'


class Handler(http.server.BaseHTTPRequestHandler):
    """/pivot/HEX responds with these steps. /agent hands the caller over after a second."""

    def log_message(self, *_):
        pass

    def do_GET(self):
        if self.path.startswith("/pivot/"):
            body = bytes.fromhex(self.path.removeprefix("/pivot/").partition("?")[0])
            head = f"Content-Type: application/json\r\nContent-Length: {len(body)}"
            self.server.answers.append(time.monotonic())
            self.wfile.write(f"HTTP/1.0 200 OK\r\n{head}\r\n\r\n".encode() + body)
            return
        key = hashlib.sha1((self.headers["Sec-WebSocket-Key"] + WEBSOCKET_GUID).encode()).digest()
        head = b"HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        with contextlib.suppress(OSError):
            self.wfile.write(head + b"Sec-WebSocket-Accept: " + base64.b64encode(key) + b"\r\n\r\n")
            time.sleep(1)
            self.wfile.write(bytes([0x81, len(HAND_OVER)]) + HAND_OVER)
            while self.connection.recv(65536):
                pass


class Applications:
    """`answers` has the time of each pivot's response."""

    def __init__(self):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.answers = self.answers = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.address = f"127.0.0.1:{server.server_port}"

    def pivot(self, flow):
        """A step that gets these steps from the server."""
        url = f"http://{self.address}/pivot/{json.dumps(flow).encode().hex()}"
        return {"module": "pivot", "data": {"voice_url": url}}

    def agent(self, flow):
        """A step whose voice agent hands over to these steps."""
        data = {"url": f"ws://{self.address}/agent"}
        return {"module": "stream", "data": data, "children": {"person": flow}}
