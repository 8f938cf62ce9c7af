"""A recording that is too long for one file leaves its switch in parts."""

import os
import wave

import pytest

from network.lab.office import Office
from network.lab.pbx import Managed
from rig.waiting import wait_for


@pytest.fixture(scope="module")
def kind():
    return Managed


def test_a_long_stereo_recording_is_collected_whole(internet):
    office = Office(pbx := Managed(internet.host("hq", 10)))
    path = pbx.data / f"switch/recordings/fipple/{office.id}/recordings/long-1.wav"
    pbx.sh(f"mkdir -p {path.parent}")
    samples = os.urandom(33 << 20)
    with wave.open(str(path), "wb") as file:
        file.setparams((2, 2, 8000, 0, "NONE", ""))
        file.writeframes(samples)
    documents = f"databases/account.{office.id}/documents"
    fields = {"pvt_type": "recording", "call": "long", "uncollected": pbx.name, "path": str(path)}
    pbx.rest("PUT", f"{documents}/recording-long-1", fields)
    wait_for("it has left the switch", lambda: not path.exists(), 180)

    parts = []
    for part in office.rest("GET", "recordings?filter_call=long&full_docs=true"):
        (stored,) = pbx.data.glob(f"audio/*/*/{part['sound']['hash']}.wav")
        with wave.open(str(stored)) as file:
            assert file.getparams()[:3] == (2, 2, 8000)
            parts.append(file.readframes(file.getnframes()))
    assert [len(part) for part in parts] == [30 << 20, 3 << 20]
    assert b"".join(parts) == samples
