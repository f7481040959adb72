"""Tests the appliance on the cards of common hypervisors, as `setup` leaves them, compared with nftables masquerade."""
import contextlib
import json
import os
import socket
import unittest

from guest import Guest
from initramfs import kernel_of
from lab.appliance import main, policy_of, rule
from lab.guest_site import DOWNLOAD, PATIENCE_S, POLICY, Site, scratch
from lab.hosts import FAR
from lab.qemu import VIRTIO

BULK = 5201
ADDRESSES = """ip address add 203.0.113.1/24 dev eth0; ip address add 10.0.0.1/24 dev eth1
               ip link set eth0 up; ip link set eth1 up; ip route add default via 203.0.113.10"""
SETTINGS = "for card in eth0 eth1; do ethtool -k $card | sed 's/ .requested.*//'; cat /sys/class/net/$card/mtu; done"
WITH_BULK = policy_of(*POLICY["source_groups"][0]["rules"], rule("bulk", "allow", dst_ports=[BULK]))


@unittest.skipUnless(os.environ.get("NW_SOAK"), "boots a guest for each card: scripts/test soak-cards")
class Cards(unittest.TestCase):
    def boot(self, kernel: str, model: str, mtu: int = 1500) -> None:
        self.assertTrue(kernel_of(kernel), "scripts/install-deps image-test fetches the kernel")
        self.site = self.enterContext(Site("cards"))
        self.site.inside.model = self.site.outside.model = model
        self.guest = Guest(self.enterContext(scratch()) / "guest", 1, [self.site.outside, self.site.inside], kernel, with_nat=True)
        self.addCleanup(self.guest.close)
        self.site.plug_in()
        for host in (self.site.client, self.site.internet):
            host.run("ip", "link", "set", "eth0", "mtu", mtu, check=True)
        self.guest.run(f"ip link set eth0 mtu {mtu}; ip link set eth1 mtu {mtu}; {ADDRESSES}")

    def serve(self, configured: str, mode: str) -> None:
        self.guest.start_appliance("eth1", "eth0", WITH_BULK, ipv6=True, mode=configured)
        self.assertEqual(self.guest.json("neuwerkctl -o json status")["mode"], mode)
        self.site.check_policy()

    def compare(self, kernel: str, model: str, mode: str, mtu: int = 1500, configured: str = "auto") -> None:
        self.boot(kernel, model, mtu)
        before = self.guest.run(SETTINGS)
        self.serve(configured, mode)
        ours = self.site.download_mbit()
        self.check_vlan_tag()
        if mtu > 1500:
            self.check_large_first_packet()
        self.guest.stop_appliance()
        self.assertEqual(self.guest.run(SETTINGS), before)
        if configured == "native":  # virtio merges no packets for any XDP program, which is why `auto` avoids this mode.
            self.guest.run("ethtool -K eth0 rx-gro-hw off; ethtool -K eth1 rx-gro-hw off")
        self.site.compare_with_masquerade(self.guest.run, ours, f"{model}, MTU {mtu}, Linux {self.guest.run('uname -r').strip()}, {mode}")

    def check_vlan_tag(self) -> None:
        """The card may remove the tag. The frame is a ping that the appliance would answer without it."""
        with self.site.client.entered():
            raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        mac = json.loads(self.guest.run("ip -j link show eth1"))[0]["address"].replace(":", "")
        ping = "0800" "4500001c00004000400126df0a0000020a000001" "0800f7ff00000000"
        self.guest.run("ip link set eth1 promisc on")  # Otherwise the card filters unknown VLANs.
        with contextlib.closing(raw):
            raw.sendto(bytes.fromhex(f"{mac}02000000010281000007{ping}").ljust(64, b"\0"), ("eth0", 0))
        self.guest.await_count("dropped_vlan", 1)

    def check_large_first_packet(self) -> None:
        data = os.urandom(8000)
        with self.site.internet.socket(socket.SOCK_DGRAM, (FAR, BULK)) as server, self.site.client.socket(socket.SOCK_DGRAM) as client:
            client.sendto(data, (FAR, BULK))
            server.sendto(*server.recvfrom(9000))
            self.assertEqual(client.recv(9000), data)

    def test_virtio(self) -> None:
        self.compare("image", VIRTIO, "generic")

    def test_virtio_in_native_mode(self) -> None:
        self.compare("image", VIRTIO, "native", configured="native")

    def test_virtio_with_fixed_offloads(self) -> None:
        self.compare("image", f"{VIRTIO},ctrl_guest_offloads=off", "generic")

    def test_virtio_with_fixed_offloads_on_the_stock_kernel(self) -> None:
        self.compare("stock", f"{VIRTIO},ctrl_guest_offloads=off", "generic")

    def test_e1000e(self) -> None:
        self.compare("image", "e1000e", "generic")

    def test_vmxnet3(self) -> None:
        self.compare("image", "vmxnet3", "native")

    def test_vmxnet3_on_the_stock_kernel(self) -> None:
        self.compare("stock", "vmxnet3", "generic")

    def test_jumbo_frames_with_multi_buffer_xdp(self) -> None:
        self.compare("image", VIRTIO, "native", 9001, configured="native")

    def test_jumbo_frames_without_multi_buffer_xdp(self) -> None:
        self.compare("stock", VIRTIO, "generic", 9001)

    def test_native_mode_lowers_a_jumbo_mtu_and_tcp_follows(self) -> None:
        self.boot("stock", VIRTIO, 9001)
        self.guest.start_appliance("eth1", "eth0", WITH_BULK, mode="native")
        self.site.check_policy()
        self.assertIn("interface eth0: neuwerkd lowers the MTU from 9001 to 1500", self.guest.run("cat /tmp/log"))
        with self.site.client.connect((FAR, DOWNLOAD), timeout_s=PATIENCE_S) as connection, connection.makefile("rb") as stream:
            connection.sendall(b"." * 16)
            self.assertEqual(len(stream.read(1 << 20)), 1 << 20)
            self.assertLessEqual(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG), 1460)
        self.guest.stop_appliance()
        self.assertEqual(self.guest.run("cat /sys/class/net/eth0/mtu").strip(), "9001")


if __name__ == "__main__":
    main()
