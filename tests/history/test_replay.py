"""Compares what `policy diff` says about a draft with what the draft then does to real connections."""
import contextlib
import json

from lab.appliance import LiveTest, UnixConnection, eventually, main
from lab.hosts import CLIENT
from lab.office import POLICY, VISITS, office, passes

BLOCK = "    rules:\n      - {id: block, action: deny, match: {dst_sets: [unwanted]}}\n"
DRAFT = POLICY.read_text().replace("    rules:\n", BLOCK, 1).replace("'*.packages.example.org'", "'*.packages.example.org', registry.example.com") + \
    "sets: [{id: unwanted, feeds: [unwanted]}]\n"


class Replay(LiveTest):
    @classmethod
    def make(cls):
        return office("replay")

    def test_the_list_has_exactly_the_visits_that_change(self):
        node = self.appliance
        node.ctl_run("feed", "add", "unwanted", "--file", "-", input="pip.packages.example.org\nunused.example.org\n", check=True)
        before = {visit: passes(node, visit, 0.5) for visit in VISITS}
        eventually(lambda: node.ctl("history", "--name", "pip.packages.example.org", "--kind", "connection"), "the history has the connection")
        report, said = node.ctl("policy", "diff", "-", input=DRAFT), node.ctl_run("policy", "diff", "-", input=DRAFT).stdout
        sentences = [change["sentence"] for change in report["access"]["changes"]]
        self.assertEqual(sentences, [
            "Clients of group ci-runners at 10.0.0.0/25 lose access to pip.packages.example.org from feed unwanted on TCP port 443.",
            "Clients of group ci-runners at 10.0.0.0/25 gain access to registry.example.com on TCP port 443.",
            "Clients of group ci-runners at 10.0.0.0/25 lose access to pip.packages.example.org from feed unwanted on TCP port 80, "
            "if the name resolves to 203.0.113.80.",
            "Clients of group ci-runners at 10.0.0.0/25 gain access to registry.example.com on TCP port 80, if the name resolves to 203.0.113.80."])
        for line in sentences + report["replay"]["sentences"] + report["replay"]["gaps"]:
            self.assertIn(line, said)
        self.assertRegex(said, r"In the last 7 days, 1 client made \d+ connections? and \d+ DNS quer\w+ that this would deny")
        self.assertRegex(said, r"deny +10.0.0.12 +pip.packages.example.org +tcp/443 .* ci-runners/block")
        self.assertIn("The history of this node starts at", said)
        self.assertNotIn("replay", node.ctl("policy", "diff", "--no-replay", "-", input=DRAFT))
        self.assertRegex(node.ctl("policy", "diff", "--since", "1h", "-", input=DRAFT)["replay"]["sentences"][0], "^Since 2")

        node.apply(DRAFT)
        changed = {("deny" if passed else "allow", visit.client, visit.destination) for visit, passed in before.items() if passes(node, visit, 0.5) != passed}
        self.assertEqual(len(changed), 2)
        self.assertEqual({(item["effect"], item["client"], item["destination"]) for item in report["replay"]["items"]}, changed)

    def test_a_bad_request_is_refused(self):
        empty = json.dumps({"default_policy": "deny", "source_groups": []})
        for query, body, status in [("", "", 400), ("", '{"source_groups": 7}', 400), ("?since=soon", empty, 400), ("?since=99999999999", empty, 400),
                                    ("", '{"source_groups": [], "inbuond": []}', 400),
                                    ("?revision=999", empty, 404), ("?resume=1-2", "", 404), ("", empty, 200)]:
            with contextlib.closing(UnixConnection(self.appliance.socket, 30)) as connection:
                connection.request("POST", f"/api/v1/policy/replay{query}", body, {"Content-Type": "application/json"})
                self.assertEqual(connection.getresponse().status, status, (query, body))

    def test_a_history_that_is_off_is_named(self):
        node = self.appliance
        for is_enabled in (False, True):
            node.stop()
            node.config["history"] = {"enabled": is_enabled}
            node.start()
            said = node.ctl_run("policy", "diff", "-", input=f"default_policy: allow\nsource_groups: [{{id: a, mode: enforce, sources: {{ips: [{CLIENT}]}}}}]", check=True).stdout
            self.assertEqual("history.enabled is off" in said, not is_enabled, said)


if __name__ == "__main__":
    main()
