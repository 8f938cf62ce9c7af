"""Each test gets a node of its own, with one account."""

import pytest


class Office:
    def __init__(self, node):
        self.node = node
        fields = {"name": "Bäckerei", "realm": "office.example", "timezone": "America/Chicago"}
        self.id = node.ask("PUT", "/v2/accounts", fields)["id"]

    def ask(self, method, path, data=None):
        return self.node.ask(method, f"/v2/accounts/{self.id}/{path}", data)

    def notices(self, kind):
        notices = self.node.ask("GET", "/v2/notices")
        return [one["title"] for one in notices if one["key"].split("/")[0] == kind]


@pytest.fixture
def node(machines):
    return machines.node("a").found()


@pytest.fixture
def office(node):
    return Office(node)
