"""Backups and audio in a bucket with S3 Object Lock."""

import json
import threading
from contextlib import closing
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from xml.etree import ElementTree

import pytest

from rig.seeding import store_recordings
from rig.waiting import eventually
from storage.bakery import add_greeting, audio_hash, wav
from storage.s3 import S3
from storage.test_backup_schedule import key, office, schedule

pytestmark = pytest.mark.needs("minio", "curl")

RETENTION = """<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>
<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>
</ObjectLockConfiguration>"""


class RequireChecksum(BaseHTTPRequestHandler):
    """A proxy with Amazon's rule. MinIO verifies a checksum, but does not insist on one."""

    def relay(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        if self.command == "PUT" and "Content-MD5" not in self.headers:
            self.send_error(400)
            return
        with closing(HTTPConnection(self.server.upstream, timeout=60)) as connection:
            connection.request(self.command, self.path, body, dict(self.headers))
            response = connection.getresponse()
            self.send_response_only(response.status)
            for name in ("Content-Length", "Content-Range"):
                if value := response.getheader(name):
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(response.read())

    do_GET = do_HEAD = do_PUT = do_DELETE = relay


@pytest.fixture
def s3(cluster):
    s3 = S3(cluster)
    assert not s3.request("PUT", "locked", "-H", "x-amz-bucket-object-lock-enabled: true")
    assert not s3.request("PUT", "locked?object-lock=", "--data", RETENTION)
    with ThreadingHTTPServer(("127.0.0.1", 0), RequireChecksum) as proxy:
        proxy.upstream, s3.endpoint = s3.address, f"http://127.0.0.1:{proxy.server_port}"
        threading.Thread(target=proxy.serve_forever).start()
        yield s3
        proxy.shutdown()


def current(s3, kind="Version"):
    """The ID of each object's latest version, if it is of this kind."""
    entries = ElementTree.fromstring(s3.request("GET", "locked?versions=")).findall("{*}" + kind)
    latest = [it for it in entries if it.findtext("{*}IsLatest") == "true"]
    return {it.findtext("{*}Key"): it.findtext("{*}VersionId") for it in latest}


def test_backups_are_pruned_and_outlive_their_deletion(cluster, s3):
    a, spare = cluster.node("a").found(), cluster.node("spare")
    a.env |= s3.credentials
    spare.env |= s3.credentials
    account, target = office(a), f"s3://locked?endpoint={s3.endpoint}"
    kept, gone = (add_greeting(a, account) for _ in range(2))
    schedule(a, target)
    first = current(s3)
    a.ask("DELETE", gone.removesuffix("/raw"))
    # The snapshot cannot be made to expire: the server refuses a client whose clock is ahead.
    s3.request("DELETE", "locked/" + next(it for it in first if it.startswith("snapshots/")))
    assert a.run("backup", "run", "--verify")["health"] == "ok"
    second = current(s3)
    assert any(name.startswith("data/") for name in first.keys() - second.keys())
    assert not any(name.startswith("locks/") for name in second)

    for name, version in second.items():
        assert "WORM" in s3.request("DELETE", f"locked/{name}?versionId={version}")
        s3.request("DELETE", f"locked/{name}")
    assert spare.cli("restore", target, *key(a), "--yes").returncode
    markers = current(s3, "DeleteMarker")
    for name in second:
        s3.request("DELETE", f"locked/{name}?versionId={markers[name]}")
    spare.run("restore", target, *key(a), "--yes")
    assert audio_hash(spare.start(), kept) == audio_hash(a, kept) is not None


def test_a_recording_is_stored_played_and_erased(cluster, s3):
    a = cluster.node("a").found()
    store = {"endpoint": s3.endpoint, "bucket": "locked", "access_key": "fipple"}
    a.run("docs", "put", "cluster", "recordings", json.dumps(store | {"secret": s3.secret}))
    [(path, expected)] = store_recordings(a, office(a), [wav(5)]).items()
    # Leaving moves it to S3 at once.
    b = cluster.node("b").join(a)
    eventually("the first node leaves", lambda: a.run("leave"))
    eventually("the other one is alone", lambda: len(b.run("members")) == 1)
    assert expected in str(current(s3)) and not list(b.dir.glob("audio/*/*/*.wav"))
    assert audio_hash(b, path) == expected
    b.run("erase", "account", "Office", "--yes", "--wait", 120)
    assert expected not in str(current(s3))
