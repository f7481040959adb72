"""Starts the child processes of a test run, and ends them at a deadline or when the run is interrupted."""
import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import TextIO

ROOT = Path(__file__).resolve().parents[3]
BUILD = ROOT / "build"
CORES = len(os.sched_getaffinity(0))
STOP_TIMEOUT_S = 5  # from SIGTERM to SIGKILL

Child = subprocess.Popen[bytes]


class DeadlineReached(Exception):
    """The time for the run is over."""


def stop(child: Child) -> None:
    """Ends the child and whatever is left of its process group."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(child.pid, signal.SIGTERM)
        with contextlib.suppress(subprocess.TimeoutExpired):
            child.wait(STOP_TIMEOUT_S)
        os.killpg(child.pid, signal.SIGKILL)
    child.wait()


class Commands:
    """`deadline` is in seconds since the epoch."""

    def __init__(self, deadline: float | None = None) -> None:
        self.deadline = deadline

    def seconds_left(self) -> float | None:
        return None if self.deadline is None else max(0.0, self.deadline - time.time())

    @contextlib.contextmanager
    def started(self, words: Sequence[object], environment: Mapping[str, str] | None = None,
                output: TextIO | None = None) -> Iterator[Child]:
        """The child gets a process group, but no session: the scheduler would give a session its own share of the CPU."""
        child = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *map(str, words)], cwd=ROOT, process_group=0,
                                 env={**os.environ, **(environment or {})}, stdin=subprocess.DEVNULL, stdout=output,
                                 stderr=output)
        try:
            yield child
        finally:
            stop(child)

    def succeeds(self, child: Child) -> bool:
        try:
            return child.wait(self.seconds_left()) == 0
        except subprocess.TimeoutExpired:
            raise DeadlineReached from None

    def run(self, *words: object) -> bool:
        with self.started(words) as child:
            return self.succeeds(child)
