"""Follows the container quick start with Docker and Compose, on a Debian 13 whose only network leads to the lab's servers."""
import re
import unittest
from pathlib import Path

import built
from image_vm import PATIENCE_S, Hardware, ImageVm, Seed, in_base64
from lab.appliance import ROOT, main
from lab.guest_site import namespace, scratch
from lab.hosts import APPLIANCE, FAR, SERVER, Host, TcpServer
from lab.machine import Answer
from lab.neighbourhood import DnsServer, serve_page
from lab.qemu import Tap
from lab.reader import Reader

PAGE = "docs/start/container.md"
EXAMPLE = "userspace/packaging/container/compose"
WEB_PAGE = "Hello from the internet."
FETCH = "docker compose exec app busybox wget -q -O - http://{}/"
KERNEL_OPTIONS = (
    "root=/dev/nvme0n1 rootwait rw net.ifnames=0 console=ttyS0 quiet",  # The kernel has NVMe built in, so it needs no initramfs.
    # These shorten the boot. AppArmor stays active, and Docker loads its own profile.
    "mitigations=off systemd.condition_first_boot=0 systemd.condition_needs_update=0 systemd.mask=apparmor.service",
    # On a busy host, the emulator exceeds systemd's usual timeouts.
    f"systemd.default_timeout_start_sec={PATIENCE_S} systemd.default_device_timeout_sec={PATIENCE_S} systemd.service_watchdogs=0")


def packages_of_page() -> list[str]:
    (names,) = re.findall(r"on Debian 13, `apt install ([^`]+)`", (ROOT / PAGE).read_text())
    return names.split()


class DockerHost(ImageVm):
    """Keeps the working directory between typed commands, as a shell does. `answers` has the last answer to each command."""

    def __init__(self, folder: Path, internet: Host):
        system, seed = built.docker_host(packages_of_page()), Seed(folder)
        # The guest has no cloud-init, which takes minutes in the emulator. systemd reads these from the kernel's options.
        credentials = {
            "network.network.10-eth0": f"[Match]\nName=eth0\n[Network]\nAddress={APPLIANCE}/24\nGateway={SERVER}\n",
            "tmpfiles.extra": "f /etc/ssh/sshd_config.d/test.conf 644 - - - AuthorizedKeysFile /etc/ssh/authorized_keys\\n\n"
                              f"f /etc/ssh/authorized_keys 644 - - - {seed.public_key}\n"
                              f"f /etc/resolv.conf 644 - - - nameserver {FAR}\\n\n"
                              "f /run/working-directory 644 - - - /srv\n"}
        options = [*KERNEL_OPTIONS, *(f"systemd.set_credential_binary={name}:{in_base64(text)}" for name, text in credentials.items())]
        hardware = Hardware(["nvme,drive=disk,serial=1"], ["-kernel", system / "vmlinuz", "-append", " ".join(options)])
        super().__init__(system / "root.raw", seed, 1, [Tap(internet, "eth0")], internet, APPLIANCE, hardware)
        self.answers: dict[str, Answer] = {}

    def type(self, words: str, enough: re.Pattern[str] | None = None) -> Answer:
        self.answers[words] = super().type(f"cd $(</run/working-directory); trap 'pwd >/run/working-directory' EXIT; {words}", enough)
        return self.answers[words]


class Docker(unittest.TestCase):
    def setUp(self) -> None:
        image, folder = built.portable("oci.tar"), self.enterContext(scratch())
        internet = self.enterContext(namespace("nw-vm-docker-internet"))
        internet.run("ip", "address", "add", f"{FAR}/32", "dev", "lo", check=True)
        self.web = TcpServer(internet, 80, serve_page)
        self.addCleanup(self.web.close)
        self.addCleanup(DnsServer(internet).close)
        self.vm = DockerHost(folder / "host", internet)
        self.addCleanup(self.vm.cut_power)
        internet.run("ip", "address", "add", f"{SERVER}/24", "dev", "eth0", check=True)
        for name, source in ((EXAMPLE, ROOT / EXAMPLE), (f"build/packages/{image.name}", image)):
            self.vm.path(name).parent.mkdir(parents=True)
            self.vm.path(name).symlink_to(source)
        self.vm.await_console("login:")
        self.vm.await_success("systemctl is-active docker")

    def check_fetched(self, hostname: str) -> None:
        answer = self.vm.answers[FETCH.format(hostname)]
        self.assertEqual((answer.code, answer.text.strip()), (0, WEB_PAGE))

    def check_first_policy(self) -> None:
        """The dots of the page match any output, even an error, so this checks what its text promises."""
        self.check_fetched("example.com")
        self.assertIn("example.net", self.vm.answers["docker compose exec neuwerk neuwerkctl audit list"].text)
        self.assertNotEqual(self.vm.type(FETCH.format(SERVER)).code, 0)
        self.assertEqual(len(self.web.peers), 1, "only the allowed request reaches the server")

    def check_second_policy_and_a_restart(self) -> None:
        self.check_fetched("example.net")
        self.assertEqual(self.vm.type("docker compose stop neuwerk").code, 0)
        self.assertNotEqual(self.vm.type(f"docker compose exec app busybox timeout 5 busybox wget -q -O - http://{FAR}/").code, 0)
        self.assertEqual(len(self.web.peers), 2, "nothing leaves the network while Neuwerk is stopped")
        started = self.vm.type("sed -i s/example.net/example.org/ neuwerk/policy.yaml && docker compose up --detach --wait")
        self.assertEqual(started.code, 0, started.text)
        self.vm.type(FETCH.format("example.org"))
        self.check_fetched("example.org")

    def test_the_page_from_loading_the_image_to_removing_the_example(self) -> None:
        Reader(PAGE, {"": self.vm}, elsewhere={"./scripts/package oci": "it has run, with the programs under test"}, before={
            "3. Change the policy": self.check_first_policy,
            "docker compose down --volumes": self.check_second_policy_and_a_restart}).follow()
        self.assertEqual(self.vm.run("docker ps --all --quiet; docker volume ls --quiet; docker network ls --quiet --filter type=custom"), "")


if __name__ == "__main__":
    main()
