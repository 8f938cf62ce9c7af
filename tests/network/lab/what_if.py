"""Reads what `fipple status` predicts for the failure of a machine."""

import time

from rig.waiting import wait_for

VERDICTS = ["ok", "limited", "unknown", "fails"]


def predicts(asked, machine, **expected):
    """Waits until the worst verdict of each of these topics is as expected."""

    def matches():
        time.sleep(1)
        answers = asked.json(f"status --machine {machine}")["answers"]
        answers.sort(key=lambda one: VERDICTS.index(one["verdict"]))
        return expected.items() <= {one["topic"]: one["verdict"] for one in answers}.items()

    try:
        wait_for(f"{machine} gets {expected}", matches, 120)
    finally:
        print(asked.fipple("status"))


def doubts(asked, machine, words, topics=("phones", "emergency"), seconds=60):
    """Waits until these topics are unknown for a reason with these words."""

    def matches():
        answers = asked.json(f"status --machine {machine}")["answers"]
        found = {
            it["topic"] for it in answers if it["verdict"] == "unknown" and words in it["text"]
        }
        return found >= set(topics)

    try:
        wait_for(f"{machine} is unknown: {words}", matches, seconds, 2)
    finally:
        print(asked.fipple(f"status --machine {machine}"))
