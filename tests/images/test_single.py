"""Boots one appliance from the image: with BIOS and NoCloud as its page says, with UEFI and ConfigDrive, and with wrong user-data."""
import contextlib
import os
import re
import signal
import time
import unittest
from pathlib import Path

import built
from image_vm import EXAMPLES, PATIENCE_S, TWO_CARDS, VIRTIO_BIOS, VIRTIO_UEFI, Hardware, ImageVm, Seed
from lab.appliance import ROOT, eventually, main, measured, shell
from lab.guest_site import ALLOWED, DENIED, Site, scratch
from lab.hosts import APPLIANCE, CLIENT, SERVER, Host
from lab.machine import Answer, in_terminal
from lab.privileges import check_processes
from lab.qemu import mac_of
from lab.reader import Reader

USER_DATA = (EXAMPLES / "single" / "user-data").read_text()
DAEMON = "$(systemctl show --value --property MainPID neuwerkd)"
CAPABILITIES = {"dac_read_search", "net_bind_service", "net_admin", "net_raw", "ipc_lock", "sys_admin", "perfmon", "bpf", "sys_nice",
                "setuid", "setgid", "kill", "chown"}  # of the helper
NETWORK_DATA = {
    "links": [{"id": f"card{card}", "type": "phy", "ethernet_mac_address": mac_of(1, card)} for card in (0, 1)],
    "networks": [
        {"id": "outside", "link": "card0", "type": "ipv4", "ip_address": APPLIANCE, "netmask": "255.255.255.0",
         "routes": [{"network": "0.0.0.0", "netmask": "0.0.0.0", "gateway": SERVER}]},
        {"id": "inside", "link": "card1", "type": "ipv4", "ip_address": "10.0.0.1", "netmask": "255.255.255.0"}]}


class Hypervisor:
    """Runs the page's commands, with `folder` as checkout and home. Like the CI machines, it has no KVM."""
    address = ""

    def __init__(self, host: Host, folder: Path):
        self._host, self._folder = host, folder

    def type(self, words: str, enough: re.Pattern[str] | None = None) -> Answer:
        script = f"""[ ! -e /dev/kvm ] || mount --bind /dev/null /dev/kvm; mount --bind {self._folder} ~root
                     cd {self._folder}; {words}"""
        return in_terminal(self._host.command("unshare", "--mount", "env", "HOME=/root", "bash", "-c", script), enough,
                           PATIENCE_S)


