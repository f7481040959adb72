"""Moves the routes of a pair in an imitated AWS network: with open connections, after a split, and while the API fails."""
import contextlib
import os
import resource
import signal
import socket
import time
import unittest
from collections.abc import Callable
from functools import partial

from lab import dns_proxy
from lab.alerts import await_alert
from lab.appliance import eventually, main, measured
from lab.cloud_pair import ELASTIC, TIMEOUT_S, AwsPair, AwsSubnetPair, pair_status
from lab.ec2 import Faults, needs_moto
from lab.hosts import FAR, ask, ask_udp
from lab.pair_traffic import Repeater
from lab.vpc import CLIENT, EVERYWHERE, LINES, NAME

CONNECTION_COUNT, BUSY_COUNT = 1000, 10
YOUNGEST_AGE_S, FAILOVER_LIMIT_S = 0.1, 3


class Connections(contextlib.ExitStack):
    """Every tenth is UDP. A round trip fails if the server sees another address or port than at first."""

    def __init__(self, pair: AwsPair, count: int):
        super().__init__()
        resource.setrlimit(resource.RLIMIT_NOFILE, 2 * (resource.getrlimit(resource.RLIMIT_NOFILE)[1],))
        self._client = pair.vpc.client
        self._idle = [self._open(is_udp=number % 10 == 0) for number in range(count)]
        self._busy = [self.enter_context(contextlib.closing(Repeater(self._open()))) for _ in range(BUSY_COUNT)]

    def _open(self, is_udp: bool = False) -> Callable[[], None]:
        made = self.enter_context(self._client.socket(socket.SOCK_DGRAM) if is_udp else self._client.connect((FAR, LINES)))
        made.settimeout(TIMEOUT_S)
        round_trip = partial(ask_udp, made, (FAR, LINES), "hello") if is_udp else partial(ask, made, "hello")
        first = round_trip()
        assert first[0] == ELASTIC, first

        def check() -> None:
            assert round_trip() == first, "the source has changed"
        return check

    def add_young(self) -> None:
        """Opens a connection, and returns when it has the age from which it must survive."""
        self._idle.append(self._open())
        time.sleep(YOUNGEST_AGE_S)

    def check(self) -> None:
        for check in self._idle:
            check()
        assert not [each.error for each in self._busy if each.error], [each.error for each in self._busy]


class Case(unittest.TestCase):
    kind = AwsPair

    @classmethod
    def setUpClass(cls) -> None:
        cls.pair = cls.enterClassContext(cls.kind("takeover"))
        cls.vpc, cls.ec2, cls.nodes = cls.pair.vpc, cls.pair.ec2, cls.pair.nodes

    def setUp(self) -> None:
        self.ec2.faults = Faults()
        self.ec2.allow(*self.pair.rights())
        self.nodes[1].ctl("pair", "resume")
        self.pair.await_healthy()

    def await_true(self, condition: Callable[[], object], what: str, timeout_s: float = TIMEOUT_S) -> None:
        try:
            eventually(condition, what, timeout_s)
        except AssertionError as failure:
            failure.add_note(self.pair.describe())
            raise

    def await_warning(self, number: int, words: str) -> None:
        self.await_true(lambda: words in " ".join(pair_status(self.nodes[number]).get("warnings", [])), f"node {number} warns of {words}")

    def await_checks(self, count: int = 2) -> None:
        """Returns when node 1 has compared the routes that often."""
        def checks() -> int:
            return sum(call.instance is self.pair.instances[1] and call.action == "DescribeRouteTables" for call in self.ec2.calls)
        before = checks()
        self.await_true(lambda: checks() >= before + count, "further checks")

    def assert_ready(self) -> None:
        for node in self.nodes.values():
            node.await_ready()

    def survive_everything(self, delay_s: float) -> None:
        self.ec2.faults.delay_s = delay_s
        connections = self.enterContext(Connections(self.pair, CONNECTION_COUNT))
        self.nodes[1].ctl("pair", "handover")
        self.assertEqual((self.pair.routed_to(), self.vpc.visit(timeout_s=5)), ([2], ELASTIC))
        connections.check()
        self.nodes[1].ctl("pair", "resume")
        self.pair.await_healthy()
        connections.check()

        connections.add_young()
        lost_at = time.monotonic()
        self.ec2.terminate(self.pair.instances[1])
        self.await_true(lambda: self.vpc.visit(timeout_s=0.1) == ELASTIC, "a new connection")
        took_s = time.monotonic() - lost_at
        measured(f"new connections {took_s:.1f} s after the loss, with {delay_s} s of API delay")
        connections.check()

        self.pair.launch(1)
        self.pair.boot(1)
        self.pair.await_healthy()
        connections.check()
        self.assertLess(took_s, FAILOVER_LIMIT_S + delay_s)
        self.assertLessEqual({call.code for call in self.ec2.calls if call.status == 400}, {"RequestExpired"})

    def split_and_heal(self) -> None:
        connections, before = self.enterContext(Connections(self.pair, 20)), self.ec2.count("ReplaceRoute")
        self.addCleanup(self.vpc.heal)
        connections.add_young()
        self.vpc.split(*self.nodes.values())
        self.await_warning(1, "the silent peer may be active too")
        self.await_checks(1)
        self.assertEqual((self.pair.routed_to(), self.ec2.count("ReplaceRoute") - before), ([2], 1))
        connections.check()
        self.vpc.heal()
        self.pair.await_healthy()
        connections.check()


