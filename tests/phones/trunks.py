"""Two carriers: which one gets a call, what it is sent, and what the call costs."""

import json
import math
import time
from contextlib import contextmanager
from decimal import Decimal

from phones.account import MOBILE, RINGS_S
from rig.hearing import accept, talk
from rig.peer import RINGS, SILENT, Answer, forwards
from rig.waiting import wait_for

# The statuses with which a call is over, and those after which the next carrier gets it.
FINAL = [404, 410, 480, 484, 486, 487, 600, 603, 604, 606]
NEXT = [400, 401, 402, 403, 407, 408, 488, 500, 502, 503, 504]

# Each names the cause that would mean the opposite.
BUSY, FAILURE = "Reason: Q.850;cause=17", "Reason: Q.850;cause=41"


@contextmanager
def changed(company, name, gateway=None, **fields):
    """Changes a carrier, and its gateway, for a while."""
    account = company.account
    found = next(one for one in account.ask("GET", "resources") if one["name"] == name)
    path = f"resources/{found['id']}"
    before = account.ask("GET", path)
    account.ask("PATCH", path, {**fields, "gateways": [before["gateways"][0] | (gateway or {})]})
    account.wait_until_applied()
    try:
        yield
    finally:
        account.ask("POST", path, before)
        account.wait_until_applied()


def is_passed_on(company, *script):
    """Whether the second carrier gets a call that the first one answers like this."""
    company.forget()
    company.carrier.script = script
    caller = company.phone("101").call(MOBILE)
    wait_for("the call ends or is answered", lambda: caller.has_ended or company.backup.received)
    assert company.carrier.received, "the first carrier did not get the call"
    if company.backup.received:
        wait_for("the second carrier answers", lambda: caller.status == 200)
    return bool(company.backup.received)


def statuses(company):
    """A carrier answers every status, with and without a Reason."""
    wrong = []
    for status in FINAL + NEXT:
        company.forgive()
        for headers in [(), (BUSY if status in NEXT else FAILURE,)]:
            if is_passed_on(company, Answer(0.05, status, headers)) != (status in NEXT):
                wrong.append((status, *headers))
    assert not wrong, f"wrong after {wrong}"


def statuses_after_ringing(company):
    """Once the called phone has rung, only a failure of the carrier leads to the next one."""
    for status, goes_on in [(503, True), (408, False), (403, True), (488, False)]:
        assert is_passed_on(company, RINGS, Answer(0.3, status)) == goes_on, status


def own_statuses(company):
    """A carrier means "no route here" with 404, and "give up" with 502."""
    with changed(company, "telco", next_codes=[404], final_codes=[502]):
        assert is_passed_on(company, Answer(0.05, 404))
        assert not is_passed_on(company, Answer(0.05, 502))


def silent(company):
    """A carrier says nothing: the next one has the call within seven seconds."""
    company.carrier.script = SILENT
    caller = company.phone("101").call(MOBILE)
    talk(caller, company.backup.gets_call(within=7))


def one_ring_time(company):
    """A carrier fails late, and nobody answers at the next: the caller waits one ring time."""
    company.carrier.script, company.backup.script = [RINGS, Answer(3, 503)], [RINGS]
    company.customer_calls("mobile")
    company.carrier.gets_call()
    begun = time.monotonic()
    second = company.backup.gets_call()
    wait_for("the second carrier stops ringing", lambda: second.has_ended)
    assert abs(time.monotonic() - begun - RINGS_S) < 1.5, time.monotonic() - begun


def rests(company):
    """A carrier that has failed five times gets no calls, and one a minute later tries it."""

    def state():
        states = company.cluster.run("carriers", company.account.id)
        return next(one["state"] for one in states if one["carrier"] == "telco")

    for _ in range(5):
        assert state() == "registered"
        assert is_passed_on(company, Answer(0.05, 503))
    since = time.monotonic()
    company.forget()
    talk(company.phone("101").call(MOBILE), company.backup.gets_call())
    assert not company.carrier.received, "the carrier got a sixth call"
    assert state() == "resting", state()
    assert "carriers rest" in company.cluster.text("status"), "`fipple status` does not warn"
    company.forget()
    time.sleep(61 - (time.monotonic() - since))
    talk(company.phone("101").call(MOBILE), company.carrier.gets_call())
    assert state() == "registered"


