"""Writes NAME.vmdk, NAME.vhd and NAME.ova next to NAME.raw: disk_formats.py NAME.raw UUID.

The output depends only on the raw disk, the UUID and SOURCE_DATE_EPOCH.
"""
import hashlib
import io
import os
import string
import struct
import subprocess
import sys
import tarfile
from pathlib import Path
from uuid import UUID

from stream_vmdk import write_vmdk

OVF_TEMPLATE = Path(__file__).with_name("appliance.ovf")
VHD_FOOTER_BYTES = 512
VHD_TIME_AT, VHD_CHECKSUM_AT, VHD_UUID_AT = 24, 64, 68
VHD_EPOCH_S = 946684800  # 1 January 2000


def write_vhd(raw: Path, path: Path, uuid: UUID, time_s: int) -> None:
    """Azure requires a fixed disk of whole MiB. Without force_size, qemu-img rounds the size to a disk geometry."""
    subprocess.run(["qemu-img", "convert", "-f", "raw", "-O", "vpc", "-o", "subformat=fixed,force_size=on", raw, path], check=True)
    with path.open("r+b") as file:
        file.seek(-VHD_FOOTER_BYTES, os.SEEK_END)
        footer = bytearray(file.read())
        struct.pack_into(">I", footer, VHD_TIME_AT, max(time_s - VHD_EPOCH_S, 0))
        struct.pack_into("16s", footer, VHD_UUID_AT, uuid.bytes)
        struct.pack_into(">I", footer, VHD_CHECKSUM_AT, 0)
        struct.pack_into(">I", footer, VHD_CHECKSUM_AT, ~sum(footer) & 0xFFFFFFFF)
        file.seek(-VHD_FOOTER_BYTES, os.SEEK_END)
        file.write(footer)


def write_ova(vmdk: Path, path: Path, capacity_bytes: int, time_s: int) -> None:
    """The OVF standard requires a USTAR archive that starts with the descriptor."""
    disk = vmdk.read_bytes()
    ovf = string.Template(OVF_TEMPLATE.read_text()).substitute(
        name=path.stem, disk=vmdk.name, disk_bytes=len(disk), capacity_bytes=capacity_bytes).encode()
    ovf_name = path.with_suffix(".ovf").name
    manifest = "".join(f"SHA256({name})= {hashlib.sha256(data).hexdigest()}\n" for name, data in ((ovf_name, ovf), (vmdk.name, disk)))
    with tarfile.open(path, "w", format=tarfile.USTAR_FORMAT) as archive:
        for name, data in ((ovf_name, ovf), (path.with_suffix(".mf").name, manifest.encode()), (vmdk.name, disk)):
            member = tarfile.TarInfo(name)
            member.size, member.mtime = len(data), time_s
            archive.addfile(member, io.BytesIO(data))


def write_all(raw: Path, uuid: UUID, time_s: int) -> None:
    write_vhd(raw, raw.with_suffix(".vhd"), uuid, time_s)
    write_vmdk(raw, raw.with_suffix(".vmdk"), uuid.time_low)
    write_ova(raw.with_suffix(".vmdk"), raw.with_suffix(".ova"), raw.stat().st_size, time_s)


if __name__ == "__main__":
    write_all(Path(sys.argv[1]), UUID(sys.argv[2]), int(os.environ["SOURCE_DATE_EPOCH"]))