@needs_moto
class TwoZones(Case):
    def test_no_connection_is_lost(self) -> None:
        self.survive_everything(0)

    def test_no_connection_is_lost_with_a_slow_api(self) -> None:
        self.survive_everything(2)

    def test_a_split_moves_the_routes_once(self) -> None:
        self.split_and_heal()

    def test_foreign_changes_are_repaired_and_a_deleted_route_is_reported(self) -> None:
        self.ec2.route_to(self.pair.instances[2])
        self.ec2.associate(self.pair.allocation, self.pair.instances[1])  # its primary address
        self.await_true(lambda: self.pair.routed_to() == [1] and self.vpc.visit() == ELASTIC, "the repair", 15)
        self.ec2.call("DeleteRoute", RouteTableId=self.ec2.table, DestinationCidrBlock=EVERYWHERE)
        self.await_warning(1, f"the route {self.ec2.table} {EVERYWHERE} does not exist")
        await_alert(self.nodes[1], "NeuwerkPairRouteElsewhere")
        self.ec2.route_to(self.pair.instances[2])
        self.pair.await_healthy()

    def test_status_and_metrics_name_the_target(self) -> None:
        card, route = self.pair.instances[1].card, f"{self.ec2.table} {EVERYWHERE}"
        self.assertIn(f"route      {route}: at this node ({card})\n", self.nodes[1].ctl_run("pair", "status").stdout)
        self.await_true(lambda: self.nodes[2].ctl_run("pair", "status").stdout.count(f": at {card}, this node may move it\n") == 2, "the targets")
        self.assertIn(f"{route}, {self.pair.allocation}: at {card}", self.nodes[2].ctl_run("status").stdout)
        for number, value in ((1, 1), (2, 0)):
            self.assertIn(f'pair_takeover_here{{kind="route",name="{route}",target="{card}"}} {value}\n', self.nodes[number].http("/metrics")[1])

    def test_a_standby_without_the_right_gets_no_handover(self) -> None:
        self.ec2.faults = Faults(errors={"ReplaceRoute": (403, "UnauthorizedOperation")}, only=self.pair.instances[2])
        self.nodes[2].stop()
        self.nodes[2].launch()
        self.await_warning(1, "lacks ec2:ReplaceRoute")
        refused = self.nodes[1].ctl_run("pair", "handover")
        self.assertEqual((refused.returncode, self.pair.routed_to()), (5, [1]))
        self.assertIn("lacks ec2:ReplaceRoute", refused.stderr)
        for line in ('pair_takeover_last_error_timestamp_seconds{code="UnauthorizedOperation"}', "\npair_takeover_failing 1\n", "\npair_active 0\n"):
            self.assertIn(line, self.nodes[2].http("/metrics")[1])
        await_alert(self.nodes[2], "NeuwerkPairTakeoverFailing")

    def test_a_stop_waits_for_the_routes(self) -> None:
        self.ec2.faults.delay_s = 2
        self.assertEqual((self.nodes[1].stop(), self.pair.routed_to(), self.vpc.visit(timeout_s=5)), (0, [2], ELASTIC))
        self.nodes[1].launch()
        self.pair.await_healthy()

    def test_the_peer_of_a_killed_keepalived_takes_the_routes(self) -> None:
        node = self.nodes[1]
        for name in ("keepalived.pid", "vrrp.pid"):
            os.kill(int((node.directory / name).read_text()), signal.SIGKILL)
        self.await_true(lambda: self.pair.routed_to() == [2] and pair_status(node)["self"]["role"] == "standby", "the takeover")
        self.ec2.terminate(self.pair.instances[1])
        self.pair.launch(1)
        self.pair.boot(1)
        self.pair.await_healthy()


