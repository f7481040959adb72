"""Stops a process for a test. On a busy machine, its other threads run on until the one that got SIGSTOP has had a turn."""
import contextlib
import ctypes
import os
import signal
from pathlib import Path

from lab.appliance import eventually

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_FOR_THREADS = 17, 0x4206, 0x4207, 0x40000000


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


@contextlib.contextmanager
def suspended_thread(pid, name):
    """Stops one thread, as if it got no core. The other threads of the process run on."""
    def trace(request):
        if ctypes.CDLL(None, use_errno=True).ptrace(request, thread, None, None) != 0:
            raise OSError(ctypes.get_errno(), "ptrace")

    [thread] = [int(path.parent.name) for path in Path(f"/proc/{pid}/task").glob("*/comm") if path.read_text().strip() == name]
    trace(PTRACE_SEIZE)
    trace(PTRACE_INTERRUPT)
    os.waitpid(thread, WAIT_FOR_THREADS)
    try:
        yield
    finally:
        trace(PTRACE_DETACH)
