"""Tests hosts for clients whose DNS queries never pass the appliance."""
import socket

from lab.appliance import main, rule
from lab.dns_proxy import address_record
from lab.hosts import APPLIANCE, FAR
from lab.service import HTTP, HTTPS, NAME, OTHER_NAME, RESET, ServiceTest, document, intercept, request, tls_rule

# Nothing answers at these addresses, so a connection that works went to another one.
STRANGER, STRANGER6 = "100.128.0.66", "2001:db8:f::66"
HELLO = (200, f"hello {APPLIANCE}".encode())


def allow(*names, **match):
    return rule(names[0], "allow", hosts=list(names), **match)


class AnyResolver(ServiceTest):
    name = "any-resolver"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.appliance.internet.run("nft", f"""add table inet t; add chain inet t in {{ type filter hook prerouting priority 0; }}
                                              add rule inet t in ip daddr {STRANGER} counter drop
                                              add rule inet t in ip6 daddr {STRANGER6} counter drop
                                              add rule inet t in ip daddr 100.128.0.67 tcp dport 443 reject with tcp reset""", check=True)

    def tearDown(self):
        self.assertEqual(self.appliance.internet.run("nft", "list table inet t").stdout.count("packets 0 "), 2)
        super().tearDown()

    def enforce(self, *rules, **more):
        policy = document(*rules, **more)
        policy["source_groups"][0]["any_resolver"] = True
        self.appliance.apply(policy)

    def fetch(self, name, address=STRANGER):
        return request(self.connect(name, address, trust=self.root), host=name)

    def test_the_connection_goes_to_our_address_of_the_name(self):
        self.enforce(allow(NAME, "six.origin.test"))
        self.assertEqual(self.fetch(NAME), HELLO)
        self.assertEqual(self.fetch("six.origin.test", STRANGER6)[0], 200)
        self.assertRaises(RESET, self.fetch, OTHER_NAME)
        self.finding(finding_type="tls_deny", sni=OTHER_NAME, dst_ip=STRANGER)

    def test_each_request_of_plain_http_is_checked(self):
        self.enforce(allow(NAME))
        connection = self.dial(HTTP, STRANGER)
        self.assertEqual([request(connection), request(connection)], [HELLO, HELLO])
        self.assertRaises(RESET, request, connection, host=OTHER_NAME)
        slow = self.dial(HTTP, STRANGER)
        slow.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for byte in f"GET / HTTP/1.1\r\nAccept: */*\r\nHost: {NAME}:81\r\n\r\n".encode():
            slow.sendall(bytes([byte]))
        self.assertIn(b" 200 ", slow.recv(99))

    def test_a_connection_without_a_usable_name_is_reset(self):
        self.upstream.add("inner.origin.test", "10.0.0.2")
        self.enforce(allow("missing.origin.test", "inner.origin.test"))
        for name in ("missing.origin.test", "inner.origin.test", STRANGER):
            self.assertRaises(RESET, self.fetch, name)
            self.assertRaises(RESET, request, self.dial(HTTP, STRANGER), host=name)
        other = self.dial(22, STRANGER)
        other.sendall(b"SSH-2.0-client\r\n")
        self.assertRaises(ConnectionError, other.recv, 1)
        self.finding(sni="missing.origin.test", reason="upstream_failed")

    def test_a_dead_or_denied_address_of_the_name_is_skipped(self):
        self.upstream.zone["many.origin.test"] = [address_record("many.origin.test", each) for each in (STRANGER, "100.128.0.67", FAR)]
        self.enforce(rule("not-there", "deny", dst_ips=[STRANGER]), allow("many.origin.test"))
        self.assertEqual(self.fetch("many.origin.test", "100.128.0.68"), HELLO)

    def test_an_open_address_needs_no_proxy_for_any_allowed_name(self):
        proxied = self.count_proxied_packets()
        for more in ([], [tls_rule("ads", "deny", sni=["ads.test"])]):
            self.enforce(*more, allow(NAME), allow("unasked.origin.test"), rule("partner", "allow", dst_ips=["100.128.0.9"]))
            self.resolve()
            self.assertEqual(self.fetch("unasked.origin.test", FAR), HELLO)
            self.assertEqual(request(self.dial(HTTP), host="unasked.origin.test"), HELLO)
            self.assertEqual(self.fetch(OTHER_NAME, "100.128.0.9"), HELLO)
            self.assertRaises(RESET, self.fetch, OTHER_NAME, FAR)
            self.assertEqual(self.appliance.count("passed_to_proxy"), proxied)

    def test_tls_and_http_rules_apply_too(self):
        docs = intercept("docs", request={"path": {"prefix": ["/docs"]}})
        docs["match"]["hosts"] = [NAME]
        self.enforce(docs, allow(OTHER_NAME, tls={"sni": [OTHER_NAME]}))
        connection = self.connect(address=STRANGER)
        self.assertEqual(request(connection, "/docs"), HELLO)
        self.assertRaises(RESET, request, connection, "/other")
        self.assertEqual(self.fetch(OTHER_NAME), HELLO)

    def test_audit_mode_proxies_nothing_and_reports_only_unlisted_names(self):
        proxied = self.count_proxied_packets()
        self.enforce(allow(NAME), rule("rest", "deny"), mode="audit")
        for name, address in ((NAME, "100.128.0.10"), (OTHER_NAME, "100.128.0.11")):
            self.assertEqual([self.fetch(name, address), request(self.dial(HTTP, address), host=name)], [HELLO, HELLO])
        self.dial(HTTPS, "100.128.0.12").sendall(b"SSH-2.0-client\r\n")
        self.findings([{"dst_ip": "100.128.0.12"}, *({"sni": OTHER_NAME, "dst_port": port, "audited": True} for port in (HTTP, HTTPS))])
        self.assertNotIn("100.128.0.10", self.appliance.ctl_run("audit", "list").stdout)
        self.assertIn(OTHER_NAME, self.appliance.ctl_run("policy", "suggest").stdout)
        self.assertEqual(self.appliance.count("passed_to_proxy"), proxied)

    def test_without_the_key_the_finding_and_explain_suggest_it(self):
        self.appliance.apply(document(allow(NAME)))
        self.assertRaises(TimeoutError, self.dial, HTTPS, "100.128.0.13", 0.3)
        self.assertIn("any_resolver: true on group apps", self.finding(dst_ip="100.128.0.13")["detail"])
        for words in (("audit", "list"), ("explain", "--from", "10.0.0.2", "--to", "100.128.0.13", "--proto", "tcp", "--dport", "443")):
            self.assertIn("any_resolver", self.appliance.ctl_run(*words).stdout)
        self.enforce(allow(NAME))
        self.assertNotIn("hint", self.appliance.explain("100.128.0.13", port=HTTPS))


if __name__ == "__main__":
    main()
