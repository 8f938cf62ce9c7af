"""The FreeSWITCH and the phones of `deploy/cross/soak-malta`. Their only node is on the router."""

import argparse
import statistics
from pathlib import Path

from cost.traffic import LOOP, PACKET_SECONDS, REGISTER_SECONDS, USERS, Phones
from rig.script_errors import script_errors
from rig.stock_switch import StockSwitch, install
from rig.waiting import wait_for

HOST, ROUTER = "10.74.0.1", "10.74.0.2"
TALK_SECONDS, HEARD_SHARE = 15, 0.95

# After ten seconds, the switch would handle a call without the node.
ANSWERED_MS = 9000


def prepare(options):
    switch = StockSwitch(None, options.folder, [], HOST)
    switch.address, switch.password = f"{HOST}:8021", options.password
    file = "autoload_configs/event_socket.conf.xml"
    for name, value in [
        ("listen-ip", HOST),
        ("listen-port", "8021"),
        ("password", switch.password),
    ]:
        switch.edit(file, f'(?<="{name}" value=")[^"]*', value)
    switch.edit(file, "(?=</settings>)", f'<param name="apply-inbound-acl" value="{HOST}/24"/>')
    switch.edit("vars.xml", r"(?<=internal_sip_port=)\d+", "5060")
    install(
        options.fipple, switch.folder, switch.conf, switch.folder / "scripts", [f"{ROUTER}:8000"]
    )
    return switch


def start_on_busybox(switch):
    """As under OpenWrt, the scripts find no other shell or tools."""
    script = """mkdir "$0"; busybox --install -s "$0"; mount --bind "$0/sh" /bin/sh
        PATH=$0 exec "$@"
    """
    switch.start(["unshare", "--mount", "sh", "-ec", script, switch.folder / "busybox"])
    assert "BusyBox" in switch.ask("lua ~stream:write(io.popen('find --help 2>&1'):read())")


def make_calls(options):
    phones = Phones(HOST, "site.example", dict(it.split(":", 1) for it in options.logins))
    phones.register()
    LOOP.run(10)
    # While the router reads its code from flash, twenty first lookups at once can outlast the
    # switch's timeout. Phones retry.
    print(sum(phones.calls[user].status == 200 for user in USERS), "phones register at once")
    LOOP.run(REGISTER_SECONDS)
    assert all(phones.calls[user].status == 200 for user in USERS), "a retry has failed"
    count = options.minutes * options.calls_a_minute
    calls = phones.offer("phone", options.calls_a_minute / 60, count, TALK_SECONDS, "heard")
    # The last call ends, and the node collects its CDRs.
    LOOP.run(60 * options.minutes + TALK_SECONDS + 45)
    failed = [call for call in calls if not call.is_complete or call.final_ms > ANSWERED_MS]
    assert not failed, failed
    rings = [call.rings_ms for call in calls]
    heard = phones.packets.total() * PACKET_SECONDS / TALK_SECONDS / count
    print(f"{count} calls ring after {statistics.median(rings):.0f} ms, {max(rings):.0f} at most")
    print(f"the callers hear {heard:.1%} of the audio")
    assert heard > HEARD_SHARE


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--fipple", required=True)
    parser.add_argument("--folder", type=Path, required=True)
    parser.add_argument("--password", required=True, help="of the Event Socket")
    parser.add_argument("--console", type=Path, required=True, help="the router's output")
    parser.add_argument("--minutes", type=int, required=True)
    parser.add_argument("--calls-a-minute", type=int, required=True)
    parser.add_argument("logins", nargs="+", metavar="USER:PASSWORD")
    options = parser.parse_args()
    switch = prepare(options)
    try:
        start_on_busybox(switch)
        print("the scripts run on", switch.ask("lua ~stream:write(_VERSION)"), flush=True)
        wait_for("the router is ready", lambda: b"READY" in options.console.read_bytes(), 600, 1)
        make_calls(options)
    finally:
        switch.stop()
    assert not (errors := script_errors(switch.folder)), errors


if __name__ == "__main__":
    main()
