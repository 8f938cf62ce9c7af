"""A web server that keeps what is posted to it."""

import json
import socketserver
import threading
from http.server import BaseHTTPRequestHandler

from rig.ports import HOST, address, free_address


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.respond(self.headers, body)
        self.server.requests.append((status, body.decode()))
        if status:
            self.send_response_only(status)
            if self.server.retry_after:
                self.send_header("Retry-After", self.server.retry_after)
            self.end_headers()


# HTTPServer would ask DNS for its own name.
class Receiver(socketserver.ThreadingTCPServer):
    """Responds with `status`. `requests` has the status and the body of each."""

    daemon_threads, request_queue_size, retry_after = True, 128, None

    def __init__(self, at=None, status=204):
        self.address, self.status, self.requests = at or free_address(HOST), status, []
        self.url = f"http://{self.address}/"
        super().__init__(address(self.address), Handler)
        threading.Thread(target=self.serve_forever, args=[None], daemon=True).start()

    def respond(self, _headers, _body):
        """The status, or None if the response is to get lost."""
        return self.status

    @property
    def bodies(self):
        """Those that it has accepted."""
        return [body for status, body in self.requests if status in (204, None)]

    @property
    def events(self):
        return list(map(json.loads, self.bodies))
