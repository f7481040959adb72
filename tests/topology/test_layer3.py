"""Tests data ports without an Ethernet header, on both sides."""
import socket
import subprocess

from connections import FORWARDED, LINES, TopologyTest, seen_as
from lab.appliance import eventually, main, rule
from lab.hosts import APPLIANCE, CLIENT, FAR, UdpServer, ask, ask_udp
from lab.ipv6 import ip, pings
from lab.origins import CHUNK
from lab.service import ADDRESSES, HTTP, NAME, request
from lab.tunnel import MTU, TunnelAppliance


class BothTunnelled(TunnelAppliance):
    tunnelled = ("inside", "outside")


class BothSides(TopologyTest):
    name, appliance_class = "layer3", BothTunnelled

    def test_both_families_pass_directly_and_through_the_proxy(self):
        for address in ADDRESSES:
            for connection in (self.dial(HTTP, address), self.connect(address=address)):
                self.assertEqual(request(connection, "/bytes/16", method="POST", body=CHUNK * 16), (200, CHUNK * 16))
        self.assertEqual(seen_as(self.internet, APPLIANCE, FORWARDED, FAR, 10), FAR)

    def test_the_policy_applies_and_the_host_is_closed(self):
        self.enforce(rule("web", "allow", hosts=[NAME], dst_ports=[HTTP]), rule("lines", "reject", dst_ports=[LINES]))
        self.assertRaises(TimeoutError, self.dial, HTTP, timeout_s=0.3)
        self.assertRaises(ConnectionRefusedError, self.dial, LINES)
        self.resolve()
        self.assertEqual(request(self.dial(HTTP))[0], 200)
        self.assertRaises(TimeoutError, self.internet.connect, (APPLIANCE, 22), timeout_s=0.3)

    def test_the_ttl_counts_and_fragments_pass(self):
        self.assertIn("ttl=63", self.client.run("ping", "-c", 2, "-i", 0.2, FAR).stdout.splitlines()[2])
        self.assertIn("Time to live exceeded", self.client.run("ping", "-c", 1, "-t", 1, FAR).stdout)
        self.addCleanup(UdpServer(self.internet, LINES).close)
        with self.client.socket(socket.SOCK_DGRAM) as sender:
            self.assertEqual(ask_udp(sender, (FAR, LINES), "x" * 4000)[0], APPLIANCE)

    def test_a_capture_shows_the_packets(self):
        path = self.folder / "ping.pcapng"
        with subprocess.Popen(self.appliance.ctl_words("capture", "-c", 1, "-w", path, "icmp")) as capture:
            eventually(lambda: pings(self.client, FAR) and capture.poll() is not None, "the capture ends", 60)
        self.assertIn(CLIENT, subprocess.check_output(["tcpdump", "-nr", "-"], input=path.read_bytes()).decode())


class Redial(TopologyTest):
    name, appliance_class = "redial", TunnelAppliance

    def redial(self, address=APPLIANCE):
        self.appliance.tunnels["outside"].close()
        self.appliance.dial(address)
        self.await_source(address)

    def test_the_mss_follows_the_mtu(self):
        ip(self.gate, "link set outside mtu 1300")
        self.addCleanup(ip, self.gate, f"link set outside mtu {MTU}")
        eventually(lambda: self.dial(LINES).getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG) == 1300 - 52, "the lower MSS")

    def test_connections_survive_with_their_address_and_are_reset_without(self):
        poller, connection, proxied = self.appliance.poller_pid(), self.dial(LINES), self.connect()
        before = ask(connection, "before")
        request(proxied)
        self.redial()
        self.assertEqual(ask(connection, "after"), before)
        self.assertEqual(proxied.recv(1), b"")
        self.addCleanup(self.redial)
        self.redial("203.0.113.2")
        self.assert_reset(connection)
        self.assertEqual(request(self.connect()), (200, b"hello 203.0.113.2"))
        self.assertEqual(seen_as(self.internet, "203.0.113.2", FORWARDED, FAR, 10), FAR)
        self.assertEqual(self.appliance.poller_pid(), poller)

    def test_the_port_may_appear_after_the_start(self):
        self.appliance.stop()
        self.appliance.uninstall()
        self.appliance.tunnels["outside"].close()
        self.appliance.launch()
        eventually(lambda: "interface outside does not exist" in self.appliance.http("/ready")[1], "readiness names the port")
        self.redial()
        self.appliance.await_ready()


if __name__ == "__main__":
    main()
