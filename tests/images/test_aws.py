"""Boots Debian in QEMU with the user data that the Terraform module renders, and waits for a working gateway.

The guest finds the API, the metadata service, DHCP and Debian's packages at the router of an imitated cloud network.
"""
import contextlib
import json
import socket
import threading
import time
import unittest
import urllib.parse
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import built
from image_vm import PATIENCE_S, ImageVm, Seed
from lab import qemu
from lab.appliance import Process, eventually, main, measured
from lab.certificates import Identity
from lab.ec2 import API_PORT, METADATA_PORT, Ec2, needs_moto
from lab.guest_site import DENIED, scratch
from lab.hosts import FAR, TcpServer, echo
from lab.policy_server import Reply, Request, serve
from lab.tofu import Tofu, needs_tofu
from lab.vpc import NETWORK, RESOLVER, Vpc, router_of

INTERFACE, TAP, MAC, API_NAME = "ens5", "to-guest", qemu.mac_of(1, 0), "cloud-api"  # moto takes the first of several labels for a bucket.
NTP_EPOCH_S = 2_208_988_800  # from 1900 to 1970


def answer_with_file(folder: Path, request: Request) -> Reply:
    file = folder / Path(urllib.parse.unquote(request.path)).name
    return (200, {}, file.read_bytes()) if file.is_file() else (404, {}, b"")


