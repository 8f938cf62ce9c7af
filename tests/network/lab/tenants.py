"""Accounts with a scripted phone and trunk, for tests that read what a carrier receives."""

import re
import shlex

from rig.peer import Peer
from rig.waiting import wait_for

PASSWORD = "a-long-secret"


def user_part(address):
    return re.search("sip:([^@]*)@", address)[1]


class Tenant:
    """Its phone and trunk run on `host`. A sub-account uses its parent's trunk."""

    def __init__(self, pbx, host, name, parent=None, **fields):
        self.pbx, self.host, self.name, self.trunk = pbx, host, name, parent and parent.trunk
        fields = {"name": name, "realm": f"{name}.example", "country": "GB"} | fields
        self.id = pbx.rest("PUT", f"accounts/{parent.id}" if parent else "accounts", fields)["id"]
        sip = {"username": "201", "password": PASSWORD}
        self.device = self.rest("PUT", "devices", {"name": "Desk", "sip": sip})["id"]

    def rest(self, method, path, data=None):
        return self.pbx.rest(method, f"accounts/{self.id}/{path}", data)

    def register(self):
        server, realm = (self.pbx.host.ip, 5060), f"{self.name}.example"
        with self.host.inside():
            self.phone = Peer("101", "201", self.host.ip, server, realm=realm, password=PASSWORD)
        self.phone.register()
        return self

    def add_trunk(self, name="telco", flags=""):
        with self.host.inside():
            self.trunk = Peer("mobile", name, self.host.ip, (self.pbx.host.ip, 5080))
        self.pbx.fipple(f"carrier add {self.id} {name} --server {self.trunk.address} {flags}")
        wait_for("the switch has it", lambda: self.trunk.address in self.pbx.api("sofia status"))
        return self.trunk

    def restrict(self, kind, action="deny"):
        self.rest("PATCH", "", {"call_restriction": {kind: {"action": action}}})

    def import_rates(self, *rows):
        lines = ["Destination,Prefix,Rate EUR,Increment", *(f"{row},60/60" for row in rows)]
        (self.pbx.host.folder / "rates.csv").write_text("\n".join(lines))
        owner = f"--account {self.id} --for {self.id}"
        self.pbx.fipple(f"rates import rates.csv --deck retail {owner} --yes")

    def route(self, number, caller="201"):
        return self.pbx.json(f"route {self.id} {shlex.join([caller, number])}")

    def call(self, number):
        """Returns the phone's dialog once it has a final response."""
        self.trunk.received.clear()
        with self.host.inside():
            call = self.phone.call(number)
        wait_for(f"the call to {number} gets a response", lambda: call.status, 20)
        return call

    def dial(self, number):
        """Calls, and asserts that `fipple route` has predicted it. Returns the prediction."""
        route, call = self.route(number), self.call(number)
        call.hang_up()
        invites = [leg.request for leg in self.trunk.received]
        if route["outcome"] == "refused":
            assert call.status >= 400 and not invites, route
            return route
        assert call.status == 200, route
        trunk, [invite] = route["legs"][0]["trunks"][-1], invites
        assert user_part(invite.start) == trunk["dials"]
        assert user_part(invite.header("From")) == trunk["caller_id"]
        return route

    def refusal(self, number):
        """Calls, and returns the code of the refusal, if any."""
        return (self.dial(number)["refusal"] or {}).get("code")
