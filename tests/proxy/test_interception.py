"""Tests intercepted TLS: HTTP rules, the verification of servers, and the clients that interception breaks."""
import socket
import ssl
import unittest

from lab.certificates import Identity
from lab.proxy_lab import NAME, SERVER, EngineTest, echo, eventually, free_port, intercept, read_until, request, response, rule

VERSIONS = {"--http1.1": "HTTP/1.1", "--http2": "HTTP/2.0"}


class HttpRules(EngineTest):
    def test_host_method_path_and_response_decide_in_both_versions(self):
        self.host.policy(intercept("secrets", "deny", response={"headers": {"require_present": ["x-secret"]}}),
                         intercept("docs", host={"exact": [NAME]}, methods=["GET"], path={"prefix": ["/docs/"]}))
        port = self.nginx("location /docs/secret { add_header X-Secret 1; return 200 hidden; }")
        for option, version in VERSIONS.items():
            with self.subTest(version):
                self.assertEqual(self.curl(port, "/docs/a?b=c", option).stdout, f"{version} /docs/a?b=c")
                self.assertEqual(self.reported("none")["path"], "/docs/a")
                for path, method, by in (("/admin", "GET", "default"), ("/docs/a", "POST", "default"), ("/docs/secret", "GET", "g/secrets")):
                    done = self.curl(port, path, option, "-iX", method)
                    self.assertEqual((done.stdout, done.returncode), ("", 56 if option == "--http1.1" else 92), done.stderr)
                    denial = self.reported("policy")
                    self.assertEqual((denial["method"], denial["path"], denial["name"]), (method, path, NAME))
                    self.assertEqual(denial["rule"], by)
        self.assertEqual([self.host.count(name) for name in ("intercepted", "leaves_made", "denied_requests")], [8, 1, 6])

    def test_a_rule_on_the_host_header_applies_in_both_versions(self):
        self.host.policy(intercept("stop", "deny", headers={"exact": {"Host": [NAME]}}), intercept())
        port = self.nginx()
        for option in VERSIONS:
            self.assertEqual(self.curl(port, "/", option).stdout, "")
            self.assertEqual(self.reported("policy")["rule"], "g/stop")

    def test_a_403_names_the_rule(self):
        self.host.configure(answers_forbidden=True)
        self.host.policy(intercept("no-posts", "deny", methods=["POST"]), intercept())
        port = self.nginx()
        (self.folder / "upload").write_bytes(bytes(3 << 20))
        for option in VERSIONS:
            done = self.curl(port, "/", option, "-w", "%{http_code}", "-H", "Expect:", "--data-binary", f"@{self.folder}/upload")
            self.assertRegex(done.stdout, r"(?s)reason: policy\nrule: g/no-posts\n403$", done.stderr)

    def test_an_audited_denial_passes_and_is_reported_for_each_request(self):
        self.host.policy(intercept("no-admin", "deny", "audit", path={"prefix": ["/admin"]}), intercept())
        client = self.secure(self.tls_origin()[1])
        for _ in range(2):
            self.assert_passes(client, request("/admin"))
            report = self.reported("policy")
            self.assertEqual((report["allowed"], report["rule"]), (True, "g/no-admin"))

    def test_path_spellings_are_refused_and_an_encoded_slash_passes(self):
        self.host.policy(intercept("private", "deny", path={"prefix": ["/private"]}), intercept())
        origin, port = self.tls_origin()
        for path in ("/a/../private", "//private", "/%2e/private", "/a/%2e%2e/private", "/a/..;/private", "/%u0070rivate"):
            self.assert_reset(self.secure(port), request(path))
            self.assertEqual(self.reported("bad_path")["path"], path)
        for path in ("/%70rivate", "/./private", f"https://{NAME}/private"):
            self.assert_reset(self.secure(port), request(path))
            self.reported("policy")
        self.assertEqual(origin.requests, [])
        self.assert_passes(self.secure(port), request("/@scope%2fpkg"))
        self.assert_passes(self.secure(port), request("/deb/./Packages"))

    def test_the_host_must_equal_the_server_name(self):
        origin, port = self.tls_origin()
        self.assert_passes(self.secure(port), request(host="ORIGIN.test.:443"))
        self.assert_reset(self.secure(port), request(host="other.test"))
        self.assertIn("other.test", self.reported("host_mismatch")["detail"])
        self.assert_reset(self.secure(port), request("https://other.test:81/"))
        self.assertEqual(self.reported("bad_request")["detail"], f"the Host is {NAME}, and the target names other.test port 81")
        self.assertEqual(len(origin.requests), 1)

    def test_without_a_server_name_the_host_selects_the_rules(self):
        self.host.policy({**intercept(), "match": {**intercept()["match"], "hosts": [NAME]}})
        client = self.secure(self.tls_origin()[1], SERVER)
        self.assert_passes(client)
        self.assert_reset(client, request(host="other.test"))
        self.assertEqual(self.reported("policy")["name"], "other.test")

    def test_doubtful_framings_never_reach_the_server(self):
        origin, port = self.tls_origin()
        for fields in (["Content-Length: 3", "Content-Length: 3"], ["Content-Length: 3, 3"], ["Transfer-Encoding: gzip"],
                       ["Transfer-Encoding: chunked, identity"], ["Transfer-Encoding: identity", "Content-Length: 3"]):
            self.assert_reset(self.secure(port), request("/", *fields, method="POST") + b"abc")
            self.reported("bad_request")
        self.assertEqual(origin.requests, [])

    def test_a_server_name_that_no_rule_allows_causes_no_connection(self):
        self.host.policy(intercept(host={"exact": ["other.test"]}))
        origin, port = self.tls_origin()
        self.assertRaises(OSError, self.secure, port)
        self.assertEqual((self.reported("policy")["name"], origin.peers), (NAME, []))


