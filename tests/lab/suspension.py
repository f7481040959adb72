"""Stops a process for a test. On a busy machine, its other threads run on until the one that got SIGSTOP has had a turn."""
import contextlib
import os
import signal
from pathlib import Path

from lab.appliance import eventually


def thread_stats(pid):
    stats = []
    for path in Path(f"/proc/{pid}/task").glob("*/stat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
            stats.append(path.read_text())
    return stats


def are_stopped(stats):
    return {stat.rpartition(") ")[2][:1] for stat in stats} == {"T"}


def suspend(pid):
    """Returns when every thread has stopped."""
    os.kill(pid, signal.SIGSTOP)
    eventually(lambda: are_stopped(thread_stats(pid)), f"every thread of process {pid} has stopped")
