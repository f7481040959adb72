"""Runs the functional tests from the preset dev: a test of every feature in the first tier, and their slower variants in shards."""
import os

from .commands import CORES
from .runner import Batch, Program, Runner

SECOND_TIER = {"aws", "images", "run", "variant"}  # labels
# Tests also wait, so more of them run than there are cores.
OFFLINE_JOBS, LIVE_JOBS = CORES + 1, min(2 * CORES + 1, 12)
# Tests that depend on wall-clock time get the CPU before the offline tests beside them. Only root can arrange that.
TIMING_NICENESS = 0 if os.geteuid() else -10


def install(runner: Runner) -> None:
    runner.install("offline" if os.geteuid() else "test")


def batches(programs: list[Program]) -> tuple[Batch, Batch, Batch]:
    """The tests with the label `timing`, the other offline tests, and the other live tests."""
    others = [each for each in programs if "timing" not in each.labels]
    return (Batch("timing", "dev", [each for each in programs if "timing" in each.labels], 1, TIMING_NICENESS),
            Batch("unit", "dev", [each for each in others if "live" not in each.labels], OFFLINE_JOBS),
            Batch("live", "dev", [each for each in others if "live" in each.labels], LIVE_JOBS))


def split(batch: Batch, label: str, name: str) -> tuple[Batch, Batch]:
    """The programs with the label, as the batch `name`, and the others."""
    return (batch._replace(name=name, programs=[each for each in batch.programs if label in each.labels]),
            batch._replace(programs=[each for each in batch.programs if label not in each.labels]))


def unit(runner: Runner) -> None:
    runner.install("offline")
    runner.build("dev")
    timing, offline, _ = batches([each for each in runner.programs("dev") if not each.labels & {"live", *SECOND_TIER}])
    with runner.testing(timing):
        runner.test(offline)


def live(runner: Runner) -> None:
    install(runner)
    for batch in batches(runner.runnable([each for each in runner.programs("dev") if "live" in each.labels and not each.labels & SECOND_TIER])):
        if batch.programs:
            runner.build("dev", "live_programs")
            runner.test(batch)


def functional(runner: Runner) -> None:
    install(runner)
    runner.build("dev")
    timing, offline, others = batches(runner.runnable([each for each in runner.programs("dev") if not each.labels & SECOND_TIER]))
    live_timing, offline_timing = split(timing, "live", "live-timing")
    waiting, busy = split(others, "waits", "waiting")
    with runner.testing(live_timing), runner.testing(offline):
        runner.check("scripts/tidy", "--changed")
    with runner.testing(offline_timing), runner.testing(waiting._replace(jobs=1)):
        runner.test(busy)


def variants(runner: Runner, in_qemu: bool) -> None:
    install(runner)
    programs = [each for each in runner.programs("dev") if "variant" in each.labels and ("qemu" in each.labels) == in_qemu]
    runner.build("dev")
    for batch in batches(runner.runnable(programs)):
        runner.test(batch._replace(name=f"variants-{'qemu' if in_qemu else batch.name}"))
