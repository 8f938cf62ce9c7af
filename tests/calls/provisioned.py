"""Reads a configuration as each brand's phone does, with the vendors' defaults."""

import re
from xml.etree import ElementTree


class Configuration:
    """`settings` has each value by name. No name may occur twice."""

    def __init__(self, text):
        pairs = list(self.read(text))
        self.settings = dict(pairs)
        assert len(pairs) == len(self.settings), text

    def dials(self, place, is_flashing=False):
        """What the phone sends for a key."""
        return (self.pickup(place) if is_flashing else "") + self.value(place)

    def auto_answers(self, invite):
        return self.allows_intercom() and "answer-after=0" in invite.header("Call-Info")


class Yealink(Configuration):
    MAC, FILE, PASSWORD = "805ec0000001", "{}.cfg", "static.security.user_password"
    VOICEMAIL, OTHER = "voice_mail.number.1", "features.text"

    def read(self, text):
        return re.findall(r"^(\S+) = (.*)$", text, re.MULTILINE)

    def value(self, place):
        return self.settings[f"linekey.{place}.value"]

    def pickup(self, place):
        return self.settings[f"linekey.{place}.extension"]

    def allows_intercom(self):
        return self.settings.get("features.intercom.allow", "1") == "1"

    def mwi(self):
        assert self.settings["account.1.subscribe_mwi"] == "1"
        return self.settings["account.1.user_name"]


class Snom(Configuration):
    MAC, FILE, PASSWORD = "000413000001", "snomD785-{}.htm", "http_pass"
    VOICEMAIL, OTHER = "user_mailbox[1]", "fkey[20]"

    def read(self, text):
        settings, keys, _book = ElementTree.fromstring(text)
        assert settings.find("fkey") is None
        for one in [*settings, *keys]:
            yield one.tag + (f"[{one.get('idx')}]" if one.get("idx") else ""), one.text

    def value(self, place):
        return re.match(r"(?:blf sip:|speed )([^@]+)", self.settings[f"fkey[{place - 1}]"])[1]

    def pickup(self, place):
        return self.settings[f"fkey[{place - 1}]"].partition("|")[2]

    def allows_intercom(self):
        return self.settings.get("answer_after_policy") in ("idle", "always")

    def mwi(self):
        return self.settings[self.VOICEMAIL]


class Grandstream(Configuration):
    MAC, FILE, PASSWORD = "000b82000001", "cfg{}.xml", "P2"
    VOICEMAIL, OTHER = "P33", "P1377"

    def read(self, text):
        return [(one.tag, one.text) for one in ElementTree.fromstring(text)[0]]

    def value(self, place):
        return self.settings[f"P{1464 + 2 * place if place < 7 else 23775 + 4 * place}"]

    def pickup(self, _place):
        return self.settings.get("P1347", "**")

    def dials(self, place, is_flashing=False):
        number = super().dials(place, is_flashing)
        meanings = {"x": r"\d", "X": "[0-9a-zA-Z]", "+": "+", "|": "|"}
        tokens = re.findall(r"\\?[^ {}]", self.settings["P290"])
        plan = "".join(meanings.get(token, re.escape(token[-1])) for token in tokens)
        assert re.fullmatch(plan, number), f"the dial plan refuses {number}"
        return number

    def allows_intercom(self):
        return self.settings.get("P298") == "1"

    def mwi(self):
        assert self.settings["P99"] == "1"
        return self.settings["P35"]


class Polycom(Configuration):
    MAC, FILE, PASSWORD = "64167f000001", "{}-fipple.cfg", "device.auth.localAdminPassword"
    VOICEMAIL, OTHER = "msg.mwi.1.callBack", "up.text"

    def read(self, text):
        return ElementTree.fromstring(text).items()

    def value(self, place):
        # The list begins on the key after the phone's own line.
        address = self.settings[f"attendant.resourceList.{place - 1}.address"]
        return re.match(r"sip:([^@]+)", address)[1]

    def pickup(self, _place):
        return self.settings["call.directedCallPickupString"]

    def auto_answers(self, invite):
        assert self.settings["voIpProt.SIP.alertInfo.1.class"] in ("autoAnswer", "ringAutoAnswer")
        return self.settings["voIpProt.SIP.alertInfo.1.value"] in invite.header("Alert-Info")

    def mwi(self):
        return self.settings["msg.mwi.1.subscribe"]


BRANDS = [Yealink, Snom, Grandstream, Polycom]
