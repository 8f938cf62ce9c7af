"""What keys and commands do while a caller hears the prompts of a callflow."""

import time

from rig.hearing import hears
from rig.media import SILENCE


def keys(company):
    """Only its own keys end a prompt, any key ends a pause, and a question collects digits."""
    customer = company.customer_calls("prompts")
    hears(customer, "announcement")
    for pressed, sound in [
        ("1*", "announcement"),
        ("#", "music"),
        ("5", SILENCE),
        ("5", "warning"),
        ("*#", "warning"),
        ("", SILENCE),
        ("42#", "beep"),
    ]:
        customer.sound.press(pressed)
        hears(customer, sound, within=5, since=time.monotonic())


def broken(company):
    """`break` ends one prompt or pause, and the call shows which of them it is in."""
    cluster, number = company.cluster, company.account.number("prompts")
    customer = company.customer_calls("prompts")
    for sound in ["announcement", "music", SILENCE, "warning"]:
        hears(customer, sound, within=5, since=time.monotonic())
        call = next(one for one in cluster.calls() if one["destination_number"] == number)
        assert call["application"] == ("sleep" if sound == SILENCE else "playback"), call
        cluster.run("call", call["uuid"], "break")


PROMPTS = {"keys-in-prompts": keys, "break-in-prompts": broken}
