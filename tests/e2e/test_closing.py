"""Tests how connections end: an out-of-window reset changes nothing, and a port can be reused at once."""
import socket
import struct
import time

from lab.appliance import Appliance, LiveTest, eventually, main, measured
from lab.hosts import CLIENT, FAR, TcpServer, ask

OTHER_CLIENT = "10.0.0.3"
PORT = 7000
CLOSING_S = 1
REUSED_PORTS = range(41000, 41003)
SECOND_SYN_S = 0.9  # a lost or refused SYN is sent again after a second


def checksum(data):
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    total = (total >> 16) + (total & 0xffff)
    return ~((total >> 16) + total) & 0xffff


def send_stray_reset(host, source, destination):
    """The sequence number is old, so the receiver ignores the reset (RFC 5961)."""
    def segment(check):
        return struct.pack("!HHIIBBHHH", source[1], destination[1], 77, 0, 5 << 4, 0x04, 0, check, 0)

    pseudo = socket.inet_aton(source[0]) + socket.inet_aton(destination[0]) + struct.pack("!HH", 6, len(segment(0)))
    with host.entered():
        raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP)
    with raw:
        raw.bind((source[0], 0))
        raw.sendto(segment(checksum(pseudo + segment(0))), (destination[0], 0))


def answer_until_asked_to_close(connection, peer):
    """Every line comes back with the address that the server sees; after "close" the server closes first."""
    with connection.makefile("rwb") as stream:
        for line in stream:
            stream.write(b"%s %s:%d\n" % (line.strip(), peer[0].encode(), peer[1]))
            stream.flush()
            if line == b"close\n":
                return


class Closing(LiveTest):
    @classmethod
    def make(cls):
        return Appliance("closing", timeouts={"tcp_closing_secs": CLOSING_S})

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.appliance.client.run("ip", "address", "add", f"{OTHER_CLIENT}/24", "dev", "eth0", check=True)
        cls.server = TcpServer(cls.appliance.internet, PORT, answer_until_asked_to_close)
        cls.addClassCleanup(cls.server.close)

    def state_of(self, port):
        """Returns None if the appliance has no such flow."""
        return next((flow["state"] for flow in self.appliance.flows()
                     if flow["protocol"] == "tcp" and flow["inside_port"] == port), None)

    def segments_sent_again(self):
        """Counts the clients' retransmissions."""
        names, values = [line.split() for line in self.appliance.client.run("cat", "/proc/net/snmp").stdout.splitlines()
                         if line.startswith("Tcp:")]
        return int(values[names.index("RetransSegs")])

    def connect_and_be_closed(self, source):
        """(seconds until connected, external port); the server closes first and waits in TIME-WAIT."""
        begin = time.monotonic()
        with self.appliance.client.connect((FAR, PORT), source) as connection:
            took_s = time.monotonic() - begin
            _, outside = ask(connection, "close")
            self.assertEqual(connection.recv(1), b"")
        return took_s, outside

    def test_a_stray_reset_changes_nothing_and_a_port_serves_again(self):
        client = self.appliance.client
        connections = {}
        for whose in ("client", "server"):
            connection = connections[whose] = client.connect((FAR, PORT))
            self.addCleanup(connection.close)
            ask(connection, "hello")
            if whose == "client":
                send_stray_reset(client, connection.getsockname(), (FAR, PORT))
            else:
                send_stray_reset(self.appliance.internet, (FAR, PORT), self.server.peers[-1])
            port = connection.getsockname()[1]
            eventually(lambda port=port: self.state_of(port) == "closing",
                       f"the reset that the {whose} seems to send is seen")

        # The same client, the same port, three times in a row.
        for port in REUSED_PORTS:
            seen = [self.connect_and_be_closed((CLIENT, port)) for _ in range(3)]
            self.assertEqual({outside for _, outside in seen}, {port})
            self.assertLess(max(took_s for took_s, _ in seen), SECOND_SYN_S, f"port {port}")

        # Flows that closed after the stray resets expire, so any flow that those resets had closed would be gone too.
        eventually(lambda: not any(self.state_of(port) for port in REUSED_PORTS), "closed flows end", 30)
        for whose, connection in connections.items():
            self.assertEqual(ask(connection, "are you there?")[0], "203.0.113.1", f"reset by the {whose}")
            self.assertEqual(self.state_of(connection.getsockname()[1]), "established")

        # Another client gets ports that the server holds in TIME-WAIT. If the server takes the SYN for an old one, its
        # answer and the client's RST clear that up.
        before = self.segments_sent_again()
        seen = [self.connect_and_be_closed((OTHER_CLIENT, port)) for port in REUSED_PORTS]
        self.assertEqual([outside for _, outside in seen], list(REUSED_PORTS))
        measured(f"{len(seen)} connections from another client's ports took at most "
                 f"{max(took_s for took_s, _ in seen):.3f} s, with {self.segments_sent_again() - before} second SYNs")


if __name__ == "__main__":
    main()
