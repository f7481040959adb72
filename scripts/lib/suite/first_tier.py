"""Runs every functional test once, from the preset dev."""
import os

from .commands import CORES
from .runner import Batch, Program, Runner

# Tests also wait, so more of them run than there are cores.
OFFLINE_JOBS, LIVE_JOBS = CORES + 1, min(2 * CORES + 1, 12)
TIMING_NICENESS = -10  # Tests that assert on wall-clock time get the CPU before the offline tests beside them.


def install(runner: Runner) -> None:
    runner.install("offline" if os.geteuid() else "test")


def offline_batch(programs: list[Program]) -> Batch:
    return Batch("unit", "dev", [each for each in programs if not each.labels & {"live", "images"}], OFFLINE_JOBS)


def live_batches(runner: Runner, programs: list[Program]) -> tuple[Batch, Batch]:
    """The tests with the label `timing`, and the others."""
    runnable = runner.runnable([each for each in programs if "live" in each.labels])
    return (Batch("timing", "dev", [each for each in runnable if "timing" in each.labels], 1, TIMING_NICENESS),
            Batch("live", "dev", [each for each in runnable if "timing" not in each.labels], LIVE_JOBS))


def unit(runner: Runner) -> None:
    runner.install("offline")
    runner.build("dev")
    runner.test(offline_batch(runner.programs("dev")))


def live(runner: Runner) -> None:
    install(runner)
    for batch in live_batches(runner, runner.programs("dev")):
        if batch.programs:
            runner.build("dev", "live_programs")
            runner.test(batch)


def functional(runner: Runner) -> None:
    install(runner)
    runner.build("dev")
    programs = runner.programs("dev")
    timing, others = live_batches(runner, programs)
    with runner.testing(timing), runner.testing(offline_batch(programs)):
        runner.check("scripts/tidy", "--changed")
    runner.test(others)
