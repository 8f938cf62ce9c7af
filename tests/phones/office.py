"""What people in an office do together, while somebody kills nodes."""

from phones.calls import calling, dial, hear_each_other, kill
from rig.peer import RINGS
from rig.waiting import wait_for


def pickup(cluster, phones, victim):
    """A phone takes a call that rings at another one."""
    caller, desk, third = phones["101"], phones["104"], phones["103"]
    with calling(cluster, phones):
        desk.script = [RINGS]
        owner = dial(cluster, caller, "104", victim)
        wait_for("the phone rings", desk.is_ringing)
        kill(cluster, owner, victim)
        third.do("dial", "**104")
        wait_for("the third phone talks", third.is_talking)
        wait_for("the phone stops ringing", lambda: not desk.is_ringing())
        hear_each_other(caller, third)
        assert caller.is_talking() and third.is_talking(), "the call has ended"


def lamp(cluster, phones, victim):
    """A lamp shows whether somebody talks."""
    caller, called, desk = phones["101"], phones["102"], phones["104"]
    watched = desk.watch("102")
    with calling(cluster, phones):
        wait_for("the lamp is off", lambda: watched.lamp == "terminated")
        owner = dial(cluster, caller, "102", victim)
        wait_for("the lamp is on", lambda: watched.lamp == "confirmed")
        kill(cluster, owner, victim)
        called.hang_up()
        wait_for("the lamp is off again", lambda: watched.lamp == "terminated")


def room_lamp(cluster, phones, victim):
    """A lamp shows whether somebody is in a conference."""
    first, second, desk = phones["101"], phones["102"], phones["104"]
    watched = desk.watch(f"conf+{cluster.database.removeprefix('account.')}-room")
    with calling(cluster, phones):
        wait_for("the lamp is off", lambda: watched.lamp == "terminated")
        owner = dial(cluster, first, "500", victim)
        wait_for("somebody is there", first.is_talking)
        second.do("dial", "500")
        wait_for("the lamp is on", lambda: watched.lamp == "confirmed")
        kill(cluster, owner, victim)
        first.hang_up()
        second.hang_up()
        wait_for("the lamp is off again", lambda: watched.lamp == "terminated")


def queue_lamp(cluster, phones, victim):
    """A lamp shows whether callers wait in a queue."""
    caller, desk = phones["101"], phones["104"]
    with calling(cluster, phones):
        # mod_fifo itself only shows queues that a lamp watched before anybody called.
        dial(cluster, caller, "700", "nobody")
    watched = desk.watch(f"queue+{cluster.database.removeprefix('account.')}-support")
    with calling(cluster, phones):
        wait_for("the lamp is off", lambda: watched.lamp == "terminated")
        owner = dial(cluster, caller, "700", victim)
        wait_for("the lamp is on", lambda: watched.lamp == "confirmed")
        kill(cluster, owner, victim)
        caller.hang_up()
        wait_for("the lamp is off again", lambda: watched.lamp == "terminated")


def queue(cluster, phones, victim):
    """A caller waits in a queue until an agent comes, who later leaves."""
    caller, agent = phones["101"], phones["102"]
    with calling(cluster, phones):
        owner = dial(cluster, caller, "700", victim)
        wait_for("the caller waits", caller.is_talking)
        kill(cluster, owner, victim)
        assert caller.is_talking(), "the caller has left the queue"
        agent.do("dial", "701")
        wait_for("the agent comes", lambda: has_agent(cluster))
        wait_for("the agent's own call ends", lambda: not cluster.owner("701"))
        wait_for("the agent gets the caller", agent.is_talking, 30)
        hear_each_other(caller, agent)
    with calling(cluster, phones):
        agent.do("dial", "702")
        wait_for("the agent leaves", lambda: not has_agent(cluster))


def has_agent(cluster):
    """Whether an agent belongs to the queue."""
    name = f"{cluster.database.removeprefix('account.')}-support"
    # <name>:<busy agents>:<callers>:<agents>:…
    return cluster.api(f"fifo count {name}").split(":")[3] == "1"


OFFICE = {
    "pickup": pickup,
    "lamp": lamp,
    "room-lamp": room_lamp,
    "queue-lamp": queue_lamp,
    "queue": queue,
}
