"""No text of a document or a SIP message takes effect on a switch. 102 is behind a tie line."""

import pytest

from rig.injection import MARKERS, injection
from rig.launcher import ManagedSwitch
from rig.provider import TRUNK_HOST, Provider
from rig.running import running_nodes, running_switches
from rig.tenant import CUSTOMER
from rig.waiting import wait_for


class AddedSwitch(ManagedSwitch):
    """The second switch is not in fipple.toml: only one that is added gets a tie line."""

    def settings(self):
        return super().settings() if self.name == "fs1" else ""


@pytest.fixture(scope="module")
def provider(request):
    with (
        running_switches(request, 2, kind=AddedSwitch) as (folder, switches),
        running_nodes(folder, switches, names=["a"]) as cluster,
    ):
        far = switches[1]
        addresses = ["--sip", far.external, "--sip-internal", far.sip]
        cluster.run("switch", "add", "fs2", far.address, "--password", far.password, *addresses)
        wait_for("the tie line is up", lambda: "fs1 up" in far.ask("lua fipple_ties.lua check"), 60)
        yield Provider(cluster)


@pytest.mark.freeswitch
@pytest.mark.parametrize("marker", MARKERS)
def test_a_marker_stays_text(tenant, provider, marker):
    office = tenant(remote=("102",))
    with injection(office, [MARKERS[marker]]) as (marked, queue):
        twins = marked.mark_documents()
        marked.mark_trunks()
        assert marked.accepted > 50
        office.wait_until_applied()
        # FreeSWITCH prefers an identity header to From, and treats a name without a number apart.
        marked.take_the_long_way(marked.call_in(TRUNK_HOST), queue)
        asserted = marked.call_in(f"{CUSTOMER}@{TRUNK_HOST}", marked.identities())
        marked.take_the_long_way(asserted, queue)
        marked.call_for_help()
        marked.refer_to_a_marker()
        marked.ring_contacts()
        marked.call_every_step(twins)
        marked.check()
        for switch in provider.cluster.switches:
            with switch.dead():
                pass
        provider.cluster.settle()
        office.phones["101"].register()
        marked.call_for_help()
        far = provider.cluster.switches[1]
        wait_for("the tie line is up", lambda: "fs1 up" in far.ask("lua fipple_ties.lua check"), 60)
