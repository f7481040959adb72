"""Members that come, go and return while something is missing: a seed, a port, a leader, room for the policy."""
import contextlib
import os
import secrets
import shutil
import sqlite3
import time
import unittest
from pathlib import Path

from lab.alerts import await_alert
from lab.appliance import ALLOW_ALL, BINARIES, Process, eventually, main, measured, policy_of, rule
from lab.cluster import NETWORK, Cluster, ClusterTest, Node

CLUSTER_PORT = 9600
POLICY_BYTES = 250 << 10
POLICY_COUNT = 1000 if os.environ.get("NW_SOAK") else 400  # more than the log holds: 64 MiB
DISK_LIMIT_BYTES = 256 << 20


def state_of(node):
    return Path(node.config["paths"]["state"])


def disk_use_of(node):
    total = 0
    for folder, _, names in os.walk(state_of(node)):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.stat(os.path.join(folder, name)).st_size
    return total


class Changes(ClusterTest):
    """The third node has little room for a policy."""

    @classmethod
    def make(cls):
        def prepare(node):
            if node.number == 3:
                node.config["dataplane"]["policy_nodes"] = 1024
        return Cluster("cg", prepare=prepare)

    def setUp(self):
        self.cluster.await_voters(3)
        self.cluster.leader().apply(ALLOW_ALL)

    def let_another_lead(self, node):
        while self.cluster.leader() is node:
            node.stop()
            self.cluster.leader(among=[each for each in self.nodes if each is not node])
            node.start()

    def remove(self, node):
        """By another one's neuwerkctl; the records of `node` stay as they are."""
        identity = node.identity()
        rest = [each for each in self.nodes if each is not node]
        self.let_another_lead(node)
        rest[0].ctl("cluster", "members", "remove", identity)
        self.cluster.await_voters(len(rest), among=rest)

    def test_a_policy_that_one_node_cannot_hold_is_missing_there_alone(self):
        *able, small = self.nodes
        self.let_another_lead(small)
        before = small.ctl("policy", "status")["revision"]
        large = policy_of(*(rule(f"r{n}", "allow", proto="udp", dst_ports=[n], dst_ips=[f"198.51.{n % 250}.{n // 250}"])
                            for n in range(1, 9000)))
        status, _, headers = able[0].api("PUT", "/api/v1/policy?wait=all", large)
        self.assertEqual(status, 200)
        self.assertIn(f"{small.identity('uuid')}: have {before}: ", headers["X-Neuwerk-Not-Enforced-By"])
        self.assertIn("more than 1024 nodes", headers["X-Neuwerk-Not-Enforced-By"])
        revisions = {node.identity("uuid"): before + (node is not small) for node in self.nodes}
        for node in self.nodes:
            eventually(lambda node=node: {each["uuid"]: each["dataplane_applied_rev"]
                                          for each in node.info()["nodes"]} == revisions, "every node knows who has it")
            self.assertEqual(node.info()["policy_revision"], before + 1)
        ok, detail = eventually(lambda: not (check := small.check("policy_replication"))[0] and check, "it says so")
        self.assertIn(f"have {before}, want {before + 1}", detail)
        self.assertIn("more than 1024 nodes", detail)
        self.assertEqual(small.http("/ready")[0], 503)
        await_alert(small, "NeuwerkPolicyNotApplied")
        small.warm_up()  # the old policy allows it, the new one does not
        for node in able:
            eventually(lambda node=node: node.check("policy_replication")[0], "in force")
            node.await_ready()
        self.cluster.leader().apply(ALLOW_ALL)
        eventually(lambda: small.http("/ready")[0] == 200, "ready again")

    def test_a_clone_disturbs_nobody_until_it_is_a_node_of_its_own(self):
        self.let_another_lead(self.nodes[1])
        original = self.nodes[1]
        original.daemon.kill()
        with self.cluster.stranger(4) as clone:
            shutil.copytree(state_of(original), state_of(clone), dirs_exist_ok=True)
            original.start()
            term = self.cluster.leader(among=self.nodes[:3]).info()["term"]
            clone.launch()
            eventually(lambda: "was this machine cloned?" in clone.log(), "it is told")
            for number in range(20):
                status, _, _ = original.api("POST", "/api/v1/service-accounts", {"name": f"o{number}", "role": "readonly"})
                self.assertEqual(status, 200)
            self.assertEqual(original.info()["term"], term)
            self.assertFalse((clone.check("cluster") or [False])[0])
            clone.stop()
            clone.reset_identity()
            clone.start()
            self.cluster.await_voters(4)
            self.remove(clone)

    def test_a_joiner_waits_for_its_seeds_and_a_removed_node_stays_outside(self):
        seed = self.nodes[1]
        seed.daemon.kill()
        with self.cluster.stranger(5) as fourth:
            fourth.config["cluster"]["join_seed"] = [f"{NETWORK}.99:9601", f"{seed.address}:9601"]
            fourth.launch()
            eventually(lambda: "join: no seed answers" in fourth.log(), "it says what it waits for")
            self.assertFalse(fourth.check("cluster")[0])
            seed.start()
            eventually(lambda: fourth.http("/ready")[0] == 200, "it joined without a restart", 60)
            self.cluster.await_voters(4)
            self.remove(fourth)
            fourth.daemon.kill()
            fourth.launch()  # with all that it knew as a member
            eventually(lambda: fourth.check("cluster"), "it runs")
            eventually(lambda: "revoked" in fourth.log(), "it is refused")
            self.assertFalse(fourth.check("cluster")[0])
            fourth.warm_up()  # by the policy that it had
            self.assertEqual(self.nodes[0].info()["voter_count"], 3)
            fourth.daemon.kill()
            fourth.reset_identity()
            fourth.start()
            self.cluster.await_voters(4)
            self.remove(fourth)


