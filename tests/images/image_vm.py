"""Boots a disk image with a cloud-init seed, and controls the machine over SSH as its administrator would."""
import base64
import json
import re
import shlex
import subprocess
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from built import run
from lab.appliance import ROOT, eventually
from lab.hosts import Host
from lab.machine import Answer, in_terminal
from lab.qemu import Qemu, Tap

EXAMPLES = ROOT / "vm-images" / "examples"
UEFI = "/usr/share/OVMF/OVMF_CODE.fd"
PATIENCE_S = 900  # several emulated machines share two cores
TWO_CARDS = """version: 2
ethernets:
  eth0: {addresses: [203.0.113.1/24], routes: [{to: 0.0.0.0/0, via: 203.0.113.10}]}
  eth1: {addresses: [10.0.0.1/24]}
"""
READY = r"Neuwerk .*: ready"
QEMU_FORMATS = {".qcow2": "qcow2", ".raw": "raw", ".vmdk": "vmdk", ".vhd": "vpc"}


@dataclass(frozen=True)
class Hardware:
    """The QEMU devices that carry the drives `disk` and `seed`, and further options."""
    devices: Sequence[str] = ("virtio-blk-pci,drive=disk", "virtio-blk-pci,drive=seed")
    options: Sequence[object] = ()


VIRTIO_BIOS = Hardware()
VIRTIO_UEFI = Hardware(options=("-drive", f"if=pflash,format=raw,readonly=on,file={UEFI}"))


def in_base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Seed:
    """What cloud-init is given. The administrator's key comes with the meta-data, so that user-data stays as it is."""

    def __init__(self, folder: Path):
        folder.mkdir(parents=True)
        self.folder, self.key, self.disk = folder, folder / "key", folder / "seed.iso"
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.key)
        self.public_key = self.key.with_suffix(".pub").read_text().strip()

    def _write(self, label: str, files: dict[str, str]) -> Seed:
        for name, content in files.items():
            path = self.folder / "seed" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(content)
        run("genisoimage", "-quiet", "-volid", label, "-joliet", "-rock", "-output", self.disk, self.folder / "seed")
        return self

    def no_cloud(self, user_data: str, network_config: str, vendor_data: str = "") -> Seed:
        meta = {"instance-id": self.folder.name, "local-hostname": self.folder.name, "public-keys": [self.public_key]}
        return self._write("cidata", {"user-data": user_data, "network-config": network_config, "meta-data": json.dumps(meta),
                                      **({"vendor-data": vendor_data} if vendor_data else {})})

    def config_drive(self, user_data: str, network_data: object) -> Seed:
        meta = {"uuid": self.folder.name, "hostname": self.folder.name, "public_keys": {"key": self.public_key}}
        return self._write("config-2", {"openstack/latest/user_data": user_data,
                                        "openstack/latest/meta_data.json": json.dumps(meta),
                                        "openstack/latest/network_data.json": json.dumps(network_data)})

    def ovf_environment(self, properties: dict[str, str]) -> Seed:
        """The ISO transport of the OVF standard."""
        space = "http://schemas.dmtf.org/ovf/environment/1"
        lines = "".join(f'<Property oe:key="{key}" oe:value="{value}"/>' for key, value in properties.items())
        return self._write("OVF ENV", {"ovf-env.xml": f'<Environment xmlns="{space}" xmlns:oe="{space}" oe:id="">'
                                                      f"<PropertySection>{lines}</PropertySection></Environment>"})


