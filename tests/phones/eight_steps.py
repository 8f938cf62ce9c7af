"""A call of eight steps: in a plain dialplan, as a flow, and as the callflow of an account."""

import contextlib
import json
import re
import subprocess
from pathlib import Path

from rig.ports import free_port

FLOW, PLAIN_FLOW, PLAIN_CALLFLOW = "fipple_eight_flow", "fipple_eight_plain", "fipple_eight_waits"
PLAIN_MENUS = "fipple_eight_menus"

# Telephone numbers of the account. The second has a decision before each step.
CALLFLOW, DECIDING, MENUS = "+13125559808", "+13125559809", "+13125559810"

# The address of the carrier that calls them.
CARRIER = "127.0.0.2"

TONE = "tone_stream://%({},0,440)"

STEPS = [
    ("answer", ""),
    ("playback", TONE.format(500)),
    ("playback", TONE.format(300)),
    ("record", "${temp_dir}/fipple_eight_${uuid}.wav 1"),
    ("playback", TONE.format(500)),
    ("sleep", "500"),
    ("playback", TONE.format(500)),
    ("hangup", "NORMAL_CLEARING"),
]

# A callflow records only with a mailbox and its prompts, so it pauses instead.
CALLFLOW_STEPS = [("sleep", "500") if step[0] == "record" else step for step in STEPS]

# Six menus, in which the caller presses no key.
MENU = f"1 1 file_string://{TONE.format(300)}!silence_stream://100 digits 1000 # 2000"
MENU_STEPS = [STEPS[0], *6 * [("read", MENU)], STEPS[-1]]

# For each number, the number that runs the same steps in a plain dialplan.
PLAIN = {FLOW: PLAIN_FLOW, CALLFLOW: PLAIN_CALLFLOW, DECIDING: PLAIN_CALLFLOW, MENUS: PLAIN_MENUS}

# The flow, for fipple.toml.
SETTINGS = '[[flow]]\nname = "eight"\nsteps = [\n{}]\n'.format(
    "".join(
        f'{{ do = "execute", application = "{name}", argument = {json.dumps(argument)} }},\n'
        for name, argument in STEPS
    )
)


def extension(number, actions):
    """An extension of the dialplan."""
    lines = "".join(f'<action application="{name}" data="{data}"/>' for name, data in actions)
    condition = f'<condition field="destination_number" expression="^{number}$">{lines}</condition>'
    return f'<extension name="{number}">{condition}</extension>\n'


def add_callflows(cluster, steps=CALLFLOW_STEPS):
    """Gives the account its numbers, and their callflows."""
    cluster.put("eight", pvt_type="menu", timeout=1000, media={"greeting": TONE.format(300)})
    flow = deciding = menus = {"module": "hangup"}
    for name, argument in reversed(steps[1:-1]):
        play = {"module": "play", "data": {"id": argument}}
        wait = {"module": "sleep", "data": {"duration": 500, "unit": "ms"}}
        step = play if name == "playback" else wait
        flow = {**step, "children": {"_": flow}}
        decision = {"module": "temporal_route", "data": {}, "children": {"_": deciding}}
        deciding = {**step, "children": {"_": decision}}
        menus = {"module": "menu", "data": {"id": "eight"}, "children": {"timeout": menus}}
    for number, first in [(CALLFLOW, flow), (DECIDING, deciding), (MENUS, menus)]:
        cluster.put(f"eight-{number[-3:]}", pvt_type="callflow", numbers=[number], flow=first)
        cluster.put(number, pvt_type="number", pvt_number=number)


@contextlib.contextmanager
def numbers(switch):
    """Gives a switch the numbers and the carrier. The flow has the extension fipple installs."""
    switch.trust_carrier(CARRIER)
    dialplans = Path(switch.ask("global_getvar conf_dir"), "dialplan")
    deployed = (dialplans / "default/00_fipple.xml").read_text()
    fipple = re.search(r'<extension name="fipple">.*?</extension>', deployed, re.DOTALL)[0]
    fipple = fipple.replace("^5050$", f"^{FLOW}$").replace("flow=welcome", "flow=eight")
    dialplan = dialplans / "public/00_fipple_eight.xml"
    plain = extension(PLAIN_FLOW, STEPS) + extension(PLAIN_CALLFLOW, CALLFLOW_STEPS)
    plain += extension(PLAIN_MENUS, MENU_STEPS)
    dialplan.write_text(f"<include>\n{plain}{fipple}\n</include>\n")
    try:
        switch.ask("reloadxml")
        yield
    finally:
        dialplan.unlink()
        switch.ask("reloadxml")
        for recording in Path(switch.ask("global_getvar temp_dir")).glob("fipple_eight_*.wav"):
            recording.unlink()


class Callers:
    """Call a number at a fixed rate, and listen until the switch hangs up."""

    def __init__(self, switch, number, folder, rate, calls=1_000_000):
        self.report = folder / f"{switch.name}-{number}.log"
        command = ["sipp", switch.external, "-sf", Path(__file__).with_name("listen.xml")]
        address = CARRIER if number.startswith("+") else "127.0.0.1"
        command += ["-s", number, "-i", address, "-p", str(free_port()), "-nostdin"]
        command += ["-m", str(calls), "-r", str(rate), "-l", "5000", "-trace_err"]
        with self.report.open("wb") as output:
            self.sipp = subprocess.Popen(command, stdout=output, stderr=output, cwd=folder)

    def finish(self, seconds=90):
        """Waits for the last call. All of them must have been answered."""
        try:
            assert self.sipp.wait(seconds) == 0, f"some calls failed: {self.report}"
        finally:
            self.sipp.kill()
