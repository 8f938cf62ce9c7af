"""An application reaches no emergency number, and a limited key gets no more than its scope."""

import base64
import json
import time
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from calls.applications import Applications
from rig.hearing import talk
from rig.rest import envelope
from rig.tenant import MOBILE, Tenant, step
from rig.waiting import wait_for

NODES = ["a", "b"]

# An emergency number that only the switch knows.
CAMPUS = "2222"

HELP = step("transfer", target="112")


class Application:
    """It has a key with the scope `calls`."""

    def __init__(self, office: Tenant) -> None:
        self.office = office
        self.key = office.rest("PUT", "api_keys", {"name": "CRM", "scopes": ["calls"]})["api_key"]
        office.wait_until_applied()
        login = office.provider.ask("PUT", "api_auth", envelope({"api_key": self.key}))
        self.headers = {"X-Auth-Token": json.loads(login)["auth_token"]}

    def ask(self, method: str, path: str, data: object = None) -> tuple[int, Any]:
        path = f"/v2/accounts/{self.office.id}/{path}"
        status, body = self.office.cluster.at().raw(method, path, envelope(data), self.headers)
        return status, json.loads(body)["data"]


@pytest.fixture
def office(tenant: Callable[..., Tenant]) -> Iterator[Tenant]:
    """Its extension 200 calls 112, and CAMPUS is also a callflow."""
    office = tenant()
    office.provider.switch.ask(f"global_setvar fipple_emergency_numbers=911|112|999|000|{CAMPUS}")
    office.flow(HELP)
    office.flow(step("play", id="tone_stream://%(500,0,440)"), CAMPUS)
    yield office
    office.cluster.settle()


def customer_leg(office: Tenant) -> str:
    [leg] = [leg for leg in office.cluster.calls() if leg["direction"] == "inbound"]
    return leg["uuid"]


def ends_without_help(office: Tenant, call: Any) -> None:
    """The call ends by itself, and the switch has not even tried the emergency path."""
    trunks = [office.provider.trunk, office.provider.backup]
    wait_for("the call ends", lambda: call.has_ended or any(one.received for one in trunks), 30)
    assert [leg.number for trunk in trunks for leg in trunk.received] == []
    assert not office.rest("GET", "emergency_calls")


@pytest.mark.parametrize(
    "flow",
    [
        HELP,
        step("resources", to_did="110"),
        step("transfer", target="200"),
        step("dial", to=["200"]),
        step("dial", to=["*67112"]),
        step("dial", to=[CAMPUS]),
        step("resources", to_did=CAMPUS),
    ],
    ids=lambda flow: f"{flow['module']}{list(flow['data'].values())}",
)
def test_a_redirected_caller_reaches_no_emergency_number(office: Tenant, flow: object) -> None:
    application = Application(office)
    customer, _ = office.connect("customer", "102")
    assert application.ask("POST", f"calls/{customer_leg(office)}", {"flow": flow})[0] == 200
    ends_without_help(office, customer)


def test_a_placed_call_is_not_transferred_to_an_emergency_number(office: Tenant) -> None:
    assert Application(office).ask("POST", "calls", {"to": MOBILE, "flow": HELP})[0] == 201
    ends_without_help(office, office.provider.trunk.gets_call())


def test_a_keys_transfer_and_a_button_reach_no_emergency_number(office: Tenant) -> None:
    application = Application(office)
    button = f"clicktocall/{office.add('clicktocall', extension='101')}/connect"
    customer, _ = office.connect("customer", "102")
    channel = f"channels/{customer_leg(office)}"
    assert application.ask("POST", button, {"contact": "*67112"})[0] == 400
    for number in ["112", "0110", CAMPUS]:
        status, why = application.ask("POST", channel, {"action": "transfer", "target": number})
        assert (status, why["reason"]) == (403, "automatic_emergency"), number
        assert application.ask("POST", button, {"contact": number})[0] == 400
    assert application.ask("POST", channel, {"action": "transfer", "target": "200"})[0] == 200
    # A failed transfer returns to the phone.
    recalled = office.phones["102"].gets_call()
    talk(customer, recalled)
    recalled.hang_up()
    ends_without_help(office, customer)


