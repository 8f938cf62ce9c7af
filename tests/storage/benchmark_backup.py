"""Times a backup and its restore on an empty machine, after killing each halfway once.

The default sizes need 17 GB of disk. It fails if anything is missing
afterward, or if a process has used over 200 MB.
"""

import argparse
import contextlib
import json
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from rig.node import Machines
from rig.seeding import store_recordings, store_records
from storage.bakery import audio_hash, wav

MEMORY_MAX_MB = 200
SECONDS_PER_MB = 62.5


def peak_mb(process):
    found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text())
    return int(found[1]) * 1024 / 1e6 if found else 0


def size_mb(path):
    total = 0
    for file in [path, *path.rglob("*")]:
        with contextlib.suppress(FileNotFoundError):
            total += file.stat().st_size
    return total / 1e6


class Benchmark:
    def __init__(self, cluster, audio_mb, records):
        self.cluster, self.audio_mb, self.records, self.peak = cluster, audio_mb, records, 0
        self.node, begun = cluster.node("first").found(), time.monotonic()
        account = "/v2/accounts/" + self.node.ask("PUT", "/v2/accounts", {"name": "Office"})["id"]
        # A tenth of the audio is in files of the largest size that a node takes.
        sizes = [32] * (audio_mb // 320)
        sizes += [1] * (audio_mb - sum(sizes))
        files = (wav(size * SECONDS_PER_MB) for size in sizes)
        self.hashes = store_recordings(self.node, account, files)
        store_records(self.node, account, records)
        self.report("seeding", begun, 0)

    def report(self, step, begun, command_mb):
        node_mb = peak_mb(self.node.process) if self.node.process else 0
        self.peak = max(self.peak, command_mb, node_mb)
        memory = f"command {command_mb:4.0f} MB   node {node_mb:4.0f} MB"
        print(f"{step:28}{time.monotonic() - begun:7.1f} s   {memory}", flush=True)

    def run(self, step, *words, kill_when=None):
        command, begun, peak = self.node.command("--json", *words), time.monotonic(), 0
        with subprocess.Popen(command, stdout=subprocess.PIPE, env=self.node.env) as process:
            while process.poll() is None:
                peak = max(peak, peak_mb(process))
                if kill_when and kill_when():
                    process.kill()
                time.sleep(min(self.audio_mb / 10_000, 0.5))
            self.report(step, begun, peak)
            assert process.returncode == (-9 if kill_when else 0), step
            return None if kill_when else json.load(process.stdout)

    def check(self, summary):
        assert (summary["audio_files"], summary["records"]) == (len(self.hashes), self.records)

    def round_trip(self, kind):
        safe, key = self.cluster.folder / "safe", self.cluster.folder / f"{kind}.key"
        safe.mkdir()
        place = [safe / kind, "--keys" if kind == "file" else "--recovery-key", key]

        def has_half(folder):
            return lambda: size_mb(folder) > self.audio_mb / 2

        self.run(f"{kind}: backup, killed", "backup", *place, kill_when=has_half(safe))
        self.check(self.run(f"{kind}: backup, repeated", "backup", *place))
        print(f"{size_mb(safe):.0f} MB for a data directory of {size_mb(self.node.dir):.0f} MB")
        if kind == "folder":
            assert self.run("folder: next snapshot", "backup", *place)["added_bytes"] < 1e6
        self.node.kill()
        shutil.rmtree(self.node.dir)
        node = self.node = self.cluster.node(f"from-{kind}")
        source = place[:1] if kind == "file" else place
        self.check(self.run(f"{kind}: verify", "backup", "verify", *source))
        restore = ["restore", *place, "--yes"]
        self.run(f"{kind}: restore, killed", *restore, kill_when=has_half(node.dir / "audio"))
        assert "has not finished" in node.cli("node", "--listen", node.listen).stderr
        self.run(f"{kind}: restore, repeated", *restore)
        shutil.rmtree(safe)
        node.start()
        assert all(audio_hash(node, path) == digest for path, digest in self.hashes.items())
        days = node.dir.glob("records-*.jsonl")
        assert sum(day.read_bytes().count(b"\n") for day in days) == self.records


def check(cluster, audio_mb, records, kinds=("folder", "file")):
    benchmark = Benchmark(cluster, audio_mb, records)
    for kind in kinds:
        benchmark.round_trip(kind)
    assert benchmark.peak < MEMORY_MAX_MB, f"{benchmark.peak:.0f} MB"


def test_five_gigabytes_and_a_million_cdrs(cluster):
    check(cluster, 5000, 1_000_000)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--audio-mb", type=int, default=5000)
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--to", nargs="+", choices=["folder", "file"], default=["folder", "file"])
    parser.add_argument("--folder", help="where to work, instead of TMPDIR")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=options.folder) as work, Machines(Path(work)) as cluster:
        check(cluster, options.audio_mb, options.records, options.to)


if __name__ == "__main__":
    main()
