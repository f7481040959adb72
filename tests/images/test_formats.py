"""Checks the forms of the image and its drivers without booting it; test_platforms.py boots each form."""
import hashlib
import re
import struct
import subprocess
import tarfile
import textwrap
import unittest
from pathlib import Path
from xml.etree import ElementTree

import built
from image_vm import EXAMPLES, QEMU_FORMATS
from lab.appliance import BINARIES, main
from lab.guest_site import scratch

OVF = "{http://schemas.dmtf.org/ovf/envelope/1}"
MIB = 1 << 20
DISK_DRIVERS = {"ahci", "ata_piix", "sym53c8xx", "mptspi", "mptsas", "megaraid_sas", "vmw_pvscsi", "hv_storvsc", "pci-hyperv",
                "nvme", "virtio_blk", "virtio_scsi", "xen-blkfront", "sd_mod"}
OTHER_MODULES = {"virtio_net", "e1000", "e1000e", "vmxnet3", "hv_netvsc", "mana", "mlx5_core", "ena", "ixgbevf", "gve",
                 "sr_mod", "isofs", "udf",  # seeds; Azure's is UDF
                 "cls_bpf", "sch_ingress"}  # generic mode


def modules_in(listing: str) -> set[str]:
    return set(re.findall(r"([\w-]+)\.ko\b", listing))


class Formats(unittest.TestCase):
    def setUp(self) -> None:
        self.raw, self.folder = built.appliance_image("raw"), self.enterContext(scratch())

    def test_every_form_has_the_content_and_size_of_the_raw_disk(self) -> None:
        for suffix in (".qcow2", ".vmdk", ".vhd"):
            with self.subTest(suffix):
                said = built.run("qemu-img", "compare", "-f", "raw", "-F", QEMU_FORMATS[suffix], self.raw, self.raw.with_suffix(suffix))
                self.assertEqual(said, "Images are identical.\n")

    def test_the_vhd_is_fixed_and_of_whole_mebibytes_as_azure_requires(self) -> None:
        with self.raw.with_suffix(".vhd").open("rb") as vhd:
            size = vhd.seek(-512, 2)
            footer = vhd.read()
        current_size, kind, checksum = struct.unpack_from(">Q4xII", footer, 48)
        self.assertEqual((footer[:8], current_size, size % MIB, kind), (b"conectix", size, 0, 2))
        self.assertEqual(checksum, ~sum(footer[:64] + footer[68:]) & 0xFFFFFFFF)

    def test_a_reader_of_the_vmdk_stream_reaches_its_end_marker_at_the_end_of_the_file(self) -> None:
        """VMware's importers hash only the bytes up to that marker."""
        path, kinds = self.raw.with_suffix(".vmdk"), []
        with path.open("rb") as vmdk:
            vmdk.seek(struct.unpack_from("<Q", vmdk.read(512), 64)[0] * 512)
            while kinds[-1:] != [0]:
                sectors, grain_bytes, kind = struct.unpack_from("<QII", vmdk.read(512))
                vmdk.seek(512 * ((12 + grain_bytes - 1) // 512 if grain_bytes else sectors), 1)
                kinds += [] if grain_bytes else [kind]
            self.assertEqual((kinds[-4:], vmdk.tell()), ([1, 2, 3, 0], path.stat().st_size))

    def test_the_ova_starts_with_its_descriptor_and_matches_its_manifest(self) -> None:
        with self.raw.with_suffix(".ova").open("rb") as ova:
            self.assertEqual(ova.read(265)[257:], b"ustar\x0000")
        with tarfile.open(self.raw.with_suffix(".ova")) as ova:
            files = {member.name: ova.extractfile(member).read() for member in ova}
        self.assertEqual([Path(name).suffix for name in files], [".ovf", ".mf", ".vmdk"])
        descriptor, manifest, disk = files
        self.assertEqual(files[manifest].decode().splitlines(),
                         [f"SHA256({name})= {hashlib.sha256(files[name]).hexdigest()}" for name in (descriptor, disk)])
        envelope = ElementTree.fromstring(files[descriptor])
        reference = envelope.find(f".//{OVF}File")
        self.assertEqual((reference.get(f"{OVF}href"), int(reference.get(f"{OVF}size"))), (disk, len(files[disk])))
        self.assertEqual(int(envelope.find(f".//{OVF}Disk").get(f"{OVF}capacity")), self.raw.stat().st_size)

    def test_the_kernel_has_the_drivers_of_every_platform(self) -> None:
        packages = self.raw.with_suffix(".packages").read_text()
        [version] = re.findall(r"(?m)^linux-image-(\d+\.\d+\.\d\S*)", packages)
        modules = built.read_from_image(f"/usr/lib/modules/{version}/modules.dep", self.folder / "modules")
        self.assertEqual(OTHER_MODULES - modules_in(modules.read_text()), set())
        self.assertGreaterEqual(tuple(map(int, version.split(".")[:2])), (6, 4), "gve has XDP from Linux 6.4")
        initramfs = built.read_from_image("/initrd.img", self.folder / "initramfs")
        listing = subprocess.run(["bash", "-o", "pipefail", "-c", 'zstd -dc "$0" | cpio -t', initramfs],
                                 capture_output=True, text=True, check=True).stdout
        self.assertEqual(DISK_DRIVERS - modules_in(listing), set())


class Examples(unittest.TestCase):
    def test_the_files_of_every_example_pass_config_check(self) -> None:
        for example in EXAMPLES.glob("*/user-data"):
            with self.subTest(example.parent.name), scratch() as folder:
                for name, content in re.findall(r"path: /etc/neuwerk/(\S+)\n +content: \|\n((?: {6}.*\n)+)", example.read_text()):
                    (folder / name).write_text(textwrap.dedent(content).replace("/etc/neuwerk", str(folder)))
                self.assertIn(": valid", built.run("unshare", "--net", BINARIES / "neuwerkd", "--config", folder / "config.yaml",
                                                   "config", "check"))


if __name__ == "__main__":
    main()
