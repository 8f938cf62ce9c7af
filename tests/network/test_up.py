"""`fipple up` on one machine: what it refuses, and which deaths the calls survive."""

import os
import shutil
import signal
import socket

import pytest

from network.lab import freeswitch
from network.lab.calls import call, connected, talk
from network.lab.hosts import run
from network.lab.internet import Router
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


@pytest.fixture(scope="module")
def router(internet):
    return Router(internet, "router", 30, "192.168.10")


@pytest.fixture(scope="module")
def spare(router):
    """A machine on which nothing has started yet."""
    return Managed(router.host("spare", 6))


@pytest.fixture(scope="module")
def office(router):
    return Office(Managed(router.host("pbx", 5)))


@pytest.fixture(scope="module")
def desks(office, router):
    return [office.phone(router, office.pbx.host.ip) for _ in range(2)]


def up(pbx):
    """The IDs of the three processes."""
    started = pbx.json("up")
    return {name: started[f"{name}_pid"] for name in ("keeper", "node", "switch")}


def processes(pbx):
    return run("ip", "netns", "pids", pbx.host.namespace).stdout.split()


def refusal(pbx, flags=""):
    said = pbx.sh(f"fipple up {flags} || echo refused")
    assert said.endswith("refused") and not (pbx.data / "node.key").exists(), said
    return said


def freeswitch_without(host, module):
    """A copy of the installation that also lacks the sound files."""
    prefix = host.folder / f"without-{module}"
    for folder in ("bin", "mod"):
        (prefix / folder).mkdir(parents=True)
    for pattern in ("mod/*.so", "lib*/freeswitch/mod/*.so"):
        for file in freeswitch.BINARY.parents[1].glob(pattern):
            if file.stem != module:
                (prefix / "mod" / file.name).symlink_to(file)
    return shutil.copy(freeswitch.BINARY, prefix / "bin")


def test_without_freeswitch_it_says_how_to_get_one(spare):
    said = spare.host.sh(f"mount --bind /dev/null {freeswitch.BINARY}; ! fipple up")
    assert "FreeSWITCH is not installed" in said and "fipple demo" in said
    assert not spare.data.exists()


def test_a_missing_module_is_named(spare):
    binary = freeswitch_without(spare.host, "mod_lua")
    assert "lacks mod_lua" in refusal(spare, f"--freeswitch {binary}")


@pytest.mark.parametrize(
    ("protocol", "port", "flag"),
    [
        (socket.SOCK_DGRAM, 5060, "--sip-port"),
        (socket.SOCK_STREAM, 5080, "--trunk-port"),
        (socket.SOCK_STREAM, 8000, "--api"),
        (socket.SOCK_DGRAM, 7400, "--listen"),
    ],
)
def test_a_busy_port_names_the_flag_that_avoids_it(spare, protocol, port, flag):
    with spare.host.inside(), socket.socket(type=protocol) as other:
        other.bind(("", port))
        said = refusal(spare)
    assert str(port) in said and f"fipple up {flag}" in said


def test_it_starts_without_sound_files_and_remembers_its_flags(spare):
    binary = freeswitch_without(spare.host, "mod_fifo")
    del spare.host.environment["FIPPLE_DATA_DIR"]
    said = spare.fipple(f"up --freeswitch {binary} --sip-port 5070 --api 127.0.0.1:8001")
    assert "--sounds DIR" in said and "lacks mod_fifo" in said and "/.local/share/fipple" in said
    spare.fipple("down")
    said = spare.fipple("up")
    spare.fipple("down")
    assert ":5070" in said and ":8001/#" in said and "lacks mod_fifo" in said


def test_a_call_outlives_node_keeper_and_upgrade(office, desks):
    pbx = office.pbx
    with connected(desks[0], desks[1].extension, desks[1]):
        first = up(pbx)
        assert up(pbx) == first, "a second `up` changes nothing"
        for name in ("keeper", "node"):
            os.kill(first[name], signal.SIGKILL)
        talk(desks, seconds=20)
        second = up(pbx)
        pbx.sh('mkdir newer; cp "$(command -v fipple)" newer')
        pbx.host.environment["PATH"] = f"{pbx.host.folder}/newer:{pbx.host.environment['PATH']}"
        third = up(pbx)
        talk(desks, seconds=20)
    assert third["switch"] == first["switch"]
    assert third["node"] != second["node"] and third["keeper"] != second["keeper"]
    wait_for("the call has a CDR", lambda: desks[1].extension in pbx.fipple("records"))


