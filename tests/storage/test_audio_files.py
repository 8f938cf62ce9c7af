"""Audio as plain files, and the migration from sounds.redb."""

import hashlib
import os
import random
import shutil
import time
import wave
from pathlib import Path

import pytest

from rig.installed import FIPPLE, is_d0ed2280
from rig.node import start_all
from rig.waiting import eventually
from storage.bakery import Bakery, add_greeting, audio_hash


def office(node):
    return "/v2/accounts/" + node.ask("PUT", "/v2/accounts", {"name": "Office"})["id"]


def upload(node, account, lengths):
    """Returns the hash of each new greeting, by its path."""
    paths = [add_greeting(node, account, seconds) for seconds in lengths]
    hashes = {path: audio_hash(node, path) for path in paths}
    assert all(hashes.values())
    return hashes


def plays(node, hashes):
    return {path: audio_hash(node, path) for path in hashes} == hashes


def files(node):
    return list(node.dir.glob("audio/account.*/*/*.wav"))


def is_intact(file):
    return hashlib.sha256(file.read_bytes()).hexdigest() == file.stem


def has_database(node):
    return (node.dir / "sounds.redb").exists()


def migration(node):
    return node.ask("GET", "/v2/cluster/document-format")["audio"]["migration"]


def wait_until_migrated(*nodes):
    eventually("migrated", lambda: not any(has_database(it) or migration(it) for it in nodes), 180)


def bytes_read(node):
    return int(Path(f"/proc/{node.process.pid}/io").read_text().split()[1])


def restart(nodes, binary=None):
    """Kills the nodes, and starts them with this release or another."""
    for node in nodes:
        node.kill()
        node.binary = binary or FIPPLE
    start_all(nodes)


def with_old_store(cluster, binary, megabytes=None):
    """A lone node that keeps its audio in sounds.redb, as only a cluster of d0ed2280 does."""
    node, *others = cluster.unpack(binary)
    start_all([node.small_disk(megabytes) if megabytes else node, *others])
    for other in others:
        eventually(f"{other.name} leaves", lambda other=other: other.run("leave"))
    return node


def test_files_take_their_own_size_and_a_start_reads_none(cluster):
    (node,) = cluster.start("a")
    hashes = upload(node, office(node), [120] * 20 + [10] * 20)
    assert not has_database(node)
    assert {file.stem for file in files(node)} == set(hashes.values())
    with wave.open(str(files(node)[0])) as file:
        assert round(file.getnframes() / file.getframerate()) in (10, 120)
    audio = sum(file.stat().st_size for file in files(node))
    used = sum(path.stat().st_blocks * 512 for path in (node.dir / "audio").rglob("*"))
    restart([node])
    assert plays(node, dict([hashes.popitem()]))
    print(f"{audio} bytes take {used}; starting and playing one file read {bytes_read(node)}")
    assert used < 1.1 * audio
    assert bytes_read(node) < audio / 10


def test_a_damaged_file_is_replaced_from_its_copy_or_reported(cluster):
    a, b = cluster.start("ab")
    saved, lost = upload(a, office(a), [30, 30]).items()
    wait_until_migrated(a, b)
    for node, (_, name) in [(a, saved), (a, lost), (b, lost)]:
        (file,) = [file for file in files(node) if file.stem == name]
        file.write_bytes(file.read_bytes()[:-6] + b"damage")
    assert plays(a, dict([saved]))
    assert audio_hash(a, lost[0]) is None
    eventually("replaced", lambda: [it.stem for it in files(a) if is_intact(it)] == [saved[1]])
    eventually("reported", lambda: "with no other copy: 1" in a.cli("notices").stdout, 300)


