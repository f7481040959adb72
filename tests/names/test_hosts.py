"""Tests rules with hosts on a real appliance: both families, denies, redirected queries, and the tools that explain them."""
import contextlib
import itertools
import json
import socket
import subprocess

from lab import client_hellos, dns_proxy, ipv6
from lab.appliance import Appliance, eventually, main, rule
from lab.dns_proxy import NXDOMAIN, OK, WEB, NamesTest, group, with_proxy
from lab.hosts import CLIENT, FAR, PATIENCE_S

TLS, WORLD6 = 443, "2001:db8:e::"
_numbers = itertools.count(1)


def clients(*rules, **more):
    return {**group(*rules), "sources": {"cidrs": ["10.0.0.0/25", "2001:db8:1::/64"]}, **more}


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def fresh_addresses():
    return dns_proxy.fresh_address(), f"{WORLD6}{next(_numbers)}"


class Hosts(NamesTest):
    @classmethod
    def make(cls) -> Appliance:
        appliance = with_proxy("hosts", dataplane={"ipv6": True}, redirect=True)
        return appliance

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        ipv6.add_ipv6(cls.appliance)
        ipv6.ip(cls.appliance.internet, f"route add local {WORLD6}/64 dev lo")
        cls.appliance.internet.run("sysctl", "-w", "net.ipv6.ip_nonlocal_bind=1", check=True)
        eventually(lambda: ipv6.INSIDE in cls.appliance.gate.run("nft", "list", "ruleset").stdout, "the proxy serves IPv6")

    def dig(self, server, *words):
        return self.appliance.client.run("dig", "-r", "+short", f"@{server}", *words).stdout.split()

    def publish(self, name, address):
        """Resolves the name to the address, in the address's family."""
        kind, server = (dns_proxy.AAAA, ipv6.INSIDE) if ":" in address else (dns_proxy.A, dns_proxy.PROXY)
        self.upstream.zone[name] = [dns_proxy.record(name, kind, socket.inet_pton(family_of(address), address))]
        self.assertEqual(self.dig(server, name, f"TYPE{kind}"), [address])

    def check(self, arrives, address, server_name=None, port=TLS):
        """Sends a ClientHello, or plain text if there is no name."""
        data = client_hellos.hello_of(server_name) if server_name else b"plain text\n"
        received, denials = b"", self.denials()
        with self.appliance.internet.socket(socket.SOCK_STREAM, family=family_of(address)) as server, \
                self.appliance.client.socket(socket.SOCK_STREAM, family=family_of(address)) as client, contextlib.suppress(TimeoutError):
            server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            server.bind((address, port))
            server.listen()
            client.settimeout(PATIENCE_S if arrives or self.passes_syn(address, port) else dns_proxy.SHUT_S)
            client.connect((address, port))
            client.sendall(data)
            with server.accept()[0] as accepted:
                accepted.settimeout(PATIENCE_S if arrives else dns_proxy.SHUT_S)
                while received != data and (more := accepted.recv(4096)):
                    received += more
        self.assertEqual(received == data, arrives, (address, server_name, port))
        eventually(lambda: arrives or self.denials() > denials, "the denial is counted")

    def passes_syn(self, address, port):
        return self.appliance.explain(address, "tcp", port, ipv6.CLIENT if ":" in address else CLIENT)["policy_allows"]

    def denials(self):
        return sum(count for key, count in self.appliance.counters().items() if "denied_by" in str(key))

    def test_a_name_with_a_port_opens_only_that_port_and_server_name(self):
        self.enforce(clients(rule("web", "allow", hosts=["*.shop.test"], proto=["tcp", "udp"], dst_ports=[TLS])))
        for address, unknown in zip(fresh_addresses(), fresh_addresses(), strict=True):
            self.publish("www.shop.test", address)
            self.check(True, address, "WWW.shop.test")
            self.check(False, address, "shop.test")
            self.check(False, address, "www.shop.test", 8443)
            self.check(False, unknown, "www.shop.test")
        self.appliance.stop()
        self.appliance.start()
        self.check(True, address, "www.shop.test")
        self.assertGreater(self.metric("dp_tls_decisions_total", outcome="allow"), 0)

    def test_a_deny_holds_for_remembered_and_unknown_addresses_and_spares_their_other_names(self):
        for address, unknown in zip(fresh_addresses(), fresh_addresses(), strict=True):
            self.enforce(clients(default_action="allow"))
            self.publish("x.bad.test", address)
            self.enforce(clients(rule("bad", "deny", hosts=[".bad.test"]), default_action="allow"))
            self.assertEqual(self.resolve("x.bad.test").rcode, NXDOMAIN)
            self.assertFalse(self.passes_syn(address, 22))
            self.check(False, unknown, "y.bad.test", 8443)
            self.check(True, unknown, "good.test")
            self.check(True, unknown)
            self.publish("good.test", address)
            self.check(True, address, "good.test")
            self.check(False, address, "x.bad.test")
            self.check(False, address)
        self.assertEqual(self.finding(sni="y.bad.test", dst_ip=unknown)["rule"], "bad")
        found = self.appliance.ctl("audit", "list", "--from", CLIENT, "--name", ".bad.test", "--port", "8443")["items"]
        self.assertEqual([each["sni"] for each in found], ["y.bad.test"])

    def test_the_server_name_of_a_denied_alias_is_denied_at_any_address_and_spares_its_target_address(self):
        self.enforce(clients(rule("bad", "deny", hosts=[".bad.test"]), default_action="allow"))
        address, other = dns_proxy.fresh_address(), dns_proxy.fresh_address()
        self.upstream.zone["cloak.test"] = [dns_proxy.record("cloak.test", dns_proxy.CNAME, dns_proxy.wire("x.bad.test"), 60),
                                            dns_proxy.address_record("x.bad.test", address)]
        self.assertEqual(self.resolve("cloak.test").rcode, NXDOMAIN)
        self.check(False, other, "cloak.test")
        self.check(True, other, "good.test")
        self.check(True, address)

    def open_with_name(self, kind, address, name):
        """Returns a function that sends a byte on the open connection and says whether it arrives."""
        server = self.enterContext(self.appliance.internet.socket(kind))
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.bind((address, TLS))
        client, hello = self.enterContext(self.appliance.client.socket(kind)), client_hellos.hello_of(name)
        if kind == socket.SOCK_STREAM:
            with server as listener:
                listener.listen()
                client.connect((address, TLS))
                server = self.enterContext(listener.accept()[0])
            client.sendall(hello)
            with server.makefile("rb") as stream:
                self.assertEqual(stream.read(len(hello)), hello)
        else:
            client.connect((address, TLS))
            for offset in (0, 1100):
                client.send(client_hellos.initial_of(offset, hello[5:][offset:offset + 1100], b"first id"))
                sender = server.recvfrom(2048)[1]
            server.connect(sender)

        def arrives(timeout_s=PATIENCE_S):
            server.settimeout(timeout_s)
            with contextlib.suppress(TimeoutError, ConnectionError):
                client.send(b"@")
                return server.recv(2048) == b"@"
            return False
        return arrives

    def test_an_open_connection_ends_with_its_name_although_another_name_keeps_the_address_open(self):
        def allow(*entries):
            return rule("web", "allow", hosts=list(entries), proto=["tcp", "udp"], dst_ports=[TLS])
        for kind, later in itertools.product((socket.SOCK_STREAM, socket.SOCK_DGRAM), (
                [allow("kept.cdn.test")], [rule("bad", "deny", hosts=["gone.cdn.test"]), allow(".cdn.test")])):
            with self.subTest(kind=kind, later=later):
                self.enforce(clients(allow(".cdn.test")))
                shared = self.learn("gone.cdn.test", self.learn("kept.cdn.test"))
                gone, kept = (self.open_with_name(kind, shared, name) for name in ("gone.cdn.test", "kept.cdn.test"))
                self.assertTrue(gone() and kept())
                listed = self.appliance.ctl("flow", "list", "--address", shared)
                self.assertEqual(sorted(flow["server_name"] for flow in listed), ["gone.cdn.test", "kept.cdn.test"])
                self.enforce(clients(*later))
                self.finding(sni="gone.cdn.test", dst_ip=shared)
                self.assertFalse(gone(dns_proxy.SHUT_S))
                self.assertTrue(kept())

    def test_queries_for_any_resolver_are_answered_by_the_proxy(self):
        self.enforce(clients(rule("web", "allow", hosts=["wired.test"])))
        address = self.upstream.add("wired.test")
        self.upstream.add("forbidden.test")
        self.appliance.gate.run("nft", "flush", "ruleset", check=True)
        eventually(lambda: "dnat" in self.appliance.gate.run("nft", "list", "ruleset").stdout, "the table is restored")
        for server, transport in itertools.product(fresh_addresses(), ("+notcp", "+tcp")):
            self.assertEqual(self.dig(server, transport, "wired.test"), [address])
        self.assertEqual(dns_proxy.exchange(self.appliance.client, dns_proxy.query("forbidden.test"), server=FAR).rcode, NXDOMAIN)
        self.assert_open(address)

    def test_explain_resolves_a_name_and_opens_nothing(self):
        self.enforce(clients(rule("web", "allow", hosts=[".explained.test"], dst_ports=[WEB])))
        address = self.upstream.add("explained.test")
        answer = self.appliance.explain("Explained.test", "tcp", WEB)
        self.assertEqual((answer["allowed"], answer["rule"], answer["dns"]["address"]), (True, "web", address))
        for name, port in (("explained.test", 22), ("other.test", WEB), ("missing.explained.test", WEB)):
            self.assertFalse(self.appliance.explain(name, "tcp", port)["allowed"])
        self.upstream.add("inner.explained.test", "10.0.0.9")
        answer = self.appliance.ctl("dns", "explain", "inner.explained.test", "--from", CLIENT)
        self.assertEqual((answer["allowed"], answer["response"]), (False, "NXDOMAIN"))
        self.assert_shut(address)

    def test_no_finding_is_recorded_while_performance_mode_is_off(self):
        self.enforce(clients())
        self.appliance.ctl("settings", "set", "performance-mode", "off")
        self.addCleanup(self.appliance.ctl, "settings", "set", "performance-mode", "on")
        self.appliance.ctl("status")  # It waits for the control loop, which applies the setting.
        self.assertEqual(self.resolve("unrecorded.test").rcode, NXDOMAIN)
        self.appliance.ctl("settings", "set", "performance-mode", "on")
        eventually(lambda: self.resolve("recorded.test") and self.appliance.ctl("audit", "list", "--name", "recorded.test")["items"], "a finding")
        self.assertEqual(self.appliance.ctl("audit", "list", "--name", "unrecorded.test")["items"], [])

    def test_events_show_a_denied_name_that_passes_the_filter(self):
        words = self.appliance.ctl_words("events", "--name", "*.wanted.test", "--from", CLIENT, "--count", "1", "-o", "json")
        with subprocess.Popen(words, stdout=subprocess.PIPE) as events:
            try:
                eventually(lambda: self.resolve("noise.test") and self.resolve("a.wanted.test") and events.poll() == 0, "an event")
            finally:
                events.kill()
            event = json.load(events.stdout)
        self.assertEqual((event["kind"], event["hostname"]), ("dns_denied", "a.wanted.test"))

    def test_the_stored_form_gets_no_warning_about_the_empty_lists_that_were_added_to_it(self):
        self.enforce(clients(rule("web", "allow", proto="tcp", dst_ports=[TLS])))
        path = self.appliance.directory / "stored.json"
        path.write_text(json.dumps(self.appliance.ctl("policy", "get")))
        self.assertEqual(self.appliance.ctl("policy", "validate", path)["warnings"], [])

    def test_the_default_binding_is_strict_and_the_file_comes_back_with_its_comments(self):
        text = """# The shop
source_groups:
  - {id: apps, mode: enforce, sources: {cidrs: [10.0.0.0/25]}, rules: [
      {id: web, action: allow, match: {dns_hostname: '^kept\\.test$', dst_ports: [80]}}]}  # only HTTP
"""
        path = self.appliance.directory / "commented.yaml"
        path.write_text(text)
        revision = self.appliance.ctl("policy", "apply", "--yes", path)["revision"]
        self.assertTrue(self.appliance.ctl("policy", "diff", path)["equivalent"])
        self.assert_shut(FAR)
        self.appliance.ctl("policy", "upgrade", path)
        self.assertEqual(self.appliance.ctl("policy", "diff", path)["examples"], [])
        self.appliance.ctl("policy", "apply", "--yes", path)
        self.assertIn('{hosts: ["kept.test"], dst_ports: [80]}}]}  # only HTTP', self.appliance.ctl_run("policy", "get").stdout)
        self.assertEqual(self.appliance.ctl("policy", "rollback", str(revision))["warnings"], [])
        self.assertEqual(self.appliance.ctl_run("policy", "get").stdout, text)
        self.upstream.add("kept.test")
        self.assertEqual(self.resolve("kept.test").rcode, OK)


if __name__ == "__main__":
    main()
