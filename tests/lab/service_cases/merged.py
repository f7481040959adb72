"""Tests uploads in generic mode: a client that merges its packets gets the same results as one that does not.

The server verifies each checksum that the appliance's kernel has completed.
"""
import contextlib
import hashlib
import itertools
import random
import socket
from concurrent.futures import Future, ThreadPoolExecutor

from lab.appliance import PORTS, eventually, rule
from lab.client_hellos import hello_of
from lab.hosts import FAR
from lab.service import ADDRESSES, HTTP, HTTPS, ServiceTest

ALLOWED, DENIED, UDP_SEGMENT = "fit.test", "bad.test", 103
RULES = (rule("bad", "deny", hosts=[DENIED]), rule("rest", "allow"))


def head(host: str, framing: str = "") -> bytes:
    return f"PUT / HTTP/1.1\r\nHost: {host}\r\n{framing}\r\n".encode()


def plain(body: bytes) -> bytes:
    return head(ALLOWED, f"Content-Length: {len(body)}\r\n") + body


def chunked(body: bytes) -> bytes:
    chunks = [body[at:at + 20_000] for at in range(0, len(body), 20_000)]
    return head(ALLOWED, "Transfer-Encoding: chunked\r\n") + b"".join(b"%x\r\n%s\r\n" % (len(each), each) for each in [*chunks, b""])


def read_all(connection: socket.socket) -> bytes:
    parts = []
    with connection, contextlib.suppress(ConnectionError):
        while part := connection.recv(1 << 20):
            parts.append(part)
    return b"".join(parts)


