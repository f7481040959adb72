"""Tests path MTU discovery, traceroute and closed ports through real XDP and DPDK, with plain sockets.

    client ── 1500 ── [appliance] ── 1492, as with PPPoE ── internet, a router here ── 1400 ── beyond

The policy has no rule for ICMP errors: they belong to the flows that they are about.
"""
import contextlib
import errno
import socket
import struct

from lab.appliance import Appliance, LiveTest, eventually, main, policy_of, rule, shell
from lab.hosts import APPLIANCE, FAR, SERVER, Host, TcpServer

GATEWAY = "10.0.0.1"
BEYOND, BEYOND_ROUTER = "192.0.2.2", "192.0.2.1"
UPLOAD = bytes(range(256)) * 4096

# linux/in.h and linux/errqueue.h
IP_TTL, IP_MTU_DISCOVER, IP_RECVERR, IP_MTU = 2, 10, 11, 14
PMTUDISC_DONT, PMTUDISC_DO = 0, 2

TCP = rule("tcp", "allow", proto="tcp", dst_ports=[7300])
UDP = rule("udp", "allow", proto="udp", dst_ports=[7301, 33434])
PING = rule("ping", "allow", proto="icmp", icmp_types=[8])


def count_bytes(connection: socket.socket, _peer: tuple[str, int]) -> None:
    total = 0
    while data := connection.recv(65536):
        total += len(data)
    connection.sendall(b"%d" % total)


