"""Fixes groups, port forwards, converted rules and denials with the console's buttons, and checks each with real packets."""
import contextlib
import unittest

import yaml

from browser import TIMEOUT_S, Browser
from lab.appliance import Appliance, eventually, main
from lab.dns_proxy import Upstream, open_world
from lab.hosts import CLIENT, FAR, SERVER, TcpServer, echo
from lab.office import Visit, passes

WEB = Visit(CLIENT, "www.example.com", 443)
CAMERA = WEB._replace(client="10.0.0.70")
FORWARD = ("203.0.113.1", 80)
POLICY = f"""default_policy: deny
dns_order: first_group
sets: [{{id: partners, entries: [192.0.2.0/24]}}]
source_groups:
  - {{id: office, priority: 1, mode: enforce, sources: {{cidrs: [10.0.0.0/24]}}, default_action: allow}}
  # The cameras reach nothing.
  - {{id: <b>cameras</b>, priority: 5, mode: enforce, sources: {{cidrs: [10.0.0.64/28]}}, default_action: deny}}
inbound:
  - {{id: shop, from: [any], from_sets: [partners], proto: tcp, ports: [80], forward_to: "{CLIENT}:8080"}}
"""
OFFICE = """default_policy: deny
source_groups:
  - id: office
    mode: enforce
    sources: {cidrs: [10.0.0.0/24]}
    rules:
"""
CONVERTED = OFFICE + f"""      - {{id: watch, action: deny, mode: audit, match: {{dst_ips: [{SERVER}]}}, allow_in_audit: true, x-converted: true}}
      - {{id: web, action: allow, match: {{hosts: [.example.com]}}, allow_private_answers: true, x-converted: true}}
      - {{id: bank, action: allow, enabled: false, match: {{tls: {{sni: [bank.example]}}}}, x-converted: true}}
"""


