"""`fipple records follow --to` with a real PostgreSQL, files, a web server and taxes.

A customer calls outside through an emulated switch and three nodes. PostgreSQL and the web server
are away for `--records` CDRs. Meanwhile the attached node and all followers are killed and started
again. Then each sink must have each CDR once, and each price its tax from deploy/taxes/vat.py.
"""

import csv
import hashlib
import hmac
import sys
import time
from decimal import Decimal

import pytest

from rig.cluster import NODES
from rig.emulator import EmulatedSwitch
from rig.installed import POSTGRES, REPOSITORY, environment
from rig.ports import HOST, free_address
from rig.postgres import Postgres
from rig.running import running_nodes
from rig.waiting import eventually
from rig.webhooks import Receiver

pytestmark = [pytest.mark.simulator, pytest.mark.needs(POSTGRES)]
SECRET = "a key for tests"


class Billing(Receiver):
    """Keeps each batch once. The response to every fifth request gets lost."""

    def respond(self, headers, body):
        signature = "sha256=" + hmac.new(SECRET.encode(), body, hashlib.sha256).hexdigest()
        if self.status != 204 or headers["X-Fipple-Signature"] != signature:
            return 503
        return None if len(self.bodies) % 5 == 4 else 204

    def uuids(self):
        batches = {event["batch"]: event["records"] for event in self.events}
        return [record["uuid"] for batch in batches.values() for record in batch]


def sell(cluster):
    """Adds a seller with a carrier and a tax engine, and returns its customer's phone."""

    def put(path, **data):
        return cluster.at().ask("PUT", f"/v2/accounts{path}", data)["id"]

    seller = put("", name="Seller", realm="seller.example")
    limits = {"resource_consuming_calls": None}
    customer = put(f"/{seller}", name="Bakery", limits=limits, realm="bakery.example", country="DE")
    put(f"/{seller}/resources", name="telco", gateways=[{"server": "telco.example"}])
    put(f"/{customer}/callflows", numbers=["no_match"], flow={"module": "resources"})
    decks = [("cost", "0,01", "--carrier=telco"), ("retail", "0,029", "--for=Bakery")]
    for name, price, user in decks:
        file = cluster.folder / f"{name}.csv"
        file.write_text(f"Vorwahl;Preis EUR;Takt\n49;{price};60/60\n")
        cluster.run("rates", "import", file, "--deck", name, user, "--yes")
    engine = free_address(HOST)
    command = [sys.executable, REPOSITORY / "deploy/taxes/vat.py", "--listen", engine, "DE=19"]
    cluster.spawn("vat", command, environment() | {"TAX_SECRET": SECRET})
    cluster.run("docs", "put", "cluster", "webhooks", '{"allow": ["127.0.0.1"]}')
    put(f"/{seller}/webhooks", name="VAT", hook="tax", uri=f"http://{engine}", secret=SECRET)
    return f"101:{cluster.run('phone', 'add', 'Bakery', '101')['password']}@bakery.example"


def records(cluster):
    return cluster.records("--since", "1d")


def check_outage(machines, count, rate):
    switch = EmulatedSwitch(machines, nodes=[free_address(HOST) for _ in NODES])
    cluster = machines.enter_context(running_nodes(machines.folder, [switch]))
    postgres, billing, phone = machines.enter_context(Postgres()), Billing(), sell(cluster)
    postgres.start()
    sinks = {
        "a": [postgres.url],
        "b": [cluster.folder / "files", "--csv", "--every", "3"],
        "c": [f"{billing.url}calls", "--secret", SECRET],
    }

    def follow(node):
        command = cluster.at(node).command("records", "follow", "--to", *sinks[node])
        return cluster.spawn(f"sink-{node}", command)

    followers = list(map(follow, sinks))
    switch.restart("--phone", phone, "--rate", rate, "--patience=1.5", "--destination=030123456")
    eventually("it fills", lambda: postgres.ask("SELECT 1 FROM fipple_records WHERE price > 0"))
    postgres.stop()
    billing.status = 503
    before = len(records(cluster))

    def passes(more):
        time.sleep(3)
        return len(records(cluster)) >= before + more

    eventually("a third of the records is there", lambda: passes(count // 3), 600)
    cluster.kill(eventually("a node is attached", cluster.attached))
    for node, follower in zip(sinks, followers, strict=True):
        follower.kill()
        follower.wait()
        follow(node)
    eventually("all records are there", lambda: passes(count), 600)
    billing.status = 204
    postgres.start()
    time.sleep(3)
    cluster.settle()
    switch.kill()
    check_sinks(cluster, postgres, billing)
    check_sums(cluster, postgres)


def check_sinks(cluster, postgres, billing):
    def in_files():
        files = (file.read_text().splitlines() for file in cluster.folder.glob("files/*.csv"))
        return [row["uuid"] for lines in files for row in csv.DictReader(lines)]

    def in_table():
        return postgres.ask("SELECT uuid FROM fipple_records")

    for name, uuids in {"table": in_table, "files": in_files, "web": billing.uuids}.items():
        eventually(
            f"{name} has each record once",
            lambda it=uuids: sorted(it()) == sorted(one["uuid"] for one in records(cluster)),
        )


def check_sums(cluster, postgres):
    def priced():
        return [one for one in records(cluster) if Decimal(one.get("price", 0))]

    eventually("each price has its tax", lambda: all("taxes" in one for one in priced()))
    count, (total,) = len(priced()), cluster.run("records", "--since", "1d", "--by", "account")
    sums = postgres.ask("SELECT sum(price), sum(cost) FROM fipple_records")[0].split("|")
    expected = [count * Decimal(amount) for amount in ["0.029", "0.01", "0.00551"]]
    assert [Decimal(total[name]) for name in ["price", "cost", "tax"]] == expected, total
    assert [Decimal(one) for one in sums] == expected[:2], sums


def test_each_sink_gets_each_cdr_once_after_an_outage(machines, options):
    check_outage(machines, options.records or 300, options.rate or 3)
