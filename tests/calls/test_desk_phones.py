"""Scripted phones do what their provisioned files say. 102 and 104 are at a second switch."""

import re
import time

import pytest

from calls.provisioned import BRANDS, Grandstream, Polycom, Snom, Yealink
from rig.dialog import Dialog
from rig.office import Office, transfer
from rig.rest import Failed
from rig.tenant import step
from rig.waiting import wait_for

SWITCHES = 2

COLLEAGUE, PARK, CONFERENCE, QUEUE, SPEED_DIAL, NO_PRESENCE_ID, USER_ID = range(2, 9)

DESKS = {Yealink: "101", Snom: "102", Grandstream: "107", Polycom: "104"}

each_brand = pytest.mark.parametrize("brand", BRANDS)


class Site(Office):
    """One phone of each brand. They all have the same keys."""

    def __init__(self, provider):
        super().__init__(provider, remote=("102", "104"), call_recording=None)
        self.rest("PATCH", f"users/{self.users['105']}", {"presence_id": None})
        room = self.add("conferences", member={"join_muted": False})
        self.queue_of("108")
        queue = self.rest("GET", "queues")[0]["id"]
        values = ["103", "park+1", f"conf+{room}", f"queue+{queue}", "", "105", self.users["103"]]
        keys = {at: {"type": "presence", "value": it} for at, it in enumerate(values, COLLEAGUE)}
        keys[SPEED_DIAL] = {"type": "speed_dial", "value": f"{self.mobile}1"}
        for brand in BRANDS:
            fields = {"mac_address": brand.MAC, "provision": {"combo_keys": keys}}
            self.rest("PATCH", self.device(brand), fields)
        self.change("", provision={"url": "https://pbx.example", "secret": "site-key"})
        self.urls = dict.fromkeys(BRANDS, f"/provision/{self.id}/site-key")
        self.files = {brand: self.fetch(brand) for brand in BRANDS}

    def device(self, brand):
        return f"devices/{self.devices[DESKS[brand]]}"

    def fetch(self, brand):
        path = f"{self.urls[brand]}/{brand.FILE.format(brand.MAC)}"
        text = self.cluster.at().fetch("GET", path).decode()
        self.urls[brand] = re.search(r"/provision/\w+/[\w.]+", text)[0]
        return brand(text)

    def leave_message(self, mailbox):
        call = self.dial("103", "*99" + self.rest("GET", f"vmboxes/{mailbox}")["mailbox"])
        wait_for("the mailbox answers", call.is_up)
        time.sleep(5)
        call.hang_up()


@pytest.fixture(scope="module")
def whole_site(provider):
    yield Site(provider)
    provider.end_calls()


@pytest.fixture
def site(whole_site):
    whole_site.begin()
    yield whole_site
    whole_site.hang_up()
    wait_for("all calls end", lambda: not whole_site.cluster.calls())


class Key:
    def __init__(self, site, brand, place):
        self.site, self.desk, self.file, self.place = site, DESKS[brand], site.files[brand], place
        self.subscription = site.phones[self.desk].watch(self.file.value(place))

    def shows(self, *states):
        wait_for(f"the key shows {states}", lambda: self.subscription.lamp in states)

    def press(self):
        is_flashing = self.subscription.lamp == "early"
        return self.site.dial(self.desk, self.file.dials(self.place, is_flashing))

    def transfer_customer(self):
        caller, own = self.site.connect("customer", self.desk)
        transfer(own, self.file.dials(self.place))
        return caller


@each_brand
@pytest.mark.parametrize(("place", "extension"), [(COLLEAGUE, "103"), (NO_PRESENCE_ID, "105")])
def test_a_colleagues_key_calls_transfers_and_picks_up(site, brand, place, extension):
    key = Key(site, brand, place)
    site.talk(key.press(), site.answer(site.rung(extension)))
    key.shows("confirmed")
    site.hang_up()
    key.shows("terminated")
    caller = key.transfer_customer()
    site.rung(extension)
    key.shows("early")
    site.talk(caller, key.press())


