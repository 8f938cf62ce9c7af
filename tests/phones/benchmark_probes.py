"""How exactly probes measure. A busy machine adds a delay of its own."""

from phones import test_probes

pytestmark, lab = test_probes.pytestmark, test_probes.lab


def test_delays(lab, measured):
    """A far end that adds 0, 50, 100, 200 and 1,200 ms is measured within 20 ms."""
    found = {added: lab.echo(added / 1000) for added in [1200, 0, 50, 100, 200]}
    for added, result in found.items():
        assert abs((result["delay_ms"] or 0) - added) <= 20, result
        assert result["verdict"] == ("good" if added < 500 else "failed"), result
        assert abs(result["level_db"]) <= 1, result
        # It rings after 100 ms, and the switch's clock has steps of 20.
        assert 80 <= result["ring_ms"] < result["answer_ms"], result
    assert not lab.backup.received, "a probe has left its carrier"
    measured(", ".join(f"{added}: {result['delay_ms']}" for added, result in found.items()))
