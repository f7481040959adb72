"""Tests that neither QUIC nor another resolver bypasses an HTTP rule, and that other hosts stay out of the proxy."""
import contextlib
import itertools
import socket

from lab.appliance import eventually, main, rule
from lab.client_hellos import hello_of, initial_of
from lab.dns_proxy import AAAA
from lab.hosts import FAR
from lab.service import FAR6, HTTP, HTTPS, NAME, OTHER_NAME, RESET, ServiceTest, document, request

NUMBERS = itertools.count(10)


def read_only(name, action):
    """Both actions allow GET and deny POST, if the default allows."""
    return rule("read-only", action, hosts=[name], dst_ports=[HTTP, HTTPS],
                tls={"mode": "intercept", "http": {"request": {"methods": ["GET" if action == "allow" else "POST"]}}})


class Guards(ServiceTest):
    name = "guards"

    def new_host(self):
        number = next(NUMBERS)
        self.upstream.add(f"n{number}.origin.test", f"100.128.0.{number}", 300)
        return f"n{number}.origin.test", f"100.128.0.{number}"

    def can_read(self, name, address):
        with contextlib.suppress(*RESET):
            return request(self.connect(name, address), host=name)[0] == 200

    def passes_quic(self, name, address=FAR):
        hello, family = hello_of(name)[5:], socket.AF_INET6 if ":" in address else socket.AF_INET
        with self.appliance.internet.socket(socket.SOCK_DGRAM, (address, HTTPS), family) as server, self.client.socket(socket.SOCK_DGRAM, family=family) as client:
            for offset in (1100, 0):
                client.sendto(initial_of(offset, hello[offset:offset + 1100], b"first id"), (address, HTTPS))
            server.settimeout(1.5)
            with contextlib.suppress(TimeoutError):
                return bool(server.recv(2048) and server.recv(2048))
            return False

    def test_a_client_with_another_resolver_is_reset_once_and_then_meets_the_rule(self):
        by_sni = rule("ads", "deny", tls={"sni": ["ads.test"]})
        for action, scheme, others in itertools.product(("allow", "deny"), ("http", "https"), ([], [by_sni])):
            with self.subTest((action, scheme, others)):
                name, address = self.new_host()
                self.enforce(*others, read_only(name, action), default="allow")
                self.assertEqual(request(self.connect(NAME, address, trust=self.root))[0], 200)
                self.assertNotEqual(self.curl(f"{scheme}://{name}/", "-kd", "a", address=address).returncode, 0)
                eventually(lambda name=name, address=address: self.can_read(name, address), "the name has a grant")
                self.assertRaises(RESET, request, self.connect(name, address), host=name, method="POST")
        self.assertNotIn("POST", [visit.method for visit in self.origin.visits + self.plain.visits])

    def test_only_the_addresses_of_its_hosts_reach_the_proxy(self):
        for action in ("allow", "deny"):
            self.enforce(read_only(NAME, action), default="allow")
            for name in (NAME, OTHER_NAME):
                self.resolve(name)
            self.assertTrue(self.can_read(NAME, FAR))
            self.assertEqual(request(self.connect(OTHER_NAME, trust=self.root), host=OTHER_NAME, method="POST")[0], 200)
            self.assertEqual(request(self.connect(OTHER_NAME, FAR6, trust=self.root))[1], b"hello 2001:db8:1::2")

    def test_with_any_resolver_the_first_attempt_works(self):
        for action in ("allow", "deny"):
            name, address = self.new_host()
            policy = document(read_only(name, action), default="allow")
            policy["source_groups"][0]["any_resolver"] = True
            self.appliance.apply(policy)
            self.assertTrue(self.can_read(name, address))
            self.assertRaises(RESET, request, self.connect(name, address), host=name, method="POST")

    def test_quic_is_denied_only_for_its_hosts(self):
        for action, name, address in (("allow", NAME, FAR), ("deny", NAME, FAR), ("deny", "six.origin.test", FAR6)):
            self.enforce(read_only(name, action), rule("web", "allow", hosts=[".origin.test"], dst_ports=[HTTPS]))
            self.resolve(NAME)
            self.resolve("six.origin.test", AAAA)
            self.assertFalse(self.passes_quic(name, address), action)
            eventually(lambda address=address: self.passes_quic(OTHER_NAME, address), f"another name passes beside {action} {name}")
        self.assertIn("DENIED", self.appliance.ctl_run("explain", "--from", "10.0.0.2", "--to", name, "--proto", "udp", "--dport", "443").stdout)

    def test_audit_mode_reports_both_and_opens_nothing(self):
        name, address = self.new_host()
        self.enforce(read_only(name, "allow"), default="allow", mode="audit")
        self.assertEqual(request(self.connect(name, address, trust=self.root), method="POST")[0], 200)
        eventually(lambda: self.passes_quic(name, address), "QUIC passes")
        self.findings([{"dst_ip": address, "proto": protocol, "audited": True, "rule": "read-only"} for protocol in (6, 17)])
        self.enforce(read_only(name, "allow") | {"mode": "audit"})
        self.resolve(name)
        self.assertFalse(self.passes_quic(name, address))


if __name__ == "__main__":
    main()
