"""A drain concerns only the node that is asked: in a Raft cluster without a quorum, in a leaderless cluster and in a pair."""
import json
import unittest

from lab.appliance import ALLOW_ALL, Appliance, eventually, main
from lab.cluster import Cluster
from lab.leaderless import await_equal
from lab.pair import Pair
from lab.released_leaderless import two_members


def is_drained(node: Appliance) -> bool:
    return any(check["name"] == "draining" and not check["ok"] for check in json.loads(node.http("/ready/dataplane")[1])["checks"])


class Modes(unittest.TestCase):
    def test_a_raft_follower_drains_itself_even_without_a_leader(self) -> None:
        cluster = self.enterContext(Cluster("drain-raft", 2))
        leader, (follower,) = cluster.leader(), cluster.followers()
        follower.ctl("drain")
        self.assertEqual((is_drained(follower), is_drained(leader)), (True, False))
        leader.daemon.kill()
        eventually(lambda: not follower.check("cluster")[0], "the quorum is lost")
        follower.ctl("drain", "--undo")
        self.assertFalse(is_drained(follower))

    def test_a_leaderless_member_waits_for_its_flows_and_not_for_its_peers(self) -> None:
        first, second = self.enterContext(two_members())
        first.config["balancer"] = {"drain_delay_secs": 0}
        await_equal([first.up(), second.up()])
        first.ctl("drain")
        self.assertEqual((is_drained(first), is_drained(second)), (True, False))
        second.daemon.kill()
        done = first.ctl_run("drain", "--wait", "--timeout", "1m")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "drained: all flows have ended\n", ""))

    def test_a_pair_keeps_its_active_node_and_says_so(self) -> None:
        pair = self.enterContext(Pair("drain-pair"))
        pair.start(ALLOW_ALL)
        active = pair.first
        before = active.pair_status()["self"]
        self.assertIn("pair handover", active.ctl_run("drain").stderr)
        self.assertTrue(is_drained(active))
        self.assertEqual(active.http("/ready/failover")[0], 200)
        eventually(lambda: active.ctl("drain", "--status")["delay_left_secs"] < 12, "keepalived has had time to react")
        self.assertEqual(active.pair_status()["self"], before)
        self.assertEqual(before["role"], "active")
        active.ctl("pair", "handover")
        pair.await_active(pair.second)


if __name__ == "__main__":
    main()
