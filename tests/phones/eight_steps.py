"""A call of eight steps: in a plain dialplan, as a flow, and as the callflow of an account."""

import contextlib
import json
import re
import subprocess
from pathlib import Path

from phone import free_port

PLAIN, FLOW, CALLFLOW = "fipple_eight_plain", "fipple_eight_flow", "fipple_eight_callflow"

# A callflow with a decision before each step, as in a series of menus.
DECIDING = "fipple_eight_deciding"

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


def callflow(cluster, account):
    """Creates both callflows, and returns the actions that send calls there, as if from a phone."""
    flow = deciding = {"module": "hangup"}
    for name, argument in reversed(STEPS[1:-1]):
        play = {"module": "play", "data": {"id": argument}}
        wait = {"module": "sleep", "data": {"duration": 500, "unit": "ms"}}
        step = play if name == "playback" else wait
        flow = {**step, "children": {"_": flow}}
        decision = {"module": "temporal_route", "data": {}, "children": {"_": deciding}}
        deciding = {**step, "children": {"_": decision}}
    cluster.put("eight", pvt_type="callflow", numbers=["808"], flow=flow)
    cluster.put("eight-deciding", pvt_type="callflow", numbers=["809"], flow=deciding)
    cluster.put("eight-caller", pvt_type="device", name="Caller")
    caller = f"fipple_account={account} fipple_device=eight-caller"
    return {
        name: [("multiset", caller), ("transfer", f"{number} XML fipple_phones")]
        for name, number in [(CALLFLOW, 808), (DECIDING, 809)]
    }


@contextlib.contextmanager
def numbers(switch, to_callflows=None):
    """Gives a switch the numbers. The flow has the extension that fipple installs."""
    dialplans = Path(switch.ask("global_getvar conf_dir"), "dialplan")
    deployed = (dialplans / "default/00_fipple.xml").read_text()
    fipple = re.search(r'<extension name="fipple">.*?</extension>', deployed, re.DOTALL)[0]
    fipple = fipple.replace("^5050$", f"^{FLOW}$").replace("flow=welcome", "flow=eight")
    others = {PLAIN: STEPS, **(to_callflows or {})}
    others = "".join(extension(number, actions) for number, actions in others.items())
    dialplan = dialplans / "public/00_fipple_eight.xml"
    dialplan.write_text(f"<include>\n{others}{fipple}\n</include>\n")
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
        command += ["-s", number, "-i", "127.0.0.1", "-p", str(free_port()), "-nostdin"]
        command += ["-m", str(calls), "-r", str(rate), "-l", "5000", "-trace_err"]
        with self.report.open("wb") as output:
            self.sipp = subprocess.Popen(command, stdout=output, stderr=output, cwd=folder)

    def finish(self, seconds=90):
        """Waits for the last call. All of them must have been answered."""
        try:
            assert self.sipp.wait(seconds) == 0, f"some calls failed: {self.report}"
        finally:
            self.sipp.kill()
