"""Checks that XDP steers connections to the proxy, and which requests and servers the proxy refuses."""
import contextlib
import ssl
import subprocess

from lab.appliance import eventually, shell
from lab.certificates import certify
from lab.hosts import APPLIANCE, CLIENT, FAR, Host
from lab.ipv6 import OUTSIDE as OUTSIDE6
from lab.origins import CHUNK, server_context
from lab.service import ADDRESSES, FAR6, NAME, RESET, intercept, request, tls_rule

DOCS = intercept("docs", request={"host": {"exact": [NAME]}, "methods": ["GET"], "path": {"prefix": ["/docs/", "/bytes/"]}})
SECRETS = intercept("secrets", "deny", response={"headers": {"require_present": ["x-secret"]}})
BAD_CHAINS, MUTUAL, CLOSED_PORT = range(3001, 3005), 3005, 3099
FRAMINGS = ("Content-Length: 3\r\nContent-Length: 3", "Content-Length: 3, 3", "Transfer-Encoding: gzip",
            "Transfer-Encoding: chunked, identity", "Transfer-Encoding: chunked\r\nContent-Length: 3")
SPELLINGS = ("/a/../private", "//private", "/%2e/private", "/a/%2e%2e/private", "/a/..;/private", "/%u0070rivate")


class Steering:
    """The cases for every form."""
    source = APPLIANCE

    def test_a_dead_server_does_not_seem_to_accept(self):
        self.enforce(intercept("web", ports=[CLOSED_PORT]))
        for address in ADDRESSES:
            self.assertRaises(ConnectionRefusedError, self.dial, CLOSED_PORT, address)
        self.finding(dst_port=CLOSED_PORT, reason="upstream_failed")

    def test_the_server_sees_the_appliance_and_the_client_sees_the_server(self):
        self.enforce(DOCS)
        for address, source in ((FAR, self.source), (FAR6, OUTSIDE6)):
            connection = self.connect(address=address)
            self.assertEqual(request(connection, "/docs/a"), (200, f"hello {source}".encode()))
            self.assertEqual(connection.getpeername()[:2], (address, 443))
        self.assertGreater(self.appliance.count("passed_to_proxy"), 0)
        self.assertNotIn(f"{FAR}:443", self.listed_table_flows())

    def test_a_download_passes_a_router_with_a_small_mtu(self):
        """The router sends its ICMP errors to the server's address, and the proxy's socket must get them."""
        self.enforce(DOCS)
        behind, router = Host(f"{self.appliance.prefix}-behind"), self.client.namespace
        self.addCleanup(shell, f"ip netns delete {behind.namespace}")
        shell(f"""nw_namespace {behind.namespace}; nw_in {behind.namespace} sysctl -qw net.ipv6.conf.default.disable_ipv6=0
                  nw_in {router} sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.disable_ipv6=0
                  nw_cable {router} lan - {behind.namespace} eth0 -; ip -n {router} link set lan mtu 1300""")
        for network, length, client in (("10.0.5.", 24, CLIENT), ("2001:db8:1:5::", 64, "2001:db8:1::2")):
            shell(f"""ip -n {router} address add {network}1/{length} dev lan nodad
                      ip -n {behind.namespace} address add {network}2/{length} dev eth0 nodad
                      ip -n {behind.namespace} route add default via {network}1 mtu 1300 advmss 1440""")
            self.appliance.gate.run("ip", "route", "add", f"{network}0/{length}", "via", client, check=True)
        for address, host in ((FAR, "10.0.5.2"), (f"[{FAR6}]", "2001:db8:1:5::2")):
            done = subprocess.run(behind.command("env", "-i", "curl", "-sS", "-m", 30, "--cacert", self.ca.path, "--connect-to",
                                                 f"::{address}:", f"https://{NAME}/bytes/4"), capture_output=True)
            self.assertTrue(done.stdout == CHUNK * 4, done.stderr)
            self.assertIn("mtu 1300", self.appliance.gate.run("ip", "route", "get", host).stdout)


