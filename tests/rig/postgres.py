"""A PostgreSQL server on loopback, with a password."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from rig.installed import POSTGRES, find
from rig.ports import address, free_address
from rig.rest import Failed

# It refuses to run as root.
USER = "postgres" if os.geteuid() == 0 else None


class Postgres:
    """Use it in a `with` block, and `start` it."""

    def __init__(self):
        self.folder, self.address = Path(tempfile.mkdtemp(prefix="postgres-")), free_address()
        self.host, self.port = address(self.address)
        self.url = f"postgres://fipple:secret@{self.address}/postgres"
        if USER:
            shutil.chown(self.folder, USER)
        self.sh("echo secret >password; initdb -U fipple -A scram-sha-256 --pwfile password")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def sh(self, script):
        env = {"PATH": f"{find(POSTGRES).parent}:{os.environ['PATH']}", "LANG": "C.UTF-8"}
        options = {"cwd": self.folder, "user": USER, "env": env | {"PGDATA": "data"}}
        done = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, **options)
        if done.returncode:
            raise Failed(f"{script}: {done.stderr}")
        return done.stdout

    def start(self, flags=""):
        self.sh(f"pg_ctl -l log -o '{flags} -h {self.host} -p {self.port} -k {self.folder}' start")

    def stop(self):
        """Stops it as a crash does."""
        self.sh("[ ! -e data/postmaster.pid ] || pg_ctl -m immediate stop")

    def ask(self, query):
        """The rows of a query."""
        return self.sh(f"psql {self.url} -At -c '{query}'").split()
