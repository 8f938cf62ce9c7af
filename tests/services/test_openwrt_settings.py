"""What needs no router: the init script's variables, and `switch install` on an empty folder."""

import re
import subprocess

from rig.installed import FIPPLE, REPOSITORY, environment

INIT_SCRIPT = REPOSITORY / "deploy/openwrt/files/etc/init.d/fipple"

# OpenWrt's config_load would have made these variables. network/test_openwrt.py has the real one.
UCI = """
config_get() { eval "$1=\\${CONFIG_$2_$3:-\\$4}"; }
config_list_foreach() { :; }
config_foreach() { :; }
"""


def fipple(*words):
    return subprocess.run([FIPPLE, *words], capture_output=True, text=True, env=environment())


def test_each_flag_of_the_node_is_an_option():
    help = fipple("node", "--help").stdout
    flags = dict(re.findall(r"(?s)\n +--([\w-]+) <(?:(?!\n +--).)*?\[env: (FIPPLE_\w+)", help))
    assert {"record-days", "seed", "metrics-key"} <= flags.keys()
    del flags["data-dir"]
    options = "".join(f"CONFIG_node_{flag.replace('-', '_')}={flag}\n" for flag in flags)
    script = f"{UCI}{options}. {INIT_SCRIPT}\neach_variable echo"
    passed = subprocess.check_output(["sh", "-c", script], text=True).split()
    assert {f"{variable}={flag}" for flag, variable in flags.items()} <= set(passed)


def test_an_empty_configuration_is_refused_untouched(tmp_path):
    done = fipple("switch", "install", "--conf", tmp_path, "--scripts", tmp_path)
    assert done.returncode == 2 and "has no freeswitch.xml" in done.stderr
    assert not list(tmp_path.iterdir())
