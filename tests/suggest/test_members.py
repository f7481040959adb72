"""Tests that hit counts, traffic data and suggestions cover all members of a cluster."""
from advisor import AUDITED, api, rule_hits
from lab.appliance import eventually, main
from lab.cluster import Cluster, ClusterTest
from lab.dns_proxy import SHUT_S, reaches
from lab.hosts import FAR, TcpServer, answer_lines
from lab.leaderless import PORT, Knots

POLICY = AUDITED + """      - {id: web, action: allow, match: {dst_ports: [80]}}
      - {id: mail, mode: enforce, action: deny, match: {dst_ports: [25]}}
"""
TIMEOUT_S = 90


class Raft(ClusterTest):
    @classmethod
    def make(cls):
        return Cluster("hits")

    def test_one_member_reports_the_traffic_of_the_others(self):
        *busy, idle = self.nodes
        eventually(lambda: idle.ctl_run("policy", "apply", "-", input=POLICY).returncode == 0, "the policy is written", TIMEOUT_S)
        eventually(lambda: all(node.http("/ready/dataplane")[0] == 200 and node.explain(FAR, port=80)["rule"] == "web" for node in self.nodes),
                   "all enforce it", TIMEOUT_S)
        for node in busy:
            for port in (80, 8000 + node.number):
                self.addCleanup(TcpServer(node.internet, port, answer_lines).close)
                self.assertTrue(reaches(node.client, FAR, port, patience_s=TIMEOUT_S))
            self.assertFalse(reaches(node.client, FAR, 25, patience_s=SHUT_S))

        def suggested():
            answer = api(idle, "policy/suggestions")
            return [each["id"] for each in answer["rules"]], [each["rule"] for each in answer["unused"]], answer["partial"]
        eventually(lambda: rule_hits(idle)["web"] == 2, "the hits add up", TIMEOUT_S)
        eventually(lambda: suggested() == ([f"{FAR}-tcp-8001-8002"], ["old"], False), "one rule covers both", TIMEOUT_S)
        eventually(lambda: sum(step["new_flows"] for step in api(idle, "traffic/history")["items"]) == 4, "the history adds up", TIMEOUT_S)
        eventually(lambda: any(each["count"] >= 2 for each in api(idle, "traffic/denied")["items"]), "the denials add up", TIMEOUT_S)
        self.assertEqual(api(idle, "traffic/denied?consistency=local")["items"], [])

        def denials(node, query=""):
            answer = api(node, f"audit/findings?dst_port=25{query}")
            return [len(each["node_ids"]) for each in answer["items"]], answer["nodes_responded"], answer["partial"]
        eventually(lambda: all(denials(node) == ([2], 3, False) for node in self.nodes), "all list the same findings", TIMEOUT_S)
        self.assertEqual(denials(idle, "&consistency=local"), ([], 1, False))
        for path in ("threats/findings", "policy/telemetry"):
            eventually(lambda path=path: api(idle, path)["nodes_responded"] == 3, f"{path} covers all", TIMEOUT_S)
        busy[0].stop()
        eventually(lambda: suggested() == ([f"{FAR}-tcp-8002"], [], True), "no rule is called unused", TIMEOUT_S)
        idle.stop()
        idle.start()
        eventually(lambda: denials(idle) == ([1], 2, True), "the member is still missed after a restart", TIMEOUT_S)


class Leaderless(Raft):
    @classmethod
    def make(cls):
        return Knots("lhits", f"{{}}:{PORT}")


if __name__ == "__main__":
    main()
