"""The installed FreeSWITCH, and what each way of starting it needs."""

import fcntl
import os
import shutil
import subprocess
from pathlib import Path

FOLDERS = ["conf", "certs", "log", "db", "run", "scripts", "storage", "recordings", "cache", "temp"]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "fipple-tests")


def binary():
    """None if it is not installed."""
    path = f"{os.environ['PATH']}:/usr/sbin:/sbin:/usr/local/freeswitch/bin"
    found = os.environ.get("FIPPLE_FREESWITCH") or shutil.which("freeswitch", path=path)
    return found and Path(found).resolve(strict=True)


def command(folder):
    """Runs it with all files in a folder, and with -nonat, as Debian's service does."""
    folders = [word for name in FOLDERS for word in (f"-{name}", str(folder / name))]
    return [str(binary()), "-nf", "-nc", "-nonat", "-nocal", *folders]


def give_keys(folder):
    """Each new switch would otherwise spend ten seconds generating RSA keys."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "rsa.pem").open("a+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        if not (pem := file.read()):
            line = "openssl req -x509 -newkey rsa:4096 -nodes -days 3650 -subj /CN=lab -keyout -"
            pem = subprocess.run(line.split(), check=True, capture_output=True, text=True).stdout
            file.write(pem)
    (folder / "certs").mkdir(exist_ok=True)
    for name in ("wss.pem", "dtls-srtp.pem"):
        (folder / "certs" / name).write_text(pem)