class Replacement(ClusterTest):
    @classmethod
    def make(cls):
        return Cluster("cr")

    def test_voters_are_replaced_although_the_leader_dies_meanwhile(self):
        leader = self.cluster.leader()
        stays, goes = [node for node in self.nodes if node is not leader]
        with self.cluster.stranger(4) as fourth, self.cluster.stranger(5) as fifth:
            fourth.start()
            self.cluster.await_voters(4)
            self.cluster.shut(fifth, CLUSTER_PORT)  # it enrols, but hears no leader
            fifth.launch()
            find = lambda: [each for each in stays.info()["nodes"] if each["endpoint"].startswith(fifth.address)]
            newcomer, = eventually(find, "the fifth is enrolled")
            wanted = [stays.identity(), fourth.identity(), newcomer["node_id"]]
            done = stays.ctl_run("cluster", "voters", "set", "--force", "--ids", ",".join(wanted))
            self.assertEqual(done.returncode, 0, done.stderr)
            status, body, _ = stays.api("POST", f"/api/v1/cluster/members/{goes.identity()}/remove", {})
            self.assertEqual(status, 409, body)
            self.assertIn("membership_change_in_progress", body["error"])
            leader.daemon.kill()
            rest = [stays, goes, fourth]
            successor = self.cluster.leader(among=rest)
            eventually(lambda: "cannot be reached" in (successor.info()["plan"] or ""), "the plan goes on, and waits")
            self.assertEqual(successor.info()["voter_count"], 4)
            self.cluster.heal(fifth)
            after = [stays, fourth, fifth]
            self.cluster.await_voters(3, among=after)
            eventually(lambda: not stays.info()["plan"], "the plan is done")
            self.assertEqual({each["node_id"] for each in stays.info()["nodes"]}, set(wanted))
            self.assertEqual(self.cluster.leader(among=after).api(
                "POST", "/api/v1/service-accounts", {"name": "after", "role": "readonly"})[0], 200)