@pytest.mark.parametrize(
    ("name", "how"),
    [("switch", signal.SIGKILL), ("node", signal.SIGKILL), ("node", signal.SIGSTOP)],
)
def test_the_keeper_restarts_what_dies_or_hangs(office, desks, name, how):
    pid = up(office.pbx)[name]
    os.kill(pid, how)
    wait_for("it is gone", lambda: str(pid) not in processes(office.pbx), 60)
    wait_for("it is back", office.pbx.has_sip, 60)
    call(*desks)


@pytest.mark.parametrize(
    "command", ["sofia profile internal restart", "sofia profile internal stop", "unload mod_sofia"]
)
def test_sip_comes_back_after_a_command_of_the_operator(office, desks, command):
    pbx = office.pbx
    assert "-ERR" not in pbx.api(command)
    wait_for("it is back", pbx.has_sip, 60)
    call(*desks)
    assert pbx.json("switch show")["status"]["problems"] == []


def test_a_pulled_cable_is_critical(office, router):
    router.sh("ip link set port5 down")
    wait_for("status says so", lambda: "critical     Switch" in office.pbx.fipple("status"), 10)
    router.sh("ip link set port5 up")
    wait_for("it clears", lambda: not office.pbx.json("switch show")["status"]["problems"])


def test_a_typo_in_an_operators_file_does_not_keep_the_switch_down(office, desks):
    pbx = office.pbx
    pbx.sh("echo '<param>' >data/switch/conf/sip_profiles/internal.d/typo.xml")
    assert "internal.d/typo.xml" in pbx.fipple("switch set --log-level notice")
    pbx.power_off()
    assert "typo.xml.invalid" in pbx.fipple("up")
    call(*(desk.start(pbx.host.ip) for desk in desks))


def test_a_dead_keeper_is_reported_and_calls_work(office, desks):
    os.kill(up(office.pbx)["keeper"], signal.SIGKILL)
    call(*desks)
    wait_for("a notice", lambda: "keeper is not running" in office.pbx.fipple("notices", False), 90)


def test_root_is_warned_and_its_switch_has_normal_priority(router, office):
    pbx = Managed(router.host("root", 9))
    assert "runs as root" in pbx.host.sh("fipple up") and "runs as root" not in office.printed
    switch = (pbx.data / "switch/run/freeswitch.pid").read_text().strip()
    for thread in map(int, os.listdir(f"/proc/{switch}/task")):
        assert os.sched_getscheduler(thread) == os.SCHED_OTHER
    assert os.getpriority(os.PRIO_PROCESS, int(switch)) == os.getpriority(os.PRIO_PROCESS, 0)
    pbx.power_off()


def test_a_phone_that_is_added_at_once_gets_the_switchs_address(router):
    pbx = Managed(router.host("hasty", 8))
    steps = ["up", "account create Office --realm office.example", "phone add Office 101"]
    said = pbx.sh(" && ".join(f"fipple {step}" for step in steps))
    assert f"registrar  {pbx.host.ip}:5060" in said
    pbx.power_off()


def test_trunks_without_tls_need_no_certificate_authorities(router):
    host = router.host("bare", 11)
    host.environment |= {"SSL_CERT_FILE": os.devnull, "SSL_CERT_DIR": "/nonexistent"}
    pbx = Managed(host)
    pbx.install()
    assert "external\tprofile" in pbx.api("sofia status")
    pbx.power_off()


def test_down_ends_everything(office):
    assert "Stopped" in office.pbx.fipple("down")
    assert not processes(office.pbx)
    assert "Nothing" in office.pbx.fipple("down")
    assert "fipple up" in office.pbx.fipple("status", check=False)
