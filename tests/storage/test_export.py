"""An account moves to another cluster with its audio."""

import json

from rig.installed import is_d0ed2280
from rig.node import start_all
from storage.bakery import Bakery, add_greeting, audio_hash


def test_audio_moves_with_its_account(cluster):
    alpha, *_ = start_all(cluster.unpack())
    bakery, file = Bakery(alpha), cluster.folder / "bakery.jsonl"
    paths = [*bakery.recordings, *bakery.voicemail, add_greeting(alpha, bakery.path, seconds=100)]
    expected = [audio_hash(alpha, path) for path in paths]
    assert all(expected)
    exported = alpha.run("export", bakery.id, file, "--secrets")
    assert exported["audio_files"] >= len(paths) and "CDRs" in exported["left_out"]

    for name, source, stdin in [("a", file, ""), ("b", "/dev/stdin", file.read_text())]:
        (node,) = cluster.start(name)
        done = node.cli("import", source, stdin=stdin)
        assert done.returncode == 0 and "CDRs" in done.stderr and "warning" not in done.stderr
        assert [audio_hash(node, path) for path in paths] == expected

    lines = file.read_text().splitlines(keepends=True)
    lines.remove(next(line for line in lines if json.loads(line).get("is_last") is False))
    file.write_text("".join(lines))
    (empty,) = cluster.start("c")
    assert "is damaged" in empty.cli("import", file).stderr
    assert empty.ask("GET", "/v2/accounts") == []


def test_an_old_export_is_imported_and_its_missing_audio_is_named(cluster, previous):
    old = cluster.unpack(binary=previous)[0].start()
    file, recording = cluster.folder / "bakery.jsonl", Bakery(old).recordings[0].split("/")[-2]
    old.run("export", Bakery.id, file, *([] if is_d0ed2280(previous) else ["--no-audio"]))
    (new,) = cluster.start("a")
    imported = new.cli("import", file)
    assert imported.returncode == 0 and recording in imported.stderr

    exported = new.cli("export", Bakery.id, file)
    assert exported.returncode == 1 and recording in exported.stderr
    assert "audio and faxes" in new.run("export", Bakery.id, file, "--no-audio")["left_out"]
    old.run("import", file)
