"""What a conversation with a G.711 trunk costs the switch, by the phone's codecs. Use -s."""

import os
import statistics
import time

from rig.hearing import talk
from rig.quirks import Quirks
from rig.tenant import MOBILE, step

NODES = ["a"]

CALLS, SECONDS, ROUNDS = 10, 4, 3
ALL = ("OPUS", "G722", "PCMU", "PCMA")


def cpu_time(switch):
    time.sleep(1)
    before = switch.cpu_seconds()
    time.sleep(SECONDS)
    return switch.cpu_seconds() - before


def cost(office, codecs, number):
    provider, phone = office.provider, office.phones["101"]
    idle, phone.quirks = cpu_time(provider.switch), Quirks(codecs)
    calls = [(phone.call(number), provider.trunk.gets_call()) for _ in range(CALLS)]
    talk(*calls[-1])
    busy = cpu_time(provider.switch)
    assert all(caller.is_up() for caller, _ in calls)
    phone.forget()
    return busy - idle


def test_conversations(tenant):
    office = tenant()
    greeting = step("play", step("resources", to_did=MOBILE), id="silence_stream://100")
    kinds = {
        "G.711": (("PCMU",), MOBILE),
        "Opus, G.722 and G.711": (ALL, MOBILE),
        "the same after a greeting": (ALL, office.flow(greeting)),
        "only Opus": (("OPUS",), MOBILE),
    }
    rounds = [{name: cost(office, *how) for name, how in kinds.items()} for _ in range(ROUNDS)]
    for name in kinds:
        ratio = statistics.median(costs[name] / costs["G.711"] for costs in rounds)
        print(f"{name}: {ratio:.2f} times G.711, at a load of {os.getloadavg()[0]:.1f}")
