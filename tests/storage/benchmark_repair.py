"""Time and memory of checking, repairing and handing over many CDRs.

RECORDS=1000000 tests/storage/run target/release/fipple benchmark_repair.py -s
"""

import json
import os
import re
import shutil
import subprocess
import time
import uuid
from contextlib import contextmanager
from pathlib import Path

from rig.node import start_all
from rig.waiting import eventually
from storage.test_repair import copies, kill, newcomer, stored_cdrs, wait_until_repaired

RECORDS = int(os.environ.get("RECORDS", 1_000_000))
HOUR = 3600


def cpu_seconds(node):
    fields = Path(f"/proc/{node.process.pid}/stat").read_text().split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


@contextmanager
def measured(what, *nodes):
    start, before = time.monotonic(), [cpu_seconds(node) for node in nodes]
    yield
    print(f"{what}: {time.monotonic() - start:.0f} s")
    for node, used in zip(nodes, before, strict=True):
        status = Path(f"/proc/{node.process.pid}/status").read_text()
        peak = int(re.search(r"VmHWM:\s*(\d+)", status)[1]) // 1024
        print(f"  {node.name}: {cpu_seconds(node) - used:.1f} s of CPU, peak {peak} MB", flush=True)


def test_many_cdrs_in_one_day(cluster):
    nodes = cluster.unpack()
    empty, holder, dead = sorted(nodes, key=lambda node: len(stored_cdrs(node)))
    (file,) = holder.dir.glob("records-*.jsonl")
    cdr = json.loads(file.read_text().splitlines()[-1])
    with file.open("a") as out:
        for _ in range(RECORDS):
            cdr["uuid"] = cdr["call"] = str(uuid.uuid4())
            cdr["stored_at_ms"] += 1
            cdr["ended_at_ms"] += 1
            out.write(json.dumps(cdr, separators=(",", ":")) + "\n")
    start_all([empty, dead])
    kill(dead, empty)
    holder.start()
    with measured("repair", holder, empty):
        eventually("removal", lambda: empty.run("members", "remove", dead.name))
        wait_until_repaired(holder, empty, seconds=HOUR)
    assert len(stored_cdrs(empty)) == RECORDS + 20
    with measured("idle", holder, empty):
        time.sleep(65)
    new = newcomer(cluster, "new", empty)
    eventually("it has counted", lambda: not copies(new)["is_counting"])
    with measured("leave", empty, new):
        subprocess.run(holder.command("leave"), env=holder.env, check=True)
    assert len(stored_cdrs(new)) == RECORDS + 20
    cluster.close()
    shutil.rmtree(cluster.folder)