class Servers(EngineTest):
    def test_bad_chains_are_refused_with_a_reason(self):
        for identity, detail in ((self.public.issue(NAME, days=-1), "expired"), (self.public.issue("else.test"), "mismatch"),
                                 (Identity(self.folder, NAME), "self-signed"), (self.public.issue().issue(NAME), "local issuer")):
            port = self.origin(context=self.server_context(identity))[1]
            self.assertRaises(OSError, self.secure, port)
            self.assertIn(detail, self.reported("bad_certificate")["detail"])
        self.host.configure(verifies_upstream=False)
        self.assert_passes(self.secure(port))

    def test_the_cas_for_servers_may_be_concatenated_files(self):
        port, bundle = self.tls_origin()[1], self.folder / "bundle.crt"
        first, second = self.root.certificate.read_text().strip(), self.public.certificate.read_text().strip()
        for content in (f"\ufeff{first}\ufeff{second}".replace("\n", "\r\n"), first + second):
            with self.subTest(content[:2]):
                bundle.write_bytes(content.encode())
                self.host.configure(upstream_ca=bundle)
                self.assert_passes(self.secure(port))

    def test_a_wildcard_covers_a_label_with_an_underscore(self):
        port = self.origin(context=self.server_context(self.public.issue("*.store.test")))[1]
        self.assert_passes(self.secure(port, "my_bucket.store.test"), request(host="my_bucket.store.test"))
        for name in ("my_bucket.other.test", "my_bucket.a.store.test", "a.my_bucket.store.test"):
            self.assertRaises(OSError, self.secure, port, name)
            self.reported("bad_certificate")

    def test_without_a_name_the_address_is_verified(self):
        self.assert_passes(self.secure(self.tls_origin()[1], SERVER), request(host=SERVER))
        port = self.origin(context=self.server_context(self.public.issue(NAME)))[1]
        self.assertRaises(OSError, self.secure, port, SERVER)
        self.assertIn("IP address mismatch", self.reported("bad_certificate")["detail"])

    def test_the_client_gets_the_protocol_that_the_server_chose(self):
        for offered, chosen in ((["http/1.1"], "http/1.1"), (["h2"], "h2"), ([], None)):
            context = self.server_context()
            context.set_alpn_protocols(offered)
            client = self.secure(self.origin(context=context)[1], context=self.client_context(None, "h2", "http/1.1"))
            self.assertEqual(client.selected_alpn_protocol(), chosen)

    def test_the_server_sees_the_source_address(self):
        self.host.configure(source_ipv4="127.0.0.9", egress_device="lo")
        origin, port = self.tls_origin()
        self.assert_passes(self.secure(port))
        self.assertEqual(origin.peers, ["127.0.0.9"])
        self.host.configure(egress_device="nw-missing")
        self.assertRaises(OSError, self.secure, port)
        self.assertIn("SO_BINDTODEVICE", self.reported("upstream_failed")["detail"])

    def test_a_closed_port_resets_the_client(self):
        self.assertRaises(OSError, self.secure, self.host.forward(free_port()))
        self.assertIn("refused", self.reported("upstream_failed")["detail"])

    def test_an_expired_ca_resets_and_a_wrong_key_changes_nothing(self):
        origin, port = self.tls_origin()
        with self.assertRaisesRegex(AssertionError, "does not belong"):
            self.host.configure(ca_key=self.root.key)
        self.assert_passes(self.secure(port))
        expired = self.root.issue(days=-1)
        for chain in (expired.certificate, "/dev/null"):
            self.host.configure(ca_chain=chain, ca_key=expired.key)
            self.assertRaises(OSError, self.secure, port)
            self.reported("no_ca")
        self.assertEqual(len(origin.peers), 1)


