"""Tests plain HTTP under a rule with hosts, other protocols on the same port, and the explicit proxy port."""
import socket
import ssl
import struct
import subprocess
import unittest

from lab.proxy_lab import (
    NAME,
    SERVER,
    EngineTest,
    accepts,
    echo,
    eventually,
    free_port,
    intercept,
    read_all,
    read_exactly,
    read_message,
    read_until,
    request,
    response,
    rule,
    start,
)
from proxy_http2 import Http2Client

SITE = rule("site", hosts=[NAME])


def greeter(connection: socket.socket) -> None:
    connection.sendall(b"220 ready\r\n")
    echo(connection)


class PlainHttp(EngineTest):
    def setUp(self):
        super().setUp()
        self.host.policy(SITE)

    def scripted(self, answer: bytes) -> socket.socket:
        """Returns a client of a server that reads one head, answers, and closes."""
        def serve(connection: socket.socket) -> None:
            read_until(connection, b"\r\n\r\n")
            connection.sendall(answer)
        return self.connect(self.origin(serve)[1])

    def test_the_host_of_every_request_is_checked(self):
        origin, port = self.origin()
        self.assert_reset(self.connect(port), request(host="other.test"))
        self.assertEqual((self.reported("policy")["name"], origin.peers), ("other.test", []))
        client = self.connect(port)
        for message in (request(), request(host=f"{SERVER}:80"), request(f"http://{NAME}/a")):
            self.assert_passes(client, message)
        self.assert_reset(client, request(host="other.test"))
        self.assertEqual(len(origin.requests), 3)

    def test_a_sloppy_request_does_not_pass_as_another_protocol(self):
        origin, port = self.origin()
        for message in (b"\r\n\r\nGET / HTTP/1.1\r\nHost: other.test\r\n\r\n", b"get / HTTP/1.1\nhost: other.test\n\n",
                        b"GET  /  http/1.1\r\nHost: other.test\r\n\r\n", b" \tPURGE\t/\tHTTP/1.1\r\nHost: other.test\r\n\r\n",
                        b"GET http://other.test/\r\n", request("other.test:80", method="CONNECT")):
            self.assert_reset(self.connect(port), message)
        self.assertEqual((len(self.denials()), origin.peers), (6, []))

    def test_a_request_line_that_arrives_slowly_does_not_pass_either(self):
        port = self.origin(echo)[1]
        client = self.connect(port)
        client.sendall(b"PURG")
        self.assertEqual(read_exactly(client, 4), b"PURG")
        self.assert_reset(client, b"E / HTTP/1.1\r\nHost: other.test\r\n\r\n")
        self.reported("bad_request")
        patient = self.connect(self.origin()[1])
        patient.sendall(request()[:2])
        self.wait_for_tick()
        self.assertEqual(self.exchange(patient, request()[2:]), response(request()))

    def test_other_protocols_are_relayed_with_half_close(self):
        def count(connection: socket.socket) -> None:
            connection.sendall(b"%d" % len(read_all(connection)))

        port = self.origin(count)[1]
        for message in (b"SSH-2.0-client\r\n", b"\0\1\2" * 300_000, b"GET key\r\n", b"x" * 200_000, b"hello", b""):
            client = self.connect(port)
            client.sendall(message)
            client.shutdown(socket.SHUT_WR)
            self.assertEqual(read_all(client), b"%d" % len(message))
        eventually(lambda: self.host.count("open_connections") == 0, "all are closed")

    def test_a_server_may_speak_first_and_the_client_is_still_checked(self):
        port = self.origin(greeter)[1]
        mail, web, listener = (self.connect(port) for _ in range(3))
        for client in (mail, web, listener):
            self.assertEqual(read_until(client, b"\n"), b"220 ready\r\n")
        mail.sendall(b"EHLO client\r\n")
        self.assertEqual(read_until(mail, b"\n"), b"EHLO client\r\n")
        self.assert_reset(web, request(host="other.test"))
        self.host.policy(intercept())
        self.assert_reset(listener)

    def test_a_silent_client_reaches_no_server_if_only_http_is_allowed(self):
        self.host.policy(intercept())
        origin, port = self.origin(greeter)
        client = self.connect(port)
        self.wait_for_tick()
        self.advance_until(31, "policy")
        self.assert_reset(client)
        self.assertEqual(origin.peers, [])

    def test_pipelined_requests_are_answered_in_order_after_a_half_close(self):
        messages = [request(f"/{number}") for number in range(300)]
        client = self.connect(self.origin()[1])
        client.sendall(b"".join(messages))
        client.shutdown(socket.SHUT_WR)
        self.assertEqual(read_all(client), b"".join(map(response, messages)))

    def test_chunks_and_trailers_pass_in_both_directions(self):
        body = b"3\r\nabc\r\n0\r\nDigest: x\r\n\r\n"
        self.assert_passes(self.connect(self.origin()[1]), request("/", "Transfer-Encoding: chunked", method="POST") + body)
        answer = b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + body
        client = self.scripted(answer)
        client.sendall(request())
        self.assertEqual(read_all(client), answer)

    def test_http_10_without_a_host_and_a_body_that_ends_with_the_connection(self):
        client = self.scripted(b"HTTP/1.0 200\nServer: tiny\n\nbody")
        client.sendall(b"GET / HTTP/1.0\n\n")
        self.assertEqual(read_all(client), b"HTTP/1.0 200 \r\nServer: tiny\r\n\r\nbody")

    def test_a_reset_by_the_server_does_not_look_like_the_end_of_a_body(self):
        def crash(connection: socket.socket) -> None:
            read_until(connection, b"\r\n\r\n")
            connection.sendall(b"HTTP/1.0 200 OK\r\n\r\npart")
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

        client = self.connect(self.origin(crash)[1])
        client.sendall(request())
        self.assertRaises(ConnectionResetError, read_all, client)

    def test_the_response_to_head_has_no_body(self):
        def serve(connection: socket.socket) -> None:
            while message := read_message(connection):
                connection.sendall(response(b"12345")[:-5 if message.startswith(b"HEAD") else None])

        client = self.connect(self.origin(serve)[1])
        client.sendall(request(method="HEAD") + request())
        self.assertEqual(read_until(client, b"12345"), response(b"12345")[:-5] + response(b"12345"))

    def test_100_continue_arrives_before_the_body_is_sent(self):
        """ProxymanApp/Proxyman#1807"""
        def serve(connection: socket.socket) -> None:
            read_until(connection, b"\r\n\r\n")
            connection.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
            connection.sendall(response(read_exactly(connection, 4)))

        client = self.connect(self.origin(serve)[1])
        self.assertIn(b" 100 ", self.exchange(client, request("/", "Expect: 100-continue", "Content-Length: 4", method="PUT")))
        self.assertEqual(self.exchange(client, b"body"), response(b"body"))

    def test_a_response_during_an_upload_reaches_the_client(self):
        """tinyproxy/tinyproxy#79"""
        client = self.scripted(response(b"no", "401 Unauthorized"))
        upload = request("/", f"Content-Length: {8 << 20}", method="PUT") + bytes(8 << 20)
        self.assertEqual(self.exchange(client, upload), response(b"no", "401 Unauthorized"))

    def test_the_close_of_an_idle_server_is_passed_on(self):
        """cilium/cilium#33880"""
        client = self.scripted(response())
        client.sendall(request())
        self.assertEqual(read_all(client), response())

    def test_an_h2c_upgrade_is_not_offered_to_the_server(self):
        done = self.curl(self.origin()[1], "/", "--http2", scheme="http")
        self.assertTrue(done.stdout.startswith("GET / HTTP/1.1"), done.stderr)
        self.assertNotRegex(done.stdout.lower(), "upgrade|http2")
        self.assert_reset(self.scripted(b"HTTP/1.1 101 OK\r\nUpgrade: h2c\r\n\r\n"), request("/", "Upgrade: h2c"))
        self.reported("bad_response")

    def test_an_upgrade_needs_a_101(self):
        """adamfisk/LittleProxy#293: a 101 has no body, and bytes may follow it at once."""
        for protocol in ("websocket", "custom-protocol"):
            answer = f"HTTP/1.1 101 OK\r\nUpgrade: {protocol}\r\n\r\nfirst bytes".encode()
            client = self.scripted(answer)
            client.sendall(request("/", f"Upgrade: {protocol}"))
            self.assertEqual(read_all(client), answer)
        origin, port = self.origin()
        client = self.connect(port)
        client.sendall(request("/", "Upgrade: websocket") + request(host="other.test"))
        self.assertEqual(self.reported("policy")["name"], "other.test")
        self.assertEqual(len(origin.requests), 1)

    def test_another_upgrade_needs_a_rule_that_names_it_or_allows_every_request(self):
        asked, get = request("/", "Upgrade: SPDY/3.1", "Connection: upgrade"), intercept(methods=["GET"])
        no_post = intercept("no-post", "deny", methods=["POST"])
        for rules, passes, is_reported in (([intercept()], True, False), ([get], False, True), ([no_post, intercept()], False, True),
                                           ([no_post, intercept(headers={"exact": {"upgrade": ["SPDY/3.1"]}})], True, False),
                                           ([get | {"mode": "audit"}], True, True)):
            self.host.policy(*rules)
            self.assertEqual(self.exchange(self.connect(self.origin()[1]), asked), response(asked if passes else request()), rules)
            if is_reported:
                self.assertEqual(self.reported("upgrade_removed")["allowed"], passes)
            self.assertEqual(self.denials(), [])

    def test_each_stream_of_h2c_with_prior_knowledge_is_checked(self):
        port = free_port()
        (self.folder / "file").write_text("content")
        start(self.hold, "nghttpd", "--no-tls", "-a", SERVER, "-d", self.folder, port)
        eventually(lambda: accepts(SERVER, port), "nghttpd listens")
        client = Http2Client(self.connect(self.host.forward(port)))
        self.assertIsNotNone(client.get("/file", host="other.test").reset)
        self.assertEqual(client.get("/file").body, b"content")


