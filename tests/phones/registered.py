"""The memory that a node needs for many registered phones, and what it tells other nodes."""

import json
import subprocess
import time
from pathlib import Path

from rig.ports import free_port

ACCOUNTS = 25

# How many phones register in a second, which keeps one core of the switch busy, and how many of
# them do so again.
RATE, REFRESHED = 150, 3_000

# The most that the phones may add to a node's memory, in MB.
MEMORY = 30


def registered(cluster, folder, phones):
    """Registers many phones, and then some of them again."""
    cluster.settle()
    make_room(cluster.switch)
    logins = [login for number in range(ACCOUNTS) for login in add(cluster, folder, number, phones)]
    users = folder / "users.csv"
    users.write_text("SEQUENTIAL\n" + "".join(f"{';'.join(login)}\n" for login in logins))
    time.sleep(30)
    before = {name: memory(node) for name, node in cluster.nodes.items()}
    log_in(cluster, folder, users, len(logins))
    more = {name: memory(node) - before[name] for name, node in cluster.nodes.items()}
    changes = merged(cluster)
    log_in(cluster, folder, users, min(REFRESHED, len(logins)))
    assert merged(cluster) == changes, "refreshed registrations cause traffic between nodes"
    used = ", ".join(f"{name} {size:.1f} MB" for name, size in more.items())
    assert max(more.values()) < MEMORY, f"the nodes need more memory: {used}"
    return f"{len(logins)} phones, memory of the nodes: {used}"


def make_room(switch):
    """Lets one switch stand in for the several that so many phones would need."""
    # These phones neither answer pings nor refresh every two minutes.
    switch.override("internal", "all-reg-options-ping", "false")
    switch.override("internal", "sip-force-expires-max", 3600)
    # SQLite prefers this index to that of the users, and then reads every row for each new phone.
    query = "freeswitch.Dbh('sofia_reg_internal'):query('drop index sr_profile_name')"
    assert switch.ask(f"lua ~stream:write(tostring({query}))") == "true"


def add(cluster, folder, number, phones):
    """Adds an account with its share of the phones, and returns their logins."""
    realm = f"many-{number}-{int(time.time())}.example"
    account = cluster.run("account", "create", f"Many {number}", "--realm", realm)["id"]
    names = [f"{index}" for index in range(10_000, 10_000 + phones // ACCOUNTS)]
    sip = [{"username": name, "password": f"secret-{name}"} for name in names]
    devices = [
        {"id": f"phone{one['username']}", "fields": {"pvt_type": "device", "name": "x", "sip": one}}
        for one in sip
    ]
    lines = [{"fipple_export": 1, "account_id": account}, *devices, {"documents": len(devices)}]
    file = folder / "phones.json"
    file.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    cluster.text("import", file)
    proof = "[authentication username={username} password={password}]"
    return [(one["username"], realm, proof.format(**one)) for one in sip]


def log_in(cluster, folder, users, count):
    """Registers each phone."""
    text = Path(__file__).with_name("register.xml").read_text()
    fields = {"service": "[field0]", "realm": "[field1]", "authentication": "[field2]"}
    for name, value in {**fields, "contact": "9"}.items():
        text = text.replace(f"[{name}]", value)
    scenario = folder / "registered.xml"
    scenario.write_text(text)
    command = ["sipp", cluster.switch.sip, "-sf", scenario, "-inf", users, "-i", "127.0.0.1"]
    command += ["-p", str(free_port()), "-nostdin", "-m", str(count), "-r", str(RATE)]
    with (folder / "registered.log").open("wb") as output:
        done = subprocess.run(
            command, stdout=output, stderr=output, timeout=60 + 3 * count / RATE, check=False
        )
    assert done.returncode == 0, f"some phones did not register: {folder / 'registered.log'}"


def memory(node):
    """The resident memory of a node, in MB."""
    lines = Path(f"/proc/{node.process.pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) / 1000 for line in lines if line.startswith("VmRSS"))


def merged(cluster):
    """How many changes of documents the nodes have got from each other."""
    time.sleep(10)
    counts = []
    for node in cluster.nodes:
        lines = cluster.ask(node, "GET", "/metrics").decode().splitlines()
        counts += [line for line in lines if line.startswith("fipple_document_changes_merged")]
    return counts