@needs_moto
class OneSubnet(Case):
    kind = AwsSubnetPair

    def test_no_connection_is_lost(self) -> None:
        self.survive_everything(0)

    def test_no_connection_is_lost_with_a_slow_api(self) -> None:
        self.survive_everything(2)

    def test_a_split_moves_the_routes_once(self) -> None:
        self.split_and_heal()

    def resolves(self) -> bool:
        return bool(dns_proxy.exchange(self.vpc.client, dns_proxy.query(NAME), CLIENT, AwsSubnetPair.INSIDE).addresses)

    def test_a_failing_api_stops_no_traffic_and_moves_nothing(self) -> None:
        """Node 1 is preferred, but must leave the floating DNS address to the node that the cloud knows."""
        connections = self.enterContext(Connections(self.pair, 20))
        self.nodes[1].ctl("pair", "handover")
        self.ec2.faults.is_throttled = True
        self.await_warning(1, "RequestLimitExceeded")
        self.nodes[1].ctl("pair", "resume")
        self.ec2.expire_credentials(renews=False)
        self.addCleanup(self.ec2.renew_credentials)
        for faults, words in ((Faults(), "RequestExpired"), (Faults(is_dead=True), "timed out"), (Faults(has_no_metadata=True), "instance metadata")):
            self.ec2.faults = faults
            for number in self.nodes:
                self.await_warning(number, words)
            self.assert_ready()
            connections.check()
            self.assertEqual((pair_status(self.nodes[2])["self"]["role"], self.vpc.visit(timeout_s=5), self.resolves()), ("active", ELASTIC, True))
        self.ec2.renew_credentials()
        self.ec2.faults = Faults()
        self.pair.await_healthy()
        connections.check()

    def test_the_routes_return_if_the_peer_can_move_only_some(self) -> None:
        self.ec2.faults = Faults(errors={"AssignPrivateIpAddresses": (403, "UnauthorizedOperation")}, only=self.pair.instances[2])
        self.addCleanup(self.nodes[2].ctl, "pair", "resume")
        connections = self.enterContext(Connections(self.pair, 20))
        failed = self.nodes[1].ctl_run("pair", "handover")
        self.assertEqual(failed.returncode, 5)
        self.assertIn("lacks ec2:AssignPrivateIpAddresses", failed.stderr)
        self.await_true(lambda: self.pair.routed_to() == [1] and pair_status(self.nodes[1])["self"]["role"] == "active", "the return")
        self.assertTrue(self.resolves())
        connections.check()

    def test_a_takeover_outlasts_throttling_and_expired_credentials(self) -> None:
        connections = self.enterContext(Connections(self.pair, 20))
        self.ec2.faults.is_throttled = True
        self.ec2.expire_credentials()
        before = self.ec2.count("ReplaceRoute", 503)
        connections.add_young()
        self.ec2.terminate(self.pair.instances[1])
        self.await_true(lambda: self.ec2.count("ReplaceRoute", 503) >= before + 3, "three attempts")
        self.ec2.faults = Faults()
        self.await_true(lambda: self.vpc.visit() == ELASTIC, "a new connection", 10)
        connections.check()
        self.pair.launch(1)
        self.pair.boot(1)
        self.pair.await_healthy()


if __name__ == "__main__":
    main()
