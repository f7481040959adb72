"""Submits each form with its defaults and one restriction, and checks with real packets that it restricts."""
import contextlib

import yaml

from browser import TIMEOUT_S, Browser, Keys
from lab.appliance import eventually, main
from lab.dns_proxy import NEIGHBOUR, exchange, query
from lab.hosts import CLIENT, FAR, SERVER, TcpServer, echo
from lab.ipv6 import FAR as FAR6
from lab.service import CA_ROUTE, HTTP, HTTPS, NAME, OTHER_NAME, RESET, ServiceTest, request

MARKUP = "<u>x</u>"
PUBLIC = "203.0.113.1"
DENIED_WITHIN_S = 0.4
CLOSED = """default_policy: deny
source_groups:
  - id: office
    mode: enforce
    sources: {cidrs: [10.0.0.0/16, "2001:db8:1::/48"]}
    default_action: deny
"""
OPEN = CLOSED + "    rules:\n      - {id: web, action: allow, match: {proto: tcp, dst_ports: [80, 443]}}\n"
TESTED = OPEN + f"""tests:
  - {{name: "{MARKUP}", from: {CLIENT}, to: {FAR}, proto: tcp, dport: 80, expect: allow, rule: office/web}}
  - {{name: https, from: {CLIENT}, to: {FAR}, proto: tcp, dport: 443, expect: allow, rule: web}}
"""