class Path(LiveTest):
    @classmethod
    def make(cls) -> Appliance:
        return Appliance("path", start=False)

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        here, there = cls.appliance.internet.namespace, f"{cls.appliance.prefix}-beyond"
        remove = f"nw_end_processes {there}; ip netns delete {there} 2>/dev/null || true"
        shell(remove)  # the leftovers of a killed run
        cls.addClassCleanup(shell, remove)
        shell(f"""
            nw_namespace {there}
            nw_cable {here} beyond - {there} eth0 -
            nw_in {here} sysctl -qw net.ipv4.ip_forward=1
            ip -n {here} address add {BEYOND_ROUTER}/24 dev beyond
            ip -n {there} address add {BEYOND}/24 dev eth0
            ip -n {here} link set beyond mtu 1400
            ip -n {there} link set eth0 mtu 1400
            ip -n {there} route add default via {BEYOND_ROUTER} advmss 1460  # it knows nothing of its own link
        """)
        cls.beyond = Host(there)
        cls.appliance.gate.run("ip", "link", "set", "outside", "mtu", "1492", check=True)
        cls.appliance.start()
        cls.appliance.apply(policy_of(TCP, UDP, PING))
        cls.appliance.warm_up()
        for host in (cls.beyond, cls.appliance.internet):
            cls.addClassCleanup(TcpServer(host, 7300, count_bytes).close)

    def setUp(self) -> None:
        self.appliance.client.run("ip", "route", "flush", "cache", check=True)

    def upload(self, address: str) -> int:
        """Returns the resulting segment size."""
        with self.appliance.client.connect((address, 7300)) as connection:
            connection.sendall(UPLOAD)
            connection.shutdown(socket.SHUT_WR)
            self.assertEqual(connection.recv(20), b"%d" % len(UPLOAD))
            return connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG)

    def talk(self, address: str, port: int = 7301, discover: int = PMTUDISC_DO, ttl: int = 64) -> socket.socket:
        made = self.appliance.client.socket(socket.SOCK_DGRAM)
        self.addCleanup(made.close)
        made.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, discover)
        made.setsockopt(socket.IPPROTO_IP, IP_TTL, ttl)
        made.setsockopt(socket.IPPROTO_IP, IP_RECVERR, 1)
        made.connect((address, port))
        return made

    def error_of(self, made: socket.socket) -> tuple[str, int, int, int]:
        """(sender, ICMP type, code, MTU) that the kernel holds for a socket."""
        def read() -> tuple | None:
            with contextlib.suppress(BlockingIOError):
                return made.recvmsg(2048, 512, socket.MSG_ERRQUEUE | socket.MSG_DONTWAIT)
            return None
        _, ancillary, _, _ = eventually(read, "an ICMP error", 5)
        data = next(data for level, kind, data in ancillary if (level, kind) == (socket.IPPROTO_IP, IP_RECVERR))
        _, _, kind, code, _, info, _ = struct.unpack("=IBBBBII", data[:16])
        return socket.inet_ntoa(data[20:24]), kind, code, info

    # Path MTU

    def test_an_upload_through_a_narrow_link_far_away_completes(self) -> None:
        self.upload(BEYOND)
        learned = self.appliance.client.run("ip", "route", "get", BEYOND, check=True).stdout
        self.assertIn("mtu 1400", learned)

    def test_an_upload_through_our_own_narrow_port_completes_and_no_segment_is_too_big(self) -> None:
        before = self.appliance.count("dropped_too_big", "poller")
        self.assertLessEqual(self.upload(FAR), 1492 - 40)
        self.assertEqual(self.appliance.count("dropped_too_big", "poller"), before)

    def test_a_port_that_becomes_narrower_is_noticed(self) -> None:
        def set_mtu(size: int) -> None:
            self.appliance.gate.run("ip", "link", "set", "outside", "mtu", str(size), check=True)

        def has_clamped() -> bool:
            self.setUp()
            before = self.appliance.count("dropped_too_big", "poller")
            return self.upload(FAR) <= 1300 - 40 and self.appliance.count("dropped_too_big", "poller") == before
        self.addCleanup(set_mtu, 1492)
        set_mtu(1300)
        eventually(has_clamped, "both ends are told the new size")

    def test_the_sender_of_an_oversized_packet_gets_an_icmp_error(self) -> None:
        for address, size, who, mtu in ((FAR, 1500, GATEWAY, 1492), (BEYOND, 1450, SERVER, 1400)):
            with self.subTest(address):
                made = self.talk(address)
                made.send(bytes(size - 28))
                self.assertEqual(self.error_of(made), (who, 3, 4, mtu))
                self.assertEqual(made.getsockopt(socket.IPPROTO_IP, IP_MTU), mtu)

    def test_a_datagram_that_may_be_split_arrives_whole(self) -> None:
        server = self.appliance.internet.socket(socket.SOCK_DGRAM, (FAR, 7301))
        self.addCleanup(server.close)
        made = self.talk(FAR, discover=PMTUDISC_DONT)
        for what in ("the first packet of a flow", "a later one"):
            with self.subTest(what):
                made.send(UPLOAD[:1472])
                received, peer = server.recvfrom(65536)
                self.assertEqual((received, peer[0]), (UPLOAD[:1472], APPLIANCE))

    # Hops and closed ports

    def test_every_hop_of_a_traceroute_answers(self) -> None:
        for ttl, expected in ((1, (GATEWAY, 11, 0, 0)), (2, (SERVER, 11, 0, 0)), (3, (BEYOND, 3, 3, 0))):
            with self.subTest("udp", ttl=ttl):
                made = self.talk(BEYOND, 33434, ttl=ttl)
                made.send(b"where are you?")
                self.assertEqual(self.error_of(made), expected)
            with self.subTest("icmp", ttl=ttl):
                said = self.appliance.client.run("ping", "-c", "1", "-W", "2", "-t", str(ttl), BEYOND).stdout
                self.assertIn(f"From {expected[0]} icmp_seq=1 Time to live exceeded" if ttl < 3 else "1 received", said)
        for ttl in (1, 2):
            with self.subTest("tcp", ttl=ttl), self.appliance.client.socket(socket.SOCK_STREAM) as made:
                made.setsockopt(socket.IPPROTO_IP, IP_TTL, ttl)
                made.setsockopt(socket.IPPROTO_IP, IP_RECVERR, 1)
                with self.assertRaises(OSError) as raised:
                    made.connect((BEYOND, 7300))
                self.assertEqual(raised.exception.errno, errno.EHOSTUNREACH)

    def test_a_traceroute_to_the_gateway_ends_there(self) -> None:
        for address in (GATEWAY, APPLIANCE):
            with self.subTest(address):
                made = self.talk(address, 33434)
                made.send(b"are you there?")
                self.assertEqual(self.error_of(made), (address, 3, 3, 0))

    def test_a_server_learns_that_its_client_is_gone(self) -> None:
        server = self.appliance.internet.socket(socket.SOCK_DGRAM, (FAR, 7301))
        self.addCleanup(server.close)
        with self.talk(FAR) as made:
            made.send(b"hello")
            _, peer = server.recvfrom(100)
        server.connect(peer)
        server.send(b"an answer")
        with self.assertRaises(ConnectionRefusedError):
            server.recv(100)

    def test_a_ping_of_this_host_itself_keeps_its_errors(self) -> None:
        said = self.appliance.gate.run("ping", "-c", "1", "-W", "2", "-t", "1", BEYOND).stdout
        self.assertIn(f"From {SERVER} icmp_seq=1 Time to live exceeded", said)


if __name__ == "__main__":
    main()
