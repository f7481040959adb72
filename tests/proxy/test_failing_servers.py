"""Tests what the client of an intercepted connection sees when the server refuses, fails or answers early."""
import os
import signal
import socket
import subprocess
import unittest

from lab.proxy_lab import NAME, SERVER, EngineTest, accepts, eventually, free_port, read_message, read_until, request, response, start
from proxy_http2 import Http2Client

VERSIONS = ("--http1.1", "--http2")


class Pages(EngineTest):
    def setUp(self):
        super().setUp()
        self.host.configure(answers_forbidden=True)

    def test_a_bad_certificate_and_a_dead_server_get_a_page_with_the_cause(self):
        origin, expired = self.origin(context=self.server_context(self.public.issue(NAME, days=-1)))
        dead = self.host.forward(free_port())
        for port, reason, cause in ((expired, "bad_certificate", "has expired"), (dead, "upstream_failed", "Connection refused")):
            self.assertRegex(self.curl(port, "/", "-i").stdout, f"(?s)^HTTP/1.1 502.*reason: {reason}.*{cause}")
            self.assertIn(cause.encode(), Http2Client(self.secure(port, context=self.client_context(None, "h2"))).get("/").body)
            self.reported(reason)
        self.assertIn("Connection refused", self.curl(dead, "/", scheme="http").stdout)
        self.assertEqual(origin.requests, [])

    def test_renegotiation_gets_a_page_and_a_record(self):
        port = free_port()
        server = start(self.hold, "openssl", "s_server", "-tls1_2", "-accept", f"{SERVER}:{port}", "-cert", self.identity.certificate,
                       "-key", self.identity.key, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0)
        eventually(lambda: accepts(SERVER, port), "s_server listens")
        client = self.secure(self.host.forward(port))
        client.sendall(request())
        next(line for line in server.stdout if line.startswith(b"Host"))
        server.stdin.write(b"R\n")
        self.assertIn(b"reason: renegotiation", read_message(client))
        self.assertIn("sni:", self.reported("renegotiation")["detail"])

    def test_a_server_that_speaks_first_is_reported(self):
        self.secure(self.tls_origin(lambda connection: (connection.sendall(b"* OK IMAP\r\n"), connection.recv(1)))[1])
        self.assertIn("not HTTP", self.reported("bad_response")["detail"])


class EarlyResponses(EngineTest):
    """villadora/express-http-proxy#546, psf/requests#2422"""

    def upload(self, port, *options):
        (self.folder / "upload").write_bytes(bytes(32 << 20))
        return self.curl(port, "/", "-T", self.folder / "upload", "-H", "Expect:", "-o", os.devnull, "-w", "%{http_code} %{exitcode}", *options).stdout

    def test_the_refusal_of_a_large_upload_arrives(self):
        port = self.nginx("client_max_body_size 1k;")
        for version in VERSIONS * 5:
            self.assertEqual(self.upload(port, version), "413 0", version)

    def test_it_arrives_although_the_server_resets_the_connection(self):
        def refuse(connection):
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            read_until(connection, b"\r\n\r\n")
            connection.sendall(answer)
        for answer in (response(b"no", "413 Too Large"), b"HTTP/1.1 413 Too Large\r\n\r\n") * 3:
            client = self.secure(self.tls_origin(refuse)[1])
            client.sendall(request("/", f"Content-Length: {32 << 20}", method="PUT") + bytes(32 << 20))
            self.assertEqual(read_message(client), answer)

    def test_a_slow_client_can_finish_its_upload_before_it_reads(self):
        client = self.connect(self.origin(lambda connection: (read_until(connection, b"\r\n\r\n"), connection.sendall(response())))[1])
        client.sendall(request("/", "Content-Length: 4", method="PUT"))
        for _ in range(4):
            self.host.ask("advance", 2)
            self.wait_for_tick()
            client.sendall(b"a")
        self.assertEqual((read_message(client), self.host.count("open_connections")), (response(), 1))


class Http2Servers(EngineTest):
    def setUp(self):
        super().setUp()
        port = free_port()
        self.server = start(self.hold, "nghttpd", "-a", SERVER, "-d", self.folder, port, self.identity.key, self.identity.certificate)
        self.hold.callback(self.server.kill)
        eventually(lambda: accepts(SERVER, port), "nghttpd listens")
        self.client = Http2Client(self.secure(self.host.forward(port), context=self.client_context(None, "h2")))
        self.client.get("/")

    def test_only_the_server_answers_a_ping(self):
        self.server.send_signal(signal.SIGSTOP)
        os.waitpid(self.server.pid, os.WUNTRACED)
        self.client.h2.ping(b"12345678")
        self.client.get("/", host="other.test")  # The proxy answers this by itself.
        self.assertEqual(self.client.answered_pings, [])
        self.server.send_signal(signal.SIGCONT)
        self.client.get("/")
        self.assertEqual(self.client.answered_pings, [b"12345678"])

    def test_a_lost_server_ends_the_connection_and_resets_no_stream(self):
        """gRPC reports the first as UNAVAILABLE, and the second as INTERNAL."""
        stream = self.client.open("/", method="POST", ends=False)
        self.client.get("/")
        self.server.kill()
        self.assertRaises(ConnectionError, self.client.wait, stream)


if __name__ == "__main__":
    unittest.main()
