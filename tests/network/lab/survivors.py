"""A call in each state that has to survive its switch, and what its parties do afterward."""

import time

from rig.media import SOUNDS
from rig.peer import RINGS, answers
from rig.waiting import wait_for

from . import ears
from .books import Books
from .ears import CallEar
from .firm import MOBILE, answered, connect
from .softphones import Softphones

MENU, CONFERENCE, QUEUE, LOGIN, PARK = "600", "500", "700", "701", "801"

# After this many seconds of silence, a call counts as lost.
LOST_SECONDS = 40

# A restore counts as failed if the switch dies again within 15 seconds.
PROBATION_SECONDS = 16


class Survivors:
    """`talking` and `waiting` have the ears of each call, by its name."""

    def __init__(self, firm, kinds, seconds=900):
        """`kinds` are those of softphones. The calls can last for `seconds`."""
        self.firm, self.talking, self.waiting, self.calls = firm, {}, {}, {}
        self.a, self.b, self.c, self.agent, self.idle = map(
            firm.phone, ["101", "103", "106", "107", "109"]
        )
        self.recorded = firm.phone("104", call_recording={"inbound": {"offnet": {"enabled": True}}})
        self.add_callflows(seconds)
        self.softphones = Softphones(firm, kinds, seconds)
        self.talking |= self.softphones.ears
        self.start_talking()
        self.start_waiting()
        # It is the last, so that only its rank can make it the first to be restored.
        self.make_emergency_call()
        silent = ears.deaf(self.talking | self.waiting, 20)
        assert not silent, f"before any fault, {silent} hear nothing"
        self.books = Books(firm)

    def add_callflows(self, seconds):
        firm = self.firm

        def menu(sound):
            greeting = f"tone_stream://%(10000,0,{SOUNDS[sound][0]});loops={seconds // 10}"
            return firm.add("menus", timeout=10_000, retries=9, media={"greeting": greeting})

        option = {"module": "device", "data": self.c.device}
        second = {"module": "menu", "data": menu("announcement"), "children": {"2": option}}
        firm.flow([MENU], "menu", menu("ambulance"), {"1": second})
        firm.flow([CONFERENCE], "conference", firm.add("conferences"))
        queue = firm.add("queues", enter_when_empty=True, agent_ring_timeout=10)
        firm.flow([QUEUE], "acdc_member", queue)
        firm.flow([LOGIN], "acdc_queue", {**queue, "action": "login"})
        firm.flow([PARK], "park", {"slot": "9", "default_ringback_timeout": 1000 * seconds})
        login = answered(self.agent.call(LOGIN))
        wait_for("the agent logs in", lambda: login.has_ended)

    def talk(self, name, call, callee):
        self.calls[name] = connect(call, callee)
        self.talking[name] = ears.both(*self.calls[name])
        return self.calls[name]

    def wait(self, name, call, sound):
        self.calls[name] = [answered(call)]
        self.waiting[name] = [CallEar(call, sound)]

    def start_talking(self):
        a, b, firm = self.a, self.b, self.firm
        self.talk("two phones", a.call(b.user), b)
        self.talk("recorded", firm.customer_calls(self.recorded), self.recorded)
        self.talk("prepaid", a.call(MOBILE), firm.carrier)
        self.talk("agent", a.call(QUEUE), self.agent)
        _, resumed = self.talk("resumed", a.call(b.user), b)
        for holds in (True, False):
            time.sleep(0.5)
            resumed.hold(holds)

    def start_waiting(self):
        a, b = self.a, self.b
        held, self.holder = connect(self.firm.customer_calls(b), b)
        self.wait("menu", a.call(MENU), "announcement")
        self.wait("queue", a.call(QUEUE), "music")
        self.wait("parked", a.call(PARK), "music")
        room = self.calls["conference"] = [answered(one.call(CONFERENCE)) for one in (a, b, self.c)]
        self.waiting["conference"] = [
            CallEar(call, room[place - 1].sound.plays) for place, call in enumerate(room)
        ]
        self.holder.hold(True)
        self.wait("hold", held, "music")
        time.sleep(1)
        self.calls["menu"][0].sound.press("1")

    def make_emergency_call(self):
        self.talk("emergency", self.c.call("911"), self.firm.carrier)
        assert not ears.deaf({"emergency": self.talking["emergency"]}, 10)

    def end_emergency_call(self):
        for ear in self.talking.pop("emergency"):
            ear.close()
        self.hangs_up("emergency")

    def renew_srtp_call(self, kind="baresip tls srtp"):
        """In baresip, one lasts for ten minutes and seven recoveries: see docs/operator/pair.md."""
        self.softphones.hang_up(kind)
        self.softphones.dial(kind)
        assert not ears.deaf({kind: self.talking[kind]}, 10)

    def ring(self):
        """Returns both sides of a call that nobody answers."""
        self.b.script = [RINGS]
        sides = self.a.call(self.b.user), self.b.gets_call()
        self.b.script = answers()
        wait_for("it rings", lambda: max(sides[0].progress, default=0) > 100)
        return sides

    def recover(self, since):
        """Waits until all hear again. Returns the silences of talkers and of waiting callers.

        Each silence has its seconds and the name of its call. A lost call fails only once.
        """
        time.sleep(max(0, since + ears.STEADY_SECONDS - time.monotonic()))
        lost = ears.deaf(self.talking | self.waiting, LOST_SECONDS)
        for name in lost:
            (self.talking if name in self.talking else self.waiting).pop(name)
        assert not lost, f"lost: {lost}"
        return [
            [(ear.silence(since), name) for name, some in group.items() for ear in some]
            for group in (self.talking, self.waiting)
        ]

    def close(self):
        self.softphones.close()
        self.firm.hang_up()

    # The actions

    def reach(self, name, other):
        """Asserts that the first party of a call now talks to this other one."""
        for ear in (self.talking | self.waiting).get(name, []):
            ear.close()
        ears.talk(self.calls[name][0], other)

    def an_idle_phone_rings(self):
        ears.talk(*connect(self.firm.customer_calls(self.idle), self.idle))

    def hold_ends(self):
        self.holder.hold(False)
        self.reach("hold", self.holder)

    def the_second_menu_takes_a_digit(self):
        self.calls["menu"][0].sound.press("2")
        self.reach("menu", self.c.gets_call())

    def the_parked_caller_is_retrieved(self):
        self.reach("parked", answered(self.b.call(PARK)))

    def a_call_is_transferred(self):
        self.calls["two phones"][1].transfer(self.c.user)
        self.reach("two phones", self.c.gets_call())

    def the_agent_hangs_up(self):
        self.hangs_up("agent")

    def the_queue_offers_its_next_caller(self):
        self.reach("queue", self.agent.gets_call(25))

    def the_carrier_hangs_up(self):
        self.hangs_up("prepaid")

    def hangs_up(self, name):
        caller, callee = self.calls[name]
        assert caller.is_up() and callee.is_up(), f"{name} has ended already"
        callee.hang_up()
        wait_for("the BYE arrives", lambda: caller.has_ended, 5)


ACTIONS = [
    Survivors.an_idle_phone_rings,
    Survivors.hold_ends,
    Survivors.the_second_menu_takes_a_digit,
    Survivors.the_parked_caller_is_retrieved,
    Survivors.a_call_is_transferred,
    Survivors.the_agent_hangs_up,
    Survivors.the_queue_offers_its_next_caller,
    Survivors.the_carrier_hangs_up,
]
