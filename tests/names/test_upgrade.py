"""Upgrades a running cluster, one member at a time, from the programs in NW_PREVIOUS_BIN_DIR to this build."""
import contextlib
import os
import socket
import unittest
from pathlib import Path
from unittest import mock

from lab.appliance import BINARIES, PORTS, eventually, main, measured, rule
from lab.cluster import Cluster, ClusterTest, Node, Writer
from lab.dns_proxy import WEB, A, Upstream, by_name, document, exchange, fresh_address, group, open_world, query, reaches
from lab.hosts import FAR, TcpServer, UdpServer, answer_lines, ask, ask_udp
from lab.traffic import Download

PREVIOUS = os.environ.get("NW_PREVIOUS_BIN_DIR", "")
GRANTED, BLOCKED, UDP_PORT, CONNECTION_COUNT = fresh_address(), fresh_address(), 7000, 100


def previous_programs():
    return mock.patch("lab.appliance.BINARIES", Path(PREVIOUS).resolve())


@unittest.skipUnless(PREVIOUS, "builds the last release: scripts/test upgrade")
class Upgrade(ClusterTest):
    @classmethod
    def make(cls) -> Cluster:
        return Cluster("upgrade", ports=PORTS["two-arm"], prepare=lambda node: node.config.update(dns={"upstreams": [FAR]}))

    @classmethod
    def setUpClass(cls) -> None:
        with previous_programs():
            super().setUpClass()

    def start_traffic(self, node: Node):
        """Returns a function that checks the member's flows, its grant and its block."""
        open_world(node)
        self.addCleanup(TcpServer(node.internet, WEB, answer_lines).close)
        self.addCleanup(UdpServer(node.internet, UDP_PORT).close)
        node.warm_up()
        with contextlib.closing(Upstream(node.internet)) as upstream:
            upstream.add("site.allowed", GRANTED)
            self.assertEqual(exchange(node.client, query("site.allowed", A)).addresses, [GRANTED])
        self.assertTrue(reaches(node.client, BLOCKED))
        node.ctl("block", BLOCKED, "--for", "1h")
        download = Download(node.client, node.internet)
        self.addCleanup(download.end)
        connections = [self.enterContext(node.client.connect((FAR, WEB))) for _ in range(CONNECTION_COUNT)]
        datagrams = self.enterContext(node.client.socket(socket.SOCK_DGRAM, ("0.0.0.0", 500)))  # NAT picks a random port for it.

        def external_endpoints():
            return [ask(each, "open") for each in connections] + [ask_udp(datagrams, (FAR, UDP_PORT), "open")]
        before = external_endpoints()

        def check():
            download.expect_progress()
            self.assertEqual((download.connections, download.fault), (1, ""))
            self.assertEqual(external_endpoints(), before)
            self.assertTrue(reaches(node.client, GRANTED), node.prefix)
            self.assertFalse(reaches(node.client, BLOCKED, patience_s=0.3))
        return check

    def test_flows_grants_blocks_and_writes_survive(self) -> None:
        with previous_programs():
            self.nodes[0].apply(document(group(by_name(r"\.allowed$"), rule("servers", "allow", dst_ips=[FAR, BLOCKED]))))
            checks = [self.start_traffic(node) for node in self.nodes]
        writer = Writer(self.nodes, 0.05)
        self.addCleanup(writer.end)
        for node in self.nodes:
            node.stop()
            node.start()
            eventually(lambda node=node: Path(f"/proc/{node.poller_pid()}/exe").resolve().parent == BINARIES.resolve(), "the new poller")
            for check in checks:
                check()
        writer.end()
        self.assertTrue(writer.acknowledged)
        self.await_writes_of(writer)
        measured(f"{len(writer.acknowledged)} acknowledged writes are on every member")


if __name__ == "__main__":
    main()
