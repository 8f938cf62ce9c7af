"""One node on loopback. $FIPPLE names the binary."""

import json
import os
import subprocess
import time
from http.client import HTTPConnection
from urllib.parse import quote

import pytest


class Node:
    def __init__(self, folder):
        self.address = json.loads((folder / "api.json").read_text())["address"]
        self.key = (folder / "admin.key").read_text().strip()

    def request(self, method, path, data=None, status=(200, 201)):
        connection = HTTPConnection(self.address, timeout=60)
        body = None if data is None else json.dumps({"data": data})
        connection.request(method, f"/v2/{path}", body, {"X-Auth-Token": self.key})
        response = connection.getresponse()
        answer = json.load(response)
        connection.close()
        assert response.status in status, answer
        return answer["data"]

    def account(self, name, **fields):
        """Returns the new account's path."""
        return "accounts/" + self.request("PUT", "accounts", {"name": name, **fields})["id"]

    def classify(self, account, number):
        return self.request("GET", f"{account}/phone_numbers/classifiers/{quote(number)}")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("numbering") / "node"

    def command(*words):
        return [os.environ["FIPPLE"], *words, "--data-dir", folder]

    subprocess.run(command("init"), check=True, capture_output=True)
    process = subprocess.Popen(command("node", "--listen", "127.0.0.1:0", "--api", "127.0.0.1:0"))
    try:
        deadline = time.monotonic() + 60
        while not (folder / "api.json").exists() or subprocess.call(command("status")):
            assert process.poll() is None and time.monotonic() < deadline, "the node did not start"
            time.sleep(0.1)
        yield Node(folder)
    finally:
        process.kill()
        process.wait()
