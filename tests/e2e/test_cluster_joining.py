"""Tests how previously used or misconfigured appliances join a cluster."""
import os

from lab.appliance import ALLOW_ALL, BINARIES, eventually, main, measured
from lab.cluster import Cluster, ClusterTest, Node
from lab.hosts import FAR

CONFIGURATION = 78


class Joining(ClusterTest):
    @classmethod
    def make(cls) -> Cluster:
        return Cluster("jo", 1)

    def setUp(self) -> None:
        self.seed = self.nodes[0]

    def ends_with(self, node: Node, code: int) -> str:
        """Starts the node, waits for it to exit, and returns its last log line."""
        seen = len(node.log())
        node.launch()
        eventually(lambda: not node.is_running(), "it ends by itself", 40)
        last = node.log()[seen:].strip().splitlines()[-1]
        self.assertEqual(node.stop(), code, last)
        return last

    def choose(self, node: Node, choice: str) -> None:
        done = node.gate.run(BINARIES / "neuwerkd", "--config", node.write_config(), "node", "take-over", choice)
        self.assertEqual(done.returncode, 0, done.stderr)

    def in_seeds_cluster(self, node: Node) -> bool:
        info = node.info()
        return bool(info) and info["cluster_id"] == self.seed.info()["cluster_id"]

    def leave(self, node: Node) -> None:
        """The seed goes on alone."""
        self.seed.ctl("cluster", "members", "remove", "--force", node.identity())
        self.cluster.await_voters(1, among=[self.seed])
        node.stop()

    def renamed_files(self, node: Node) -> list[str]:
        return [name for name in os.listdir(node.config["paths"]["state"]) if ".before-join-" in name]

    def test_one_that_was_in_use_is_asked_first_and_goes_on_until_it_is_let_in(self) -> None:
        with self.cluster.stranger(7) as node:
            member = node.config.pop("cluster")
            node.start()
            node.apply(ALLOW_ALL)
            node.warm_up()
            node.stop()
            node.config["cluster"] = member
            last = self.ends_with(node, CONFIGURATION)
            for words in ("a policy of revision 1", "take-over cluster", "take-over mine"):
                self.assertIn(words, last)
            self.assertEqual(node.client.run("ping", "-c", "1", "-W", "1", FAR).returncode, 0, "its packets go on")

            self.choose(node, "cluster")
            member["join_seed"] = f"{self.seed.address}:9600"
            self.assertIn(f"the join listener is {self.seed.address}:9601", self.ends_with(node, CONFIGURATION))
            self.assertEqual(self.renamed_files(node), [])

            member["join_seed"] = f"{self.seed.address}:9601"
            member["advertise"] = f"{self.seed.address[:-2]}99:9600"
            node.launch()
            eventually(lambda: (check := node.check("start")) and "does not reach this one at" in check[1],
                       "it is told that nobody reaches it", 20)
            node.stop()
            del member["advertise"]
            took = node.start()
            measured(f"a member {took:.2f} s after its address was corrected")
            self.assertTrue(self.in_seeds_cluster(node))
            self.assertTrue(any(name.startswith("store.") for name in self.renamed_files(node)))
            self.assertRegex(node.log(), "info: http tls: .*ca.crt: replaced")
            self.assertNotIn("warning: http tls", node.log())
            self.leave(node)

    def test_a_seed_that_was_added_later_is_noticed(self) -> None:
        with self.cluster.stranger(8) as node:
            seed = node.config["cluster"].pop("join_seed")
            node.start()
            node.stop()
            node.config["cluster"]["join_seed"] = seed
            node.start()
            self.assertTrue(self.in_seeds_cluster(node), "nobody had made anything there")
            self.leave(node)
            node.reset_identity()

            del node.config["cluster"]["join_seed"]
            node.start()
            status, body, _ = node.api("POST", "/api/v1/service-accounts", {"name": "mine", "role": "readonly"})
            self.assertEqual(status, 200, body)
            node.stop()
            node.config["cluster"]["join_seed"] = seed
            node.launch()
            eventually(lambda: (check := node.check("cluster")) and not check[0] and "two clusters" in check[1],
                       "/ready says that there are two clusters")
            self.assertIn("1 account", node.check("cluster")[1])
            self.assertTrue(any("two clusters" in warning for warning in node.info()["warnings"]))
            self.choose(node, "cluster")
            eventually(lambda: self.in_seeds_cluster(node), "it joins without a restart by hand")
            self.leave(node)


if __name__ == "__main__":
    main()
