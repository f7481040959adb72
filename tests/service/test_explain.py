"""`explain` and `tests:` say about a URL what the proxy then does with it."""
import json

from lab.appliance import main, rule
from lab.hosts import FAR
from lab.service import CA_ROUTE, HTTPS, NAME, OTHER_NAME, RESET, ServiceTest, document, request

READ = rule("read", "allow", hosts=[NAME], dst_ports=[HTTPS], tls={"mode": "intercept", "http": {"request": {
    "methods": ["GET"], "path": {"prefix": ["/docs/"]}, "headers": {"deny_present": ["cookie"]}}}})
PINNED = rule("pinned", "allow", hosts=[OTHER_NAME], dst_ports=[HTTPS], tls={"sni": [OTHER_NAME]})


class Urls(ServiceTest):
    name = "service-explain"

    def explain(self, to, *more):
        return self.appliance.ctl("explain", "--from", "10.0.0.2", "--to", to, *more)

    def passes(self, method, target):
        try:
            return request(self.connect(), target, method=method)[0] == 200
        except RESET:
            return False

    def test_explain_and_tests_agree_with_the_proxy(self):
        cases = {("GET", "/docs/a?b"): True, ("GET", "/%64ocs/a"): True, ("POST", "/docs/a"): False, ("GET", "/other"): False,
                 ("GET", "/docs/../other"): False}
        tests = [{"from": "10.0.0.2", "to": f"https://{NAME}{target}", "method": method, "expect": "allow" if passes else "deny"}
                 for (method, target), passes in cases.items()]
        self.appliance.apply(document(PINNED, READ) | {"tests": tests})
        self.resolve()
        for (method, target), passes in cases.items():
            with self.subTest(method=method, target=target):
                self.assertEqual(self.explain(f"https://{NAME}{target}", "--method", method)["allowed"], passes)
                self.assertEqual(self.passes(method, target), passes)
        self.assertFalse(self.explain(f"https://{NAME}/docs/a", "--header", "Cookie: a=b")["allowed"])
        self.assertIn("read the path as /a", self.explain(f"https://{NAME}/docs/../a")["inspection"]["reason"])

    def test_explain_shows_how_a_connection_is_read(self):
        self.enforce(READ)
        self.resolve()
        answer = self.explain(FAR, "--proto", "tcp", "--dport", HTTPS)
        self.assertEqual((answer["allowed"], answer["rule"]), (True, "read"))
        self.enforce(PINNED, READ)
        for to, deciding, is_intercepted in ((NAME, "read", True), (OTHER_NAME, "pinned", False)):
            answer = self.explain(to, "--proto", "tcp", "--dport", HTTPS)
            self.assertEqual((answer["allowed"], answer["rule"], answer["inspection"]["intercepted"]), (True, deciding, is_intercepted), to)
        shown = self.appliance.ctl_run("explain", "--from", "10.0.0.2", "--to", f"https://{NAME}/docs/a").stdout
        self.assertIn(f"GET https://{NAME}/docs/a\nALLOWED by rule 'read'", shown)

    def test_a_wrong_expectation_or_url_is_refused(self):
        self.enforce(READ)
        wrong = document(READ) | {"tests": [{"from": "10.0.0.2", "to": f"https://{NAME}/docs/", "method": "PUT", "expect": "allow"}]}
        with self.assertRaisesRegex(AssertionError, "expected allow"):
            self.appliance.apply(wrong)
        for words, cause in (([f"ftp://{NAME}/"], "must begin with http"), ([f"https://{NAME}/", "--dport", "80"], "the URL gives"),
                             ([f"https://{NAME}/", "--method", "G T"], "HTTP method"), ([NAME, "--method", "GET"], "must be a URL"),
                             ([f"http://{NAME}/", "--header", "Host: other.test"], "the URL gives the Host")):
            done = self.appliance.ctl_run("explain", "--from", "10.0.0.2", "--to", *words)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(cause, done.stderr)

    def test_diff_does_not_call_different_http_rules_equivalent(self):
        other = rule("read", "allow", **READ["match"] | {"tls": {"mode": "intercept", "http": {"request": {"methods": ["POST"]}}}})
        for to, is_equivalent in ((READ, True), (other, False)):
            answer = json.loads(self.api("POST", "/api/v1/policy/diff", {"from": document(READ), "to": document(to)}))
            self.assertEqual(answer["equivalent"], is_equivalent)
        near, far = (rule("read", "allow", dst_ips=[address], tls=READ["match"]["tls"]) for address in (FAR, "192.0.2.1"))
        moved = {"from": document(near, default="allow"), "to": document(far, default="allow")}
        self.assertFalse(json.loads(self.api("POST", "/api/v1/policy/diff", moved))["equivalent"])

    def test_diff_and_explain_name_a_missing_ca_and_a_missing_secret(self):
        self.enforce(rule("plain", "allow", hosts=[NAME], dst_ports=[HTTPS]))
        injecting = document(READ) | {"inject": [{"id": "key", "secret": "api", "placeholder": "stand-in", "hosts": [NAME], "groups": ["apps"]}]}

        def diff():
            return self.appliance.ctl_run("policy", "diff", "--no-replay", "-", input=json.dumps(injecting), check=True).stdout
        self.assertRegex(diff(), "(?s)~ .* TLS is decrypted; GET requests .* are allowed.* the secret 'api' .*warning: .*no secret api")
        self.assertNotIn("interception CA", diff())
        self.api("DELETE", CA_ROUTE)
        self.addCleanup(self.install_ca)
        self.assertIn("warning: rule 'apps/read' intercepts, but there is no valid interception CA", diff())
        self.enforce(READ)
        self.resolve()
        self.assertFalse(self.passes("GET", "/docs/a"))
        for words in ([f"https://{NAME}/docs/a"], [FAR, "--proto", "tcp", "--dport", HTTPS]):
            answer = self.explain(*words)
            self.assertEqual((answer["allowed"], answer["policy_allows"], answer["verdict"]), (False, True, "dropped_no_proxy"))

    def test_explain_says_that_a_name_does_not_exist(self):
        self.enforce(rule("all", "allow", hosts=[".origin.test"]))
        shown = self.appliance.ctl_run("explain", "--from", "10.0.0.2", "--to", "https://missing.origin.test/").stdout
        self.assertIn("NO ADDRESS: the name does not exist\n  the policy allows it, by rule 'all'", shown)
        self.assertNotIn("handed_to_poller", shown)

    def test_explain_names_the_expired_rule_that_would_decide(self):
        past = {"expires": "2020-01-01"}
        forward = {"id": "visitor", "from": ["any"], "proto": "tcp", "ports": [2022], "forward_to": "10.0.0.2:22"}
        self.appliance.apply(document(rule("off", "allow", dst_ports=[25]) | {"enabled": False}, rule("web", "allow", dst_ports=[80]),
                                      rule("trial", "allow", hosts=[NAME], dst_ports=[80, 443]) | past,
                                      rule("no-ssh", "deny", dst_ports=[22]) | past) | {"inbound": [forward | past, forward | {"id": "staff"}]})
        for to, port, expired in ((NAME, 443, "trial"), (NAME, 80, None), (OTHER_NAME, 443, None), (FAR, 22, "no-ssh"), (FAR, 25, None)):
            self.assertEqual(self.explain(to, "--proto", "tcp", "--dport", port).get("expired_rule", {}).get("rule"), expired, (to, port))
        self.assertEqual(self.appliance.explain("203.0.113.1", "tcp", 2022, FAR)["expired_rule"]["rule"], "visitor")
        self.assertIn("rule 'trial' of group 'apps' would allow this, but expired at 2020-01-01",
                      self.appliance.ctl_run("explain", "--from", "10.0.0.2", "--to", f"https://{NAME}/").stdout)


if __name__ == "__main__":
    main()
