"""Follows a page of the manual: types its commands, and compares what they print."""

import re

from rig.waiting import wait_for

from . import manual
from .hosts import run

# What differs between two correct runs.
VARYING = [
    r"\b[0-9a-f]{32}::[0-9a-f]{64}|\bTOKEN\b",
    r"\b[0-9a-f]{32}\b",
    r"\d{4}-\d\d-\d\dT[\d:]{8}Z",
    r"(?<=/#)[\w-]{14}",
    r"(?<=FreeSWITCH )\d+\.\d+\.\d+",
    r"(?<=mailbox is )\d{6}",
    r"(?<=password )\w{14,16}",
    r"(?<=Data: )/\S+",
]
# A page can leave lines out, but no bad news.
OMITTED = r"(?:(?!warning|critical|error).*\n)*?"
# These change nothing, so a reader repeats them while the system catches up.
LOOKS = r"fipple (status|members|carriers|phones|people|credit show|emergency calls)\b"
LOOKS += r"|fipple account switches \w+$|(?s:curl .*/statements/)"


def lines(text):
    """Without padding, which depends on a column's values, and a CSV file's byte order mark."""
    text = text.removeprefix("\ufeff")
    return [" ".join(line.split()) for line in text.splitlines() if line.strip()]


def compare(shown, printed):
    """Returns the real value of each example. `...` stands for lines, or the rest of one."""
    pattern, examples = "", []
    varying = "|".join(VARYING)
    for line in lines(shown):
        if line == "...":
            pattern += OMITTED
            continue
        pieces = re.split(f"({varying})", line.removesuffix(" ..."))
        examples += pieces[1::2]
        pattern += f"({varying})".join(map(re.escape, pieces[::2]))
        pattern += " .*\n" if line.endswith(" ...") else "\n"
    found = re.fullmatch(pattern, "".join(f"{line}\n" for line in lines(printed)))
    assert found, f"the page shows\n{shown}\nbut the command prints\n{printed}"
    return dict(zip(examples, found.groups(), strict=True))


class Reader:
    """A prompt such as `beta$` names one of `hosts`, and a bare `$` is the first."""

    def __init__(self, *hosts, patience_s=120):
        self.hosts = {"": hosts[0]} | {host.name: host for host in hosts}
        self.patience_s, self.unread, self.copied = patience_s, "", {}

    def open(self, text):
        assert not self.unread, "the last page is unfinished"
        self.unread = text

    def until(self, words):
        """Runs the commands before these words of the page. Returns what each printed."""
        found = re.search(r"\s+".join(map(re.escape, words.split())), self.unread)
        assert found, f"the page does not continue with: {words}"
        return self._read(found.end())

    def finish(self):
        self._read(len(self.unread))

    def _read(self, length):
        text, self.unread = self.unread[:length], self.unread[length:]
        assert text.count("```") % 2 == 0, "stopped inside a block"
        return [self._check(*step) for step in manual.sessions(text)]

    def _check(self, prompt, command, shown):
        host = self.hosts[prompt]
        # A reader copies tokens, IDs and paths from their own output, not from the page's.
        for example, real in self.copied.items():
            command = command.replace(example, real)
        named = ["unshare", "--uts", "sh", "-ec", f'hostname {host.name}; exec "$@"', "-"]

        def attempt():
            done = run(*named, *host.command(command, root=False))
            self.copied |= compare(shown, done.stdout)
            return done

        seconds = self.patience_s if re.match(LOOKS, command) else 0
        printed = wait_for(command, attempt, seconds, 2, AssertionError).stdout
        print(f"{prompt}$ {command}\n{printed}")
        return printed
