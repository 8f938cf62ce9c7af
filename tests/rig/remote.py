"""Scripted phones and a carrier for the browser tests in tests/console and tests/monster-ui.

Each line of the input is a JSON list: a method of `Remote`, and its arguments. Each line of the
output has its `result` or its `error`.
"""

import json
import os
import sys
import time

from rig.hearing import hears, talk
from rig.peer import RINGS, Peer
from rig.ports import address
from rig.switch import Switch
from rig.waiting import wait_for

HOST = "127.0.63.1"


class Remote:
    """Knows phones by their usernames, and calls by numbers that it gives them."""

    def __init__(self, switch):
        self.switch = switch
        self.peers = {"carrier": Peer("mobile", "telco", HOST, address(switch.external))}
        self.calls = []

    def about(self):
        """Where the switch and the carrier are, and where the switch asks for phones."""
        return {
            "address": self.switch.address,
            "password": self.switch.password,
            "api": self.switch.asked()[0],
            "carrier": self.peers["carrier"].address,
        }

    def register(self, login):
        """Connects a phone, which answers by itself."""
        name, secrets = login["username"], {key: login[key] for key in ["realm", "password"]}
        self.peers[name] = Peer(name, name, HOST, address(self.switch.sip), **secrets).register()

    def refuse(self, login):
        """Lets a phone try a login that the switch refuses."""
        one = Peer("stranger", login["username"], HOST, address(self.switch.sip), 0, login["realm"])
        one.ask_to_register()
        wait_for("the switch refuses", lambda: one.registration.answers.get("REGISTER") == 403, 10)

    def let_ring(self, name):
        """Nobody answers this phone, until `forget`."""
        self.peers[name].script = [RINGS]

    def call(self, name, number, caller="+491701111111"):
        """A phone dials, or with the name `carrier` a customer."""
        peer = self.peers[name]
        if name != "carrier":
            return self.keep(peer.call(number))
        wait_for("the switch registers", lambda: peer.contacts, 60)
        uri = next(iter(peer.contacts.values()))
        return self.keep(peer.call(number, uri, caller=caller, plays="customer"))

    def gets_call(self, name):
        """The next call that comes to a phone or to the carrier."""
        return self.keep(self.peers[name].gets_call(20))

    def has_got_call(self, name):
        """Whether a call has come that `gets_call` has not returned."""
        return bool(self.peers[name].received)

    def keep(self, call):
        """Gives a call its number."""
        self.calls.append(call)
        return len(self.calls) - 1

    def hears(self, call, sound, seconds=1):
        """Waits until a party has heard a sound."""
        hears(self.calls[call], sound, seconds, within=30)

    def hears_now(self, call, sound, seconds):
        """The same, from this moment on."""
        hears(self.calls[call], sound, seconds, within=30, since=time.monotonic())

    def caller_of(self, call):
        """Who seems to call."""
        return self.calls[call].request.header("From")

    def header(self, call, name):
        """A header of the INVITE that a party has got."""
        return self.calls[call].request.header(name)

    def has_channel(self, text):
        """Whether the switch's list of channels has this text."""
        return text in self.switch.ask("show channels")

    def talk(self, one, other):
        """Waits until two parties hear each other."""
        talk(self.calls[one], self.calls[other], within=20)

    def press(self, call, digits):
        """Presses keys, once the call is answered."""
        wait_for("the call is answered", self.calls[call].is_up, 20)
        self.calls[call].sound.press(digits)

    def hold(self, call):
        """Puts the other party on hold."""
        self.calls[call].hold(True)

    def hang_up(self, call):
        """Ends one call."""
        self.calls[call].hang_up()

    def status(self, call):
        """Waits for the final answer to a call, and returns its status."""
        wait_for("the switch answers", lambda: self.calls[call].status, 30)
        return self.calls[call].status

    def ends(self, call):
        """Waits until the switch has ended a call."""
        wait_for("the call ends", lambda: self.calls[call].has_ended, 30)

    def forget(self):
        """Ends all calls."""
        for peer in self.peers.values():
            peer.forget()
        wait_for("all channels end", lambda: HOST not in self.switch.ask("show channels"), 10)


def main():
    """Serves until the input ends."""
    remote = Remote(Switch(os.environ["FIPPLE_TEST_FREESWITCH"]))
    for line in sys.stdin:
        method, *arguments = json.loads(line)
        try:
            answer = {"result": getattr(remote, method)(*arguments)}
        except AssertionError as error:
            answer = {"error": str(error)}
        print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main()
