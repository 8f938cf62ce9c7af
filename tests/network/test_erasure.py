"""An erased caller leaves nothing on a managed switch, and can call again."""

import pytest

from network.lab.calls import call
from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for

CALLER = "3125550177"


@pytest.fixture(scope="module")
def kind():
    return Managed


def test_a_recorded_caller_is_erased_from_node_and_switch(internet):
    pbx = Managed(internet.host("hq", 10))
    office = Office(pbx)
    mobile, desk = office.connect_carrier(internet), office.phone(internet)
    recording = {"call_recording": {"inbound": {"offnet": {"enabled": True}}}}
    pbx.rest("PATCH", f"accounts/{office.id}", recording)

    def record():
        call(mobile, desk, desk.did, seconds=5)
        wait_for("the switch has a copy", lambda: list(pbx.data.glob("switch/*/fipple-*.wav")), 60)
        assert pbx.sh(f"grep -l {CALLER} data/records-*.jsonl")

    record()
    pbx.fipple(f"erase caller +1{CALLER} --account Office --yes")
    assert not [*pbx.data.glob("switch/recordings/**/*.wav"), *pbx.data.glob("audio/**/*.wav")]
    assert not pbx.sh(f"grep -rl {CALLER} data --exclude '*.log'", check=False)
    record()
    assert len(office.rest("GET", "recordings")) == 1
