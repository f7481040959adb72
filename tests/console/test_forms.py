"""Builds and changes a policy with forms alone, and checks each step with real packets."""
import contextlib
import re
import unittest

import yaml

from browser import TIMEOUT_S, Browser
from lab.appliance import ROOT, Appliance, eventually, main
from lab.dns_proxy import Upstream, open_world
from lab.hosts import CLIENT, FAR, SERVER, TcpServer, echo
from lab.office import POLICY, Visit, passes, publish

EXAMPLE = yaml.safe_load(re.search("`office.yaml`:\n\n```yaml\n(.*?)```", (ROOT / "docs/policy/examples.md").read_text(), re.S)[1])
WEB, NEWS, PASTE = (Visit(CLIENT, name, 443) for name in ("www.example.com", "news.example.com", "www.paste.example.net"))
MAIL, PRINTER = Visit(CLIENT, "mail.example.com", 993), WEB._replace(client="10.0.0.241")
# Imitates a later release, in which each preset has a successor.
REPLACE_PRESETS = """void (window.fetch = ((plain) => async (url, options) => {
    const response = await plain(url, options);
    if (!response.url.endsWith('/policy/presets')) return response;
    return new Response((await response.text()).replaceAll('"replacement_notice":null', '"replacement_notice":"It has a successor"'));
})(window.fetch))"""


def form_values(item, prefix=""):
    for key, value in item.items():
        if isinstance(value, dict):
            yield from form_values(value, f"{key}.")
        elif key != "rules":
            yield prefix + key, ", ".join(map(str, value)) if isinstance(value, list) else str(value)


