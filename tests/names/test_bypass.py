"""Tests attempts to bypass hostname rules: other resolvers, Encrypted ClientHello, and another SNI at a granted address."""
import contextlib
import socket
import struct

from lab import dns_proxy
from lab.appliance import Appliance, eventually, main
from lab.client_hellos import hello_of, initial_of
from lab.dns_proxy import NamesTest, by_name, group, with_proxy
from lab.hosts import SERVER, TcpServer, answer_lines, ask, echo

TLS = 443
UDP_SEGMENT = 103


class Bypass(NamesTest):
    @classmethod
    def make(cls) -> Appliance:
        return with_proxy("bypass", close={"dns": True, "dot": True, "doh": True, "doh_networks": [SERVER], "ech": True})

    def echoes_hello(self, address: str, name: str, patience_s: float = 15, source: tuple[str, int] | None = None) -> bool:
        """Sends a ClientHello, and returns whether the server echoed all of it."""
        hello, back = hello_of(name), b""
        with self.appliance.client.connect((address, TLS), source) as connection, contextlib.suppress(TimeoutError, ConnectionResetError):
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            connection.sendall(hello)
            connection.settimeout(patience_s)
            while len(back) < len(hello):
                back += connection.recv(4096)
        return back == hello

    def serve_tls(self) -> None:
        self.addCleanup(TcpServer(self.appliance.internet, TLS, echo).close)

    def test_other_resolvers_are_closed_whatever_the_policy_allows(self) -> None:
        self.appliance.apply({"default_policy": "allow", "source_groups": [group(by_name("."))]})
        for port in (53, 853, TLS):
            self.assert_shut(SERVER, port, verdict="dropped_other_resolver")
        self.assert_open(SERVER)
        for name in ("use-application-dns.net", "mozilla.cloudflare-dns.com"):
            self.assertEqual(self.resolve(name).why, "denied: dns.close forbids other resolvers")

    def test_https_records_lose_ech(self) -> None:
        kept = b"\0\1\0" + struct.pack("!HH", 1, 3) + b"\2h2"
        self.upstream.zone["ech.allowed"] = [dns_proxy.record("ech.allowed", dns_proxy.HTTPS, kept + struct.pack("!HH", 5, 3) + b"key")]
        self.assertEqual(self.resolve("ech.allowed", dns_proxy.HTTPS).records[0], (dns_proxy.HTTPS, kept))

    def test_another_server_name_is_a_finding(self) -> None:
        self.serve_tls()
        self.enforce(group(by_name(r"\.allowed$", match_dns_binding="loose")))
        address = self.learn("shop.allowed")
        self.assertTrue(self.echoes_hello(address, "shop.allowed") and self.echoes_hello(address, "fronted.net"))
        found = self.finding(finding_type="tls_deny", dst_ip=address)
        self.assertEqual((found["sni"], found["fqdn"], found["audited"], found["count"]), ("fronted.net", "shop.allowed", True, 1))

    def test_and_a_deny_where_the_rule_is_strict(self) -> None:
        self.serve_tls()
        self.enforce(group(*(by_name(pattern, proto="tcp", dst_ports=[TLS]) for pattern in ("^one", "^two", "^three"))))
        address = self.learn("two.net", self.learn("one.net"))
        self.learn("three.net")
        self.assertTrue(self.echoes_hello(address, "one.net") and self.echoes_hello(address, "two.net", source=("0.0.0.0", 40404)))
        self.assertFalse(self.echoes_hello(address, "three.net", dns_proxy.SHUT_S))
        self.assertFalse(self.echoes_hello(address, "again.net", dns_proxy.SHUT_S, ("0.0.0.0", 40404)))  # reuses an existing flow
        self.assertFalse(self.finding(sni="three.net")["audited"])
        self.assertGreaterEqual(self.appliance.count("denied_by_server_name", "poller"), 2)

    def test_after_the_hello_and_without_one_packets_stay_in_xdp(self) -> None:
        self.addCleanup(TcpServer(self.appliance.internet, TLS, answer_lines).close)
        self.enforce(group(by_name("plain", proto="tcp")))
        with self.appliance.client.connect((self.learn("plain.net"), TLS)) as connection:
            ask(connection, "first")
            before = self.appliance.count("handed_to_poller")
            for _ in range(100):
                ask(connection, "more")
            self.assertEqual(self.appliance.count("handed_to_poller"), before)

    def test_quic_names_its_server_too(self) -> None:
        self.enforce(group(by_name("^h3", proto="udp", dst_ports=[TLS])))
        address = self.learn("h3.net")
        with self.appliance.internet.socket(socket.SOCK_DGRAM, (address, TLS)) as server, self.appliance.client.socket(socket.SOCK_DGRAM) as client:
            for name, connection_id, arriving in (("h3.net", b"first id", 2), ("other.net", b"later id", 1)):
                hello = hello_of(name)[5:]
                packets = [initial_of(1100, hello[1100:], connection_id), initial_of(0, hello[:1100], connection_id)]
                for packet in packets:
                    client.sendto(packet, (address, TLS))
                self.assertEqual([server.recv(2048) for _ in range(arriving)], packets[:arriving])
            client.sendto(packets[1], (address, TLS))
            eventually(lambda: self.appliance.count("denied_by_server_name", "poller") >= 2, "also when it comes again")
            server.settimeout(dns_proxy.SHUT_S)
            self.assertRaises(TimeoutError, server.recv, 2048)
        self.assertEqual(self.finding(sni="other.net")["proto"], socket.IPPROTO_UDP)
        self.assertIsNone(self.finding(sni="other.net")["fqdn"])


class MergedPackets(NamesTest):
    """In generic mode, a client's hello arrives as one merged packet."""
    echoes_hello, serve_tls = Bypass.echoes_hello, Bypass.serve_tls
    test_the_server_name_in_a_merged_hello_counts = Bypass.test_and_a_deny_where_the_rule_is_strict

    @classmethod
    def make(cls) -> Appliance:
        appliance = with_proxy("merged")
        appliance.config["dataplane"]["ports"] = [{"interface": name, "side": name, "mode": "generic"} for name in ("inside", "outside")]
        return appliance

    def setUp(self) -> None:
        super().setUp()
        self.appliance.client.run("ethtool", "-K", "eth0", "tx", "on", "tso", "on", check=True)

    def test_a_quic_initial_does_not_hide_behind_another_datagram(self) -> None:
        self.enforce(group(by_name("^h3", proto="udp", dst_ports=[TLS])))
        address = self.learn("h3.net")
        hello = hello_of("other.net")[5:]
        initials = [initial_of(1100, hello[1100:], b"later id"), initial_of(0, hello[:1100], b"later id")]
        harmless = bytes(len(initials[0]))
        with self.appliance.internet.socket(socket.SOCK_DGRAM, (address, TLS)) as server, self.appliance.client.socket(socket.SOCK_DGRAM) as client:
            client.sendto(harmless, (address, TLS))
            self.assertEqual(server.recv(2048), harmless)
            client.setsockopt(socket.IPPROTO_UDP, UDP_SEGMENT, len(harmless))
            client.sendto(b"".join([harmless, *initials]), (address, TLS))
            self.assertEqual([server.recv(2048) for _ in range(2)], [harmless, initials[0]])
            server.settimeout(dns_proxy.SHUT_S)
            self.assertRaises(TimeoutError, server.recv, 2048)


if __name__ == "__main__":
    main()
