"""Tests which node replaces a lost voter, and what each node reports about it."""
import shutil
import time
from pathlib import Path

from lab.appliance import ALLOW_ALL, eventually, main, measured
from lab.cluster import Cluster, ClusterTest, Node


def state_of(node: Node) -> Path:
    return Path(node.config["paths"]["state"])


class Ghosts(ClusterTest):
    @classmethod
    def make(cls) -> Cluster:
        def prepare(node: Node) -> None:
            node.config["integration"] = {"membership": {"desired_voters": 3}}
        return Cluster("gh", prepare=prepare)

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.cluster.leader().apply(ALLOW_ALL)

    def await_survival(self, losses: int, among: list[Node], words: str = "") -> None:
        """Waits until all nodes of `among` report this failure tolerance consistently."""
        for node in among:
            def says(node: Node = node) -> bool:
                info, check = node.info(), node.check("cluster")
                warned = [each for each in info["warnings"] if each.startswith("one more loss stops writes: ")] if info else []
                return bool(info and info["losses_survived"] == losses and (info["ha"] is True) == (losses > 0)
                            and check == (True, warned[0] if warned else None) and words in "".join(warned)
                            and f"\ncluster_losses_survived {losses}\n" in node.http("/metrics")[1])
            eventually(says, f"node {node.number} says that {losses} more may be lost: {words}")
            node.await_ready()

    def voters(self, node: Node) -> set[str]:
        return {each["uuid"] for each in node.info()["nodes"] if each["is_voter"]}

    def test_1_a_leader_that_lost_its_disk_comes_back_and_votes_in_its_own_place(self) -> None:
        self.await_survival(1, self.nodes)
        wiped = self.cluster.leader()
        others = [node for node in self.nodes if node is not wiped]
        former = wiped.identity("uuid")
        wiped.daemon.kill()
        self.await_survival(0, others, f"node {former} ({wiped.address}:9600) votes and is gone")
        with self.cluster.stranger(4) as ghost:
            shutil.copytree(state_of(wiped), state_of(ghost), dirs_exist_ok=True)
            wiped.wipe_disk()
            wiped.config["cluster"]["join_seed"] = f"{others[0].address}:9601"
            wiped.start()
            begin = time.monotonic()
            joiner = wiped.identity("uuid")
            self.assertNotEqual(joiner, former)
            eventually(lambda: self.voters(others[0]) == {joiner, *(node.identity("uuid") for node in others)}, "it votes")
            measured(f"votes {time.monotonic() - begin:.1f} s after it was ready")
            eventually(lambda: former in others[0].info()["removed"], "its former self is removed")
            self.await_survival(1, self.nodes[:3])
            self.cluster.leader(among=self.nodes[:3]).daemon.kill()  # the next test goes on from there
            status, body, _ = eventually(lambda: (reply := wiped.api("POST", "/api/v1/service-accounts", {
                "name": "after", "role": "readonly"}))[0] == 200 and reply, "writes go on without another one")
            self.assertEqual(status, 200, body)

            ghost.launch()  # with the old disk and a new address
            detail = eventually(lambda: (check := ghost.check("cluster")) and "refuse" in (check[1] or "") and check[1],
                                "it is told", 40)
            self.assertIn("the other members refuse this node", detail)
            self.assertIn("`neuwerkctl node reset-identity`", detail)
            self.assertEqual(len(self.voters(wiped)), 3)

    def test_2_a_wiped_machine_with_another_address_is_a_standby_and_all_report_the_missing_voter(self) -> None:
        lost = next((node for node in self.nodes if not node.is_running()), self.nodes[2])
        others = [node for node in self.nodes if node is not lost]
        former = next(each["uuid"] for each in others[0].info()["nodes"] if each["endpoint"].startswith(lost.address))
        lost.daemon.kill()
        with self.cluster.stranger(5, seed=others[0]) as standby:
            standby.start()
            joiner = standby.identity("uuid")
            eventually(lambda: any(each["uuid"] == joiner and each["status"] == "active" for each in others[0].info()["nodes"]),
                       "it stands by")
            self.assertNotIn(joiner, self.voters(others[0]))
            self.await_survival(0, [*others, standby], f"node {former} ({lost.address}:9600) votes and is gone")
            others[0].ctl("cluster", "members", "remove", former)
            self.await_survival(1, [*others, standby])
            self.assertIn(joiner, self.voters(standby))


if __name__ == "__main__":
    main()
