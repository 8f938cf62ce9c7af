"""Switches and nodes for the time of a pytest fixture."""

import shutil
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest

from rig.cluster import Cluster
from rig.installed import FIPPLE
from rig.launcher import missing, switches


@contextmanager
def work_folder(request):
    """Yields a new folder, which is kept after a failure."""
    failures, folder = request.session.testsfailed, Path(tempfile.mkdtemp(prefix="lab-"))
    print(f"the logs are in {folder}")
    yield folder
    if request.session.testsfailed == failures:
        shutil.rmtree(folder)


@contextmanager
def running_switches(request, count=1, fipple=FIPPLE, kind=None):
    """Yields a folder and the switches."""
    if reason := missing(needs_second=count > 1):
        pytest.skip(reason)
    with work_folder(request) as folder, switches(fipple, folder, count, kind) as started:
        yield folder, started[:count]


@contextmanager
def running_nodes(folder, attached, fipple=FIPPLE, kind=Cluster, **options):
    """Yields the nodes that control these switches."""
    with kind(fipple, folder, attached, **options) as cluster:
        cluster.found()
        yield cluster


@contextmanager
def running_cluster(request, count=1, **options):
    """Yields nodes with `count` switches."""
    with running_switches(request, count) as site, running_nodes(*site, **options) as cluster:
        yield cluster
