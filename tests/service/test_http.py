"""Tests plain HTTP under a rule with hosts, and the explicit proxy port."""
import contextlib
import http.client
import os
import signal
import socket
import ssl
import unittest

from lab.appliance import eventually, main, rule
from lab.dns_proxy import PROXY, framed, query, read_framed
from lab.hosts import APPLIANCE, FAR, send_stray_segment
from lab.origins import CHUNK
from lab.service import FAR6, HTTP, HTTPS, INSIDE6, NAME, OTHER_NAME, RESET, TLS_RULE_ON_HTTP_PORT, ServiceTest, intercept, request
from lab.service_cases.grants import ExpiringGrants

BY_NAME = rule("site", "allow", hosts=[NAME], dst_ports=[HTTP, HTTPS])
PORT, DIRECT_PORT = 3128, 8081
BLOCKABLE = "198.51.100.77"  # FAR is the upstream resolver, which is never blocked.


class HostCheck(ExpiringGrants, ServiceTest):
    name = "proxy-host"
    has_ca = False
    first_rules = ()

    def setUp(self):
        super().setUp()
        self.enforce(BY_NAME)
        self.resolve()

    def test_each_request_must_name_an_allowed_host(self):
        connection = self.dial(HTTP)
        self.assertEqual(request(connection), (200, f"hello {APPLIANCE}".encode()))
        with self.assertRaises(RESET):
            request(connection, host=OTHER_NAME)
        self.assertEqual([visit.host for visit in self.plain.visits], [NAME])
        self.finding(finding_type="tls_deny", sni=OTHER_NAME, dst_port=HTTP)

    def test_a_body_that_mentions_a_host_passes_with_every_method(self):
        connection = self.dial(HTTP)
        sent = [(method, body) for body in (b'{"query": {}}', f"db:\n  host: {OTHER_NAME}\n".encode(), f"You can get http://{OTHER_NAME}/".encode())
                for method in ("GET", "PUT", "DELETE", "OPTIONS")]
        sent.append(("POST", f"GET / HTTP/1.1\r\nHost: {OTHER_NAME}\r\n\r\n".encode()))
        for method, body in sent:
            self.assertEqual(request(connection, method=method, body=body)[0], 200)
        self.assertEqual([(visit.method, visit.body) for visit in self.plain.visits], sent)

    def test_a_denied_request_in_the_body_of_a_get_is_refused(self):
        with self.assertRaises(RESET):
            request(self.dial(HTTP), body=f"GET / HTTP/1.1\r\nHost: {OTHER_NAME}\r\n\r\n".encode())
        self.finding(finding_type="tls_deny", sni=OTHER_NAME, dst_port=HTTP)

    def test_tls_on_another_port_stays_in_xdp(self):
        self.assertEqual(request(self.connect(trust=self.root))[0], 200)
        self.assertIn(f"{FAR}:{HTTPS}", self.listed_table_flows())

    def test_ip_options_do_not_get_around_the_check(self):
        connection = self.dial(HTTP)
        connection.setsockopt(socket.IPPROTO_IP, socket.IP_OPTIONS, b"\1\1\1\0")
        self.assertEqual(request(connection)[0], 200)
        with self.assertRaises(RESET):
            request(connection, host=OTHER_NAME)

    def test_a_download_continues_while_no_process_runs(self):
        connection = self.dial(HTTP)
        connection.sendall(f"GET /bytes/512 HTTP/1.1\r\nHost: {NAME}\r\n\r\n".encode())
        response = self.enterContext(http.client.HTTPResponse(connection))
        response.begin()
        eventually(lambda: self.proxy_pid() == 0, "no proxy runs")
        poller = self.appliance.poller_pid()
        self.addCleanup(self.appliance.start)
        self.appliance.daemon.kill()
        os.kill(poller, signal.SIGKILL)
        self.assertTrue(response.read() == CHUNK * 512)


