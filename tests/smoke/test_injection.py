"""Text stays text. `calls/test_injection.py` puts every marker into every field."""

from rig.injection import MARKERS, injection
from rig.provider import TRUNK_HOST

NODES = ["a"]


def test_no_marker_takes_effect(tenant):
    with injection(tenant(), MARKERS.values()) as (marked, queue):
        marked.mark_documents()
        assert marked.accepted > 50
        marked.office.wait_until_applied()
        marked.take_the_long_way(marked.call_in(TRUNK_HOST), queue)
        marked.call_for_help()
        marked.ring_contacts()
