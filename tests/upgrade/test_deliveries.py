"""Webhooks and emails arrive while a cluster is upgraded. phones/test_upgrade.py has the calls."""

from rig.installed import FIPPLE
from rig.mail import MailServer, use_mail_server
from rig.node import form, start_all
from rig.ports import HOST, free_address
from rig.waiting import eventually
from rig.webhooks import Receiver

# More than the 1,000 documents that a node reads at a time.
WAITING = 1_200
PANEL = "https://panel.example"


class Office:
    """Three nodes of these releases, and an account whose web and mail servers are down."""

    def __init__(self, machines, *binaries):
        named = zip("abc", binaries, strict=True)
        self.nodes = form([machines.node(it, "--api-cors", PANEL, binary=of) for it, of in named])
        first, self.web, self.mail = self.nodes[0], free_address(HOST), free_address(HOST)
        use_mail_server(first, self.mail)
        first.run("docs", "put", "cluster", "webhooks", '{"allow": ["127.0.0.1"]}')
        account = first.ask("PUT", "/v2/accounts", {"name": "Office", "realm": "o.example"})
        self.path = f"/v2/accounts/{account['id']}"
        user = {"username": "ann", "email": "ann@example.com", "password": "a-long-secret"}
        first.ask("PUT", f"{self.path}/users", user | {"first_name": "Ann", "last_name": "Lee"})
        hook = {"name": "CRM", "hook": "object", "format": "json", "uri": f"http://{self.web}/"}
        hooks = f"{self.path}/webhooks"
        first.ask("PUT", hooks, hook)
        eventually("the webhook arrives", lambda: all(it.ask("GET", hooks) for it in self.nodes))

    def add_devices(self, count):
        """Creates devices at all nodes in turn, and returns their IDs."""
        turns = (self.nodes[number % len(self.nodes)] for number in range(count))
        return {node.ask("PUT", f"{self.path}/devices", {"name": "Desk"})["id"] for node in turns}

    def work_together(self, crm):
        """All nodes and the web server learn of what each node changes."""
        devices, path = self.add_devices(30), f"{self.path}/devices?paginate=false"
        eventually("all events arrive", lambda: devices <= ids(crm.events), 120)
        for node in self.nodes:
            eventually("it has them", lambda it=node: devices <= ids(it.ask("GET", path)), 120)


def ids(listed):
    return {one["id"] for one in listed}


def replace(node, binary):
    node.stop()
    node.binary = binary
    return node


def test_what_waits_arrives_after_all_nodes_are_upgraded_at_once(machines, previous):
    office = Office(machines, previous, previous, previous)
    devices = office.add_devices(WAITING)
    recovery = {"username": "ann", "account_name": "Office", "ui_url": PANEL}
    office.nodes[0].ask("PUT", "/v2/user_auth/recovery", recovery)
    stopped = [replace(node, FIPPLE) for node in office.nodes]
    crm, mail = Receiver(office.web), MailServer(office.mail)
    start_all(stopped)
    eventually("all events arrive", lambda: devices <= ids(crm.events), 300)
    eventually("the email arrives", lambda: "ann@example.com" in mail.recipients, 120)


def test_nodes_are_upgraded_one_by_one(machines, previous):
    office = Office(machines, previous, previous, previous)
    crm = Receiver(office.web)
    for node in office.nodes:
        replace(node, FIPPLE).start()
        office.work_together(crm)


def test_an_old_node_joins_and_a_new_one_goes_back(machines, previous):
    office = Office(machines, FIPPLE, FIPPLE, previous)
    crm = Receiver(office.web)
    office.work_together(crm)
    replace(office.nodes[1], previous).start()
    office.work_together(crm)
