"""neuwerkctl applies, explains, lists and compares port forwards, rejects, tunnels and internal rules."""
import json
from typing import Any

from lab.appliance import Appliance, LiveTest, main, policy_of, rule
from lab.hosts import APPLIANCE, CLIENT, FAR


def forwarding(target: str, action: str = "reject") -> dict[str, Any]:
    rules = (rule("mail", action, proto="tcp", dst_ports=[25]), rule("vpn", "allow", proto="esp"),
             rule("print", "allow", internal=True, proto="tcp", dst_ports=[631]))
    return {**policy_of(*rules, default="allow"),
            "inbound": [{"id": "web", "from": [FAR, "10.0.0.9"], "proto": "tcp", "ports": [443], "forward_to": target}]}


class GatewayPolicy(LiveTest):
    @classmethod
    def make(cls) -> Appliance:
        return Appliance("gwpolicy")

    def setUp(self) -> None:
        self.appliance.apply(forwarding(f"{CLIENT}:8443"))

    def explained(self, source: str, destination: str, port: int) -> str:
        return self.appliance.ctl_run("explain", "--from", source, "--to", destination, "--proto", "tcp", "--dport", port).stdout

    def test_explain_follows_a_forward_from_outside_and_inside(self) -> None:
        for source in (FAR, "10.0.0.9"):
            said = self.explained(source, APPLIANCE, 443)
            self.assertIn("ALLOWED by rule 'web' of group 'inbound'", said)
            self.assertIn(f"forward to  {CLIENT}:8443", said)
        self.assertNotIn("SNAT", self.explained(FAR, APPLIANCE, 443))
        for question in (("198.51.100.11", APPLIANCE, 443), (FAR, APPLIANCE, 444), (FAR, CLIENT, 443)):
            self.assertIn("DENIED", self.explained(*question))
        self.assertIn("DENIED because no inbound rule or host service allows it", self.explained(FAR, APPLIANCE, 444))
        self.assertIn("DENIED because no inbound rule allows it", self.explained(FAR, CLIENT, 443))

    def test_explain_names_a_reject(self) -> None:
        self.assertIn("REJECTED by rule 'mail'", self.explained(CLIENT, FAR, 25))
        self.appliance.apply(policy_of(default="reject"))
        self.assertIn("default_policy is reject", self.explained(CLIENT, FAR, 25))

    def test_a_forward_to_the_node_or_a_broadcast_address_causes_a_warning(self) -> None:
        for target, warning in (("10.0.0.1", "an address of this node"), ("10.0.0.255", "the broadcast address of 10.0.0.0/24")):
            self.assertIn(warning, self.appliance.ctl_run("policy", "apply", "-", input=json.dumps(forwarding(target))).stdout)

    def test_explain_allows_only_named_tunnels_and_internal_traffic(self) -> None:
        self.assertEqual(self.appliance.explain(FAR, "esp")["rule"], "vpn")
        self.assertEqual(self.appliance.explain(FAR, "gre")["verdict"], "dropped_protocol")
        inside = self.appliance.explain(CLIENT, "tcp", 631, "10.0.0.9")
        self.assertEqual((inside["allowed"], inside["rule"], inside["external_address"]), (True, "print", ""))
        self.assertEqual(self.appliance.explain(CLIENT, "tcp", 22, "10.0.0.9")["verdict"], "dropped_east_west")

    def test_diff_shows_another_target_and_a_reject_that_becomes_a_deny(self) -> None:
        said = self.appliance.ctl_run("policy", "diff", "-", input=json.dumps(forwarding("10.0.0.3", "deny"))).stdout
        self.assertIn("rule changed: inbound/web", said)
        self.assertIn("-> (external address):443: ", said)
        self.assertIn(f"forwarded to {CLIENT}:8443 by inbound/web => forwarded to 10.0.0.3:443", said)
        self.assertIn("rejected by clients/mail => denied_by_rule by clients/mail", said)

    def test_diff_shows_the_address_of_a_forward_that_names_one(self) -> None:
        policy = forwarding(f"{CLIENT}:8443")
        policy["inbound"].append({**policy["inbound"][0], "id": "named", "ports": [444], "to": [APPLIANCE]})
        self.assertIn(f"-> {APPLIANCE}:444: closed", self.appliance.ctl_run("policy", "diff", "-", input=json.dumps(policy)).stdout)

    def test_the_rule_list_has_the_forward_after_another_rule_is_edited(self) -> None:
        self.appliance.ctl("policy", "rule", "delete", "clients", "vpn")
        self.assertRegex(self.appliance.ctl_run("policy", "rule", "list").stdout, r"inbound\W+web")


if __name__ == "__main__":
    main()
