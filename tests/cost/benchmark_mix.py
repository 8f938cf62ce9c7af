"""What an office's three-minute calls cost, beside a tuned FreeSWITCH. All kinds count equally.

fipple's figures include its node and keeper. Each call is set up and ended, but talks only for
seconds: the rest of its three minutes costs what those did.
"""

import itertools
import os
import statistics
import time

from cost.benchmark_calls import COLLECTED_SECONDS
from cost.contenders import cpu_seconds
from cost.offices import CALLED, MAIN_NUMBER, FippleOffice, TunedOffice
from rig.hearing import hears, talk
from rig.quirks import Quirks
from rig.waiting import wait_for

CALL_SECONDS, MEASURED_SECONDS, IDLE_SECONDS = 180, 8, 20

# More would leave no CPU time for the parties if a switch transcodes Opus.
CALLS = 6

# What each kind of phone offers. The trunk has only G.711.
PHONES = {
    "G.711": ("PCMU", "PCMA"),
    "G.722": ("G722", "PCMU", "PCMA"),
    "Opus": ("OPUS", "G722", "PCMU", "PCMA"),
}


def internal(office):
    return office.caller.call(CALLED), office.called.gets_call()


def outbound(office):
    return office.caller.call("3125550177"), office.trunk.gets_call()


def menu(office):
    customer = office.trunk.call(MAIN_NUMBER, None, "+14155550123")
    hears(customer, "announcement", seconds=0.3)
    customer.sound.press("1")
    return customer, office.called.gets_call()


def cpu(office):
    return sum(map(cpu_seconds, office.processes.values()))


def cores(offices, seconds):
    before, began = list(map(cpu, offices)), time.monotonic()
    time.sleep(seconds)
    took = time.monotonic() - began
    return [(cpu(one) - old) / took for one, old in zip(offices, before, strict=True)]


def measure(offices, place, idle):
    """For each office: a call's CPU time in ms, and the codecs of its two legs."""
    before, began = list(map(cpu, offices)), time.monotonic()
    calls = list(zip(*([place(one) for one in offices] for _ in range(CALLS)), strict=True))
    for own in calls:
        talk(*own[-1])
    since, talking = time.monotonic(), cores(offices, MEASURED_SECONDS)
    every = list(itertools.chain(*calls))
    for caller, called in every:
        hears(caller, called.sound.plays, 0.9 * MEASURED_SECONDS, 1, since)
        hears(called, caller.sound.plays, 0.9 * MEASURED_SECONDS, 1, since)
    for caller, _ in every:
        caller.hang_up()
    ended = time.monotonic()
    wait_for("the calls end", lambda: all(called.has_ended for _, called in every))
    time.sleep(COLLECTED_SECONDS)
    took, results = time.monotonic() - began, []
    for one, old, own, busy, anyway in zip(offices, before, calls, talking, idle, strict=True):
        rest = CALL_SECONDS - statistics.mean(ended - called.answered for _, called in own)
        seconds = cpu(one) - old - anyway * took + (busy - anyway) * rest
        results.append((1000 * seconds / CALLS, "/".join(it.sound.codec.name for it in own[0])))
    return results


def test_office_mix(start, options):
    offices = [it.open() for it in start("fipple", "tuned", fipple=FippleOffice, tuned=TunedOffice)]
    # The first calls load scripts, prompts and rates.
    for place in internal, outbound, menu:
        for caller, called in map(place, offices):
            talk(caller, called)
            caller.hang_up()
    time.sleep(COLLECTED_SECONDS)
    idle, rows = cores(offices, IDLE_SECONDS), {}
    kinds = list(itertools.product((internal, outbound, menu), PHONES))
    for place, phones in kinds * options.runs:
        for one in offices:
            one.caller.quirks = one.called.quirks = Quirks(PHONES[phones])
        rows.setdefault(f"{place.__name__}, {phones}", []).append(measure(offices, place, idle))
    print(f"\nCPU time of a call in ms, at a load of {os.getloadavg()[0]:.1f}: fipple, tuned")
    medians = []
    for name, runs in rows.items():
        (own, codecs), (tuned, tuned_codecs) = map(statistics.median_low, zip(*runs, strict=True))
        medians.append((own, tuned))
        print(f"  {name:16}{own:7.0f}{tuned:7.0f}{own / tuned:6.2f}  {codecs}, {tuned_codecs}")
    own, tuned = map(statistics.mean, zip(*medians, strict=True))
    print(f"  {'the mix':16}{own:7.0f}{tuned:7.0f}{own / tuned:6.2f}")
