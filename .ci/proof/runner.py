"""Runs units side by side, until they are done or the time is up."""

import contextlib
import fcntl
import os
import secrets
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from typing import IO

from results import Result, Results, current_commit
from selection import Selection
from units import Load, Unit

# For a test to stop its switches and remove its namespaces.
CLEANUP_SECONDS = 15

# A unit that takes longer hangs. The slowest one, a benchmark, takes an hour.
UNIT_SECONDS_MAX = 2 * 3600

POLL_SECONDS = 0.2

# Linux can share CPU time by session first, and then `nice` alone yields to no other unit.
IN_SPARE_TIME = ["sh", "-c", 'echo 19 2>&- >/proc/self/autogroup; exec nice -n 19 "$@"', "sh"]


def end_group(process: subprocess.Popen[bytes]) -> None:
    until = time.monotonic() + CLEANUP_SECONDS
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGTERM)
        while time.monotonic() < until:
            process.poll()
            os.killpg(process.pid, 0)
            time.sleep(POLL_SECONDS)
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


class Runner:
    def __init__(self, results: Results, selection: Selection, seconds: float) -> None:
        self.results = results
        self.selection = selection
        self.deadline = time.monotonic() + max(seconds - CLEANUP_SECONDS, seconds / 2)
        for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
            signal.signal(number, self.stop)

    def stop(self, *_: object) -> None:
        self.deadline = 0

    def seconds_left(self) -> float:
        return self.deadline - time.monotonic()

    def execute(self, command: list[str], log: IO[str] | None = None) -> bool | None:
        """Whether the command has succeeded; None if it was stopped."""
        limit = time.monotonic() + UNIT_SECONDS_MAX
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
        )
        while process.poll() is None and time.monotonic() < min(self.deadline, limit):
            time.sleep(POLL_SECONDS)
        status = process.poll()
        end_group(process)
        return None if status is None and self.seconds_left() <= 0 else status == 0

    def run(self, unit: Unit) -> None:
        with self.results.log(unit.name).open("a") as log:
            try:
                fcntl.lockf(log, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                print(f"another run has {unit.name}", flush=True)
                return
            last = self.results.get(unit.name)
            is_too_long = self.seconds_left() <= (last.seconds if last and last.has_passed else 0)
            if not is_too_long and self.results.state(unit.name) != "passed":
                self.attempt(unit, last, log)

    def attempt(self, unit: Unit, last: Result | None, log: IO[str]) -> None:
        # A failure must not go away by drawing other seeds.
        seed = last.first_seed if last and not last.has_passed else secrets.randbelow(10**9)
        script = unit.command.replace("$SEEDS", f"{seed}..{seed + unit.seeds}")
        commit = current_commit()
        began = time.monotonic()
        if last is None or last.has_passed:
            log.truncate(0)
        print(f"=== {time.ctime()}, {commit}: {os.path.expandvars(script)}", file=log, flush=True)
        print(f"started  {unit.name}", flush=True)
        nice = IN_SPARE_TIME if unit.load == Load.COMPUTES else []
        command = [*nice, "python3", ".ci/check-skips", "thorough", "bash", "-c", script]
        has_passed = self.execute(command, log)
        if has_passed is not None:
            seconds = round(time.monotonic() - began)
            digest = self.selection.digest(unit) if self.selection.is_current(unit) else ""
            self.results.put(unit.name, Result(has_passed, commit, seconds, seed, digest))
            print(self.results.line(unit.name), flush=True)

    def run_all(self, units: list[Unit], jobs: int) -> None:
        """Sweeps get the CPU time that tests leave. Heavy tests and benchmarks run last, alone."""
        with ThreadPoolExecutor(jobs) as tests, ThreadPoolExecutor(os.cpu_count()) as sweeps:
            pools = {Load.WAITS: tests, Load.COMPUTES: sweeps}
            for job in [pools[it.load].submit(self.run, it) for it in units if it.load in pools]:
                job.result()
        for unit in units:
            if unit.load not in pools:
                self.run(unit)