class Single(unittest.TestCase):
    def setUp(self) -> None:
        self.image = built.appliance_image()
        self.folder = self.enterContext(scratch())
        self.site = self.enterContext(Site("single"))

    def launch(self, seed: Seed, hardware: Hardware = VIRTIO_BIOS) -> ImageVm:
        vm = ImageVm(self.image, seed, 1, [self.site.outside, self.site.inside], self.site.internet, APPLIANCE, hardware)
        self.addCleanup(vm.cut_power)
        self.site.plug_in()
        return vm

    def test_the_page_from_its_first_line_to_its_last_by_bios_and_no_cloud(self) -> None:
        def end_qemu() -> None:
            with contextlib.suppress(FileNotFoundError):
                os.kill(int((self.folder / "gate/pid").read_text()), signal.SIGKILL)
        self.addCleanup(end_qemu)
        for name in ("build", ".ssh"):
            (self.folder / name).mkdir(0o700)
        (self.folder / "build/images").symlink_to(self.image.parent)
        built.run("cp", "-r", ROOT / "vm-images", self.folder)
        built.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.folder / ".ssh/id_ed25519")
        began: list[float] = []
        Reader("docs/install/image.md", {"": Hypervisor(self.site.internet, self.folder)},
               elsewhere={"vm-images/build": "it has run, with the programs under test"},
               before={"Launch": lambda: began.append(time.monotonic())}).follow()
        measured(f"BIOS, NoCloud, DHCP: ready and logged in after {time.monotonic() - began[0]:.0f} s")
        client = self.site.client.namespace
        shell(f"""ip -n {self.site.internet.namespace} link set clients netns {client} up
                  ip -n {client} address add {CLIENT}/24 dev clients; ip -n {client} route add default via 10.0.0.1""")
        eventually(lambda: self.site.seen_as(ALLOWED), "the web", 60)
        self.assertIsNone(self.site.seen_as(DENIED))

    def test_by_uefi_and_config_drive_it_is_ready_confined_and_back_after_a_power_cut(self) -> None:
        vm = self.launch(Seed(self.folder / "gate").config_drive(USER_DATA, NETWORK_DATA), VIRTIO_UEFI)
        measured(f"UEFI, ConfigDrive: ready after {vm.await_console(r'Neuwerk .*: ready'):.0f} s")
        self.site.check_policy()
        vm.await_success("curl --fail --silent http://127.0.0.1:8080/ready")
        vm.run("test -d /sys/firmware/efi; cloud-init status --wait")
        self.assertEqual(vm.run("systemctl --failed --no-legend; cloud-id").split(), ["configdrive"])
        self.assertGreater(int(vm.run("df --output=size -m / | tail -n 1")), 3500, "grown to its disk")
        for folder in ("/usr", "/boot"):
            self.assertIn(b"Read-only file system", vm.attempt(f"touch {folder}/x").stderr)
        self.check_sandbox(vm)

        vm.cut_power()
        vm.switch_on()
        self.site.plug_in()
        measured(f"ready again {vm.await_console(r'Neuwerk .*: ready'):.0f} s after a power cut")
        self.site.check_policy()

    def test_the_image_carries_the_manual(self) -> None:
        self.assertIn("failover", built.read_from_image("/usr/share/neuwerk/manual/index.html", self.folder / "index.html").read_text())

    def check_sandbox(self, vm: ImageVm) -> None:
        held = vm.run(f"grep ^CapEff: /proc/{check_processes(vm.run, DAEMON)['neuwerk-helper'].pid}/status")
        names = built.run("capsh", f"--decode={held.split()[1]}").strip().partition("=")[2]
        self.assertEqual({name.removeprefix("cap_") for name in names.split(",")}, CAPABILITIES)
        mounts = dict(line.split()[:2] for line in vm.run(f"findmnt -rnN {DAEMON} -o TARGET,VFS-OPTIONS").splitlines())
        self.assertEqual([mounts[path][:2] for path in ("/", "/var/lib/neuwerk", "/sys/fs/bpf")], ["ro", "rw", "rw"])
        # Rarely used features also work in the image.
        vm.run("""cd /srv; systemctl reload neuwerkd; neuwerkctl cluster token create --kid backup
                  neuwerkctl cluster backup --output backup; neuwerkctl sysdump --output dump.tar.gz
                  tar -xOf dump.tar.gz --wildcards '*ip-addr.txt' | grep 10.0.0.1
                  tar -xOf dump.tar.gz --wildcards '*neuwerk-service.log' | grep 'is active as generation'""")
        self.assertNotRegex(vm.run("journalctl -u neuwerkd"), "not permitted|Read-only|Permission denied")

    def test_a_mistake_in_the_user_data_blocks_traffic_shows_on_the_console_and_can_be_fixed(self) -> None:
        vm = self.launch(Seed(self.folder / "gate").no_cloud(USER_DATA.replace("side: inside", "side: insdie"), TWO_CARDS))
        vm.await_console(r"NOT READY: .*dataplane.ports\[0\].side: 'insdie'")
        self.assertIsNone(self.site.seen_as(ALLOWED))
        vm.await_success("{ cloud-init status --wait || true; } | grep error")
        vm.run("sed -i s/insdie/inside/ /etc/neuwerk/config.yaml; systemctl restart neuwerkd")
        vm.await_console(r"Neuwerk .*: ready")
        self.site.check_policy()


if __name__ == "__main__":
    main()
