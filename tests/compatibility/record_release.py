"""Writes all fixtures of a release: the names that this tree offers, and the data that its programs store.

    NW_BIN_DIR=<programs built from this tree> PYTHONPATH=tests python3 -B tests/compatibility/record_release.py tests/compatibility/<commit>

It needs root for network namespaces and BPF. The folder must not exist: released fixtures are never written again.
"""
import ctypes
import os
import shutil
import signal
import socket
import sys
import tempfile
from pathlib import Path

import offered
from lab import (
    released_commands,
    released_configs,
    released_data,
    released_fabric,
    released_fleet,
    released_gateway,
    released_leaderless,
    released_pair,
    released_runtime,
)

CLONE_NEWUTS = 0x04000000
RECORDERS = (offered, released_commands, released_configs, released_data, released_fabric, released_fleet, released_gateway,
             released_leaderless, released_pair, released_runtime)


def hide_host_name() -> None:
    """Gives this process and its children a neutral host name, which the programs write into their records."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWUTS):
        raise OSError(ctypes.get_errno(), "unshare")
    socket.sethostname("released")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    folder = Path(sys.argv[1])
    if folder.exists():
        sys.exit(f"{folder} exists: released fixtures are never written again")
    if os.geteuid():
        sys.exit("needs root: network namespaces, BPF")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    hide_host_name()
    with tempfile.TemporaryDirectory() as scratch:  # a failure leaves no partial folder
        unfinished = Path(scratch) / folder.name
        unfinished.mkdir()
        for part in RECORDERS:
            part.write(unfinished)
        shutil.move(unfinished, folder)


if __name__ == "__main__":
    main()
