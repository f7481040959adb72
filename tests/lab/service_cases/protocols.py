"""Tests HTTP/2, gRPC, WebSocket, large transfers and many short connections through interception and real XDP."""
import asyncio
import contextlib
import os
import re
import socket
import ssl
import subprocess
import sys
import time
import unittest

import websockets

from lab.appliance import eventually, measured
from lab.certificates import certify
from lab.h2spec import h2spec_program
from lab.hosts import FAR
from lab.origins import CHUNK, server_context
from lab.proxy_lab import read_until, response
from lab.service import ADDRESSES, HTTPS, NAME, ServiceTest, intercept

HTTP2, GRPC, CHAT, UPLOAD = PORTS = range(4001, 4005)
GROWTH_LIMIT_KB = 16 << 10  # of the proxy's memory during a transfer
IN_FLIGHT_LIMIT_BYTES = 32 << 20  # It includes the buffers of four sockets.
STALLS, STANDSTILL_BYTES, TRANSFER_TIMEOUT_S = 4, 4096, 1800
GRPC_SERVER = """
import concurrent.futures, grpc, sys
def chat(requests, context):
    yield from (each.upper() for each in requests)
    context.set_trailing_metadata([("total", "all")])
server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [
    grpc.method_handlers_generic_handler("Echo", {"Chat": grpc.stream_stream_rpc_method_handler(chat)})])
server.add_secure_port("[::]:" + sys.argv[1], grpc.ssl_server_credentials([[open(path, "rb").read() for path in sys.argv[2:]]]))
server.start()
server.wait_for_termination()
"""
GRPC_CLIENT = """
import grpc, sys
channel = grpc.secure_channel(sys.argv[1], grpc.ssl_channel_credentials(open(sys.argv[2], "rb").read()),
                              [("grpc.ssl_target_name_override", sys.argv[3]), ("grpc.enable_http_proxy", 0)])
messages = [b"a", b"b" * (1 << 20), b""]
call = channel.stream_stream("/Echo/Chat")(iter(messages), timeout=120)
print(list(call) == [each.upper() for each in messages], dict(call.trailing_metadata()))
"""


def sent_bytes(host):
    return int(host.run("cat", "/proc/net/dev").stdout.partition("eth0:")[2].split()[8])