class ExplicitPort(EngineTest):
    def setUp(self):
        super().setUp()
        self.port = int(self.host.ask("explicit"))
        self.host.ask("grants", "off")
        self.host.policy(SITE)
        for name in (NAME, "other.test"):
            self.host.ask("name", name, SERVER)

    def tunnel(self, authority: str) -> socket.socket:
        client = self.connect(self.port)
        self.assertIn(b" 200 ", self.exchange(client, request(authority, host=authority, method="CONNECT")))
        return client

    def assert_refused(self, target: str, status: int, reason: str) -> bytes:
        is_url = target.startswith("http")
        message = request(target, host=target.split("/")[2] if is_url else target, method="GET" if is_url else "CONNECT")
        answer = self.exchange(self.connect(self.port), message)
        self.assertRegex(answer, f"(?s)^HTTP/1.1 {status} .*reason: {reason}\n".encode())
        self.reported(reason)
        return answer

    def test_curl_is_relayed_or_intercepted_by_the_same_policy(self):
        origin = self.tls_origin()[0]
        for rules, trusted in (([SITE], self.public), ([intercept(path={"exact": ["/a"]})], self.root)):
            self.host.policy(*rules)
            words = ["curl", "-qsS", "--noproxy", "", "-x", f"127.0.0.1:{self.port}", "--cacert", trusted.certificate]
            done = subprocess.run([*words, f"https://{NAME}:{origin.port}/[a-b]"], capture_output=True, text=True, check=True)
            self.assertIn("GET /a ", done.stdout)
            self.assertIn("GET /b " if trusted is self.public else "reason: policy", done.stdout)

    def test_one_connection_serves_urls_of_several_servers(self):
        client = self.connect(self.port)
        first, second = self.origin()[0], self.origin()[0]
        for origin in (first, first, second, first):
            host = f"{NAME}:{origin.port}"
            sent = request(f"http://{host}?a", "Proxy-Connection: keep-alive", "Proxy-Authorization: Basic eDp5", host=host)
            self.assertEqual(self.exchange(client, sent), response(request("/?a", host=host)))
        self.assertEqual((len(first.peers), len(second.peers)), (2, 1))

    def test_the_server_name_in_a_tunnel_must_be_allowed_too(self):
        """github/gh-aw-firewall#8878"""
        self.host.policy(rule("both", hosts=[NAME, "other.test"]))
        received = []
        origin = self.origin(lambda connection: received.append(connection.recv(1)))[0]
        self.assertRaises(OSError, self.secure, self.tunnel(f"{NAME}:{origin.port}"), "denied.test")
        self.assertEqual(self.reported("policy")["name"], "denied.test")
        for name in ("other.test", SERVER):
            self.assert_passes(self.secure(self.tunnel(f"{NAME}:{self.tls_origin()[0].port}"), name, self.client_context(self.public)))
        self.assertIn(b" 421 ", self.exchange(self.tunnel(f"{NAME}:{origin.port}"), request(host="other.test")))
        self.assertFalse(any(received))

    def test_another_server_name_does_not_lift_the_http_rules_of_the_connect_name(self):
        self.host.policy(intercept("no-post", "deny", host={"exact": [NAME]}, methods=["POST"]), rule("rest"))
        client = self.secure(self.tunnel(f"{NAME}:{self.tls_origin()[0].port}"), "other.test")
        for host in (NAME, "other.test"):
            self.assert_passes(client, request(host=host))
        self.assertIn(b"rule: g/no-post", self.exchange(client, request(host="other.test", method="POST")))

    def test_a_tunnel_to_an_address_is_decided_by_its_server_name(self):
        self.host.policy(rule("named", tls={"sni": [NAME]}))
        target, context = f"{SERVER}:{self.tls_origin()[0].port}", self.client_context(self.public)
        self.assert_passes(self.secure(self.tunnel(target), NAME, context))
        self.assertRaises(OSError, self.secure, self.tunnel(target), "other.test", context)

    def test_an_https_url_is_fetched_from_a_verified_server_under_the_http_rules(self):
        self.host.policy(intercept(methods=["GET"]))
        origin, client = self.tls_origin()[0], self.connect(self.port)
        for _ in range(2):
            self.assertEqual(self.exchange(client, request(f"https://{NAME}:{origin.port}/a")), response(request("/a")))
        self.assertIn(b" 403 ", self.exchange(client, request(f"https://{NAME}:{origin.port}/a", method="POST")))
        self.assertEqual((len(origin.peers), len(origin.requests)), (1, 2))
        misnamed = self.origin(context=self.server_context(self.public.issue("other.test")))[0]
        self.assertIn(b"bad_certificate", self.exchange(self.connect(self.port), request(f"https://{NAME}:{misnamed.port}/")))

    def test_a_bad_request_is_not_reported_under_the_host_of_the_one_before(self):
        client = self.connect(self.port)
        self.exchange(client, request(f"http://{NAME}:{self.origin()[0].port}/"))
        self.exchange(client, request("/", host="other.test"))
        self.assertEqual(self.reported("bad_request")["name"], "other.test")

    def test_a_hello_may_follow_connect_at_once(self):
        origin = self.origin(echo)[0]
        records = ssl.MemoryBIO()
        self.assertRaises(ssl.SSLWantReadError, self.client_context().wrap_bio(ssl.MemoryBIO(), records, False, NAME).do_handshake)
        hello, client = records.read(), self.connect(self.port)
        self.assertIn(b" 200 ", self.exchange(client, request(f"{NAME}:{origin.port}", method="CONNECT") + hello))
        self.assertEqual(read_exactly(client, len(hello)), hello)

    def test_a_tunnel_carries_a_server_that_speaks_first(self):
        self.assertEqual(read_until(self.tunnel(f"{NAME}:{self.origin(greeter)[0].port}"), b"\n"), b"220 ready\r\n")

    def test_the_next_address_is_tried(self):
        self.host.ask("name", NAME, "127.0.0.3", "127.0.0.4", SERVER)
        self.assert_passes(self.tunnel(f"{NAME}:{self.origin()[0].port}"))

    def test_every_refusal_says_why(self):
        origin = self.origin()[0]
        self.host.ask("name", "hidden.test")
        self.host.policy(rule("not-there", "deny", hosts=["other.test"]), SITE)
        for form in ("{}", "http://{}/"):
            self.assert_refused(form.format(f"other.test:{origin.port}"), 403, "policy")
            self.assert_refused(form.format(f"hidden.test:{origin.port}"), 403, "policy")
            self.assert_refused(form.format(f"{SERVER}:{origin.port}"), 403, "policy")
            self.assert_refused(form.format(f"missing.test:{origin.port}"), 502, "upstream_failed")
            self.assertIn(b"refused", self.assert_refused(form.format(f"{NAME}:{free_port()}"), 502, "upstream_failed"))
        for message in (request(), request(NAME, method="CONNECT"), request(f"http://{NAME}/", host="other.test"), b"\x16\3\1"):
            self.assertIn(b" 400 ", self.exchange(self.connect(self.port), message))
        self.assertEqual(origin.peers, [])

    def test_own_and_loopback_addresses_are_never_reached(self):
        self.host.policy(rule("everything"))
        origin, transparent = self.origin()
        for settings in ({"allows_loopback": False}, {"allows_loopback": True, "own_address": SERVER}):
            self.host.configure(**settings)
            for host in (NAME, SERVER, f"[::ffff:{SERVER}]"):
                self.assert_refused(f"{host}:{origin.port}", 403, "forbidden_address")
                self.assert_refused(f"http://{host}:{origin.port}/", 403, "forbidden_address")
            with self.assertRaises(ConnectionError):
                self.connect(transparent).recv(1)
            self.reported("forbidden_address")
            self.assertEqual(self.host.ask("probe", f"{SERVER}:{origin.port}", NAME), "failed")
        self.assertEqual(origin.peers, [])


if __name__ == "__main__":
    unittest.main()
