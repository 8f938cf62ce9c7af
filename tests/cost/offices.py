"""The contenders as small offices: a main number with a menu, and parties that judge audio."""

from cost.contenders import Fipple, Tuned
from rig.media import STUDIO
from rig.peer import Peer
from rig.tenant import step

CALLER, CALLED, MAIN_NUMBER = "1000", "1010", "+13125550100"
GREETING = STUDIO.file("announcement", 5)

MENU = """<extension name="menu">
<condition field="destination_number" expression="^\\{number}$">
<action application="set" data="domain_name=$${{domain}}"/>
<action application="answer"/>
<action application="play_and_get_digits" data="1 1 3 5000 # {file} silence_stream://250 digit 1"/>
<action application="transfer" data="{called} XML default"/>
</condition></extension>
"""


class Office:
    def __init__(self, name, folder, address):
        super().__init__(name, folder, address)
        self.trunk = Peer("customer", "telco", address, (address, 5080))
        self.trunk_address = self.trunk.address

    def phone(self, tone, user):
        host, realm, password = self.phones.host, self.phones.realm, self.phones.passwords[user]
        return Peer(tone, user, host, (host, 5060), realm=realm, password=password).register()

    def open(self):
        self.caller, self.called = self.phone("101", CALLER), self.phone("102", CALLED)
        return self


class TunedOffice(Office, Tuned):
    def configure(self):
        super().configure()
        self.switch.edit("vars.xml", r"(?<=external_sip_port=)\d+", "5080")
        file = self.switch.folder / "greeting.wav"
        file.write_bytes(GREETING)
        menu = MENU.format(number=MAIN_NUMBER, file=file, called=CALLED)
        (self.switch.conf / "dialplan/public/01_menu.xml").write_text(menu)


class FippleOffice(Office, Fipple):
    def start(self):
        super().start()
        account = f"accounts/{self.account}"
        media = self.put(f"{account}/media", {"name": "Greeting"})["id"]
        self.node.fetch("POST", f"/v2/{account}/media/{media}/raw", GREETING, "audio/wav")
        menu = {"name": "Menu", "hunt": False, "media": {"greeting": media}}
        flow = step("menu", id=self.put(f"{account}/menus", menu)["id"])
        flow["children"]["1"] = step("device", id=self.devices[CALLED]["id"])
        self.put(f"{account}/phone_numbers/{MAIN_NUMBER}", {})
        self.put(f"{account}/callflows", {"numbers": [MAIN_NUMBER], "flow": flow})
