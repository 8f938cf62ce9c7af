"""Call histories, such as `postpaid in:queue blind:mobile`: settings, a start and transfers."""

STARTS, MOVES = ["in", "dial", "quick", "click"], ["blind", "attended", "early", "rest"]

# Targets at which a phone takes the call, and those at which a mobile does.
PHONES = [
    "phone", "group", "redirect", "queue", "pickup", "menu", "pivot", "stream", "park", "recall",
    "second-tier", "callback", "voicemail-0",
]  # fmt: skip
OUTSIDE = ["mobile", "forward", "group-mobile", "redirect-mobile", "pivot-mobile", "stream-mobile"]
# Targets whose call rules send the call on. `follow-me` has no phone.
RULES = ["when-busy", "when-unanswered", "when-offline", "secretary", "follow-me"]
PHONES, OUTSIDE = PHONES + RULES[:-1], OUTSIDE + RULES[-1:]
# Targets that return the call to whoever transferred it.
FAILING = ["busy", "unanswered", "wrong"]
TARGETS = [*PHONES, *OUTSIDE, "conference", *FAILING]

# The only moves that lead to these targets.
ONLY_BY = {
    "park": ["blind", "early"],
    "recall": ["blind", "early"],
    "conference": [*STARTS, "blind", "early", "rest"],
    "callback": ["in", "blind", "early", "rest"],
    "busy": ["blind", "rest"],
    "wrong": ["blind", "rest"],
    "unanswered": ["blind", "early", "rest"],
}

# The phones that are at the second switch. `remote-1-7` stands for 101 and 107.
REMOTE = {"even-remote": ("102", "104"), "odd-remote": ("101", "103", "105")}

# Without them, an account is prepaid, records all calls, has no key that pauses a recording, and
# does not have the customer among its contacts.
ACCOUNT_SETTINGS = ["postpaid", "unrecorded", "record-key", "contact"]

# Starts after which the caller is not simply a customer who has called a phone.
PRELUDES = [
    "dial:mobile",
    "quick:mobile",
    "click:mobile",
    "in:queue",
    "in:callback",
    "contact in:phone",
    "contact even-remote in:phone",
    "in:pickup",
    "in:phone blind:park",
    "in:phone blind:recall",
    "in:phone attended:phone",
]


def moves_of(history):
    return [tuple(word.split(":")) for word in history.split() if ":" in word]


def settings_of(history):
    return {word for word in history.split() if ":" not in word}


def remote_phones(history):
    for word in history.split():
        if word.startswith("remote-"):
            return tuple(f"10{digit}" for digit in word.split("-")[1:])
    return next((REMOTE[word] for word in history.split() if word in REMOTE), ())


def hang_up_s(history):
    """`quit-1500`: the party that should stay hangs up 1.5 s after the last move begins."""
    words = (word for word in history.split() if word.startswith("quit-"))
    return next((int(word.removeprefix("quit-")) / 1000 for word in words), None)


def quirk_seed(history):
    """`quirks-17`: each party has the quirks and codecs that this seed draws for it."""
    return next((word for word in history.split() if word.startswith("quirks-")), None)


def is_possible(history):
    """Only a phone can transfer, only a customer is called back, and nothing follows a
    conference."""
    phones, moves = 0, moves_of(history)
    for index, (move, target) in enumerate(moves):
        if (move in STARTS) != (index == 0) or (index and not phones):
            return False
        if move not in ONLY_BY.get(target, [move]):
            return False
        if target == "conference" and index + 1 < len(moves):
            return False
        if target == "callback" and moves[0][0] != "in":
            return False
        phones += (move != "in" if index == 0 else -1) + (target in PHONES + FAILING)
    return bool(moves)


def pairs():
    """Each move with each target."""
    found = [f"{start}:{target}" for start in STARTS for target in TARGETS]
    found += [f"in:phone {move}:{target}" for move in MOVES for target in TARGETS]
    ends = [f"{move}:{target}" for move in MOVES[:2] for target in ("phone", "mobile")]
    found += [f"{prelude} {end}" for prelude in PRELUDES for end in ends]
    # Both pivots are the first step of the same leg.
    found.append("dial:pivot rest:pivot-mobile")
    # The first switch is in the middle of the call: it has dialed one leg, or both.
    found.append("even-remote dial:phone attended:redirect early:phone")
    found.append("odd-remote quick:phone early:group attended:mobile blind:pivot")
    # A pickup across switches is recorded once.
    found.append("odd-remote quirks-5763 dial:secretary blind:pickup")
    found.append("odd-remote dial:phone blind:pickup rest:wrong")
    # A phone that chooses Opus keeps its DTMF, and one that resumes without SDP its codec.
    found += ["quirks-3702 quick:menu", "quirks-4657 dial:mobile attended:phone blind:conference"]
    # An agent at another switch sees who has clicked.
    found.append("even-remote click:queue")
    # The queue's switch is not that of the transferor.
    found.append("remote-2 in:phone early:callback")
    # A contact's name stays with a callback, and does not follow a redirect at another switch.
    found += ["contact in:callback attended:phone", "contact remote-7 in:redirect-mobile"]
    # The carrier holds a callback with `inactive`.
    found.append("quirks-699 in:callback")
    return list(filter(is_possible, found))


def invent(dice, scatters=False):
    """A history of two to four moves. Common ones are more likely. If it `scatters`, each phone is
    at a random switch."""
    settings = [setting for setting in ACCOUNT_SETTINGS if dice.random() < 0.2]
    if scatters:
        settings.append("-".join(["remote", *(it for it in "1234578" if dice.random() < 0.5)]))
    elif dice.random() < 0.25:
        settings.append(dice.choice(list(REMOTE)))
    if dice.random() < 0.2:
        settings.append(f"quit-{dice.randrange(0, 4000, 50)}")
    if dice.random() < 0.8:
        settings.append(f"quirks-{dice.randrange(10_000)}")
    while True:
        moves = [dice.choice(STARTS + STARTS[:2] * 2)]
        moves += dice.choices(MOVES + MOVES[:2], k=dice.randint(1, 3))
        targets = dice.choices(TARGETS + ["phone", "mobile"] * 3, k=len(moves))
        history = " ".join([*settings, *map(":".join, zip(moves, targets, strict=True))])
        if is_possible(history):
            return history


def shrink(history, fails):
    """Leaves out transfers and settings as long as the history still fails."""
    words = history.split()
    for index in reversed(range(len(words))):
        shorter = " ".join(words[:index] + words[index + 1 :])
        if is_possible(shorter) and fails(shorter):
            return shrink(shorter, fails)
    return history
