#!/usr/bin/env python3
"""Puts GRUB where a BIOS finds it, as grub-install does for a device: bios_loader.py DISK BOOT_IMG CORE_IMG SECTOR."""
import struct
import sys
from pathlib import Path

SECTOR_BYTES = 512
BOOT_CODE_BYTES = 440  # the partition table follows
# Offsets of GRUB's include/grub/i386/pc/boot.h.
CORE_SECTOR_AT, DRIVE_CHECK_AT = 0x5C, 0x66
BLOCK_LIST_AT = SECTOR_BYTES - 12  # in the core's first sector: the position of the rest; its length is already set


def install(disk: Path, boot: bytearray, core: bytearray, sector: int) -> None:
    struct.pack_into("<Q", boot, CORE_SECTOR_AT, sector)
    boot[DRIVE_CHECK_AT:DRIVE_CHECK_AT + 2] = b"\x90\x90"  # a hard disk, whatever the BIOS says
    struct.pack_into("<Q", core, BLOCK_LIST_AT, sector + 1)
    with disk.open("r+b") as file:
        file.write(boot[:BOOT_CODE_BYTES])
        file.seek(sector * SECTOR_BYTES)
        file.write(core)


if __name__ == "__main__":
    install(Path(sys.argv[1]), bytearray(Path(sys.argv[2]).read_bytes()), bytearray(Path(sys.argv[3]).read_bytes()),
            int(sys.argv[4]))
