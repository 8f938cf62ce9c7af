"""Calls after renumberings and removals, also if two nodes made them while they were apart."""

import random
from pathlib import Path

from rig.hearing import talk
from rig.tenant import Tenant, step
from rig.waiting import eventually, wait_for

NODES = ["a", "b"]

# The phone that makes the calls. Nobody changes it.
CALLER = "109"
LINES = ["201", "202", "203", "204", "205"]
SERVICE = "116117"

# What each site may assign. 115 and the long ones are service numbers too.
EXTENSIONS = {"a": ["101", "115", "130", "131", "116116"], "b": ["103", "116111", "140", "141"]}


class Office(Tenant):
    """Its people and their phones are named after the tones that they play."""

    PHONES = ("101", "102", "103", "104", CALLER)

    def add_user(self, name, **_):
        if name not in self.users:
            extension = {"102": "115", "104": "116111"}.get(name, name)
            person = {"first_name": "User", "last_name": name, "extension": extension}
            person |= {"voicemail": False, "sip_username": name, "sip_password": self.password}
            self.users[name] = self.rest("PUT", "people", person)["id"]


def test_a_step_follows_its_extension_and_never_reaches_the_carrier(provider, tenant):
    trunks = f"accounts/{provider.id}/resources"
    [first] = [one["id"] for one in provider.rest("GET", trunks) if one["name"] == "first"]
    provider.rest("PATCH", f"{trunks}/{first}", {"emergency": True})
    office = Office(provider)
    main = office.flow(step("transfer", target="103"))

    def reaches(who, number, peer):
        caller = office.call(who, number)
        talk(caller, peer.gets_call())
        caller.hang_up()

    office.change(f"people/{office.users['103']}", extension="203")
    reaches("customer", main, office.phones["103"])
    office.rest("DELETE", f"people/{office.users['103']}?successor={office.users['102']}")
    doctor = office.flow(step("transfer", target=SERVICE), "201")
    reaches("customer", main, office.phones["102"])
    office.rest("DELETE", f"people/{office.users['102']}")
    police = office.flow(step("transfer", target="110"), "202")
    assert office.refused("customer", main) == office.refused("101", "203") == 404
    storage = Path(provider.switch.ask("global_getvar storage_dir"))
    wait_for("the switch has emergency routes", lambda: any(storage.glob(f"*routes.{office.id}*")))
    for who, number in [("101", "115"), ("101", "110"), ("customer", doctor), ("101", police)]:
        reaches(who, number, provider.trunk)