@needs_moto
@needs_tofu
class UserData(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.image, cls.folder = built.debian_image(), cls.enterClassContext(scratch())
        status = built.read_from_image("/var/lib/dpkg/status", cls.folder / "status", cls.image.with_suffix(".raw"))
        built.fill_repository(cls.folder / "repository", status, *built.packages().glob("*.deb"))
        cls.vpc = cls.enterClassContext(Vpc("guest", mtu=1500))
        cls.ec2 = cls.vpc.enter_context(Ec2(cls.vpc))
        cls.tofu = Tofu(cls.ec2, cls.folder / "tofu")
        inputs = {"package_directory": str(built.packages()), "api_endpoint": f"https://{API_NAME}:{API_PORT}",
                  "metadata_endpoint": f"http://{RESOLVER}:{METADATA_PORT}"}
        cls.vpc.resolver.add(API_NAME, RESOLVER)
        cls.tofu.add("pair", **inputs)
        cls.tofu.add("with-ssh", admin_cidrs=[NETWORK], **inputs, route_table_ids=[cls.ec2.create_table()])
        cls.tofu.add("refused", settings={"log": {"level": "loud"}}, **inputs, route_table_ids=[cls.ec2.create_table()])
        cls.tofu.add("balancer", form="balancer", route_table_ids=[cls.ec2.create_table()], **inputs)
        cls.tofu.init()
        cls.tofu.apply()

    def serve_cloud(self, address: str) -> str:
        """Returns vendor data with what Debian's image has without it: a trusted CA and a package mirror."""
        instance, authority, stack = self.ec2.register(SimpleNamespace(address=address, mac=MAC)), Identity(self.folder), self.enterContext(contextlib.ExitStack())
        serve(stack, self.vpc.router, partial(self.ec2.answer_call, instance), authority.issue(API_NAME), RESOLVER, API_PORT)
        serve(stack, self.vpc.router, partial(self.ec2.answer_metadata, instance), None, RESOLVER, METADATA_PORT)
        mirror = serve(stack, self.vpc.router, partial(answer_with_file, self.folder / "repository"), None, RESOLVER)
        return "#cloud-config\n" + json.dumps({"bootcmd": [
            f"echo '{authority.certificate.read_text()}' | tee /usr/local/share/ca-certificates/test.crt >>/etc/ssl/certs/ca-certificates.crt",
            f"echo 'deb [trusted=yes] {mirror} ./' >/etc/apt/sources.list"]})

    def boot(self, module: str, index: int, outcome: str = "Neuwerk is ready") -> ImageVm:
        """DHCP names the node as its own resolver. The first download fails, as with an IAM role that is too new."""
        node = self.tofu.adopt(module)[index]
        address = node["private_address"]
        self.vpc.associate(node["public_address"], address)  # The node's own traffic, such as NTP, leaves with it.
        self.ec2.table = self.tofu.modules[module]["route_table_ids"][0]  # The clients follow this module's routes.
        # This is the network configuration that cloud-init derives from EC2's metadata.
        card: dict[str, Any] = {"match": {"macaddress": MAC}, "set-name": INTERFACE, "dhcp4": True}
        if secondaries := [f"{each}/24" for each, primary in self.vpc.secondaries.items() if primary == address]:
            card["addresses"] = secondaries
        seed = Seed(self.folder / module).no_cloud(self.tofu.user_data(module)[index], json.dumps({"version": 2, "ethernets": {INTERFACE: card}}),
                                                   self.serve_cloud(address))
        self.ec2.calls.clear()
        self.ec2.faults.errors["GetObject"] = (403, "AccessDenied")
        vm = ImageVm(self.image, seed, 1, [qemu.Tap(self.vpc.router, TAP)], self.vpc.router, address)
        self.addCleanup(vm.cut_power)
        self.vpc.plug_in(TAP, address, MAC)
        self.addCleanup(self.vpc.unplug, address)
        self.addCleanup(Process(self.vpc.router, [
            "dnsmasq", "--no-daemon", "--conf-file=", "--port=0", "--leasefile-ro", "--no-ping", f"--interface={TAP}",
            f"--dhcp-range={address},static,255.255.255.0", f"--dhcp-host={MAC},{address},2m", f"--dhcp-option=option:router,{router_of(address)}",
            f"--dhcp-option=option:dns-server,{address}", f"--dhcp-option=option:ntp-server,{FAR}"], self.folder / "dhcp.log").kill)
        vm.await_console(r"curl: .* 403[\s\S]*it failed to download from the bucket, and tries again")
        self.ec2.faults.errors.clear()
        measured(f"{module}: the installation ends after {vm.await_console('Neuwerk (is ready|is not ready|cannot be installed)'):.0f} s")
        self.assertGreater(self.ec2.count("GetObject", 403), 0)
        self.assertIn(outcome, vm.qemu.console()[-8000:])
        return vm

    def serve_time(self) -> None:
        """Starts an SNTP server of stratum 1 (RFC 4330)."""
        server = self.enterContext(self.vpc.internet.socket(socket.SOCK_DGRAM, (FAR, 123)))
        server.settimeout(PATIENCE_S)

        def answer() -> None:
            with contextlib.suppress(OSError):
                while True:
                    request, peer = server.recvfrom(512)
                    now = int((time.time() + NTP_EPOCH_S) * 2**32).to_bytes(8)
                    server.sendto(bytes([0x24, 1, 6, 0xEC]) + bytes(8) + b"LOCL" + now + request[40:48] + now + now, peer)
        threading.Thread(target=answer, daemon=True).start()

    def check_forwarding(self, module: str) -> None:
        public = self.tofu.outputs(module)["public_addresses"]
        eventually(lambda: [self.vpc.visit(timeout_s=5)] == public, "servers see the shared address", PATIENCE_S)
        with contextlib.closing(TcpServer(self.vpc.internet, DENIED, echo)), self.assertRaises(OSError):
            self.vpc.client.connect((FAR, DENIED), timeout_s=2)

    def test_a_lone_node_of_a_pair_takes_the_route_and_forwards(self) -> None:
        vm = self.boot("pair", 1)
        self.check_forwarding("pair")
        with self.assertRaises(TimeoutError):
            self.vpc.router.connect((vm.address, 22), timeout_s=2)

    def test_an_administrator_logs_in_and_the_node_gets_the_time_and_takes_the_route_again_after_a_reboot(self) -> None:
        vm = self.boot("with-ssh", 1)
        vm.run("cloud-init status --wait")
        self.assertIn("/login#link=", vm.run("neuwerkctl console"))
        self.assertIn("NTPSynchronized=no", vm.run("timedatectl show"))
        self.serve_time()
        vm.run("systemctl restart systemd-timesyncd")  # Its next attempt would take minutes.
        vm.await_success("timedatectl show | grep NTPSynchronized=yes")
        vm.attempt("systemctl reboot")
        vm.hang_up()
        vm.await_console(r"Restarting system[\s\S]*login:")
        self.check_forwarding("with-ssh")
        self.assertIn(f"src {vm.address} ", vm.run(f"ip route get {router_of(vm.address)}"))
        self.assertEqual(vm.qemu.console().count("Neuwerk is installed"), 1)

    def test_a_refused_configuration_stops_the_installation_with_its_cause(self) -> None:
        vm = self.boot("refused", 0, "Neuwerk cannot be installed: config.yaml is refused")
        self.assertIn("log.level", vm.qemu.console())

    def test_a_node_behind_the_balancer_passes_its_health_check(self) -> None:
        vm = self.boot("balancer", 0)
        probe = self.tofu.resources("balancer", "aws_lb_target_group.this")[0]["health_check"][0]
        self.vpc.router.run("curl", "-q", "-sf", "--noproxy", "*", f"http://{vm.address}:{probe['port']}{probe['path']}", check=True)


if __name__ == "__main__":
    main()
