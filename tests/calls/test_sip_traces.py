"""Ladders, pcaps and the support file, on two machines that `fipple up` has set up."""

import json
import os
import re
import secrets
import signal
import socket
import ssl
import subprocess
import time
from contextlib import contextmanager
from types import SimpleNamespace
from urllib.parse import quote

import pytest

from rig.freeswitch import give_keys
from rig.hearing import talk
from rig.node import Machines
from rig.peer import Peer
from rig.ports import address
from rig.rest import Rest
from rig.running import work_folder
from rig.script_errors import watching_scripts
from rig.sip import md5
from rig.waiting import eventually, wait_for

pytestmark = [pytest.mark.freeswitch, pytest.mark.needs("tshark")]

ALPHA, BETA, PHONES, TRUNK, SCANNER = (f"127.0.0.{last}" for last in range(11, 16))
REALM, MOBILE, SECRET = "office.example", "3125550142", "s3cr3t" * 6 + "s3cr"


class Trunk(Peer):
    def asked(self, one, request):
        # mod_sofia marks a gateway as trying after it has sent REGISTER, even if the 200 is there.
        time.sleep(0.3 * request.start.startswith("REGISTER"))
        super().asked(one, request)


def up(node, *flags):
    node.started = node.run("up", *flags)


def machine(machines, name, host, *flags):
    node = machines.node(name)
    node.api, node.listen = f"{host}:8000", f"{host}:7400"
    (node.dir / "switch").mkdir(parents=True)
    give_keys(node.dir / "switch")
    machines.callback(node.cli, "down")
    # The installed Sofia-SIP may fail the self-test of `auto`.
    flags = [*flags, "--sip-capture", "on"]
    up(node, "--name", name, "--address", host, "--api", node.api, "--listen", node.listen, *flags)
    return node


@pytest.fixture(scope="module")
def site(request):
    """101 and 102 are at alpha, and 103 is at beta."""
    with work_folder(request) as folder, watching_scripts(folder), Machines(folder) as machines:
        alpha = machine(machines, "alpha", ALPHA, "--ipv6-address", "::1", "--log-level", "debug")
        alpha.run("account", "create", "Office", "--realm", REALM, "--timezone", "America/Chicago")
        trunk, phones = Trunk("mobile", "telco", TRUNK, (ALPHA, 5080)), {}
        login = ["--username", "line", "--password", SECRET]
        alpha.run("carrier", "add", "Office", "telco", "--server", trunk.address, *login)
        for name, host in [("101", ALPHA), ("102", ALPHA), ("103", BETA)]:
            password = alpha.run("phone", "add", "Office", name)["password"]
            phones[name] = Peer(name, name, PHONES, (host, 5060), realm=REALM, password=password)
        beta = machine(machines, "beta", BETA, *alpha.invitation())
        for phone in phones.values():
            phone.register()
        line = ["api", "alpha", "lua", "fipple_ties.lua", "check"]
        wait_for("the tie line has TLS", lambda: "beta up" in alpha.text(*line), 90)
        yield SimpleNamespace(alpha=alpha, beta=beta, trunk=trunk, phones=phones)


@contextmanager
def talking(site, number="102"):
    caller = site.phones["101"].call(number)
    called = site.phones.get(number, site.trunk).gets_call(20)
    try:
        talk(caller, called)
        yield caller, called
    finally:
        caller.hang_up()
    wait_for("the BYE arrives", lambda: called.has_ended)


def messages(node, key):
    status, body = node.raw("GET", f"/v2/sip_traces/{quote(key, safe='')}")
    assert status in (200, 404), body
    return json.loads(body)["data"]["messages"] if status == 200 else []


def trace(node, key, summary, count=1):
    """The messages, once `count` of them have this summary."""

    def complete():
        found = messages(node, key)
        return sum(bool(re.match(summary, it["summary"])) for it in found) >= count and found

    return wait_for(f"the trace has {summary}", complete)


