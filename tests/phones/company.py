"""An account whose phones, carriers and customers do what a case tells them."""

from phones.account import Account
from rig.peer import Peer
from rig.ports import address
from rig.waiting import wait_for


class Company:
    """Its parties have an address of their own, so that companies can be told apart."""

    def __init__(self, cluster, number):
        self.cluster, self.switch = cluster, cluster.switch
        self.host, self.elsewhere = f"127.0.61.{number}", f"127.0.62.{number}"
        self.account = Account(cluster, number)
        self.phones = {}
        self.external = address(self.switch.external)
        self.carrier = Peer("mobile", "telco", self.host, self.external)
        self.backup = Peer("second mobile", "backup", self.host, self.external)
        self.stranger = Peer("stranger", "victim", self.elsewhere, self.external)
        # The emergency services of the switch's site and of the phone 109, if a case may call them.
        self.ambulance = self.own_ambulance = None
        # The node that must own the customers' calls, if a test is about to kill it.
        self.victim = None
        # A test that was killed may have left some.
        self.end_channels()
        # The switch registers at the first carrier, and knows the second one by its address.
        login = ["--username", "telco", "--password", "secret"]
        self.account.add_carrier("telco", self.carrier.address, *login, "--order", "1")
        known = ["--address", self.host]
        self.account.add_carrier("backup", self.backup.address, *known, "--order", "99")
        wait_for("the switch registers", lambda: "telco" in self.carrier.contacts, 60)

    def phone(self, name):
        """A registered phone."""
        if name not in self.phones:
            self.phones[name] = self.another(name)
        return self.phones[name]

    def another(self, name, plays=None):
        """One more phone with this login."""
        host, port = self.switch.sip.rsplit(":", 1)
        login = {"realm": self.account.realm, "password": self.account.passwords[name]}
        return Peer(plays or name, name, self.host, (host, int(port)), **login).register()

    def customer_calls(self, name="desk"):
        """Somebody outside calls the company."""
        uri, number = self.carrier.contacts["telco"], self.account.number(name)
        return self.carrier.call(number, uri, caller="+491701111111", plays="customer")

    def channels(self):
        """The company's channels on the switch."""
        lines = self.switch.ask("show channels").splitlines()
        return [line for line in lines if self.account.realm in line or f"@{self.host}" in line]

    def forgive(self):
        """Lets the switch forget the failures of the carriers, so that none rests."""
        for line in self.switch.ask("hash_dump db fipple_failures").splitlines():
            gateway = line.removeprefix("D/fipple_failures_").partition("/")[0]
            if gateway.startswith(self.account.id):
                self.switch.ask(f"hash delete/fipple_failures/{gateway}")

    def end_channels(self):
        """Ends all channels on the switch, and returns their names."""
        left = [line.split(",") for line in self.channels()]
        for channel in left:
            self.switch.ask(f"uuid_kill {channel[0]}")
        return ", ".join(channel[4] for channel in left)

    def peers(self):
        """Everybody."""
        services = [one for one in [self.ambulance, self.own_ambulance] if one]
        return [*self.phones.values(), self.carrier, self.backup, self.stranger, *services]

    def forget(self):
        """Ends all calls, and checks that the switch has none left."""
        for peer in self.peers():
            peer.forget()
        try:
            wait_for("all channels end", lambda: not self.channels(), 10)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.end_channels()}") from None
        for peer in self.peers():
            peer.dialogs, peer.received, peer.log = {}, [], []

    def story(self):
        """Who has heard what."""
        lines = []
        for peer in self.peers():
            for call in peer.dialogs.values():
                what = f"{call.sound.plays} {'calls' if not call.request else 'gets'} {call.number}"
                lines.append(f"  {what}: {call.progress or call.status}: {call.sound.story()}")
        return "\n".join(lines)