class ImageVm:
    """The administrator connects from `host` to `address`. A Reader can use it in place of a Machine."""

    def __init__(self, image: Path, seed: Seed, number: int, cards: Sequence[Tap], host: Host, address: str,
                 hardware: Hardware = VIRTIO_BIOS):
        self.folder, self.address = seed.folder, address
        self._seed, self._number, self._cards, self._host = seed, number, cards, host
        self._hardware = hardware
        run("qemu-img", "create", "-f", "qcow2", "-F", QEMU_FORMATS[image.suffix], "-b", image, self.folder / "disk.qcow2", "4G")
        self.switch_on()

    def switch_on(self) -> None:
        self.began = time.monotonic()
        words = ["-smp", 2, *self._hardware.options, "-drive", f"file={self.folder / 'disk.qcow2'},if=none,id=disk"]
        if self._seed.disk.exists():
            words += ["-drive", f"file={self._seed.disk},if=none,id=seed,format=raw,readonly=on"]
        for device in self._hardware.devices:
            words += ["-device", device + ",bootindex=1" * ("drive=disk" in device)]
        self.qemu = Qemu(self.folder, self._number, words, self._cards, 1024)

    def reboot(self) -> float:
        """Returns the seconds until the console shows that the appliance is ready again. It works once per QEMU process."""
        self.began = time.monotonic()
        self.attempt("systemctl reboot")
        self.hang_up()
        return self.await_console(rf"Restarting system[\s\S]*{READY}")

    def cut_power(self) -> None:
        self.hang_up()
        self.qemu.cut_power()

    def await_console(self, pattern: str) -> float:
        """Returns the seconds since power-on."""
        def is_shown() -> bool:
            self.qemu.check_running()
            time.sleep(0.5)
            return bool(re.search(pattern, self.qemu.console()))
        try:
            eventually(is_shown, pattern, PATIENCE_S)
        except AssertionError as failure:
            raise AssertionError(f"{failure}\n{self.qemu.console()[-3000:]}") from None
        return time.monotonic() - self.began

    def _ssh(self, *words: str) -> list[str]:
        options = [f"IdentityFile={self._seed.key}", f"UserKnownHostsFile={self.folder}/known", "BatchMode=yes",
                   "StrictHostKeyChecking=accept-new", "LogLevel=error", "ConnectTimeout=60", "ServerAliveInterval=30",
                   f"ControlPath={self.folder}/ssh", "ControlMaster=auto", "ControlPersist=600"]
        return self._host.command("ssh", "-F", "none", *(f"-o{each}" for each in options), f"debian@{self.address}", *words)

    def hang_up(self) -> None:
        """The next command logs in again."""
        subprocess.run(self._ssh("-O", "exit"), capture_output=True)

    @staticmethod
    def _as_root(script: str) -> str:
        return f"sudo env NO_COLOR=1 bash -o pipefail -ec {shlex.quote(script)}"

    def attempt(self, script: str, given: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(self._ssh(self._as_root(script)), input=given, capture_output=True, timeout=PATIENCE_S)

    def run(self, script: str, given: bytes = b"") -> str:
        done = self.attempt(script, given)
        assert done.returncode == 0, f"{script}\nexit {done.returncode}: {(done.stdout + done.stderr)[-3000:].decode()}"
        return done.stdout.decode()

    def await_success(self, script: str) -> None:
        try:
            eventually(lambda: self.attempt(script).returncode == 0 or time.sleep(1), script, PATIENCE_S)
        except AssertionError:
            self.run(f"{script} || {{ journalctl -n 30 -u neuwerkd; exit 1; }}")

    def upload(self, folder: Path, target: str) -> None:
        archive = subprocess.run(["tar", "-C", folder, "--mode=a+rX", "-ch", "."], capture_output=True, check=True).stdout
        self.run(f"mkdir -p {target}; tar -C {target} --no-overwrite-dir --no-same-owner -x", archive)

    # For a Reader

    def path(self, name: str) -> Path:
        """A file saved at this path is copied to the machine before the next command."""
        return self.folder / "saved" / str(Path("/srv") / name).lstrip("/")

    def type(self, words: str, enough: re.Pattern[str] | None = None) -> Answer:
        if (saved := self.folder / "saved").exists():
            self.upload(saved, "/")
            run("rm", "-r", saved)
        script = f"set +e +o pipefail; stty cols 200; export PAGER=cat; cd /srv; {words}"
        return in_terminal(self._ssh("-tt", self._as_root(script)), enough, PATIENCE_S)