class HostCheckBesideTlsRule(ExpiringGrants, ServiceTest):
    """The proxy checks the Host if the connection also reaches a TLS rule without selectors."""
    name = "proxy-host-tls"
    has_ca = False

    @unittest.skipUnless(os.environ.get("NW_SOAK"), "a grant lasts at least a minute: scripts/test soak-proxy")
    def test_only_a_name_with_a_connection_is_refreshed(self):
        """The connections end before a sweep can see them open."""
        names = ["direct.origin.test", "proxied.origin.test", "idle.origin.test"]
        direct, proxied, _ = map(self.upstream.add, names)
        self.serve(DIRECT_PORT)
        self.enforce(*self.first_rules, rule("brief", "allow", hosts=names, dst_ports=[HTTP, DIRECT_PORT]))
        for name, address, port in ((names[0], direct, DIRECT_PORT), (names[1], proxied, HTTP)):
            self.resolve(name)
            with self.dial(port, address) as connection:
                self.assertEqual(request(connection, host=name)[0], 200)
        self.resolve(names[2])
        eventually(lambda: not self.appliance.ctl("dns", "grants", names[2]), "the unused grant expires", 100)
        self.assertLessEqual({direct, proxied}, {each["address"] for each in self.appliance.ctl("dns", "grants")})
        self.assertEqual([self.upstream.asked.count(("udp", name)) for name in names], [2, 2, 1])

    def setUp(self):
        super().setUp()
        self.enforce(TLS_RULE_ON_HTTP_PORT, BY_NAME)
        self.resolve()

    test_each_request_must_name_an_allowed_host = HostCheck.test_each_request_must_name_an_allowed_host

    def test_a_syn_with_ip_options_does_not_get_around_the_proxy(self):
        before = self.appliance.count("dropped_uninspectable", "poller")
        with self.client.socket(socket.SOCK_STREAM) as caller:
            caller.setsockopt(socket.IPPROTO_IP, socket.IP_OPTIONS, b"\1\1\1\0")
            caller.setblocking(False)
            caller.connect_ex((FAR, HTTP))
            eventually(lambda: self.appliance.count("dropped_uninspectable", "poller") > before, "the poller drops it")
        self.assertEqual(self.plain.peers, [])

    def test_a_segment_without_a_connection_is_answered_by_the_kernel(self):
        def resets():
            return int(self.appliance.gate.run("nstat", "-asz", "TcpOutRsts").stdout.split()[-2])
        before = resets()
        send_stray_segment(self.client, ("10.0.0.2", 40_000), (FAR, HTTP))
        eventually(lambda: resets() > before, "a reset")

    def test_dns_over_tcp_still_reaches_the_dns_proxy(self):
        connection = self.dial(53, PROXY)
        connection.sendall(framed(query(NAME)))
        self.assertIn(socket.inet_aton(FAR), read_framed(connection))


class WithoutHostCheck(ServiceTest):
    name = "proxy-off"
    has_ca = False
    proxy = {"http_ports": []}

    def test_no_proxy_runs_and_plain_http_stays_in_xdp(self):
        self.enforce(BY_NAME)
        self.resolve()
        self.assertEqual(request(self.dial(HTTP), host=OTHER_NAME)[0], 200)
        self.assertEqual((self.proxy_pid(), self.appliance.count("passed_to_proxy")), (0, 0))


