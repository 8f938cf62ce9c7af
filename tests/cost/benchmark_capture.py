"""What SIP capture adds to a short call. Calls that last longer hide it behind their audio."""

import statistics
from pathlib import Path

from cost.benchmark_calls import measure, used, warm_up

TARGET = 0.03


def capture_seconds(keeper):
    """The CPU time of the keeper's thread that does nothing but capture."""
    threads = Path(f"/proc/{keeper}/task").iterdir()
    [own] = [it for it in threads if (it / "comm").read_text() == "fipple-service\n"]
    return int((own / "schedstat").read_text().split()[0]) / 1e9


def test_capture_takes_under_three_percent(start, pytestconfig):
    """Two switches take the same calls, one with capture. Swapping them cancels any bias."""
    switches, count = start("fipple", "fipple"), pytestconfig.option.calls or 150
    warm_up(switches)
    idle, shares = used(switches, 10), []
    for on, off in [(0, 1), (1, 0)] * pytestconfig.option.runs:
        switches[on].run("switch set --sip-capture on")
        switches[off].run("switch set --sip-capture off")
        keeper = switches[on].processes["keeper"]
        before = capture_seconds(keeper)
        ms = [result["switch"] for result in measure(switches, "trunk", count, idle)]
        keeper_ms = 1000 * (capture_seconds(keeper) - before) / count
        listed = switches[on].run("sip --method INVITE")["dialogs"]
        assert len(listed) >= min(100, 2 * count)
        print(f"\nms a call: switch {ms[off]:.2f} off, {ms[on]:.2f} on; keeper {keeper_ms:.2f}")
        shares.append((ms[on] / ms[off] - 1, keeper_ms / ms[off]))
    in_switch, in_keeper = map(statistics.mean, zip(*shares, strict=True))
    print(f"of the switch's CPU time: {in_switch:.1%} in FreeSWITCH, {in_keeper:.1%} in the keeper")
    assert in_switch + in_keeper < TARGET
