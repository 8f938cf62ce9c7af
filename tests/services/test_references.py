"""What refers to an extension or a person follows it, or is reported and stays off the trunks."""

import itertools
import json
from urllib.parse import quote

import pytest

from rig.node import Machines
from rig.rest import Failed
from rig.tenant import step

SERIALS = itertools.count()
DID = "+493023125103"


class Office:
    def __init__(self, node):
        name = f"office{next(SERIALS)}"
        fields = {"name": name, "realm": f"{name}.test", "timezone": "Europe/Berlin"}
        self.node, self.id = node, node.ask("PUT", "/v2/accounts", fields)["id"]
        node.run("account", "features", self.id)
        self.trunk = self.add("resources", "Trunk", gateways=[{"server": "127.0.0.1"}])
        self.default = self.flow("no_match", step("resources"))
        self.ann, self.bob = self.hire("Ann")["id"], self.hire("Bob")["id"]
        self.cy = self.hire("Cy", numbers=[DID])["id"]

    def ask(self, method, path, data=None):
        return self.node.ask(method, f"/v2/accounts/{self.id}/{path}", data)

    def get(self, path):
        return self.ask("GET", path)

    def add(self, collection, name, **fields):
        return self.ask("PUT", collection, {"name": name, **fields})["id"]

    def flow(self, number, flow):
        return self.add("callflows", f"Line {number}", numbers=[number], flow=flow)

    def hire(self, name, **fields):
        return self.ask("PUT", "people", {"first_name": name, "last_name": "Roth", **fields})

    def own(self, user, collection):
        return self.get(f"users/{user}/{collection}")[0]["id"]

    def route(self, number):
        """The reason for a refusal, or else whom the call reaches."""
        route = self.get(f"route?from=101&number={quote(number)}")
        if route["outcome"] == "refused":
            return route["refusal"]["code"]
        return route["rule"].get("target") or route["outcome"]

    def dialing(self, user):
        """The stored numbers that reach a user, by collection."""
        uses = self.get(f"users/{user}/used_by")
        return sorted((one["collection"], one["number"]) for one in uses if "number" in one)

    def point_at_103(self):
        self.flow("200", step("transfer", target="103"))
        self.flow("201", step("transfer", target="**103"))
        self.ask("PATCH", f"users/{self.ann}", {"call_forward": {"enabled": True, "number": "103"}})
        keys = {"combo_keys": {"1": {"type": "speed_dial", "value": "103"}}}
        self.ask("PATCH", f"devices/{self.own(self.ann, 'devices')}", {"provision": keys})
        self.ask("PATCH", f"resources/{self.trunk}", {"default_destination": "103"})
        self.add("contacts", "Sales", number="103")
        self.add("call_buttons", "Call us", numbers=["103"])
        self.button = self.add("clicktocall", "Call me", extension="103")
        login = {"auth_method": "Password", "auth_user": "pbx", "auth_password": "wheel-77-oak"}
        pbx = {"server_name": "PBX", "auth": login, "DIDs": {"+493023125900": {}}}
        pbx["options"] = {"failover": {"e164": "103"}}
        self.ask("PUT", "connectivity", {"servers": [pbx]})

    def import_numbers(self, numbers, **options):
        documents = []
        for user, own in numbers.items():
            callflow = self.get(f"callflows/{self.own(user, 'callflows')}")
            fields = {name: callflow[name] for name in ["name", "owner_id", "flow"]}
            fields |= {"pvt_type": "callflow", "numbers": own}
            documents.append({"id": callflow["id"], "fields": fields})
        outcomes = self.ask("POST", "import", {"documents": documents, **options})
        assert {one["outcome"] for one in outcomes} == {"changed"}, outcomes


def all_pointing_at(number):
    kinds = "call_buttons callflows clicktocall connectivity contacts devices resources users"
    return sorted([("callflows", f"**{number}"), *((kind, number) for kind in kinds.split())])


@pytest.fixture(scope="module")
def shared_node(tmp_path_factory):
    with Machines(tmp_path_factory.mktemp("references")) as machines:
        yield machines.node("a").found()


@pytest.fixture
def office(shared_node):
    return Office(shared_node)


@pytest.mark.parametrize("way", ["person", "callflow", "import"])
def test_references_and_copies_follow_a_swap(office, way):
    office.point_at_103()
    office.flow("202", step("transfer", target="102"))
    office.ask("PATCH", f"users/{office.cy}", {"hotdesk": {"enabled": True, "id": "103"}})
    assert office.dialing(office.cy) == all_pointing_at("103")
    if way == "import":
        office.import_numbers({office.cy: ["102", DID], office.bob: ["103"]})
    for user, number in [(office.cy, "300"), (office.bob, "103"), (office.cy, "102")]:
        if way == "person":
            office.ask("PATCH", f"people/{user}", {"extension": number})
        elif way == "callflow":
            office.ask("PATCH", f"callflows/{office.own(user, 'callflows')}", {"numbers": [number]})
    assert office.dialing(office.cy) == all_pointing_at("102")
    assert [office.route("200"), office.route("202")] == ["Cy Roth", "Bob Roth"]
    for person, number in [(office.bob, "103"), (office.cy, "102")]:
        user = office.get(f"users/{person}")
        mailbox = office.get(f"vmboxes/{office.own(person, 'vmboxes')}")["mailbox"]
        assert {user["presence_id"], user["caller_id"]["internal"]["number"], mailbox} == {number}
    assert user["hotdesk"]["id"] == "102"
    assert not office.get("dangling_references")


def test_a_part_of_an_import_changes_no_other_document(office):
    office.flow("200", step("transfer", target="102"))
    office.import_numbers({office.bob: ["302"]}, is_part=True)
    assert office.route("200") == "vacant_extension"


