"""Puts the shards in the order in which CI runs them, and records when each one last ran on this machine."""
import contextlib
import itertools
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from .machine import CACHE
from .shards import Stage

OVERDUE_MINUTES = 40  # at the start of a rotation, for the shards that ran least recently: at least a tenth of all shards
TURN_MINUTES = 20  # A shard that has had this long counts as run, also if it was cut off.
HISTORY = CACHE / "shards"  # The modification time of each empty file is that shard's last run.


def last_runs() -> dict[str, float]:
    return {path.name: path.stat().st_mtime for path in HISTORY.glob("*")}


def record_run(shard: Stage) -> None:
    with contextlib.suppress(OSError):  # Without a history, the commit count decides.
        HISTORY.mkdir(parents=True, exist_ok=True)
        (HISTORY / shard.name).touch()


def start_minutes(shards: Sequence[Stage]) -> list[int]:
    return list(itertools.accumulate((shard.minutes for shard in shards[:-1]), initial=0))


def turn_starts(shards: Sequence[Stage]) -> list[int]:
    """Divides the shards into turns that fit into OVERDUE_MINUTES, and returns the first position of each."""
    starts, minutes = [0], 0
    for position, shard in enumerate(shards):
        minutes += shard.minutes
        if minutes > OVERDUE_MINUTES:
            starts.append(position)
            minutes = shard.minutes
    return starts


def oldest_first(shards: Sequence[Stage], last_run: Mapping[str, float], turn: int) -> list[Stage]:
    """Among the shards that never ran, each turn starts where the previous one has ended."""
    starts = turn_starts(shards)
    first = starts[turn % len(starts)]
    return sorted([*shards[first:], *shards[:first]], key=lambda shard: last_run.get(shard.name, 0))


def ci_order(shards: Sequence[Stage], changed: Collection[Path], last_run: Mapping[str, float], turn: int) -> list[Stage]:
    """The overdue shards come first, then those whose paths changed, then the others. Each part begins with its oldest run."""
    by_age = oldest_first(shards, last_run, turn)
    overdue_count = sum(start < OVERDUE_MINUTES for start in start_minutes(by_age))
    return by_age[:overdue_count] + sorted(
        by_age[overdue_count:], key=lambda shard: not any(str(path).startswith(tuple(shard.paths)) for path in changed))
