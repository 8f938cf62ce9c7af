"""Keys for night service, forwarding, agent login and a mailbox. 102 is at a second switch."""

import time

import pytest

from calls.provisioned import BRANDS, Snom, Yealink
from calls.test_desk_phones import DESKS, Key, Site
from calls.test_employees import log_in
from rig.hearing import hears
from rig.tenant import step
from rig.waiting import wait_for

SWITCHES = 2

NIGHT, FORWARD, AGENT, MAILBOX = range(2, 6)
ON, OFF, FLASHING = "confirmed", "terminated", "early"

GREGORIAN_S = 62_167_219_200


class FrontDesk(Site):
    """200 rings 103 by day and 105 at night. 201 is a queue, which overflows to 105."""

    def __init__(self, provider):
        super().__init__(provider)
        staff = [self.users[desk] for desk in DESKS.values()]
        night = self.add("temporal_rules", cycle="date", reset_time=0, allowed_users=staff)
        for code, action in ("*80", "enable"), ("*81", "disable"), ("*82", "toggle"):
            flow = step("temporal_route", action=action, rules=[night])
            self.add("callflows", numbers=[code], flow=flow)
        branches = {night: self.ring("105"), "_": self.ring("103")}
        self.flow(step("temporal_route") | {"children": branches})
        queue = self.add("queues", enter_when_empty=False, agent_ring_timeout=3)
        self.flow(step("acdc_member", self.ring("105"), id=queue), "201")
        self.night, self.box = f"temporal_rules/{night}", self.mailbox(members=staff)
        for brand, user in zip(DESKS, staff, strict=True):
            fields = {"queues": [queue], "call_forward": {"enabled": False, "number": "105"}}
            self.rest("PATCH", f"users/{user}", fields)
            values = [f"night+{night}", f"forward+{user}", f"agent+{user}", f"vm+{self.box}"]
            keys = {at: {"type": "presence", "value": it} for at, it in enumerate(values, NIGHT)}
            self.rest("PATCH", self.device(brand), {"provision": {"combo_keys": keys}})
        self.wait_until_applied()
        self.files = {brand: self.fetch(brand) for brand in BRANDS}

    def reaches(self, number, party):
        self.connect("customer", number, party)
        self.hang_up()


@pytest.fixture(scope="module")
def whole_site(provider):
    yield FrontDesk(provider)
    provider.end_calls()


@pytest.fixture
def site(whole_site):
    whole_site.begin()
    yield whole_site
    whole_site.hang_up()
    wait_for("all calls end", lambda: not whole_site.cluster.calls())


def ends(call, status=200):
    wait_for("the call ends", lambda: call.has_ended)
    assert call.status == status


def show(state, *keys):
    for key in keys:
        key.shows(state)


@pytest.mark.parametrize("brand", BRANDS)
def test_each_brand_toggles_night_service_and_can_dial_all_keys(site, brand):
    key = Key(site, brand, NIGHT)
    key.shows(OFF)
    for state, party in (ON, "105"), (OFF, "103"):
        ends(key.press())
        key.shows(state)
        site.reaches("200", party)
    assert all(key.file.dials(place, is_flashing=True) for place in (FORWARD, AGENT, MAILBOX))


def test_the_night_lamp_follows_codes_rest_and_expiry(site):
    keys = [Key(site, brand, NIGHT) for brand in (Yealink, Snom)]
    for turn_on in (
        lambda: ends(site.dial("101", "*80")),
        lambda: site.change(site.night, enabled=True, enabled_until=None),
    ):
        turn_on()
        show(ON, *keys)
        now = int(time.time()) + GREGORIAN_S
        assert 0 < site.rest("GET", site.night)["enabled_until"] - now <= 25 * 3600
        site.change(site.night, enabled_until=now + 4)
        show(OFF, *keys)
        site.reaches("200", "103")


def test_the_forwarding_key(site):
    key = Key(site, Snom, FORWARD)
    key.shows(OFF)
    ends(key.press())
    key.shows(ON)
    site.reaches("102", "105")
    ends(site.dial("102", "*73"))
    key.shows(OFF)
    site.change(f"users/{site.users['102']}", call_forward={"enabled": True})
    key.shows(ON)
    ends(key.press())
    key.shows(OFF)
    site.reaches("102", "102")


@pytest.mark.parametrize("brand", [Yealink, Snom])
def test_the_agent_key_shows_a_pause_and_an_automatic_logout(site, brand):
    site.change("", max_connect_failures=1)
    key = Key(site, brand, AGENT)
    key.shows(OFF)
    ends(site.dial(key.desk, "*20"))
    key.shows(ON)
    site.rest("POST", f"agents/{site.users[key.desk]}/status", {"status": "pause"})
    key.shows(FLASHING)
    ends(key.press())
    key.shows(ON)
    site.wait_until_applied()
    site.reaches("201", "105")
    key.shows(OFF)
    for state, party in (ON, key.desk), (OFF, "105"):
        ends(key.press())
        key.shows(state)
        site.wait_until_applied()
        site.reaches("201", party)


def test_the_mailbox_key_takes_and_plays_a_message(site):
    key, other = Key(site, Yealink, MAILBOX), Key(site, Snom, MAILBOX)
    show(OFF, key, other)
    caller = key.transfer_customer()
    time.sleep(6)
    caller.hang_up()
    show(ON, key, other)
    wait_for("it is stored", lambda: site.rest("GET", f"vmboxes/{site.box}/messages")[0]["length"])
    call = other.press()
    wait_for("the mailbox answers", call.is_up)
    time.sleep(1)
    call.sound.press("1")
    hears(call, caller.sound.plays, within=40)
    call.sound.press("7")
    show(OFF, key, other)


def test_nobody_switches_what_is_not_theirs(site):
    hours = site.add("temporal_rules", cycle="daily")
    site.change(site.night, enabled=False)
    keys = [Key(site, Yealink, place) for place in (NIGHT, FORWARD, AGENT)]
    for place in FORWARD, AGENT:
        ends(site.dial("102", site.files[Yealink].dials(place)), 603)
    ends(site.dial("101", f"night+{hours}"), 603)
    for number in "*80", site.files[Yealink].dials(NIGHT):
        ends(site.dial("103", number))
        assert not site.rest("GET", site.night).get("enabled")
    site.talk(keys[0].transfer_customer(), site.answer(site.rung("101")))
    show(OFF, *keys)


def test_employees_can_list_the_codes_but_not_add_any(site):
    ask = log_in(site, "103")
    assert (ask("GET", "star_codes"), ask("PUT", "star_codes")) == (200, 403)


def test_lamps_outlive_their_node_and_their_switch(site):
    key, cluster = Key(site, Yealink, NIGHT), site.cluster
    key.shows(OFF)
    cluster.kill(cluster.attached())
    site.change(site.night, enabled=True, enabled_until=None)
    key.shows(ON)
    cluster.settle()
    with cluster.switch.dead():
        site.rest("PATCH", site.night, {"enabled": False})
    wait_for("the lamp goes out", lambda: key.subscription.lamp == OFF, 40)
    ends(key.press())
    show(ON, key, Key(site, Yealink, NIGHT))
