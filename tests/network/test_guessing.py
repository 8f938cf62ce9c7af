"""Wrong passwords are throttled, logged and reported, and lock out nobody else."""

import itertools
import re
import socket
import time
import uuid
from pathlib import Path

import pytest

from network.lab import notices
from network.lab.calls import call
from network.lab.internet import Router
from network.lab.office import Office
from rig.sip import Message, md5

REJECTED = (401, 403)
HOST_NUMBERS = itertools.count(70)


@pytest.fixture(scope="module")
def office(kind, internet):
    return Office(kind(internet.host("pbx", 10)))


@pytest.fixture(scope="module")
def site(internet):
    return Router(internet, "site", 30, "192.168.10")


class Client:
    """Sends single requests with credentials to the lab's switch, from a new host."""

    def __init__(self, network, pbx):
        number = next(HOST_NUMBERS)
        self.host = network.host(f"client{number}", number)
        with self.host.inside():
            self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.settimeout(10)
        self.socket.connect((pbx.host.ip, 5060))

    def status(self, method, login, headers=""):
        """The final status of a request, after its challenge."""
        user, realm, call_id = login["username"], login["realm"], uuid.uuid4().hex
        uri, own = f"sip:{user}@{realm}", "{}:{}".format(*self.socket.getsockname())

        def exchange(sequence, credentials=""):
            request = (
                f"{method} {uri} SIP/2.0\r\nCSeq: {sequence} {method}\r\nCall-ID: {call_id}\r\n"
                f"Via: SIP/2.0/UDP {own};rport;branch=z9hG4bK{call_id}{sequence}\r\n"
                f"From: <{uri}>;tag=1\r\nTo: <{uri}>\r\nContact: <sip:{user}@{own}>\r\n"
                f"Event: message-summary\r\nExpires: 60\r\n{credentials}Content-Length: 0\r\n\r\n"
            )
            self.socket.send(request.encode())
            while True:
                text = self.socket.recv(65535).decode()
                if re.match("SIP/2.0 [2-6]", text) and f"{call_id}{sequence}" in text:
                    break
            if method == "INVITE":
                to = f"To: {Message(text).header('To')}"
                self.socket.send(
                    request.replace(method, "ACK").replace(f"To: <{uri}>", to).encode()
                )
            return int(text.split()[1]), text

        status, challenge = exchange(1)
        nonce = re.search('nonce="(.*?)"', challenge)[1]
        secret, target = md5(f"{user}:{realm}:{login['password']}"), md5(f"{method}:{uri}")
        credentials = (
            f'Authorization: Digest username="{user}", realm="{realm}", nonce="{nonce}", '
            f'uri="{uri}", response="{md5(f"{secret}:{nonce}:{target}")}"\r\n'
        )
        return exchange(2, headers + "Proxy-" * (status == 407) + credentials)[0]

    def fail(self, method, logins):
        for login in logins:
            assert self.status(method, login | {"password": "wrong"}) in REJECTED
            time.sleep(0.08)


def metric(pbx, name):
    page = pbx.anonymous.fetch("GET", "/metrics").decode()
    return int(re.search(rf"(?m)^{name}_total (\d+)", page)[1])


def test_right_passwords_do_not_count(office, site):
    call(office.phone(site), office.phone(site), seconds=5)
    assert metric(office.pbx, "fipple_sip_auth_failures") == 0


@pytest.mark.parametrize("method", ["REGISTER", "INVITE", "SUBSCRIBE"])
def test_a_guesser_is_throttled_but_not_the_phone(office, internet, site, method):
    phone, guesser = office.phone(site), Client(internet, office.pbx)
    guesser.fail(method, [phone.login] * 40)
    assert guesser.status(method, phone.login) in REJECTED
    assert guesser.status(method, phone.login, f"X-Pad: {'#' * 25_000}\r\n") in REJECTED
    assert Client(internet, office.pbx).status(method, phone.login) not in REJECTED
    phone.start("pbx.test")


def test_many_usernames_throttle_the_address(office, internet, site):
    login, guesser = office.person(site).login, Client(internet, office.pbx)
    guesser.fail("REGISTER", [login | {"username": str(user)} for user in range(500, 540)])
    assert guesser.status("REGISTER", login) in REJECTED
    time.sleep(10)
    assert guesser.status("REGISTER", login) == 200


def test_one_wrong_phone_does_not_lock_out_its_office(office, site):
    phone = office.phone(site)
    Client(site, office.pbx).fail("REGISTER", [phone.login] * 60)
    call(phone, office.phone(site), seconds=5)


def test_a_throttled_phone_can_make_an_emergency_call(office, internet, site):
    mobile, phone = office.connect_carrier(internet), office.person(site)
    Client(site, office.pbx).fail("REGISTER", [phone.login] * 20)
    assert phone.register("pbx.test") == 403
    call(phone, mobile, "911", seconds=5)


def test_guessing_is_reported_and_fail2ban_spares_the_office(office, site):
    pbx = office.pbx
    assert "203.0.113." in notices.raised(pbx, "password_guessing")["title"]
    assert metric(pbx, "fipple_sip_auth_throttled") > 100
    manual = (Path(__file__).parents[2] / "docs/operator/security.md").read_text()
    pattern = re.search("failregex = (.*)", manual)[1].replace("<ADDR>", r"(\S+)")
    banned = set(re.findall(pattern, str(pbx.rest("GET", "support")["log"])))
    assert len(banned) == 4 and site.ip not in banned
