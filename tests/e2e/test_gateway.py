"""Tests rejects, port forwards, hairpinning, inbound IPv6, internal rules and tunnel protocols, between real sockets."""
import errno
import os
import socket
import subprocess
import threading
import time

from lab.appliance import Appliance, LiveTest, eventually, main, rule
from lab.hosts import APPLIANCE, CLIENT, FAR, SERVER, Host
from lab.ipv6 import CLIENT as CLIENT6, FAR as FAR6, add_ipv6, dual, ip, pings

TARGET = "10.0.0.80"
ALLOW = rule("all", "allow")
FORWARD = {"id": "web", "from": [f"{FAR}/32", "10.0.0.0/24"], "proto": ["tcp", "udp"], "ports": [443], "forward_to": f"{TARGET}:8443"}
SILENCE_S = 0.3


class TwoArms(LiveTest):
    form = "two-arm"

    @classmethod
    def make(cls):
        made = Appliance("gateway", cls.form, ipv6=True)
        made.config["policy"]["internal_cidr"] = ["10.0.0.0/8", "2001:db8:1::/48"]
        return made

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.inside, cls.outside = cls.appliance.client, cls.appliance.internet
        add_ipv6(cls.appliance)
        ip(cls.inside, f"address add {TARGET}/24 dev eth0")
        cls.appliance.apply(dual(ALLOW))
        eventually(lambda: pings(cls.inside, FAR6), "an IPv6 ping")

    def bound(self, host, address, port=0, kind=socket.SOCK_STREAM):
        return self.enterContext(host.socket(kind, (address, port), socket.AF_INET6 if ":" in address else socket.AF_INET))

    def connect(self, client, destination, listener):
        """Returns the server's end, after 200 kB have passed in each direction."""
        listener.listen()
        client.connect(destination)
        server = self.enterContext(listener.accept()[0])
        server.settimeout(client.gettimeout())
        data = bytes(range(250)) * 800
        for sender, receiver in ((client, server), (server, client)):
            threading.Thread(target=sender.sendall, args=(data,), daemon=True).start()
            with receiver.makefile("rb") as stream:
                self.assertEqual(stream.read(len(data)), data)
        return server

    def assert_silent(self, client, destination):
        client.settimeout(SILENCE_S)
        self.assertRaises(TimeoutError, client.connect, destination)
        client.close()

    def assert_reset(self, sender, receiver):
        sender.send(b"denied")
        for end in (sender, receiver):
            self.assertRaises(ConnectionResetError, end.recv, 10)

    def test_reject_refuses_at_once_and_deny_stays_silent(self):
        self.appliance.apply({**dual(rule("ssh", "deny", dst_ports=[22])), "default_policy": "reject"})
        for source, destination, error in ((CLIENT, FAR, errno.EHOSTUNREACH), (CLIENT6, FAR6, errno.EACCES)):
            self.bound(self.outside, destination, 25).listen()
            self.assertRaises(ConnectionRefusedError, self.bound(self.inside, source).connect, (destination, 25))
            self.assert_silent(self.bound(self.inside, source), (destination, 22))
            datagrams = self.bound(self.inside, source, kind=socket.SOCK_DGRAM)
            datagrams.connect((destination, 123))
            datagrams.send(b"time")
            with self.assertRaises(OSError) as raised:
                datagrams.recv(10)
            self.assertEqual(raised.exception.errno, error)
        self.assertIn("Administratively prohibited", self.inside.run("ping", "-c", "1", FAR6).stdout)
        self.assert_silent(self.bound(self.outside, FAR), (APPLIANCE, 25))

    def test_rejects_are_rate_limited(self):
        self.appliance.apply(dual(rule("all", "reject")))
        flood = self.bound(self.inside, TARGET, kind=socket.SOCK_DGRAM)
        before, begin = self.appliance.count("denied_by_rule", "poller"), time.monotonic()
        for _ in range(20_000):
            flood.sendto(b"x", (FAR, 123))
        allowed = 1000 * (time.monotonic() - begin + 1) * os.cpu_count()
        self.assertRaises(ConnectionRefusedError, self.bound(self.inside, CLIENT).connect, (FAR, 25))
        self.assertIn(self.appliance.count("denied_by_rule", "poller") - before, range(100, int(allowed)))

    def test_a_new_policy_resets_both_ends(self):
        for source, destination in ((CLIENT, FAR), (CLIENT6, FAR6)):
            self.appliance.apply(dual(ALLOW))
            client = self.bound(self.inside, source)
            server = self.connect(client, (destination, 7000), self.bound(self.outside, destination, 7000))
            self.appliance.apply(dual())
            self.assert_reset(client, server)

    def test_a_forward_serves_its_sources_and_inside_clients_until_it_is_removed(self):
        listener = self.bound(self.inside, TARGET, 8443)
        for host, source, seen in ((self.outside, FAR, FAR), (self.inside, CLIENT, APPLIANCE)):
            self.appliance.apply({**dual(), "inbound": [FORWARD]})
            client = self.bound(host, source)
            server = self.connect(client, (APPLIANCE, 443), listener)
            self.assertEqual(server.getpeername()[0], seen)
            self.assert_silent(self.bound(self.outside, SERVER), (APPLIANCE, 443))
            self.appliance.apply({**dual(ALLOW), "inbound": [FORWARD]})
            server.send(b"still")
            self.assertEqual(client.recv(10), b"still")
            self.appliance.apply(dual(ALLOW))
            self.assert_reset(client, server)

    def test_a_forward_carries_fragments_and_obeys_a_block_of_its_target(self):
        self.appliance.apply({**dual(), "inbound": [FORWARD]})
        server = self.bound(self.inside, TARGET, 8443, socket.SOCK_DGRAM)
        sources = ((self.outside, FAR), (self.inside, CLIENT))
        for host, source in sources:
            client = self.bound(host, source, kind=socket.SOCK_DGRAM)
            for size in (10, 4000):
                client.sendto(bytes(size), (APPLIANCE, 443))
                server.sendto(*server.recvfrom(5000))
                self.assertEqual(client.recvfrom(5000), (bytes(size), (APPLIANCE, 443)))
        self.appliance.ctl("block", TARGET, "--for", "10m")
        self.addCleanup(self.appliance.ctl_run, "unblock", TARGET)
        for host, source in sources:
            for size in (10, 4000):
                self.bound(host, source, kind=socket.SOCK_DGRAM).sendto(bytes(size), (APPLIANCE, 443))
        client.sendto(b"old flow", (APPLIANCE, 443))
        server.settimeout(SILENCE_S)
        self.assertRaises(TimeoutError, server.recv, 5000)

    def test_an_inbound_rule_opens_one_ipv6_port_and_ping(self):
        opened = {"from": ["2001:db8:f::/48"], "to": [CLIENT6]}
        self.appliance.apply({**dual(), "inbound": [{"id": "ssh", "proto": "tcp", "ports": [22], **opened}, {"id": "ping", "proto": "icmpv6", **opened}]})
        client = self.bound(self.outside, FAR6)
        server = self.connect(client, (CLIENT6, 22), self.bound(self.inside, CLIENT6, 22))
        self.assertTrue(eventually(lambda: pings(self.outside, CLIENT6, "-I", FAR6), "an inbound ping"))
        self.assert_silent(self.bound(self.outside, FAR6), (CLIENT6, 23))
        self.appliance.apply(dual(ALLOW))
        self.assert_reset(server, client)

    def test_an_internal_rule_connects_two_inside_networks(self):
        other = Host(f"{self.appliance.prefix}-other")
        subprocess.run(["ip", "netns", "add", other.namespace], check=True)
        self.addCleanup(subprocess.run, ["ip", "netns", "delete", other.namespace], check=False)
        # The other network lies behind the client, whose own packets for it go to the appliance first.
        ip(self.inside, f"link add other type veth peer name eth0 netns {other.namespace}")
        for words in ("address add 10.0.1.1/32 dev other", "link set other up", "route add 10.0.1.2 dev other table 7", "rule add iif eth0 table 7"):
            ip(self.inside, words)
        for words in ("address add 10.0.1.2/24 dev eth0", "link set eth0 up", "route add default via 10.0.1.1"):
            ip(other, words)
        self.inside.run("sysctl", "-w", "net.ipv4.ip_forward=1", "net.ipv4.conf.all.accept_local=1", check=True)
        ip(self.appliance.gate, f"route add 10.0.1.0/24 via {CLIENT}")
        listener = self.bound(other, "10.0.1.2", 5432)
        self.appliance.apply(dual(ALLOW))
        self.assert_silent(self.bound(self.inside, CLIENT), ("10.0.1.2", 5432))
        self.appliance.apply(dual(rule("db", "allow", internal=True, proto="tcp", dst_ports=[5432])))
        self.assertEqual(self.connect(self.bound(self.inside, CLIENT), ("10.0.1.2", 5432), listener).getpeername()[0], CLIENT)

    def raw(self, host, address, protocol):
        with host.entered():
            made = self.enterContext(socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_RAW, protocol))
        made.bind((address, 0))
        made.settimeout(15)
        return made

    def test_esp_and_gre_pass_only_by_name(self):
        for name, protocol in (("esp", 50), ("gre", 47)):
            for source, destination, seen in ((CLIENT, FAR, APPLIANCE), (CLIENT6, FAR6, CLIENT6)):
                client, server = self.raw(self.inside, source, protocol), self.raw(self.outside, destination, protocol)
                self.appliance.apply({**dual(ALLOW), "default_policy": "allow"})
                client.sendto(b"must not pass", (destination, 0))
                self.appliance.apply(dual(rule("vpn", "allow", proto=name)))
                for payload in (b"12345678" * 4, b"12345678" * 400):
                    client.sendto(payload, (destination, 0))
                    data, peer = server.recvfrom(5000)
                    self.assertEqual((data[-len(payload):], peer[0]), (payload, seen))
                    server.sendto(payload, peer)
                    self.assertTrue(client.recv(5000).endswith(payload))


class OneArm(TwoArms):
    form = "one-arm"


if __name__ == "__main__":
    main()
