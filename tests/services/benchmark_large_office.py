"""Prints the node's CPU time for what an admin does in a large office. Name this file to run it."""

import os
import time
from contextlib import contextmanager
from pathlib import Path

import pytest

# Single requests are repeated, because the kernel counts CPU time in hundredths of a second.
REPEATS = 20


def cpu_ms(node):
    fields = Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(")")[2].split()
    return 1000 * (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def settle(node):
    """Waits until the node has finished what it does after a change."""
    before = None
    while before is None or cpu_ms(node) - before > 20:
        before = cpu_ms(node)
        time.sleep(1)


@contextmanager
def measured(node, what, repeats=1):
    settle(node)
    before = cpu_ms(node)
    yield
    print(f"\n{what}: {(cpu_ms(node) - before) / repeats:.0f} ms, load {os.getloadavg()[0]:.1f}")


def add_people(office, folder, count):
    rows = (f"Ada L{n},{2000 + n},a{n}@office.example,805ec0{n:06}\n" for n in range(count))
    (folder / "people.csv").write_text("Name,Extension,Email,MAC\n" + "".join(rows))
    done = office.node.run("person", "import", office.id, folder / "people.csv", "--yes")
    assert done["added"] == count


@pytest.mark.parametrize("count", [100, 1000])
def test_people(office, tmp_path, count):
    with measured(office.node, f"preview and import {count} people"):
        add_people(office, tmp_path, count)
    block = {"prefix": "+1312555", "first": "2000", "last": str(2000 + count - 1)}
    with measured(office.node, f"map {count} DIDs"):
        office.ask("PUT", "did_blocks", block)


@pytest.mark.parametrize("count", [0, 10_000])
def test_contacts(office, tmp_path, count):
    add_people(office, tmp_path, 20)
    if count:
        rows = "".join(f"Client {n},773 555 {n:04}\n" for n in range(count))
        path = f"/v2/accounts/{office.id}/contacts/raw"
        office.node.fetch("POST", path, f"Name,Phone\n{rows}".encode(), "text/csv")
    person = f"people/{office.ask('GET', 'people')[0]['id']}"
    # The first request reads the contacts' numbers into memory.
    office.ask("GET", person)
    requests = {
        "read a person": lambda _: office.ask("GET", person),
        "rename": lambda n: office.ask("PATCH", person, {"last_name": f"New {n}"}),
        "renumber": lambda n: office.ask("PATCH", person, {"extension": str(3000 + n)}),
        "search the contacts": lambda n: office.ask("GET", f"contacts?text=client+{n}"),
    }
    for what, request in requests.items():
        with measured(office.node, f"{what}, with {count} contacts", REPEATS):
            for number in range(REPEATS):
                request(number)
