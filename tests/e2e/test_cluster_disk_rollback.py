"""Tests disk rollbacks to a hypervisor snapshot: of one node, of the only node that has a write, and of all nodes at once."""
import subprocess
from pathlib import Path

from lab.appliance import ALLOW_ALL, eventually, main, measured
from lab.cluster import Cluster, ClusterTest, Node, Writer

WRITES = 20


def snapshot(node: Node, name: str = "snapshot") -> None:
    """The node must be stopped."""
    copy = node.directory / name
    subprocess.run(["rm", "-rf", copy], check=True)
    subprocess.run(["cp", "-a", node.config["paths"]["state"], copy], check=True)


class Recorded(Cluster):
    """The first node has a disk snapshot from before the others joined."""

    def _form(self) -> None:
        first_node = self.nodes[0]
        first_node.start()
        first_node.stop()
        snapshot(first_node, "alone")
        super()._form()


class DiskRollback(ClusterTest):
    @classmethod
    def make(cls):
        return Recorded("sb")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.leader().apply(ALLOW_ALL)

    def setUp(self):
        self.cluster.await_voters(3)

    def state(self, node):
        return Path(node.config["paths"]["state"])

    def roll_back(self, node, reboots, to="snapshot"):
        """With `reboots`, the start id in the run directory is lost too, so it cannot reveal the rollback."""
        subprocess.run(["rm", "-rf", self.state(node)], check=True)
        subprocess.run(["cp", "-a", node.directory / to, self.state(node)], check=True)
        if reboots:
            (node.directory / "run" / "life").unlink()

    def write_through(self, nodes, count=WRITES):
        writer = Writer(nodes)
        eventually(lambda: len(writer.acknowledged) >= count, "writes")
        writer.end()
        return writer

    def await_ready(self, *nodes):
        for node in nodes:
            eventually(lambda node=node: node.http("/ready")[0] == 200, f"node {node.number} is ready", 40)

    def fault_of(self, node):
        """Returns the detail of the readiness check `cluster` if it reports a disk rollback."""
        check = node.check("cluster")
        return check and not check[0] and "set back" in check[1] and check[1]

    def test_1_a_rolled_back_follower_soon_rejoins_as_a_new_member(self):
        follower, *others = [*self.cluster.followers(), self.cluster.leader()]
        old = follower.identity("raft_id")
        follower.stop()
        snapshot(follower)
        follower.start()
        writer = self.write_through(others)
        follower.stop()
        self.roll_back(follower, reboots=True)
        took = follower.start()
        pid = follower.daemon.pid
        eventually(lambda: (info := follower.info()) and info["voter_count"] == 3 and
                   follower.identity("raft_id") != old, "it votes under another raft id", 40)
        self.await_ready(follower)
        measured(f"ready {took:.1f} s after its start")
        self.assertTrue(follower.is_running())
        self.assertEqual(follower.daemon.pid, pid, "whoever started it sees no end")
        self.await_writes_of(writer)
        self.assertIn("was set back to an older state of its disk", follower.log())

    def test_2_no_node_leads_without_the_one_that_has_the_newer_log(self):
        leader = self.cluster.leader()
        follower, other = self.cluster.followers()
        account = leader.api("POST", "/api/v1/service-accounts", {"name": "leaver", "role": "admin"})[1]
        tokens = f"/api/v1/service-accounts/{account['id']}/tokens"
        minted = leader.api("POST", tokens, {"name": "of-the-leaver"})[1]
        follower.stop()
        snapshot(follower)
        follower.start()
        self.await_ready(follower)
        other.stop()
        writer = self.write_through([leader])
        self.assertEqual(leader.api("DELETE", f"{tokens}/{minted['token_meta']['id']}")[0] // 100, 2)
        follower.stop()
        leader.daemon.kill()
        self.roll_back(follower, reboots=False)
        for node in (follower, other):
            node.launch()
        fault = eventually(lambda: self.fault_of(follower), "it says why it waits")
        self.assertIn("its disk knows nothing of", fault)
        eventually(lambda: f"waits for {leader.address}:9600" in follower.log(), "it names who is missing")
        eventually(lambda: other.info() and not other.info()["leader"], "nobody leads")
        follower.warm_up()  # packets go on
        self.assertNotEqual(follower.answer_to(minted["token"]), "200", "it has forgotten that this token was revoked")

        leader.start()
        self.await_ready(*self.nodes)
        self.await_writes_of(writer)
        self.assertEqual({node.answer_to(minted["token"]) for node in self.nodes}, {"401"})

    def test_3_a_rolled_back_site_recovers_automatically(self):
        first, *others = self.nodes
        first.stop()
        snapshot(first)
        acknowledged = self.write_through(others).acknowledged
        first.start()
        for node in others:
            node.stop()
            snapshot(node)
            node.start()
        self.write_through(self.nodes)
        for node in self.nodes:
            node.stop()
        for node in self.nodes:
            self.roll_back(node, reboots=True)
        for node in self.nodes:
            node.launch()
        self.await_ready(*self.nodes)
        for node in self.nodes:
            eventually(lambda node=node: not set(acknowledged) - self.accounts(node), "what the newest snapshot had")
        self.await_writes_of(self.write_through(self.nodes))

    def test_4_a_first_node_rolled_back_to_when_it_was_alone_rejoins_its_cluster(self):
        self.roll_back_first_node()
        self.cluster.await_voters(3)
        self.roll_back_first_node()  # the node now has another Raft id

    def roll_back_first_node(self) -> None:
        first_node, *others = self.nodes
        old = first_node.identity("raft_id")
        writer = self.write_through(others)
        first_node.stop()
        self.roll_back(first_node, reboots=True, to="alone")
        first_node.launch()
        late = Writer([first_node])
        eventually(lambda: (info := first_node.info()) and info["voter_count"] == 3 and
                   first_node.identity("raft_id") != old, "it votes under another raft id", 40)
        self.await_ready(first_node)
        late.end()
        self.await_writes_of(writer)
        self.await_writes_of(late)

    def test_5_two_rollbacks_to_before_another_machine_joined(self):
        """The node has no certificate of one of its two peers, so a report from that peer alone would not suffice."""
        leader = self.cluster.leader()
        follower, replaced = self.cluster.followers()
        follower.stop()
        snapshot(follower)
        follower.start()
        replaced.daemon.kill()
        replaced.wipe_disk()
        replaced.config["cluster"]["join_seed"] = f"{leader.address}:9601"
        replaced.start()
        eventually(lambda: all((info := node.info()) and info["voters_connected"] == 3 for node in self.nodes),
                   "it has the vote of its former self", 40)
        for _ in range(2):
            old = follower.identity("raft_id")
            writer = self.write_through([node for node in self.nodes if node is not follower])
            follower.stop()
            self.roll_back(follower, reboots=True)
            follower.launch()
            eventually(lambda old=old: (info := follower.info()) and info["voter_count"] == 3 and
                       follower.identity("raft_id") != old, "it votes under another raft id", 60)
            self.await_ready(follower)
            self.await_writes_of(writer)

    def test_6_a_node_with_stale_state_adds_no_failure_tolerance_although_its_log_is_complete(self) -> None:
        leader, follower = self.cluster.leader(), self.cluster.followers()[0]
        old = follower.identity("raft_id")
        follower.stop()
        snapshot(follower)
        follower.start()
        follower.daemon.kill()
        self.roll_back(follower, reboots=False)
        begin = len(follower.log())
        follower.launch()
        seen = eventually(lambda: [each for each in leader.info()["warnings"] if "votes and was set back" in each] or
                          "this node rejoins" in follower.log()[begin:], "the leader says why one more loss stops writes")
        self.assertIsInstance(seen, list, "it was counted until it left")
        eventually(lambda: (info := follower.info()) and info["voter_count"] == 3 and
                   follower.identity("raft_id") != old, "it votes under another raft id", 40)


if __name__ == "__main__":
    main()
