"""What `.ci/thorough` runs. A unit passes or fails as a whole, and should take minutes."""

import math
import re
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, auto
from fnmatch import fnmatchcase
from pathlib import Path

from tree import PLANTED_BUGS

TASKS = ".ci/proof/tasks"
SCENARIOS = Path("simulation/scenarios")
SEEDS_PER_UNIT = 10

# Where sweeps save their failing seeds, for the shell.
FAILURES = '"${CARGO_TARGET_DIR:-target}/thorough/failures"'

# What cargo compiles only for tests, benchmarks and fuzzing.
RUST_TESTS = ("tests/*.rs", "*/tests/*.rs", "*[/_]tests.rs", "*/benches/*", "*/fuzz/*")

# Each scenario's share of the fresh seeds. Those with a small one are slow.
SHARES = {
    "random": 1000,
    "managed": 200,
    "credit": 200,
    "streams": 200,
    "applications": 100,
    "everything": 100,
    "archive": 100,
    "features": 100,
    "debits": 50,
    "edges": 50,
    "ties": 50,
    "trunks": 50,
    "slow-scripts": 30,
    "distant-credit": 30,
    "branch": 20,
    "episodes": 20,
    "sites": 5,
    "webhooks": 5,
    "full-disk": 5,
    "neighbours": 4,
    "backlog": 4,
    "logs": 4,
    "keepers": 3,
}

# Stages that are more than the units of that name.
ALIASES = {
    "phones": ["phones", "calls", "smoke"],
    "interop": ["rabbitmq", "records", "numbering", "openapi", "phones/proxy_list", "phones/bots"],
}


class Load(Enum):
    """What a unit can share the machine with."""

    WAITS = auto()
    # It has so many calls that a switch without idle CPU time would shed some.
    HEAVY = auto()
    COMPUTES = auto()
    # It needs a release build and an idle machine, and runs only when it is named.
    MEASURES = auto()


@dataclass(frozen=True)
class Unit:
    """`command` is for a shell. The variables in it say which binaries must be built first."""

    name: str
    load: Load
    command: str
    # How many fresh seeds it gets in $SEEDS.
    seeds: int = 0
    # Its test file.
    file: Path | None = None
    # Patterns for the files that it reads, although neither its command nor its test names them.
    reads: tuple[str, ...] = ()

    def is_named(self, name: str) -> bool:
        if name == "all" or (name.startswith("tests/") and name in self.command.split()):
            return True
        patterns = ALIASES.get(name, [name.rstrip("/")])
        return any(fnmatchcase(f"{self.name}/", f"{pattern}/*") for pattern in patterns)


def previous_for(file: Path) -> str:
    return 'FIPPLE_PREVIOUS="$PREVIOUS" ' if "previous" in file.read_text().lower() else ""


def test_files() -> Iterator[Unit]:
    for file in sorted(Path("tests").glob("*/test_*.py")):
        name = f"{file.parent.name}/{file.stem.removeprefix('test_')}"
        # The unit `router` builds its package, and runs it.
        if name == "network/openwrt":
            continue
        text = file.read_text()
        load = Load.HEAVY if re.search(r"(?m)^pytestmark = .*\.heavy", text) else Load.WAITS
        yield Unit(name, load, f'{previous_for(file)}tests/run "$BINARY" {file}', file=file)
    for file in sorted(Path("tests/console").glob("*.test.mjs")):
        name = file.name.removesuffix(".test.mjs")
        command = f'bash tests/console/run "$BINARY" "$BINARY-sim" {name}'
        yield Unit(f"console/{name}", Load.WAITS, command, file=file)


def other_tests() -> Iterator[Unit]:
    ignored = f"{TASKS} ignored"
    real = f'tests/rig/with-switch "$BINARY" {ignored} real_switch real_freeswitch'
    yield Unit("test/real-switch", Load.WAITS, real, reads=RUST_TESTS)
    hundred = f"{ignored} a_hundred_switches"
    yield Unit("test/hundred-switches", Load.WAITS, hundred, reads=RUST_TESTS)
    restrictions = f"{ignored} each_restriction_holds"
    yield Unit("test/restrictions", Load.COMPUTES, restrictions, reads=RUST_TESTS)
    scripts = ("check", "check-services", "check-two-machines")
    checks = [f'{TASKS} debian deploy/debian/{script} "$BINARY"' for script in scripts]
    yield Unit("packages", Load.WAITS, " && ".join(checks))
    yield Unit("router", Load.WAITS, f"{TASKS} router", reads=RUST_TESTS)


