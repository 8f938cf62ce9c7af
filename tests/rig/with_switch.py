"""Runs a command with a real FreeSWITCH, which it finds in FIPPLE_TEST_FREESWITCH.

    tests/rig/with-switch target/debug/fipple cargo test --workspace -- --ignored real_freeswitch

It starts a managed switch on loopback, unless that variable is already set.
"""

import argparse
import subprocess
import sys
import tempfile
from pathlib import Path

from rig.installed import environment
from rig.launcher import FIRST, missing, switches


def main():
    parser = argparse.ArgumentParser("with-switch", description=__doc__.splitlines()[0])
    help_text = "give the switch a certificate, so that browsers can connect"
    parser.add_argument("--tls", action="store_true", help=help_text)
    parser.add_argument("fipple", type=Path)
    parser.add_argument("command", nargs=argparse.REMAINDER)
    arguments = parser.parse_args()
    if not arguments.command:
        parser.error("name a command")
    if reason := missing():
        print(f"skipped: {' '.join(arguments.command)}: {reason}")
        return 0
    folder = Path(tempfile.mkdtemp(prefix="switch-"))
    with switches(arguments.fipple.resolve(), folder, has_certificate=arguments.tls) as started:
        switch = started[0]
        env = environment() | {FIRST: f"{switch.address}:{switch.password}"}
        status = subprocess.run(arguments.command, env=env).returncode
    return status


sys.exit(main())
