"""Who is let in, who is put out, and a member whose records are damaged: with real appliances."""
import os
import secrets
import signal
from pathlib import Path

from lab.appliance import BINARIES, PORTS, eventually, main, measured
from lab.cluster import Cluster, ClusterTest, Pings
from lab.hosts import FAR

ALLOW_PING = {"default_policy": "deny", "source_groups": [
    {"id": "clients", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/24"]},
     "rules": [{"id": "ping", "action": "allow", "match": {"proto": "icmp", "icmp_types": [8], "icmp_codes": [0]}}]}]}


def records_of(node):
    return Path(node.config["paths"]["state"]) / "store" / "state.db"


def damage_records_of(node):
    for rest in ("state.db-wal", "state.db-shm"):
        records_of(node).with_name(rest).unlink(missing_ok=True)
    with open(records_of(node), "r+b") as records:
        records.seek(records_of(node).stat().st_size // 2 & ~4095)
        records.write(os.urandom(4096))


class Members(ClusterTest):
    @classmethod
    def make(cls):
        return Cluster("mb", ports=PORTS["two-arm"])

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.leader().apply(ALLOW_PING)

    def members(self, node):
        status, body, _ = node.api("GET", "/api/v1/cluster/members")
        self.assertEqual(status, 200, body)
        return body["members"]

    @staticmethod
    def mint(node, asked):
        """As root on `node`, by the cluster listener of `asked`."""
        tls = Path(node.config["paths"]["state"]) / "cluster" / "tls"
        return node.gate.run(BINARIES / "neuwerkctl", "auth", "token", "mint", "--sub", "x", "--roles", "admin",
                             "--cluster-addr", f"{asked.address}:9600", "--cluster-tls-dir", tls)

    def test_a_wrong_token_lets_nobody_in_and_a_readable_one_is_refused(self):
        with self.cluster.stranger(7, token=secrets.token_hex(32)) as stranger:
            stranger.launch()
            eventually(lambda: not stranger.is_running(), "the stranger gives up", 90)
            self.assertIn("the bootstrap token is not accepted", stranger.log())
            self.assertEqual(stranger.daemon.stop(), 69)
            self.assertEqual(len(self.members(self.cluster.nodes[0])), 3)
            token = Path(stranger.config["paths"]["state"]) / "bootstrap-token"
            token.chmod(0o644)
            seen = len(stranger.log())
            stranger.launch()
            eventually(lambda: "mode 0644" in stranger.log()[seen:] and "0600" in stranger.log()[seen:], "what is wrong with it")
            self.assertTrue(stranger.is_running())
            token.chmod(0o600)
            eventually(lambda: not stranger.is_running(), "it has read the token, and gives up", 90)

    def test_a_node_joins_through_a_follower_serves_and_is_removed_again(self):
        follower = self.cluster.followers()[0]
        with self.cluster.stranger(8, seed=follower) as fourth:
            fourth.start()
            self.cluster.await_voters(4)
            fourth.warm_up()  # the cluster's policy is in force
            mine = next(each for each in self.members(fourth) if each["addr"].startswith(fourth.address))
            self.assertTrue(mine["is_voter"])
            others = [node for node in self.cluster.nodes if node is not fourth]
            status, body, _ = others[0].api("POST", f"/api/v1/cluster/members/{mine['node_id']}/remove", {})
            self.assertEqual(status, 200, body)
            self.assertEqual(len(body["voters"]), 3)
            eventually(lambda: len(self.members(others[0])) == 3, "it is gone")
            eventually(lambda: not fourth.check("cluster")[0], "it knows no leader any more", 30)
            self.assertEqual(fourth.client.run("ping", "-c", "1", "-W", "1", FAR).returncode, 0, "its packets go on")
            status, body, _ = others[0].api("POST", f"/api/v1/cluster/members/{mine['node_id']}/remove", {})
            self.assertEqual(status, 400, body)
            fourth.stop()

    def test_min_voters_holds_unless_forced(self):
        follower = self.cluster.followers()[-1]  # not the first node: that has no seed to join by again
        others = [node for node in self.cluster.nodes if node is not follower]
        identity = follower.identity()
        status, body, _ = follower.api("POST", f"/api/v1/cluster/members/{identity}/remove", {})
        self.assertEqual(status, 400, body)
        self.assertIn("min_voters", body["error"])
        status, body, _ = follower.api("POST", "/api/v1/cluster/members/nonsense/remove", {})
        self.assertEqual(status, 400, body)

        others[0].ctl("cluster", "members", "remove", "--force", identity)
        self.cluster.await_voters(2, among=others)
        for node in others:
            eventually(lambda node=node: "peer certificate: " in self.mint(follower, node).stderr,
                       f"node {node.number} refuses its certificate")
            status, body, _ = node.api("POST", "/api/v1/service-accounts",
                                       {"name": f"of-two-{node.number}", "role": "readonly"})
            self.assertEqual(status, 200, body)
        follower.stop()
        follower.reset_identity()
        follower.start()
        self.cluster.await_voters(3)

    def test_a_follower_with_damaged_records_comes_back_by_itself(self):
        follower = self.cluster.followers()[0]
        before = next(each for each in follower.info()["nodes"] if each["is_self"])
        pings = Pings(follower)
        follower.daemon.kill()
        damage_records_of(follower)
        took = follower.start()
        measured(f"ready {took:.2f} s after its start with damaged records")
        self.cluster.await_voters(3)
        after = next(each for each in follower.info()["nodes"] if each["is_self"])
        self.assertEqual(after["node_id"], before["node_id"])
        self.assertNotEqual(after["raft_id"], before["raft_id"])
        self.assertTrue(list(records_of(follower).parent.parent.glob("store.corrupt-*")))
        sent, lost = pings.end()
        self.assertEqual(lost, 0, f"{lost} of {sent} pings")

    def test_new_flows_pass_while_a_member_without_records_finds_nobody(self):
        follower = self.cluster.followers()[0]
        self.cluster.cut(follower)
        self.addCleanup(self.cluster.heal, follower)
        poller = follower.poller_pid()
        self.assertEqual(follower.stop(), 0)
        os.kill(poller, signal.SIGKILL)
        damage_records_of(follower)
        follower.launch()
        follower.warm_up()
        eventually(lambda: follower.http("/ready")[0] == 503, "it is not ready")
        self.cluster.heal(follower)
        self.cluster.await_voters(3)

    def test_a_token_minted_anywhere_counts_everywhere(self):
        follower = self.cluster.followers()[0]
        for asked in self.cluster.nodes:
            done = self.mint(follower, asked)
            self.assertEqual(done.returncode, 0, done.stderr)
            for node in self.cluster.nodes:
                self.assertEqual(node.answer_to(done.stdout.strip()), "200")

    def test_numbers_and_dumps_are_those_of_the_whole_cluster(self):
        follower = self.cluster.followers()[0]
        status, stats, _ = follower.api("GET", "/api/v1/stats")
        self.assertEqual(status, 200)
        cluster = stats["cluster"]
        self.assertEqual((cluster["node_count"], cluster["follower_count"]), (3, 2))
        self.assertEqual([node["role"] for node in cluster["nodes"]], ["leader", "follower", "follower"])
        self.assertTrue(cluster["is_leader"], "the leader answers")
        status, dump, headers = follower.api("POST", "/api/v1/support/sysdump/cluster")
        self.assertEqual(status, 200)
        self.assertGreater(len(dump), 1000)


if __name__ == "__main__":
    main()
