"""A machine that begins with the previous release."""

import shutil

from rig.installed import PREVIOUS
from rig.waiting import wait_for

from . import processes
from .pbx import Managed


class Old(Managed):
    def prepare(self):
        super().prepare()
        shutil.copy(PREVIOUS, self.host.folder / "fipple")
        self.host.environment["PATH"] = f"{self.host.folder}:{self.host.environment['PATH']}"

    def version(self):
        return self.client.ask("GET", "/health")["version"]

    def upgrade(self):
        before, keeper = self.version(), processes.find(self, "keeper")
        self.host.sh(f"install {self.host.lab.binaries}/fipple {self.host.folder}/fipple")
        self.power_on()
        assert before != self.version() == self.fipple("--version").split()[1]
        wait_for("the keeper is replaced", lambda: processes.find(self, "keeper") != keeper)