def tshark(node, key, *fields):
    """These fields of each packet that is well-formed SIP with correct checksums."""
    file = node.log.with_suffix(".pcap")
    node.run("sip", key, "--pcap", file)
    good = "sip && !_ws.malformed && udp.checksum.status == 1 && (ipv6 || ip.checksum.status == 1)"
    command = ["tshark", "-nr", file, "-Y", good, "-Tfields", *(f"-e{it}" for it in fields)]
    command += ["-oudp.check_checksum:TRUE", "-oip.check_checksum:TRUE"]
    return [line.split("\t") for line in subprocess.check_output(command, text=True).splitlines()]


def request(connection, method, transport="UDP", headers=(), body=""):
    """Sends a request with compact headers, awaits a response, and returns the Call-ID."""
    (host, port, *_), unique = connection.getsockname(), secrets.token_hex(8)
    own, call_id = f"[{host}]:{port}" if ":" in host else f"{host}:{port}", f"{unique}/+%@a"
    lines = [
        f"{method} sip:555@{REALM} SIP/2.0",
        f"v: SIP/2.0/{transport} {own};branch=z9hG4bK{unique}",
        f"f: <sip:nobody@{REALM}>;tag={unique}",
        f"t: <sip:555@{REALM}>",
        f"i: {call_id}",
        f"CSeq: 1 {method}",
        f"m: <sip:nobody@{own}>",
        *headers,
        f"l: {len(body)}",
    ]
    connection.settimeout(20)
    connection.sendall("\r\n".join([*lines, "", body]).encode())
    while unique.encode() not in (response := connection.recv(65536)):
        assert response
    return call_id


def udp(host, to):
    one = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, socket.SOCK_DGRAM)
    one.bind((host, 0))
    one.connect(to)
    return one


def test_another_node_has_the_ladder_and_the_pcap_of_a_call(site):
    with talking(site, MOBILE) as (caller, called):
        legs = site.beta.ask("GET", "/v2/channels")
        uuid = next(it["call"] for it in legs if MOBILE in it["destination_number"])
        assert {it["call_id"] for it in trace(site.beta, uuid, "ACK", 3)} == {caller.id, called.id}
    found = trace(site.beta, uuid, r"200 .*\(BYE", 2)
    assert called.id in site.beta.text("records") and "PCMU" in site.beta.text("records")
    assert re.search(r'username="101".*response="X{32}"', "".join(it["text"] for it in found))
    sent = [[it["call_id"], address(it["local" if it["is_sent"] else "peer"])[0]] for it in found]
    assert tshark(site.beta, uuid, "sip.Call-ID", "ip.src") == sent and sent[0][1] == PHONES
    assert len(messages(site.beta, called.id)[0]["text"]) == called.request.size
    ladder = site.beta.cli("sip", uuid, "--full").stdout
    assert re.search(r"\| +\|-+ INVITE \(SDP\) -+>\|", ladder) and "m=audio" in ladder


def test_a_call_between_switches_has_all_legs_and_no_ticket(site):
    with talking(site, "103") as (caller, called):
        legs = site.alpha.ask("GET", "/v2/channels")
        uuid = next(it["call"] for it in legs if it["destination_number"] == "103")
        assert {caller.id, called.id} < {it["call_id"] for it in trace(site.alpha, uuid, "ACK", 5)}
    tie = [it for it in trace(site.alpha, uuid, "BYE", 4) if it["transport"] == "TLS"]
    invites = {(it["switch"], it["is_sent"]) for it in tie if it["summary"] == "INVITE (SDP)"}
    assert invites == {("alpha", True), ("beta", False)}
    for before in ["X-fipple-ticket: ", "X-fipple-tie: ", "inline:"]:
        values = re.findall(before + r"(\S+)", "".join(it["text"] for it in tie))
        assert set("".join(values)) == {"X"}, before


def test_registrations_and_refused_calls_are_listed(site):
    wrong = Peer("102", "102", PHONES, (ALPHA, 5060), realm=REALM, password="wrong")
    wrong.ask_to_register(60)
    for call_id, method, search, status in [
        (wrong.registration.id, "register", "102@", "403"),
        (site.trunk.requests["REGISTER"].header("Call-ID"), "REGISTER", TRUNK, "200"),
        (site.trunk.call("+13125550199").id, "INVITE", "5550199", "[46]"),
    ]:
        trace(site.beta, call_id, status)
        listed = site.beta.run("sip", "--method", method, "--search", search)["dialogs"]
        assert re.match(status, {it["call_id"]: it["status"] for it in listed}[call_id])
    assert call_id in (table := site.beta.cli("sip").stdout) and "fipple~" not in table


