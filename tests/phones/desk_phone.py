"""A scripted phone among softphones, for what baresip 1.0 lacks: attended transfers and BLF."""

import time

from rig.peer import Peer
from rig.ports import HOST, address


class DeskPhone(Peer):
    def __init__(self, login, server):
        name, secrets = login["username"], {key: login[key] for key in ["realm", "password"]}
        super().__init__(name, name, HOST, address(server), **secrets)
        self.register()
        # A second REGISTER right after this one could remove both: see assumptions.md.
        time.sleep(1)

    def is_talking(self):
        return any(call.is_up() for call in list(self.dialogs.values()))

    def is_ringing(self):
        return any(not (call.status or call.has_ended) for call in self.received)

    hang_up = Peer.forget
