"""Builds a preset and runs a selection of its test programs with ctest."""
import contextlib
import json
import os
import re
import subprocess
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple, TextIO

from .commands import BUILD, CORES, ROOT, STOP_TIMEOUT_S, Commands, DeadlineReached
from .report import Report

TEST_TIMEOUT_S, SOAK_TIMEOUT_S = 900, 7200
OUTPUT_KEPT_BYTES = 1_000_000  # of one program
STARTED_PROGRAM = re.compile(r" +Start +\d+: ")
FAILED_PROGRAM = re.compile(r"Test +#\d+: (\S+) \.+ *\*\*\*(?:Failed|Exception|Timeout)")


class StageFailed(Exception):
    """A step that the rest of the stage depends on has failed."""


class Program(NamedTuple):
    name: str
    labels: frozenset[str]


class Batch(NamedTuple):
    """One call of ctest. Its report is build/NAME.xml."""
    name: str
    preset: str
    programs: Sequence[Program]
    jobs: int = CORES
    niceness: int = 0
    environment: Mapping[str, str] = {}


@contextlib.contextmanager
def relayed(failed: list[str]) -> Iterator[TextIO]:
    """Yields a pipe for the output of ctest. A thread prints it, and adds the programs that fail to `failed`."""
    def relay(descriptor: int) -> None:
        with open(descriptor, errors="replace") as lines:
            for line in lines:
                failed.extend(FAILED_PROGRAM.findall(line))
                if not STARTED_PROGRAM.match(line):
                    print(line, end="")

    reading, writing = os.pipe()
    thread = threading.Thread(target=relay, args=(reading,), daemon=True)
    thread.start()
    try:
        with open(writing, "w") as output:
            yield output
    finally:
        thread.join(STOP_TIMEOUT_S)


class Runner:
    """`obstacles` returns the reasons why this machine cannot run tests, by label. It is called after the installation."""

    def __init__(self, commands: Commands, report: Report, obstacles: Callable[[], Mapping[str, str]]) -> None:
        self.commands, self.report, self.obstacles = commands, report, obstacles
        self._configured: set[str] = set()  # presets
        self._installed: set[str] = set()  # groups

    def require(self, step: str, *words: object) -> None:
        if not self.commands.run(*words):
            raise StageFailed(f"{step} failed")

    def install(self, group: str) -> None:
        if group in self._installed:
            return
        self.require(f"scripts/install-deps {group}", "scripts/install-deps", group)
        self._installed.add(group)
        self._configured.clear()  # The installation may have upgraded headers.

    def build(self, preset: str, *targets: str) -> None:
        self.require(f"the build of preset {preset}", "env", f"NW_IS_CONFIGURED={'1' * (preset in self._configured)}",
                      "bash", "-uo", "pipefail", "-c", '. scripts/lib/build.sh; nw_build "$@"', "build", preset, *targets)
        self._configured.add(preset)

    def check(self, *words: str) -> None:
        """Counts a command as one test."""
        self.report.check(" ".join(words), self.commands.run(*words))

    @contextlib.contextmanager
    def checking_when_idle(self, commands: Sequence[Sequence[str]]) -> Iterator[None]:
        """Runs the commands with the scheduling policy SCHED_IDLE during the `with` block, and then waits for them. Each is one test."""
        with contextlib.ExitStack() as running:
            children = [running.enter_context(self.commands.started(["timeout", SOAK_TIMEOUT_S, "chrt", "--idle", "0", *words]))
                        for words in commands]
            try:
                yield
                for child in children:
                    self.commands.succeeds(child)
            finally:  # A command that failed before the deadline counts.
                for words, child in zip(commands, children, strict=True):
                    if child.poll() is not None:
                        self.report.check(" ".join(words), child.returncode == 0)

    def programs(self, preset: str) -> list[Program]:
        self.build(preset, "build.ninja")
        listing = subprocess.run(["ctest", "--test-dir", BUILD / preset, "--show-only=json-v1"], cwd=ROOT,
                                 capture_output=True, text=True, check=True)
        return [Program(test["name"], frozenset(label for each in test.get("properties", [])
                                                if each["name"] == "LABELS" for label in each["value"]))
                for test in json.loads(listing.stdout)["tests"]]

    def named(self, preset: str, names: Sequence[str]) -> list[Program]:
        """Includes the cases that nw_variant_cases has split off."""
        known = {program.name: program for program in self.programs(preset)}
        if unknown := [name for name in names if name not in known]:
            raise StageFailed(f"preset {preset} has no test {', '.join(unknown)}")
        return self.runnable([known[each] for name in names for each in (name, f"{name}_variants") if each in known])

    def runnable(self, programs: Sequence[Program]) -> list[Program]:
        """Reports the other programs as skipped."""
        kept, obstacles = [], self.obstacles()
        for program in programs:
            if reason := next((obstacles[each] for each in sorted(program.labels) if each in obstacles), ""):
                self.report.skip_program(program.name, reason)
            else:
                kept.append(program)
        return kept

    def test(self, batch: Batch) -> None:
        with self.testing(batch):
            pass

    @contextlib.contextmanager
    def testing(self, batch: Batch) -> Iterator[None]:
        """Runs the batch in the background of the `with` block, and then waits for it."""
        if not batch.programs:
            yield
            return
        junit = BUILD / f"{batch.name}.xml"
        junit.unlink(missing_ok=True)
        is_long = "NW_SOAK" in {*os.environ, *batch.environment} or any("images" in each.labels for each in batch.programs)
        words = ["nice", "-n", batch.niceness, "ctest", "--test-dir", BUILD / batch.preset, "-j", batch.jobs,
                 "-R", f"^({'|'.join(program.name for program in batch.programs)})$",
                 "--timeout", SOAK_TIMEOUT_S if is_long else TEST_TIMEOUT_S, "--output-on-failure",
                 "--output-junit", junit, "--test-output-size-passed", OUTPUT_KEPT_BYTES,
                 "--test-output-size-failed", OUTPUT_KEPT_BYTES]
        failed: list[str] = []
        try:
            with relayed(failed) as output, self.commands.started(words, batch.environment, output) as ctest:
                yield
                has_passed = self.commands.succeeds(ctest)
        except DeadlineReached:
            for name in failed:
                self.report.fail(f"{batch.name}: {name} failed before the deadline")
            raise
        failed_before = self.report.failed
        if junit.exists():
            self.report.add_junit(junit)
        if not has_passed and self.report.failed == failed_before:
            self.report.fail(f"{batch.name}: ctest failed without naming a test")
