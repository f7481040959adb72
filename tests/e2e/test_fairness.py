"""Tests a quiet client beside a flood of 200,000 packets a second. The shard soak-fairness runs this on an idle machine.

NW_FLOOD_SECONDS (60) is the length of each flood, and NW_FLOOD_RATE its rate. NW_FLOOD_FLOW_LINES (1048576) is the size to
which the flow table may grow. With the default, the flood exhausts the table, the slow path and the ports towards the quiet
client's server.
"""
import asyncio
import contextlib
import os
import socket
import time
import unittest

from lab.appliance import eventually, main, measured, rule
from lab.hosts import FAR, TcpServer
from lab.traffic import Background
from site_lab import FORGED, Site, client_address, policy_with

SECONDS = int(os.environ.get("NW_FLOOD_SECONDS", 60))
RATE = int(os.environ.get("NW_FLOOD_RATE", 200_000))
FLOW_LINES_MAX = int(os.environ.get("NW_FLOOD_FLOW_LINES", 1 << 20))
CONNECTION_COUNT, DOWNLOAD_BITS_PER_S = 1000, 100e6
NOISY, QUIET = client_address(2), client_address(3)  # in the same group
DENIED_PORT, DOWNLOAD_PORT, ECHO_PORT = 7401, 7402, 7403


class Echo(asyncio.Protocol, asyncio.DatagramProtocol):
    def connection_made(self, transport):
        self._transport = transport

    def data_received(self, data):
        self._transport.write(data)

    def datagram_received(self, data, peer):
        self._transport.sendto(data, peer)


class PacedDownload(Background):
    """The sender makes up for at most CATCH_UP_S, so a longer stall lowers the rate."""
    STEP_S, CATCH_UP_S = 0.005, 0.05

    def __init__(self, site):
        super().__init__()
        self.received_bytes = 0
        self._server = TcpServer(site.internet, DOWNLOAD_PORT, self._send)
        self._connection = site.client.connect((FAR, DOWNLOAD_PORT), (QUIET, 0))
        self.run(self._receive)

    def _send(self, connection, _peer):
        chunk, due = bytes(int(DOWNLOAD_BITS_PER_S / 8 * self.STEP_S)), time.monotonic()
        while not self.is_over(max(0, due - time.monotonic())):
            connection.sendall(chunk)
            due = max(due + self.STEP_S, time.monotonic() - self.CATCH_UP_S)

    def _receive(self):
        buffer = bytearray(1 << 20)
        with self._connection, contextlib.closing(self._server):
            while count := self._connection.recv_into(buffer):
                self.received_bytes += count


@unittest.skipUnless(os.environ.get("NW_SOAK"), "runs in the shard soak-fairness")
class OneClient(unittest.TestCase):
    sources = (NOISY, 1)

    def setUp(self):
        policy = policy_with(office=["10.0.0.0/24"], lab=["10.1.0.0/16"])
        for group in policy["source_groups"]:
            group["rules"] = [rule("denied", "deny", proto="udp", dst_ports=[DENIED_PORT])]
        self.site = self.enterContext(Site("fairness", policy=policy, flow_lines=1 << 20, flow_lines_max=FLOW_LINES_MAX))

    def start_flood(self, protocol, port):
        flood = self.enterContext(self.site.flooding(protocol, *self.sources, server_every=8, rate=RATE, seconds=SECONDS, port=port))
        os.setpriority(os.PRIO_PROCESS, flood.pid, -20)  # The generator needs most of a core.
        return flood

    def report(self, flood, result):
        sent, seconds = map(float, flood.communicate()[0].split())
        counters = {key: packets for key, packets in self.site.counters().items() if packets}
        measured(f"{self.id().partition('.')[2]}: {sent / seconds:,.0f} packets/s for {seconds:.1f} s; {result}")
        measured(", ".join(f"{stage} {verdict} {packets}" for (stage, verdict), packets in counters.items()))
        with self.subTest("the flood had its full size"):
            self.assertGreaterEqual(sum(packets for (stage, _), packets in counters.items() if stage == "xdp"), 0.99 * sent)
            if sent / seconds < 0.98 * RATE:
                self.skipTest(f"this machine generated only {sent / seconds:,.0f} packets/s, so the full rate is unproven")

    async def connection_time_s(self, number, protocol):
        """Makes one exchange over a new TCP connection. Beside a UDP flood, it adds one over a new UDP flow."""
        await asyncio.sleep((number + 1) * SECONDS / CONNECTION_COUNT)
        loop, begin = asyncio.get_running_loop(), time.monotonic()

        async def exchange(kind):
            with self.site.client.socket(kind, (QUIET, 10_000 + number)) as client:
                client.setblocking(False)
                await loop.sock_connect(client, (FAR, ECHO_PORT))
                client.send(b"quiet")
                return await loop.sock_recv(client, 64) == b"quiet"
        kinds = [socket.SOCK_STREAM, socket.SOCK_DGRAM] if protocol == "udp" else [socket.SOCK_STREAM]
        with contextlib.suppress(OSError):
            if all(await asyncio.wait_for(asyncio.gather(*map(exchange, kinds)), 1)):
                return time.monotonic() - begin
        return float("inf")

    async def connection_times_s(self, protocol):
        """Clients and servers share one thread, because a thread for each connection starves beside the flood."""
        loop, internet, address = asyncio.get_running_loop(), self.site.internet, (FAR, ECHO_PORT)
        tcp = await loop.create_server(Echo, sock=internet.socket(socket.SOCK_STREAM, address), backlog=CONNECTION_COUNT)
        udp, _ = await loop.create_datagram_endpoint(Echo, sock=internet.socket(socket.SOCK_DGRAM, address))
        with contextlib.closing(tcp), contextlib.closing(udp):
            return await asyncio.gather(*(self.connection_time_s(number, protocol) for number in range(CONNECTION_COUNT)))

    def check_connections(self, protocol):
        flood = self.start_flood(protocol, ECHO_PORT)
        times = sorted(asyncio.run(self.connection_times_s(protocol)))
        good = sum(each <= 1 for each in times)
        self.report(flood, f"{good} of {len(times)} connections within 1 s, median {times[len(times) // 2] * 1000:.1f} ms")
        self.assertGreaterEqual(good, 0.99 * CONNECTION_COUNT)

    def test_connections_succeed_beside_a_syn_flood(self):
        self.check_connections("tcp")

    def test_connections_succeed_beside_a_udp_flood(self):
        self.check_connections("udp")

    def test_a_download_keeps_its_rate_beside_a_denied_flood(self):
        download = PacedDownload(self.site)
        self.addCleanup(download.end)
        eventually(lambda: download.received_bytes > 5e6, "the download is established")
        flood, begin, before = self.start_flood("udp", DENIED_PORT), time.monotonic(), download.received_bytes
        flood.wait()
        bits_per_s = 8 * (download.received_bytes - before) / (time.monotonic() - begin)
        self.report(flood, f"download at {bits_per_s / 1e6:.1f} Mbit/s")
        self.assertGreaterEqual(self.site.count("denied_by_rule"), 0.99 * RATE * SECONDS)
        self.assertGreaterEqual(bits_per_s, 0.9 * DOWNLOAD_BITS_PER_S)


class ForgedSources(OneClient):
    sources = (FORGED, 1000)


if __name__ == "__main__":
    main()
