"""Scripted phones and a carrier for the browser tests in tests/console and tests/monster-ui.

Each line of the input is a JSON list: a method of `Remote`, and its arguments. Each line of the
output has its `result` or its `error`.
"""

import json
import os
import struct
import sys
import tempfile
import time

from rig.hearing import frames_with, hears, talk
from rig.media import SOUNDS
from rig.peer import RINGS, Peer
from rig.ports import address
from rig.switch import Switch
from rig.tone_speech import ToneSpeech
from rig.waiting import wait_for

HOST = "127.0.63.1"


def striped_page(rows=200):
    """An uncompressed TIFF with the width and the resolution of a fax."""
    pixels = (bytes(200) + b"\xff" * 16) * rows
    tags = {256: 1728, 257: rows, 258: 1, 262: 0, 273: 24, 279: len(pixels), 282: 8, 283: 16}
    head = b"II*\0" + struct.pack("<5I", 24 + len(pixels), 204, 1, 98, 1)
    entries = [struct.pack("<HHII", tag, 5 if tag > 280 else 4, 1, it) for tag, it in tags.items()]
    return head + pixels + struct.pack("<H", len(tags)) + b"".join(entries) + bytes(4)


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
            "host": address(self.switch.external)[0],
            "carrier": self.peers["carrier"].address,
        }

    def register(self, login):
        """Connects a phone, which answers by itself. It plays its `tone`, or its username's."""
        name, secrets = login["username"], {key: login[key] for key in ["realm", "password"]}
        phone = Peer(login.get("tone", name), name, HOST, address(self.switch.sip), **secrets)
        self.peers[name] = phone.register()

    def speech(self, tones):
        """Starts a speech service that has these tones for words, and returns its URL."""
        service = ToneSpeech()
        service.tones, service.seconds = tones, 2
        return service.url

    def watch(self, name, value):
        """A phone subscribes to a BLF. Returns a number, as for a call."""
        return self.keep(self.peers[name].watch(value))

    def shows(self, key, is_lit):
        """Waits until a BLF is lit, or dark."""
        key, what = self.calls[key], "the BLF is lit" if is_lit else "the BLF is dark"
        wait_for(what, lambda: (key.lamp != "terminated") == is_lit, 30)

    def has_mwi(self, name):
        """Whether a phone's last NOTIFY says that messages wait."""
        notify = self.peers[name].requests.get("NOTIFY")
        return bool(notify) and "Messages-Waiting: yes" in notify.body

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

    def fax(self, number):
        """The switch sends a page to its own trunk port, as a carrier at its address would."""
        with tempfile.NamedTemporaryFile(suffix=".tif", delete=False) as file:
            file.write(striped_page())
        leg = f"sofia/external/{number}@{self.switch.external}"
        settings = "origination_caller_id_number=+493023125199,fax_enable_t38=true"
        self.switch.ask(f"bgapi originate {{{settings}}}{leg} &txfax({file.name})")

    def gets_call(self, name, within=20):
        """The next call that comes to a phone or to the carrier."""
        return self.keep(self.peers[name].gets_call(within))

    def has_got_call(self, name):
        """Whether a call has come that `gets_call` has not returned."""
        return bool(self.peers[name].received)

    def keep(self, call):
        """Gives a call its number."""
        call.sound.frames = []
        self.calls.append(call)
        return len(self.calls) - 1

    def hears(self, call, sound, seconds=1):
        """Waits until a party has heard a sound."""
        hears(self.calls[call], sound, seconds, within=30)

    def hears_now(self, call, sound, seconds):
        """The same, from this moment on."""
        hears(self.calls[call], sound, seconds, within=30, since=time.monotonic())

    def tones_heard(self, call):
        """Listens for two seconds, and returns the tones in it, even if they are mixed."""
        self.calls[call].sound.frames = []
        time.sleep(2)
        return [name for name in SOUNDS if frames_with(self.calls[call], name) > 25]

    def hears_mixed(self, call, name):
        """Waits until a party has heard a sound, perhaps over music or a voice."""
        wait_for(f"{name} is heard", lambda: frames_with(self.calls[call], name) > 50, 30, 0.5)

    def number_of(self, call):
        """The number that the switch has dialed."""
        return self.calls[call].number

    def transfer(self, call, number):
        """Makes a blind transfer."""
        self.calls[call].transfer(number)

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
