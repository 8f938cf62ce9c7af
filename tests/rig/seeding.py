"""Fills a node quickly, through the routes for restores."""

import hashlib
import json
import random
import tarfile
import time
import uuid

from rig.node import ARCHIVE

GREGORIAN_1970 = 62167219200


def store_recordings(node, account, files):
    """Returns each file's SHA-256, by the path that plays it."""
    database, hashes = "account." + account.split("/")[-1], {}
    for file in files:
        name, digest = f"recording-{uuid.uuid4()}-1", hashlib.sha256(file).hexdigest()
        fields = {"pvt_type": "recording", "timestamp": int(time.time()) + GREGORIAN_1970}
        fields["sound"] = {"hash": digest, "bytes": len(file)}
        document = {"database": database, "document": name, "fields": fields}
        node.ask("POST", "/v2/restore", {"documents": [document], "trial": False})
        status, body = node.raw("POST", f"/v2/restore/audio/{database}/{digest}", file)
        assert status == 200, body
        hashes[f"{account}/recordings/{name}/raw"] = digest
    return hashes


def store_records(node, account, count, days=30):
    """Spreads variations of a real, priced CDR over the last days."""
    with tarfile.open(ARCHIVE) as archive:
        files = [archive.extractfile(it) for it in archive if it.name.endswith(".jsonl")]
        model = next(json.loads(it) for file in files for it in file if b'"rated_number"' in it)
    now = int(time.time() * 1000)

    def record(index):
        leg, number = str(uuid.uuid4()), f"+4917139{random.randrange(10**5):05}"
        end = now - (count - index) * days * 86_400_000 // count
        return model | {
            "account": account.split("/")[-1],
            **dict.fromkeys(["uuid", "call"], leg),
            **dict.fromkeys(["callee_id_number", "destination_number", "rated_number"], number),
            **dict.fromkeys(["created_at_ms", "answered_at_ms"], end - 4000),
            **dict.fromkeys(["ended_at_ms", "stored_at_ms"], end),
        }

    for start in range(0, count, 500):
        records = [record(index) for index in range(start, min(start + 500, count))]
        node.ask("POST", "/v2/restore/log", {"records": records})
