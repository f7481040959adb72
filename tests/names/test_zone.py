"""Tests that a DNS answer waits for the other gateways of the zone, with real packets through another node."""
import contextlib
import re

from lab import dns_proxy
from lab.appliance import eventually, main, policy_of, rule
from lab.cluster import NETWORK, Cluster, ClusterTest, Node
from lab.dns_proxy import WEB, Upstream, exchange, query, reaches
from lab.fabric_daemons import await_whole, fabric
from lab.hosts import FAR, TcpServer, answer_lines
from lab.suspension import suspend

FIRST_SYN_S = 0.9  # Linux repeats a SYN after 1 s.
WAIT_MS = 1000  # the default


def metric(node, name):
    return float(re.search(rf"^{re.escape(name)} (\S+)$", node.http("/metrics")[1], re.MULTILINE)[1])


def members(node, state):
    return metric(node, f'dns_grant_members{{state="{state}"}}')


class Zone(ClusterTest):
    @classmethod
    def make(cls):
        def prepare(node: Node):
            node.config |= {"clusters": [fabric(f"{NETWORK}.{10 + number}" for number in (1, 2, 3))],
                            "dns": {"upstreams": [FAR], "client_queries_per_second": 0},
                            "server": {"name": f"fw{node.number}", "zone": "site"}}
        return Cluster("zone", 3, prepare)

    def look_up(self):
        name = f"n{len(self.upstream.zone)}.allowed.test"
        address = self.upstream.add(name, ttl_s=3600)
        self.assertEqual(exchange(self.nodes[0].client, query(name)).addresses, [address])
        return address

    def test_first_packets_pass_through_any_node_while_one_hangs_and_returns_with_an_empty_disk(self):
        asked, other, failing = self.nodes
        for node in self.nodes:
            dns_proxy.open_world(node)
            self.addCleanup(TcpServer(node.internet, WEB, answer_lines).close)
        self.upstream = self.enterContext(contextlib.closing(Upstream(asked.internet)))
        asked.apply(policy_of(rule("names", "allow", hosts=["*.allowed.test"])))
        await_whole(self.nodes)
        for node in self.nodes:
            node.await_ready()
        eventually(lambda: members(asked, "awaited") == 2 and reaches(failing.client, self.look_up()) and reaches(other.client, self.look_up()),
                   "all nodes have the policy")
        waits = metric(asked, "dns_grant_waits_total")
        for number in range(40):
            self.assertTrue(reaches(self.nodes[1 + number % 2].client, self.look_up(), patience_s=FIRST_SYN_S))
        self.assertEqual(metric(asked, "dns_grant_waits_total"), waits + 40)
        self.assertEqual(metric(asked, "dns_grant_unconfirmed_total"), 0)

        waited_s = metric(asked, "dns_grant_wait_seconds_total")
        suspend(failing.daemon.pid)
        addresses = [self.look_up() for _ in range(20)]
        self.assertTrue(reaches(other.client, addresses[-1], patience_s=FIRST_SYN_S))
        self.assertEqual(metric(asked, "dns_grant_unconfirmed_total"), 20)
        self.assertLess(metric(asked, "dns_grant_wait_seconds_total") - waited_s, 3 * WAIT_MS / 1000, "only the first answer waits long")
        self.assertRegex(asked.check("dns_allowlist")[1], "do not wait .*: fw3")

        failing.daemon.kill()
        for file in [*(failing.directory / "run").glob("grants*"), *(failing.directory / "state").glob("grants*")]:
            file.unlink()
        failing.launch()
        eventually(lambda: failing.http("/ready/dataplane")[0] == 200, "it is ready", 60)
        self.assertTrue(reaches(failing.client, addresses[-1], patience_s=FIRST_SYN_S))
        self.assertTrue(reaches(failing.client, self.look_up(), patience_s=FIRST_SYN_S))
        self.assertFalse(reaches(failing.client, dns_proxy.fresh_address(), patience_s=dns_proxy.SHUT_S))
        self.assertEqual((members(asked, "awaited"), members(asked, "slow")), (2, 0))
        self.check_grant_wait_ms_0(asked, other)

    def check_grant_wait_ms_0(self, asked, other):
        asked.stop()
        asked.config["dns"]["grant_wait_ms"] = 0
        asked.start()
        await_whole(self.nodes)
        address = self.look_up()
        eventually(lambda: reaches(other.client, address, patience_s=FIRST_SYN_S), "the grant arrives after the answer")
        self.assertEqual(metric(asked, "dns_grant_waits_total"), 0)


if __name__ == "__main__":
    main()
