"""Tests HTTP/2, gRPC and WebSocket through interception."""
import asyncio
import concurrent.futures
import os
import re
import subprocess
import threading
import unittest

import grpc
import h2.config
import h2.connection
import h2.errors
import h2.events
import websockets

from lab.h2spec import h2spec_program
from lab.proxy_lab import IS_SOAK, NAME, SERVER, TIMEOUT_S, EngineTest, eventually, intercept
from proxy_http2 import Http2Client


class Http2(EngineTest):
    def client(self, port: int) -> Http2Client:
        return Http2Client(self.secure(port, context=self.client_context(None, "h2")))

    def test_the_server_may_send_what_the_client_accepts_and_one_mib_more(self):
        def answer_with_window(connection):
            server = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False))
            server.initiate_connection()
            while data := connection.recv(65536):
                for event in server.receive_data(data):
                    if isinstance(event, h2.events.RequestReceived):
                        server.send_headers(event.stream_id, [(":status", "200"), ("mib", str(round(server.local_flow_control_window(1) / 2**20)))])
                connection.sendall(server.data_to_send())
        context = self.server_context()
        context.set_alpn_protocols(["h2"])
        for accepted_mib, granted_mib in ((4, 5), (24, 25), (1000, 33)):
            client = self.client(self.origin(answer_with_window, context)[1])
            for stream in (None, client.open("/")):
                client.h2.increment_flow_control_window(accepted_mib << 20, stream)
            for stream in (1, 3):
                while not client.replies[stream].headers:
                    client.read()
                client.open("/")
            self.assertEqual(client.replies[3].headers["mib"], str(granted_mib))

    def test_a_denial_ends_only_its_stream(self):
        self.host.policy(intercept(path={"prefix": ["/docs/"]}))
        client = self.client(self.nginx())
        streams = [client.open(path) for path in ("/docs/a", "/admin", "/docs/../admin", "/docs/b")]
        self.assertEqual([(client.wait(stream).body, client.replies[stream].reset) for stream in streams],
                         [(b"HTTP/2.0 /docs/a", None), (b"", 8), (b"", 8), (b"HTTP/2.0 /docs/b", None)])

    def test_a_request_for_another_host_gets_421(self):
        client = self.client(self.nginx())
        self.assertEqual(client.get("/", host="other.test").headers[":status"], "421")
        self.reported("host_mismatch")
        self.assertIsNotNone(client.get("/", ("host", "other.test")).reset)
        self.reported("bad_request")
        self.assertEqual(client.get("/").headers[":status"], "200")

    def test_connect_opens_no_tunnel(self):
        client = self.client(self.nginx())
        client.h2.send_headers(1, [(":method", "CONNECT"), (":authority", f"{NAME}:443")])
        self.assertIsNotNone(client.wait(1).reset)
        self.assertIn("CONNECT", self.reported("bad_request")["detail"])

    def test_trailers_pass(self):
        """elazarl/goproxy#773"""
        reply = self.client(self.nghttpd("--trailer", "digest: x")[1]).get("/")
        self.assertEqual((reply.body[:5], reply.trailers), (b"hello", {"digest": "x"}))

    def test_a_response_that_stops_an_upload_arrives_whole(self):
        client = self.client(self.nghttpd("--early-response")[1])
        stream = client.open("/", method="POST", ends=False)
        self.assertEqual(client.wait(stream).body, b"hello\n" * 10)

    def test_the_limit_on_streams_is_the_servers(self):
        client = self.client(self.nghttpd("-m", "500")[1])
        client.get("/")
        self.assertEqual(client.h2.remote_settings.max_concurrent_streams, 500)

    def test_a_goaway_of_the_server_lets_the_client_reconnect(self):
        """TykTechnologies/tyk#6540"""
        port = self.nginx("keepalive_requests 3;")
        done = self.curl(port, "/[1-10]", "--http2", "-w", " %{num_connects}\n")
        self.assertEqual(re.findall(r"HTTP/2.0 /(\d+)", done.stdout), [str(number) for number in range(1, 11)], done.stderr)
        self.assertEqual((self.host.count("intercepted"), self.denials()), (4, []))

    def test_a_new_deny_resets_only_the_stream_that_it_matches(self):
        client = self.client(self.nghttpd("--echo-upload")[1])
        kept, denied = (client.open(path, method="POST", ends=False) for path in ("/kept", "/denied"))
        client.get("/")
        self.host.policy(intercept("stop", "deny", path={"exact": ["/denied"]}), intercept())
        self.assertEqual(client.wait(denied).reset, h2.errors.ErrorCodes.CANCEL)
        client.h2.send_data(kept, b"upload", end_stream=True)
        self.assertEqual(client.wait(kept).body, b"upload")

    def test_refused_uploads_give_their_window_back(self):
        self.host.policy(intercept("stop", "deny", path={"exact": ["/denied"]}), intercept())
        client = self.client(self.nghttpd()[1])
        client.get("/")
        for _ in range(40):  # more than the connection's window
            stream = client.open("/denied", method="POST", ends=False)
            while client.h2.local_flow_control_window(stream) < 1 << 19:
                client.read()
            for _ in range(32):
                client.h2.send_data(stream, bytes(16384))
            client.wait(stream)
        self.assertEqual(client.get("/").headers[":status"], "200")

    def test_paused_downloads_do_not_block_the_others(self):
        (self.folder / "large").write_bytes(bytes(2 << 20))
        client = self.client(self.nginx("location /large {}"))
        client.h2.increment_flow_control_window(1 << 30)
        client.paused = {client.open("/large") for _ in range(20)}
        while any(len(client.replies[stream].body) < client.h2.local_settings.initial_window_size for stream in client.paused):
            client.read()
        eventually(lambda: self.host.count("bytes_to_clients") >= 16 << 20, "the window of the connection is used up")
        self.assertEqual(len(client.get("/large").body), 2 << 20)

    def test_blanks_around_a_value_do_not_hide_it_from_a_deny_rule(self):
        self.host.policy(intercept("stop", "deny", headers={"exact": {"x-mode": ["admin"]}}), intercept())
        client = self.client(self.nginx())
        client.h2.config.normalize_outbound_headers = False
        self.assertIsNotNone(client.get("/", ("x-mode", " admin\t")).reset)
        self.assertEqual(self.reported("policy")["rule"], "g/stop")

    @unittest.skipUnless(IS_SOAK, "builds h2spec with Go; set NW_SOAK")
    def test_h2spec_is_no_worse_than_against_nghttpd(self):
        program = h2spec_program(self.folder)

        def failures(address: str, port: int) -> set[str]:
            done = subprocess.run([program, "--strict", "-tk", "-o", "5", "-h", address, "-p", str(port)],
                                  capture_output=True, text=True, check=False)
            print(address, re.search(r"\d+ tests, .*", done.stdout)[0])
            return set(re.findall(r"× (.*)", done.stdout))

        direct, through = self.nghttpd()
        self.assertEqual(failures("127.0.0.1", through) - failures(SERVER, direct), set())


