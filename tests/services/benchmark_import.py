"""Prints the time and the peak memory that imports of rate decks take. Name this file to run it."""

import time
from pathlib import Path

import pytest

LIMIT = 32 * 1024 * 1024 - 100
HEADINGS = "Destination,Prefix,Rate EUR,Increment\n"


def peak_mb(node):
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) // 1024


FILES = {
    "a million prefixes": lambda: "".join(
        f"D{n % 9000},49{n:07},0.0{n % 97},60/60\n" for n in range(10**6)
    ),
    "all different": lambda: "".join(f"D{n},49{n:07},0.{n:06},1/1\n" for n in range(10**6)),
    "empty cells": lambda: "," * LIMIT,
    "wide ranges": lambda: "".join(f"D,49{n}000-49{n}999,1,1/1\n" for n in range(10**5, 10**6)),
}


@pytest.mark.parametrize("name", FILES)
def test_rate_decks_at_the_limit(office, tmp_path, name):
    (tmp_path / "deck.csv").write_text(HEADINGS + FILES[name]())
    began = time.monotonic()
    done = office.node.cli("rates", "import", tmp_path / "deck.csv", "--deck", "big", "--yes")
    took, said = time.monotonic() - began, done.stderr.strip()[:100] or "stored"
    print(f"\n{name}: {took:.1f} s, {peak_mb(office.node)} MB: {said}")
