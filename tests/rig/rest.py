"""The REST client."""

import json
from contextlib import closing, nullcontext
from http.client import HTTPConnection


class Failed(AssertionError):
    """A command has failed, or a request with this `status`."""

    def __init__(self, message, status=None):
        super().__init__(message)
        self.status = status


def envelope(data):
    return None if data is None else json.dumps({"data": data})


class Rest:
    """Sends the admin key of a data directory, if it has one. `inside` enters a lab host."""

    def __init__(self, api, data_dir=None, inside=nullcontext):
        self.api, self.dir, self.inside = api, data_dir, inside

    def raw(self, method, path, body=None, headers=None):
        """Returns a request's status and body. Text is sent as JSON."""
        usual = {"Content-Type": "application/json"} if isinstance(body, str) else {}
        if self.dir:
            usual["X-Auth-Token"] = (self.dir / "admin.key").read_text().strip()
        with self.inside(), closing(HTTPConnection(self.api, timeout=120)) as connection:
            connection.request(method, path, body, usual | (headers or {}))
            response = connection.getresponse()
            return response.status, response.read()

    def fetch(self, method, path, body=None, kind="application/json"):
        """Returns the body of a request that must succeed."""
        status, answer = self.raw(method, path, body, {"Content-Type": kind})
        if status >= 300:
            raise Failed(f"{self.api}: {method} {path}: {status} {answer[:1000]}", status)
        return answer

    def ask(self, method, path, data=None):
        """The same with data in both directions."""
        answer = json.loads(self.fetch(method, path, envelope(data)))
        return answer.get("data", answer) if isinstance(answer, dict) else answer