class Grpc(EngineTest):
    def test_streams_trailers_errors_and_cancellation(self):
        cancelled = threading.Event()

        def mirror(messages, context):
            context.set_trailing_metadata([("count", "done")])
            yield from messages

        def hang(_, context):
            context.add_callback(cancelled.set)
            yield b"begun"
            cancelled.wait(TIMEOUT_S)

        server = grpc.server(concurrent.futures.ThreadPoolExecutor(4), [grpc.method_handlers_generic_handler("t.S", {
            "Mirror": grpc.stream_stream_rpc_method_handler(mirror), "Hang": grpc.unary_stream_rpc_method_handler(hang),
            "Fail": grpc.unary_unary_rpc_method_handler(lambda _, context: context.abort(grpc.StatusCode.NOT_FOUND, "gone"))})])
        keys = grpc.ssl_server_credentials([(self.identity.key.read_bytes(), self.identity.certificate.read_bytes())])
        port = self.host.forward(server.add_secure_port(f"{SERVER}:0", keys))
        server.start()
        self.hold.callback(server.stop, 0)
        self.host.policy(intercept(path={"prefix": ["/t.S/"]}))
        channel = self.hold.enter_context(grpc.secure_channel(
            f"127.0.0.1:{port}", grpc.ssl_channel_credentials(self.root.certificate.read_bytes()),
            [("grpc.ssl_target_name_override", NAME), ("grpc.enable_http_proxy", 0)]))
        messages = [os.urandom(size) for size in (0, 1, 3 << 20, 100, 2 << 20)]
        call = channel.stream_stream("/t.S/Mirror")(iter(messages), timeout=TIMEOUT_S)
        self.assertTrue(list(call) == messages)
        self.assertEqual(dict(call.trailing_metadata()), {"count": "done"})
        for method, code in (("/t.S/Fail", grpc.StatusCode.NOT_FOUND), ("/t.Other/Call", grpc.StatusCode.CANCELLED)):
            self.assertEqual(channel.unary_unary(method).future(b"", timeout=TIMEOUT_S).code(), code)
        call = channel.unary_stream("/t.S/Hang")(b"")
        self.assertEqual(next(call), b"begun")
        call.cancel()
        self.assertTrue(cancelled.wait(TIMEOUT_S))


class WebSocket(EngineTest):
    def test_messages_pass_until_the_policy_denies_the_request(self):
        async def mirror(connection):
            try:
                async for message in connection:
                    await connection.send(message)
            except websockets.ConnectionClosedError:
                pass

        async def run():
            async with websockets.serve(mirror, SERVER, 0, ssl=self.server_context()) as server:
                port = self.host.forward(server.sockets[0].getsockname()[1])
                async with websockets.connect(f"wss://{NAME}/chat", host="127.0.0.1", port=port, ssl=self.client_context(),
                                              server_hostname=NAME, proxy=None) as client:
                    for message in ("text", os.urandom(500_000)):
                        await client.send(message)
                        self.assertTrue(await client.recv() == message)
                    self.host.policy(intercept("no-chat", "deny", path={"exact": ["/chat"]}), intercept())
                    with self.assertRaises(websockets.ConnectionClosedError):
                        await asyncio.wait_for(client.recv(), TIMEOUT_S)

        asyncio.run(run())
        self.assertEqual(self.reported("policy")["rule"], "g/no-chat")


if __name__ == "__main__":
    unittest.main()
