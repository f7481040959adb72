"""`explain` and `tests:` say about a URL what the proxy then does with it."""
import json

from lab.appliance import main, rule
from lab.hosts import FAR
from lab.service import HTTPS, NAME, OTHER_NAME, RESET, ServiceTest, document, request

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


if __name__ == "__main__":
    main()
