"""How much later than the engine's response a caller hears a first sentence."""

import os
import re
import statistics

from calls.applications import Applications
from calls.test_piper import listening, order, piper, pytestmark  # noqa: F401
from rig.codecs import SAMPLES
from rig.tenant import step
from rig.tones import energy_of
from rig.waiting import wait_for

CALLS = 20


def delay_ms(office, app, number):
    """From the pivot's response to the first audio that is not silence."""
    call = listening(office.call("customer", number))

    def first_sound():
        frames = list(call.sound.frames)
        return next((at for at, it in frames if energy_of([SAMPLES[byte] for byte in it])), None)

    heard = wait_for("the caller hears it", first_sound, pause_s=0.5)
    call.hang_up()
    return 1000 * (heard - app.answers[-1])


def test_first_sentence(tenant, piper, measured):  # noqa: F811
    office, app, added, engine = tenant(), Applications(), [], []
    office.cluster.run("account", "allow", office.id, app.address)
    for number in range(200, 200 + CALLS):
        flow = step("answer", app.pivot(step("tts", text=order()[1])))
        delay = delay_ms(office, app, office.flow(flow, str(number)))
        engine.append(int(re.findall(r"speech 200 (\d+) ms", piper.log())[-1]))
        added.append(delay - engine[-1])
    measured(
        f"the engine takes {statistics.median(engine):.0f} ms; the caller waits "
        f"{statistics.median(added):.0f} ms more (at most {max(added):.0f}); "
        f"load {os.getloadavg()[0]:.1f}"
    )
