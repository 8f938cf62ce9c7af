"""The outage of test_sinks.py under load."""

from records import test_sinks

pytestmark = test_sinks.pytestmark


def test_an_outage_at_a_hundred_calls_per_second(machines, options):
    test_sinks.check_outage(machines, options.records or 10_000, options.rate or 100)
