"""What a network does to three appliances: islands, one deaf ear, slow and disordered links; and a member that dies."""
import io
import json
import tarfile
import threading
import time

from lab.appliance import ALLOW_ALL, UnixConnection, eventually, main, measured
from lab.cluster import Cluster, ClusterTest, Writer

WATCH_S = 5  # more than ten election timeouts
WRITER_PAUSE_S = 0.01


class Wiretap(threading.Thread):
    """The events of one node's stream, as they come: (kind, data)."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.events = []
        connection = UnixConnection(node.socket, None)
        connection.request("GET", "/api/v1/wiretap/stream")
        self._reply = connection.getresponse()
        self.start()

    def run(self):
        kind = None
        for line in self._reply:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            if name == "event":
                kind = value
            elif name == "data":
                self.events.append((kind, json.loads(value)))

    def of(self, kind, node_id):
        return [data for each, data in self.events if each == kind and data["node_id"] == node_id]


class Network(ClusterTest):
    @classmethod
    def make(cls):
        return Cluster("cf")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.leader().apply(ALLOW_ALL)

    def setUp(self):
        for node in self.nodes:
            self.cluster.heal(node)
            if not node.is_running():
                node.start()
        self.cluster.await_voters(3)
        self.leader = self.cluster.leader()
        self.followers = [node for node in self.nodes if node is not self.leader]

    def write(self, node):
        return node.api("PUT", "/api/v1/settings/performance-mode", {"enabled": True})[0]

    def watch(self, nodes, what):
        """Writes go on for a while and nobody else comes to lead."""
        before = self.leader.info()
        writer = Writer(nodes, WRITER_PAUSE_S)
        time.sleep(WATCH_S)
        writer.end()
        after = self.leader.info()
        measured(f"{what}: {len(writer.acknowledged)} writes in {WATCH_S} s, {writer.refused} refused, "
                 f"longest gap {writer.longest_gap_s:.2f} s")
        self.assertEqual((after["leader"], after["term"]), (before["leader"], before["term"]))
        self.assertGreater(len(writer.acknowledged), 0)
        self.assertEqual(writer.refused, 0)
        return writer

    def test_three_islands_refuse_every_write_and_forget_none(self):
        writer = Writer(self.nodes, WRITER_PAUSE_S)
        eventually(lambda: len(writer.acknowledged) >= 20, "writes")
        for node in self.nodes:
            self.cluster.cut(node)
        for node in self.nodes:
            eventually(lambda node=node: not node.check("cluster")[0], "it sees that it is alone")
            eventually(lambda node=node: self.write(node) == 503, "refused")
        before = len(writer.acknowledged)
        for node in self.nodes:
            status, _, headers = node.api("GET", "/api/v1/service-accounts")
            self.assertEqual((status, headers.get("x-cluster-stale")), (200, "true"))
            eventually(lambda node=node: node.api("GET", "/ready/dataplane")[0] == 200, "the dataplane is ready")
            self.assertNotEqual(self.write(node), 200)
        self.assertEqual(len(writer.acknowledged), before)
        for node in self.nodes:
            self.cluster.heal(node)
        begin = time.monotonic()
        self.cluster.leader()
        measured(f"a leader {time.monotonic() - begin:.2f} s after the network was back")
        eventually(lambda: len(writer.acknowledged) >= before + 20, "writes go on")
        writer.end()
        self.await_writes_of(writer)

    def test_a_write_on_its_way_to_a_leader_that_is_cut_off_does_not_wait_for_ever(self):
        """A follower has a connection to it and takes it for the leader still."""
        follower = self.followers[0]
        self.assertEqual(self.write(follower), 200)
        self.cluster.cut(self.leader)
        self.assertIn(self.write(follower), (200, 502, 503), "by the next leader, or given up; 504: when all patience was over")
        eventually(lambda: self.write(follower) == 200, "the next leader takes it")

    def test_a_follower_that_does_not_hear_the_leader_changes_no_leader(self):
        deaf, other = self.followers
        self.cluster.deafen(deaf, self.leader)
        eventually(lambda: not deaf.check("cluster")[0], "it misses the leader")
        writer = self.watch([self.leader, other], "one follower deaf to the leader")
        term = self.leader.info()["term"]
        self.cluster.heal(deaf)
        self.await_writes_of(writer)
        self.assertEqual(deaf.info()["term"], term, "it comes back without an election")

    def test_slow_links_on_which_frames_overtake_each_other_change_no_leader(self):
        for node in self.followers:
            self.cluster.delay(node, 50, 20)
        self.await_writes_of(self.watch(self.nodes, "50 ms ± 20 ms to each follower"))

    def test_a_killed_follower_costs_no_write(self):
        killed, other = self.followers
        identity = killed.identity()
        killed.daemon.kill()
        writer = self.watch([self.leader, other], "one follower killed")
        status, dump, _ = other.api("POST", "/api/v1/support/sysdump/cluster")
        self.assertEqual(status, 200)
        with tarfile.open(fileobj=io.BytesIO(dump)) as archive:
            read = lambda name: json.load(archive.extractfile(f"cluster/{name}.json"))
            self.assertIs(read("overview")["partial"], True)
            self.assertEqual([each["node_id"] for each in read("failures")["failures"]], [identity])
            own = archive.extractfile(f"nodes/{other.identity()}/sysdump.tar.gz")
            with tarfile.open(fileobj=own) as member:
                read = lambda name: json.load(member.extractfile(f"summary/{name}.json"))
                self.assertEqual(read("state")["mode_guess"], "cluster")
                self.assertEqual(read("cluster")["node_count"], len(self.nodes))
        killed.start()
        self.await_writes_of(writer)

    def test_an_enrolled_node_starts_without_its_seed(self):
        seed, node, _ = self.nodes
        for each in (seed, node):
            each.daemon.kill()
        measured(f"ready {node.start():.2f} s after its start, its seed is down")
        self.assertEqual(self.write(node), 200)

    def test_a_wiretap_outlives_the_leader_and_says_what_it_misses(self):
        self.leader.apply(ALLOW_ALL)
        identity = {node: node.identity("uuid") for node in self.nodes}
        watcher, other = self.followers
        wiretap = Wiretap(watcher)

        def shows(node):
            seen = len(wiretap.of("flow", identity[node]))
            def has_new_flow():
                node.warm_up()
                return len(wiretap.of("flow", identity[node])) > seen
            eventually(has_new_flow, f"a new flow of node {node.number}")

        for node in self.nodes:
            shows(node)
        self.leader.daemon.kill()
        begin = time.monotonic()
        eventually(lambda: wiretap.of("gap", identity[self.leader]), "a notice of the gap")
        shows(other)
        shows(watcher)
        measured(f"flows of the survivors again {time.monotonic() - begin:.2f} s after the kill of the leader")
        self.leader.start()
        shows(self.leader)
        self.assertEqual(len(wiretap.of("gap", identity[self.leader])), 1)


if __name__ == "__main__":
    main()