class MergedUploads(ServiceTest):
    name = "merged"
    has_ca = False
    receives_merged_datagrams = True
    dataplane = {"ports": [{**port, "mode": "generic"} for port in PORTS["two-arm"]]}

    @classmethod
    def serve(cls, port: int, _tls: object = None) -> socket.socket:
        listener = cls.enterClassContext(cls.appliance.internet.socket(socket.SOCK_STREAM, ("::", port), socket.AF_INET6))
        listener.settimeout(cls.patience_s)
        listener.listen()
        return listener

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.appliance.internet.run("ethtool", "-K", "eth0", "gro", "off", check=True)
        cls.appliance.apply({"default_policy": "deny", "source_groups": [
            {"id": "all", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/16", "2001:db8:1::/48"]}, "rules": list(RULES)}]})

    def setUp(self) -> None:
        self.merge(True)

    def merge(self, is_on: bool) -> None:
        word = "on" if is_on else "off"
        self.client.run("ethtool", "-K", "eth0", "tx", word, "sg", word, "tso", word, "gso", word)
        self.assertIn(f"tcp-segmentation-offload: {word}", self.client.run("ethtool", "-k", "eth0").stdout)

    def begin(self, port: int = HTTP, address: str = FAR) -> tuple[socket.socket, Future[bytes]]:
        """Returns the client's socket, and what the server will have received at the end."""
        reader, client = self.enterContext(ThreadPoolExecutor(1)), self.dial(port, address)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        server = (self.plain if port == HTTP else self.origin).accept()[0]
        server.settimeout(self.patience_s)
        return client, reader.submit(read_all, server)

    def upload(self, *parts: bytes, **where: object) -> bytes:
        client, received = self.begin(**where)
        with contextlib.suppress(OSError):
            for part in parts:
                client.sendall(part)
            client.shutdown(socket.SHUT_WR)
        return received.result()

    def assert_arrives(self, *parts: bytes, **where: object) -> None:
        self.assertEqual(*(hashlib.sha256(each).hexdigest() for each in (self.upload(*parts, **where), b"".join(parts))))

    def count(self, host, name: str) -> int:
        return int(host.run("nstat", "-asz", name, check=True).stdout.split()[-2])

    def block_tcp(self) -> None:
        """The denied connections of earlier cases still retransmit, and those segments reach the poller."""
        for host, family in itertools.product((self.client, self.appliance.internet), ("-4", "-6")):
            host.run("ip", family, "rule", "add", "ipproto", "tcp", "blackhole", check=True)
            self.addCleanup(host.run, "ip", family, "rule", "delete", "ipproto", "tcp", "blackhole", check=True)

    def test_uploads_arrive_intact_with_and_without_offloads(self) -> None:
        body = random.Random(1).randbytes(400_000)
        for is_merged, card_offloads in itertools.product((True, False), ("on", "off")):
            self.merge(is_merged)
            self.appliance.gate.run("ethtool", "-K", "outside", "tx", card_offloads, "tso", card_offloads)
            for address, request in itertools.product(ADDRESSES, (plain(body), chunked(body))):
                with self.subTest(is_merged=is_merged, card_offloads=card_offloads, address=address):
                    self.assert_arrives(request, plain(b"next"), address=address)
        self.assertEqual(self.count(self.appliance.internet, "TcpInCsumErrors"), 0)

    def test_the_poller_sends_a_merged_packet_once(self) -> None:
        # Linux merges only two segments on a slow path, such as one through an emulated guest.
        self.client.run("sysctl", "-w", "net.ipv4.tcp_min_tso_segs=16", check=True)
        self.addCleanup(self.client.run, "sysctl", "-w", "net.ipv4.tcp_min_tso_segs=2", check=True)
        for address, frame in itertools.product(ADDRESSES, (plain, chunked)):
            before = self.appliance.counters()
            self.assert_arrives(frame(bytes(2_000_000)), address=address)
            after = self.appliance.counters()
            received, sent = (after[key] - before[key] for key in (("xdp", "handed_to_poller"), ("poller", "forwarded_by_poller")))
            # The poller may split a few of them, each into 46 segments at most.
            self.assertLess(sent, min(received + 4 * 46, 2_000_000 / 1500 / 2), (address, frame.__name__))

    def test_a_last_segment_of_any_length_needs_no_retransmission(self) -> None:
        self.appliance.gate.run("ethtool", "-K", "outside", "tx", "off")
        connection, received = self.begin()
        with connection:
            mss = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG)
            parts = [bytes(size) for size in (mss, mss + 1, 2 * mss - 1, 2 * mss, 2 * mss + 7)]
            busy = self.appliance.count("dropped_poller_busy", "poller")
            parts.insert(0, head(ALLOWED, f"Content-Length: {sum(map(len, parts))}\r\n"))
            for part in parts:
                connection.sendall(part)
                eventually(lambda: "unacked" not in self.client.run("ss", "-Hti", "state", "established", "dport", "=", f":{HTTP}").stdout, "an ACK", self.patience_s)
        self.assertEqual(received.result(), b"".join(parts))
        self.assertEqual(self.appliance.count("dropped_poller_busy", "poller"), busy)

    def test_a_denied_request_does_not_hide_in_a_merged_packet(self) -> None:
        for is_merged, address, frame in itertools.product((True, False), ADDRESSES, (plain, chunked)):
            self.merge(is_merged)
            arrived = self.upload(frame(bytes(200_000)) + head(DENIED) + plain(bytes(30_000)), address=address)
            self.assertNotIn(f"{DENIED}\r\n".encode(), arrived, (is_merged, address))
        self.finding(sni=DENIED)

    def test_a_merged_client_hello_passes_only_with_an_allowed_name(self) -> None:
        for is_merged, address in itertools.product((True, False), ADDRESSES):
            self.merge(is_merged)
            self.assert_arrives(hello_of(ALLOWED), port=HTTPS, address=address)
            before, hello = self.appliance.count("denied_by_server_name", "poller"), hello_of(DENIED)
            connection, server = self.dial(HTTPS, address), self.enterContext(self.origin.accept()[0])
            connection.sendall(hello)
            eventually(lambda before=before: self.appliance.count("denied_by_server_name", "poller") > before, "the denial", self.patience_s)
            server.setblocking(False)
            with contextlib.suppress(BlockingIOError, ConnectionError):
                self.assertLess(len(server.recv(len(hello))), len(hello))

    def test_with_a_lower_mtu_merged_packets_make_the_client_send_smaller_ones(self) -> None:
        set_mtu = ("ip", "link", "set", "outside", "mtu")
        body = random.Random(2).randbytes(300_000)
        self.addCleanup(self.client.run, "ip", "route", "flush", "cache")
        connection, received = self.begin()
        with connection:
            connection.sendall(plain(body))
            self.appliance.gate.run(*set_mtu, 1300, check=True)
            self.addCleanup(self.appliance.gate.run, *set_mtu, 1500)
            sent = [plain(body)]

            def has_adapted() -> bool:
                sent.append(plain(body[:9000]))
                connection.sendall(sent[-1])
                return connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG) < 1300
            eventually(has_adapted, "a smaller MSS", self.patience_s)
        self.assertTrue(received.result() == b"".join(sent))

    def test_merged_datagrams_reach_the_poller_only_with_a_long_header(self) -> None:
        short, long = b"\x40" * 1200, b"\xe0\0\0\0\1".ljust(1200)  # a Handshake packet of QUIC version 1
        self.block_tcp()
        for address in ADDRESSES:
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            server = self.enterContext(self.appliance.internet.socket(socket.SOCK_DGRAM, (address, HTTPS), family))
            client = self.enterContext(self.client.socket(socket.SOCK_DGRAM, family=family))
            client.setsockopt(socket.IPPROTO_UDP, UDP_SEGMENT, len(short))

            def punts(datagrams: list[bytes], server=server, client=client, address=address) -> bool:
                before = self.appliance.count("handed_to_poller")
                client.sendto(b"".join(datagrams), (address, HTTPS))
                order = list if self.receives_merged_datagrams else sorted  # Single datagrams overtake a punted one.
                self.assertEqual(order(server.recv(2000) for _ in datagrams), order(datagrams))
                return self.appliance.count("handed_to_poller") > before
            eventually(lambda punts=punts: not punts([short] * 40), "the flow has left the slow path", self.patience_s)
            before = self.appliance.count("forwarded_in_xdp")
            self.assertFalse(punts([short] * 40))
            self.assertEqual(self.appliance.count("forwarded_in_xdp") - before < 40, self.receives_merged_datagrams)
            for position in (1, 20, 39):
                self.assertTrue(punts([short] * position + [long] + [short] * (39 - position)), position)
            self.assertEqual(punts([short] * 3 + [long[:1]]), self.receives_merged_datagrams)
