"""Tests the bounds on time, memory and connections: slow peers, endless heads, floods and large transfers."""
import contextlib
import os
import re
import resource
import socket
import ssl
import subprocess
import threading
import time
import unittest

from lab.certificates import openssl_version
from lab.proxy_lab import IS_SOAK, NAME, TIMEOUT_S, EngineTest, eventually, intercept, read_all, read_until, request, response, rule
from proxy_http2 import Http2Client

TRANSFER_BYTES = 1 << 30 if IS_SOAK else 48 << 20
GROWTH_LIMIT_KB = 16 << 10


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


def flood(connection: socket.socket, piece: bytes) -> None:
    with contextlib.suppress(OSError):
        for _ in range((64 << 20) // len(piece)):
            connection.sendall(piece)


def download(connection: socket.socket) -> None:
    read_until(connection, b"\r\n\r\n")
    connection.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
    flood(connection, bytes(1 << 20))


class SlowPeers(EngineTest):
    def test_an_incomplete_hello_times_out(self):
        client = self.connect(self.tls_origin()[1])
        client.sendall(b"\x16\3\1\2\0\1")
        self.wait_for_tick()
        self.assertIn("first message", self.advance_until(31, "timeout")["detail"])
        self.assert_reset(client)

    def test_a_silent_server_times_out(self):
        client = self.connect(self.origin(read_all)[1])
        client = self.hold.enter_context(self.client_context().wrap_socket(client, server_hostname=NAME, do_handshake_on_connect=False))
        client.setblocking(False)
        self.assertRaises(ssl.SSLWantReadError, client.do_handshake)
        self.wait_for_tick()
        self.assertIn("in time", self.advance_until(31, "upstream_failed")["detail"])

    def test_more_bytes_do_not_extend_the_time_for_a_head(self):
        client = self.secure(self.tls_origin()[1])
        self.assert_passes(client)
        client.sendall(request()[:-2])
        for _ in range(2):
            self.wait_for_tick()
            self.assertEqual(self.denials(), [])
            client.sendall(b"X: y\r\n")
            self.host.ask("advance", 16)
        self.reported("timeout")
        self.assert_reset(client)

    def test_an_idle_connection_is_closed_and_a_long_request_is_not(self):
        release = threading.Event()

        def serve(connection: socket.socket) -> None:
            while message := read_until(connection, b"\r\n\r\n"):
                if b"/poll" in message:
                    release.wait()
                connection.sendall(response())

        port = self.origin(serve)[1]
        idle, polling = self.connect(port), self.connect(port)
        polling.sendall(request("/poll"))
        self.assertEqual(self.exchange(idle, request()), response())
        eventually(lambda: self.host.count("allowed_requests") == 2, "both requests are admitted")
        self.host.ask("advance", 3600)
        self.assertEqual(read_all(idle), b"")
        self.wait_for_tick()
        release.set()
        self.assertEqual(read_until(polling, b"\r\n\r\n"), response())

    def test_a_connection_that_was_opened_in_advance_is_closed_without_a_report(self):
        client = self.secure(self.tls_origin()[1])
        eventually(lambda: self.host.count("intercepted"), "the handshake is complete")
        self.host.ask("advance", 31)
        self.assertEqual((read_all(client), self.denials()), (b"", []))

    def test_a_slow_client_that_still_sends_gets_the_whole_last_response(self):
        answer = response(bytes(30_000))

        def serve(connection: socket.socket) -> None:
            read_until(connection, b"\r\n\r\n")
            connection.sendall(answer)

        client = self.hold.enter_context(socket.socket())
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.settimeout(TIMEOUT_S)
        client.connect(("127.0.0.1", self.origin(serve)[1]))
        client.sendall(request())
        eventually(lambda: self.host.count("bytes_to_clients") == len(answer), "the engine has the response")
        for _ in range(2):
            self.host.ask("advance", 6)
            self.wait_for_tick()
        client.sendall(request())  # An HTTP/2 client would send a WINDOW_UPDATE.
        self.assertEqual(read_all(client), answer)

    def test_a_client_that_never_reads_is_reset(self):
        self.connect(self.origin(download)[1]).sendall(request())
        eventually(lambda: self.host.count("bytes_to_clients"), "the download has begun")
        self.assertIn("stopped reading", self.advance_until(901, "timeout")["detail"])


class Floods(EngineTest):
    def http2_client(self) -> Http2Client:
        client = Http2Client(self.secure(self.nginx(), context=self.client_context(None, "h2")))
        client.get("/")
        client.flush()
        return client

    def tearDown(self):
        self.assertLess(self.host.memory_kb("VmHWM"), 64 << 10)

    def test_endless_heads_are_refused(self):
        origin, port = self.origin()
        for begin, piece in ((request()[:-2], b"X: y\r\n"), (b"GET /", b"a"), (request("/", "Transfer-Encoding: chunked") + b"1;", b"a")):
            client = self.connect(port)
            client.sendall(begin)
            flood(client, piece * 10000)
            self.assertIn("too large", self.reported("bad_request")["detail"])
        client = self.connect(self.origin(lambda connection: flood(connection, b"HTTP/1.1 200 OK" * 1000))[1])
        self.assert_reset(client, request())
        self.reported("bad_response")

    def test_a_reset_flood_ends_the_connection(self):
        client = self.http2_client()
        head = b"\x82\x87\x84\1" + bytes([len(NAME)]) + NAME.encode()  # GET https://NAME/
        with contextlib.suppress(OSError):
            client.socket.sendall(b"".join(frame(1, 5, stream, head) + frame(3, 0, stream, bytes(4)) for stream in range(3, 6000, 2)))
        self.assertIn("resets", self.reported("overload")["detail"])
        self.assertLess(self.host.count("allowed_requests"), 1500)

    def test_a_continuation_flood_ends_the_connection(self):
        client = self.http2_client()
        client.socket.sendall(frame(1, 0, 3))
        flood(client.socket, frame(9, 0, 3) * 1000)
        self.assertIn("CONTINUATION", self.reported("overload")["detail"])

    def test_a_ping_flood_ends_the_connection(self):
        flood(self.http2_client().socket, frame(6, 0, 0, bytes(8)) * 4000)
        self.reported("overload")

    def test_a_head_that_expands_is_refused_and_the_connection_goes_on(self):
        client = self.http2_client()
        self.assertIsNotNone(client.get("/", *[("x-large", "v" * 3000)] * 500).reset)
        self.assertIn("too large", self.reported("bad_request")["detail"])
        self.assertEqual(client.get("/").headers[":status"], "200")

    def test_an_incomplete_header_block_times_out(self):
        self.http2_client().socket.sendall(frame(1, 0, 3))
        self.wait_for_tick()
        self.host.ask("advance", 31)
        self.reported("timeout")


class Connections(EngineTest):
    def test_one_client_has_a_limit(self):
        self.host.configure(client_connection_limit_count=3)
        port = self.origin()[1]
        clients = [self.connect(port) for _ in range(3)]
        for client in clients:
            self.assert_passes(client)
        with self.assertRaises(ConnectionError):
            self.connect(port).recv(1)
        self.reported("overload")
        clients[0].close()
        eventually(lambda: self.host.count("open_connections") == 2, "one is closed")
        self.assert_passes(self.connect(port))

    def test_accepting_rests_without_descriptors_and_resumes(self):
        port, pid = int(self.host.ask("explicit")), self.host.process.pid
        self.wait_for_tick()
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        client = self.connect(port)
        client.sendall(request())
        before = self.host.cpu_s()
        self.wait_for_tick()
        self.assertLess(self.host.cpu_s() - before, 0.05)
        self.assertEqual(self.host.count("open_connections"), 0)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
        self.assertIn(b" 400 ", read_all(client))

    def test_the_connections_that_hold_most_are_reset_when_memory_is_short(self):
        self.host.configure(buffer_limit_bytes=1000)
        quiet = self.connect(self.origin()[1])
        self.assert_passes(quiet)
        self.connect(self.origin(download)[1]).sendall(request())
        self.reported("overload")
        self.assert_passes(quiet)

    def test_an_idle_connection_needs_little_memory(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (8192, 8192))
        resource.prlimit(self.host.process.pid, resource.RLIMIT_NOFILE, (8192, 8192))
        port, count = self.nginx(), 100

        def open_idle(context: ssl.SSLContext) -> None:
            client = self.secure(port, context=context)
            if client.selected_alpn_protocol() == "h2":
                Http2Client(client).get("/")
            else:
                self.exchange(client, request())

        for protocol, limit_kb in (("http/1.1", 48), ("h2", 96)):  # Each of the two nghttp2 sessions has 25 kB.
            context = self.client_context(None, protocol)
            for _ in range(20):
                open_idle(context)
            before = self.host.memory_kb("RssAnon")
            for _ in range(count):
                open_idle(context)
            each_kb = (self.host.memory_kb("RssAnon") - before) / count
            print(f"{protocol}: {each_kb:.1f} kB for each idle connection")
            with self.subTest(protocol):
                self.assertLessEqual(each_kb, limit_kb + 12 * (openssl_version() >= (3, 5)))  # That version needs 11 kB more.

    def test_many_short_connections_to_one_server(self):
        count, port, began = 20_000 if IS_SOAK else 200, self.nginx("keepalive_timeout 0;"), time.monotonic()
        done = subprocess.run(["h2load", "--h1", "-n", str(count), "-c", "20", f"--connect-to=127.0.0.1:{port}", f"https://{NAME}/"],
                              capture_output=True, text=True, check=True)
        print(f"{count} connections in {time.monotonic() - began:.1f} s, with {self.host.cpu_s():.1f} s of the engine's CPU time")
        self.assertEqual(re.search(r"(\d+) succeeded", done.stdout)[1], str(count))
        self.assertGreaterEqual(self.host.count("intercepted"), count)
        eventually(lambda: self.host.count("open_connections") == 0, "all are closed")


class LargeTransfers(EngineTest):
    def assert_bounded(self, before_kb: int) -> None:
        self.assertLess(self.host.memory_kb("VmHWM") - before_kb, GROWTH_LIMIT_KB)

    def test_a_download_to_a_slow_reader(self):
        with (self.folder / "large").open("wb") as file:
            file.truncate(TRANSFER_BYTES)
        port, before_kb = self.nginx("location /large {}"), self.host.memory_kb()
        for rules, options in (([intercept()], ["--http1.1"]), ([intercept()], ["--http2"]), ([rule("all")], ["-k"])):
            self.host.policy(*rules)
            done = self.curl(port, "/large", *options, "-m", 600, "--limit-rate", "50M", "-o", os.devnull, "-w", "%{size_download}")
            self.assertEqual(done.stdout, str(TRANSFER_BYTES), done.stderr)
            self.assert_bounded(before_kb)

    def test_a_wide_http2_window_does_not_fill_the_proxy_while_tcp_holds_the_download_back(self):
        """The small segments and buffer leave a part of most writes unsent."""
        size = 24 << 20
        with (self.folder / "large").open("wb") as file:
            file.truncate(size)
        narrow = self.hold.enter_context(socket.socket())
        narrow.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        narrow.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1000)
        narrow.settimeout(TIMEOUT_S)
        narrow.connect(("127.0.0.1", self.nginx("location /large {}")))
        client = Http2Client(self.secure(narrow, context=self.client_context(None, "h2")))
        client.get("/")
        before_kb, stream = self.host.memory_kb(), client.open("/large")
        for each in (None, stream):
            client.h2.increment_flow_control_window(size, each)
        client.flush()
        total = 0
        while total < size:
            total += len(part := client.socket.recv(1 << 20))
            self.assertTrue(part)
        self.assertLess(self.host.memory_kb("VmHWM") - before_kb, 1 << 10)

    def test_an_upload_to_a_slow_reader(self):
        def count(connection: socket.socket) -> None:
            read_until(connection, b"\r\n\r\n")
            self.wait_for_tick()
            total = 0
            while total < TRANSFER_BYTES and (part := connection.recv(1 << 20)):
                total += len(part)
            connection.sendall(response(b"%d" % total))

        with (self.folder / "large").open("wb") as file:
            file.truncate(TRANSFER_BYTES)
        options, before_kb = ["-m", 600, "-H", "Expect:", "-T", self.folder / "large"], self.host.memory_kb()
        self.assertEqual(self.curl(self.tls_origin(count)[1], "/", *options).stdout, str(TRANSFER_BYTES))
        done = self.curl(self.nghttpd("-w", "14")[1], "/index.html", *options, "-o", os.devnull, "-w", "%{http_code} %{size_upload}")
        self.assertEqual(done.stdout, f"200 {TRANSFER_BYTES}", done.stderr)
        self.assert_bounded(before_kb)


if __name__ == "__main__":
    unittest.main()
