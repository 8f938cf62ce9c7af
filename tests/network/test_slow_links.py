"""Audio, exports, backups and `leave` over a thin, lossy or reordering uplink."""

import hashlib
import itertools
import os
import re
import signal
from contextlib import contextmanager
from statistics import median
from types import SimpleNamespace

import pytest

from network.lab.internet import Router
from network.lab.links import LOSSY, REORDERING, THIN, Shape
from network.lab.nodes import HostedNode
from rig.seeding import store_recordings, store_records
from rig.waiting import eventually, wait_for

SHAPES = {"thin": THIN, "lossy": LOSSY, "reordering": REORDERING}
NUMBERS = itertools.count(100)
# One page of them is too much for a fixed timeout at 300 kbit/s, and so is one piece of audio.
CDRS, AUDIO_BYTES = 300, 300_000


@pytest.fixture(scope="module")
def kind():
    """No switch is needed."""


@pytest.fixture
def place(internet, machines):
    """Returns a node on a new machine: a public one, or else behind NAT."""

    def place(name, *flags, has_nat=False, binary=None):
        number = next(NUMBERS)
        name = f"{name}{number}"
        if has_nat:
            outermost = Router(internet, f"{name}-router", number, "192.168.1")
            host = outermost.host(name, 10)
        else:
            outermost = host = internet.host(name, number)
        node = HostedNode(machines, host, *flags, binary=binary)
        node.uplink = lambda: internet.uplink(outermost)
        return node

    return place


def fill(node, files=1, cdrs=CDRS):
    """Gives a node an account with CDRs and audio."""
    account = node.run("account", "create", "Office", "--realm", "office.example")["id"]
    path = f"/v2/accounts/{account}"
    audio = store_recordings(node, path, [os.urandom(AUDIO_BYTES) for _ in range(files)])
    store_records(node, path, cdrs, days=1)
    return SimpleNamespace(id=account, path=path, audio=audio)


def join(node, seed, office, *token_flags):
    node.join(seed, *token_flags)
    eventually("the documents have arrived", lambda: node.ask("GET", office.path), 180)


def check_audio(node, office):
    for path, digest in office.audio.items():
        assert hashlib.sha256(node.fetch("GET", path)).hexdigest() == digest


def check_cdrs(node):
    done = node.cli("records", "--csv", "--since", "2d")
    assert done.returncode == 0, done.stderr
    assert len(done.stdout.splitlines()) == 1 + CDRS


def counted(node, metric):
    """The sum over all labels."""
    metrics = node.fetch("GET", "/metrics").decode()
    return sum(map(int, re.findall(rf"^{metric}_total\S* (\d+)$", metrics, re.MULTILINE)))


@contextmanager
def calls_come_first(uplink, *nodes):
    """Nobody is declared down, and RTP would not wait in the link's buffer."""
    lost = [counted(node, "fipple_members_lost") for node in nodes]
    start = len(uplink.waits_ms())
    yield
    waits_ms = uplink.waits_ms()[start:]
    print(f"{len(waits_ms)} s, waits in the buffer: {waits_ms}")
    assert [counted(node, "fipple_members_lost") for node in nodes] == lost
    assert median(waits_ms) < 200 and max(waits_ms) < 600, waits_ms


@pytest.mark.parametrize("shape", SHAPES)
def test_a_distant_member_reads_and_backs_up_everything(place, machines, shape):
    # Two members have all copies, so the third one has to fetch the CDRs.
    head, cloud, far = place("head").found(), place("cloud"), place("far")
    cloud.join(head)
    office = fill(head)
    uplink = far.uplink()
    uplink.shape(SHAPES[shape])
    join(far, head, office)
    with calls_come_first(uplink, head, cloud, far):
        check_audio(far, office)
        check_cdrs(far)
        exported = far.run("export", office.id, machines.folder / "office.jsonl")
        assert exported["audio_files"] == 1
        file = machines.folder / "backup"
        assert far.run("backup", file)["complete"]
    summary = far.run("backup", "verify", file)
    assert (summary["records"], summary["audio_files"]) == (CDRS, 1)


@pytest.mark.parametrize("shape", SHAPES)
def test_a_member_hands_over_its_only_copies(place, shape):
    head, cloud = place("head").found(), place("cloud")
    office = fill(head, files=2)
    uplink = cloud.uplink()
    uplink.shape(SHAPES[shape])
    join(cloud, head, office)
    done = head.cli("leave")
    assert done.returncode == 0 and "warning" not in done.stderr, done.stderr
    if shape == "thin":
        assert re.search(r"MB to or from other nodes at \d+ kbit/s", done.stderr)
        assert max(uplink.waits_ms()) < 600
    head.kill()
    check_audio(cloud, office)
    check_cdrs(cloud)


