"""What programs do over REST, as with Kazoo: start calls, and say which phones may do what."""

import subprocess

from phones.calls import calling, hear_each_other
from phones.load import sipp
from phones.office import has_agent
from rig.ports import free_port
from rig.waiting import wait_for


def programs(cluster, phones, account):
    """Programs connect two phones, switch a lamp, send an agent to work, and lock a phone out."""
    path = f"/v2/accounts/{cluster.database.removeprefix('account.')}"

    def ask(method, rest, data=None):
        return cluster.at("a").ask(method, f"{path}/{rest}", data)

    def device(extension):
        return next(one["id"] for one in ask("GET", "devices") if one["username"] == extension)

    # The test before may have killed a node.
    cluster.settle()
    caller, called = phones["101"], phones["102"]
    button = ask("PUT", "clicktocall", {"name": "Call us", "extension": "101"})["id"]
    for request in [
        f"devices/{device('101')}/quickcall/102",
        f"clicktocall/{button}/connect?contact=102",
    ]:
        with calling(cluster, phones):
            ask("GET", request)
            wait_for(
                f"the phones talk after {request}",
                lambda: caller.is_talking() and called.is_talking(),
            )
            hear_each_other(caller, called)

    desk = phones["104"]
    ask("PATCH", f"devices/{device('104')}", {"sip": {"invite_format": "e164"}})
    flow = {"module": "device", "data": {"id": device("104")}}
    ask("PUT", "callflows", {"numbers": ["8104"], "flow": flow})
    with calling(cluster, phones):
        caller.do("dial", "8104")
        assert desk.gets_call(30).number == "8104"

    watched = desk.watch("102")
    lamps = ask("GET", "presence")["subscriptions"]["102"]["dialog"].values()
    assert any(one["from"].startswith("104@") for one in lamps), lamps
    for state in ["confirmed", "terminated"]:
        ask("POST", f"devices/{device('102')}/presence", {"action": "set", "state": state})
        wait_for(f"the lamp shows {state}", lambda state=state: watched.lamp == state)

    agent = ask("PUT", "users", {"first_name": "Ann", "last_name": "Lee", "queues": ["support"]})
    ask("PATCH", f"devices/{device('102')}", {"owner_id": agent["id"]})
    status = f"agents/{agent['id']}/status"
    for action, expected in [("login", "ready"), ("logout", "logged_out")]:
        ask("POST", status, {"status": action})
        assert ask("GET", status)["status"] == expected
        assert has_agent(cluster) == (expected == "ready")

    login = cluster.phone(account, "105")
    lists = f"devices/{device('105')}/access_lists"
    for network, is_allowed in [("192.0.2.0/24", False), ("127.0.0.0/8", True)]:
        ask("POST", lists, {"order": "allow,deny", "cidrs": [network]})
        wait_for(
            f"{network} takes effect",
            lambda expected=is_allowed: registers(cluster, login) == expected,
        )


def registers(cluster, login):
    """Whether a phone can register."""
    command = sipp(cluster, "register.xml", login, "-s", login["username"], "-p", free_port())
    command += ["-m", "1", "-key", "contact", str(free_port())]
    return subprocess.run(command, capture_output=True, timeout=30).returncode == 0
