"""Removals that an edit undoes before and during an upgrade."""

import time
from pathlib import Path

from rig.apart import apart
from rig.installed import FIPPLE
from rig.node import Machines, Node, form, meet
from rig.waiting import eventually

# By then, the members have forgotten a delete that all of them have.
FORGETTING_SECONDS = 25


def undo_removal(removing: Node, editing: Node, name: str, extension: str) -> None:
    removing.run("person", "add", "Office", f"{name} Doe", "--extension", extension)
    eventually("both have them", lambda: name in editing.text("phones", "Office"))
    time.sleep(2)
    apart(
        removing,
        lambda: removing.run("person", "remove", "Office", extension),
        editing,
        lambda: editing.run("person", "change", "Office", extension, "--name", f"{name} Roe"),
    )
    eventually("they are back", lambda: f"{name} Roe" in removing.text("people", "Office"))
    time.sleep(FORGETTING_SECONDS)


def upgrade(node: Node, other: Node) -> None:
    node.stop()
    node.binary = FIPPLE
    meet([node.start(), other])


def state(node: Node) -> dict[str, bool]:
    """Whether each person who has come back is blocked."""

    def is_blocked(place: dict[str, str]) -> bool:
        return "pvt_undeleted" in node.text("docs", "get", place["database"], place["document"])

    return {one["value"]: is_blocked(one["documents"][0]) for one in node.run("docs", "conflicts")}


def test_only_a_removal_by_this_release_blocks_a_person(machines: Machines, previous: Path) -> None:
    head, shop = form([machines.node(name, binary=previous) for name in ("head", "shop")])
    head.run("account", "create", "Office", "--realm", "office.example")
    undo_removal(head, shop, "Before", "102")
    upgrade(head, shop)
    assert state(head) == {"Before Roe": False}

    undo_removal(head, shop, "During", "103")
    expected = {"Before Roe": False, "During Roe": True}
    assert state(head) == expected
    upgrade(shop, head)
    assert state(shop) == expected

    for conflict in shop.run("docs", "conflicts"):
        place = conflict["documents"][0]
        shop.run("docs", "resolve", "deletion", "keep", place["database"], place["document"])
    eventually("both follow the decision", lambda: not state(head) and not state(shop))
