"""Runs the units that have not passed on this code.

Once all have, the next run starts over, unless it has --changed.

Exit status: 0 if all have passed, 1 if one has failed, 3 if some are left.
"""

import argparse
import math
import os
import sys
from collections import Counter
from itertools import groupby
from pathlib import Path

from results import Results
from runner import Runner
from selection import Distance, Reason, Selection
from tree import Tree, changed_since, default_base, git
from units import TASKS, Load, Unit, all_units

PREVIOUS_RELEASE = "670c53a9"

# A unit that has never run is taken for an average one.
UNKNOWN_SECONDS = 120


def binary(text: str) -> Path:
    if not (os.path.isfile(text) and os.access(text, os.X_OK)):
        raise argparse.ArgumentTypeError(f"{text} is not a binary")
    return Path(text).absolute()


def positive(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise argparse.ArgumentTypeError("it must be more than 0")
    return float(text)


def count(text: str) -> int:
    positive(text)
    return int(text)


def command_line() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(".ci/thorough", description=__doc__)
    add = parser.add_argument
    add("names", nargs="*", metavar="UNIT", help="such as network, calls/queues or '*emergency*'")
    changed = "only what the changes since BASE can affect (default: the upstream branch, or HEAD)"
    add("--changed", nargs="?", const="", metavar="BASE", help=changed)
    mode = parser.add_mutually_exclusive_group().add_argument
    mode("--status", action="store_true", help="show each unit's last result, and run nothing")
    mode("--again", action="store_true", help="also repeat those that have passed")
    add("--minutes", type=positive, default=math.inf, help="stop within this time, builds included")
    add("--seeds", type=count, default=300, help="how many fresh seeds to play (default: 300)")
    jobs = 2 * (os.cpu_count() or 1)
    add("--jobs", type=count, default=jobs, help=f"test files at a time (default: {jobs})")
    add("--fipple", type=binary, help="test this binary, which has fipple-sim beside it")
    add("--simulator", type=binary, help="play the seeds on this binary")
    # fipple rejects FIPPLE_ variables that are not settings.
    previous = os.environ.pop("FIPPLE_PREVIOUS", None)
    add("--previous", type=binary, default=previous, help=f"a binary of {PREVIOUS_RELEASE}")
    return parser


def builds(options: argparse.Namespace, target: Path) -> dict[str, str]:
    """Puts the binaries into the environment. Returns the command for each that must be built."""
    cargo, old = "cargo build --locked", PREVIOUS_RELEASE
    sweep = f"{cargo} --profile sweep --package fipple-simulation --bin fipple-sim"
    binaries = [
        ("BINARY", options.fipple, "debug/fipple", "bash .ci/run build"),
        ("SIMULATOR", options.simulator, "sweep/fipple-sim", sweep),
        ("PREVIOUS", options.previous, f"{old}/fipple", f'{TASKS} previous {old} "$PREVIOUS"'),
        ("RELEASE", options.fipple, "shipped/fipple", "deploy/dist && deploy/dist fipple-sim"),
    ]
    commands = {}
    for variable, given, path, build in binaries:
        os.environ[variable] = str(given or target / path)
        is_kept = variable == "PREVIOUS" and os.access(target / path, os.X_OK)
        if not given and not is_kept:
            commands[f"${variable}"] = build
    return commands


def preparations(units: list[Unit], builds: dict[str, str]) -> list[str]:
    commands = [f"{TASKS} tools"] if any(unit.load != Load.COMPUTES for unit in units) else []
    for variable, build in builds.items():
        if any(variable in unit.command for unit in units):
            commands.append(build)
    return commands


def closest_first(
    units: list[Unit], reasons: dict[str, Reason], results: Results, builds: dict[str, str]
) -> list[list[Unit]]:
    """Rounds of units. None waits for a more distant one, or for the build of a second binary."""

    def round_of(unit: Unit) -> tuple[Distance, bool]:
        needs_more = any(variable in unit.command for variable in builds.keys() - {"$BINARY"})
        return reasons[unit.name].distance, needs_more

    def order(unit: Unit) -> tuple[tuple[Distance, bool], int, int]:
        last = results.get(unit.name)
        return round_of(unit), reasons[unit.name].place, last.seconds if last else UNKNOWN_SECONDS

    return [list(group) for _, group in groupby(sorted(units, key=order), round_of)]


def run(rounds: list[list[Unit]], runner: Runner, builds: dict[str, str], jobs: int) -> None:
    results = runner.results
    due = [[unit for unit in units if results.state(unit.name) != "passed"] for units in rounds]
    counts = f"{sum(map(len, due))} of {sum(map(len, rounds))}"
    print(f"{counts} units to run. Logs: {results.folder}", flush=True)
    prepared: set[str] = set()
    for units in due:
        for command in preparations(units, builds):
            if command not in prepared and runner.seconds_left() > 0:
                prepared.add(command)
                if runner.execute(["bash", "-c", command]) is False:
                    sys.exit(f"FAILED: {command}")
        runner.run_all(units, jobs)
    if runner.seconds_left() <= 0:
        print("Stopped early. Unfinished units keep their last result: run again to resume.")


def main() -> int:
    parser = command_line()
    options = parser.parse_intermixed_args()
    os.chdir(Path(__file__).resolve().parents[2])
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    target = Path(os.environ.get("CARGO_TARGET_DIR", "target")).absolute()
    known = all_units(options.seeds)
    for name in options.names:
        if not any(unit.is_named(name) for unit in known):
            parser.error(f"no unit is called {name}: `--status all` lists them")
    if options.changed and not git("rev-parse", "--verify", f"{options.changed}^{{commit}}"):
        parser.error(f"{options.changed} is no commit. Name units before --changed")
    units = [unit for unit in known if any(unit.is_named(name) for name in options.names)]
    units = units or [unit for unit in known if unit.load != Load.MEASURES]
    selection = Selection(Tree(), known)
    results = Results(target / "thorough", {unit.name: selection.digest(unit) for unit in units})
    commands = builds(options, target)

    reasons: dict[str, Reason] = {}
    if options.changed is None:
        # A finished proof says nothing about other binaries or seeds, so it is never resumed.
        starts_over = all(results.state(unit.name) == "passed" for unit in units)
        # Short runs must get past the failures.
        rounds = [sorted(units, key=lambda unit: results.state(unit.name) == "FAILED")]
    else:
        starts_over = False
        reasons = selection.reasons(changed_since(options.changed or default_base()))
        affected = [unit for unit in units if unit.name in reasons]
        rounds = closest_first(affected, reasons, results, commands)
        units = [unit for group in rounds for unit in group]

    if options.status:
        for unit in units:
            line = results.line(unit.name)
            print(f"{line:68}  {reasons[unit.name].text}" if reasons else line)
    else:
        for unit in units if options.again or starts_over else []:
            results.outdate(unit.name)
        run(rounds, Runner(results, selection, options.minutes * 60), commands, options.jobs)
    states = Counter(results.state(unit.name) for unit in units)
    summary = ", ".join(f"{number} {state}" for state, number in states.most_common())
    print(summary or "No unit is affected.")
    return 1 if states["FAILED"] else 0 if states["passed"] == len(units) else 3


sys.exit(main())
