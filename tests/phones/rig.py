"""Switches, nodes and softphones for pytest fixtures. tests/calls uses them too."""

import os
import shutil
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from cluster import Cluster
from desk_phone import DeskPhone
from launcher import missing, switches
from phone import Phone
from script_errors import script_errors

FIPPLE = Path(os.environ["FIPPLE"])

# Which of a call's nodes are killed.
VICTIMS = ["nobody", "owner", "attached", "both"]

# What each phone plays, in Hz. A third phone takes transferred calls.
TONES = {"101": 440, "102": 1000, "103": 620}


@contextmanager
def running_switches(request, count=1, fipple=FIPPLE, kind=None):
    """Yields a folder and the switches. After a failure, the folder is kept."""
    if reason := missing(needs_second=count > 1):
        pytest.skip(reason)
    failures = request.session.testsfailed
    folder = Path(tempfile.mkdtemp(prefix=f"fipple-{request.config.rootpath.name}-"))
    print(f"the logs are in {folder}")
    with switches(fipple, folder, count, kind) as started:
        yield folder, started[:count]
    errors = script_errors(folder)
    assert not errors, f"{errors}: the logs are in {folder}"
    if request.session.testsfailed == failures:
        shutil.rmtree(folder)


@contextmanager
def running_nodes(folder, attached, fipple=FIPPLE, has_streams=False):
    """Yields three nodes that control these switches."""
    cluster = Cluster(fipple, folder, attached[0], attached[1:])
    if has_streams:
        cluster.carry_sound()
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.stop()


@contextmanager
def running_cluster(request, count=1, **options):
    """Yields three nodes with `count` switches."""
    with running_switches(request, count) as site, running_nodes(*site, **options) as cluster:
        yield cluster


@contextmanager
def registered_phones(cluster, account):
    """Yields three softphones and a scripted desk phone, by extension."""
    with ExitStack() as stack:
        phones = {}
        for name, tone in TONES.items():
            login = cluster.phone(account, name)
            phones[name] = Phone(cluster.folder / name, login, cluster.switch, tone)
            stack.callback(phones[name].stop)
        phones["104"] = DeskPhone(cluster.phone(account, "104"), cluster.switch)
        stack.callback(phones["104"].stop)
        yield phones
