"""Tests IPv6 through a real appliance, between real sockets, while IPv4 is translated."""
import json
import os
import signal
import socket
import struct
import threading
import unittest

from lab.appliance import MODE, Appliance, LiveTest, eventually, main, rule
from lab.hosts import PATIENCE_S, Host
from lab.ipv6 import CLIENT, FAR, INSIDE, OUTSIDE, ROUTER, add_ipv6, dual, ip, pings

ALLOWED, DENIED, SERVICE = 443, 25, 2222
RULES = (rule("mail", "deny", dst_cidrs=["2001:db8:f::/48"], dst_ports=[DENIED]),
         rule("ping", "allow", proto="icmpv6", icmp_types=[128]),
         rule("ping4", "allow", proto="icmp", icmp_types=[8]),
         rule("web", "allow", dst_cidrs=["2001:db8:f::/48", "198.51.100.0/24"], dst_ports=[DENIED, ALLOWED]))


class TwoArms(LiveTest):
    appliance: Appliance
    form = "two-arm"

    @classmethod
    def make(cls) -> Appliance:
        made = Appliance("ipv6", cls.form, policy=dual(*RULES), ipv6=True, host_services=[{"proto": "tcp", "port": SERVICE}])
        if cls.form == "one-arm":
            made.config["policy"]["internal_cidr"] = ["10.0.0.0/8", "2001:db8:1::/48"]
        return made

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        add_ipv6(cls.appliance)
        eventually(lambda: pings(cls.appliance.client, FAR), "a ping")
        eventually(lambda: cls.appliance.explain(INSIDE, "tcp", 1, CLIENT)["verdict"] == "dropped_own_address", "its address is known")

    def open(self, host: Host, kind: int, bound: tuple[str, int] | None = None, protocol: int = 0) -> socket.socket:
        with host.entered():
            made = self.enterContext(socket.socket(socket.AF_INET6, kind, protocol))
        made.settimeout(PATIENCE_S)
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if bound:
            made.bind(bound)
        return made

    def connection(self, caller: Host, callee: Host, address: tuple[str, int]) -> tuple[socket.socket, socket.socket]:
        with self.open(callee, socket.SOCK_STREAM, address) as listener:
            listener.listen()
            near = self.open(caller, socket.SOCK_STREAM)
            near.connect(address)
            far = self.enterContext(listener.accept()[0])
        far.settimeout(PATIENCE_S)
        return near, far

    def expect_drop(self, verdict: str, host: Host, address: tuple[str, int]) -> None:
        def count() -> int:
            return int(self.appliance.count(verdict) + self.appliance.count(verdict, "poller"))
        before = count()
        with self.open(host, socket.SOCK_STREAM) as caller:
            caller.setblocking(False)
            caller.connect_ex(address)
            eventually(lambda: count() > before, verdict)

    def test_a_download_goes_through_xdp_with_the_address_of_its_client(self) -> None:
        near, far = self.connection(self.appliance.client, self.appliance.internet, (FAR, ALLOWED))
        self.assertEqual(far.getpeername()[:2], near.getsockname()[:2])
        before, content = self.appliance.count("forwarded_in_xdp"), os.urandom(1 << 20)
        threading.Thread(target=far.sendall, args=(content,), daemon=True).start()
        with near.makefile("rb") as stream:
            self.assertEqual(stream.read(len(content)), content)
        self.assertGreater(self.appliance.count("forwarded_in_xdp") - before, 15 if MODE else 700)  # Generic mode counts merged packets.
        self.assertIn(f"[{FAR}]:{ALLOWED}", self.appliance.ctl_run("flow", "list", "--address", "2001:db8:f::/48").stdout)
        self.assertTrue(pings(self.appliance.client, "198.51.100.10"))

    def test_what_policy_denies_and_unsolicited_traffic_is_dropped(self) -> None:
        self.expect_drop("denied_by_rule", self.appliance.client, (FAR, DENIED))
        self.expect_drop("denied_by_default", self.appliance.client, (ROUTER, ALLOWED))
        self.expect_drop("dropped_no_flow" if self.form == "two-arm" else "dropped_external_source", self.appliance.internet, (CLIENT, ALLOWED))
        eventually(lambda: f"[{FAR}]:{DENIED}" in self.appliance.ctl_run("audit", "list").stdout, "a finding")

    def test_explain_knows_rule_and_route(self) -> None:
        answer = self.appliance.explain(FAR, "icmpv6", source=CLIENT)
        self.assertEqual([answer[key] for key in ("allowed", "rule", "gateway", "external_address")], [True, "ping", "fe80::10", ""])
        self.assertIn("both be IPv4 or both be IPv6", self.appliance.ctl_run("explain", "--from", "10.0.0.2", "--to", FAR, "--proto", "icmp").stderr)

    def test_datagrams_in_fragments_arrive_both_ways(self) -> None:
        server = self.open(self.appliance.internet, socket.SOCK_DGRAM, (FAR, ALLOWED))
        client, content = self.open(self.appliance.client, socket.SOCK_DGRAM), os.urandom(5000)
        client.sendto(content, (FAR, ALLOWED))
        server.sendto(*server.recvfrom(65536))
        self.assertEqual(client.recv(65536), content)
        self.assertTrue(pings(self.appliance.client, FAR, "-s", 4000))

    def test_options_hide_no_port(self) -> None:
        allowed, denied = (self.open(self.appliance.internet, socket.SOCK_DGRAM, (FAR, port)) for port in (ALLOWED, DENIED))
        client = self.open(self.appliance.client, socket.SOCK_DGRAM)
        client.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_DSTOPTS, bytes([0, 0, 1, 4, 0, 0, 0, 0]))
        for port in (DENIED, ALLOWED):
            client.sendto(b"with options", (FAR, port))
        self.assertEqual(allowed.recv(100), b"with options")
        denied.setblocking(False)
        self.assertRaises(BlockingIOError, denied.recv, 100)

    def test_errors_reach_the_sender(self) -> None:
        self.assertIn("Time exceeded", self.appliance.client.run("ping", "-c", "1", "-W", "5", "-t", "1", FAR).stdout)
        for address in (FAR, INSIDE):
            client = self.open(self.appliance.client, socket.SOCK_DGRAM)
            client.connect((address, ALLOWED))
            client.send(b"anybody?")
            self.assertRaises(ConnectionRefusedError, client.recv, 100)

    def test_the_host_offers_its_services_alone_and_gets_its_answers(self) -> None:
        client, gate, internet = self.appliance.client, self.appliance.gate, self.appliance.internet
        self.connection(client, gate, (INSIDE, SERVICE))
        self.open(gate, socket.SOCK_STREAM, ("::", SERVICE + 1)).listen()
        self.expect_drop("dropped_own_address", internet, (OUTSIDE, SERVICE + 1))
        near, far = self.connection(gate, internet, (FAR, 8000))
        far.sendall(b"answer")
        self.assertEqual(near.recv(100), b"answer")
        self.assertTrue(pings(gate, FAR, "-s", 3000))

    def test_a_connection_outlives_the_poller_and_ends_with_its_rule(self) -> None:
        near, far = self.connection(self.appliance.client, self.appliance.internet, (FAR, ALLOWED))
        poller = self.appliance.poller_pid()
        os.kill(poller, signal.SIGKILL)
        eventually(lambda: self.appliance.poller_pid() not in (0, poller) and pings(self.appliance.client, FAR), "another poller")
        far.sendall(b"still there")
        self.assertEqual(near.recv(100), b"still there")
        self.addCleanup(self.appliance.apply, dual(*RULES))
        self.appliance.apply(dual(*RULES[:-1]))
        for end in (near, far):
            end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        near.sendall(b"no more")
        eventually(lambda: all(flow["inside_port"] != near.getsockname()[1] for flow in self.appliance.flows()), "the flow ends")
        far.setblocking(False)
        self.assertRaises(ConnectionResetError, far.recv, 100)

    def test_a_router_with_another_mac_is_found(self) -> None:
        ip(self.appliance.internet, "link set eth0 address 02:00:00:00:02:66")
        ip(self.appliance.gate, f"-6 neigh delete fe80::10 dev {self.appliance.outside}")
        eventually(lambda: pings(self.appliance.client, FAR), "a ping")
        ip(self.appliance.gate, "-4 neigh flush all")
        eventually(lambda: pings(self.appliance.client, "198.51.100.10"), "one of IPv4")


class OneArm(TwoArms):
    form = "one-arm"


class Restarts(unittest.TestCase):
    def test_it_is_off_until_the_configuration_says_so_and_a_narrow_link_is_reported(self) -> None:
        with Appliance("ipv6", policy=dual(*RULES)) as appliance:
            add_ipv6(appliance)
            eventually(lambda: not pings(appliance.client, FAR, "-W", "0.2") and appliance.count("dropped_ipv6"), "it is dropped")
            self.assertEqual(appliance.explain(FAR, "tcp", ALLOWED, CLIENT)["verdict"], "dropped_ipv6")
            self.assertIn("dataplane.ipv6 is off", appliance.ctl_run("policy", "apply", "-", input=json.dumps(dual(*RULES[1:]))).stdout)
            appliance.stop()
            appliance.config["dataplane"]["ipv6"] = True
            ip(appliance.gate, "link set outside mtu 1400")
            appliance.start()
            eventually(lambda: pings(appliance.client, FAR), "a ping")
            self.assertIn("mtu=1400", appliance.client.run("ping", "-c", "1", "-W", "5", "-s", "1400", FAR).stdout)


if __name__ == "__main__":
    main()
