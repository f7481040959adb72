"""Tests TLS rules without decryption, between real clients and servers of both families.

A raw socket on the server's host counts the payload that arrives, whatever the server's TCP makes of it.
"""
import contextlib
import signal
import socket
import ssl
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from lab.appliance import eventually, measured, rule
from lab.certificates import certify
from lab.hosts import FAR, TcpServer, hello_for
from lab.origins import server_context
from lab.service import ADDRESSES, HTTPS, HTTPS12, NAME, OTHER_NAME, RESET, ServiceTest, document, request, tls_rule

EXPIRED, FORGED, NAMED, RETRY, BANNER = range(2001, 2006)
PORTS = (HTTPS, HTTPS12, EXPIRED, FORGED, NAMED, RETRY, BANNER)
TCP_REPAIR, TCP_REPAIR_QUEUE, TCP_QUEUE_SEQ, TCP_FASTOPEN_NO_COOKIE = 19, 20, 21, 34
SO_RCVBUFFORCE, CAPTURE_BYTES, SYN = 33, 64 << 20, 2
ALLOW_ANY = rule("any", "allow", proto="tcp")


def allow(name="named", **tls):
    return tls_rule(name, ports=PORTS, **tls)


def deny(name="refused", **tls):
    return tls_rule(name, "deny", PORTS, **tls)


def anchored(certificate):
    return {"trust_anchors_pem": [certificate.path.read_text()]}


def in_records(hello, size):
    parts = [hello[at:at + size] for at in range(5, len(hello), size)]
    return b"".join(hello[:3] + struct.pack("!H", len(part)) + part for part in parts)


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


@dataclass(eq=False)
class Arrival:
    """What the server's host has received of one connection."""
    first_sequence: int
    payload_bytes: int = 0  # up to the last byte that arrived, so a retransmission adds nothing


class PayloadCounter:
    def __init__(self, host):
        self.sockets, self._arrivals, self._latest = [], [], {}
        for family in (socket.AF_INET, socket.AF_INET6):
            with host.entered():
                self.sockets.append(socket.socket(family, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.IPPROTO_TCP))
            self.sockets[-1].setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, CAPTURE_BYTES)

    def arrivals(self):
        """Returns all connections so far. Those of one family are in the order in which they began."""
        for raw in self.sockets:
            with contextlib.suppress(BlockingIOError):
                while True:
                    packet, (source, *_) = raw.recvfrom(1 << 16)  # Only IPv4 shows its header.
                    self._count(source, packet[(packet[0] & 15) * 4:] if raw.family == socket.AF_INET else packet)
        return list(self._arrivals)

    def _count(self, source, segment):
        source_port, port, sequence, _, offset, flags = struct.unpack_from("!HHIIBB", segment)
        if port not in PORTS:
            return
        key, is_syn, size = (source, source_port, port), bool(flags & SYN), len(segment) - (offset >> 4) * 4
        sequence += is_syn
        arrival = self._latest.get(key)
        if not arrival or (is_syn and sequence != arrival.first_sequence):
            arrival = self._latest[key] = Arrival(sequence)
            self._arrivals.append(arrival)
        if size:
            arrival.payload_bytes = max(arrival.payload_bytes, (sequence - arrival.first_sequence) % 2**32 + size)

    def close(self):
        for raw in self.sockets:
            raw.close()


def inject(host, connection, parts):
    """Sends each (offset, bytes) as one segment of the connection, past the client's own TCP."""
    connection.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
    numbers = []
    for queue in (2, 1):  # send, receive
        connection.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR_QUEUE, queue)
        numbers.append(connection.getsockopt(socket.IPPROTO_TCP, TCP_QUEUE_SEQ) % 2**32)
    connection.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, -1)
    source, destination = connection.getsockname(), connection.getpeername()
    addresses = b"".join(socket.inet_pton(connection.family, each[0]) for each in (source, destination))
    with host.entered(), socket.socket(connection.family, socket.SOCK_RAW, socket.IPPROTO_TCP) as raw:
        for offset, data in parts:
            head = struct.pack("!HHIIBBH", source[1], destination[1], (numbers[0] + offset) % 2**32, numbers[1], 5 << 4, 0x18, 512)
            summed = addresses + struct.pack("!HH", 6, 20 + len(data)) + head + data + bytes(len(data) % 2)
            raw.sendto(head + struct.pack("!HH", -int.from_bytes(summed) % 0xffff, 0) + data, (destination[0], 0))