def static_checks() -> Iterator[Unit]:
    for_routers = "-p fipple -p fipple-tests --bin fipple --bin takeover --no-default-features"
    for_routers += " --features fipple-tests/bench"
    clippy = f"cargo clippy {for_routers} --locked -- --deny warnings"
    yield Unit("clippy", Load.COMPUTES, clippy, reads=("*.rs",))
    rustdoc = "RUSTDOCFLAGS='--deny warnings' cargo doc --workspace --no-deps --locked"
    yield Unit("docs", Load.COMPUTES, rustdoc, reads=("*.rs",))


def simulator(name: str, arguments: str, seeds: int = 0) -> Unit:
    return Unit(f"simulator/{name}", Load.COMPUTES, f'"$SIMULATOR" {arguments}', seeds)


def sweeps(total: int) -> Iterator[Unit]:
    for file in sorted(SCENARIOS.glob("failed/*.toml")):
        seed = int(file.stem.rpartition("-")[2])
        arguments = f"sweep --scenario {file} --seeds {seed}..{seed + 1}"
        yield simulator(f"failed/{file.stem}", arguments)
    for name, share in SHARES.items():
        drawn = {"random": "", "managed": "--managed"}
        scenario = drawn.get(name, f"--scenario {SCENARIOS / name}.toml")
        count = math.ceil(total * share / sum(SHARES.values()))
        for first in range(0, count, SEEDS_PER_UNIT):
            last = min(first + SEEDS_PER_UNIT, count)
            arguments = f"sweep --jobs 1 --seeds $SEEDS {scenario} --save-failures {FAILURES}"
            yield simulator(f"{name}/{first + 1}-{last}", arguments, last - first)
    yield simulator("determinism", "check-determinism --seeds $SEEDS", 5)
    liveness = "liveness --members 3,10 --deaths 20 --soak-seeds $SEEDS --soak-minutes 10"
    yield simulator("liveness", liveness, 4)
    yield simulator("pair", "pair --seeds $SEEDS", 3000)


def planted_bugs() -> Iterator[Unit]:
    rows = [line.split() for line in Path(PLANTED_BUGS).read_text().splitlines()[1:]]
    for bug in dict.fromkeys(row[0] for row in rows):
        command = f'bash .ci/planted-bugs "$SIMULATOR" {bug}'
        scenarios = [f"{SCENARIOS / row[1]}.toml" for row in rows if row[0] == bug]
        yield Unit(f"planted/{bug}", Load.COMPUTES, command, reads=(PLANTED_BUGS, *scenarios))


def measurements() -> Iterator[Unit]:
    """docs/figures.md and the benches/ folders have the recorded figures."""
    both, bench = '"$RELEASE" "$RELEASE-sim"', "cargo bench --locked --package"
    idle = "deploy/cross/measure --settle 30 --seconds 30 --recorded deploy/cross/figures"
    commands = {
        "build": f"bash .ci/check-programs {both}",
        "release": f"{TASKS} release",
        "idle": f"{idle} {both}",
        "bench/protocol": f"{bench} fipple-protocol",
        "bench/documents": f"{bench} fipple-crdt -- writes catching-up",
        "bench/rates": f"{bench} fipple-rates --features import",
        "bench/flood": f"{TASKS} ignored no_member_is_lost_in_a_flood",
        "bench/simulator": '"$RELEASE-sim" bench',
    }
    for file in sorted(Path("tests").glob("*/benchmark_*.py")):
        name = f"bench/{file.parent.name}/{file.stem.removeprefix('benchmark_')}"
        commands[name] = f'{previous_for(file)}tests/run "$RELEASE" {file} --capture no'
    for name, command in commands.items():
        yield Unit(name, Load.MEASURES, command, reads=RUST_TESTS)


def all_units(seeds: int) -> list[Unit]:
    kinds = test_files(), other_tests(), sweeps(seeds), planted_bugs(), static_checks()
    return [unit for kind in (*kinds, measurements()) for unit in kind]