@each_brand
def test_a_parking_key_parks_and_retrieves(site, brand):
    key = Key(site, brand, PARK)
    caller = key.transfer_customer()
    key.shows("confirmed")
    site.talk(caller, key.press())
    key.shows("terminated")


@each_brand
def test_a_conference_key_adds_a_caller_and_joins(site, brand):
    key = Key(site, brand, CONFERENCE)
    caller = key.transfer_customer()
    key.shows("early", "confirmed")
    site.talk(caller, key.press())


@each_brand
def test_a_queue_key_reaches_an_agent(site, brand):
    key = Key(site, brand, QUEUE)
    for start in (key.transfer_customer, key.press):
        caller, agent = start(), site.rung("108")
        key.shows("confirmed")
        site.talk(caller, site.answer(agent))
        key.shows("terminated")
        site.hang_up()


@each_brand
def test_speed_dial_and_monster_uis_keys(site, brand):
    file = site.files[brand]
    site.connect(DESKS[brand], file.dials(SPEED_DIAL), f"{site.mobile}1")
    assert file.value(USER_ID) == file.value(COLLEAGUE)


def test_a_queue_key_skips_the_ivr_and_keeps_the_overflow(site):
    queue = site.add("queues", enter_when_empty=False)
    choices = {"1": step("acdc_member", site.ring("103"), id=queue)}
    site.flow(step("menu", id=site.add("menus")) | {"children": choices}, "210")
    site.connect("101", f"queue+{site.id}-{queue}", "103")


def test_a_key_opens_nothing_that_its_number_would_not(site, provider):
    room = site.add("conferences")
    site.flow(step("response", step("conference", id=room), code=486), "211")
    assert site.refused("101", f"conf+{site.id}-{room}") == 486
    for value in ("park+x", "conf+", f"queue+{site.id}-{room}", f"conf+{provider.id}-{room}"):
        assert site.refused("101", value) == 404, value
    for value in ("park+1", "desk105"):
        outside = provider.trunk.call(value, f"sip:{value}@{site.realm}", site.customer)
        assert wait_for("the call is refused", lambda call=outside: call.status) >= 400


@each_brand
def test_only_intercom_and_pages_are_answered_automatically(site, brand):
    desk, file = DESKS[brand], site.files[brand]
    members = [{"endpoint_type": "user", "id": site.users[desk]}]
    page = site.flow(step("page_group", endpoints=members, audio="two-way"), f"5{desk}")
    for number in (f"*0{desk}", page):
        invite = site.connect("103", number, desk)[1].request
        assert file.auto_answers(invite), invite.lines
        site.hang_up()
    headers = [f"{name}: {invite.header(name)}" for name in ("Call-Info", "Alert-Info")]
    site.legs.append(site.call("customer", desk, headers=headers))
    invite = site.rung(desk).request
    assert not file.auto_answers(invite)
    assert not invite.all("Alert-Info")


def subscribe(phone, name):
    one = phone.without_audio(name)
    one.headers = ["Event: message-summary", "Expires: 600"]
    one.send("SUBSCRIBE", one.headers)
    return one


def counts(phone, subscription=None):
    """The number of new messages in each NOTIFY of a subscription, or outside of any."""
    own = (it for it in phone.messages if phone.dialogs.get(it.header("Call-ID")) is subscription)
    return [int(new) for it in own for new in re.findall(r"Voice-Message: (\d+)", it.body)]


def have(count, *subscriptions):
    def latest():
        return [counts(one.peer, one)[-1:] for one in subscriptions]

    wait_for(f"MWI shows {count}", lambda: all(it == [count] for it in latest()), 25)


