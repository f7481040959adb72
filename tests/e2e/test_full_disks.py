"""Tests a disk with only a few free blocks, each smaller than a memory page. The store opens, or an error gives the reason."""
import subprocess
import unittest

from lab.appliance import BINARIES, main, measured
from lab.surroundings import Disk

KIB = 1 << 10
FREE_KIB = [*range(0, 64, 2), *range(64, 512, 16)]


class FullDisks(unittest.TestCase):
    def test_no_amount_of_free_space_ends_the_process(self) -> None:
        disk = Disk("nw-e2e-full", 16)
        self.addCleanup(disk.close)
        store = disk.path / "store"
        writer = [BINARIES / "powerloss_writer", store]
        ends = set()
        for free_kib in FREE_KIB:
            for is_new in (True, False):
                disk.make_room()
                if is_new:
                    subprocess.run(["rm", "-rf", store], check=True)
                    store.mkdir()
                disk.fill(but_for=free_kib * KIB)
                done = subprocess.run(writer, capture_output=True, text=True, timeout=30)
                ends.add(done.returncode)
                self.assertGreater(done.returncode, 0, f"{free_kib} KiB free: {done.stderr}")
        measured(f"{2 * len(FREE_KIB)} openings on a full disk, exit codes {ends}")


if __name__ == "__main__":
    main()