@pytest.mark.parametrize("transport", ["UDP", "TCP", "TLS"])
def test_secrets_are_masked(site, transport):
    """UDP is over IPv6. Only the tie lines' TLS port has a certificate here."""
    if transport == "UDP":
        connection = udp("::1", ("::1", 5060))
    else:
        connection = socket.create_connection((ALPHA, 5060 if transport == "TCP" else 5082))
    if transport == "TLS":
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = context.wrap_socket(connection)
    sdp = f"v=0\r\no=- 1 1 IN IP4 {PHONES}\r\ns=-\r\nc=IN IP4 {PHONES}\r\nt=0 0\r\n"
    sdp += f"m=audio 4000 RTP/SAVP 0\r\na=ice-pwd:{SECRET}\r\n"
    sdp += f"a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:{SECRET}\r\n"
    headers = [f'authorization: Digest realm="a",\r\n response="{SECRET}"', f"X-Token: {SECRET}"]
    with connection:
        for method, kind, body in [
            ("INFO", "application/dtmf-relay", f"Signal={SECRET}\r\n"),
            ("MESSAGE", "text/plain", SECRET),
            ("INVITE", "application/sdp", sdp),
        ]:
            call_id = request(connection, method, transport, [*headers, f"c: {kind}"], body)
            first, response, *_ = trace(site.alpha, call_id, r"\d")
            assert "s3cr" not in first["text"] and first["text"].endswith(("X", "X\r\n"))
            assert first["transport"] == transport and response["is_sent"] and not first["is_sent"]
    assert tshark(site.alpha, call_id, "sip.Method", "sdp.media.port")[0] == ["INVITE", "4000"]


def test_scanners_and_pings_displace_no_call(site):
    with talking(site) as (caller, _):
        refused = site.trunk.call("+13125550199")
    with udp(SCANNER, (ALPHA, 5060)) as scanner:
        ping, padding = request(scanner, "OPTIONS"), [f"User-Agent: {'a' * 14000}"]
        scans = [request(scanner, it, headers=padding) for it in ["INVITE", "MESSAGE"] * 150]
    trace(site.alpha, scans[-1], r"\d")
    assert not messages(site.alpha, ping) and not messages(site.alpha, scans[1])
    for kept in [caller, refused, site.phones["101"].registration]:
        assert messages(site.alpha, kept.id)


def test_only_operators_get_traces_and_mistakes_are_named(site):
    ann = site.alpha.run("person", "add", "Office", "Ann Lee", "--login", "ann", "--admin", "true")
    login = {"credentials": md5(f"ann:{ann['password']}"), "account_realm": REALM}
    client, known = Rest(site.alpha.api), site.phones["101"].registration.id
    token = json.loads(client.fetch("PUT", "/v2/user_auth", json.dumps({"data": login})))
    for path in ["", f"/{known}", f"/{known}/pcap"]:
        for headers in [{}, {"X-Auth-Token": token["auth_token"]}]:
            assert client.raw("GET", f"/v2/sip_traces{path}", headers=headers)[0] == 401
    assert site.alpha.raw("GET", "/v2/sip_traces?serach=1")[0] == 400
    for words, status in [(["nothing"], 3), (["--full"], 2), (["--method", "A,B"], 4)]:
        assert site.alpha.cli("sip", *words).returncode == status
    report = json.loads((site.alpha.dir / "switch/report.json").read_text())
    with socket.create_connection(address(report["diagnostics"])) as keeper:
        keeper.sendall(b'wrong password\n"Log"\n')
        assert not keeper.recv(100)


def test_erasure_reaches_traces(site):
    with talking(site, MOBILE) as erased, talking(site) as (other, _):
        pass
    trace(site.alpha, erased[1].id, r"200 .*\(BYE")
    site.beta.run("erase", "caller", "+1 312 555 0142", "--account", "Office", "--yes")
    assert not any(messages(site.alpha, it.id) for it in erased) and messages(site.alpha, other.id)
    site.alpha.run("account", "create", "Gone", "--realm", "gone.example", "--timezone", "UTC")
    site.alpha.run("erase", "account", "Gone", "--yes")
    assert not messages(site.alpha, other.id)