def full(company):
    """A carrier that takes one call is skipped while it has one."""
    with changed(company, "telco", calls=1):
        first = company.phone("101").call(MOBILE)
        talk(first, company.carrier.gets_call())
        talk(company.phone("102").call(MOBILE), company.backup.gets_call())
        first.hang_up()
        time.sleep(1)
        talk(company.phone("103").call(MOBILE), company.carrier.gets_call())


def paced(company):
    """A carrier that takes one call a second gets one of three that begin together."""
    phones = [company.phone(name) for name in ["101", "102", "103"]]
    with changed(company, "telco", calls_per_second=1):
        calls = [phone.call(MOBILE) for phone in phones]
        wait_for("all are answered", lambda: all(call.status == 200 for call in calls))
        assert [len(company.carrier.received), len(company.backup.received)] == [1, 2]


def own_manner(company):
    """Each carrier gets the numbers, headers and codecs that it wants."""
    gateway = {
        "invite_format": "npan",
        "caller_id_format": "strip_plus",
        "codecs": ["PCMU"],
        "custom_sip_headers": {"X-Trunk": "a=1;b"},
    }
    with changed(company, "backup", gateway, caller_id_number="+13125550000"):
        assert is_passed_on(company, Answer(0.05, 403))
        first, second = company.carrier.gets_call(), company.backup.gets_call()
    assert (first.number, first.request.header("X-Trunk")) == (f"+1{MOBILE}", "")
    assert (second.number, second.request.header("X-Trunk")) == (MOBILE, "a=1;b")
    assert "sip:13125550000@" in second.request.header("From"), second.request.lines
    assert "PCMU" in second.request.body and "PCMA" not in second.request.body


def diversion(company):
    """A forwarded call names the first caller, and the number that forwards it."""
    company.phone("101").script, company.carrier.script = forwards(MOBILE), [Answer(0.05, 403)]
    customer = company.customer_calls()
    mobile = company.backup.gets_call()
    accept(mobile)
    talk(customer, mobile)
    own, header = f"<sip:{company.account.number('desk')}@", mobile.request.header
    assert header("Diversion").startswith(own), mobile.request.lines
    assert header("P-Asserted-Identity").startswith(own), mobile.request.lines
    assert "sip:+491701111111@" in header("From"), mobile.request.lines


def priced(company):
    """The cheaper carrier gets a call, its record has price and cost, and none makes a loss."""
    cluster, own = company.cluster, ["--account", company.account.id]

    def load(name, price, *user):
        file = cluster.folder / f"{company.account.id}-{name}.csv"
        file.write_text(f"Destination,Prefix,Rate USD,Increment\nChicago (IL),1312,{price},1/1\n")
        cluster.run("rates", "import", str(file), "--deck", name, "--yes", *own, *user)
        company.account.wait_until_applied()

    def record():
        lines = cluster.text("records", *own).splitlines()
        return next((one for one in map(json.loads, lines) if "price" in one), None)

    try:
        load("retail", "0.60", "--for", company.account.id)
        load("telco", "0.30", "--carrier", "telco")
        load("backup", "0.06", "--carrier", "backup")
        with changed(company, "telco", weight_cost=99):
            caller = company.phone("101").call(MOBILE)
            talk(caller, company.backup.gets_call())
            # A call keeps the price with which it has begun.
            load("retail", "0.03")
            caller.hang_up()
            found = wait_for("the record is there", record, 20)
            seconds = math.ceil((found["ended_at_ms"] - found["answered_at_ms"]) / 1000)
            assert found["charged_seconds"] == seconds > 1, found
            amounts = [Decimal(found[name]) for name in ["price", "cost"]]
            assert amounts == [Decimal(seconds) / 100, Decimal(seconds) / 1000], found
            assert (found["currency"], found["rate_name"]) == ("USD", "Chicago (IL)"), found
            refused = company.phone("101").call(MOBILE)
            wait_for("a call below cost is refused", lambda: refused.has_ended)
            assert not company.carrier.received + company.backup.received
    finally:
        users = ["--for", company.account.id, "--carrier", "telco", "--carrier", "backup"]
        cluster.run("rates", "unset", *own, *users)
        company.account.wait_until_applied()


TRUNKS = {
    "carrier-rests": rests,
    "carrier-statuses": statuses,
    "carrier-statuses-after-ringing": statuses_after_ringing,
    "carrier-own-statuses": own_statuses,
    "carrier-silent": silent,
    "carrier-one-ring-time": one_ring_time,
    "carrier-full": full,
    "carrier-paced": paced,
    "carrier-own-manner": own_manner,
    "carrier-diversion": diversion,
    "carrier-prices": priced,
}
