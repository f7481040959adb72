"""Sends the proxy's connections through real Squid, which asks for a password."""
import socket
import time

from lab.appliance import eventually, main, rule
from lab.certificates import openssl
from lab.dns_proxy import wire
from lab.hosts import APPLIANCE, CLIENT, FAR, TcpServer
from lab.service import FAR6, HTTP, HTTPS, INSIDE6, NAME, OTHER_NAME, ServiceTest, document, intercept, request, tls_rule
from lab.squid import DNS_TIMEOUT_S, PASSWORD_SETTINGS, PORT, squid

PASSWORD = "p@ss:w+rd %41ü"  # tinyproxy/tinyproxy#376, 3proxy/3proxy#305
HIDDEN_NAME = "hidden.origin.test"  # Only the parent resolves it.
EXPLICIT = ("-x", "http://10.0.0.1:3128")
MIRROR = 8000
DENIED, SILENT_NAME = "192.0.2.66", "silent.origin.test"
RESOLVER_WAIT_S = 1.5  # of the upstream timeout of 2 s
CHILD_SETTINGS = f"""cache_peer {FAR} parent {PORT} 0 no-query no-digest no-netdb-exchange
    never_direct allow all
    via off
    acl web dstdomain .origin.test
    acl bad dst {DENIED}"""


def mirror(peer, _):
    peer.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + peer.recv(9999))


class Parent(ServiceTest):
    name = "parent"
    proxy = {"port": 3128, "deny_response": "forbidden",
             "parent": {"address": f"{FAR}:{PORT}", "username": "site", "password": "<secrets.parent>", "except": [OTHER_NAME]}}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.log = cls.enterClassContext(squid(cls.appliance.internet, PASSWORD_SETTINGS, {
            "hosts": f"{FAR} {NAME} {HIDDEN_NAME}\n", "users": "site:" + openssl("passwd", "-6", PASSWORD)}))

    def setUp(self):
        self.enforce(rule("all", "allow"))
        self.set_password(PASSWORD, f"hello {FAR}")
        super().setUp()

    def enforce(self, *rules):
        self.appliance.apply(document(*rules))

    def set_password(self, password, page):
        (self.folder / "password").write_text(password + "\n")
        self.appliance.ctl_run("secret", "set", "parent", self.folder / "password", check=True)
        eventually(lambda: page in self.fetch(f"http://{NAME}/"), "the proxy has the password", self.patience_s)

    def fetch(self, url, *options, trust=None):
        return self.curl(url, *EXPLICIT, *options, address=None, trust=trust).stdout

    def test_the_explicit_port_uses_the_parent_except_for_the_listed_host(self):
        for scheme in ("http", "https"):
            for name, source in ((NAME, FAR), (HIDDEN_NAME, FAR), (OTHER_NAME, APPLIANCE)):
                self.assertEqual(self.fetch(f"{scheme}://{name}/", trust=self.root), f"hello {source}", (scheme, name))
        self.assertEqual(request(self.dial(3128, "10.0.0.1"), f"https://{NAME}/"), (200, f"hello {FAR}".encode()))
        eventually(lambda: f"CONNECT {HIDDEN_NAME}:443 site" in self.log.read_text(), "the parent gets the name")

    def test_intercepted_connections_use_it_and_keep_their_rules(self):
        self.enforce(intercept("read", ports=(HTTP, HTTPS), request={"methods": ["GET"]}))
        for url in (f"http://{NAME}/", f"https://{NAME}/"):
            self.assertEqual(self.curl(url).stdout, f"hello {FAR}", url)
            self.assertIn("reason: policy", self.curl(url, "-d", "a").stdout)
        self.assertEqual(self.curl(f"https://{NAME}/", address=FAR6).stdout, f"hello {FAR6}")
        self.assertEqual(self.curl(f"https://{OTHER_NAME}/").stdout, f"hello {APPLIANCE}")

    def test_a_name_does_not_lead_the_parent_to_a_denied_address(self):
        self.enforce(rule("far", "deny", dst_ips=[FAR]), intercept("web", ports=(HTTP, HTTPS)))
        for url in (f"http://{NAME}/", f"https://{NAME}/"):
            self.assertNotIn("hello", self.curl(url, address="100.128.0.5").stdout + self.fetch(url))
        self.assertEqual(self.plain.peers + self.origin.peers, [])

    def test_a_probe_uses_it(self):
        self.enforce(tls_rule("signed", server_san=[NAME], tls13_uninspectable="probe"))
        self.assertEqual(self.fetch(f"https://{NAME}/", trust=self.root), f"hello {FAR}")
        self.assertEqual(self.origin.peers, [FAR, FAR])

    def test_no_server_or_client_sees_the_password(self):
        """lightbody/browsermob-proxy#756"""
        self.addCleanup(TcpServer(self.appliance.internet, MIRROR, mirror).close)
        for name, *options in ((NAME,), (NAME, "--proxytunnel"), (OTHER_NAME,)):
            seen = self.fetch(f"http://{name}:{MIRROR}/", *options)
            self.assertIn("GET / ", seen)
            self.assertNotIn("Basic", seen)
        self.assertIn("bad_request", self.fetch(f"http://{NAME}/", "-X", "TRACE", "-H", "Max-Forwards: 0"))

    def test_a_wrong_password_is_named_and_nothing_goes_directly(self):
        self.set_password("wrong", "answered 407")
        self.assertIn(b"proxy.parent.password", request(self.dial(3128, "10.0.0.1"), f"{NAME}:443", method="CONNECT")[1])
        self.assertNotIn(APPLIANCE, self.plain.peers + self.origin.peers)


