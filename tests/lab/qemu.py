"""Runs a QEMU process. Its network cards connect only to taps in the test's namespaces and to other guests."""
import contextlib
import fcntl
import os
import struct
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from lab.hosts import Host

CPU = "Westmere"  # It has the SSE 4.2 that DPDK needs, and is emulated faster than a CPU with AVX.
X86 = ("qemu-system-x86_64", "-cpu", CPU, "-M", "q35")
ARM64 = ("qemu-system-aarch64", "-cpu", "neoverse-n1", "-M", "virt")
VIRTIO = "virtio-net-pci"
TUNSETIFF, IFF_TAP, IFF_MULTI_QUEUE, IFF_NO_PI, IFF_VNET_HDR = 0x400454CA, 0x2, 0x100, 0x1000, 0x4000
TUNSETQUEUE, IFF_ATTACH_QUEUE = 0x400454D9, 0x200


@dataclass
class Tap:
    """The far end is the interface `name` of `host`, for as long as the guest runs. It offers offloads, as hypervisors do."""
    host: Host
    name: str
    queues: int = 1
    model: str = VIRTIO  # a QEMU device, with its options

    def open(self) -> list[int]:
        flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR | (IFF_MULTI_QUEUE if self.queues > 1 else 0)
        with self.host.entered():
            fds = [os.open("/dev/net/tun", os.O_RDWR) for _ in range(self.queues)]
            for fd in fds:
                fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", self.name.encode(), flags))
        self.host.run("ip", "link", "set", self.name, "up", check=True)
        return fds


@dataclass
class Cable:
    """One end of a cable between two guests: datagrams between two Unix sockets."""
    here: Path
    there: Path


def cable(folder: Path, name: str) -> tuple[Cable, Cable]:
    one, other = folder / f"{name}-a", folder / f"{name}-b"
    return Cable(one, other), Cable(other, one)


def mac_of(machine: int, card: int) -> str:
    return f"52:54:00:00:{machine:02x}:{card:02x}"


class Qemu:
    """`cards` become eth0, eth1, …; `number` tells the MACs of machines apart.

    With `counts_instructions`, each instruction takes 1 ns on the guest's clock, as on a slow real processor. Idle time is real.
    """

    def __init__(self, folder: Path, number: int, words: Sequence[object], cards: Sequence[Tap | Cable], memory_mib: int,
                 counts_instructions: bool = False, machine: Sequence[str] = X86):
        folder.mkdir(parents=True, exist_ok=True)
        self._console = folder / "console"
        timing = ["-accel", "tcg", "-icount", "shift=0"] if counts_instructions else ["-accel", "tcg,thread=multi"]
        command = [*machine, *timing, "-m", memory_mib,
                   "-nodefaults", "-no-user-config", "-display", "none", "-device", "virtio-rng-pci",
                   "-serial", f"file:{self._console}", *words]
        self._fds: list[int] = []  # of the taps
        for index, card in enumerate(cards):
            model = card.model if isinstance(card, Tap) else VIRTIO
            device = f"{model},netdev=n{index},mac={mac_of(number, index)},romfile="
            device += ",disable-legacy=on" * model.startswith(VIRTIO)
            if isinstance(card, Tap):
                own = card.open()
                self._fds += own
                backend = f"tap,fds={':'.join(map(str, own))}"
                device += f",mq=on,vectors={2 * card.queues + 2}" * (card.queues > 1)
            else:
                backend = f"dgram,local.type=unix,local.path={card.here},remote.type=unix,remote.path={card.there}"
            command += ["-netdev", f"{backend},id=n{index}", "-device", device]
        self._command = ["setpriv", "--pdeathsig", "KILL", *map(str, command)]
        self._start()

    def _start(self) -> None:
        with open(self._console.with_name("qemu.log"), "wb") as log:
            self._process = subprocess.Popen(self._command, pass_fds=self._fds, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _stop(self) -> None:
        self._process.kill()
        self._process.wait()

    def restart(self) -> None:
        """The taps stay as they are."""
        self._stop()
        for fd in self._fds:  # QEMU detaches the queues that its guest does not use yet, and takes no detached one
            with contextlib.suppress(OSError):
                fcntl.ioctl(fd, TUNSETQUEUE, struct.pack("16xH22x", IFF_ATTACH_QUEUE))
        self._start()

    def console(self) -> str:
        return self._console.read_text(errors="replace") if self._console.exists() else ""

    def check_running(self) -> None:
        if self._process.poll() is not None:
            said = self._console.with_name("qemu.log").read_text()
            raise AssertionError(f"QEMU has ended: {said}\n{self.console()[-3000:]}")

    def cut_power(self) -> None:
        self._stop()
        while self._fds:
            os.close(self._fds.pop())
