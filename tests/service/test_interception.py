"""Connections reach the proxy through real XDP, in both forms and families and with each kind of SNAT."""
import json
import subprocess

from lab.appliance import eventually, main, rule
from lab.hosts import CLIENT, FAR
from lab.origins import CHUNK
from lab.service import NAME, ServiceTest, intercept, request
from lab.service_cases.interception import DOCS, Refusals, Steering, SteeringWithFixedSnat


class OneArm(SteeringWithFixedSnat, ServiceTest):
    name, form = "steer-one", "one-arm"


class Routed(Steering, ServiceTest):
    name = "steer-routed"
    dataplane = {"snat": "none"}


class TwoArms(Steering, Refusals, ServiceTest):
    name = "steer-two"

    def test_a_denial_becomes_an_event_and_a_finding_and_an_allow_a_rule_hit(self):
        self.enforce(intercept("no-posts", "deny", request={"methods": ["POST"]}), {**DOCS, "id": "counted"})
        output = self.folder / "events"
        with output.open("w") as stream:
            reader = self.enterContext(subprocess.Popen(self.appliance.ctl_words("events"), stdout=stream))
        self.addCleanup(reader.kill)

        def denied_line():
            self.assert_reset("/docs/a?token=private", method="POST")
            return next((line for line in output.read_text().splitlines() if "tls_denied" in line), None)
        self.assertRegex(eventually(denied_line, "an event"),
                         rf"tcp {CLIENT}:\d+ -> {FAR}:443 \({NAME}\)  POST /docs/a  by apps/no-posts  denied_by_rule  policy")
        found = self.finding(finding_type="tls_deny", sni=NAME, rule="no-posts", reason="policy", audited=False)
        self.assertTrue(found["detail"].startswith("POST /docs/a: "), found)
        self.assertNotIn("private", json.dumps(found) + output.read_text())
        for _ in range(3):
            request(self.connect(), "/docs/a")
        eventually(lambda: self.metric("neuwerk_rule_hits_total", rule="counted") == 3, "three hits")

    def test_other_ports_stay_in_xdp(self):
        before = self.count_proxied_packets()
        self.enforce(DOCS, rule("plain", "allow", proto="tcp", dst_ports=[80]))
        self.assertEqual(request(self.dial(80), "/bytes/4"), (200, CHUNK * 4))
        self.assertIn(f"{FAR}:80", self.listed_table_flows())
        self.assertEqual(self.appliance.count("passed_to_proxy"), before)


if __name__ == "__main__":
    main()