class WhatInterceptionBreaks(EngineTest):
    BYPASS = rule("bypass", tls={"sni": [NAME]})
    ADVICE = f"tls: {{sni: [{NAME}]}}"

    def test_a_client_with_its_own_ca_needs_an_sni_rule(self):
        port = self.tls_origin()[1]
        for newest in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            context = self.client_context(self.public)
            context.maximum_version = newest
            self.assertRaises(ssl.SSLCertVerificationError, self.secure, port, context=context)
            self.assertIn(self.ADVICE, self.reported("client_rejects_ca")["detail"])
        self.host.policy(self.BYPASS, intercept())
        self.assert_passes(self.secure(port, context=context))

    def test_a_pinned_key_is_reported(self):
        done = self.curl(self.tls_origin()[1], "/", "--pinnedpubkey", "sha256//" + "A" * 43 + "=")
        self.assertEqual(done.returncode, 90)
        self.assertIn(self.ADVICE, self.reported("no_request")["detail"])

    def test_the_spare_connection_of_a_healthy_client_is_not_reported(self):
        port = self.tls_origin()[1]
        self.assert_passes(self.secure(port))
        self.secure(port).close()
        eventually(lambda: self.host.count("open_connections") == 1, "the spare one has ended")
        self.assertEqual(self.denials(), [])

    def test_a_client_certificate_needs_an_sni_rule(self):
        for newest in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            server = self.server_context(newest=newest)
            server.load_verify_locations(self.public.certificate)
            server.verify_mode = ssl.CERT_OPTIONAL
            port = self.origin(context=server)[1]
            self.host.policy(intercept())
            self.assert_passes(self.secure(port))
            server.verify_mode = ssl.CERT_REQUIRED
            self.assertNotEqual(self.curl(port, "/").returncode, 0)
            self.assertIn(self.ADVICE, self.reported("client_certificate")["detail"])
            self.host.policy(self.BYPASS, intercept())
            client = self.client_context(self.public)
            client.load_cert_chain(self.identity.certificate, self.identity.key)
            self.assert_passes(self.secure(port, context=client))

    def test_nginx_refuses_a_missing_client_certificate_with_a_400(self):
        port = self.nginx(f"ssl_verify_client on; ssl_client_certificate {self.public.certificate};")
        self.assertIn("No required SSL certificate", self.curl(port, "/").stdout)
        self.assertIn("400", self.reported("client_certificate")["detail"])


