"""An application whose webhook gets an event for each change in its account."""

import time

from rig.waiting import eventually
from rig.webhooks import Receiver


class Subscriber(Receiver):
    def __init__(self, node, status=204):
        super().__init__(status=status)
        self.changed = []
        node.run("docs", "put", "cluster", "webhooks", '{"allow": ["127.0.0.1"]}')
        self.account = "/v2/accounts/" + node.ask("PUT", "/v2/accounts", {"name": "Office"})["id"]
        hook = {"name": "CRM", "hook": "object", "uri": self.url}
        node.ask("PUT", f"{self.account}/webhooks", hook)

    def change(self, node):
        self.changed.append(node.ask("PUT", f"{self.account}/menus", {"name": "IVR"})["id"])
        return self

    def arrivals(self):
        return [sum(menu in body for body in self.bodies) for menu in self.changed]

    def expect_each_once(self):
        eventually("all events arrive", lambda: all(self.arrivals()))
        # Until the sender has saved its position.
        time.sleep(5)
        assert set(self.arrivals()) == {1}
