"""Three appliances as one cluster: written anywhere, enforced everywhere; a node or its network may go at any time."""
import contextlib
import sqlite3
import stat
import time
from pathlib import Path

from lab.appliance import ALLOW_ALL, eventually, main, measured, policy_of, rule
from lab.cluster import PATIENCE_S, Cluster, ClusterTest, Pings, Writer
from lab.hosts import CLIENT, FAR, TcpServer, answer_lines, ask, send_stray_segment

PORT, OTHER_PORT, STRAY_PORT = 7400, 7401, 45000
CLUSTER_PORT, JOIN_PORT = 9600, 9601
DENY_ALL = {"default_policy": "deny", "source_groups": []}
ONE_PORT = policy_of(rule("one", "allow", proto="tcp", dst_ports=[PORT]))


class ThreeNodes(ClusterTest):
    @classmethod
    def make(cls):
        return Cluster("cl")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.leader().apply(ALLOW_ALL)
        for node in cls.nodes:
            for port in (PORT, OTHER_PORT):
                cls.addClassCleanup(TcpServer(node.internet, port, answer_lines).close)
            eventually(lambda node=node: cls.opens(node, PORT), "allowed")
            node.warm_up()

    def setUp(self):
        for node in self.nodes:
            self.cluster.heal(node)
            if not node.is_running():
                node.start()
        self.cluster.await_voters(3)
        self.cluster.leader().apply(ALLOW_ALL)
        self.await_revision()

    @staticmethod
    def opens(node, port):
        with contextlib.suppress(OSError), node.client.connect((FAR, port), timeout_s=1) as mine:
            return bool(ask(mine, "hello"))
        return False

    def policy_status(self, node):
        return node.ctl("policy", "status")

    def await_revision(self, nodes=None, patience_s=10):
        """All enforce the newest revision."""
        def same():
            states = [self.policy_status(node) for node in nodes or self.nodes]
            newest = max(state["revision"] for state in states)
            return all(state["enforced_revision"] == newest for state in states) and newest
        return eventually(same, "one revision enforced everywhere", patience_s)

    def test_members_know_each_other_and_their_files_are_private(self):
        def agreed():
            """What each says of the cluster, once nobody is looking for a leader."""
            infos = [node.info() for node in self.nodes]
            leads = [[each["node_id"] for each in info["nodes"] if each["role"] == "leader"] for info in infos]
            return leads[0] and leads == [[info["leader"]] for info in infos] == leads[:1] * 3 and infos
        infos = eventually(agreed, "all name one leader", PATIENCE_S)
        self.assertEqual(len({info["cluster_id"] for info in infos}), 1)
        for node in self.nodes:
            eventually(lambda node=node: node.info()["ha"] is True, "three voters are there")
        for node in self.nodes:
            tls = Path(node.config["paths"]["state"]) / "cluster" / "tls"
            modes = {name: stat.S_IMODE((tls / name).stat().st_mode) for name in ("node.key", "node.crt", "ca.crt")}
            self.assertEqual(modes, {"node.key": 0o600, "node.crt": 0o644, "ca.crt": 0o644})

    def test_a_policy_written_on_a_follower_is_enforced_on_every_node(self):
        writer = self.cluster.followers()[0]
        begin = time.monotonic()
        writer.apply(ONE_PORT)
        self.await_revision()
        measured(f"written on a follower, enforced on all three after {time.monotonic() - begin:.3f} s")
        for node in self.nodes:
            self.assertTrue(self.opens(node, PORT))
            self.assertFalse(self.opens(node, OTHER_PORT))
            self.assertEqual(node.ctl("policy", "get")["source_groups"][0]["id"], "clients")
            self.assertTrue(node.check("policy_replication")[0])

    def test_a_node_that_lacks_a_policy_which_others_have_says_so(self):
        leader, node = self.cluster.leader(), self.cluster.followers()[0]
        have = self.policy_status(node)["revision"]
        self.cluster.shut(node, CLUSTER_PORT, theirs=False)  # it asks the others, and gets no entries
        leader.apply(ONE_PORT)
        want = self.policy_status(leader)["revision"]
        said = eventually(lambda: not (check := node.check("policy_replication"))[0] and check[1], "it is behind")
        self.assertEqual(said, f"policy replication not caught up: have {have}, want {want}")
        self.cluster.heal(node)
        eventually(lambda: node.check("policy_replication")[0], "it says that it has caught up")
        self.assertEqual(self.policy_status(node)["enforced_revision"], want, "and so it has")

    def test_the_leader_is_killed_while_traffic_and_writes_run(self):
        leader = self.cluster.leader()
        survivors = [node for node in self.nodes if node is not leader]
        pings = [Pings(node) for node in self.nodes]
        writer = Writer(survivors)
        eventually(lambda: len(writer.acknowledged) >= 20, "writes")
        leader.daemon.kill()
        begin = time.monotonic()
        self.cluster.leader(among=survivors)
        measured(f"a new leader {time.monotonic() - begin:.2f} s after the kill of the old one")
        before = len(writer.acknowledged)
        eventually(lambda: len(writer.acknowledged) >= before + 20, "writes go on")
        for node in survivors:
            eventually(lambda node=node: "2 of 3 voters answer: quorum margin 0" in node.info()["warnings"], "a warning")
            self.assertEqual(node.info()["ha"], "read-only-safe")
            node.await_ready()
        took = leader.start()
        writer.end()
        for node, ping in zip(self.nodes, pings):
            sent, lost = ping.end()
            self.assertEqual(lost, 0, f"{lost} of {sent} pings through node {node.number}")
        measured(f"{len(writer.acknowledged)} writes acknowledged, {writer.refused} refused, "
                 f"longest gap {writer.longest_gap_s:.2f} s; the killed node was ready {took:.2f} s after its start")
        for node in self.nodes:
            lost = eventually(lambda node=node: not set(writer.acknowledged) - self.accounts(node) and "none",
                              "every acknowledged write")
            self.assertEqual(lost, "none")

    def test_a_leader_that_is_cut_off_enforces_nothing_that_was_not_committed(self):
        leader = self.cluster.leader()
        others = [node for node in self.nodes if node is not leader]
        before = self.policy_status(leader)["revision"]
        self.cluster.cut(leader)
        status, _, _ = leader.api("PUT", "/api/v1/policy", DENY_ALL)
        self.assertNotEqual(status, 200)
        self.assertTrue(self.opens(leader, PORT), "the committed policy stays in force")
        eventually(lambda: not leader.check("cluster")[0], "it sees that it is alone")
        eventually(lambda: leader.api("GET", "/ready/dataplane")[0] == 200, "the dataplane is ready")
        self.assertEqual(leader.api("GET", "/health")[0], 200)
        self.cluster.leader(among=others)
        others[0].apply(ONE_PORT)
        self.await_revision(others)
        self.assertFalse(self.opens(others[1], OTHER_PORT))
        self.assertTrue(self.opens(leader, OTHER_PORT))
        self.cluster.heal(leader)
        begin = time.monotonic()
        self.await_revision()
        measured(f"caught up {time.monotonic() - begin:.2f} s after the network was back")
        self.assertFalse(self.opens(leader, OTHER_PORT))
        self.assertGreater(self.policy_status(leader)["revision"], before)

    def test_without_a_quorum_writes_are_refused_and_packets_go_on(self):
        last = self.nodes[2]
        for node in self.nodes[:2]:
            node.daemon.kill()
        eventually(lambda: not last.check("cluster")[0], "it sees that it is alone")
        # 502 as long as it takes the leader that died for one.
        _, _, headers = eventually(
            lambda: (reply := last.api("PUT", "/api/v1/policy", DENY_ALL))[0] == 503 and reply, "refused", 5)
        self.assertIn("Retry-After", {name.title() for name in headers})
        status, _, headers = last.api("GET", "/api/v1/service-accounts")
        self.assertEqual((status, {name.title(): value for name, value in headers.items()}.get("X-Cluster-Stale")),
                         (200, "true"))
        self.assertEqual(last.http("/health")[0], 200)
        self.assertEqual(last.http("/ready")[0], 503)
        eventually(lambda: last.api("GET", "/ready/dataplane")[0] == 200, "the dataplane is ready")
        self.assertTrue(self.opens(last, PORT))
        for node in self.nodes[:2]:
            node.start()
        eventually(lambda: last.check("cluster")[0], "a quorum again")

    def test_a_connection_through_a_node_that_died_is_none_of_another_one(self):
        gone, other = self.nodes[:2]
        with gone.client.connect((FAR, PORT), source=(CLIENT, STRAY_PORT)) as mine:
            ask(mine, "through the first")
            gone.daemon.kill()
            refused = lambda: sum(packets for (_, verdict), packets in other.counters().items()
                                  if verdict == "dropped_no_flow")
            before = refused()
            send_stray_segment(other.client, (CLIENT, STRAY_PORT), (FAR, PORT))
            eventually(lambda: refused() > before, "the other node drops what it knows nothing about")
            self.assertNotIn(f":{STRAY_PORT}", other.ctl_run("flow", "list").stdout)
            self.assertTrue(self.opens(other, PORT))
            self.assertTrue(ask(mine, "it goes on where it was"))

    def test_all_are_killed_and_come_back_without_a_join(self):
        self.cluster.leader().apply(ONE_PORT)
        self.await_revision()
        for node in self.nodes:
            node.daemon.kill()
            self.cluster.shut(node, JOIN_PORT)
        for node in self.nodes:
            self.assertFalse(self.opens(node, OTHER_PORT), "the pinned policy goes on")
        alone = self.nodes[0]
        alone.launch()
        eventually(lambda: alone.http("/ready")[0] == 503, "it answers while it looks for a leader")
        self.assertEqual(alone.stop(), 0, "SIGTERM amid its start")
        begin = time.monotonic()
        self.cluster.start_all()
        measured(f"three killed nodes were ready again after {time.monotonic() - begin:.2f} s")
        for node in self.nodes:
            self.cluster.heal(node)
        self.await_revision()
        self.assertTrue(self.opens(self.nodes[0], PORT))

    def test_all_are_killed_amid_concurrent_writes_and_the_followers_have_every_acknowledged_one(self):
        leader = self.cluster.leader()
        writers = [Writer([leader]) for _ in range(8)]
        for writer in writers:
            self.addCleanup(writer.end)
        eventually(lambda: all(len(writer.acknowledged) >= 5 for writer in writers), "writes", PATIENCE_S)
        followers = [node for node in self.nodes if node is not leader]
        for node in (leader, *followers):
            node.daemon.kill()
        for writer in writers:
            writer.end()
        for node in followers:
            node.launch()
        acknowledged = {name for writer in writers for name in writer.acknowledged}

        def has_all(node):
            status, accounts, _ = node.api("GET", "/api/v1/service-accounts?consistency=local")
            return status == 200 and acknowledged <= {account["name"] for account in accounts}
        eventually(lambda: all(map(has_all, followers)), "every acknowledged write", PATIENCE_S)

    def test_an_orderly_stop_of_the_leader_hands_over_first(self):
        leader = self.cluster.leader()
        term = leader.info()["term"]
        others = [node for node in self.nodes if node is not leader]
        writer = Writer(others)
        eventually(lambda: len(writer.acknowledged) >= 5, "writes")
        self.assertEqual(leader.stop(), 0)
        # A leader whose followers elect another one because they miss it has not heard of that one's term.
        store = Path(leader.config["paths"]["state"]) / "store"
        with contextlib.closing(sqlite3.connect(store / "raft.db")) as log:
            last_term, = log.execute("SELECT term FROM meta").fetchone()
        self.assertGreater(last_term, term, "it was there when its successor was elected")
        self.cluster.leader(among=others)
        before = len(writer.acknowledged)
        eventually(lambda: len(writer.acknowledged) >= before + 5, "writes go on")
        writer.end()
        measured(f"longest gap between writes over an orderly stop {writer.longest_gap_s:.2f} s")

    def test_loss_on_the_network_of_one_node_stops_nobody(self):
        follower = self.cluster.followers()[0]
        self.cluster.lose(follower, 30)
        writer = Writer(self.nodes)
        eventually(lambda: len(writer.acknowledged) >= 50, "writes under loss", 60)
        writer.end()
        self.cluster.heal(follower)
        for node in self.nodes:
            eventually(lambda node=node: not set(writer.acknowledged) - self.accounts(node) and "none", "all writes")


if __name__ == "__main__":
    main()
