"""An application whose webhook gets an event for each change in its account."""

import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from cluster import wait_for


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body, status = self.rfile.read(int(self.headers["Content-Length"])), self.server.status
        self.server.requests.append((status, body))
        self.send_response(status)
        self.end_headers()


class Subscriber(ThreadingHTTPServer):
    def __init__(self, node, status=204):
        super().__init__(("127.0.0.1", 0), Handler)
        self.status, self.requests, self.changed = status, [], []
        threading.Thread(target=self.serve_forever, daemon=True).start()
        node.cluster.enter_context(self)
        node.cluster.callback(self.shutdown)
        node.run("docs", "put", "cluster", "webhooks", '{"allow": ["127.0.0.1"]}')
        self.account = "/v2/accounts/" + node.ask("PUT", "/v2/accounts", {"name": "Office"})["id"]
        hook = {"name": "CRM", "hook": "object", "uri": f"http://127.0.0.1:{self.server_port}"}
        node.ask("PUT", f"{self.account}/webhooks", hook)

    def change(self, node):
        self.changed.append(node.ask("PUT", f"{self.account}/menus", {"name": "IVR"})["id"])
        return self

    def arrivals(self):
        taken = [body.decode() for status, body in self.requests if status == 204]
        return [sum(menu in body for body in taken) for menu in self.changed]

    def expect_each_once(self):
        wait_for("all events arrive", lambda: all(self.arrivals()))
        # Until the sender has saved its position.
        time.sleep(5)
        assert set(self.arrivals()) == {1}
