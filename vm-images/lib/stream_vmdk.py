"""Writes a raw disk as a stream-optimized VMDK, following VMware's "Virtual Disk Format 5.0".

qemu-img ends this format without a footer. VMware's importers then compute another checksum than the one in the manifest of
an OVA, and reject it. qemu-img also writes a random content id.
"""
import struct
import zlib
from pathlib import Path
from typing import BinaryIO

SECTOR_BYTES = 512
GRAIN_SECTORS = 128
TABLE_ENTRIES = 512
FLAGS = 0x30001  # newline detection, compressed grains, markers
DIRECTORY_AT_END = 2**64 - 1
END_OF_STREAM, GRAIN_TABLE, GRAIN_DIRECTORY, FOOTER = range(4)
HEADS, SECTORS_PER_TRACK = 255, 63


def header(sectors: int, directory_sector: int) -> bytes:
    """The descriptor fills the rest of the first grain."""
    return struct.pack("<4sIIQQQQIQQQB4sH", b"KDMV", 3, FLAGS, sectors, GRAIN_SECTORS, 1, GRAIN_SECTORS - 1, TABLE_ENTRIES,
                       0, directory_sector, GRAIN_SECTORS, 0, b"\n \r\n", 1)


def descriptor(name: str, sectors: int, content_id: int) -> bytes:
    return f"""# Disk DescriptorFile
version=1
CID={content_id:08x}
parentCID=ffffffff
createType="streamOptimized"

# Extent description
RW {sectors} SPARSE "{name}"

# The Disk Data Base
#DDB

ddb.adapterType = "lsilogic"
ddb.geometry.cylinders = "{sectors // (HEADS * SECTORS_PER_TRACK)}"
ddb.geometry.heads = "{HEADS}"
ddb.geometry.sectors = "{SECTORS_PER_TRACK}"
ddb.toolsVersion = "2147483647"
ddb.virtualHWVersion = "4"
""".encode().ljust((GRAIN_SECTORS - 1) * SECTOR_BYTES, b"\0")


def append(out: BinaryIO, data: bytes) -> int:
    """Pads `data` to whole sectors, and returns the number of its first sector."""
    sector = out.tell() // SECTOR_BYTES
    out.write(data + bytes(-len(data) % SECTOR_BYTES))
    return sector


def append_metadata(out: BinaryIO, kind: int, data: bytes) -> int:
    append(out, struct.pack("<QII", -(-len(data) // SECTOR_BYTES), 0, kind))
    return append(out, data)


def append_grains(out: BinaryIO, raw: BinaryIO) -> int:
    """Writes the grains of one table and then the table. Returns the table's sector, or 0 if all grains are empty."""
    table = [0] * TABLE_ENTRIES
    for index in range(TABLE_ENTRIES):
        sector = raw.tell() // SECTOR_BYTES
        grain = raw.read(GRAIN_SECTORS * SECTOR_BYTES)
        if grain != bytes(len(grain)):
            packed = zlib.compress(grain)
            table[index] = append(out, struct.pack("<QI", sector, len(packed)) + packed)
    return append_metadata(out, GRAIN_TABLE, struct.pack(f"<{TABLE_ENTRIES}I", *table)) if any(table) else 0


def write_vmdk(raw_path: Path, path: Path, content_id: int) -> None:
    sectors = raw_path.stat().st_size // SECTOR_BYTES
    with raw_path.open("rb") as raw, path.open("wb") as out:
        append(out, header(sectors, DIRECTORY_AT_END))
        append(out, descriptor(path.name, sectors, content_id))
        tables = [append_grains(out, raw) for _ in range(0, sectors, GRAIN_SECTORS * TABLE_ENTRIES)]
        directory = append_metadata(out, GRAIN_DIRECTORY, struct.pack(f"<{len(tables)}I", *tables))
        append_metadata(out, FOOTER, header(sectors, directory))
        append_metadata(out, END_OF_STREAM, b"")