def test_capture_is_turned_off_and_on_during_a_call(site):
    with talking(site) as (caller, called):
        site.alpha.run("switch", "set", "--sip-capture", "off")
        assert "capture off" in site.beta.cli("sip", caller.id).stderr
        site.alpha.run("switch", "set", "--sip-capture", "on")
        talk(caller, called)
    assert trace(site.beta, caller.id, "BYE")[0]["summary"] == "BYE"


def keeps_joined_vias(port):
    unique = secrets.token_hex(8)
    via = f"SIP/2.0/UDP {PHONES};rport;branch=z9hG4bK{unique}"
    text = f"OPTIONS sip:{ALPHA} SIP/2.0\r\nv: {via}, {via}second\r\nf: <sip:a@{PHONES}>;tag=1\r\n"
    text += f"t: <sip:{ALPHA}>\r\ni: {unique}\r\nCSeq: 1 OPTIONS\r\nl: 0\r\n\r\n"
    with udp(PHONES, (ALPHA, port)) as proxy:
        proxy.settimeout(20)
        proxy.send(text.encode())
        return b"second" in proxy.recv(65536)


def test_by_default_capture_is_on_unless_it_loses_vias(site):
    alpha, reasons = site.alpha, [] if keeps_joined_vias(5060) else ["loses_via"]
    alpha.run("switch", "set", "--sip-capture", "default")
    wait_for("it is tested", lambda: [it["reason"] for it in alpha.run("sip")["gaps"]] == reasons)
    # This rescans the profiles.
    alpha.run("switch", "set", "--max-sessions", "900")
    assert keeps_joined_vias(5060) and keeps_joined_vias(5080)
    alpha.run("switch", "set", "--sip-capture", "on")


def check_support(site, *more):
    version = re.search(r"FreeSWITCH (\d+\.\d+\.\d+)", site.beta.cli("switch", "show").stdout)[1]
    support = json.loads(text := site.alpha.text("support"))
    for wanted in [version, "public_address", "16384", site.trunk.address, *more]:
        assert wanted in text
    assert "sofia" in support["freeswitch_log"]
    own = json.loads((site.alpha.dir / "switch/machine.json").read_text())["password"]
    assert not any(secret in text for secret in [own, SECRET, site.phones["101"].password])


def test_the_support_file_covers_the_switch(site):
    check_support(site, "CARRIER", "is_applying")


def test_a_call_is_captured_while_the_node_is_frozen(site):
    os.kill(site.alpha.started["node_pid"], signal.SIGSTOP)
    try:
        assert "alpha did not answer" in site.beta.cli("sip").stderr
        eventually("beta takes over", lambda: site.beta.run("api", "alpha", "status"))
        with talking(site) as (caller, _):
            pass
    finally:
        os.kill(site.alpha.started["node_pid"], signal.SIGCONT)
    trace(site.alpha, caller.id, "BYE")


def test_calls_need_no_keeper_and_no_other_process_gets_their_sip(site):
    alpha, port = site.alpha, json.loads((site.alpha.dir / "switch/machine.json").read_text())
    os.kill(alpha.started["keeper_pid"], signal.SIGKILL)
    wait_for("the keeper is missed", lambda: "no keeper" in alpha.cli("sip").stderr)
    eventually("a node is attached", lambda: alpha.run("api", "alpha", "status"))
    with socket.socket(type=socket.SOCK_DGRAM) as other, talking(site):
        os.kill(alpha.started["node_pid"], signal.SIGKILL)
        check_support(site)
        other.bind(address(port["directory"]))
        up(alpha)
        assert "no SIP traces" in alpha.cli("switch", "show").stdout
        other.setblocking(False)
        with pytest.raises(BlockingIOError):
            while True:
                other.recv(1)
        site.phones["101"].register()
        with pytest.raises(BlockingIOError):
            other.recv(1)
    wait_for("capture resumes", lambda: not alpha.run("sip")["gaps"])
    with talking(site) as (caller, _):
        trace(alpha, caller.id, "ACK")
