"""Work that must not grow with the cluster's age or size. With `-s`, it prints figures."""

import hashlib
import json
import os
import time
from pathlib import Path

import pytest

from rig.installed import FAKETIME
from rig.node import form
from rig.ports import free_address
from rig.waiting import eventually

DAY_MS = 86_400_000


def has_renewed(node, days):
    day = time.strftime("%F", time.gmtime(time.time() + days * DAY_MS / 1000))
    return any("fs1-at-" in file.read_text() for file in node.dir.glob(f"log-{day}.jsonl"))


@pytest.mark.needs(FAKETIME)
@pytest.mark.simulator
def test_checkpoints_are_bounded_while_a_member_is_down(cluster):
    switch = cluster.emulate_switch(address := free_address())
    a, b, c = form([cluster.node(it, f"--switch=fs1={address}").set_clock(0) for it in "abc"])
    shop = a.run("account", "create", "Shop", "--realm", "shop.example")["id"]
    document = f"account.{shop}", f"payment-pot-{hashlib.sha256(b'fs1').hexdigest()[:16]}"
    a.run("credit", "enable", "Shop")

    def writes_after(hours):
        for node in (a, b, c):
            node.set_clock(hours / 24)
        time.sleep(2)
        eventually("it pays", lambda: a.run("credit", "pay", "Shop", 1, "--id", f"at-{hours}"))
        time.sleep(2)
        return len(a.run("docs", "history", *document))

    first, before = writes_after(0), writes_after(2)
    assert first < before
    c.stop()
    assert [writes_after(hours) for hours in (4, 24, 6 * 24)] == [before] * 3
    weekly = [writes_after(8 * 24 * week) - before for week in range(1, 15)]
    assert weekly == [*range(1, 13), 12, 12]

    # Only the log has the last booking, and would forget it after 90 days.
    a.run("credit", "withdraw", "Shop", 5, "--id", "last")
    switch.kill()
    for days in (170, 230):
        for node in (a, b):
            node.set_clock(days)
        eventually("the copy is renewed", lambda days=days: has_renewed(a, days), 90)
    assert a.run("credit", "show", "Shop")["balance"] == "14.00"


@pytest.mark.needs(FAKETIME)
def test_a_months_sums_are_the_same_from_stored_totals(cluster):
    lines = [file.read_text() for node in cluster.unpack() for file in node.dir.glob("rec*.jsonl")]
    cdr = next(json.loads(it) for it in "".join(lines).splitlines() if '"price":"0.09"' in it)
    node = cluster.node("lone", "--record-days", 36500).set_clock(40)
    node.run("init", "--name", node.name)
    for day in range(1, 21):
        ended = {"ended_at_ms": cdr["ended_at_ms"] - (29 - day) * DAY_MS}
        copies = [cdr | ended | {"uuid": f"leg-{day}-{number}"} for number in range(500)]
        text = "".join(json.dumps(it, separators=(",", ":")) + "\n" for it in copies)
        (node.dir / f"records-2026-12-{day:02}.jsonl").write_text(text)

    def sums():
        began = time.monotonic()
        rows = node.run("records", "--since", "2026-12-01", "--by", "month,account,carrier")
        print(f"10,000 calls in {time.monotonic() - began:.2f} s")
        # One page has room for the CDRs of these days.
        query = f"account={cdr['account']}&until_ms={cdr['ended_at_ms'] - 24 * DAY_MS}"
        return rows, node.ask("GET", f"/v2/records/sums?{query}")

    node.start()
    [row], days = listed = sums()
    assert len(days) == 4
    assert (row["calls"], row["price"]) == (10_000, "900.00")
    eventually("the days are stored", lambda: len(list(node.dir.glob("totals-*.jsonl"))) == 20, 240)
    assert sums() == listed


@pytest.mark.simulator
def test_a_hundred_switches_have_three_probes_each(cluster):
    node = cluster.node("a")
    node.run("init", "--name", node.name)
    with (node.dir / "fipple.toml").open("a") as settings:
        for number in range(100):
            cluster.emulate_switch(address := free_address())
            settings.write(f'[[switch]]\nname = "fs{number}"\naddress = "{address}"\n')
            settings.write(f'sip = "127.0.1.{number + 1}:5080"\n')
    node.start()

    def cpu_seconds():
        fields = Path(f"/proc/{node.process.pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def attached():
        return sum(bool(one.get("attached_to")) for one in node.ask("GET", "/v2/cluster/switches"))

    eventually("all are attached", lambda: attached() == 100, 180)
    [probe] = eventually("there is a probe", lambda: node.ask("GET", "/v2/probes"))
    assert len(probe["paths"]) == 300
    before = cpu_seconds()
    time.sleep(60)
    print(f"100 switches take {(cpu_seconds() - before) / 60:.0%} of the node's core")
