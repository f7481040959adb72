"""A node's route follows its readiness through faults of neuwerkd, of BIRD and of the two ECMP services."""
import os
import signal
import socket
import time
import unittest

from lab.active_gateways import CLIENT6, ECHO, FAR6, ActiveGateways, policy
from lab.appliance import eventually, main, measured
from lab.bird import SHIPPED
from lab.ecmp_traffic import OpenConnections, visit
from lab.hosts import FAR, TcpServer

DOWNLOAD = 19
DOWNLOADS = {"id": "downloads", "action": "allow", "match": {"proto": "tcp", "dst_ports": [DOWNLOAD]}}


def send_forever(connection: socket.socket, _peer: object) -> None:
    while True:
        connection.sendall(bytes(1024))
        time.sleep(0.01)


class Routes(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.site = cls.enterClassContext(ActiveGateways("routes", has_ipv6=True))
        cls.site.router.run("nft", "-f", "-", check=True, input="""table inet rfc5881 {
            chain input { type filter hook input priority 0; udp dport 3784 udp sport < 49152 drop; }
        }""")
        cls.node, *cls.others = cls.site.nodes
        cls.site.start(policy("deny", DOWNLOADS))

    def setUp(self) -> None:
        self.site.await_routes(self.site.nodes)

    def tearDown(self) -> None:
        result = self._outcome.result
        if any(test is self for test, _ in result.failures + result.errors):
            print(self.site.logs(), flush=True)

    def await_withdrawal(self, cause: str, timeout_s: float) -> None:
        begin = time.monotonic()
        self.site.await_routes(self.others, timeout_s)
        measured(f"withdrawn {time.monotonic() - begin:.2f} s after {cause}")

    def assert_stays(self, nodes: list, duration_s: float = 2.5) -> None:
        end = time.monotonic() + duration_s
        while time.monotonic() < end:
            self.assertEqual(self.site.next_hops(), {node.address for node in nodes})
            time.sleep(0.05)

    def test_bfd_is_up_at_a_router_that_checks_the_source_port(self) -> None:
        eventually(lambda: self.site.bird.ask("show bfd sessions").count(" Up ") == 6, "a session for each node and family")

    def test_a_killed_neuwerkd_is_withdrawn_until_it_is_ready_again(self) -> None:
        self.node.daemon.kill()
        self.addCleanup(self.node.launch)
        self.await_withdrawal("SIGKILL", 1)
        self.assert_stays(self.others)

    def test_a_stopped_neuwerkd_keeps_the_route_only_for_the_time_of_a_restart(self) -> None:
        self.node.announcer.end()
        self.node.start_announcer(NEUWERK_ANNOUNCE_RESTART_TIMEOUT=6)
        self.site.await_routes(self.site.nodes)
        eventually(lambda: "announced" in (self.node.directory / "announce.log").read_text().splitlines()[-1], "it has probed")
        self.node.stop()
        self.addCleanup(self.node.launch)
        self.assert_stays(self.site.nodes, 2)
        self.await_withdrawal("2 s after a stop", 6)

    def test_a_short_pause_of_neuwerkd_keeps_the_route_and_a_hang_withdraws_it(self) -> None:
        os.kill(self.node.daemon.pid, signal.SIGSTOP)
        self.addCleanup(os.kill, self.node.daemon.pid, signal.SIGCONT)
        self.assert_stays(self.site.nodes, 3)
        self.await_withdrawal("3 s of a hang", 4)

    def test_a_node_without_its_uplink_is_withdrawn(self) -> None:
        self.site.internet.run("ip", "link", "set", "node1", "down", check=True)
        self.addCleanup(self.site.internet.run, "ip", "link", "set", "node1", "up", check=True)
        self.await_withdrawal("the loss of the carrier", 3)
        self.assertIn("/ready/dataplane returns 503", (self.node.directory / "announce.log").read_text())

    def test_a_killed_announcer_leaves_no_route(self) -> None:
        self.node.announcer.end(signal.SIGKILL)
        self.addCleanup(self.node.start_announcer)
        self.await_withdrawal("the end of neuwerk-announce", 1)

    def test_a_restarted_bird_announces_only_a_ready_node(self) -> None:
        self.node.bird.kill()
        self.await_withdrawal("the end of BIRD", 1)
        self.node.start_bird()
        self.site.await_routes(self.site.nodes)
        self.node.daemon.kill()
        self.addCleanup(self.node.launch)
        self.node.bird.kill()
        self.node.start_bird()
        eventually(lambda: "Established" in self.node.bird.ask("show protocols router1"), "the session is back")
        self.assert_stays(self.others)

    def test_a_reload_of_bird_moves_no_connection(self) -> None:
        with OpenConnections(self.site, 60) as held:
            for bird in (self.node.bird, self.site.bird):
                self.assertIn("Reconfigur", bird.ask("configure"))
                self.assert_stays(self.site.nodes, 1)
            self.assertEqual(list(held.use()), ["alive"])

    def test_a_drain_can_wait_although_the_connections_have_moved(self) -> None:
        with OpenConnections(self.site, 30):
            self.addCleanup(self.node.ctl, "drain", "--undo")
            self.node.ctl("drain", "--wait", "--timeout", "30s")
            self.assertEqual(self.site.next_hops(), {node.address for node in self.others})

    def test_a_download_that_moves_is_reset(self) -> None:
        self.addCleanup(TcpServer(self.site.internet, DOWNLOAD, send_forever).close)
        downloads = [self.enterContext(self.site.client.connect((FAR, DOWNLOAD))) for _ in range(30)]
        self.node.announcer.end()
        self.addCleanup(self.node.start_announcer)
        self.site.await_routes(self.others)

        def is_reset(connection: socket.socket) -> bool:
            try:
                return not connection.recv(1 << 20)
            except ConnectionResetError:
                return True
        eventually(lambda: any(map(is_reset, downloads)), "a reset", 3)

    def test_without_a_ready_node_the_router_uses_no_other_default_route(self) -> None:
        bypass = ("default", "via", "10.0.0.200", "metric", "100")
        self.site.router.run("ip", "route", "add", *bypass, check=True)
        self.addCleanup(self.site.router.run, "ip", "route", "delete", *bypass)
        for node in self.site.nodes:
            node.announcer.end()
            self.addCleanup(node.start_announcer)
        self.site.await_routes([])
        self.assertEqual(visit(self.site, FAR), "OSError")

    def test_without_the_resilient_group_traffic_passes_but_a_join_resets_connections(self) -> None:
        self.site.resilient.end(signal.SIGKILL)
        self.addCleanup(self.site.start_resilient_hashing)
        self.assertEqual(self.site.router.run("ip", "nexthop").stdout, "")
        self.node.announcer.end()
        self.site.await_routes(self.others)
        with OpenConnections(self.site, 60) as held:
            self.node.start_announcer()
            self.site.await_routes(self.site.nodes)
            self.assertEqual(sorted(held.use()), ["alive", "reset"])

    def test_ipv6_uses_one_node_in_both_directions_and_then_the_next(self) -> None:
        listener = self.enterContext(self.site.internet.socket(socket.SOCK_STREAM, (FAR6, ECHO), socket.AF_INET6))
        listener.listen(64)

        def assert_passes_through(number: int) -> None:
            for router, target, hop in ((self.site.router, FAR6, "2001:db8::"), (self.site.internet, CLIENT6, "2001:db8:2::")):
                eventually(lambda router=router, target=target, hop=hop:
                           f"via {hop}{10 + number} " in router.run("ip", "route", "get", target).stdout, f"node {number} is the next hop")
            for _ in range(10):
                with self.site.client.socket(socket.SOCK_STREAM, family=socket.AF_INET6) as connection:
                    connection.connect((FAR6, ECHO))
                    accepted, peer = listener.accept()
                    accepted.close()
                    self.assertEqual(peer[0], CLIENT6)
        assert_passes_through(1)
        self.node.power_off()
        self.addCleanup(self.node.boot)
        assert_passes_through(2)

    def test_wrong_settings_are_refused_with_their_name(self) -> None:
        for host, program, setting in ((self.node.gate, "neuwerk-announce", "NEUWERK_ANNOUNCE_TIMEOUT=5s"),
                                       (self.node.gate, "neuwerk-announce", "NEUWERK_ANNOUNCE_RESTART_TIMEOUT=1m"),
                                       (self.site.router, "neuwerk-resilient-ecmp", "ECMP_BUCKETS=65536"),
                                       (self.site.router, "neuwerk-resilient-ecmp", "ECMP_IDLE_TIMER=2m")):
            done = host.run("env", setting, SHIPPED / program, timeout=10)
            self.assertEqual(done.returncode, 2)
            self.assertIn(setting.partition("=")[0], done.stderr)
        self.assert_stays(self.site.nodes, 0.2)

    def test_a_wrong_prefix_announces_nothing(self) -> None:
        self.node.announcer.end()
        self.addCleanup(self.node.start_announcer)
        done = self.node.gate.run("env", f"NEUWERK_SOCKET={self.node.socket}", "NEUWERK_ANNOUNCE_PREFIXES=0.0.0.0/0 10.0.0.0/33",
                                  "timeout", "10", SHIPPED / "neuwerk-announce")
        self.assertIn("cannot add 10.0.0.0/33", done.stderr)
        self.site.await_routes(self.others, 1)


if __name__ == "__main__":
    main()
