"""Tests that a rule leaves the connections alone that it does not name."""
import json

from lab.appliance import eventually, main, rule
from lab.dns_proxy import AAAA
from lab.service import FAR6, HTTP, HTTPS, NAME, OTHER_NAME, RESET, ServiceTest, document, intercept, request, tls_rule

AUDIT = {"mode": "audit"}
ADS = rule("ads", "deny", hosts=["ads.test"])


class UnrelatedRules(ServiceTest):
    name = "unrelated"

    def test_a_deny_by_name_spares_other_names_at_its_address(self):
        denied = ["bad.origin.test", "six.origin.test"]
        self.upstream.add(denied[0], "100.128.0.5", 300)
        for name, address in zip(denied, ("100.128.0.5", FAR6), strict=True):
            self.enforce(ADS, default="allow")
            self.resolve(denied[0])
            self.resolve(denied[1], AAAA)
            kept, ending, nameless = self.connect(NAME, address, trust=self.root), self.connect(name, address, trust=self.root), self.dial(HTTP, address)
            self.enforce(rule("bad", "deny", hosts=denied), default="allow")
            for connection in (kept, self.connect(NAME, address, trust=self.root), self.dial(HTTP, address)):
                self.assertEqual(request(connection)[0], 200)
            self.assertRaises(RESET, request, ending, host=name)
            self.assertRaises(RESET, self.connect, name, address, trust=self.root)
            for connection in (nameless, self.dial(HTTP, address), self.dial(HTTPS, address)):
                self.assertRaises(RESET, request, connection, host="")
            self.assertRaises(TimeoutError, self.dial, 22, address, 0.2)
            self.enforce(rule("bad", "deny", hosts=denied))
            self.assertRaises(TimeoutError, self.dial, HTTPS, address, 0.2)

    def test_hosts_and_sni_on_an_http_port_both_apply_without_the_proxy(self):
        proxied = self.count_proxied_packets()
        self.enforce(tls_rule("tls", "deny", [HTTP], sni=[OTHER_NAME]), ADS, default="allow")
        connection = self.dial(HTTP)
        self.assertEqual(request(connection, host=OTHER_NAME)[0], 200)
        self.assertRaises(RESET, request, connection, host="ads.test")
        for name, denying in ((OTHER_NAME, "tls"), ("ads.test", "ads")):
            self.assertRaises(RESET, self.connect, name, port=HTTP)
            self.finding(sni=name, rule=denying, reason="policy")
        self.assertEqual(self.appliance.count("passed_to_proxy"), proxied)

    def check_new_rules(self, before, added, ends):
        """The verdict on the last connection shows that the open ones were evaluated again."""
        self.enforce(*before, default="allow")
        connection, last = self.connect(trust=self.root), self.connect(address="100.128.0.6", trust=self.root)
        request(connection)
        policy = document(rule("last", "deny", dst_ips=["100.128.0.6"], tls={"sni": [NAME]}), *added, default="allow")
        predicted = json.loads(self.appliance.ctl_run("-o", "json", "policy", "diff", "-", input=json.dumps(policy)).stdout)["ending_flows"]
        self.assertEqual(connection.getsockname()[1] in [flow["source_port"] for flow in predicted], ends)
        self.appliance.apply(policy)
        eventually(lambda: not works(last), "the control ends")
        eventually(lambda: works(connection) != ends, "the predicted result")

    def test_a_new_tls_rule_ends_what_diff_announces_and_nothing_in_audit_mode(self):
        by_sni, by_request = tls_rule("r", "deny", sni=["ads.test"]), intercept("r", "deny", request={"methods": ["POST"]})
        by_certificate = tls_rule("r", "deny", server_san=["ads.test"], tls13_uninspectable="deny")
        elsewhere = by_request | {"match": by_request["match"] | {"hosts": ["ads.test"]}}
        for before, added, ends in (([], [by_sni], True), ([ADS], [by_sni], False), ([ADS], [by_request], True), ([], [elsewhere], False),
                                    ([], [by_sni | AUDIT, ADS], False), ([], [by_request | AUDIT], False),
                                    ([ADS], [by_request | AUDIT], False), ([ADS], [by_certificate | AUDIT], False),
                                    ([elsewhere], [by_request | AUDIT], False)):
            with self.subTest(before=before, added=added):
                self.check_new_rules(before, added, ends)


def works(connection):
    try:
        return request(connection)[0] == 200
    except RESET:
        return False


if __name__ == "__main__":
    main()