@pytest.mark.parametrize("shape", SHAPES)
def test_audio_crosses_a_relay(place, shape):
    head, cloud = place("head").found(), place("cloud")
    cloud.join(head)
    office = fill(head, files=0)
    edge = place("edge", "--zone", "branch", has_nat=True)
    edge.host.sh(f"ip route add blackhole {head.host.ip}")
    uplink = edge.uplink()
    join(edge, cloud, office, "--role", "edge", "--zone", "branch", "--account", office.id)

    def is_relayed():
        before = counted(cloud, "fipple_relayed_bytes")
        check_audio(edge, office)
        return counted(cloud, "fipple_relayed_bytes") - before > AUDIO_BYTES

    def stores_one_that_is_relayed():
        """A file's hash decides which of its two holders is asked first."""
        office.audio = store_recordings(head, office.path, [os.urandom(AUDIO_BYTES)])
        return eventually("the edge knows it", lambda: [is_relayed()])[0]

    eventually("the edge asks the member that it cannot dial", stores_one_that_is_relayed)
    uplink.shape(SHAPES[shape])
    with calls_come_first(uplink, head, cloud, edge):
        assert is_relayed()


def test_a_transfer_survives_the_return_to_a_direct_path(place):
    head, cloud, far = place("head").found(), place("cloud"), place("far")
    cloud.join(head)
    office = fill(head, files=0, cdrs=0)
    far.host.sh(f"ip route add blackhole {head.host.ip}")
    join(far, cloud, office)

    def is_relayed():
        return next(one["via"] for one in far.members() if one["name"] == head.name)

    eventually("the path is relayed", is_relayed)
    store_records(head, office.path, CDRS, days=1)
    far.uplink().shape(THIN)
    far.host.sh(f"ip route del blackhole {head.host.ip}")
    # One export follows the other, so one is under way when the path changes.
    wait_for("the path is direct", lambda: check_cdrs(far) or not is_relayed(), 120, pause_s=0)


def test_a_command_waits_as_long_as_its_node_makes_progress(place, machines):
    """The second copy of one file takes longer than the 90 s that a command usually waits."""
    source, file = place("source").found(), machines.folder / "office.jsonl"
    office = fill(source, files=0)
    office.audio = store_recordings(source, office.path, [os.urandom(3_600_000)])
    source.run("export", office.id, file)
    head, cloud = place("head").found(), place("cloud")
    uplink = cloud.uplink()
    cloud.join(head)
    uplink.shape(THIN)
    with calls_come_first(uplink, head, cloud):
        done = head.cli("import", file)
    assert done.returncode == 0, done.stderr
    assert re.search(r"^1:\d\d 3.6 MB copied, \S+ MB to or from", done.stderr, re.MULTILINE)
    head.kill()
    check_audio(cloud, office)


def test_a_new_member_fetches_each_document_once(place):
    """A page of documents takes longer than a member usually waits for it."""
    head, cloud = place("head").found(), place("cloud")
    office = fill(head, files=0, cdrs=0)
    notes = [os.urandom(15_000).hex() for _ in range(60)]
    media = [{"name": f"Greeting {number}", "notes": text} for number, text in enumerate(notes)]
    collection = f"{office.path}/media"
    paths = [f"{collection}/{head.ask('PUT', collection, one)['id']}" for one in media]
    uplink = cloud.uplink()
    uplink.shape(THIN)
    with calls_come_first(uplink, head):
        join(cloud, head, office)
        eventually("all are there", lambda: [cloud.ask("GET", path) for path in paths], 180)
    received = cloud.ask("GET", "/v2/cluster/transfers")["received_bytes"]
    assert 0.4 < received / sum(map(len, notes)) < 1.2


def test_silence_is_not_absence(place, machines):
    """The only holder freezes in the middle of a transfer, and later comes back."""
    head, cloud = place("head").found(), place("cloud")
    office = fill(head)
    cloud.uplink().shape(Shape(kbits=100))
    join(cloud, head, office)
    ((path, digest),) = office.audio.items()
    head.process.send_signal(signal.SIGSTOP)
    for asked in (path, f"/v2/backup/audio/account.{office.id}/{digest}"):
        status, body = cloud.raw("GET", asked)
        assert status == 503 and b"node_unreachable" in body, body
    file = machines.folder / "backup"
    done = cloud.cli("backup", file)
    assert done.returncode and "no node that answered has the audio" in done.stderr
    assert file.exists()

    head.process.send_signal(signal.SIGCONT)
    eventually("the holder is back", lambda: cloud.sees(head))
    check_audio(cloud, office)
    assert cloud.raw("GET", f"/v2/backup/audio/account.{office.id}/{'0' * 64}")[0] == 404


def test_the_previous_release_takes_transfers(place, previous):
    head, old = place("head").found(), place("old", binary=previous)
    office = fill(head)
    old.uplink().shape(THIN)
    join(old, head, office)
    head.run("leave")
    head.kill()
    check_audio(old, office)
    check_cdrs(old)
