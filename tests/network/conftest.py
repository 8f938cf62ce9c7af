"""Each test file gets a lab of its own for each kind of PBX. Its tests share it, in their order."""

import os
import shutil
import tempfile
from pathlib import Path

import pytest

from network.lab.hosts import Lab
from network.lab.internet import Internet
from network.lab.pbx import Managed, Stock
from rig.installed import FIPPLE
from rig.running import work_folder
from rig.script_errors import watching_scripts


@pytest.fixture(scope="module", params=[Managed, Stock], ids=["managed", "stock"])
def kind(request):
    """The kind of PBX. A file that is about one kind overrides this fixture."""
    return request.param


@pytest.fixture(scope="module")
def internet(request, kind, binaries):
    """An internet without any sites. After a failure, its files and logs are kept."""
    with work_folder(request) as folder, watching_scripts(folder):
        lab = Lab(folder, binaries)
        try:
            yield Internet(lab)
        finally:
            lab.close()


@pytest.fixture(scope="session")
def binaries():
    """An unprivileged user runs fipple, and may have no access to the build directory."""
    with tempfile.TemporaryDirectory(prefix="bin-") as name:
        folder = Path(name)
        folder.chmod(0o755)
        try:
            os.link(FIPPLE, folder / "fipple")
        except OSError:
            shutil.copy(FIPPLE, folder / "fipple")
        # With this file beside it, a debug binary reads its scripts from the checkout.
        if FIPPLE.with_name(".cargo-lock").exists():
            (folder / ".cargo-lock").touch()
        yield folder
