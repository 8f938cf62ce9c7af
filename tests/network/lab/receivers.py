"""A web server and a mail server on a host."""

from rig.mail import MailServer
from rig.webhooks import Receiver


class Receivers(Receiver):
    def __init__(self, host):
        with host.inside():
            super().__init__(f"{host.ip}:80")
            self.host, self.emails = host, MailServer(f"{host.ip}:25").to