class SafeForms(ServiceTest):
    name = "safe-forms"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.addClassCleanup(TcpServer(cls.client, 8080, echo).close)
        cls.browser = cls.enterClassContext(Browser(cls.appliance))
        cls.browser.log_in()

    def setUp(self):
        self.addCleanup(lambda: self.assertEqual(self.browser.errors(), []))

    def begin(self, text):
        self.browser.go("/nowhere", "Page not found")
        self.appliance.apply(text)
        self.browser.go("/policy", "Add a group", f"Revision {self.appliance.ctl('policy', 'status')['revision']}")

    def submit(self, button, values):
        self.browser.click(button)
        self.browser.fill(**values)
        self.browser.click("Save to draft")
        self.browser.see_no("Save to draft")

    def refusal(self, button, values, words):
        self.browser.click(button)
        self.browser.fill(**values)
        self.browser.click("Save to draft")
        self.browser.wait(lambda: self.browser.find("[role=alert]", words), words)
        self.browser.inspect("refused-form")
        self.browser.click("Cancel")

    def apply(self, button="Review changes"):
        before = self.appliance.ctl("policy", "status")["revision"]
        if button:
            self.browser.click(button)
        self.browser.fill(confirm="")
        self.browser.click("Apply")
        self.browser.see(f"Revision {before + 1} is enforced")
        self.browser.see_no("Draft not applied")
        self.browser.evaluate("document.querySelector('.toast button')?.click()")

    def stored(self):
        return yaml.safe_load(self.browser.evaluate("fetch('/api/v1/policy?format=source').then((response) => response.text())"))

    def connects(self, timeout_s, to=FAR, port=HTTPS, source=CLIENT):
        host = self.appliance.internet if to == PUBLIC else self.client
        with contextlib.suppress(OSError):
            for address in exchange(host, query(to), source).addresses if to.endswith(".test") else [to]:
                with self.dial(port, to, timeout_s) if ":" in to else host.connect((address, port), (source, 0), timeout_s):
                    return True
        return False

    def expect(self, passing, *denied):
        eventually(lambda: self.connects(1, **passing), f"{passing} passes", TIMEOUT_S)
        self.assertEqual([each for each in denied if self.connects(DENIED_WITHIN_S, **each)], [])

    def test_each_form_restricts(self):
        self.appliance.ctl("feed", "add", "ads", "--file", "-", input=OTHER_NAME)
        http, other = {"port": HTTP}, {"to": OTHER_NAME}
        rule, allowing = "Add a rule to office", CLOSED.replace("action: deny", "action: allow")
        for before, button, values, passing, denied in [
                (OPEN, "Add a group", {"id": "cameras", "sources.cidrs": "10.0.0.128/28"}, {}, {"source": NEIGHBOUR}),
                (OPEN, "Add a group", {"id": "cameras", "sources.cidrs": "2001:db8:1::/64, 10.9.0.0/24"}, {}, {"to": FAR6}),
                (CLOSED, rule, {"id": "one", "match.dst_ports": "443"}, {}, http),
                (CLOSED, rule, {"id": "one", "match.hosts": NAME}, {"to": NAME}, other),
                (CLOSED, rule, {"id": "one", "match.dst_cidrs": FAR}, {}, {"to": SERVER}),
                (allowing, rule, {"id": "one", "match.dst_ports": "80"}, {}, http),
                (OPEN, rule, {"id": "one", "action": "deny", "match.dst_cidrs": SERVER}, {}, {"to": SERVER}),
                (OPEN + "      - {id: rest, action: deny, match: {}}\n", rule, {"id": "one", "match.dst_ports": "1443"}, {"port": 1443}, {"port": 25}),
                (CLOSED + "    rules: [{id: no-tcp, action: deny, match: {proto: tcp}}]\n", rule,
                 {"id": "one", "match.proto": "tcp", "match.dst_ports": "443"}, {}, http),
                (OPEN, "Block a host", {"match.hosts": OTHER_NAME}, {"to": NAME}, other),
                (OPEN, "Block a feed", {}, {"to": NAME}, other)]:
            with self.subTest(button=button, values=values):
                self.begin(before)
                self.submit(button, values)
                self.apply()
                self.expect(passing, denied)

    def test_the_default_and_the_first_group_restrict(self):
        self.begin("default_policy: allow\nsource_groups: []\n")
        self.browser.go("/", "Get started", "On the inside, it has 10.0.0.1")
        self.browser.inspect("get-started")
        self.browser.click("Create the first policy")
        self.submit("Change the default", {"default_policy": "deny"})
        self.submit("Start in audit mode", {"sources.cidrs": CLIENT})
        self.apply()
        self.expect({}, {"source": NEIGHBOUR})
        self.browser.go("/", "Last change")
        self.assertNotIn("Get started", self.browser.text())

    def test_a_port_forward_admits_only_its_sources_also_after_their_set_is_renamed(self):
        partner, stranger = ({"to": PUBLIC, "port": 2022, "source": source} for source in (FAR, SERVER))
        forward = {"id": "ssh", "ports": "2022", "forward_to": f"{CLIENT}:8080"}
        self.begin(OPEN)
        self.submit("Add a set", {"id": "partners", "entries": FAR})
        self.refusal("Add a port forward", forward, "Enter the sources")
        self.refusal("Add a port forward", forward | {"from": "any", "from_sets": "partners"}, "restrict nothing")
        self.submit("Add a port forward", forward | {"from_sets": "partners"})
        self.submit("Edit set partners", {"id": "suppliers"})
        self.apply()
        self.expect(partner, stranger)
        self.browser.click("Delete set suppliers")
        self.browser.see("First remove it from port forward ssh")
        self.submit("Edit port forward ssh", {"from": "any", "from_sets": ""})
        self.submit("Add a port forward", {"id": "no-partner", "action": "deny", "from": FAR})
        self.apply()
        self.expect(stranger, partner)

    def test_an_intercepted_host_gets_only_the_listed_methods_although_a_later_rule_allows_it(self):
        browser = self.browser
        self.begin(CLOSED + f"    rules: [{{id: old, action: allow, match: {{hosts: [{NAME}], proto: tcp, dst_ports: [443]}}}}]\n")
        self.api("DELETE", CA_ROUTE)
        self.addCleanup(self.install_ca)
        self.submit("Intercept a host", {"match.hosts": NAME, "match.tls.http.request.methods": "GET"})
        browser.click("Review changes")
        browser.see("TLS is decrypted; GET requests are allowed; all other requests are denied", "no valid interception CA", "Delete rule 'old'")
        self.assertNotRegex(browser.text(), "no difference in traffic|Move 'old'|move rule")
        browser.inspect("review-interception")
        self.apply(None)
        browser.go(f"/explain?from={CLIENT}&to=https://{NAME}/", "Dropped", "no valid interception CA")
        self.assertNotIn("The proxy decides", browser.text())
        browser.inspect("explain-no-ca")
        self.install_ca()
        eventually(lambda: self.readiness()["ok"] and self.proxy_pid(), "the proxy runs", TIMEOUT_S)
        self.resolve()
        eventually(lambda: self.curl(f"https://{NAME}/").returncode == 0, "a GET passes", TIMEOUT_S)
        with contextlib.suppress(*RESET):
            self.assertNotEqual(request(self.connect(), method="POST", body=b"a")[0], 200)

    def test_tests_follow_a_rename_and_the_review_updates_or_removes_those_that_break(self):
        browser = self.browser
        self.begin(TESTED)
        self.submit("Edit group office", {"id": "staff"})
        self.submit("Edit rule web", {"id": "browsing"})
        self.submit("Add a rule to staff", {"id": "time", "description": MARKUP, "match.proto": "udp"})
        browser.row("browsing", "Draft: changed", "Protocols tcp", "Ports 80, 443")
        browser.row("time", "Draft: new")
        browser.inspect("draft-marks")
        self.apply()
        self.assertEqual([test["rule"] for test in self.stored()["tests"]], ["staff/browsing", "browsing"])
        browser.click("Delete rule browsing")
        browser.see("Draft: deleted rule browsing")
        browser.click("Review changes")
        browser.see("The new policy fails 2 tests")
        browser.inspect("failing-tests")
        self.assertIsNone(browser.evaluate("document.querySelector('u')"))
        browser.click("Remove the test")
        browser.see("The new policy fails 1 test")
        browser.click("Update the test")
        self.apply(None)
        self.assertEqual([(test["name"], test["expect"], test.get("rule")) for test in self.stored()["tests"]], [("https", "deny", None)])
        self.assertFalse(self.connects(DENIED_WITHIN_S))

    def test_a_review_of_an_invalid_text_leads_to_its_line_and_the_editor_shows_updated_tests(self):
        browser = self.browser
        self.begin(TESTED)
        browser.go("/policy/editor?line=8", "Valid")
        browser.press(Keys.END, Keys.LEFT, ", enabled: no-such-value")
        browser.go("/policy")
        browser.click("Review changes")
        browser.click("Correct it in the editor")
        browser.see("1 error")
        browser.press(Keys.END, Keys.LEFT, Keys.BACKSPACE * len("no-such-value"), "false")
        browser.click("Review changes")
        browser.click("Update all")
        browser.see("expect: deny")
        browser.click("Close")
        browser.wait(lambda: browser.text().count("expect: deny") == 2, "the editor has the new tests")
        self.apply()

    def test_a_row_blocks_its_hostname_and_says_when_that_would_not_stop_the_client(self):
        browser = self.browser
        for text in OPEN.replace("enforce", "audit"), OPEN:
            self.begin(text)
            self.expect({"to": OTHER_NAME})
            browser.go("/activity/history?kind=dns&q=other.origin")
            browser.open_row(OTHER_NAME)
            browser.click("Block the hostname")
            browser.see("Roll back unless confirmed")
            self.assertEqual("would still reach" in browser.text(), text != OPEN)
        browser.inspect("block-host")
        self.apply(None)
        self.expect({"to": NAME}, {"to": OTHER_NAME})
        browser.go("/changes")
        browser.row("Applied a policy", "revision")

    def test_a_deny_with_a_hostname_and_a_network_blocks_both(self):
        self.begin(OPEN)
        self.refusal("Add a rule to office", {"id": "  "}, "Fill in Name")
        self.refusal("Add a rule to office", {"id": "one", "match.dst_ports": "81-80"}, "Ports: '81-80'")
        self.submit("Add a rule to office", {"id": "one", "action": "deny", "match.hosts": OTHER_NAME, "match.dst_cidrs": SERVER})
        self.submit("Add a test", {"name": "plain", "from": CLIENT, "to": f"http://{NAME}/"})
        self.apply()
        self.expect({"to": NAME}, {"to": OTHER_NAME}, {"to": SERVER})

    def test_a_double_click_deletes_one_rule_and_that_can_be_undone(self):
        browser = self.browser
        self.begin(OPEN + "".join(f"      - {{id: p{port}, action: allow, match: {{dst_ports: [{port}]}}}}\n" for port in (1, 2)))
        for count, name in enumerate(("web", "p1"), 1):  # The second click meets the row that has moved up.
            browser.evaluate("arguments[0].dispatchEvent(new MouseEvent('click', {bubbles: true, detail: arguments[1]}))",
                             browser.wait(lambda name=name: browser.find("button", f"Delete rule {name}"), "the button"), count)
            browser.see("Draft: deleted rule web")
        browser.click("Delete rule p2")
        browser.see("Draft: deleted rule web, rule p2")
        browser.inspect("undo")
        browser.click("Undo")
        browser.row("p2")
        browser.click("Undo")
        browser.see_no("Draft not applied")

    def test_a_test_follows_its_renamed_rule_although_another_group_has_that_name(self):
        other = "  - {id: lab, mode: enforce, sources: {cidrs: [10.9.0.0/24]}, rules: [{id: web, action: allow, match: {proto: tcp}}]}\n"
        self.begin(TESTED.replace("tests:", other + "tests:") + f"  - {{from: 10.9.0.1, to: {FAR}, proto: tcp, dport: 1, expect: allow, rule: web}}\n")
        self.submit("Edit rule web", {"id": "browsing"})
        self.apply()
        self.assertEqual([test["rule"] for test in self.stored()["tests"]], ["office/browsing", "browsing", "web"])

    def test_the_review_warns_of_a_feed_without_entries(self):
        self.appliance.ctl_run("feed", "add", "gone", "--url", f"https://{FAR}/list")  # The download fails.
        self.addCleanup(self.appliance.ctl, "feed", "delete", "gone")
        self.addCleanup(self.appliance.apply, OPEN)
        self.begin(OPEN)
        self.submit("Block a feed", {"feed": "gone"})
        self.browser.click("Review changes")
        self.browser.see("depends on feed 'gone'", "blocks nothing")
        self.assertNotRegex(self.browser.text(), "neuwerkctl|Closes")
        self.browser.inspect("review-empty-feed")
        self.apply(None)

    def test_explain_names_an_expired_rule_and_a_name_that_does_not_exist(self):
        self.begin(CLOSED + f"""    rules:
      - {{id: {MARKUP}, action: allow, expires: 2020-01-01, match: {{dst_ports: [22]}}}}
      - {{id: web, action: allow, match: {{hosts: [.origin.test], dst_ports: [443]}}}}
""")
        self.browser.go(f"/explain?from={CLIENT}&to={FAR}&port=22", "Denied", MARKUP, "would allow this, but expired")
        self.browser.inspect("explain-expired")
        self.browser.go(f"/explain?from={CLIENT}&to=missing.origin.test", "No address", "the name does not exist")
        self.assertNotRegex(self.browser.text(), "Denied|handed_to_poller")
        self.browser.inspect("explain-no-address")


if __name__ == "__main__":
    main()