class Volume:
    """One large transfer in each direction, and many short connections."""
    transfer_bytes = 1 << 30
    connection_count, connections_at_once, connections_within_s = 20_000, 500, 60
    standstill_s = 0.5  # A sender that sends nothing for this long is blocked.

    def setUp(self):
        super().setUp()
        self.enforce(intercept("all", ports=[HTTPS, *PORTS]))
        self.large = self.folder / "large"
        with self.large.open("wb") as file:
            file.truncate(self.transfer_bytes)
        (self.folder / "index.html").write_text("hello\n" * 10)

    def start_nghttpd(self, *options, identity=None):
        identity = identity or self.leaf
        self.start_server(HTTP2, "nghttpd", "-d", self.folder, *options, HTTP2, identity.key, identity.path)

    def proxy_memory_kb(self):
        """The peak since the last call."""
        process = f"/proc/{self.proxy_pid()}"
        status = self.appliance.gate.run("sh", "-ec", f"cat {process}/status; echo 5 >{process}/clear_refs", check=True).stdout
        return int(re.search(r"VmHWM:\s+(\d+)", status)[1])

    @contextlib.contextmanager
    def bounded_memory(self, what):
        self.proxy_memory_kb()
        before_kb, begin = self.proxy_memory_kb(), time.monotonic()
        yield
        growth_kb = self.proxy_memory_kb() - before_kb
        measured(f"{what}: {self.transfer_bytes >> 20} MiB in {time.monotonic() - begin:.0f} s, and the proxy grew by {growth_kb} kB")
        self.assertLess(growth_kb, GROWTH_LIMIT_KB)

    def read_slowly(self, read, sender, sent_before):
        """Reads the transfer in parts. Before each part, it waits until the host `sender` is blocked."""
        def is_blocked():
            before = sent_bytes(sender)
            time.sleep(self.standstill_s)
            return sent_bytes(sender) - before < STANDSTILL_BYTES

        total = len(read(1))
        for stall in range(1, STALLS + 1):
            eventually(is_blocked, "the sender is blocked", 3 * self.patience_s)
            if stall == 1:
                self.assertLess(sent_bytes(sender) - sent_before, IN_FLIGHT_LIMIT_BYTES)
            while total < self.transfer_bytes * stall // STALLS:
                total += len(part := read(1 << 20))
                self.assertTrue(part, f"the transfer ended after {total} bytes")
        self.assertEqual(total, self.transfer_bytes)

    def start_curl(self, port, path, *options):
        """Its output is a pipe."""
        process = self.enterContext(subprocess.Popen(self.client.command(
            "env", "-i", "curl", "-qsS", "-m", TRANSFER_TIMEOUT_S, "--cacert", self.ca.path, "--connect-to", f"::{FAR}:", *options,
            f"https://{NAME}:{port}{path}"), stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def download_slowly(self, version, port, path):
        with self.bounded_memory(f"a download with {version}"):
            before, curl = sent_bytes(self.appliance.internet), self.start_curl(port, path, version)
            self.read_slowly(curl.stdout.read1, self.appliance.internet, before)
            self.assertEqual(curl.wait(), 0)

    def start_upload(self, port, path):
        return self.start_curl(port, path, "-H", "Expect:", "-T", self.large, "-o", os.devnull, "-w", "%{http_version} %{http_code} %{size_upload}")

    def test_an_http2_download_to_a_slow_reader(self):
        self.start_nghttpd()
        self.download_slowly("--http2", HTTP2, "/large")

    def test_an_http1_upload_to_a_slow_reader(self):
        listener = self.enterContext(self.appliance.internet.socket(socket.SOCK_STREAM, (FAR, UPLOAD)))
        listener.listen()
        with self.bounded_memory("an upload with --http1.1"):
            before, curl = sent_bytes(self.client), self.start_upload(UPLOAD, "/")
            accepted = listener.accept()[0]
            accepted.settimeout(self.patience_s)
            connection = self.enterContext(server_context(self.leaf).wrap_socket(accepted, server_side=True))
            read_until(connection, b"\r\n\r\n")
            self.read_slowly(connection.recv, self.client, before)
            connection.sendall(response())
            self.assertEqual(curl.stdout.read().decode(), f"1.1 200 {self.transfer_bytes}")

    def appliance_uptime_s(self):
        return float(self.appliance.gate.run("cat", "/proc/uptime", check=True).stdout.split()[0])

    def open_short_connections(self, scheme):
        """Returns the seconds that they took on the clock of the appliance, which ends TIME_WAIT."""
        succeeded, begin, at_once = 0, self.appliance_uptime_s(), self.connections_at_once
        for _ in range(self.connection_count // at_once):
            report = self.client.run("h2load", "-n", at_once, "-c", at_once, f"--connect-to={FAR}:{HTTP2}", f"{scheme}://{NAME}:{HTTP2}/").stdout
            succeeded += int(re.search(r"(\d+) succeeded", report)[1])
        elapsed_s = self.appliance_uptime_s() - begin
        measured(f"{succeeded} of {self.connection_count} {scheme} connections in {elapsed_s:.0f} s")
        self.assertEqual(succeeded, self.connection_count)
        return elapsed_s

    def test_many_short_connections_to_one_server_within_the_time_wait_period(self):
        before = self.metric("proxy_requests_total", decision="allow")
        self.start_server(HTTP2, "nghttpd", "-d", self.folder, "--no-tls", HTTP2)
        self.assertLess(self.open_short_connections("http"), self.connections_within_s)
        eventually(lambda: self.metric("proxy_requests_total", decision="allow") >= before + self.connection_count, "the proxy counts them")


@unittest.skipUnless(os.environ.get("NW_SOAK"), "moves 4 GiB and opens 20,000 connections: scripts/test soak-protocols")
class Protocols(Volume, ServiceTest):
    name = "proxy-protocols"

    def test_h2spec_is_no_worse_than_against_nghttpd(self):
        program = h2spec_program(self.folder)
        self.start_nghttpd(identity=certify(self.folder, "address", self.root, [FAR]))  # h2spec sends no server name.

        def failures(host, way):
            report = host.run(program, "--strict", "-tk", "-o", 5, "-h", FAR, "-p", HTTP2).stdout
            summary = re.search(r"\d+ tests, .*", report)
            self.assertTrue(summary, report[-2000:])
            measured(f"h2spec {way}: {summary[0]}")
            return set(re.findall(r"× (.*)", report))

        before = self.metric("proxy_requests_total", decision="allow")
        self.assertEqual(failures(self.client, "through the proxy") - failures(self.appliance.internet, "directly"), set())
        self.assertGreater(self.metric("proxy_requests_total", decision="allow"), before)

    def test_a_grpc_stream_with_trailers(self):
        self.start_server(GRPC, sys.executable, "-c", GRPC_SERVER, GRPC, self.leaf.key, self.leaf.path)
        for address in ADDRESSES:
            target = f"ipv6:[{address}]:{GRPC}" if ":" in address else f"ipv4:{address}:{GRPC}"
            done = self.client.run(sys.executable, "-c", GRPC_CLIENT, target, self.ca.path, NAME)
            self.assertEqual(done.stdout, "True {'total': 'all'}\n", done.stderr)

    def test_websocket_messages_pass_in_both_directions(self):
        async def mirror(connection):
            async for message in connection:
                await connection.send(message)

        async def run():
            async with websockets.serve(mirror, sock=listener, ssl=server_context(self.leaf)):
                for address in ADDRESSES:
                    async with websockets.connect(f"wss://{NAME}:{CHAT}/chat", sock=self.dial(CHAT, address), server_hostname=NAME,
                                                  ssl=ssl.create_default_context(cafile=self.ca.path), proxy=None) as client:
                        for message in ("text", os.urandom(500_000)):
                            await client.send(message)
                            self.assertTrue(await client.recv() == message)

        listener = self.enterContext(self.appliance.internet.socket(socket.SOCK_STREAM, ("::", CHAT), socket.AF_INET6))
        asyncio.run(asyncio.wait_for(run(), 3 * self.patience_s))

    def test_an_http1_download_to_a_slow_reader(self):
        self.download_slowly("--http1.1", HTTPS, f"/bytes/{self.transfer_bytes // len(CHUNK)}")

    def test_an_http2_upload_to_a_slow_reader(self):
        self.start_nghttpd("-w", 14)  # Its window of 16 KiB makes it slow.
        with self.bounded_memory("an upload with --http2"):
            self.assertEqual(self.start_upload(HTTP2, "/index.html").stdout.read().decode(), f"2 200 {self.transfer_bytes}")

    def test_many_short_tls_connections_to_one_server(self):
        """The handshakes of the client, the proxy and the server saturate two cores, so this has no time limit."""
        self.start_nghttpd()
        self.open_short_connections("https")
