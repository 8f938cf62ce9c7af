"""A pytest plugin that prints each skipped test in the form that .ci/check-skips reads."""

import pytest


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    stats, root = terminalreporter.stats, terminalreporter.config.rootpath.name
    skips = [(it.nodeid, it.longrepr[2]) for it in stats.get("skipped", [])]
    skips += [(it.nodeid, f"expected to fail: {it.wasxfail}") for it in stats.get("xfailed", [])]
    for test, reason in skips:
        terminalreporter.line(f"skipped: {root}/{test}: {reason.removeprefix('Skipped: ')}")
