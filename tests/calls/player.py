"""Plays a history. The model is the pair of legs that talk: each move replaces a phone in it."""

import time

from audit import audit, money
from histories import OUTSIDE, STARTS, TARGETS, moves_of
from office import display, transfer
from peer import Answer
from tenant import step
from waiting import wait_for

# Who is reached by the first move, the second, and so on. 101 starts outbound calls.
PEOPLE = ["102", "103", "104", "105"]

# Whoever answers a forwarded call has to press 1.
CONFIRMED = ("forward", "group-mobile", "redirect-mobile")


class Player:
    def __init__(self, office, applications, patience_s=0):
        self.office, self.applications, self.patience_s = office, applications, patience_s
        office.cluster.run("account", "allow", office.id, applications.address)

    def play(self, history):
        """Returns what is wrong."""
        office, faults, pair = self.office, [], None
        moves = [(*move, person) for move, person in zip(moves_of(history), PEOPLE, strict=False)]
        numbers = [self.number_of(*move) for move in moves]
        # Recordings have their time in whole seconds.
        time.sleep(1)
        office.begin()
        try:
            for (move, target, person), number in zip(moves, numbers, strict=True):
                stays, new = self.make_move(pair, move, target, person, number)
                office.talk(stays, new)
                faults += self.check_display(new, stays) + self.check_display(stays, new)
                pair = stays, new
            pair[len(history) % 2].hang_up()
            wait_for("all legs end", lambda: all(leg.has_ended for leg in office.legs), 8)
        except (AssertionError, OSError) as error:
            return [*faults, f"audio: at {move}:{target}: {error}", *audit(office, [money])]
        return faults + audit(office)

    def check_display(self, leg, other):
        """A phone shows the other party's number."""
        if leg.party not in self.office.phones:
            return []
        shown = display(leg)[1]
        return (
            [] if shown == other.party else [f"display: {leg.party} has {shown} for {other.party}"]
        )

    def number_of(self, move, target, person):
        """Creates what the target needs, and returns the number that leads there."""
        office, pivot, agent = self.office, self.applications.pivot, self.applications.agent
        mobile, ring = step("resources", to_did=office.mobile + person[-1]), office.ring(person)

        def group(*names):
            members = [{"id": office.users[name], "endpoint_type": "user"} for name in names]
            return step("ring_group", endpoints=members, timeout=20)

        def menu():
            found = office.add("menus", timeout=20000, media={"greeting": "silence_stream://100"})
            return step("menu", id=found) | {"children": {"1": ring}}

        flows = {
            "group": lambda: group(person, "108", "109"),
            "group-mobile": lambda: group("108", "109"),
            "menu": menu,
            "pivot": lambda: pivot(ring),
            "pivot-mobile": lambda: pivot(mobile),
            "stream": lambda: agent(ring),
            "stream-mobile": lambda: agent(mobile),
            "recall": lambda: step("park", slot=f"1{person[-1]}", default_ringback_timeout=4000),
        }
        # The outbound policy lets REST send an outside party only to a callflow's number.
        if move in ("in", "rest"):
            flows["mobile"] = lambda: mobile
        if target in flows:
            return office.number(f"{40 + TARGETS.index(target)}{person[1:]}", flows[target])
        if target == "queue":
            return office.queue_of(person)
        numbers = {"phone": person, "mobile": office.mobile + person[-1], "forward": "109"}
        return (numbers | {"pickup": "108", "park": f"*3{person[-1]}"}).get(target, "107")

    def make_move(self, pair, move, target, person, number):
        """Returns the leg that stays in the call, and the new one."""
        office = self.office
        if move in ("in", "dial"):
            stays = office.dial("101" if move == "dial" else "customer", number)
        elif move in STARTS:
            (office.quickcall if move == "quick" else office.click)("101", number)
            stays = office.answer(office.rung("101"))
        if move in STARTS:
            return stays, self.reach(target, person, number, stays)
        stays, actor = pair if pair[1].party in office.phones else pair[::-1]
        if move == "rest":
            self.transfer_by_rest(actor, number)
            return stays, self.reach(target, person, number, stays)
        actor.hold(True)
        time.sleep(0.5)
        if move == "blind":
            transfer(actor, number)
            return stays, self.reach(target, person, number, stays, actor.party)
        asks = office.dial(actor.party, number)

        def connect_early():
            wait_for(
                "the transferor hears ringing",
                lambda: max(asks.progress, default=0) in (180, 183, 200),
            )
            transfer(actor, asks)
            time.sleep(1)

        meanwhile = connect_early if move == "early" else lambda: None
        new = self.reach(target, person, number, asks, actor.party, meanwhile)
        if move == "attended":
            office.talk(asks, new)
            asks.hold(True)
            time.sleep(0.3)
            transfer(actor, asks)
        return stays, new

    def transfer_by_rest(self, actor, number):
        path = f"devices/{self.office.devices[actor.party]}/channels"

        def bridged():
            return [one["other_leg"] for one in self.office.rest("GET", path) if one["other_leg"]]

        other = wait_for("REST lists the call", bridged, 5 + self.patience_s)[0]
        self.office.rest("POST", f"channels/{other}", {"action": "transfer", "target": number})

    def reach(self, target, person, number, caller, parker=None, meanwhile=lambda: None):
        """Plays the called side, and returns the leg that takes the call."""
        office = self.office
        if target in ("park", "recall"):
            wait_for("the slot answers", caller.is_up)
            time.sleep(2)
            meanwhile()
            if target == "recall":
                return office.answer(office.rung(parker))
            time.sleep(2 + self.patience_s)
            return office.dial(person, number)
        digit = "9" if target in ("forward", "group-mobile") else person[-1]
        party = office.mobile + digit if target in OUTSIDE else person
        if target.startswith("redirect"):
            office.rung("107").answer(Answer(0, 302, (f"Contact: <sip:{party}@{office.realm}>",)))
        if target.startswith("group"):
            office.rung("108")
        if target == "group":
            office.rung(f"{office.mobile}9")
        if target == "menu":
            wait_for("the menu answers", caller.is_up)
            time.sleep(1.5 + self.patience_s)
            caller.sound.press("1")
        leg = office.rung("108" if target == "pickup" else party)
        time.sleep(0.6)
        meanwhile()
        if target == "pickup":
            return office.dial(person, "**108")
        # A transferred caller enters the queue anew.
        if target == "queue" and leg.has_ended:
            leg = office.rung(party)
        office.answer(leg)
        if target in CONFIRMED:
            time.sleep(1)
            leg.sound.press("1")
        return leg
