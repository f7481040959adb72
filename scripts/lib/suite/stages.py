"""Turns the words of the command line into stages, and runs them until a deadline."""
import contextlib
import time
from collections.abc import Iterator, Sequence

import changes

from . import first_tier, rotation
from .actions import Soak
from .commands import ROOT, DeadlineReached
from .report import clock
from .runner import Runner, StageFailed
from .shards import ENDURANCE, PARTS, SHARDS, SYSTEM_PARTS, TERRAFORM, TIDY, Stage

FIRST_TIER = Stage("functional", first_tier.functional, 25)
STAGES = [FIRST_TIER, Stage("unit", first_tier.unit, 6), Stage("live", first_tier.live, 27), SYSTEM_PARTS, TIDY, TERRAFORM, *SHARDS, *PARTS, *ENDURANCE]


def selected_by(word: str) -> list[Stage]:
    """`asan` selects asan-unit and asan-live. An unknown word selects nothing."""
    if word == "full":
        return [overlapped("full", [TIDY, TERRAFORM, *SHARDS, *ENDURANCE])]
    if word == "rotation":
        return rotation.ci_order(SHARDS, changes.recent(ROOT), rotation.last_runs(), changes.commit_count(ROOT))
    return [stage for stage in STAGES if stage.name == word] or [stage for stage in STAGES if stage.name.startswith(f"{word}-")]


def outcome_of(runner: Runner, stage: Stage) -> str:
    seconds_left = runner.commands.seconds_left()
    if seconds_left is not None and seconds_left < stage.minutes * 60:
        return f"not started: it takes {stage.minutes} minutes"
    print(f"\n== {stage.name}")
    failed_before, outcome = runner.report.failed, "ok"
    try:
        stage.action(runner)
    except StageFailed as failure:
        runner.report.fail(f"{stage.name}: {failure}")
    except DeadlineReached:
        outcome = "cut off at the deadline"
    if runner.report.failed != failed_before:
        return "FAILED"
    # A shard that was cut off stays overdue, unless it had a whole turn: it would otherwise block the others for good.
    if stage in SHARDS and (outcome == "ok" or (seconds_left or 0) >= rotation.TURN_MINUTES * 60):
        rotation.record_run(stage)
    return outcome


def run(runner: Runner, stages: Sequence[Stage]) -> None:
    for stage in stages:
        start = time.monotonic()
        outcome = outcome_of(runner, stage)
        runner.report.stages.append(f"{stage.name:20} {clock(time.monotonic() - start):>8}  {outcome}")
        print("==", runner.report.stages[-1])


@contextlib.contextmanager
def in_background(runner: Runner, stage: Stage) -> Iterator[None]:
    """The stage's line in the summary gives the time for which the run waited for it after the `with` block."""
    assert isinstance(stage.action, Soak)
    with contextlib.ExitStack() as running:
        running.enter_context(stage.action.running(runner))
        yield
        run(runner, [Stage(stage.name, lambda _: running.close(), 0)])


def overlapped(name: str, stages: Sequence[Stage]) -> Stage:
    """Returns one stage in which the idle stages run beside the others."""
    idle, busy = [stage for stage in stages if stage.is_idle], [stage for stage in stages if not stage.is_idle]

    def action(runner: Runner) -> None:
        with contextlib.ExitStack() as background:
            for stage in idle:
                background.enter_context(in_background(runner, stage))
            run(runner, busy)
    return Stage(name, action, sum(stage.minutes for stage in busy))
