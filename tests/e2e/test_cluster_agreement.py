"""Tests what the members of a cluster know of each other: settings, drains, names, blocks, changes and a missing history."""
import json
import unittest

from lab.alerts import await_alert, scrape
from lab.appliance import eventually, main, policy_of, rule
from lab.cluster import PATIENCE_S, Cluster, Node
from lab.dns_proxy import reaches
from lab.fabric_daemons import fabric
from lab.hosts import FAR, TcpServer, answer_lines
from lab.surroundings import Surroundings

POLICY = policy_of(rule("web", "allow", proto="tcp", dst_ports=[80]))
DIFFERENCE = 'dns.upstreams is ["198.51.100.10:53"] here, but ["198.51.100.53:53"] on gate3'


def prepare(node: Node) -> None:
    node.config |= {"server": {"name": f"gate{node.number}"}, "dns": {"upstreams": [FAR if node.number < 3 else "198.51.100.53"]}}


class Leaderless(Cluster):
    def _form(self):
        entry = fabric([node.address for node in self.nodes], records=True)
        for node in self.nodes:
            del node.config["cluster"], node.config["integration"]
            node.config["fabrics"] = [entry]
            node.launch()
        for node in self.nodes:
            eventually(lambda node=node: "3 of 3 members have all writes" in node.ctl_run("cluster", "info").stdout, "a cluster", PATIENCE_S)


class Agreement(unittest.TestCase):
    def start(self, kind):
        self.cluster = self.enterContext(kind("agreement", 3, prepare))
        self.first, self.second, self.third = self.cluster.nodes
        self.third.apply(POLICY)

    def await_words(self, node, words, *command, are_wanted=True):
        def output():
            done = node.ctl_run(*command)
            return done.stdout + done.stderr
        try:
            eventually(lambda: (words in output()) == are_wanted, f"{words!r} in {command}: {are_wanted}", PATIENCE_S)
        except AssertionError as failure:
            failure.add_note(output())
            raise

    def check_settings_and_drain(self):
        for command in (["status"], ["cluster", "info"]):
            self.await_words(self.first, DIFFERENCE, *command)
        await_alert(self.first, "NeuwerkCheckWarns", check="member_settings")
        self.third.stop()
        del self.third.config["dns"]
        lines = self.first.ctl("cluster", "member-config", self.third.address)["lines"]
        self.assertIn(f'    upstreams: ["{FAR}:53"]', lines[lines.index("gateway_defaults:"):])
        self.third.config["gateway_defaults"] = {"dns": {"upstreams": [FAR]}}
        self.third.start()
        self.third.ctl("drain")
        self.await_words(self.first, "drained    gate3\n", "cluster", "info")
        self.assertIsNone(self.first.check("member_settings"))
        self.third.ctl("drain", "--undo")
        self.await_words(self.first, "drained  ", "cluster", "info", are_wanted=False)

    def changes_at(self, node):
        return [each for each in node.ctl("changes") if (each["node"], each["request"]) == ("gate3", "PUT /api/v1/node/drain")]

    def lose_the_third(self):
        def is_copied():
            return "PUT /api/v1/node/drain" in json.dumps(self.first.api("GET", "/api/v1/changes/local")[1])
        eventually(is_copied, "node 1 has the change of node 3", PATIENCE_S)
        self.assertEqual(len(self.changes_at(self.first)), 1)
        self.third.daemon.kill()

    def check_what_remains(self):
        self.assertEqual(len(self.changes_at(self.first)), 1)
        self.await_words(self.second, "was removed", "history")
        self.assertRegex(self.second.ctl_run("history", "--since", "1h").stderr, r"node gate3 .*was removed: its records until 20\S+ are missing")
        self.assertNotIn("was removed", self.second.ctl_run("history", "--local").stderr)

    def test_the_members_of_a_raft_cluster_without_a_fabric(self):
        self.start(Cluster)
        self.check_settings_and_drain()
        self.check_blocks()
        uuid, before = self.third.identity("uuid"), {node: scrape(node) for node in (self.first, self.second)}
        self.lose_the_third()
        eventually(lambda: any(each.get("away_ms", 0) >= 2000 and each["name"] == "gate3" for each in self.second.info()["nodes"]), "it is away")
        self.await_words(self.first, "away       gate3, for at least ", "cluster", "info")
        await_alert(self.first, "NeuwerkQuorumAtRisk", before[self.first])
        self.first.ctl("cluster", "members", "remove", uuid, "--force")
        self.check_what_remains()
        refused = self.first.ctl_run("cluster", "members", "remove", self.second.identity("uuid"))
        self.assertIn("the history of gate2 leaves the cluster with it", refused.stderr)
        self.check_age_limit(self.second)

    def check_age_limit(self, node):
        """Records that are older than history.max_age_days are not missing."""
        node.stop()
        node.gate = Surroundings(node.gate.namespace)
        node.config["history"] = {"max_age_days": 1}
        node.start()
        self.await_words(node, "was removed", "history", "--since", "7d")
        node.gate.turn_clock(2 * 86_400)
        self.assertNotIn("was removed", node.ctl_run("history", "--since", "7d", check=True).stderr)

    def check_blocks(self):
        node = self.second
        self.addCleanup(TcpServer(node.internet, 80, answer_lines).close)
        eventually(lambda: reaches(node.client, FAR, patience_s=0.3), "a connection")
        self.assertEqual(self.first.ctl_run("block", "10.0.0.2", "--for", "1h", check=True).stderr, "")
        eventually(lambda: not reaches(node.client, FAR, patience_s=0.3) and node.count("dropped_blocked"), "node 2 blocks it")
        self.third.ctl("unblock", "10.0.0.2")
        eventually(lambda: reaches(node.client, FAR, patience_s=0.3), "the block has ended on node 2")

        leader = self.cluster.leader()
        other = self.cluster.followers()[0]
        before = scrape(other)
        self.cluster.cut(leader)
        self.assertIn("the cluster has not committed it", leader.ctl_run("block", "192.0.2.9", "--for", "1h", check=True).stderr)
        await_alert(other, "NeuwerkLeaderFlapping", before)
        self.cluster.heal(leader)
        self.await_words(other, "192.0.2.9/32", "blocks")
        for each in self.cluster.nodes:
            eventually(lambda each=each: each.info()["losses_survived"] == 1, "all are connected", PATIENCE_S)

    def test_the_members_of_a_leaderless_cluster(self):
        self.start(Leaderless)
        self.check_settings_and_drain()
        self.lose_the_third()
        eventually(lambda: self.first.ctl_run("cluster", "forget", "gate3").returncode == 0, "it is forgotten", PATIENCE_S)
        self.check_what_remains()


if __name__ == "__main__":
    main()
