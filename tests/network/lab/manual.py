"""Reads commands from the manual, so that the lab runs what users are told to run."""

import re
from pathlib import Path

DOCS = Path(__file__).parents[3] / "docs"


def read(page):
    return (DOCS / page).read_text()


def commands(page, after="", before="\n## "):
    """The indented lines of a page between two headings."""
    text = read(page)
    text = text[text.index(after) + len(after) :]
    lines = text[: text.index(before)].splitlines()
    return [line.strip() for line in lines if line.startswith("    ")]


def sessions(text):
    """The host in the prompt, the command and its output, for all `console` blocks."""
    command = r".*<<EOF\n(?:.*\n)*?EOF|(?:.*\\\n)*.*"
    for block in re.findall(r"(?s)```console\n(.*?)```", text):
        before, *parts = re.split(rf"(?m)^(\w*)\$ ({command})\n", block)
        assert not before, f"output without a command: {before}"
        yield from zip(parts[::3], parts[1::3], parts[2::3], strict=True)


def first_steps():
    """The fipple commands of docs/start.md."""
    return [command for _, command, _ in sessions(read("start.md"))]
