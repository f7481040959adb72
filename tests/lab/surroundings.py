"""What a neuwerkd stands on, made worse: a disk of its own that can be full or slow, a wall clock that can be wrong.

The clock is not faketime's: version 0.9.10 lets abseil's waits, and so gRPC's timers, last as long as the clock jumped.
"""
import contextlib
import os
import shutil
import struct
import subprocess
from pathlib import Path

from lab.appliance import SCRATCH
from lab.hosts import Host


class Disk:
    """A filesystem in a file."""

    def __init__(self, name, mib):
        self._image, self.path = SCRATCH / f"{name}.image", SCRATCH / f"{name}.disk"
        self._filler = self.path / "filler"
        SCRATCH.mkdir(parents=True, exist_ok=True)
        self.path.mkdir(exist_ok=True)
        subprocess.run(["umount", "-q", self.path])  # of a killed run
        with open(self._image, "wb") as file:
            file.truncate(mib << 20)
        subprocess.run(["mkfs.ext4", "-q", "-m", "0", self._image], check=True)
        subprocess.run(["mount", "-o", "loop", self._image, self.path], check=True)

    def fill(self, but_for=0):
        """To the last block, but for so many bytes."""
        with open(self._filler, "ab", buffering=0) as file:
            with contextlib.suppress(OSError):
                os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(self.path).free - (1 << 20))
                while True:
                    file.write(bytes(4096))
            file.truncate(max(0, file.tell() - but_for))

    def make_room(self):
        self._filler.unlink(missing_ok=True)

    def close(self):
        subprocess.run(["umount", self.path], check=True)
        self._image.unlink()
        self.path.rmdir()


class Surroundings(Host):
    """A host whose neuwerkd sees the clock and waits for the disk as the test says, from one moment to the next."""

    def __init__(self, namespace):
        super().__init__(namespace)
        SCRATCH.mkdir(parents=True, exist_ok=True)
        self._library, self._file = SCRATCH / "surroundings.so", SCRATCH / f"{namespace}.surroundings"
        source = Path(__file__).with_name("surroundings.c")
        if not self._library.exists() or self._library.stat().st_mtime < source.stat().st_mtime:
            subprocess.run(["gcc", "-O1", "-shared", "-fPIC", "-o", self._library, source, "-ldl"], check=True)
        self._file.write_bytes(bytes(16))

    def command(self, *words):
        is_daemon = Path(words[0]).name == "neuwerkd"
        environment = ["env", f"LD_PRELOAD={self._library}", f"NW_SURROUNDINGS={self._file}"] if is_daemon else []
        return super().command(*environment, *words)

    def _set(self, offset, value):
        with open(self._file, "r+b") as file:
            file.seek(offset)
            file.write(struct.pack("q", value))

    def turn_clock(self, offset_s):
        self._set(0, offset_s)

    def slow_disk(self, delay_ms):
        self._set(8, delay_ms)
