"""Two nodes that write without hearing of each other, as sites do while they are cut off."""

from collections.abc import Callable

from rig.node import Node, meet


def apart(first: Node, earlier: Callable[[], object], second: Node, later: Callable[[], object]):
    """Runs `earlier` with only the first node up, then `later` with only the second."""
    second.stop()
    earlier()
    first.stop()
    second.start()
    later()
    meet([first.start(), second])
