"""What callers hear while a switch's former attached node stays dead."""

from rig.hearing import hears
from rig.tenant import step
from rig.waiting import wait_for

NODES = ["a", "b", "c"]


def test_every_survivor_plays_recordings(tenant, provider):
    office, cluster = tenant(), provider.cluster
    number = office.flow(step("play", id=office.add_music()))
    # Members are ordered by ID. In three takeovers, a dead one comes before its successor.
    for _ in NODES:
        cluster.kill(dead := cluster.attached())
        wait_for("a takeover", lambda dead=dead: cluster.attached() not in (None, dead))
        untried = set(NODES) - {dead}
        for _ in range(30):
            hears(office.call("101", number), "music", 0.3, 20)
            untried.discard(cluster.owner(number))
            provider.end_calls()
            if not untried:
                break
        assert not untried
        cluster.settle()
