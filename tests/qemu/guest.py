"""Boots a guest from a kernel and an initramfs in seconds, and runs the appliance in it."""
import base64
import contextlib
import json
import select
import socket
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from initramfs import initramfs_for, kernel_of
from lab.appliance import eventually
from lab.qemu import Cable, Qemu, Tap

PATIENCE_S = 360  # an emulated processor on a busy machine
SILENT_BOOT_S, BOOTS_MAX, SENDS_MAX = 40, 3, 3
KERNEL_OPTIONS = ("console=ttyS0 earlyprintk=serial panic=-1 no_timer_check ipv6.disable_ipv6=1 "
                  "mitigations=off init_on_alloc=0 cryptomgr.notests")  # The last three save emulated work.
PINS = "/sys/fs/bpf/neuwerk"


class Guest:
    def __init__(self, folder: Path, number: int, cards: Sequence[Tap | Cable] = (), kernel: str = "stock", cpus: int = 1,
                 with_nat: bool = False, more_tools: tuple[str, ...] = (), counts_instructions: bool = False):
        """Does not wait for the boot, so that several boot at once."""
        image = kernel_of(kernel)
        assert image, f"no {kernel} kernel: scripts/install-deps test"
        folder.mkdir(parents=True)
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(str(folder / "shell"))
        self._listener.listen()
        self._listener.settimeout(PATIENCE_S)
        self._shell: Any = None
        self.qemu = Qemu(folder, number, [
            "-smp", cpus, "-no-reboot", "-kernel", image, "-initrd", initramfs_for(image, with_nat, more_tools),
            "-append", KERNEL_OPTIONS,
            "-serial", f"unix:{folder / 'shell'}"], cards, 768, counts_instructions)

    def close(self) -> None:
        self.qemu.cut_power()
        self._listener.close()
        if self._shell:
            self._shell.close()

    def _read_line(self) -> bytes:
        with contextlib.suppress(TimeoutError):
            if line := self._shell.readline():
                return line
        self.qemu.check_running()
        raise AssertionError(f"the guest does not answer:\n{self.qemu.console()[-3000:]}")

    def _has_booted(self, connection: socket.socket) -> bool:
        said = None
        while said != (said := self.qemu.console()):
            if select.select([connection], [], [], SILENT_BOOT_S)[0]:
                return True
        return False

    def _await_shell(self) -> None:
        """A stalled boot is repeated: it is rare, and none of our programs has run by then."""
        for _ in range(BOOTS_MAX):
            with self._listener.accept()[0] as connection:
                if self._has_booted(connection):
                    connection.settimeout(PATIENCE_S)
                    self._shell = connection.makefile("rwb")
                    self._read_line()
                    return
            print(f"the guest's boot stands still:\n{self.qemu.console()[-3000:]}", file=sys.stderr)
            self.qemu.restart()
        raise AssertionError(f"the guest did not boot in {BOOTS_MAX} attempts")

    def attempt(self, script: str) -> tuple[int, str]:
        """Exit code and output of a shell that ends at the first command that fails."""
        if not self._shell:
            self._await_shell()
        encoded = base64.b64encode(script.encode())
        for _ in range(SENDS_MAX):  # The emulated serial port loses bytes when the machine is busy.
            self._shell.write(b"%d %s\n" % (len(encoded), encoded))
            self._shell.flush()
            if (answer := self._read_line()) != b"garbled\n":
                break
        code, _, output = answer.partition(b" ")
        return int(code), base64.b64decode(output).decode(errors="replace")

    def run(self, script: str) -> str:
        code, output = self.attempt(script)
        if code:
            raise AssertionError(f"{script}\nexit {code}: {output[-3000:]}")
        return output

    def json(self, script: str) -> Any:
        return json.loads(self.run(script))

    def write(self, path: str, content: bytes) -> None:
        self.run(f"echo {base64.b64encode(content).decode()} | base64 -d >{path}")

    # The appliance

    def start_appliance(self, inside: str, outside: str, policy: object, ipv6: bool = False, mode: str = "auto",
                        flow_lines: int = 4096, more_config: str = "") -> None:
        """Sets up the appliance as an administrator would, with a flow table that fits the guest."""
        self.run(f"""neuwerkctl setup --inside {inside} --outside {outside} --yes --replace
                     sed -i 's/mode: auto/mode: {mode}/' /etc/neuwerk/config.yaml
                     printf '  flow_lines: {flow_lines}\\n  flow_lines_max: {2 * flow_lines}\\n  ipv6: {json.dumps(ipv6)}\\n{more_config}' >>/etc/neuwerk/config.yaml
                     neuwerkd >>/tmp/log 2>&1 & echo $! >/tmp/pid""")
        self.write("/tmp/policy.json", json.dumps(policy).encode())
        self.await_success("! kill -0 $(cat /tmp/pid) || neuwerkctl policy apply /tmp/policy.json")
        self.run("kill -0 $(cat /tmp/pid) || { cat /tmp/log; exit 1; }")
        self.await_success("neuwerkctl ready")

    def stop_appliance(self) -> None:
        self.run("kill $(cat /tmp/pid)")
        self.await_success("neuwerkd uninstall")

    def await_success(self, script: str) -> None:
        try:
            eventually(lambda: self.attempt(script)[0] == 0, script, PATIENCE_S)
        except AssertionError as failure:
            raise AssertionError(f"{failure}\n{self.attempt(script)[1]}\n{self.attempt('tail /tmp/log')[1]}") from None

    def count(self, verdict: str, stage: str = "xdp") -> int:
        counters = self.json("neuwerkctl -o json counters --all")["counters"]
        return next(each["packets"] for each in counters if (each["stage"], each["verdict"]) == (stage, verdict))

    def await_count(self, verdict: str, least: int) -> None:
        eventually(lambda: self.count(verdict) >= least, f"{least} packets {verdict}", PATIENCE_S)

    def dump(self, name: str) -> list[Any]:
        return [element["formatted"] for element in self.json(f"bpftool -j map dump pinned {PINS}/{name}")]
