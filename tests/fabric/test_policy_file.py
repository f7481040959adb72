"""Tests that a reload applies an edited policy.file, and that an unchanged one leaves an emergency edit in place."""
import json
import os
import signal
import unittest
from typing import Any

from lab.appliance import eventually, main
from lab.cluster import Cluster, Node
from lab.fabric_daemons import PATIENCE_S, fabric
from lab.leaderless import KnotTest, allowing, await_equal, change, ports_of, read


def write_file(node: Node, port: int) -> str:
    (path := node.directory / "policy.json").write_text(json.dumps(allowing(port)))
    node.config.setdefault("policy", {})["file"] = str(path)
    return str(path)


def await_port(nodes: list[Any], port: int) -> None:
    eventually(lambda: all(read(node, "/policy") and ports_of(node) == [port] for node in nodes), f"port {port}", PATIENCE_S)


def reload(node: Node) -> str:
    """Returns the warning of the answer."""
    status, body, headers = node.api("POST", "/reload")
    assert status == 200, body
    return str(headers.get("X-Neuwerk-Warning", ""))


class ReloadTest(unittest.TestCase):
    def check_members(self, nodes: list[Any]) -> None:
        """All members get the new file, but only the first one is reloaded before the edit."""
        for node in nodes:
            write_file(node, 81)
        reload(nodes[0])
        await_port(nodes, 81)
        change(nodes[0], "PUT", "/policy", allowing(22))
        await_port(nodes, 22)
        for node in nodes * 2:
            self.assertIn("it is unchanged, so revision", reload(node))
            self.assertEqual(ports_of(node), [22])
        write_file(nodes[-1], 82)
        self.assertNotIn("unchanged", reload(nodes[-1]))
        await_port(nodes, 82)
        self.assertIn("it is unchanged", reload(nodes[0]))
        self.assertEqual(ports_of(nodes[0]), [82], "an outdated file undoes nothing")


class WithoutPorts(ReloadTest, KnotTest):
    def test_one_node_keeps_an_edit_and_says_how_to_return_to_the_file(self) -> None:
        node, = self.prepare({"clusters": [fabric([])]})
        path = write_file(node, 80)
        change(node.up(), "PUT", "/policy", allowing(22))
        os.kill(node.daemon.pid, signal.SIGHUP)
        eventually(lambda: "reloaded the policy section" in node.log(), "the reload")
        self.assertEqual(ports_of(node), [22])
        write_file(node, 80)
        for said in (node.log(), reload(node), node.ctl_run("status").stdout):
            self.assertIn(f"stays; to return to the file, run `neuwerkctl policy apply {path}`", said)
        node.ctl("policy", "apply", path)
        eventually(lambda: node.check("policy_file") is None, "the warning ends")

        write_file(node, 81)
        node.ctl("policy", "apply", path)
        change(node, "PUT", "/policy", allowing(22))
        self.assertIn("it is unchanged", reload(node))
        write_file(node, 80)
        self.assertNotIn("unchanged", reload(node))
        self.assertEqual((ports_of(node), node.check("policy_file")), ([80], None))

    def test_leaderless_members_keep_an_edit(self) -> None:
        nodes = self.knots(2)
        for node in nodes:
            write_file(node, 80)
            node.up()
        await_equal(nodes)
        self.check_members(nodes)


class Raft(ReloadTest):
    def test_members_keep_an_edit(self) -> None:
        cluster = self.enterContext(Cluster("reload", 3))
        nodes = [cluster.leader(), *cluster.followers()]
        for node in nodes:
            write_file(node, 80)
            node.write_config()
            reload(node)
            await_port(nodes, 80)
        self.check_members(nodes)


if __name__ == "__main__":
    main()
