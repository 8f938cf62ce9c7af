"""Reads commands from the manual, so that the lab runs what users are told to run."""

from pathlib import Path

DOCS = Path(__file__).parents[3] / "docs"


def commands(page, after="", before="\n## "):
    """The indented lines of a page between two headings."""
    text = (DOCS / page).read_text()
    text = text[text.index(after) + len(after) :]
    lines = text[: text.index(before)].splitlines()
    return [line.strip() for line in lines if line.startswith("    ")]


def first_steps():
    """The fipple commands of docs/start.md."""
    lines = [line.removeprefix("sudo ") for line in commands("start.md", before="\n## Next")]
    return [line for line in lines if line.startswith("fipple ")]
