"""Runs the units that have not passed yet. Once all have, the next run starts over.

Exit status: 0 if all have passed, 1 if one has failed, 3 if some are left.
"""

import argparse
import math
import os
import sys
from collections import Counter
from fnmatch import fnmatchcase
from pathlib import Path

from results import Results
from runner import Runner
from units import ALIASES, TASKS, Load, Unit, all_units

PREVIOUS_RELEASE = "670c53a9"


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


def is_named(unit: Unit, name: str) -> bool:
    patterns = ALIASES.get(name, [name.rstrip("/")])
    is_file = name.startswith("tests/") and name in unit.command.split()
    return (
        is_file or name == "all" or any(fnmatchcase(f"{unit.name}/", f"{it}/*") for it in patterns)
    )


def prepare(units: list[Unit], options: argparse.Namespace, target: Path) -> list[str]:
    """Puts the binaries that the units use into the environment. Returns the build commands."""
    cargo, old = "cargo build --locked", PREVIOUS_RELEASE
    sweep = f"{cargo} --profile sweep --package fipple-simulation --bin fipple-sim"
    release = f"{cargo} --release --package fipple && {cargo} --release --bin fipple-sim"
    binaries = [
        ("BINARY", options.fipple, "debug/fipple", "bash .ci/run build"),
        ("SIMULATOR", options.simulator, "sweep/fipple-sim", sweep),
        ("PREVIOUS", options.previous, f"{old}/fipple", f'{TASKS} previous {old} "$PREVIOUS"'),
        ("RELEASE", options.fipple, "release/fipple", release),
    ]
    commands = [f"{TASKS} tools"] if any(it.load != Load.COMPUTES for it in units) else []
    for variable, given, path, build in binaries:
        os.environ[variable] = str(given or target / path)
        if not given and any(f"${variable}" in unit.command for unit in units):
            commands.append(build)
    return commands


def due(units: list[Unit], results: Results, again: bool) -> list[Unit]:
    """A finished proof says nothing about later code or binaries, so it is never resumed."""
    if again or all(results.state(it.name) == "passed" for it in units):
        for unit in units:
            results.outdate(unit.name)
    return [it for it in units if results.state(it.name) != "passed"]


def main() -> int:
    parser = command_line()
    options = parser.parse_intermixed_args()
    os.chdir(Path(__file__).resolve().parents[2])
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    target = Path(os.environ.get("CARGO_TARGET_DIR", "target")).absolute()
    results, known = Results(target / "thorough"), all_units(options.seeds)
    for name in options.names:
        if not any(is_named(it, name) for it in known):
            parser.error(f"no unit is called {name}: `--status all` lists them")
    units = [it for it in known if any(is_named(it, name) for name in options.names)]
    units = units or [it for it in known if it.load != Load.MEASURES]
    for unit in units:
        if (last := results.get(unit.name)) and last.checksum != unit.checksum():
            results.outdate(unit.name)

    if options.status:
        print(*(results.line(it.name) for it in units), sep="\n")
    else:
        runner, left = Runner(results, options.minutes * 60), due(units, results, options.again)
        print(f"{len(left)} of {len(units)} units to run. Logs: {results.folder}", flush=True)
        for command in prepare(left, options, target):
            if runner.seconds_left() > 0 and runner.execute(["bash", "-c", command]) is False:
                sys.exit(f"FAILED: {command}")
        runner.run_all(left, options.jobs)
        if runner.seconds_left() <= 0:
            print("Stopped early. Unfinished units keep their last result: run again to resume.")
    states = Counter(results.state(it.name) for it in units)
    print(", ".join(f"{number} {state}" for state, number in states.most_common()))
    return 1 if states["FAILED"] else 0 if states["passed"] == len(units) else 3


sys.exit(main())
