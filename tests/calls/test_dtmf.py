"""Digits reach the other party in every kind of bridge, and count when they interrupt a prompt."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from calls.applications import Applications
from rig.hearing import accept, hears, talk
from rig.media import KEYS, SOUNDS, STUDIO
from rig.office import RECORD_ALL, Office, transfer
from rig.tenant import step
from rig.waiting import wait_for

SWITCHES, STREAMS = 2, True


@pytest.fixture(scope="module")
def shared(provider):
    return Office(provider, remote=("104",), call_recording=None)


@pytest.fixture
def office(shared, provider):
    """104 is at the second switch."""
    shared.begin()
    yield shared
    shared.hang_up()
    wait_for("all channels end", lambda: not provider.cluster.calls(), 10)


def members(office, *names):
    return [{"id": office.users[name], "endpoint_type": "user"} for name in names]


def forwarded(office):
    caller, mobile = office.dial("customer", "109"), office.rung(f"{office.mobile}9")
    accept(office.answer(mobile))
    return caller, mobile


def ring_group(office):
    group = office.flow(step("ring_group", endpoints=members(office, "101", "102")), "201")
    return office.connect("customer", group, "102")


def picked_up(office, number):
    caller, _ = office.dial("customer", number), office.rung("101")
    time.sleep(1)
    return caller, office.dial("102", "**101")


def retrieved(office):
    caller, desk = office.connect("customer", "101")
    transfer(desk, "*31")
    wait_for("it is parked", lambda: office.rest("GET", "parked_calls")["slots"])
    return caller, office.dial("102", "*31")


def transferred(office, is_attended):
    caller, agent = office.connect("customer", office.queue_of("101"), "101")
    if is_attended:
        consultation, colleague = office.connect("101", "102")
        transfer(agent, consultation)
        return caller, colleague
    transfer(agent, "102")
    return caller, office.answer(office.rung("102"))


def clicked(office):
    with ThreadPoolExecutor() as pool:
        pool.submit(office.click, "101", f"{office.mobile}1")
        return office.answer(office.rung("101")), office.answer(office.rung(f"{office.mobile}1"))


def handed_over(office):
    server = Applications()
    office.cluster.run("account", "allow", office.id, server.address)
    return office.connect("customer", office.flow(server.agent(office.ring("102")), "202"), "102")


def recorded_queue(office):
    key = {"numbers": {"2": {"module": "record_call"}}}
    office.change(f"users/{office.users['103']}", call_recording=RECORD_ALL, metaflows=key)
    return office.connect("customer", office.queue_of("103"), "103")


def emergency(office):
    office.change("", caller_id={"emergency": {"number": f"{office.did}101"}})
    provider, trunks = office.provider, f"accounts/{office.provider.id}/resources"
    [first] = (it["id"] for it in provider.rest("GET", trunks) if it["name"] == "first")
    provider.rest("PATCH", f"{trunks}/{first}", {"emergency": True})
    office.wait_until_applied()
    return office.connect("101", "112")


BRIDGES = {
    "internal": lambda office: office.connect("101", "102"),
    "inbound": lambda office: office.connect("customer", "101"),
    "outbound": lambda office: office.connect("101", f"{office.mobile}1"),
    "tie line": lambda office: office.connect("101", "104"),
    "intercom": lambda office: office.connect("101", "*0102", "102"),
    "forwarded": forwarded,
    "ring group": ring_group,
    "pickup": lambda office: picked_up(office, "101"),
    "parking": retrieved,
    "click to call": clicked,
    "handover": handed_over,
    "queue": lambda office: office.connect("customer", office.queue_of("101"), "101"),
    "queue, remote agent": lambda office: office.connect("102", office.queue_of("104"), "104"),
    "queue, remote caller": lambda office: office.connect("104", office.queue_of("101"), "101"),
    "queue, recorded": recorded_queue,
    "queue, pickup": lambda office: picked_up(office, office.queue_of("101")),
    "blind transfer": lambda office: transferred(office, is_attended=False),
    "attended transfer": lambda office: transferred(office, is_attended=True),
    "emergency": emergency,
}


@pytest.mark.parametrize("kind", BRIDGES)
def test_every_key_passes_through_from_both_sides(office, kind):
    both = BRIDGES[kind](office)
    talk(*both)
    for sender, receiver in both, both[::-1]:
        sender.sound.press(KEYS)
        digits = receiver.sound.digits.values()
        wait_for("the last digit arrives", lambda digits=digits: KEYS[-1] in list(digits), 5)
        assert "".join(digits) == KEYS
        talk(*both)


def test_an_agents_0_passes_on_a_switch_that_was_upgraded_without_a_restart(office, provider):
    switch, file = provider.switch, provider.switch.folder / "conf/freeswitch.xml"
    current = file.read_text()
    file.write_text(current.replace('moh-key" value="true', 'moh-key" value="false'))
    for command in ("reloadxml", "fifo reparse", "hash delete/fipplefifo/read"):
        switch.ask(command)
    file.write_text(current)
    switch.ask("reloadxml")
    caller, agent = BRIDGES["queue"](office)
    agent.sound.press("0")
    wait_for("the digit arrives", lambda: caller.sound.digits, 5)


def test_a_conference_has_only_its_two_keys(office):
    room = office.add("conferences", member={"join_muted": False})
    number = office.flow(step("conference", id=room), "203")
    both = office.dial("101", number), office.dial("customer", number)
    talk(*both)
    for party in both:
        party.sound.press(KEYS.replace("#", "") + "0")
    talk(*both)
    both[0].sound.press("#")
    wait_for("the member has left", lambda: both[0].has_ended, 5)
    assert not both[1].has_ended


def test_no_key_ends_a_page_or_unmutes_a_listener(office):
    number = office.flow(step("page_group", endpoints=members(office, "102")), "204")
    pager, listener = office.dial("101", number), office.answer(office.rung("102"))
    hears(listener, pager.sound.plays)
    for party in listener, pager:
        party.sound.press(KEYS)
        hears(listener, pager.sound.plays, since=time.monotonic())
    assert not pager.sound.seconds(listener.sound.plays)


def play(then, sound="announcement", **data):
    return step("play", then, id=f"tone_stream://%(8000,0,{SOUNDS[sound][0]})", **data)


def collect(office):
    """4711 leads to 102."""
    branch = step("branch_variable", variable="order") | {"children": {"4711": office.ring("102")}}
    return step("collect_dtmf", branch, collection_name="order", max_digits=4)


def menu(office):
    greeting = {"greeting": "silence_stream://5000"}
    asks = step("menu", id=office.add("menus", media=greeting))
    return asks | {"children": {"4711": office.ring("102")}}


def pivot(office, flow):
    server = Applications()
    office.cluster.run("account", "allow", office.id, server.address)
    return server.pivot(flow)


def uploaded(office):
    media = office.add("media")
    office.rest("POST", f"media/{media}/raw", STUDIO.file("announcement", 8), "audio/wav")
    return step("play", collect(office), id=media)


QUESTIONS = {
    "a recording": uploaded,
    "several": lambda office: play(step("sleep", play(collect(office), "music"), duration=1)),
    "looped": lambda office: play(collect(office), loop_count=3),
    "endless": lambda office: play(collect(office), endless_playback=True),
    "chosen keys": lambda office: play(collect(office), terminators=["4", "5"]),
    "early media": lambda office: play(collect(office), answer=False),
    "menu": lambda office: play(step("temporal_route", menu(office))),
    "variable": lambda office: play(step("set_variable", collect(office), variable="a", value="b")),
    "caller ID": lambda office: play(step("prepend_cid", menu(office), caller_id_name_prefix="A")),
    "pivot": lambda office: play(play(pivot(office, play(collect(office))), "music")),
}


@pytest.mark.parametrize(("number", "kind"), list(enumerate(QUESTIONS, 230)))
def test_the_digit_that_interrupts_a_prompt_is_collected(office, number, kind):
    caller = office.dial("customer", office.flow(QUESTIONS[kind](office), str(number)))
    hears(caller, "announcement", 0.5)
    caller.sound.press("4711")
    office.rung("102", 5)
    assert not caller.sound.seconds("music")


@pytest.mark.parametrize(
    ("number", "repeats"), [("218", {"endless_playback": True}), ("219", {"loop_count": 60})]
)
def test_a_prompt_repeats_until_its_key_is_pressed(office, number, repeats):
    tone = f"tone_stream://%(1000,0,{SOUNDS['music'][0]})"
    flow = step("play", office.ring("102"), id=tone, terminators=["1"], **repeats)
    caller = office.dial("customer", office.flow(flow, number))
    hears(caller, "music")
    caller.sound.press("2")
    hears(caller, "music", 3)
    caller.sound.press("1")
    office.rung("102", 5)


def test_a_key_that_skips_a_prompt_does_not_end_the_collection(office):
    caller = office.dial("customer", office.flow(play(collect(office), terminators=["#"]), "220"))
    hears(caller, "announcement", 0.5)
    caller.sound.press("9#4711")
    office.rung("102", 5)


def test_a_digit_is_not_kept_for_a_later_question(office):
    later = office.ring("101")
    later = later | {"data": later["data"] | {"timeout": 2}, "children": {"_": play(menu(office))}}
    caller = office.dial("customer", office.flow(play(pivot(office, later), "music"), "222"))
    hears(caller, "music", 0.5)
    caller.sound.press("9")
    office.rung("101")
    hears(caller, "announcement", 0.5)
    caller.sound.press("4711")
    office.rung("102", 5)


def test_all_prompts_play_and_take_digits_while_the_attached_node_dies(office, provider):
    caller = office.dial("customer", office.flow(play(play(collect(office), "music")), "221"))
    hears(caller, "announcement", 7, within=15)
    hears(caller, "music", 0.5)
    provider.cluster.kill(provider.cluster.attached())
    caller.sound.press("4711")
    office.rung("102")
    provider.cluster.settle()
