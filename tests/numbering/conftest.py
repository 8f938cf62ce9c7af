"""The tests of a file share a node."""

import json
from urllib.parse import quote

import pytest

from rig.node import Machines, Node
from rig.rest import envelope


class Classifier(Node):
    def request(self, method, path, data=None, status=(200, 201)):
        found, body = self.raw(method, f"/v2/{path}", envelope(data))
        assert found in status, body
        return json.loads(body)["data"]

    def account(self, name, **fields):
        """Returns the new account's path."""
        return "accounts/" + self.request("PUT", "accounts", {"name": name, **fields})["id"]

    def classify(self, account, number):
        return self.request("GET", f"{account}/phone_numbers/classifiers/{quote(number)}")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Machines(tmp_path_factory.mktemp("numbering")) as machines:
        yield Classifier(machines, "a").found()