class Forms(unittest.TestCase):
    def setUp(self):
        appliance = self.appliance = self.enterContext(Appliance("forms", start=False))
        appliance.config["dns"] = {"upstreams": [FAR]}
        appliance.start()
        open_world(appliance)
        appliance.client.run("ip", "address", "add", f"{PRINTER.client}/24", "dev", "eth0", check=True)
        upstream = self.upstream = self.enterContext(contextlib.closing(Upstream(appliance.internet)))
        publish(appliance, upstream, [visit.destination for visit in (WEB, NEWS, PASTE, MAIL)])
        for host, port in ((appliance.internet, 443), (appliance.internet, 993), (appliance.client, 8080)):
            self.addCleanup(TcpServer(host, port, echo).close)
        self.browser = self.enterContext(Browser(appliance))
        self.browser.log_in()
        self.browser.click("Create the first policy")
        self.addCleanup(lambda: self.assertEqual(self.browser.errors(), []))

    def submit(self, button, item):
        self.browser.click(button)
        self.browser.fill(**dict(form_values(item)))
        self.browser.click("Save to draft")
        self.browser.see_no("Save to draft")

    def apply(self, button="Review changes"):
        before = self.appliance.ctl("policy", "status")["revision"]
        self.browser.click(button)
        self.browser.fill(confirm="")
        self.browser.click("Apply")
        self.browser.see(f"Revision {before + 1} is enforced")
        self.browser.see_no("Draft not applied")

    def expect(self, passing, *denied):
        eventually(lambda: passes(self.appliance, passing, 1), f"{passing} passes", TIMEOUT_S)
        self.assertEqual([visit for visit in denied if passes(self.appliance, visit, 0.3)], [])

    def source(self):
        return self.browser.evaluate("fetch('/api/v1/policy?format=source').then((response) => response.text())")

    def forward_a_port(self):
        self.submit("Add a port forward", {"id": "shop", "from": "any", "ports": [80], "forward_to": f"{CLIENT}:8080"})
        self.apply()
        with self.appliance.internet.connect(("203.0.113.1", 80)):
            self.browser.go("/activity/flows")
            self.assertRegex(self.browser.row("inbound/shop").text, rf"{CLIENT} inbound\s+tcp/8080\s+{SERVER}")

    def test_the_office_example_a_forward_a_feed_a_disabled_rule_and_a_restart(self):
        browser = self.browser
        for group in reversed(EXAMPLE["source_groups"]):
            self.submit("Add a group", group)
            for rule in group.get("rules", []):
                self.submit(f"Add a rule to {group['id']}", rule)
        browser.click("Move group printers down")
        browser.click("Move group printers up")
        for test in EXAMPLE["tests"]:
            self.submit("Add a test", test)
        self.apply()
        self.assertEqual(yaml.safe_load(self.source()), EXAMPLE)
        self.expect(NEWS, PASTE, PRINTER, WEB._replace(port=993))
        self.forward_a_port()
        self.appliance.ctl("feed", "add", "ads", "--file", "-", input=NEWS.destination)
        browser.go("/feeds", "No rule uses it")
        browser.go("/policy")
        self.submit("Block a feed", {"group": "staff"})
        self.apply()
        self.expect(MAIL, NEWS)
        self.assertFalse(self.appliance.ctl("feed", "show", "ads")["unused"])
        browser.click("Disable rule mail")
        browser.inspect("table")
        self.apply()
        self.expect(WEB, MAIL)
        self.appliance.stop()
        self.appliance.start()
        browser.go(f"/activity/history?q=client={CLIENT}")
        browser.row(MAIL.destination, "tcp/993", "Allowed", "staff/mail")
        browser.row("inbound/shop", "tcp/8080")

    def test_audit_mode_leads_through_suggestions_to_enforcement(self):
        browser = self.browser
        browser.inspect("first-steps")
        self.submit("Start in audit mode", {})
        self.apply()
        eventually(lambda: passes(self.appliance, WEB, 1) and WEB.destination in str(self.appliance.ctl("policy", "suggest")["rules"]), "a suggestion")
        browser.click("suggested rules")
        self.apply("Review")
        browser.go("/policy")
        browser.click("Enforce clients")
        self.apply()
        self.expect(WEB, NEWS)
        self.appliance.ctl("intercept-ca", "generate")
        self.submit("Intercept a host", {"match.hosts": NEWS.destination, "match.tls.http.request.methods": "GET"})
        self.submit("Block a host", {"match.hosts": ".example.net"})
        self.apply()
        answers = [self.appliance.ctl("explain", "--from", CLIENT, "--to", f"https://{visit.destination}/", "--method", method)
                   for visit, method in ((NEWS, "GET"), (NEWS, "POST"), (PASTE, "GET"))]
        self.assertEqual([each["allowed"] for each in answers], [True, False, False])
        self.assertIn("block-example.net", str(answers[2]))

    def test_an_injection_rule(self):
        injection = {"id": "api", "secret": "token", "placeholder": "stand-in", "hosts": ["api.example.com"], "groups": ["ci"]}
        self.submit("Add a group", {"id": "ci", "sources": {"cidrs": [CLIENT]}})
        self.submit("Add a secret injection rule", injection)
        self.apply()
        self.assertEqual(yaml.safe_load(self.source())["inject"], [injection])

    def test_a_preset_shows_its_hosts_and_becomes_a_rule(self):
        browser, index = self.browser, WEB._replace(destination="pypi.org")
        self.upstream.add(index.destination, ttl_s=300)
        self.appliance.apply("source_groups:\n  - {id: ci, mode: enforce, sources: {cidrs: [10.0.0.0/24]}}\n")
        browser.click("Allow a preset")
        browser.fill(preset="pypi")
        browser.see("allows TCP 443 to pypi.org, files.pythonhosted.org.", "Source: github.com/pypa/pip")
        browser.inspect("preset-form")
        browser.click("Save to draft")
        browser.see("@pypi", "Draft not applied")
        self.apply()
        self.expect(index, WEB)
        self.assertIn("@pypi", self.source())
        self.assertNotIn("keep the old hosts", browser.text())
        browser.evaluate(REPLACE_PRESETS)
        self.appliance.apply(self.source() + "# Another revision\n")
        browser.see("It has a successor. These rules keep the old hosts: ci/pypi.")

    def test_two_administrators_and_a_typing_error(self):
        browser, text = self.browser, POLICY.read_text()
        self.appliance.apply(text)
        browser.click("Edit rule old-mirror")
        browser.fill(**{"match.dst_ports": "8o"})
        browser.click("Save to draft")
        browser.wait(lambda: browser.find("[role=alert]", "8o"), "the error")
        browser.inspect("rule-form")
        self.appliance.apply(text := text.replace("[25]", "[25, 26]"))
        browser.fill(**{"match.dst_ports": "81"})
        browser.click("Save to draft")
        self.apply()
        self.assertEqual(self.source(), text.replace("[80]", "[81]"))
        browser.click("Delete rule old-mirror")
        browser.see("Draft not applied")
        self.appliance.ctl("policy", "apply", "-", "--confirm", "1h", "--message", "urgent", input=text)
        browser.click("Review changes")
        browser.see("One side deletes rule 'ci-runners/old-mirror', and the other changes it")
        browser.click("Use your version", "label")
        browser.see("A rollback removes revision 4 by local:root (urgent)")


if __name__ == "__main__":
    main()