class Site:
    """An office as one node has it."""

    def __init__(self, office, name):
        self.office, self.name = office, name

    def ask(self, method, path, data=None):
        node = self.office.cluster.at(self.name)
        return node.ask(method, f"/v2/accounts/{self.office.id}/{path}", data)

    def all(self, collection):
        return self.ask("GET", f"{collection}?paginate=false&full_docs=true")

    def state(self):
        return [self.all(it) for it in ["users", "devices", "callflows", "dangling_references"]]

    def callflows(self):
        return {number: one for one in self.all("callflows") for number in one.get("numbers", [])}

    def preview(self, number):
        """The name of a phone, "trunk", or None."""
        route = self.ask("GET", f"route?from={CALLER}&number={number}")
        if route["legs"] and not route["legs"][0].get("refusal"):
            return "trunk"
        return None if route.get("refusal") else route["rule"]["target"].removeprefix("User ")

    def point(self, dice, line, person):
        callflows, extension = self.callflows(), person["extension"]
        flows = [step("transfer", target=it) for it in [extension] * 4 + [SERVICE]]
        flows += [step("user", id=person["id"]), step("callflow", id=callflows[extension]["id"])]
        fields = {"name": f"Line {line}", "numbers": [line], "flow": dice.choice(flows)}
        if line in callflows:
            self.ask("POST", f"callflows/{callflows[line]['id']}", fields)
        else:
            self.ask("PUT", "callflows", fields)

    def people(self):
        people = [one for one in self.all("people") if one["extension"] not in ["", CALLER]]
        return sorted(people, key=lambda one: one["last_name"])

    def edit(self, dice):
        people, callflows = self.people(), self.callflows()
        if len(people) < 2:
            return
        person, other = dice.sample(people, 2)
        path, before = f"people/{person['id']}", [self.preview(line) for line in LINES]
        free = [number for number in EXTENSIONS[self.name] if number not in callflows]
        action = dice.choices(["point", "person", "callflow", "remove", "succeed"], [9, 3, 3, 1, 1])
        print(self.office.realm, self.name, action, person["last_name"], person["extension"])
        heirs = {}
        match action[0]:
            case "person" if free:
                self.ask("PATCH", path, {"extension": dice.choice(free)})
            case "callflow" if free:
                own = callflows[person["extension"]]
                self.ask("PATCH", f"callflows/{own['id']}", {"numbers": [dice.choice(free)]})
            case "remove":
                self.ask("DELETE", path)
                heirs[person["last_name"]] = None
            case "succeed":
                self.ask("DELETE", f"{path}?successor={other['id']}")
                heirs[person["last_name"]] = other["last_name"] if other["phones"] else None
            case _:
                self.point(dice, dice.choice(LINES), person)
                return
        for line, reached in zip(LINES, before, strict=True):
            assert not reached or self.preview(line) == heirs.get(reached, reached), line

    def faults(self, callflow):
        """The name of the callflow that lacks its target on a call's way, if any does."""
        flow, by_number = callflow["flow"], self.callflows()
        by_id = {one["id"]: one for one in [*by_number.values(), *self.all("users")]}
        target = (by_number | by_id).get(flow["data"].get("target") or flow["data"]["id"])
        if not target:
            return [callflow["name"]]
        # An edit at one site brings back a user whom the other has removed, but not their phone.
        return self.faults(target) if "flow" in target else []

    def notice(self):
        notices = self.ask("GET", "notices")
        return "".join(one["title"] for one in notices if one["key"].startswith("dangling_"))


def reached(office, number):
    """What a real call reaches, in the terms of a preview."""
    peers, caller = office.phones | {"trunk": office.provider.trunk}, office.call(CALLER, number)
    wait_for(
        "it ends or rings", lambda: caller.has_ended or any(p.received for p in peers.values())
    )
    name = next((name for name, peer in peers.items() if peer.received), None)
    if name:
        talk(caller, peers[name].gets_call())
        caller.hang_up()
    return name


def test_each_number_reaches_its_preview_or_a_notice_names_it(provider, tenant, request):
    cluster, dice = provider.cluster, random.Random(request.config.getoption("seed"))
    offices = [Office(provider) for _ in range(5)]

    def edit_at(name, times):
        for office in offices * times:
            Site(office, name).edit(dice)

    def agree():
        return all(Site(one, "a").state() == Site(one, "b").state() for one in offices)

    for site in [Site(office, "a") for office in offices]:
        for line in LINES:
            site.point(dice, line, dice.choice(site.people()))
    for first, second in ["ab", "ba"]:
        edit_at(first, 1)
        eventually("both have the same", agree)
        # Neither runs while the other one is edited.
        cluster.kill(second)
        edit_at(first, 3)
        cluster.kill(first)
        cluster.start_node(second)
        eventually("it answers", cluster.at(second).members)
        edit_at(second, 3)
        cluster.settle()
        eventually("they have merged", agree)

    broken = []
    for office in offices:
        site = Site(office, "a")
        for number, callflow in site.callflows().items():
            if number.isdigit() and number != CALLER:
                end = reached(office, number)
                print(office.realm, number, callflow["flow"], end)
                assert end == site.preview(number) == Site(office, "b").preview(number)
                assert (end == "trunk") == (callflow["flow"]["data"].get("target") == SERVICE)
                broken += [(site, name) for name in site.faults(callflow) if not end]
    assert broken, "this seed breaks nothing"

    def unnamed():
        return [(site.office.realm, name) for site, name in broken if name not in site.notice()]

    wait_for(f"notices name {unnamed()}", lambda: not unnamed(), 150, 3)