def test_mwi_follows_the_subscriber_or_the_named_mailbox(site):
    own, shared = site.mailbox(owner_id=site.users["102"]), site.mailbox()
    number = site.rest("GET", f"vmboxes/{shared}")["mailbox"]
    desks = {it: subscribe(site.phones[DESKS[it]], site.files[it].mwi()) for it in BRANDS}
    owner, neighbor = site.phones["102"], site.phones["104"]
    lit = [desks.pop(Snom), subscribe(owner, "voicemail"), subscribe(neighbor, "102")]
    dark = [*desks.values(), subscribe(neighbor, "*97")]
    team = [subscribe(site.phones[name], number) for name in ("101", "102")]
    have(0, *lit, *dark, *team)
    site.leave_message(own)
    have(1, *lit, subscribe(owner, "*97"))
    have(0, *dark, *team)
    site.leave_message(shared)
    have(1, *team)
    message = site.rest("GET", f"vmboxes/{own}/messages")[0]["media_id"]
    site.rest("POST", f"vmboxes/{own}/messages/{message}", {"folder": "saved"})
    have(0, *lit, *dark)
    have(1, *team)


def test_mwi_is_sent_after_a_restart_but_not_at_each_refresh(site):
    phone = site.phones["108"]
    site.leave_message(site.mailbox(owner_id=site.users["108"]))
    wait_for("MWI is on", lambda: counts(phone)[-1:] == [1], 25)
    time.sleep(2)
    phone.messages, phone.registration = [], Dialog(phone)
    phone.registration.sound.end()
    phone.register()
    wait_for("MWI is on again", lambda: counts(phone) == [1], 5)
    phone.register()
    time.sleep(2)
    assert counts(phone) == [1]


@each_brand
def test_only_a_new_phone_gets_a_random_admin_password(site, brand):
    path = site.device(brand)
    password = site.cluster.run("phone", "config", site.id, site.username(DESKS[brand]))["password"]
    assert re.fullmatch(r"\d{14}", password)
    for file in (site.files[brand], site.fetch(brand)):
        assert file.settings[brand.PASSWORD].removeprefix("admin:") == password
    assert password not in str(site.rest("GET", path))
    # That is how an earlier release has left it.
    site.rest("PATCH", path, {"provision": {"password": None}})
    assert brand.PASSWORD not in site.fetch(brand).settings
    site.rest("PATCH", path, {"provision": {"password": "24681357"}})
    site.rest("POST", path, site.rest("GET", path))
    assert site.fetch(brand).settings[brand.PASSWORD].endswith("24681357")


@each_brand
def test_custom_lines_override_the_brands_and_fipples(site, brand, tmp_path):
    before, text = site.fetch(brand).settings, 'a<b & "c" = d'
    lines = [f"{brand.VOICEMAIL} = *1", f"{brand.OTHER} = {text}"]
    site.change("", provision={"lines": {brand.__name__.lower(): lines}})
    assert site.fetch(brand).settings == before | {brand.VOICEMAIL: "*1", brand.OTHER: text}
    file = tmp_path / "lines"
    file.write_text(f"# From Notepad\r\n\r\n{brand.VOICEMAIL}=*2\r\n", "utf-8-sig")
    site.cluster.run("phone", "config", site.id, site.username(DESKS[brand]), "--lines", str(file))
    site.wait_until_applied()
    assert site.fetch(brand).settings == before | {brand.VOICEMAIL: "*2", brand.OTHER: text}


@pytest.mark.parametrize(
    ("brand", "provision", "error"),
    [
        (Grandstream, {"lines": ["P1 = 1", "lang.gui = German"]}, "line 2 .* P122 = 1"),
        (Snom, {"lines": ['<language perm="R">Dansk</language>']}, "line 1 must be a setting"),
        (Yealink, {"lines": ["a = 1"] * 201}, "at most 200 lines"),
        (Yealink, {"password": "with:a:colon"}, "colons"),
        (Snom, {"password": "not-digits"}, "only digits"),
        (None, {"lines": {"cisco": ["a = 1"]}}, "must be one of"),
    ],
)
def test_unusable_settings_are_refused(site, brand, provision, error):
    with pytest.raises(Failed, match=error):
        site.rest("PATCH", site.device(brand) if brand else "", {"provision": provision})