class EveryForm:
    """The servers, and the cases for every form."""
    has_ca = False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folder, tls12 = cls.folder, ssl.TLSVersion.TLSv1_2
        cls.counter = cls.enterClassContext(contextlib.closing(PayloadCounter(cls.appliance.internet)))
        cls.serve(EXPIRED, server_context(certify(folder, "expired", cls.root, [NAME], days=-1), tls12))
        cls.no_ca = certify(folder, "no-ca", cls.root, ["no-ca.test"])
        cls.serve(FORGED, server_context(certify(folder, "forged", cls.no_ca, [NAME]), tls12))
        named = certify(folder, "named", cls.root, [NAME], subject=f"/O=Acme/CN={NAME}", key=cls.leaf.key)
        cls.serve(NAMED, server_context(named, tls12))
        context = server_context(cls.leaf)
        context.set_ecdh_curve("secp521r1")  # No client sends this key share in its first hello.
        cls.serve(RETRY, context)
        cls.enterClassContext(contextlib.closing(
            TcpServer(cls.appliance.internet, BANNER, lambda peer, _: peer.sendall(b"220 ready\r\n") or peer.recv(1))))

    def enforce(self, *rules, **more):
        super().enforce(*rules, **more)
        check = self.readiness()
        self.assertTrue(check["ok"], check)

    def open(self, name=NAME, address=FAR, port=HTTPS):
        """The client accepts any certificate, so only the appliance can refuse."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return self.enterContext(context.wrap_socket(self.dial(port, address), server_hostname=name))

    def passes_to(self, address, name=NAME, port=HTTPS):
        try:
            return request(self.open(name, address, port))[0] == 200
        except RESET:
            return False

    def passes(self, name=NAME, port=HTTPS):
        """Both families must agree."""
        results = {self.passes_to(address, name, port) for address in ADDRESSES}
        self.assertEqual(len(results), 1)
        return results.pop()

    @contextlib.contextmanager
    def new_arrivals(self):
        """After the block, the list has the connections that began in it."""
        earlier, found = len(self.counter.arrivals()), []
        yield found
        found += self.counter.arrivals()[earlier:]

    def assert_payload(self, arrivals, sizes):
        """Checks now, and again at the end of the case for a segment that comes late."""
        def check():
            self.counter.arrivals()
            self.assertEqual([each.payload_bytes for each in arrivals], sizes)
        check()
        self.addCleanup(check)

    @contextlib.contextmanager
    def nothing_arrives(self):
        """Covers the connections that begin in the block. Earlier ones may still be sending what was allowed."""
        with self.new_arrivals() as arrivals:
            yield
        self.assertTrue(arrivals, "the counter has seen no connection")
        self.assert_payload(arrivals, [0] * len(arrivals))

    def assert_reset(self, connection):
        with self.assertRaises(ConnectionResetError):
            socket.socket.recv(connection, 1)

    def test_a_server_name_decides_in_tls_12_and_13(self):
        self.enforce(allow(sni=[NAME]))
        for port, version in ((HTTPS, "TLSv1.3"), (HTTPS12, "TLSv1.2")):
            with self.new_arrivals() as allowed:
                self.assertTrue(self.passes(port=port))
            self.assertEqual([each.payload_bytes > 0 for each in allowed], [True] * len(ADDRESSES))
            self.assertEqual(self.open(port=port).version(), version)
            with self.nothing_arrives():
                self.assertFalse(self.passes("wrong.test", port))
                self.assertFalse(self.passes(None, port))
        self.finding(finding_type="tls_deny", sni="wrong.test", reason="policy")

    def test_a_hello_may_be_split_reordered_fragmented_or_in_a_syn(self):
        self.enforce(allow(sni=[NAME]))

        def in_segments(address, hello, no_delay=True):
            connection = self.dial(HTTPS, address)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, no_delay)
            for part in (hello[:3], hello[3:150], hello[150:]):
                connection.sendall(part)
            return connection

        def in_small_writes(address, hello):  # Nagle's algorithm waits for an ACK that does not come.
            return in_segments(address, hello, no_delay=False)

        def reordered(address, hello):
            connection = self.dial(HTTPS, address)
            inject(self.client, connection, [(300, hello[300:]), (100, hello[100:350]), (0, hello[:100])])
            return connection

        def in_fragments(address, hello):
            connection = self.dial(HTTPS, address)
            inject(self.client, connection, [(0, in_records(hello, 1))])  # It exceeds the MTU.
            return connection

        def merged(address, hello):
            connection = self.dial(HTTPS, address)
            connection.sendall(in_records(hello, 1))
            return connection

        def in_syn(address, hello):
            connection = self.enterContext(self.client.socket(socket.SOCK_STREAM, family=family_of(address)))
            connection.setsockopt(socket.IPPROTO_TCP, TCP_FASTOPEN_NO_COOKIE, 1)
            sent = connection.sendto(hello, socket.MSG_FASTOPEN, (address, HTTPS))
            self.assertGreaterEqual(sent, min(len(hello), 1400))
            if hello[sent:]:  # A post-quantum hello does not fit into the SYN.
                connection.sendall(hello[sent:])
            return connection

        for send in (in_segments, in_small_writes, reordered, in_fragments, merged, in_syn):
            for address in ADDRESSES:
                with self.subTest(send.__name__, address=address):
                    self.origin.forget()
                    with self.nothing_arrives():
                        self.assert_reset(send(address, in_records(hello_for(OTHER_NAME), 100)))
                    connection = send(address, in_records(hello_for(NAME), 100) if send is reordered else hello_for(NAME))
                    eventually(lambda: self.origin.senders, "the allowed hello arrives")
                    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    connection.close()

    def test_the_certificate_of_tls_12_decides(self):
        root, fingerprint = anchored(self.root), self.leaf.fingerprint()
        for expected, port, rules in (
                (True, HTTPS12, [allow(server_san=[NAME], **root)]),
                (False, HTTPS12, [allow(server_san=["wrong.test"], **root)]),
                (True, HTTPS12, [allow(fingerprint_sha256=[fingerprint], **root)]),
                (False, HTTPS12, [allow(fingerprint_sha256=[fingerprint[::-1]], **root)]),
                (False, HTTPS12, [allow(**anchored(self.ca)), ALLOW_ANY]),  # although the proxy trusts `root`
                (False, EXPIRED, [allow(**root)]),
                (False, FORGED, [allow(**anchored(self.no_ca))]),
                (True, NAMED, [allow(server_dn=f"O=Acme, CN={NAME}", **root)]),
                (False, NAMED, [allow(server_dn=f"CN={NAME}", **root)])):
            with self.subTest(port=port, keys=list(rules[0]["match"]["tls"]), expected=expected):
                self.enforce(*rules)
                self.assertEqual(self.passes(port=port), expected)
        self.assertEqual(len(self.origin12.visits), 2 * len(ADDRESSES))
        self.finding(finding_type="tls_deny", reason="bad_certificate")

    def test_one_probe_serves_a_hundred_clients(self):
        probing = {"tls13_uninspectable": "probe", **anchored(self.root)}
        self.enforce(allow(server_san=[NAME], **probing))
        self.assertTrue(self.passes())
        self.origin.forget()  # The new rule has also caused probes for the connections of earlier cases.
        with ThreadPoolExecutor(20) as pool:
            statuses = set(pool.map(lambda _: request(self.open("crowd.origin.test"))[0], range(100)))
        self.assertEqual((statuses, len(self.origin.peers)), ({200}, 101))
        self.enforce(allow(server_san=["wrong.test"], **probing))
        self.origin.forget()
        self.assertFalse(self.passes())
        self.assertEqual(self.origin.visits, [])

    def test_no_packet_reaches_the_poller_after_the_verdict(self):
        """The counter also sees late packets of earlier cases, so the transfer is repeated until it is alone."""
        def stays_in_xdp(connection):
            before = self.appliance.counters()
            self.assertEqual(len(request(connection, "/bytes/64", body=bytes(1 << 20))[1]), 64 << 16)
            after = self.appliance.counters()
            self.assertGreater(after["xdp", "forwarded_in_xdp"], before["xdp", "forwarded_in_xdp"] + 50)
            return after["xdp", "handed_to_poller"] == before["xdp", "handed_to_poller"]

        self.enforce(allow(sni=[NAME]))
        for address in ADDRESSES:
            connection = self.open(address=address)
            request(connection)
            port = connection.getsockname()[1]
            eventually(lambda connection=connection: stays_in_xdp(connection), "a transfer without the poller", self.patience_s)
            self.assertIn(NAME, [flow.get("server_name") for flow in self.appliance.flows() if flow["inside_port"] == port])


class OneArm(EveryForm, ServiceTest):
    name, form = "tlsrules-one", "one-arm"


class TwoArms(EveryForm, ServiceTest):
    name = "tlsrules"

    def test_curl_and_openssl_pass_or_are_reset(self):
        self.enforce(deny(sni=[OTHER_NAME]), ALLOW_ANY)
        for address in ADDRESSES:
            self.assertIn("hello", self.curl(f"https://{NAME}/", address=address, trust=self.root).stdout)
            with self.nothing_arrives():
                self.assertIn("reset by peer", self.curl(f"https://{OTHER_NAME}/", address=address, trust=self.root).stderr)
            done = self.client.run("openssl", "s_client", "-connect", f"[{address}]:{RETRY}", "-servername", NAME, "-msg", "-quiet",
                                   "-CAfile", self.root.path, input="GET / HTTP/1.1\r\n\r\nend\r\n", timeout=60)
            self.assertEqual((done.stdout.count("ClientHello"), done.stdout.count("200 OK")), (2, 1), done.stderr)

    def test_a_second_hello_with_a_denied_name_does_not_reach_the_server(self):
        self.enforce(deny(sni=[OTHER_NAME]), ALLOW_ANY)
        for address in ADDRESSES:
            with self.new_arrivals() as arrivals:
                connection, first = self.dial(RETRY, address), hello_for(NAME)
                connection.sendall(first)
                self.assertIn(bytes.fromhex("cf21ad74e59a6111"), connection.recv(4096))
                connection.sendall(hello_for(OTHER_NAME))
                self.assert_reset(connection)
            self.assert_payload(arrivals, [len(first)])

    def test_what_is_no_hello_is_denied_without_a_byte_at_the_server(self):
        self.enforce(allow(sni=[NAME]))
        endless = in_records(b"\x16\3\1\0\0\1" + (66 << 10).to_bytes(3) + bytes(65 << 10), 16000)
        for data in (f"GET / HTTP/1.1\r\nHost: {NAME}\r\n\r\n".encode(), b"\x17\3\3\0\6secret", endless):
            for address in ADDRESSES:
                with self.nothing_arrives(), self.assertRaises(ConnectionError):
                    connection = self.dial(HTTPS, address)
                    connection.sendall(data)
                    connection.recv(1)
        with self.assertRaises(ConnectionResetError):  # On a busy machine, the reset can arrive before connect() returns.
            self.dial(BANNER).recv(1)
        self.finding(finding_type="tls_deny", reason="unreadable_handshake")

    def test_a_deny_by_name_leaves_other_names_and_protocols_alone(self):
        self.enforce(deny(sni=["bad.com"]), ALLOW_ANY)
        with self.nothing_arrives():
            self.assertFalse(self.passes("bad.com"))
        self.assertTrue(self.passes())
        self.assertEqual(self.dial(BANNER).recv(100), b"220 ready\r\n")

    def test_tls_13_hides_the_certificate(self):
        self.enforce(allow(server_san=[NAME], **anchored(self.root)))
        self.assertFalse(self.passes())
        self.assertEqual(self.origin.visits, [])
        self.finding(finding_type="tls_deny", reason="certificate_hidden")
        self.enforce(allow(sni=[NAME], server_san=["wrong.test"], tls13_uninspectable="allow"))
        self.assertTrue(self.passes())
        self.assertFalse(self.passes(OTHER_NAME))

    def test_a_rule_change_reaches_idle_connections_after_a_restart_of_the_poller(self):
        pinned = allow("pinned", server_san=[NAME], **anchored(self.root))
        self.enforce(allow(sni=[NAME, OTHER_NAME]))
        kept = [self.open(NAME, address, HTTPS12) for address in ADDRESSES]
        ended = [self.open(OTHER_NAME, address) for address in ADDRESSES]
        for connection in kept + ended:
            request(connection)
        pid = self.appliance.poller_pid()
        self.kill(pid, signal.SIGKILL)
        eventually(lambda: self.appliance.poller_pid() not in (0, pid), "another poller", self.patience_s)
        self.enforce(allow(sni=[OTHER_NAME]), pinned)
        self.appliance.apply(document(deny(sni=[OTHER_NAME]), pinned))
        began = time.monotonic()
        for connection in ended:
            self.assert_reset(connection)
        measured(f"a new deny reset its connections {time.monotonic() - began:.2f} s after the policy was applied")
        self.assertLess(time.monotonic() - began, self.deny_within_s)
        for connection in kept:
            self.assertEqual(request(connection)[0], 200)
        self.finding(finding_type="tls_deny", sni=OTHER_NAME, reason="policy")

    def test_a_restart_of_the_proxy_ends_no_connection_and_a_stuck_one_lets_nothing_pass(self):
        self.enforce(allow(sni=[NAME]))
        connection, pid = self.open(), self.proxy_pid()
        request(connection)
        self.kill(pid, signal.SIGSTOP)
        try:
            eventually(lambda: self.is_suspended(pid), "every thread of the proxy has stopped", self.patience_s)
            with self.new_arrivals() as arrivals:
                waiting = self.dial(timeout_s=1)
                waiting.sendall(hello_for(NAME))
                self.assertRaises(TimeoutError, waiting.recv, 1)
            self.assertEqual([each.payload_bytes for each in arrivals], [0])  # The next proxy allows this hello.
        finally:
            self.kill(pid, signal.SIGKILL)
        eventually(lambda: all(map(self.passes_to, ADDRESSES)), "the poller reconnects", self.patience_s)
        eventually(lambda: all(each["ok"] for each in self.appliance.ctl("status")["checks"] if each["name"] == "service_plane"),
                   "neuwerkd reconnects", self.patience_s)
        self.assertEqual(request(connection)[0], 200)
