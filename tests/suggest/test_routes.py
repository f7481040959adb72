"""Tests rule hit counts, proposals, diagnostics and traffic data on one appliance."""
import json
import os
import time
import unittest

from advisor import AUDITED, ENFORCED, api, rule_hits
from lab.appliance import eventually, main, measured, rule
from lab.dns_proxy import NEIGHBOUR, WEB, NamesTest, fresh_address, group, with_proxy
from lab.hosts import CLIENT, FAR, ask


class Routes(NamesTest):
    @classmethod
    def make(cls):
        return with_proxy("advisor")

    def api(self, *arguments, **more):
        return api(self.appliance, *arguments, **more)

    def test_hits_survive_a_new_order_a_rollback_and_a_restart(self):
        rules = [rule('"web"', "allow", dst_ports=[WEB]), rule("ads", "deny", hosts=[".ads.test"]), rule("idle", "allow", dst_ports=[9])]
        for ordered in (rules, rules[::-1]):
            self.enforce(group(*ordered))
            self.assert_open(FAR)
            self.resolve("x.ads.test")
        expected = {'"web"': 2, "ads": 2, "idle": 0}
        eventually(lambda: rule_hits(self.appliance) == expected, "the hits are counted")
        revision = self.api("policy/rules")["revision"]
        self.enforce()
        self.assertEqual(rule_hits(self.appliance), {})
        self.appliance.ctl("policy", "rollback", revision)
        self.appliance.stop()
        self.appliance.start()
        self.assertEqual(rule_hits(self.appliance), expected)
        self.assertEqual(self.metric("neuwerk_rule_hits_total", rule="ads"), 2)
        self.assertRegex(self.appliance.ctl_run("policy", "rule", "list", "--unused").stdout, r"SINCE\napps +idle +allow +0 +never +\S+Z\n$")
        self.appliance.stop()
        (self.appliance.directory / "state" / "rule-hits").write_text("damaged")
        self.appliance.start()
        self.assertEqual(rule_hits(self.appliance)["ads"], 0)
        self.assertIn("rule hit counts start at zero", self.appliance.log())

    def test_an_open_flow_has_names_and_keeps_its_rule_in_use(self):
        address = self.learn("long.allowed")
        with self.appliance.client.connect((address, WEB)) as connection:
            self.enforce(group(rule("later", "allow", hosts=["long.allowed"])))
            ask(connection, "hello")
            (flow,) = self.api(f"flows?address={address}")
            self.assertEqual((flow["hostname"], flow["group_name"], flow["rule_name"]), ("long.allowed", "apps", "later"))
            self.assertEqual(self.api("policy/rules?unused=true")["items"], [])
            self.assertEqual([each["hostname"] for each in self.api("policy/diff", ENFORCED)["ending_flows"]], ["long.allowed"])

    def test_a_denied_query_passes_with_the_proposed_rule(self):
        self.appliance.apply(ENFORCED)
        address = self.upstream.add("wanted.test")
        self.api("dns/queries")
        self.assertEqual(self.resolve("wanted.test").addresses, [])
        row = {"source": CLIENT, "destination": "Wanted.test.", "destination_port": WEB, "scope": "client"}
        proposal = self.api("policy/propose", row)
        self.assertLessEqual(set(ENFORCED.splitlines()), set(proposal["document"].splitlines()))
        self.appliance.apply(proposal["document"])
        self.resolve("wanted.test")
        self.assert_open(address)
        self.assertIn("already allows", self.api("policy/propose", row, status=409)["error"])
        self.assertEqual([each["line"] for each in self.api("policy/rules")["items"]], [proposal["rules"][0]["line"], 11])
        self.assertEqual([(each["response"], each["allowed"], each["addresses"]) for each in self.api("dns/queries?name=WANTED")["items"]],
                         [("NOERROR", True, [address]), ("NXDOMAIN", False, [])])

    def test_the_name_of_another_group_is_not_proposed(self):
        address = self.learn("theirs.allowed")
        self.enforce(group(rule("theirs", "allow", hosts=["theirs.allowed"])))
        row = {"source": NEIGHBOUR, "destination": address, "hostname": "theirs.allowed", "destination_port": WEB}
        self.appliance.apply(self.api("policy/propose", row)["document"])
        self.assert_open(address, source=NEIGHBOUR)

    def test_a_proposal_extends_a_policy_that_was_written_as_json(self):
        row = {"source": CLIENT, "destination": FAR, "protocol": "icmp"}
        for draft in (None, json.dumps({"source_groups": [group()]})):
            self.appliance.apply(self.api("policy/propose", {**row, "document": draft})["document"])
            self.assertTrue(self.appliance.explain(FAR, "icmp")["allowed"])

    def test_explain_names_the_block_and_no_rule_is_proposed(self):
        self.appliance.ctl("block", "100.99.0.0/24", "--for", "10m", "--reason", "incident")
        explained = self.appliance.ctl_run("explain", "--from", CLIENT, "--to", "100.99.0.7", "--proto", "tcp", "--dport", WEB).stdout
        self.assertRegex(explained, r"(?s)DENIED by the block of 100.99.0.0/24.*incident")
        self.assertIn("is blocked", self.api("policy/propose", {"source": CLIENT, "destination": "100.99.0.7"}, status=409)["error"])

    def test_denials_appear_in_the_history_and_the_ranking(self):
        address = fresh_address()
        self.assert_shut(address, source=NEIGHBOUR)
        eventually(lambda: {address, NEIGHBOUR} <= {each["name"] for each in self.api("traffic/denied")["items"]}, "both are ranked")
        eventually(lambda: any(step["denied"] and "denied_by_default" in step["verdicts"] for step in self.api("traffic/history")["items"]),
                   "a step has the denial", 60)

    def test_diagnostics_have_positions(self):
        for added, expected in {
            "": [],
            "      - {id: a, action: allow, match: {dst_ports: [70000]}}": [("error", 11, 52)],
            "      - {id: b, action: deny, match: {dst_ips: [192.0.2.1]}}": [("warning", 11, 9)],
            "      - {id: c, action: allow, match: {tls: {sni: [a.test]}}}": [("error", 11, 46)],
            "  - {id: pods, mode: enforce, sources: {kubernetes: [{integration: k, node_selector: {}}]}}": [("error", None, None)],
            "tests:\n  - {name: 'a: b', from: 10.0.0.2, to: 192.0.2.2, proto: icmp, expect: allow}": [("error", 12, 5)],
            "x-a: b: c": [("error", 11, 7)],
        }.items():
            found = self.api("policy/lint", ENFORCED + added)["diagnostics"]
            self.assertEqual([(each["severity"], each["line"], each["column"]) for each in found], expected, found)

    def test_bad_input_is_refused(self):
        for path in ("traffic/history?range=2d", "dns/queries?client=me", "policy/rules?offset=-1", "policy/suggestions?since=7d"):
            self.assertIn("expected", self.api(path, status=400)["error"])
        for option in ("--group", "--only"):
            self.assertEqual(self.appliance.ctl_run("policy", "suggest", option, "missing").returncode, 4)
        for wrong in ({"destination": "*.test"}, {"destination": ""}, {"destination": "2001:db8::1"}, {"destination_port": 65536},
                      {"scope": "all"}, {"document": "["}):
            self.api("policy/propose", {"source": CLIENT, "destination": FAR, **wrong}, status=400)

    def check_many_rules(self, count):
        self.appliance.apply(AUDITED + "".join(
            f"      - {{id: r{each}, action: allow, match: {{dst_ips: [11.{each >> 16}.{each >> 8 & 255}.{each & 255}]}}}}\n" for each in range(count)))
        for path, total in (("policy/rules", count + 1), (f"policy/rules?search=r{count - 1}", 1), ("policy/rules?sort=hits", count + 1)):
            began = time.monotonic()
            self.assertEqual(self.api(path)["total"], total)
            measured(f"{path} with {count} rules: {time.monotonic() - began:.2f} s")
        self.assertEqual(self.appliance.http("/metrics")[1].count("neuwerk_rule_hits_total{"), 500)
        began = time.monotonic()
        proposal = self.api("policy/propose", {"source": CLIENT, "destination": FAR})
        measured(f"a proposal with {count} rules: {time.monotonic() - began:.2f} s")
        self.appliance.apply(proposal["document"])
        self.assertEqual(self.appliance.explain(FAR, port=443)["rule"], proposal["rules"][0]["id"])

    def test_metrics_are_bounded(self):
        self.check_many_rules(600)

    @unittest.skipUnless(os.environ.get("NW_SOAK"), "second tier")
    def test_100_000_rules(self):
        self.check_many_rules(100_000)


if __name__ == "__main__":
    main()
