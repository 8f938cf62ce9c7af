"""Faxes between fipple's switch and a second FreeSWITCH, which is a carrier and a fax machine."""

import contextlib
import json
import os
import signal
import time
from pathlib import Path

import pytest

from phones.account import Account
from phones.eight_steps import extension
from rig.fax_page import PDF, check_page
from rig.mail import MailServer, use_mail_server
from rig.running import running_nodes, running_switches
from rig.waiting import wait_for

pytestmark = [pytest.mark.freeswitch, pytest.mark.group("faxes"), pytest.mark.needs("pdftoppm")]

MACHINE = "+13125550188"

# The gateway in front of a real fax machine has one too.
BUFFER = ("jitterbuffer", "200:200")

# How late the machine's packets are, once a second.
JITTER_S = 0.06


@contextlib.contextmanager
def machine(far, file, has_t38):
    """Lets the second switch receive a fax into a file."""
    dialplan = Path(far.ask("global_getvar conf_dir"), "dialplan/public/00_a_fax_machine.xml")
    t38 = f"fax_enable_t38={has_t38} fax_enable_t38_request={has_t38}".lower()
    actions = [("multiset", t38), ("answer", ""), BUFFER, ("rxfax", file), ("hangup", "")]
    dialplan.write_text(f"<include>\n{extension('.?' + MACHINE[1:], actions)}</include>\n")
    try:
        far.ask("reloadxml")
        yield t38.replace(" ", ",")
    finally:
        dialplan.unlink()
        far.ask("reloadxml")


def kill_during_fax(cluster, far, victims):
    """Kills nodes when the fax has begun, and adds jitter. Returns whether it goes as T.38."""

    def channel():
        rows = json.loads(far.ask("show channels as json")).get("rows", [])
        return next((row["uuid"] for row in rows if row["application"].endswith("xfax")), None)

    uuid = wait_for("the fax begins", channel)
    cluster.kill(*victims())
    seen = set()

    def has_ended():
        os.kill(far.process, signal.SIGSTOP)
        time.sleep(JITTER_S)
        os.kill(far.process, signal.SIGCONT)
        seen.add(far.ask(f"uuid_getvar {uuid} has_t38"))
        return not channel()

    wait_for("the fax ends", has_ended, 120, pause_s=1)
    return "true" in seen


@pytest.mark.parametrize("has_t38", [True, False], ids=["t38", "audio"])
def test_there_and_back(cluster, account, far, mail, has_t38):
    """Sends the page, and has the other switch send back what it has received."""
    number, file = account.number("fax"), cluster.folder / f"fax-{has_t38}.tif"
    path = f"/v2/accounts/{account.id}/faxes"
    cluster.settle()
    mail.emails.clear()
    before = len(account.ask("GET", "faxes/inbox"))
    with machine(far, file, has_t38) as settings:
        query = f"raw?from_number={number}&to_number={MACHINE}&retries=0"
        sent = json.loads(cluster.ask("a", "POST", f"{path}/{query}", PDF, "application/pdf"))
        was_t38 = [kill_during_fax(cluster, far, lambda: list(cluster.nodes))]
    cluster.settle()

    def result():
        fax = account.ask("GET", f"faxes/outgoing/{sent['data']['id']}")
        return fax["folder"] == "outbox" and fax

    fax = wait_for("the fax is in the outbox", result, 60)
    assert (fax["status"], fax["pages"], fax["attempts"]) == ("completed", 1, 1), fax
    settings += f",origination_caller_id_number={MACHINE}"
    settings += f",execute_on_answer='{' '.join(BUFFER)}'"
    call = f"sofia/external/{number}@{cluster.switch.external}"
    far.ask(f"bgapi originate {{{settings}}}{call} &txfax({file})")
    was_t38.append(kill_during_fax(cluster, far, lambda: {cluster.attached(), "b"}))
    assert was_t38 == [has_t38] * 2, f"T.38 there and back: {was_t38}"
    wait_for("the fax is in the inbox", lambda: len(account.ask("GET", "faxes/inbox")) > before, 60)
    fax = account.ask("GET", "faxes/inbox")[0]
    assert (fax["from_number"], fax["to_number"], fax["pages"]) == (MACHINE, number, 1), fax
    cluster.settle()
    # A node that has just restarted may still be fetching what was written while it was down.
    account.wait_until_applied()
    check_page(cluster.ask("a", "GET", f"{path}/inbox/{fax['id']}/attachment"))
    [message] = wait_for("the email arrives", lambda: mail.emails, 90)
    assert message["Subject"] == "Fax from City Lab (312) 555-0188"
    [pdf] = [part for part in message.walk() if part.get_content_type() == "application/pdf"]
    check_page(pdf.get_payload(decode=True))


@pytest.fixture(scope="module")
def site(request):
    with running_switches(request, 2) as started:
        yield started


@pytest.fixture(scope="module")
def far(site):
    """The second switch, which no node controls."""
    _, switches = site
    return switches[1]


@pytest.fixture(scope="module")
def cluster(site):
    folder, switches = site
    with running_nodes(folder, switches[:1]) as running:
        yield running


@pytest.fixture(scope="module")
def account(cluster, far):
    account = Account(cluster, 1)
    account.add_carrier("telco", far.external, "--address", far.host)
    account.ask("PUT", f"phone_numbers/{account.number('fax')}", {})
    account.ask("PUT", "contacts", {"name": "City Lab", "number": "+13125550100", "fax": MACHINE})
    account.add_flow(["fax"], "receive_fax", {"emails": ["desk@practice.example"]}, {})
    wait_for("the gateway is there", lambda: account.id in cluster.switch.ask("sofia status"))
    yield account
    cluster.settle()
    cluster.run("carrier", "remove", account.id, "telco")


@pytest.fixture(scope="module")
def mail(cluster):
    server = MailServer()
    use_mail_server(cluster, server.address)
    return server