class Refusals:
    """What the proxy refuses, and the reasons that it gives."""

    def assert_reset(self, *words, **more):
        with self.assertRaises(RESET):
            request(self.connect(), *words, **more)

    def test_another_method_path_or_host_is_reset_before_the_server_sees_it(self):
        self.enforce(DOCS)
        self.assert_reset("/docs/a", method="POST", body=b"data")
        self.assert_reset("/admin")
        self.assert_reset("/docs/../admin")
        self.assert_reset("/docs/a", host="other.origin.test")
        self.assertEqual(self.origin.visits, [])
        for reason in ("policy", "bad_path", "host_mismatch"):
            eventually(lambda reason=reason: self.metric("proxy_refusals_total", reason=reason), f"a refusal for {reason}")

    def test_a_response_header_is_denied(self):
        self.enforce(SECRETS, DOCS)
        self.assertEqual(request(self.connect(), "/docs/public")[0], 200)
        self.assert_reset("/docs/secret")
        self.assertEqual(self.origin.visits[-1].target, "/docs/secret")

    def test_http2_has_the_same_rules(self):
        config = self.folder / "nginx.conf"
        temporary = "".join(f"{each}_temp_path {self.folder};" for each in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        config.write_text(f"""daemon off; master_process off; pid {self.folder}/nginx.pid; events {{}}
            http {{ access_log off; {temporary} server {{ listen 2443 ssl http2;
                ssl_certificate {self.leaf.path}; ssl_certificate_key {self.leaf.key};
                location / {{ return 200 $server_protocol; }}
                location /docs/secret {{ add_header x-secret 1; return 200 secret; }} }} }}""")
        self.start_server(2443, "nginx", "-e", "stderr", "-c", config)
        self.enforce(*({**each, "match": {**each["match"], "dst_ports": [2443]}} for each in (SECRETS, DOCS)))
        self.assertEqual(self.curl(f"https://{NAME}:2443/docs/a").stdout, "HTTP/2.0")
        for path, *options in (["/admin"], ["/docs/secret"], ["/docs/a", "-X", "POST"], ["/docs/a", "-fH", "Host: other.origin.test"]):
            done = self.curl(f"https://{NAME}:2443{path}", *options)
            self.assertEqual((done.returncode != 0, done.stdout), (True, ""))

    def test_bad_chains_are_refused_with_a_reason(self):
        folder, root = self.folder, self.root
        chains = {"expired": certify(folder, "expired", root, [NAME], days=-1),
                  "mismatch": certify(folder, "misnamed", root, ["else.test"]),
                  "self-signed": certify(folder, "self-signed", None, [NAME]),
                  "local issuer": certify(folder, "incomplete", certify(folder, "intermediate", root), [NAME])}
        self.enforce(intercept("all", ports=BAD_CHAINS))
        wanted, details = [], []
        for port, (detail, certificate) in zip(BAD_CHAINS, chains.items(), strict=True):
            self.serve(port, server_context(certificate))
            for address in ADDRESSES:
                with self.assertRaises(RESET):
                    self.connect(address=address, port=port)
                wanted.append({"dst_ip": address, "dst_port": port, "reason": "bad_certificate"})
                details.append(detail)
        for detail, found in zip(details, self.findings(wanted), strict=True):
            self.assertIn(detail, found["detail"])

    def test_another_host_doubtful_framings_and_path_spellings_are_refused_with_a_reason(self):
        self.enforce(intercept("private", "deny", request={"path": {"prefix": ["/private"]}}), intercept("all"))
        messages = [("host_mismatch", "GET / HTTP/1.1\r\nHost: other.origin.test\r\n\r\n"),
                    *(("policy", f"GET {path} HTTP/1.1\r\nHost: HOST\r\n\r\n") for path in ("/%70rivate", "/./private")),
                    *(("bad_request", f"POST / HTTP/1.1\r\nHost: HOST\r\n{fields}\r\n\r\nabc") for fields in FRAMINGS),
                    *(("bad_path", f"GET {path} HTTP/1.1\r\nHost: HOST\r\n\r\n") for path in SPELLINGS)]
        wanted = []
        for reason, message in messages:
            for address in ADDRESSES:
                name = f"case{len(wanted)}.origin.test"  # Each gets a finding of its own.
                connection = self.connect(name, address)
                connection.sendall(message.replace("HOST", name).encode())
                with contextlib.suppress(*RESET):
                    self.assertEqual(connection.recv(100), b"", message)
                wanted.append({"sni": name, "dst_ip": address, "reason": reason})
        self.findings(wanted)
        self.assertEqual(self.origin.visits, [])
        self.assertEqual(request(self.connect(), "/@scope%2fpkg")[0], 200)

    def test_a_client_certificate_gets_a_finding_and_passes_by_the_rule_that_it_names(self):
        name, server = "mutual.origin.test", server_context(self.leaf)
        server.load_verify_locations(self.root.path)
        server.verify_mode = ssl.CERT_REQUIRED
        origin, identity = self.serve(MUTUAL, server), certify(self.folder, "client", self.root, ["client.test"])
        words = [f"https://{name}:{MUTUAL}/", "--cert", identity.path, "--key", identity.key]
        self.enforce(intercept("all", ports=[MUTUAL]))
        for address in ADDRESSES:
            self.assertNotEqual(self.curl(*words, address=address).returncode, 0)
            self.assertIn(f"sni: [{name}]", self.finding(sni=name, dst_ip=address, reason="client_certificate")["detail"])
        self.assertEqual(origin.visits, [])
        self.enforce(tls_rule("mutual", ports=[MUTUAL], sni=[name]), intercept("all", ports=[MUTUAL]))
        for address in ADDRESSES:
            self.assertIn("hello", self.curl(*words, address=address, trust=self.root).stdout)

    def test_a_pinned_client_gets_a_finding_and_passes_by_the_rule_that_it_names(self):
        pinned = "pinned.origin.test"
        self.enforce(intercept("all"))
        with self.assertRaises(RESET):
            self.connect(pinned, trust=self.root)
        self.assertIn(f"sni: [{pinned}]", self.finding(sni=pinned, reason="client_rejects_ca")["detail"])
        self.enforce(tls_rule("pinned", sni=[pinned]), intercept("all"))
        self.assertEqual(request(self.connect(pinned, trust=self.root), host=pinned)[0], 200)


class SteeringWithFixedSnat(Steering):
    source = "203.0.113.9"
    dataplane = {"snat": source}
