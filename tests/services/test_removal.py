"""What a person leaves behind: messages, an extension, forwards and an email address."""

import pytest

from rig.rest import Failed
from rig.tenant import step

OLD, NEW, TEAM = "cy@office.example", "bob@office.example", "team@office.example"


@pytest.fixture
def people(office):
    """The IDs of Ann (101), Cy (102) and Bob (103). Cy has a message."""
    addresses = {"Ann": "", "Cy": OLD, "Bob": NEW}
    ids = {
        name: office.ask("PUT", "people", {"first_name": name, "last_name": "R", "email": email})
        for name, email in addresses.items()
    }
    ids = {name: person["id"] for name, person in ids.items()}
    message = {"pvt_type": "message", "mailbox_id": mailbox(office, ids["Cy"]), "folder": "new"}
    office.node.ask("PUT", f"/v2/databases/account.{office.id}/documents/message-1", message)
    return ids


def mailbox(office, user):
    return office.ask("GET", f"users/{user}/vmboxes")[0]["id"]


def remove(office, *flags):
    return office.node.run("person", "remove", office.id, "102", *flags)


def test_a_successor_gets_the_messages_and_the_extension(office, people):
    office.ask(
        "PATCH", f"users/{people['Ann']}", {"call_forward": {"enabled": True, "number": "102"}}
    )
    removed = remove(office, "--successor", "103", "--keep-messages", "--pass-extension")
    assert (removed["kept_messages"], removed["deleted_messages"]) == (1, 0)
    assert len(office.ask("GET", f"vmboxes/{mailbox(office, people['Bob'])}/messages")) == 1
    assert office.ask("GET", "route?from=101&number=102")["rule"]["target"] == "Bob R"
    assert office.ask("GET", f"people/{people['Bob']}")["extension"] == "103"
    assert not office.ask("GET", "dangling_references")


def test_a_kept_mailbox_does_not_go_to_the_next_holder_of_the_extension(office, people):
    kept = mailbox(office, people["Cy"])
    remove(office, "--keep-messages")
    assert len(office.ask("GET", f"vmboxes/{kept}/messages")) == 1
    assert "owner_id" not in office.ask("GET", f"vmboxes/{kept}")
    with pytest.raises(Failed, match="102 belongs to Cy R"):
        office.ask("PUT", "people", {"first_name": "Di", "last_name": "R", "extension": "102"})


def test_a_forward_is_listed_and_switched_off(office, people):
    ann = f"users/{people['Ann']}"
    office.ask("PATCH", ann, {"call_forward": {"enabled": True, "number": "102"}})
    assert [one["name"] for one in remove(office)["named_by"]] == ["Ann R"]
    forward = office.ask("GET", ann)["call_forward"]
    assert not forward["enabled"] and "number" not in forward


@pytest.mark.parametrize(("flags", "left"), [([], [TEAM]), (["--successor", "103"], [TEAM, NEW])])
def test_their_address_leaves_every_list_of_recipients(office, people, flags, left):
    listed = [OLD.title(), TEAM]
    shared = {"name": "Sales", "mailbox": "200", "notify_email_addresses": listed}
    shared = office.ask("PUT", "vmboxes", shared)["id"]
    fax = {"name": "Fax", "numbers": ["201"], "flow": step("receive_fax", emails=listed)}
    fax = office.ask("PUT", "callflows", fax)["id"]
    office.ask("PATCH", "", {"emergency_alerts": {"emails": listed}})

    preview = office.ask("GET", f"people/{people['Cy']}")["named_by"]
    assert {one["id"] for one in preview if one["sends_email"]} == {shared, fax, office.id}
    remove(office, *flags)
    assert office.ask("GET", f"vmboxes/{shared}")["notify_email_addresses"] == left
    assert office.ask("GET", f"callflows/{fax}")["flow"]["data"]["emails"] == left
    assert office.ask("GET", "")["emergency_alerts"]["emails"] == left


def test_an_address_that_a_colleague_shares_stays(office, people):
    office.ask("PATCH", f"people/{people['Ann']}", {"email": OLD})
    office.ask("PATCH", "", {"emergency_alerts": {"emails": [OLD]}})
    assert remove(office)["named_by"] == []
    assert office.ask("GET", "")["emergency_alerts"]["emails"] == [OLD]
