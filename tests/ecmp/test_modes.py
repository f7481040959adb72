"""Three active gateways behind BIRD, in each cluster mode, while nodes join, are drained and die."""
import time
import unittest

from lab.active_gateways import ActiveGateways, fresh_name, policy
from lab.appliance import eventually, main, measured
from lab.ecmp_traffic import CLOSED_PORT, DeniedTraffic, OpenConnections, look_up_and_visit, outage_s, visit
from lab.hosts import FAR

LOOKUP_COUNT, CONNECTION_COUNT = 2000, 90


class Cases:
    mode: str

    def setUp(self) -> None:
        self.site = self.enterContext(ActiveGateways(self.mode[:4], self.mode))

    def tearDown(self) -> None:
        result = self._outcome.result
        if any(test is self for test, _ in result.failures + result.errors):
            print(self.site.logs(), flush=True)

    def test_no_syn_is_lost_after_2000_lookups_with_deny_and_with_reject(self) -> None:
        self.site.start(policy())
        for action in ("deny", "reject"):
            self.site.apply(policy(action))
            results = look_up_and_visit(self.site, LOOKUP_COUNT)
            measured(f"{self.mode}, {action}: {dict(results)}; timeouts: {[node.metric('dns_grant_unconfirmed_total') for node in self.site.nodes]}")
            self.assertEqual(set(results), {node.public for node in self.site.nodes}, results)
            self.assertGreater(min(results.values()), LOOKUP_COUNT // 5)

    def test_a_node_joins_one_is_drained_and_one_dies_and_nothing_denied_passes(self) -> None:
        first, second, third = self.site.nodes
        self.site.start(policy(), count=2)
        with DeniedTraffic(self.site) as denied, OpenConnections(self.site, CONNECTION_COUNT) as held:
            self.join(third, held)
            with OpenConnections(self.site, CONNECTION_COUNT, self.site.resolve(fresh_name())) as held_by_name:
                self.drain(second, held_by_name)
            with OpenConnections(self.site, CONNECTION_COUNT) as held_at_death:
                self.kill(first, held_at_death)
            self.assertGreater(denied.sent, 100)
            self.assertEqual(denied.arrived(), 0)
            self.site.apply(policy("deny", {"id": "control", "action": "allow", "match": {"proto": "tcp", "dst_ports": [CLOSED_PORT]}}))
            eventually(denied.arrived, "the server counts these packets once they are allowed")

    def join(self, node, held: OpenConnections) -> None:
        cached = [self.site.resolve(fresh_name()) for _ in range(CONNECTION_COUNT)]
        node.config["balancer"]["drain_idle_secs"] = 6
        node.boot()
        self.site.await_routes(self.site.nodes)
        eventually(lambda: "drain_idle_secs is 5 here, but 6 on gate3" in str(self.site.nodes[0].check("member_settings")), "the difference is named")
        seen = {visit(self.site, address) for address in cached}
        self.assertEqual(seen, {each.public for each in self.site.nodes}, "the new node knows the earlier answers")
        self.assertEqual(list(results := held.use()), ["alive"], results)

    def drain(self, node, held: OpenConnections) -> None:
        node.ctl("drain")
        self.site.await_routes(each for each in self.site.nodes if each is not node)
        self.assert_only_its_connections_are_reset(node, held)
        node.ctl("drain", "--undo")
        self.site.await_routes(self.site.nodes)
        self.assertEqual(list(held.use()), ["alive"])

    def kill(self, node, held: OpenConnections) -> None:
        begin = time.monotonic()
        node.unplug()
        took_s = outage_s(self.site, begin)
        measured(f"{self.mode}: the last SYN was lost {took_s:.2f} s after the node's death")
        self.assertTrue(0 < took_s < 1, took_s)
        node.power_off()
        self.assert_only_its_connections_are_reset(node, held)
        survivors = {each.public for each in self.site.nodes if each is not node}
        self.assertLessEqual(set(look_up_and_visit(self.site, 10)), survivors)
        self.assertIn(visit(self.site, FAR), survivors)

    def assert_only_its_connections_are_reset(self, node, held: OpenConnections) -> None:
        count, begin = held.count_at(node), time.monotonic()
        results = held.use()
        measured(f"{self.mode}: {count} resets and {len(held.nodes)} answers in {time.monotonic() - begin:.2f} s")
        self.assertEqual(sorted(results), ["alive", "reset"], results)
        self.assertEqual(results["reset"], {node.number: count})


class Raft(Cases, unittest.TestCase):
    mode = "raft"


class Leaderless(Cases, unittest.TestCase):
    mode = "leaderless"


class DataPlanes(Cases, unittest.TestCase):
    mode = "data-planes"


if __name__ == "__main__":
    main()
