"""A block of DIDs is mapped in one request."""

import pytest

from rig.hearing import talk
from rig.rest import Failed
from rig.tenant import CUSTOMER, MOBILE

NODES = ["a"]

BLOCK = {"prefix": "089 123456-", "first": "10", "last": "29", "first_extension": "101"}
MAIN = {"main": "0", "main_extension": "103"}


def test_dids_ring_their_extensions_and_are_their_caller_id(tenant, provider):
    office = tenant()
    for shows_main, shown in (False, "+498912345611"), (True, "+49891234560"):
        dids = office.rest("PUT", "did_blocks", BLOCK | MAIN | {"shows_main_number": shows_main})
        mapped = [it["extension"] for it in dids if it["state"] == "mapped"]
        assert (len(dids), mapped) == (21, ["103", "101", "102", "103", "109"])
        caller, called = office.connect("102", MOBILE)
        assert f"sip:{shown}@" in called.request.header("From")
        caller.hang_up()
    for end, extension in ("0", "103"), ("10", "101"), ("11", "102"):
        call = provider.trunk.call(f"+4989123456{end}", None, CUSTOMER, "customer")
        talk(call, office.phones[extension].gets_call())
        call.hang_up()


def test_a_refused_block_changes_nothing(tenant):
    office = tenant()
    before = office.rest("GET", "callflows")
    for change, error in [
        ({"prefix": "Munich"}, "not a phone number"),
        ({"prefix": ""}, "not a phone number"),
        ({"first": "1X"}, "1 to 6 digits"),
        ({"last": "09"}, "10 or higher"),
        ({"first": "0000", "last": "9999"}, "at most 1000"),
        ({"first_extension": ""}, "none of these extensions"),
        (MAIN | {"main_extension": "777"}, "777 is not an extension"),
        ({"prefix": office.did, "first": "100", "last": "103"}, "101 belongs to"),
    ]:
        with pytest.raises(Failed, match=error):
            office.rest("PUT", "did_blocks", BLOCK | change)
    assert office.rest("GET", "callflows") == before
