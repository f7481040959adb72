"""Turns the words of the command line into stages, and runs them until a deadline."""
import time
from collections.abc import Sequence

import changes

from . import first_tier
from .commands import ROOT, DeadlineReached
from .report import clock
from .runner import Runner, StageFailed
from .shards import SHARDS, TIDY, Stage, in_rotation

FIRST_TIER = Stage("functional", first_tier.functional, 12)
STAGES = [FIRST_TIER, Stage("unit", first_tier.unit, 4), Stage("live", first_tier.live, 10), TIDY, *SHARDS]


def selected_by(word: str) -> list[Stage]:
    """`asan` selects asan-unit and asan-live. An unknown word selects nothing."""
    if word == "full":
        return [TIDY, *SHARDS]
    if word == "rotation":
        return in_rotation(SHARDS, changes.recent(ROOT), changes.commit_count(ROOT))
    return [stage for stage in STAGES if word in (stage.name, stage.name.partition("-")[0])]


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
    return outcome if runner.report.failed == failed_before else "FAILED"


def run(runner: Runner, stages: Sequence[Stage]) -> None:
    for stage in stages:
        start = time.monotonic()
        outcome = outcome_of(runner, stage)
        runner.report.stages.append(f"{stage.name:18} {clock(time.monotonic() - start):>8}  {outcome}")
        print("==", runner.report.stages[-1])