def test_a_keys_quickcall_reaches_no_emergency_number(office: Tenant) -> None:
    application, quickcall = Application(office), f"devices/{office.devices['101']}/quickcall"
    for number in ["112", "0110", CAMPUS]:
        status, why = application.ask("POST", f"{quickcall}/{number}")
        assert (status, why["reason"]) == (403, "automatic_emergency"), number
    assert application.ask("POST", f"{quickcall}/200")[0] == 202
    ends_without_help(office, office.phones["101"].gets_call())


@pytest.mark.parametrize("number", ["112", "200"])
def test_a_phone_transfers_an_applications_caller_for_help(office: Tenant, number: str) -> None:
    application = Application(office)
    customer, _ = office.connect("customer", "102")
    transfer = {"action": "transfer", "target": "101"}
    assert application.ask("POST", f"channels/{customer_leg(office)}", transfer)[0] == 200
    talk(customer, office.phones["101"].gets_call())
    flow = step("transfer", target="103")
    assert application.ask("POST", f"calls/{customer_leg(office)}", {"flow": flow})[0] == 200
    desk = office.phones["103"].gets_call()
    talk(customer, desk)
    path = f"accounts/{office.provider.id}/resources"
    for trunk in office.provider.rest("GET", path):
        office.provider.rest("PATCH", f"{path}/{trunk['id']}", {"emergency": True})
    office.wait_until_applied()
    desk.transfer(number)
    psap = office.provider.trunk.gets_call(15)
    assert psap.number == "112"
    talk(customer, psap)
    psap.hang_up()


def test_a_pivots_steps_stay_an_applications_after_a_takeover(office: Tenant) -> None:
    server = Applications()
    office.cluster.run("account", "allow", office.id, server.address)
    number = office.flow(server.pivot(step("answer", step("sleep", HELP, duration=5))), "201")
    customer = office.call("customer", number)
    wait_for("the server answers", lambda: server.answers and customer.is_up())
    owner = office.cluster.name(office.cluster.calls()[0]["owner"])
    office.cluster.kill(owner)
    try:
        ends_without_help(office, customer)
    finally:
        office.cluster.start_node(owner)

    def timelines() -> str:
        return str([office.rest("GET", f"calls/{leg['uuid']}/story") for leg in office.records()])

    wait_for("the timeline says why", lambda: "applications cannot call" in timelines(), 40)


def test_a_limited_key_sees_no_url_of_a_call(office: Tenant) -> None:
    application = Application(office)
    server = Applications()
    office.cluster.run("account", "allow", office.id, server.address)
    pivot = server.pivot(step("dial", to=["102"]))
    pivot["data"]["voice_url"] += "?url-token"
    pivot["data"]["status_url"] = f"http://{server.address}/url-token"
    customer = office.call("customer", office.flow(pivot, "201"))
    talk(customer, office.phones["102"].gets_call())
    call = customer_leg(office)

    def shown(*paths: str) -> str:
        answers = [application.ask("GET", path) for path in paths]
        assert {status for status, _ in answers} == {200}, answers
        return str(answers)

    assert server.address not in shown("channels", f"channels/{call}", "calls/live")
    customer.hang_up()
    wait_for("each leg has a CDR", lambda: len(office.records()) == 2)
    ended = shown("cdrs", f"cdrs/legs/{call}", "calls", f"calls/{call}", f"calls/{call}/status")
    assert server.address not in ended


def test_a_limited_key_cannot_delete_a_mandatory_recording(tenant: Callable[..., Tenant]) -> None:
    office = tenant(call_recording={"any": {"any": {"enabled": True}}})
    login = base64.b64encode(f"AC{office.id}:{Application(office).key}".encode()).decode()
    headers = {"Authorization": f"Basic {login}", "X-Auth-Token": ""}
    call, _ = office.connect("101", MOBILE)
    time.sleep(3)
    call.hang_up()
    wait_for("the call is recorded", lambda: office.rest("GET", "recordings"), 40)
    node = office.cluster.at()
    listed = node.raw("GET", f"/2010-04-01/Accounts/AC{office.id}/Recordings.json", None, headers)
    [recording] = json.loads(listed[1])["recordings"]
    assert node.raw("DELETE", recording["uri"], None, headers)[0] == 403
    assert office.rest("GET", "recordings"), "the recording is gone"
