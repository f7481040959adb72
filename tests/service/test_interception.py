"""Connections reach the proxy through real XDP, in both forms and families and with each kind of SNAT."""
import json
import subprocess

from lab import FAR6, NAME, RESET, ServiceTest, intercept, request, tls_rule
from origins import CHUNK

from appliance import eventually, main, rule, shell
from hosts import APPLIANCE, CLIENT, FAR, Host
from test_ipv6 import OUTSIDE as OUTSIDE6

DOCS = intercept("docs", request={"host": {"exact": [NAME]}, "methods": ["GET"], "path": {"prefix": ["/docs/", "/bytes/"]}})
SECRETS = intercept("secrets", "deny", response={"headers": {"require_present": ["x-secret"]}})


class Steering:
    """The cases for every form."""
    source = APPLIANCE

    def test_the_server_sees_the_appliance_and_the_client_sees_the_server(self):
        self.enforce(DOCS)
        for address, source in ((FAR, self.source), (FAR6, OUTSIDE6)):
            connection = self.connect(address=address)
            self.assertEqual(request(connection, "/docs/a"), (200, f"hello {source}".encode()))
            self.assertEqual(connection.getpeername()[:2], (address, 443))
        self.assertGreater(self.appliance.count("passed_to_proxy"), 0)
        self.assertNotIn(f"{FAR}:443", self.appliance.ctl_run("flow", "list").stdout)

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
                      ip -n {behind.namespace} route add default via {network}1
                      ip -n {self.appliance.gate.namespace} route add {network}0/{length} via {client}""")
        for address, host in ((FAR, "10.0.5.2"), (f"[{FAR6}]", "2001:db8:1:5::2")):
            done = subprocess.run(behind.command("env", "-i", "curl", "-sS", "-m", 30, "--cacert", self.ca.path, "--connect-to",
                                                 f"::{address}:", f"https://{NAME}/bytes/4"), capture_output=True)
            self.assertTrue(done.stdout == CHUNK * 4, done.stderr)
            self.assertIn("mtu 1300", self.appliance.gate.run("ip", "route", "get", host).stdout)


class OneArm(Steering, ServiceTest):
    name, form, source = "steer-one", "one-arm", "203.0.113.9"
    dataplane = {"snat": source}


class Routed(Steering, ServiceTest):
    name = "steer-routed"
    dataplane = {"snat": "none"}


class TwoArms(Steering, ServiceTest):
    name = "steer-two"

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
        server = self.enterContext(subprocess.Popen(self.appliance.internet.command("nginx", "-e", "stderr", "-c", config)))
        self.addCleanup(server.kill)
        self.enforce(*({**each, "match": {**each["match"], "dst_ports": [2443]}} for each in (SECRETS, DOCS)))
        eventually(lambda: self.curl(f"https://{NAME}:2443/docs/a").stdout == "HTTP/2.0", "a page over HTTP/2")
        for path in ("/admin", "/docs/secret"):
            done = self.curl(f"https://{NAME}:2443{path}")
            self.assertEqual((done.returncode != 0, done.stdout), (True, ""))

    def test_a_denial_becomes_an_event_and_a_finding_and_an_allow_a_rule_hit(self):
        self.enforce(intercept("no-posts", "deny", request={"methods": ["POST"]}), {**DOCS, "id": "counted"})
        output = self.folder / "events"
        with output.open("w") as stream:
            reader = self.enterContext(subprocess.Popen(self.appliance.ctl_words("events"), stdout=stream))
        self.addCleanup(reader.kill)

        def denied_line():
            self.assert_reset("/docs/a?token=private", method="POST")
            return next((line for line in output.read_text().splitlines() if "tls_denied" in line), None)
        self.assertRegex(eventually(denied_line, "an event"),
                         rf"tcp {CLIENT}:\d+ -> {FAR}:443 \({NAME}\)  POST /docs/a  by apps/no-posts  denied_by_rule  policy")
        found = self.finding(finding_type="tls_deny", sni=NAME, rule="no-posts", reason="policy", audited=False)
        self.assertTrue(found["detail"].startswith("POST /docs/a: "), found)
        self.assertNotIn("private", json.dumps(found) + output.read_text())
        for _ in range(3):
            request(self.connect(), "/docs/a")
        eventually(lambda: self.metric("neuwerk_rule_hits_total", rule="counted") == 3, "three hits")

    def test_a_pinned_client_gets_a_finding_and_passes_by_the_rule_that_it_names(self):
        pinned = "pinned.origin.test"
        self.enforce(intercept("all"))
        with self.assertRaises(RESET):
            self.connect(pinned, trust=self.root)
        self.assertIn(f"sni: [{pinned}]", self.finding(sni=pinned, reason="client_rejects_ca")["detail"])
        self.enforce(tls_rule("pinned", sni=[pinned]), intercept("all"))
        self.assertEqual(request(self.connect(pinned, trust=self.root), host=pinned)[0], 200)

    def test_other_ports_stay_in_xdp(self):
        self.enforce(DOCS, rule("plain", "allow", proto="tcp", dst_ports=[80]))
        before = self.appliance.count("passed_to_proxy")
        self.assertEqual(request(self.dial(80), "/bytes/4"), (200, CHUNK * 4))
        self.assertIn(f"{FAR}:80", self.appliance.ctl_run("flow", "list").stdout)
        self.assertLess(self.appliance.count("passed_to_proxy") - before, 10)  # Earlier cases are still closing.


if __name__ == "__main__":
    main()