class ExplicitPort(ServiceTest):
    name = "proxy-port"
    proxy = {"port": PORT, "deny_response": "forbidden"}

    def through(self, url, *options, proxy=PROXY, **more):
        return self.curl(url, "--proxy", f"http://{proxy}:{PORT}", *options, address=None, **more)

    def test_connect_and_plain_http_follow_the_policy(self):
        self.enforce(BY_NAME)
        self.assertEqual(self.through(f"https://{NAME}/", trust=self.root).stdout, f"hello {APPLIANCE}")
        self.assertEqual(self.through(f"http://{NAME}/").stdout, f"hello {APPLIANCE}")
        self.assertIn("403", self.through(f"https://{OTHER_NAME}/", trust=self.root).stderr)
        self.assertIn("403", self.through(f"https://{NAME}:1443/", trust=self.root).stderr)
        self.assertNotIn(OTHER_NAME, [name for _, name in self.upstream.asked])
        self.finding(finding_type="dns_deny", hostname=OTHER_NAME)

    def test_the_poller_answers_a_denied_host_with_403(self):
        self.enforce(BY_NAME)
        self.resolve()
        status, page = request(self.dial(HTTP), host=OTHER_NAME)
        self.assertEqual((status, self.plain.senders), (403, []))
        self.assertIn(b"reason: policy", page)

    def test_an_ipv6_client_gets_an_ipv6_server(self):
        self.enforce(rule("six", "allow", hosts=["six.origin.test"]))
        done = self.through("https://six.origin.test/", proxy=f"[{INSIDE6}]", trust=self.root)
        self.assertEqual(done.stdout, "hello 2001:db8:2::1", (done.stderr, FAR6))

    def test_a_rule_with_a_regular_expression_gets_its_grant(self):
        self.enforce(rule("pattern", "allow", dns_hostname=r"^www\.origin\.test$"))
        self.assertEqual(self.through(f"https://{NAME}/", trust=self.root).stdout, f"hello {APPLIANCE}")

    def test_an_intercepted_request_gets_a_403_that_names_the_rule(self):
        no_posts = intercept("no-posts", "deny", request={"methods": ["POST"]})
        rest = intercept("rest")
        rest["match"]["hosts"] = [NAME]
        self.enforce(no_posts, rest)
        self.assertEqual(self.through(f"https://{NAME}/").stdout, f"hello {APPLIANCE}")
        denied = self.through(f"https://{NAME}/", "-i", "-d", "data").stdout
        self.assertIn(" 403 ", denied)
        self.assertIn("apps/no-posts", denied)

    def test_a_block_ends_a_tunnel_and_refuses_new_ones_also_in_a_new_proxy(self):
        self.enforce(default="allow")
        self.appliance.internet.run("ip", "address", "replace", f"{BLOCKABLE}/32", "dev", "lo", check=True)
        for address, host, proxy in ((BLOCKABLE, BLOCKABLE, PROXY), (FAR6, f"[{FAR6}]", INSIDE6)):
            def fetch(host=host, proxy=proxy):
                return self.through(f"http://{host}/", proxy=f"[{proxy}]" if ":" in proxy else proxy).stdout

            tunnel = self.dial(PORT, proxy)
            tunnel.sendall(f"CONNECT {host}:{HTTPS} HTTP/1.1\r\nHost: {host}:{HTTPS}\r\n\r\n".encode())
            self.assertIn(b" 200 ", tunnel.recv(1024))
            tunnel = self.enterContext(ssl.create_default_context(cafile=self.root.path).wrap_socket(tunnel, server_hostname=NAME))
            self.appliance.ctl("block", address, "--for", "1h")
            self.assertIn("temporary block", fetch())
            with contextlib.suppress(*RESET):
                self.assertEqual(tunnel.recv(1), b"")
            self.finding(dst_ip=address, reason="blocked")
            if address == BLOCKABLE:
                os.kill(killed := self.proxy_pid(), signal.SIGKILL)
                self.assertIn("temporary block", eventually(lambda killed=killed: self.proxy_pid() != killed and fetch(), "a new proxy", self.patience_s))
            self.appliance.ctl("unblock", address)
            self.assertIn("hello", fetch())

    def test_the_appliance_itself_is_no_destination(self):
        self.enforce(default="allow")
        for target in ("127.0.0.1:8080", f"{APPLIANCE}:8080", f"{PROXY}:{PORT}"):
            self.assertEqual(self.through(f"http://{target}/metrics", "-o", "/dev/null", "-w", "%{http_code}").stdout, "403", target)

    def test_the_outside_cannot_connect(self):
        before = self.appliance.dropped_for_itself()
        with self.assertRaises(TimeoutError):
            self.appliance.internet.connect((APPLIANCE, PORT), timeout_s=0.3)
        eventually(lambda: self.appliance.dropped_for_itself() > before, "XDP drops it")


if __name__ == "__main__":
    main()
