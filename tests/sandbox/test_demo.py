"""What a newcomer's terminal shows while `fipple demo` runs."""

import os
import re
import subprocess
from contextlib import contextmanager, suppress

from rig.installed import FIPPLE, environment

ROWS = 24

# How a terminal is told to draw the table again.
ERASE = re.compile(r"\x1b\[\d+A\x1b\[J")


@contextmanager
def demo(reading, writing):
    """Yields the link to the console, and the lines after it."""
    command = [FIPPLE, "demo", "--rate", "1"]
    process = subprocess.Popen(command, env=environment(), stdout=writing)
    os.close(writing)
    with open(reading) as lines:
        try:
            yield next(line.strip() for line in lines if "/#demo=" in line), lines
        finally:
            process.terminate()
            # A terminal reports the end of its output as an error.
            with suppress(OSError):
                lines.read()
    assert process.wait() == 0


def test_the_killed_node_returns_and_the_link_does_not_scroll_away():
    with demo(*os.pipe()) as (link, lines):
        rows_below, running = 0, []
        while running != ["3", "2", "3"] or rows_below:
            line = next(lines)
            rows_below = 0 if link in line else rows_below + 1
            assert rows_below < ROWS
            if status := re.match(r" *(\d+) s  (\d) of 3 nodes running", line):
                assert int(status[1]) < 120, running
                running += [status[2]] * (running[-1:] != [status[2]])


def test_on_a_terminal_the_link_ends_the_table():
    with demo(*os.openpty()) as (link, lines):
        above = ""
        for line in lines:
            if ERASE.match(line):
                break
            above = line
        assert above == f"Live office: {link}\n"