class Fixes(unittest.TestCase):
    def setUp(self):
        appliance = self.appliance = self.enterContext(Appliance("fixes", start=False))
        appliance.config["dns"] = {"upstreams": [FAR]}
        appliance.start()
        open_world(appliance)
        appliance.client.run("ip", "address", "add", f"{CAMERA.client}/24", "dev", "eth0", check=True)
        self.upstream = self.enterContext(contextlib.closing(Upstream(appliance.internet)))
        self.upstream.add(WEB.destination, FAR, ttl_s=300)
        for host, port in ((appliance.internet, 443), (appliance.client, 8080)):
            self.addCleanup(TcpServer(host, port, echo).close)
        self.browser = self.enterContext(Browser(appliance))
        self.browser.log_in()
        self.addCleanup(lambda: self.assertEqual(self.browser.errors(), []))

    def apply(self):
        before = self.appliance.ctl("policy", "status")["revision"]
        self.browser.fill(confirm="")
        self.browser.click("Apply")
        self.browser.see(f"Revision {before + 1} is enforced")
        self.browser.see_no("Draft not applied")
        return self.browser.evaluate("fetch('/api/v1/policy?format=source').then((response) => response.text())")

    def is_forwarded(self):
        with contextlib.suppress(OSError), self.appliance.internet.connect(FORWARD, timeout_s=1):
            return True
        return False

    def test_each_button_gives_its_item_an_effect(self):
        browser = self.browser
        self.appliance.apply(POLICY)
        self.assertTrue(self.is_forwarded())
        self.assertFalse(passes(self.appliance, WEB, 0.3))
        browser.go(f"/explain?from={CLIENT}&to={WEB.destination}", "the DNS proxy refuses the name", "dns_order: first_group")
        self.assertNotIn("default_action", browser.text())
        browser.click("The DNS proxy")
        browser.see("Group '<b>cameras</b>' never decides", "Set 'partners' does not restrict rule 'shop'")
        browser.inspect("policy-fixes")

        browser.click("Remove 'any'")
        browser.see_no("does not restrict")
        browser.click("Review changes")
        self.assertIn("dns_order: first_group", self.apply())
        self.assertFalse(self.is_forwarded())

        browser.click("Resolve names in the order of the rules")
        browser.see_no("resolves no name")
        browser.click("Review changes")
        browser.find("dialog .notice", "never decides")
        browser.see("gain access to every hostname")
        self.assertNotIn("the same traffic", browser.text())
        browser.inspect("review-fixes")
        browser.click("Move '<b>cameras</b>' before 'office'", "dialog button")
        browser.see_no("never decides")
        self.assertIn("# The cameras reach nothing.\n  - {id: <b>cameras</b>", self.apply())
        eventually(lambda: passes(self.appliance, WEB, 1), "the office browses", TIMEOUT_S)
        self.assertFalse(passes(self.appliance, CAMERA, 0.3))

    def test_a_late_block_is_moved_before_the_rule_that_opens_its_traffic(self):
        forward = POLICY[POLICY.index("inbound:"):].replace("from_sets: [partners], ", "")
        self.appliance.apply(f"""default_policy: deny
source_groups:
  - id: office
    mode: enforce
    sources: {{cidrs: [10.0.0.0/24]}}
    rules:
      - {{id: web, action: allow, match: {{hosts: ['*'], proto: tcp, dst_ports: [443]}}}}
      - {{id: {"long" * 14}, action: deny, match: {{hosts: [{WEB.destination}]}}}}
{forward}  - {{id: closed, action: deny, from: [{SERVER}]}}
""")
        self.assertTrue(passes(self.appliance, WEB, 3) and self.is_forwarded())
        self.browser.go("/policy", "closes nothing")
        self.browser.inspect("policy-long-fix")
        for label in ("before 'web'", "Move 'closed' before 'shop'"):
            self.browser.click(label)
            self.browser.see_no(label)
        self.browser.click("Review changes")
        self.apply()
        self.assertFalse(passes(self.appliance, WEB, 0.3) or self.is_forwarded())
        self.appliance.apply(f"default_policy: deny\n{forward}  - {{id: closed, action: deny, from: [any]}}\n")
        [warning] = self.browser.evaluate("""fetch('/api/v1/policy?format=source').then((source) => source.text())
            .then((body) => fetch('/api/v1/policy/lint', {method: 'POST', body, headers: {'content-type': 'application/yaml'}}))
            .then((answer) => answer.json())""")["diagnostics"]
        self.assertNotIn("fixes", warning, "this move would make the policy invalid")

    def test_the_first_group_resolves_the_names_that_it_allows(self):
        browser = self.browser
        for stored in (None, "default_policy: deny\nsource_groups: []\n"):
            if stored:
                self.appliance.apply(stored)
            browser.load("/policy")
            browser.click("Add a group")
            browser.fill(**{"id": "office", "mode": "enforce", "sources.cidrs": "10.0.0.0/24", "default_action": "allow"})
            browser.click("Save to draft")
            browser.see_no("Save to draft")
            browser.click("Review changes")
            self.assertNotIn("dns_order", self.apply())
            eventually(lambda: passes(self.appliance, WEB, 1), "the office browses", TIMEOUT_S)

    def test_a_converted_opening_is_closed_or_kept(self):
        browser = self.browser
        self.appliance.apply(CONVERTED)
        self.assertTrue(self.appliance.explain(SERVER, port=22)["allowed"])
        browser.load("/")
        browser.see("converted from an earlier release", "'office/watch' allows the traffic", "'office/web' opens private addresses")
        browser.inspect("overview-converted")
        browser.click("Review them")
        browser.see("Allows in audit", "'office/bank' is disabled")
        browser.inspect("policy-converted")
        browser.click("Close the opening")
        browser.see_no("'office/watch' allows")
        browser.click("Keep it")
        browser.see_no("'office/web' opens")
        browser.click("Delete rule bank")
        browser.see_no("'office/bank'")
        browser.click("Review changes")
        watch, web = yaml.safe_load(self.apply())["source_groups"][0]["rules"]
        self.assertEqual((watch["allow_in_audit"], web["allow_private_answers"], "x-converted" in web), (False, True, False))
        self.assertFalse(self.appliance.explain(SERVER, port=22)["allowed"])
        browser.go("/", "Last change", "checks")
        self.assertNotIn("converted", browser.text())

    def propose_for(self, row, explanation):
        self.browser.go("/activity/history?verdict=denied")
        self.browser.open_row(*row)
        self.browser.see(explanation)
        return self.apply_proposal()

    def apply_proposal(self):
        self.browser.click("Propose a rule")
        self.browser.see("Roll back unless confirmed")
        self.browser.inspect("narrowest-rule")
        rules = yaml.safe_load(self.apply())["source_groups"][0]["rules"]
        return next(rule["match"] for rule in rules if rule["id"] != "web")

    def is_recorded(self, detail):
        return any(record["detail"] == detail for record in self.appliance.ctl("history", "--verdict", "denied"))

    def test_a_client_without_a_server_name_gets_a_rule_for_the_address(self):
        self.appliance.apply(OFFICE + "      - {id: web, action: allow, match: {hosts: [.example.com]}}\n")
        self.assertTrue(passes(self.appliance, WEB, 3))
        self.appliance.client.run("curl", "--silent", "--noproxy", "*", "--max-time", "2", f"https://{FAR}/")
        eventually(lambda: self.is_recorded("no_server_name"), "the history has the denial", TIMEOUT_S)
        match = self.propose_for((FAR, "tcp/443"), "The client sent no TLS server name")
        self.assertIn(FAR, str(match))
        self.assertNotIn("hosts", match)

    def test_a_private_address_gets_a_rule_for_the_exact_name(self):
        private = WEB._replace(destination="db.example.com")
        self.upstream.add(private.destination, "172.16.0.9", ttl_s=300)
        self.appliance.apply(OFFICE + "      - {id: web, action: allow, match: {hosts: [.example.com]}}\n")
        self.assertFalse(passes(self.appliance, private, 0.3))
        eventually(lambda: self.is_recorded("private_address"), "the history has the denial", TIMEOUT_S)
        self.assertEqual(self.propose_for((private.destination, "tcp/443"), "opens no private address")["hosts"], [private.destination])

    def test_a_name_denied_on_the_explicit_port_gets_a_requested_port(self):
        def status_of(port):
            return self.appliance.client.run("curl", "--silent", "--noproxy", "", "--proxytunnel", "--proxy", "10.0.0.1:3128", "--max-time", "2",
                                             "--write-out", "%{http_connect}", "--output", "/dev/null", f"http://{WEB.destination}:{port}/").stdout

        self.appliance.stop()
        self.appliance.config["proxy"] = {"port": 3128}
        self.appliance.start()
        self.appliance.apply(OFFICE + "      - {id: web, action: allow, match: {hosts: [other.example]}}\n")
        self.addCleanup(TcpServer(self.appliance.internet, 2222, lambda connection: connection.close()).close)
        eventually(lambda: status_of(8443) == "403", "the proxy listens", TIMEOUT_S)
        self.assertEqual(status_of(2222), "403")
        eventually(lambda: [each["sample_ports"] for each in self.appliance.ctl("audit", "list")["items"]] == [[8443, 2222]],
                   "both ports are recorded", TIMEOUT_S)
        (suggested,) = yaml.safe_load(self.appliance.ctl("policy", "suggest", "--denied")["document"])["source_groups"][0]["rules"][1:]
        self.assertEqual(suggested["match"]["dst_ports"], [2222, 8443])
        self.browser.go("/activity")
        self.browser.open_row(WEB.destination)
        self.browser.see("tcp/8443")
        self.browser.see_no("assumes tcp/443")
        self.browser.fill(port="2222")
        self.assertEqual(self.apply_proposal()["dst_ports"], [2222])
        self.assertEqual([status_of(port) for port in (2222, 8443)], ["200", "403"])


if __name__ == "__main__":
    main()
