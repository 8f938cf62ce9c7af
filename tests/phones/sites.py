"""Phones of one account at two switches, while somebody kills nodes."""

import time

from phones.calls import calling, dial, hears, kill, transfer_between
from rig.peer import Peer
from rig.softphone import LocalPhone
from rig.waiting import wait_for

# Switches notice the death of another one within 90 seconds.
SESSION_ENDS = 100


def sites(cluster, phones, account, folder, victim):
    """Phones at two switches call each other, and one moves to the other switch."""
    here, there = cluster.switches
    local = phones["101"]
    login = cluster.phone(account, f"2{['nobody', 'owner', 'attached', 'both'].index(victim)}0")
    remote = LocalPhone(folder / f"remote-{victim}", login, there, 750)
    all_phones = {**phones, "remote": remote}
    try:
        for caller, called in [(local, remote), (remote, local)]:
            with calling(cluster, all_phones):
                wait_for("the phones are known", lambda: place(cluster, login) == there.name)
                owner = dial(cluster, caller, called.name, victim)
                both = [caller, called]
                wait_for("the phones talk", lambda both=both: all(one.is_talking() for one in both))
                kill(cluster, owner, victim)
                time.sleep(3)
                assert caller.is_talking() and called.is_talking(), "the call has ended"
            hears(caller, called.tone)
            hears(called, caller.tone)
        transfer_between(cluster, all_phones, (local, remote), victim)
    finally:
        remote.stop()
    moved = LocalPhone(folder / f"moved-{victim}", login, here, 750)
    try:
        wait_for("the phone has moved", lambda: place(cluster, login) == here.name)
        with calling(cluster, {**phones, "remote": moved}):
            dial(cluster, local, moved.name, "nobody")
            wait_for("the phones talk", lambda: local.is_talking() and moved.is_talking())
    finally:
        moved.stop()


def stranger(cluster, account, folder):
    """Somebody at the address of a switch rings a phone only with that phone's ticket."""
    here, there = cluster.switches
    logins = [cluster.phone(account, extension) for extension in ["260", "261"]]
    own, called = [f"{login['username']}@{login['realm']}" for login in logins]
    phone = LocalPhone(folder / "remote-stranger", logins[1], there, 750)
    host, port = there.external.split(":")
    peer = Peer("customer", "5550100", here.host, (host, int(port)))

    def status(named, ticket):
        headers = [f"X-fipple-phone: {named}", f"X-fipple-ticket: {ticket}"] if named else []
        call = peer.call(f"{logins[1]['id']}*{account}", headers=headers)
        wait_for("the switch answers", lambda: call.status)
        call.hang_up()
        return call.status

    def ticket_of(name):
        return there.ask(f"user_data {name} param fipple-ticket").partition(":")[2]

    try:
        assert status(None, None) == 403, "a call without a ticket"
        assert status(called, "0" * 32) == 403, "a guessed ticket"
        assert status("nobody@nowhere.example", "") == 403, "a phone without a ticket"
        assert status(own, ticket_of(own)) == 403, "the ticket of another phone"
        assert status(called, ticket_of(called)) == 200, "the phone's own ticket"
    finally:
        phone.stop()


def dead_switch(cluster, phones, account, folder):
    """The second switch is killed during a call, and its phone goes to the first one."""
    here, there = cluster.switches
    local, login = phones["101"], cluster.phone(account, "250")
    remote = LocalPhone(folder / "remote-dead", login, there, 750)
    wait_for("the phone is known", lambda: place(cluster, login) == there.name)
    dial(cluster, local, remote.name, "nobody")
    wait_for("the phones talk", lambda: local.is_talking() and remote.is_talking())
    with there.dead():
        killed = time.monotonic()
        remote.stop()
        moved = LocalPhone(folder / "moved-dead", login, here, 750)
        try:
            wait_for("the phone has moved", lambda: place(cluster, login) == here.name)
            wait_for("the call ends", lambda: not local.is_talking(), SESSION_ENDS)
            ended = time.monotonic() - killed
            with calling(cluster, {**phones, "remote": moved}):
                dial(cluster, local, moved.name, "nobody")
                wait_for("the phones talk", lambda: local.is_talking() and moved.is_talking())
        finally:
            moved.stop()
    return f"the call ended after {ended:.0f} s"


def place(cluster, login):
    """The name of the switch where a phone has registered last."""
    device = cluster.run("docs", "get", cluster.database, login["id"])
    return device["data"].get("pvt_switch")
