"""Finds out which kinds of test this machine cannot run, and why."""
import os
import shutil
import subprocess
from pathlib import Path

from .commands import ROOT

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "neuwerk"
KERNELS = CACHE / "kernels"


def obstacle_to_live_tests() -> str:
    if os.geteuid():
        return "needs root for network namespaces and BPF"
    probe = subprocess.run(["tests/isolated", "bash", "-c", ". scripts/lib/privileges.sh; nw_missing_privileges"],
                           cwd=ROOT, capture_output=True, text=True, check=False)
    if probe.returncode:
        return f"needs mount and PID namespaces ({probe.stderr.strip().partition(os.linesep)[0]})"
    return f"needs {'; '.join(probe.stdout.splitlines())}" if probe.stdout else ""


def obstacle_to_qemu() -> str:
    if not shutil.which("qemu-system-x86_64"):
        return "needs qemu-system-x86_64"
    if not (KERNELS / "stock").is_dir():
        return "needs the guest kernel, which scripts/install-deps could not fetch"
    return "" if os.access("/dev/net/tun", os.W_OK) else "needs /dev/net/tun"


def obstacles() -> dict[str, str]:
    """The reason why tests cannot run, by their ctest label."""
    live = obstacle_to_live_tests()
    qemu = live or obstacle_to_qemu()
    return {label: reason for label, reason in {"live": live, "qemu": qemu, "images": qemu}.items() if reason}