class CertificateRules(EngineTest):
    def allow(self, **selectors) -> dict:
        return rule("certified", tls={"trust_anchors_pem": [self.public.certificate.read_text()], **selectors})

    def test_tls_12_is_visible_and_tls_13_is_hidden(self):
        self.host.policy(self.allow(server_san=[NAME]))
        context = self.client_context(self.public)
        self.assert_passes(self.secure(self.origin(context=self.server_context(newest=ssl.TLSVersion.TLSv1_2))[1], context=context))
        port = self.tls_origin()[1]
        self.assertRaises(OSError, self.secure, port, context=context)
        self.reported("certificate_hidden")
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        self.assert_passes(self.secure(port, context=context))

    def test_a_wildcard_in_a_certificate_is_compared_literally(self):
        port, name = self.origin(context=self.server_context(self.public.issue("*.store.test")))[1], "a.store.test"
        self.host.policy(self.allow(server_san=["*.store.test"], tls13_uninspectable="probe"))
        self.assert_passes(self.secure(port, name, self.client_context(self.public)))
        self.host.policy(self.allow(server_san=[name], tls13_uninspectable="probe"))
        self.assertRaises(OSError, self.secure, port, name, self.client_context(self.public))

    def test_many_clients_share_one_probe(self):
        self.host.policy(self.allow(server_san=[NAME], tls13_uninspectable="probe"))
        origin, port = self.tls_origin()
        for _ in range(20):
            self.assert_passes(self.secure(port, context=self.client_context(self.public)))
        self.assertEqual(self.host.ask("probe", f"{SERVER}:{origin.port}", NAME), self.identity.fingerprint)
        self.assertEqual(self.host.count("probes"), 1)
        self.host.ask("advance", 301)
        self.host.ask("probe", f"{SERVER}:{origin.port}", NAME)
        self.assertEqual(self.host.count("probes"), 2)
        self.host.policy(self.allow(server_san=["else.test"], tls13_uninspectable="probe"))
        self.assertRaises(OSError, self.secure, port, context=self.client_context(self.public))

    def test_a_failed_probe_denies_although_hidden_certificates_are_allowed(self):
        self.host.policy(self.allow(server_san=[NAME], tls13_uninspectable="allow"))
        self.assertRaises(OSError, self.secure, self.origin(lambda connection: connection.recv(1))[1])
        self.reported("probe_failed")


class PolicyChanges(EngineTest):
    def test_an_unrelated_change_and_an_expired_grant_end_nothing_and_a_deny_does(self):
        allow = rule("site", hosts=[NAME], tls={"sni": [NAME]})
        self.host.policy(allow)
        port = self.tls_origin(echo)[1]
        client = self.secure(port, context=self.client_context(self.public))
        self.host.ask("grants", "off")
        self.host.policy(rule("else", tls={"sni": ["else.test"]}), allow)
        self.wait_for_tick()
        self.assertRaises(OSError, self.secure, port)  # A new connection needs the grant.
        self.reported("policy")
        client.sendall(b"still here\n")
        self.assertEqual(read_until(client, b"\n"), b"still here\n")
        self.host.policy(rule("stop", "deny", tls={"sni": [NAME]}), allow)
        self.assert_reset(client)
        self.assertEqual(self.reported("policy")["rule"], "g/stop")

    def test_a_relayed_connection_ends_when_a_rule_would_intercept_it(self):
        self.host.policy(rule("bypass", tls={"sni": [NAME]}))
        client = self.secure(self.tls_origin()[1], context=self.client_context(self.public))
        self.host.policy(intercept())
        self.assert_reset(client)
        self.reported("not_inspected")

    def test_a_new_deny_ends_only_the_download_that_it_matches(self):
        def endless(connection: socket.socket) -> None:
            read_until(connection, b"\r\n\r\n")
            connection.sendall(response(b"begun and ended")[:-9])
            connection.recv(1)

        port = self.tls_origin(endless)[1]
        clients = {path: self.secure(port) for path in ("/kept", "/denied")}
        for path, client in clients.items():
            client.sendall(request(path))
            read_until(client, b"begun ")
        self.host.policy(intercept("stop", "deny", path={"exact": ["/denied"]}), intercept())
        self.assert_reset(clients["/denied"])
        self.assertEqual(self.reported("policy")["path"], "/denied")
        eventually(lambda: self.host.count("open_connections") == 1, "one connection is left")
        self.assertEqual(self.denials(), [])


if __name__ == "__main__":
    unittest.main()