class OneNode(unittest.TestCase):
    def test_an_appliance_is_alone_until_a_flag_makes_it_a_member(self):
        with Node("cn", 1) as node:
            del node.config["cluster"]
            node.start()
            listening = lambda: node.gate.run("ss", "-Hltn").stdout
            self.assertEqual(node.check("cluster"), (True, None))
            self.assertNotIn(":960", listening())
            self.assertEqual(node.ctl_run("cluster", "info").returncode, 8)
            self.assertEqual(node.stop(), 0)
            config = node.write_config()
            created = node.gate.run(BINARIES / "neuwerkctl", "cluster", "token", "create", "--kid", "k1", "--config", config)
            self.assertEqual(created.returncode, 0, created.stderr)
            node.daemon = Process(node.gate, [BINARIES / "neuwerkd", "--config", config, "--cluster-bind",
                                              "127.0.0.1:9600"], node.log_file)
            eventually(lambda: (info := node.info()) and info["is_leader"] and info, "it leads itself")
            self.assertIs(node.info()["ha"], False)
            node.apply(ALLOW_ALL)
            eventually(lambda: node.http("/ready")[0] == 200, "ready")
            self.assertIn("127.0.0.1:9600", listening())
            self.assertIn("127.0.0.1:9601", listening())


class Growth(ClusterTest):
    @classmethod
    def make(cls):
        return Cluster("co", 1)

    def test_1_a_second_voter_keeps_what_there_is_and_has_to_be_there(self):
        first, = self.nodes
        write = lambda name: first.api("POST", "/api/v1/service-accounts", {"name": name, "role": "readonly"})[0]
        self.assertEqual(write("alone"), 200)
        self.assertIs(first.info()["ha"], False)
        self.assertIn("one voter: not highly available", first.info()["warnings"])
        with self.cluster.stranger(2) as second:
            second.start()
            self.cluster.await_voters(2)
            self.assertEqual(self.accounts(second), {"alone"})
            eventually(lambda: first.info()["ha"] == "read-only-safe", "both are there")
            identity = second.identity()
            second.daemon.kill()
            eventually(lambda: write("lost") == 503, "refused")
            self.assertFalse(first.check("cluster")[0])
            done = first.ctl_run("cluster", "members", "remove", "--force", identity)
            self.assertIn("leader unknown", done.stderr, "no force replaces a majority")
            second.start()
            eventually(lambda: write("both") == 200, "written again")
            first.ctl("cluster", "members", "remove", "--force", identity)
            self.cluster.await_voters(1, among=[first])
        self.assertEqual(write("alone again"), 200)

    def test_2_policies_without_end_fit_on_the_disk_and_a_late_joiner_gets_an_image(self):
        first, = self.nodes
        with self.cluster.stranger(3) as second, self.cluster.stranger(4) as late:
            second.start()
            used, begin = 0, time.monotonic()
            for _ in range(POLICY_COUNT):
                noise = secrets.token_urlsafe(POLICY_BYTES * 3 // 4)  # nothing that zstd makes smaller
                status, body, _ = first.api("PUT", "/api/v1/policy", policy_of(
                    rule(noise, "allow", proto="icmp", icmp_types=[8], icmp_codes=[0])))
                self.assertEqual(status, 200, body)
                used = max(used, disk_use_of(first), disk_use_of(second))
            measured(f"{POLICY_COUNT} policies of {POLICY_BYTES >> 10} KiB in {time.monotonic() - begin:.0f} s: "
                     f"at most {used >> 20} MiB on a disk")
            self.assertLess(used, DISK_LIMIT_BYTES)
            measured(f"a late joiner was ready after {late.start():.1f} s")
            late.warm_up()
            self.assertEqual(late.ctl("policy", "status")["enforced_revision"], POLICY_COUNT)
            self.assertEqual(late.stop(), 0)
            with contextlib.closing(sqlite3.connect(state_of(late) / "store" / "raft.db")) as log:
                first_index, = log.execute("SELECT first_idx FROM meta").fetchone()
            self.assertGreater(first_index, POLICY_COUNT // 2, "it got an image, not the log from its beginning")


if __name__ == "__main__":
    main()