def test_a_refused_change_moves_nothing(office):
    office.point_at_103()
    callflow = f"callflows/{office.own(office.cy, 'callflows')}"
    office.ask("PATCH", f"{callflow}?dry_run=true", {"numbers": ["303"]})
    for request, why in [
        (("PATCH", callflow, {"numbers": ["102"]}), "already in use"),
        (("PATCH", f"{callflow}?strict=true", {"numbers": [DID]}), "103 is still dialed by"),
        (("DELETE", f"people/{office.cy}?strict=true"), "somebody has to replace"),
        (("DELETE", f"people/{office.cy}?successor={office.cy}"), "another person"),
        (("DELETE", f"people/{office.cy}?successor=nobody"), "another person"),
    ]:
        with pytest.raises(Failed, match=why):
            office.ask(*request)
    assert office.dialing(office.cy) == all_pointing_at("103")
    assert office.route("200") == "Cy Roth"


def test_a_successor_takes_over(office):
    office.point_at_103()
    bob, cy = office.bob, office.cy
    members = [{"id": one, "endpoint_type": "user"} for one in [bob, cy]]
    mailbox = step("voicemail", id=office.own(cy, "vmboxes"))
    line = office.flow("202", step("ring_group", mailbox, endpoints=members))
    group = office.add("groups", "Sales", endpoints={cy: {"type": "user"}})
    queue = office.add("queues", "Support")
    office.ask("PATCH", f"users/{cy}", {"queues": [queue]})
    office.ask("PATCH", f"users/{bob}", {"call_forward": {"enabled": False, "number": "103"}})
    removed = office.node.run("person", "remove", office.id, "103", "--successor", "Bob Roth")
    assert [one["name"] for one in removed["named_by"] if one["needs_attention"]] == ["Bob Roth"]
    assert office.dialing(bob) == all_pointing_at("102")
    assert office.route("200") == office.route(DID) == "Bob Roth"
    assert office.get(f"callflows/{line}")["flow"]["data"]["endpoints"] == members[:1]
    assert line in json.dumps(office.get(f"vmboxes/{office.own(bob, 'vmboxes')}/used_by"))
    assert list(office.get(f"groups/{group}")["endpoints"]) == [bob]
    assert [one["name"] for one in office.get(f"queues/{queue}/used_by")] == ["Bob Roth"]
    assert not office.get("dangling_references")


def test_without_a_successor_the_extension_stays_vacant(office):
    office.point_at_103()
    office.ask("DELETE", f"people/{office.cy}")
    dangling = [(one["collection"], one["number"]) for one in office.get("dangling_references")]
    # Ann's forward has been switched off.
    assert sorted(dangling) == [one for one in all_pointing_at("103") if one[0] != "users"]
    assert office.route("200") == office.route("103") == "vacant_extension"
    with pytest.raises(Failed, match="nobody has this extension"):
        office.ask("POST", f"clicktocall/{office.button}/connect", {"contact": "102"})
    assert office.hire("Dee")["extension"] == "104"
    office.hire("Eve", extension="103")
    assert office.route("200") == "Eve Roth"
    assert not office.get("dangling_references")


def test_only_vacant_extensions_are_kept_from_the_trunk(office):
    office.ask("PATCH", "", {"country": "US"})
    for number in ["110", "115", "450", "54321"]:
        office.ask("DELETE", f"people/{office.hire('Dee', extension=number)['id']}")
    office.ask("PATCH", "", {"country": "DE"})
    office.ask("DELETE", f"callflows/{office.flow('116117', step('resources'))}")
    office.add("resources", "PBX", gateways=[{"server": "127.0.0.1"}], rules=[r"^4\d\d$"])
    line = office.flow("200", step("hangup"))

    def transferred(number):
        office.ask("PATCH", f"callflows/{line}", {"flow": step("transfer", target=number)})
        return office.route("200"), len(office.get("dangling_references"))

    for number in ["110", "115", "1-15#", "*67115", "450", "54321"]:
        assert transferred(number) == ("vacant_extension", 1), number
    assert transferred("250") == ("outside", 1), "it may be on another PBX"
    for number in ["116117", "451", "54322", "030 4412345"]:
        assert transferred(number) == ("outside", 0), number
    assert office.route("115") == office.route("450") == "outside"
    for number, outcome in [("451", "outside"), ("450", "internal")]:
        forward = {"call_forward": {"enabled": True, "number": number}}
        office.ask("PATCH", f"users/{office.bob}", forward)
        assert office.get("route?from=101&number=102")["outcome"] == outcome
    office.flow("450", step("resources"))
    assert transferred("450") == ("outside", 0)
    office.ask("PATCH", f"callflows/{office.default}", {"flow": step("user", id=office.cy)})
    assert transferred("250") == ("Cy Roth", 0)


def test_a_did_and_a_greeting_know_their_users(office):
    office.ask("PUT", f"phone_numbers/{quote(DID)}", {})
    media = office.add("media", "Welcome")
    office.add("menus", "Menu", media={"greeting": media})
    office.flow("200", step("play", step("transfer", target="030 23125103"), id=media))
    names = [one["name"] for one in office.get(f"phone_numbers/{quote(DID)}/used_by")]
    assert names == ["Cy Roth", "Line 200"]
    uses = office.get(f"media/{media}/used_by")
    assert [one["path"] for one in uses] == ["flow.data.id", "media.greeting"]
    office.ask("DELETE", f"media/{media}")
    assert office.get("dangling_references") == uses
    with pytest.raises(Failed, match="404"):
        office.get(f"media/{media}/used_by")
