"""Internal, trunk and prepaid calls, judged by what the parties hear and see, and by the CDRs."""

from rig.hearing import hang_up, hears, talk
from rig.office import display
from rig.peer import Answer, Peer
from rig.tenant import CUSTOMER, MOBILE, deny, step
from rig.waiting import wait_for

NODES = ["a"]


def test_a_colleague_answers(tenant):
    office = tenant()
    caller = office.call("101", "102")
    called = office.phones["102"].gets_call()
    talk(caller, called)
    assert called.request.header("From").startswith('"User 101" <sip:101@')
    caller.hang_up()
    wait_for("the other phone gets the BYE", lambda: called.has_ended)
    wait_for("each leg has a CDR", lambda: len(office.records()) == 2)


def test_an_inbound_call_rings_shows_its_caller_and_can_be_held(tenant):
    other, office = tenant(), tenant()
    # Calls to phones do not wait until the switch has new music.
    hears(office.call("103", office.flow(step("play", id=office.add_music()))), "music", 0.3, 20)
    watched = office.phones["102"].watch("101")
    customer, desk = office.connect("customer", "101")
    assert {180, 183} & set(customer.progress) and display(desk)[1] == CUSTOMER
    assert not other.phones["101"].received + office.phones["102"].received
    wait_for("the BLF is on", lambda: watched.lamp == "confirmed")
    desk.hold(True)
    assert desk.answer_to("INVITE") == 200
    hears(customer, "music")
    desk.hold(False)
    talk(customer, desk)
    hang_up(desk, customer)
    wait_for("the BLF is off", lambda: watched.lamp == "terminated")
    wait_for("each leg has a CDR", lambda: len(office.records()) == 3)
    [cdr] = (one for one in office.records() if one["facts"]["kind"] == "pstn")
    assert cdr["direction"] == "inbound"
    assert (cdr["caller_id_number"], cdr["destination_number"]) == (CUSTOMER, f"{office.did}101")
    assert (cdr["disposition"], cdr["hangup_cause"]) == ("answered", "NORMAL_CLEARING")
    assert abs(cdr["billing_seconds"] - (desk.sound.ended - desk.answered)) < 2
    assert not other.records()


def test_an_outbound_call_has_its_caller_id_dtmf_and_price(tenant, provider):
    office = tenant(cents=500)
    provider.trunk.script = [Answer(0.1, 183, sound="announcement")]
    desk, mobile = office.call("102", f"0{MOBILE[3:]}"), provider.trunk.gets_call()
    assert mobile.number == MOBILE and f"<sip:{office.did}101@" in mobile.request.header("From")
    hears(desk, "announcement", 2)
    mobile.answer(Answer(0, 200))
    talk(desk, mobile)
    desk.sound.press("4#")
    wait_for("the digits arrive", lambda: "".join(mobile.sound.digits.values()) == "4#")
    hang_up(mobile, desk)
    office.check_money(mobile)
    assert not provider.backup.received + provider.trunk.lines_with("X-fipple")


def test_only_a_trunks_own_failure_leads_to_the_next_trunk(tenant, provider):
    office = tenant(cents=500)
    provider.trunk.script = [Answer(0, 486)]
    busy = office.call("101", MOBILE)
    assert wait_for("the call ends", lambda: busy.status) == 486 and not provider.backup.received
    provider.trunk.script = [Answer(0, 503)]
    desk, mobile = office.call("101", MOBILE), provider.backup.gets_call()
    talk(desk, mobile)
    assert len(provider.trunk.received) == 2
    hang_up(desk, mobile)
    office.check_money(mobile)


def test_withheld_numbers_stay_hidden(tenant):
    office = tenant()
    _, desk = office.connect("customer", "101", headers=["Privacy: id"])
    assert display(desk)[1] == "anonymous" and not desk.peer.lines_with(CUSTOMER[3:])
    header = office.connect("102", f"*670{MOBILE[3:]}")[1].request.header
    assert "sip:anonymous@" in header("From") and header("Privacy") == "id"
    assert office.did in header("P-Asserted-Identity")


def test_restrictions_limits_and_suspension_refuse_calls(tenant):
    office = tenant(call_restriction=deny("international"), limits={"resource_consuming_calls": 1})
    assert office.refused("101", "00442079460123") == 403
    assert office.refused("customer", "555") >= 400
    sides = office.connect("101", MOBILE)
    assert office.refused("102", MOBILE) >= 400
    hang_up(*sides)
    office.change("", enabled=False)
    assert office.refused("102", MOBILE) == 403


def test_a_wrong_password_or_an_unknown_address_reaches_nobody(tenant, provider):
    office = tenant()
    office.phones["101"].password = "wrong"
    assert office.refused("101", MOBILE) == 403
    unknown = Peer("stranger", "unknown", "127.0.63.1", provider.trunk.switch)
    calls = [unknown.call(f"{office.did}102"), unknown.call("911"), provider.trunk.call(MOBILE)]
    assert all(wait_for("it ends", lambda it=call: it.status) >= 400 for call in calls)
    assert not office.phones["102"].received + provider.trunk.received


def test_a_prepaid_call_is_warned_and_ends_with_its_credit(tenant):
    office = tenant(cents=14)
    desk, mobile = office.connect("101", MOBILE)
    broke = tenant(cents=0)
    assert broke.refused("101", MOBILE) == 402
    broke.connect("101", "102")
    [seconds] = office.check_money(mobile)
    assert seconds >= 11 and desk.has_ended
    hears(desk, "warning", 0.2, within=0)


def test_phones_still_call_after_their_accounts_settings_are_replaced(tenant):
    office = tenant()
    realm = office.rest("GET", "")["realm"]
    assert office.rest("POST", "", {"name": "Renamed"})["realm"] == realm
    office.connect("101", "102")
