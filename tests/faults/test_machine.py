"""A part of the machine fails."""

import os
import shutil
import signal

from faults.trial import changing, dropping
from network.lab.hosts import run
from network.lab.processes import find
from rig.script_errors import DELIBERATE


def test_a_script_is_broken(trial):
    name = "fipple_legs.lua"
    script = next(trial.pbx.data.rglob(name))
    trial.check(changing(script.write_text, f"error('{DELIBERATE}')", script.read_text()), name)


def test_the_event_socket_is_blocked(trial):
    packets = f"tcp dport {trial.pbx.event_socket_port()}"
    trial.check(dropping(trial.pbx.host, "input", packets), "Event Socket")


def test_freeswitch_hangs(trial):
    pid = find(trial.pbx, "switch")

    def send(number):
        # The keeper may have replaced it.
        if os.path.exists(f"/proc/{pid}"):
            os.kill(pid, number)

    trial.check(changing(send, signal.SIGSTOP, signal.SIGCONT), "FreeSWITCH")


def test_the_disk_is_full(trial):
    pbx = trial.pbx

    def resize(is_full):
        size = shutil.disk_usage(pbx.data).used + 1_000_000 if is_full else "4g"
        run("mount", "-o", f"remount,size={size}", pbx.data)
        pbx.sh("cat /dev/zero >data/filler" if is_full else "rm data/filler", check=False)

    trial.check(changing(resize, True, False), "disk")