def test_a_cluster_can_go_back_until_the_operator_upgrades_it(cluster, previous):
    nodes = alpha, beta, gamma = start_all(cluster.unpack())
    bakery = Bakery(alpha, greetings=12)
    hashes = bakery.contents(alpha)["audio"]
    assert all(hashes.values())
    assert "run `fipple docs upgrade`" in alpha.cli("status").stdout

    restart(nodes, previous)
    assert plays(alpha, hashes)
    hashes |= upload(alpha, bakery.path, [20] * 3)
    restart([alpha, beta])
    eventually("gamma is seen", lambda: alpha.sees(gamma))
    if is_d0ed2280(previous):
        assert "Upgrade fipple on gamma" in alpha.cli("docs", "upgrade").stdout
    hashes |= upload(alpha, bakery.path, [20] * 3)
    assert not any((node.dir / "audio").exists() for node in nodes)

    restart([gamma])
    eventually("all can", lambda: "run `fipple docs upgrade`" in alpha.cli("status").stdout)
    gamma.kill()
    assert alpha.run("docs", "upgrade")["audio"]["is_upgraded"]
    wait_until_migrated(alpha, beta)
    assert plays(alpha, hashes)
    wait_until_migrated(gamma.start())
    names = [file.stem for node in nodes for file in files(node) if is_intact(file)]
    assert all(names.count(name) >= 2 for name in hashes.values())

    new, old = cluster.node("new").join(alpha), cluster.node("old", binary=previous).join(alpha)
    hashes |= upload(alpha, bakery.path, [1] * 30)
    eventually("all play everything", lambda: all(plays(it, hashes) for it in (alpha, new, old)))
    restart([old])
    wait_until_migrated(new, old)
    assert files(new) and files(old)


@pytest.mark.parametrize("is_tight", [False, True])
@pytest.mark.root
def test_a_migration_serves_audio_and_survives_kills(cluster, previous, is_tight):
    node = with_old_store(cluster, previous, 300 if is_tight else None)
    account = office(node)
    hashes = upload(node, account, [0.1, 2, 9, 30, 90] * 20)
    restart([node])
    assert plays(node, hashes)
    if is_tight:
        node.fill_disk(leave_bytes=10 << 20)
    node.run("docs", "upgrade")
    kills, deadline = 0, time.monotonic() + 300
    while has_database(node) and kills < 8:
        before = len(files(node))
        while has_database(node) and len(files(node)) == before:
            assert time.monotonic() < deadline, migration(node)
            time.sleep(0.005)
        time.sleep(random.uniform(0, 0.1))
        node.kill()
        kills += 1
        assert all(map(is_intact, files(node)))
        node.start()
        assert plays(node, dict(random.sample(list(hashes.items()), 5)))
        hashes |= upload(node, account, [1])
    assert kills > 1
    wait_until_migrated(node)
    assert plays(node, hashes)
    own = [file for file in files(node) if account.split("/")[-1] in str(file)]
    assert {file.stem for file in own} == set(hashes.values())


@pytest.mark.root
def test_a_migration_waits_on_a_full_disk_and_finishes_with_what_it_asks_for(cluster, previous):
    node = with_old_store(cluster, previous, 200)
    hashes = upload(node, office(node), [60] * 30)
    node.kill()
    node.fill_disk()
    restart([node])
    assert plays(node, hashes)
    node.free_disk()
    node.fill_disk(leave_bytes=3 << 20)
    eventually("upgraded", lambda: node.run("docs", "upgrade"))
    node.fill_disk()
    restart([node])
    needed = eventually("it asks for room", lambda: migration(node)["needs_free_bytes"])
    assert "Paused: needs" in node.cli("status").stdout
    assert plays(node, hashes)

    # The rest of the node writes a little too.
    free, ballast = needed + (1 << 20), node.dir / "ballast"
    os.truncate(ballast, ballast.stat().st_size - free)
    wait_until_migrated(node)
    assert plays(node, hashes)
    audio = sum(file.stat().st_size for file in files(node))
    print(f"moved {audio} bytes with {free} free")
    assert free < audio / 3 < shutil.disk_usage(node.dir).free