class SilentResolver(ServiceTest):
    """The site's resolver knows its own names, and its forwarders are unreachable. Only the parent resolves other names."""
    name = "parent"
    proxy = {"port": 3129, "deny_response": "forbidden", "parent": {"address": f"{FAR}:{PORT}"}}
    allow = rule("web", "allow", hosts=[".origin.test"], proto="tcp", dst_ports=[HTTP, HTTPS])
    deny = rule("bad", "deny", dst_ips=[DENIED])

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.enterClassContext(squid(cls.appliance.internet, "http_access allow all", {"hosts": f"{FAR} {SILENT_NAME}\n"}))
        cls.upstream.act = lambda asked, answer: [] if wire(SILENT_NAME) in asked.lower() else [answer]

    def waits(self, scheme="http", proxy="10.0.0.1:3129"):
        """Whether a repeated request waits for the resolver. Each must reach the parent."""
        for _ in range(3):
            begin = time.monotonic()
            self.assertEqual(self.curl(f"{scheme}://{SILENT_NAME}/", "-x", proxy, address=None, trust=self.root).stdout, f"hello {FAR}")
            if time.monotonic() - begin < RESOLVER_WAIT_S:
                return False
        return True

    def squid_waits(self, rules):
        """Whether the first request waits under the same rules. Squid remembers a failed lookup."""
        gate, access = self.appliance.gate, [f"http_access {each['action']} {each['id']}" for each in rules]
        with gate.socket(socket.SOCK_DGRAM, ("127.0.0.1", 53)), squid(gate, "\n".join([CHILD_SETTINGS, *access]), {"hosts": ""}):
            page, time_s = gate.run("curl", "-qsm", 20, "-w", "\n%{time_total}", "-x", f"127.0.0.1:{PORT}", "--noproxy", "",
                                    f"http://{SILENT_NAME}/").stdout.rsplit("\n", 1)
        self.assertEqual(page, f"hello {FAR}")
        return float(time_s) >= DNS_TIMEOUT_S

    def test_a_request_waits_where_it_does_in_squid(self):
        seen = []
        for rules in ((self.allow,), (self.deny, self.allow), (self.allow, self.deny)):
            self.enforce(*rules)
            seen.append(self.squid_waits(rules))
            self.assertEqual(self.waits(), seen[-1], rules)
        self.assertEqual(seen, [False, True, False])

    def test_a_feed_or_a_block_makes_a_request_wait_and_an_audited_deny_does_not(self):
        self.appliance.ctl("feed", "add", "bad", "--file", "-", input=DENIED)
        by_feed, sets = rule("bad", "deny", dst_sets=["bad"]), {"sets": [{"id": "bad", "feeds": ["bad"]}]}
        self.appliance.apply(document(by_feed, self.allow) | sets)
        self.assertTrue(self.waits())
        self.appliance.apply(document(by_feed | {"mode": "audit"}, self.allow) | sets)
        self.assertFalse(self.waits())
        self.appliance.ctl("block", DENIED, "--for", "1h")
        self.addCleanup(self.appliance.ctl, "unblock", DENIED)
        eventually(self.waits, "the proxy knows the block")

    def test_tunnels_and_ipv6_do_not_wait_and_internal_addresses_stay_closed(self):
        self.enforce(self.allow)
        self.assertFalse(self.waits(scheme="https"))
        self.assertFalse(self.waits(proxy=f"[{INSIDE6}]:3129"))
        self.upstream.add("intranet.origin.test", CLIENT)
        for name in ("intranet.origin.test", "elsewhere.test"):
            self.assertIn("reason: policy", self.curl(f"http://{name}/", "-x", "10.0.0.1:3129", address=None).stdout)

    def test_an_intercepted_connection_does_not_wait(self):
        self.appliance.apply(document(intercept("read", request={"methods": ["GET"]})))

        def is_quick():
            begin = time.monotonic()
            self.assertEqual(self.curl(f"https://{SILENT_NAME}/").stdout, f"hello {FAR}")
            return time.monotonic() - begin < RESOLVER_WAIT_S
        eventually(is_quick, "a request without a wait")


class ParentOnTheNode(ServiceTest):
    name = "parent"
    proxy = {"port": 3129, "parent": {"address": f"127.0.0.1:{MIRROR}"}}

    def test_it_is_not_sought_behind_the_outside_port(self):
        self.addCleanup(TcpServer(self.appliance.gate, MIRROR, mirror).close)
        self.appliance.apply(document(rule("all", "allow")))
        eventually(lambda: f"GET http://{NAME}" in self.curl(f"http://{NAME}/", "-x", "10.0.0.1:3129", address=None).stdout, "the parent answers")


if __name__ == "__main__":
    main()
