"""Plays a history. The model is the pair of legs that talk: each move replaces a phone in it."""

import threading
import time

from calls.histories import (
    ACCOUNT_SETTINGS,
    FAILING,
    OUTSIDE,
    RULES,
    STARTS,
    TARGETS,
    hang_up_s,
    moves_of,
    quirk_seed,
    settings_of,
)
from rig.audit import CHECKS, audit, money, recorded
from rig.hearing import talk
from rig.media import STUDIO
from rig.office import CONTACT, HungUpError, display, transfer
from rig.peer import Answer
from rig.rest import Failed, envelope
from rig.tenant import step
from rig.waiting import wait_for

# Who is reached by the first move, the second, and so on. 101 starts outbound calls.
PEOPLE = ["102", "103", "104", "105"]

# Whoever answers a forwarded call has to press 1.
CONFIRMED = ("forward", "group-mobile", "redirect-mobile", "follow-me")


def extension_of(target, person):
    return f"{40 + TARGETS.index(target)}{person[1:]}"


class Player:
    def __init__(self, office, applications, patience_s=0):
        self.office, self.applications, self.patience_s = office, applications, patience_s
        office.cluster.run("account", "allow", office.id, applications.address)

    def prepare(self, history):
        """Configures the office. Returns each move with its target, person and number."""
        self.office.configure(settings_of(history) & set(ACCOUNT_SETTINGS))
        moves = [(*move, person) for move, person in zip(moves_of(history), PEOPLE, strict=False)]
        return [(*move, self.number_of(*move)) for move in moves]

    def play(self, history, moves, crash=None):
        """Returns what is wrong. `crash` kills FreeSWITCH during the last conversation."""
        office, faults, pair = self.office, [], None
        # Recordings have their time in whole seconds.
        time.sleep(1)
        office.begin(quirk_seed(history))
        self.quit_s = self.quitter = None
        try:
            for index, (move, target, person, number) in enumerate(moves):
                quit_s = hang_up_s(history) if index + 1 == len(moves) else None
                # A callback would outlast its history, so that customer quits only once reached.
                self.quit_s = None if target == "callback" else quit_s
                pair = self.make_move(pair, move, target, person, number)
                if target == "callback":
                    pair, self.quit_s = self.call_back(*pair), quit_s
                    self.quit_later(pair[0])
                office.talk(*pair)
                if target == "conference":
                    # It is not recorded, and each member has a call of their own.
                    office.talks.pop()
                    office.call_count += 1
                else:
                    faults += self.check_display(*pair) + self.check_display(*pair[::-1])
            if self.quitter:
                self.quitter.join()
            elif crash or office.quirk_seed:
                faults += self.interrupt(pair, crash)
            for leg in pair if target == "conference" else [pair[len(history) % 2]]:
                leg.hang_up()
        except HungUpError:
            pass
        except (AssertionError, OSError) as error:
            # A transfer fails, and REST finds no call, if the other party has just hung up.
            if not office.is_cut_short:
                return [*faults, f"audio: at {move}:{target}: {error}", *audit(office, [money])]
        # A crash splits the recording in two.
        checks = [check for check in CHECKS if not (crash and check is recorded)]
        return faults + self.check_end() + audit(office, checks)

    def interrupt(self, pair, crash):
        """Both parties keep their audio and codecs through a crash, and when each one holds."""
        before = [leg.sound.codec.name for leg in pair]
        if crash:
            crash()
            talk(*pair, within=30)
        for leg in pair:
            for holds in True, False:
                leg.hold(holds)
                wait_for("a 200 to the re-INVITE", lambda it=leg: it.answers.get("INVITE") == 200)
        talk(*pair, within=15)
        after = [leg.sound.codec.name for leg in pair]
        return [] if after == before else [f"codecs: {before} have become {after}"]

    def quit_later(self, leg):
        def quit():
            self.office.is_cut_short = True
            leg.hang_up()

        if self.quit_s is not None:
            self.quitter = threading.Timer(self.quit_s, quit)
            self.quitter.start()

    def check_end(self):
        """No leg rings on, or stays up without a party."""
        office = self.office
        if office.is_cut_short:
            # Whoever has dialed to consult or to pick up gives up. A parked caller would not.
            time.sleep(1)
            for leg in office.legs[1:]:
                if not leg.request:
                    leg.hang_up()
            time.sleep(1 + self.patience_s)

        def left():
            office.adopt_ringing()
            return [leg.party for leg in office.legs if not leg.has_ended]

        try:
            wait_for("all legs end", lambda: not left(), 8)
        except AssertionError:
            return [f"audio: {left()} stay after the other party has hung up"]
        return []

    def check_display(self, leg, other):
        """A phone shows the other party. A carrier is told a number of the account."""
        office, (name, number) = self.office, display(leg)
        if leg.party in office.phones:
            known = f"User {other.party}" if other.party in office.phones else other.party
            known = CONTACT if office.contact and other.party == office.customer else known
            is_right = number == other.party and known in (name or number)
        else:
            asserted = leg.request and leg.request.header("P-Asserted-Identity")
            is_right = not leg.request or office.did in (asserted or number)
        if leg.request and (own := [it for it in leg.request.lines if "X-fipple" in it]):
            return [f"display: {leg.party} gets {own}"]
        return [] if is_right else [f"display: {leg.party} has {name} {number} for {other.party}"]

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

        def conference():
            return step("conference", id=office.add("conferences", member={"join_muted": False}))

        def voicemail():
            greeting, audio = office.add("media"), STUDIO.file("announcement", 20)
            office.rest("POST", f"media/{greeting}/raw", audio, "audio/wav")
            box = {"mailbox": person, "operator_number": person, "media": {"unavailable": greeting}}
            return step("voicemail", id=office.add("vmboxes", **box))

        tier = {"agents": [office.users[person]], "delay": 3}
        flows = {
            "second-tier": lambda: self.queue("108", person, second_tier=tier),
            "callback": lambda: self.queue(person, breakout={"dtmf": "1", "attempts": 1}),
            "voicemail-0": voicemail,
            "group": lambda: group(person, "108", "109"),
            "group-mobile": lambda: group("108", "109"),
            "menu": menu,
            "pivot": lambda: pivot(ring),
            "pivot-mobile": lambda: pivot(mobile),
            "stream": lambda: agent(ring),
            "stream-mobile": lambda: agent(mobile),
            "conference": conference,
            "unanswered": lambda: office.ring("108", 4),
            "recall": lambda: step("park", slot=f"1{person[-1]}", default_ringback_timeout=4000),
        }
        flows |= dict.fromkeys(RULES, lambda: self.with_rule(target, person))
        if move == "in":
            flows["mobile"] = lambda: mobile
        if target in flows:
            return office.number(extension_of(target, person), flows[target])
        if target == "queue":
            return office.queue_of(person)
        numbers = {"phone": person, "forward": "109", "pickup": "108", "busy": "108"}
        numbers |= dict.fromkeys(["mobile", "wrong"], office.mobile + person[-1])
        return (numbers | {"park": f"*3{person[-1]}"}).get(target, "107")

    def queue(self, *agents, **settings):
        """The step that enters a new queue with these permanent agents."""
        office = self.office
        queue = office.add("queues", agent_ring_timeout=30, permanent_agents=True, **settings)
        roster = envelope([office.users[name] for name in agents])
        office.rest("POST", f"queues/{queue}/roster", roster)
        office.wait_until_applied()
        return step("acdc_member", id=queue)

    def with_rule(self, target, person):
        """The step that rings a new user, whose rule leads to the person or their mobile."""
        office = self.office
        to = {"enabled": True, "number": person}
        rules = {
            "when-busy": {"call_forward": {"busy": to}},
            "when-unanswered": {"call_forward": {"no_answer": to | {"after_seconds": 3}}},
            "when-offline": {"call_failover": to},
            "secretary": {"call_forward": to | {"exceptions": [person]}},
            "follow-me": {
                "call_forward": {"no_answer": to | {"number": office.mobile + person[-1]}}
            },
        }
        name = extension_of(target, person)
        own = {"caller_id": {"internal": {"number": name}}} | rules[target]
        user = office.users[name] = office.add("users", first_name="User", last_name=name, **own)
        if target != "follow-me":
            login = {"username": office.username(name), "password": office.password}
            office.devices[name] = office.add("devices", owner_id=user, sip=login)
        if target not in ("follow-me", "when-offline"):
            office.wait_until_applied()
            office.phones[name] = office.register(name, office.cluster.switches[0])
            office.phones[name].script = []
        return office.ring(name)

    def make_move(self, pair, move, target, person, number):
        """Returns the leg that stays in the call, and the new one."""
        office = self.office
        if move in ("in", "dial"):
            stays = office.dial("101" if move == "dial" else "customer", number)
        elif move in STARTS:
            (office.quickcall if move == "quick" else office.click)("101", number)
            stays = office.answer(office.rung("101"))
        if move in STARTS:
            self.quit_later(stays)
            return stays, self.reach(target, person, number, stays)
        stays, actor = pair if pair[1].party in office.phones else pair[::-1]
        self.quit_later(stays)
        if move == "rest":
            self.transfer_by_rest(actor, number)
            return stays, self.reach(target, person, number, stays, actor.party)
        actor.hold(True)
        time.sleep(0.5)
        if move == "blind":
            transfer(actor, number)
            return stays, self.reach(target, person, number, stays, actor.party)
        asks = office.dial(actor.party, number)

        def connect_early():
            office.wait_for(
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

    def call_back(self, caller, ringing):
        """The caller leaves the queue while its agent rings. Returns their new legs."""
        office = self.office
        time.sleep(1)
        caller.sound.press("1")
        office.wait_for("the queue hangs up", lambda: caller.has_ended, 20)
        # After a short confirmation, the phone rings on for the callback.
        time.sleep(1.5)
        agent = office.answer(office.rung(ringing.party, 30) if ringing.has_ended else ringing)
        return office.answer(office.rung(caller.party)), agent

    def transfer_by_rest(self, actor, number):
        path = f"devices/{self.office.devices[actor.party]}/channels"

        def transfers():
            legs = [one["other_leg"] for one in self.office.rest("GET", path) if one["other_leg"]]
            try:
                return legs and self.office.rest("POST", f"channels/{legs[0]}", action) == {}
            except Failed as error:
                # The loopback of a click-to-call can leave between the two requests.
                if error.status != 404:
                    raise

        action = {"action": "transfer", "target": number}
        self.office.wait_for("REST transfers the call", transfers, 5 + self.patience_s)

    def reach(self, target, person, number, caller, transferor=None, meanwhile=lambda: None):
        """Plays the called side, and returns the leg that takes the call."""
        office = self.office
        if target in FAILING:
            leg = office.rung(number if target == "wrong" else "108")
            meanwhile()
            if target != "unanswered":
                leg.answer(Answer(0, 404 if target == "wrong" else 486))
            return office.answer(office.rung(transferor))
        if target in ("park", "recall", "conference"):
            office.wait_for("the switch answers", caller.is_up)
            time.sleep(2)
            meanwhile()
            if target == "recall":
                return office.answer(office.rung(transferor))
            time.sleep(2 + self.patience_s)
            return office.dial(person, number)
        digit = "9" if target in ("forward", "group-mobile") else person[-1]
        party = office.mobile + digit if target in OUTSIDE else person
        if target.startswith("redirect"):
            office.rung("107").answer(Answer(0, 302, (f"Contact: <sip:{party}@{office.realm}>",)))
        if target == "when-busy":
            office.rung(number).answer(Answer(0, 486))
        if target == "when-unanswered":
            office.rung(number)
        if target in ("group", "group-mobile", "second-tier"):
            office.rung("108")
        if target == "group":
            office.rung(f"{office.mobile}9")
        if target == "menu":
            office.wait_for("the menu answers", caller.is_up)
            time.sleep(1.5 + self.patience_s)
            caller.sound.press("1")
        if target == "voicemail-0":
            now = time.monotonic()
            office.wait_for("a greeting", lambda: caller.sound.seconds("announcement", now) > 1, 20)
            caller.sound.press("0")
        leg = office.rung("108" if target == "pickup" else party)
        time.sleep(0.6)
        meanwhile()
        if target == "pickup":
            return office.dial(person, "**108")
        # A transferred caller enters the queue anew.
        if target in ("queue", "second-tier", "callback") and leg.has_ended:
            leg = office.rung(party)
        if target == "callback":
            return leg
        office.answer(leg)
        if target in CONFIRMED:
            time.sleep(1)
            leg.sound.press("1")
        return leg
