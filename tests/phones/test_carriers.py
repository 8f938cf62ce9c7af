"""Carriers with a registration and by address. At last, the switch reads its gateways alone."""

import re
import secrets

import pytest

from rig.peer import Answer, Peer, answers
from rig.ports import HOST, address
from rig.sip import md5
from rig.softphone import LocalPhone
from rig.waiting import wait_for

pytestmark = [pytest.mark.freeswitch, pytest.mark.needs("baresip")]

NUMBER = "+13125550100"

LOGINS = {"office": "p$${domain}<x/>'&#36; %é"}


class Telco(Peer):
    """Checks the password of a registration."""

    def __init__(self, switch, host=HOST):
        super().__init__("mobile", "telco", host, address(switch.external))

    @property
    def dialled(self):
        return [call.number for call in self.received]

    def asked(self, one, request):
        if not request.start.startswith("REGISTER"):
            return super().asked(one, request)
        given = dict(re.findall(r'(\w+)="?([^",]*)"?', request.header("Authorization")))
        if not given:
            challenge = f'Digest realm="telco.example", nonce="{secrets.token_hex(8)}"'
            return self.post(request.answer("401 Who", f"WWW-Authenticate: {challenge}\r\n"))
        first = md5(f"{given['username']}:telco.example:{LOGINS.get(given['username'])}")
        if given["response"] != md5(f"{first}:{given['nonce']}:{md5('REGISTER:' + given['uri'])}"):
            return self.post(request.answer("403 Forbidden"))
        if request.header("Expires") == "0" or ";expires=0" in request.header("Contact"):
            return self.post(request.answer("200 OK"))
        return super().asked(one, request)

    def status_of(self, uri, number):
        call = self.call(number, uri, caller="+491701111111")
        wait_for("the switch responds", lambda: call.status)
        call.hang_up()
        return call.status


def test_registration_failover_and_inbound_calls(request, cluster, account):
    """Every check needs those before it."""
    switch, added = cluster.switch, cluster.run("phone", "add", account, "101", "--number", NUMBER)
    phone = LocalPhone(cluster.folder / "101", added, switch, 440)
    request.addfinalizer(phone.stop)
    telco, backup = Telco(switch), Telco(switch)

    def add(name, server, *arguments):
        answer = cluster.run("carrier", "add", account, name, "--server", server, *arguments)
        return answer["gateways"][0]

    def login(password):
        return ["--username", "office", "--password", password]

    def dial(number):
        phone.do("dial", number)
        wait_for("somebody answers", phone.is_talking)
        phone.hang_up()

    wrong = add("wrong", telco.address, "--order", "1", *login("wrong"))
    assert wrong["state"] == "down" and "403 Forbidden" in wrong["why"], wrong
    gateway = add("telco", telco.address, *login(LOGINS["office"]))
    assert gateway["state"] == "registered", gateway

    dial("3125550199")
    assert telco.dialled == ["+13125550199"], telco.dialled

    telco.script = [Answer(0, 503)]
    add("backup", backup.address, "--order", "99", "--address", "127.0.0.2")
    dial("3125550198")
    assert (telco.dialled[1:], backup.dialled) == (["+13125550198"],) * 2
    telco.script = answers()

    phone.do("dial", "9005550100")
    wait_for("the call is refused", lambda: not cluster.calls())
    assert len(telco.dialled + backup.dialled) == 3

    for number in [NUMBER, "13125550100", "0013125550100", "3125550100"]:
        assert telco.status_of(telco.contacts["office"], number) == 200, number

    external = switch.external
    known, stranger = Telco(switch, "127.0.0.2"), Telco(switch, "127.0.0.3")
    assert known.status_of(f"sip:{NUMBER}@{external}", NUMBER) == 200
    assert known.status_of(f"sip:+13125550197@{external}", "+13125550197") != 200
    for number in [NUMBER, "+13125550197"]:
        assert stranger.status_of(f"sip:{number}@{external}", number) != 200, number
    assert len(telco.dialled + backup.dialled) == 3

    cluster.kill(*cluster.nodes)
    telco.contacts.clear()
    switch.ask("sofia profile external restart")
    wait_for("the switch registers without a node", lambda: telco.contacts, 60)

    # The node attaches while the profile is down. A profile cannot restart in its first 10 s.
    restart = "sofia profile external restart"
    wait_for("the profile restarts", lambda: "restarting" in switch.ask(restart))
    cluster.start_node("a")
    wait_for("the node attaches", lambda: cluster.attached() == "a")
    for name in ["telco", "backup", "wrong"]:
        cluster.run("carrier", "remove", account, name)
    status = f"sofia xmlstatus gateway {gateway['gateway']}"
    wait_for("the gateway is gone", lambda: "Invalid" in switch.ask(status))
