"""One rule of a large policy changes, on three appliances with real packets."""
import json
import socket
from typing import Any

from lab.appliance import eventually, main, policy_of, rule
from lab.cluster import Cluster, ClusterTest, Node
from lab.hosts import FAR, UdpServer, ask_udp

PORT, RULE_ID = 7400, "echo/ü & co?"
ALLOWING = f"action: allow\nmatch: {{proto: udp, dst_ips: [{FAR}], dst_ports: [{PORT}]}}\n"
LARGE = policy_of(*(rule(f"r{number}", "allow", proto="tcp", dst_ports=[1 + number], dst_ips=[f"203.0.{number // 100}.{number % 100 * 2}"])
                    for number in range(2000)), rule("rest", "deny"))


class RuleEdits(ClusterTest):
    cluster: Cluster

    @classmethod
    def make(cls) -> Cluster:
        return Cluster("edits")

    def setUp(self) -> None:
        self.nodes: list[Node] = [*self.cluster.followers(), self.cluster.leader()]
        self.nodes[0].apply(LARGE)

    def edit(self, verb: str, *words: str, text: str | None = None) -> Any:
        """Writes through a follower, and returns when every member enforces the change."""
        outcome = self.nodes[0].ctl("policy", "rule", verb, "clients", RULE_ID, *words, input=text)
        self.assertEqual(outcome["not_enforced_by"], [])
        return outcome

    def deciders(self) -> set[str]:
        return {node.explain(FAR, "udp", PORT)["rule"] for node in self.nodes}

    def test_packets_follow_each_edit_on_every_member(self) -> None:
        quick_before = [node.log().count("one rule changed") for node in self.nodes]
        self.assertIn("no packet reaches", self.edit("set", "-", text=ALLOWING)["warnings"][0])
        self.assertEqual(self.deciders(), {"rest"})
        self.edit("set", "--before", "r7", "-", text=ALLOWING)
        self.assertEqual(self.deciders(), {RULE_ID})
        clients = []
        for node in self.nodes:
            self.addCleanup(UdpServer(node.internet, PORT).close)
            clients.append(self.enterContext(node.client.socket(socket.SOCK_DGRAM)))
            ask_udp(clients[-1], (FAR, PORT), "hello")
        shown = self.nodes[0].ctl_run("policy", "rule", "get", "clients", RULE_ID).stdout
        self.assertTrue(self.edit("set", "-", text=shown)["unchanged"])
        self.edit("delete")
        for node, client, before in zip(self.nodes, clients, quick_before, strict=True):
            denied = node.count("denied_by_rule")
            client.sendto(b"again", (FAR, PORT))
            eventually(lambda node=node, denied=denied: node.count("denied_by_rule") > denied, "the flow is denied")
            self.assertEqual(node.log().count("one rule changed") - before, 3)

    def test_a_member_that_was_killed_has_every_edit(self) -> None:
        self.edit("set", "--before", "rest", "-", text=ALLOWING)
        away = self.nodes[1]
        away.daemon.kill()
        self.assertEqual(self.nodes[0].api("DELETE", "/api/v1/policy/groups/clients/rules/r0")[0], 204)
        away.start()
        document = self.nodes[0].ctl("policy", "get")
        self.assertEqual([each["id"] for each in document["source_groups"][0]["rules"][::1999]], ["r1", RULE_ID])
        eventually(lambda: json.loads((away.directory / "state/policy.json").read_text()) == {"language": 2, **document}, "its copy follows")
        self.assertEqual(self.deciders(), {RULE_ID})

    def test_mistakes_are_named(self) -> None:
        for words, text, expected in (
                (["get", "client", "r1"], None, "no group 'client'"),
                (["delete", "clients", "r"], None, "has no rule 'r'"),
                (["set", "clients", "r1", "-"], "action: deny\nmatch: {dst_port: [1]}", "dst_ports"),
                (["set", "--if-revision", "999", "clients", "r1", "-"], ALLOWING, "expected revision 999, but the current revision is")):
            done = self.nodes[0].ctl_run("policy", "rule", *words, input=text)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(expected, done.stderr)


if __name__ == "__main__":
    main()
