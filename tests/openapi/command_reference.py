"""Writes the manual's reference of commands from their help."""

import re
import subprocess

from openapi.reference import GENERATED, codes, table
from rig.installed import FIPPLE, environment

HEAD = f"""# Commands

{GENERATED}

`fipple COMMAND --help` explains each flag, and needs no running node. All commands take
`--data-dir` and `--json`. The flags of `fipple node` are its
[settings](../operator/configuration.md)."""

COMMON_FLAGS = ("--data-dir", "--json", "--help")


def fipple(*arguments):
    return subprocess.check_output([FIPPLE, *arguments], env=environment(), text=True)


def groups(help_text):
    """Yields each heading that lists commands, with their names."""
    listing = help_text.split("\nUsage: ")[1].split("\nOptions:")[0]
    for heading, lines in re.findall(r"(?m)^(\w.*):\n((?:  .*\n)+)", listing):
        if names := re.findall(r"(?m)^  (?!help )([a-z][a-z-]*)  ", lines):
            yield heading, names


def rows(*command):
    text = fipple("help", *command)
    usage = re.search(r"(?m)^Usage: (.*)", text)[1]
    if not re.search(r"<[A-Z]+>$", usage) or not any(groups(text)):
        flags = re.findall(r"(?m)^  (?:-\w,|   ) (--[\w-]+)", text.split("\nExamples:")[0])
        flags = [it for it in flags if it not in (*COMMON_FLAGS, *usage.split())]
        usage = re.sub(r" \[(OPTIONS|COMMAND)]|[<>]", "", usage)
        yield [f"`{usage}`", " ".join(text.split("\n\n")[0].split()), codes(flags)]
    for _, names in groups(text):
        for name in names:
            yield from rows(*command, name)


def page():
    blocks = [HEAD]
    for heading, names in groups(fipple("--help")):
        lines = [row for name in names for row in rows(name)]
        blocks += [f"## {heading}", table(["command", "purpose", "flags"], lines)]
    return "\n\n".join(blocks) + "\n"
