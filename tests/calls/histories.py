"""Call histories, such as `in:queue blind:mobile`: a start and transfers, each as MOVE:TARGET."""

STARTS, MOVES = ["in", "dial", "quick", "click"], ["blind", "attended", "early", "rest"]

# Targets at which a phone takes the call, and those at which a mobile does.
PHONES = [
    "phone", "group", "redirect", "queue", "pickup", "menu", "pivot", "stream", "park", "recall",
]  # fmt: skip
OUTSIDE = ["mobile", "forward", "group-mobile", "redirect-mobile", "pivot-mobile", "stream-mobile"]
TARGETS = PHONES + OUTSIDE

# Starts after which the caller is not simply a customer who has called a phone.
PRELUDES = [
    "dial:mobile",
    "quick:mobile",
    "click:mobile",
    "in:queue",
    "in:pickup",
    "in:phone blind:park",
    "in:phone blind:recall",
    "in:phone attended:phone",
]


def moves_of(history):
    return [tuple(word.split(":")) for word in history.split()]


def is_possible(history):
    """Only a phone can transfer, and only a transfer parks."""
    phones = 0
    for index, (move, target) in enumerate(moves_of(history)):
        if (move in STARTS) != (index == 0) or (index and not phones):
            return False
        if target in ("park", "recall") and move not in ("blind", "early"):
            return False
        phones += (move != "in" if index == 0 else -1) + (target in PHONES)
    return True


def pairs():
    """Each move with each target."""
    found = [f"{start}:{target}" for start in STARTS for target in TARGETS]
    found += [f"in:phone {move}:{target}" for move in MOVES for target in TARGETS]
    ends = [f"{move}:{target}" for move in MOVES[:2] for target in ("phone", "mobile")]
    found += [f"{prelude} {end}" for prelude in PRELUDES for end in ends]
    return list(filter(is_possible, found))


def invent(dice):
    """A history of two to four moves. Common ones are more likely."""
    while True:
        moves = [dice.choice(STARTS + STARTS[:2] * 2)]
        moves += dice.choices(MOVES + MOVES[:2], k=dice.randint(1, 3))
        targets = dice.choices(TARGETS + ["phone", "mobile"] * 3, k=len(moves))
        history = " ".join(map(":".join, zip(moves, targets, strict=True)))
        if is_possible(history):
            return history


def shrink(history, fails):
    """Leaves out transfers as long as the history still fails."""
    words = history.split()
    for index in range(len(words) - 1, 0, -1):
        shorter = " ".join(words[:index] + words[index + 1 :])
        if is_possible(shorter) and fails(shorter):
            return shrink(shorter, fails)
    return history
