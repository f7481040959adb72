"""A client whose MAC address the appliance has yet to resolve loses none of its first packets."""
import contextlib
import socket

from lab.appliance import Appliance, LiveTest, eventually, main
from lab.hosts import FAR, PATIENCE_S

PORT = 7600
SILENT = "203.0.113.99"
CLIENT_MAC = "02:00:00:00:01:02"
HELD_FRAMES = 256


class FirstBurst(LiveTest):
    @classmethod
    def make(cls):
        return Appliance("burst", "two-arm")

    def open(self, host, address, port=0):
        with host.entered():
            opened = self.enterContext(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        opened.settimeout(PATIENCE_S)
        opened.bind((address, port))
        return opened

    @contextlib.contextmanager
    def unresolved(self, address):
        """Gives the client another address, whose MAC address the appliance learns only after the block."""
        client = self.appliance.client
        client.run("sysctl", "-w", "net.ipv4.conf.eth0.arp_ignore=8", "net.ipv4.conf.eth0.arp_announce=2", check=True)
        client.run("ip", "address", "add", f"{address}/24", "dev", "eth0", check=True)
        yield
        self.appliance.gate.run("ip", "neighbour", "replace", address, "lladdr", CLIENT_MAC, "dev", "inside", "nud", "reachable", check=True)
        client.run("sysctl", "-w", "net.ipv4.conf.eth0.arp_ignore=0", check=True)

    def expect_delivery(self, address, datagrams):
        server = self.open(self.appliance.internet, FAR, PORT)
        with self.unresolved(address):
            for datagram in datagrams:
                self.open(self.appliance.client, address).sendto(datagram, (FAR, PORT))
        self.assertCountEqual([server.recv(65535) for _ in datagrams], datagrams)

    def test_a_hundred_flows_start_at_once(self):
        self.expect_delivery("10.0.0.51", [bytes([number]) for number in range(100)])

    def test_a_fragmented_datagram_arrives(self):
        self.expect_delivery("10.0.0.52", [bytes(range(250)) * 240])

    def test_a_queue_that_a_silent_host_has_filled_takes_the_burst_and_counts_each_drop(self):
        before = self.appliance.count("dropped_no_next_hop", "poller")
        sender = self.open(self.appliance.client, "10.0.0.2")
        for _ in range(HELD_FRAMES):
            sender.sendto(b"lost", (SILENT, PORT))
        self.expect_delivery("10.0.0.53", [bytes([number]) for number in range(20)])
        eventually(lambda: self.appliance.count("dropped_no_next_hop", "poller") - before == HELD_FRAMES, "each drop is counted once")


if __name__ == "__main__":
    main()
