"""Injects a fault into one machine of a cluster and then fails another, while writes continue. No acknowledged write may be lost, and
the failure tolerance in `cluster info` must be true. The 200 random rounds need NW_SOAK. NW_SEED repeats a run, and NW_ROUNDS sets
its length."""
import os
import random
import shutil
import signal
import time
import unittest
from pathlib import Path

from lab.appliance import eventually, main, measured
from lab.cluster import Cluster, ClusterTest, Node, Writer

ROUNDS = int(os.environ.get("NW_ROUNDS", "200" if os.environ.get("NW_SOAK") else "0"))
SEED = int(os.environ.get("NW_SEED", "15"))
WRITE_TIMEOUT_S = 5.0
RECOVERY_TIMEOUT_S = 60
SILENCE_S = 3.0


def modest(node: Node) -> None:
    node.config["integration"] = {"membership": {"desired_voters": 3}}


@unittest.skipUnless(ROUNDS, "takes ten minutes or more: scripts/test soak-cluster")
class Nights(ClusterTest):
    @classmethod
    def make(cls) -> Cluster:
        return Cluster(f"ni{SEED % 100}", prepare=modest)

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.random = random.Random(SEED)
        cls.snapshots: dict[Node, Path] = {}
        for node in cls.nodes:
            cls.take_snapshot(node)

    # Disks

    @staticmethod
    def state_of(node: Node) -> Path:
        return Path(node.config["paths"]["state"])

    @classmethod
    def take_snapshot(cls, node: Node) -> None:
        """Stops the machine briefly and copies its disk."""
        node.stop()
        copy = node.directory / "snapshot"
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(cls.state_of(node), copy)
        cls.snapshots[node] = copy
        node.launch()

    def replace_disk(self, node: Node, content: Path | None, has_rebooted: bool) -> None:
        """If `content` is None, the new disk holds only the token that a joining node gets."""
        state = self.state_of(node)
        if content:
            shutil.rmtree(state)
            shutil.copytree(content, state)
        else:
            node.wipe_disk()
        if has_rebooted:  # a reboot loses the id of the latest start
            (Path(node.config["paths"]["run"]) / "life").unlink(missing_ok=True)

    # Faults. The machine recovers from each, at once or later.

    def roll_back(self, node: Node) -> None:
        if node not in self.snapshots:
            self.take_snapshot(node)
            eventually(self.is_whole, f"node {node.number} is back with its snapshot taken", RECOVERY_TIMEOUT_S)
            time.sleep(self.random.random())
        node.daemon.kill()
        self.replace_disk(node, self.snapshots[node], self.random.random() < 0.5)
        node.launch()

    def wipe(self, node: Node) -> None:
        node.daemon.kill()
        self.snapshots.pop(node, None)  # the old identity is evicted, and only an operator can bring it back
        self.replace_disk(node, None, True)
        node.config["cluster"]["join_seed"] = [f"{other.address}:9601" for other in self.nodes if other is not node]
        node.launch()

    def kill(self, node: Node) -> None:
        node.daemon.kill()
        node.launch()

    def silence(self, node: Node) -> None:
        self.cluster.cut(node)
        time.sleep(self.random.random() * SILENCE_S)
        self.cluster.heal(node)

    def freeze(self, node: Node) -> None:
        os.kill(node.daemon.pid, signal.SIGSTOP)
        time.sleep(self.random.random() * SILENCE_S)
        os.kill(node.daemon.pid, signal.SIGCONT)

    # A round

    def tolerance(self, nodes: list[Node]) -> int:
        """Returns the failure tolerance that the leader reports, or 0 without a leader."""
        infos = [info for node in nodes if node.is_running() and (info := node.info())]
        return next((int(info["losses_survived"]) for info in infos if info["is_leader"]), 0)

    def is_whole(self) -> bool:
        return self.tolerance(self.nodes) >= 1 and all(
            (info := node.info()) and info["voter_count"] == 3 and info["voters_connected"] == 3 for node in self.nodes)

    def play(self, number: int, name: str) -> None:
        eventually(self.is_whole, f"round {number}: three voters, and one may be lost", RECOVERY_TIMEOUT_S)
        writer = Writer(self.nodes, 0.1)
        victim = self.random.choice(self.nodes)
        self.random.choice([lambda: None, lambda: self.take_snapshot(self.random.choice(self.nodes))])()
        time.sleep(self.random.random())
        getattr(self, name)(victim)
        if self.random.random() < 0.5:
            time.sleep(self.random.random() * 2)
        else:
            eventually(self.is_whole, f"round {number}: whole again after {name} of node {victim.number}", RECOVERY_TIMEOUT_S)
        lost = self.random.choice([node for node in self.nodes if node is not victim])
        rest = [node for node in self.nodes if node is not lost]
        tolerance = self.tolerance(self.nodes)
        lost.daemon.kill()
        self.check_tolerance(number, name, writer, rest, tolerance)
        lost.launch()
        writer.end()
        eventually(self.is_whole, f"round {number}: whole again after {name} and a loss", RECOVERY_TIMEOUT_S)
        self.await_writes_of(writer)
        self.acknowledged += len(writer.acknowledged)
        for account in self.cluster.leader().api("GET", "/api/v1/service-accounts")[1]:
            self.nodes[0].api("DELETE", f"/api/v1/service-accounts/{account['id']}")

    def check_tolerance(self, number: int, name: str, writer: Writer, rest: list[Node], tolerance: int) -> None:
        """If the cluster claimed to tolerate one more failure, a node must acknowledge a write soon."""
        if tolerance < 1:
            return
        self.promised += 1
        since, before = time.monotonic(), len(writer.acknowledged)
        while len(writer.acknowledged) < before + 3 and time.monotonic() < since + WRITE_TIMEOUT_S:
            time.sleep(0.01)
        if len(writer.acknowledged) < before + 3:
            self.faults.append(f"round {number}, {name}: one more loss was to be survived, but nothing is written: "
                               f"{[node.info() and node.info()['warnings'] for node in rest]} {writer.refusals[-3:]}")

    def test_no_acknowledged_write_is_lost_and_info_is_accurate(self) -> None:
        self.acknowledged, self.promised, self.faults = 0, 0, []
        names = ["roll_back", "wipe", "kill", "silence", "freeze"]
        begin = time.monotonic()
        rounds = [self.random.choice(names) for _ in range(ROUNDS)]
        for number, name in enumerate(rounds):
            self.play(number, name)
            if number % 10 == 9:
                measured(f"{number + 1} rounds, {time.monotonic() - begin:.0f} s, {self.acknowledged} writes")
        measured(f"seed {SEED}: {len(rounds)} rounds, {self.acknowledged} acknowledged writes, none lost; {self.promised} times one "
                 f"more loss was to be survived, and was {self.promised - len(self.faults)} times")
        self.assertFalse(self.faults)


if __name__ == "__main__":
    main()
