"""Compares the verdict, the panel and the proposal of every row with real connections to names that share an address."""
from browser import TIMEOUT_S, ConsoleTest
from lab.appliance import eventually, main
from lab.hosts import CLIENT
from lab.office import Visit, passes

GIT, PIP = "git.example.com", "pip.packages.example.org"
TLS, NAMELESS = 443, 9418
POLICY = """default_policy: deny
source_groups:
  - {{id: {mode}, mode: {mode}, sources: {{cidrs: [10.0.0.0/25]}}, default_action: deny, rules: [{rules}]}}
"""


def allow(name: str, port: int) -> str:
    return f"{{id: {name[:3]}-{port}, action: allow, match: {{hosts: [{name}], proto: tcp, dst_ports: [{port}]}}}}"


class SharedAddress(ConsoleTest):
    name = "console-shared"

    def open_row(self, mode: str, visit: Visit, verdict: str) -> None:
        self.browser.go("/nowhere", "Page not found")
        self.browser.go(f"/activity?q=group={mode}")
        self.browser.open_row(visit.destination, f"tcp/{visit.port}", verdict)

    def apply(self, button: str, *expected: str) -> None:
        revision = self.appliance.ctl("policy", "status")["revision"]
        self.browser.click(button)
        self.browser.click("Show the YAML", "summary")
        self.browser.wait(lambda: self.browser.find("ins", *expected), f"a new rule with {expected}")
        self.browser.fill(confirm="")
        self.browser.click("Apply")
        self.browser.see(f"Revision {revision + 1} is enforced")

    def apply_proposal(self, visit: Visit) -> None:
        self.apply("Propose a rule", f"hosts: [{visit.destination}]", str(visit.port))

    def assert_rows_agree(self, mode: str, denied: list[Visit], fixed: list[Visit]) -> None:
        """A fixed visit comes first, so that the others cannot be waiting for their evaluation."""
        verdict, headline = ("Audited", "Passes only in audit mode") if mode == "audit" else ("Denied", "Decided by")
        for visit in fixed:
            self.open_row(mode, visit, "Passes now")
            self.browser.see("The current policy allows this connection")
        for visit in denied:
            self.open_row(mode, visit, verdict)
            self.browser.see(headline, "Propose a rule")
            self.assertNotIn("The current policy allows", self.browser.text())
            self.assertIsNone(self.browser.evaluate("""[...document.querySelectorAll('main tbody tr')].find((row) =>
                arguments[0].every((text) => row.innerText.includes(text))) ?? null""", [visit.destination, f"tcp/{visit.port}", "Passes now"]))

    def assert_traffic(self, denied: list[Visit], allowed: list[Visit]) -> None:
        for visit in allowed:
            eventually(lambda visit=visit: passes(self.appliance, visit, 1), f"{visit} passes", TIMEOUT_S)
        self.assertEqual([visit for visit in denied if passes(self.appliance, visit, 0.3)], [])

    def test_each_denied_row_follows_its_own_name(self) -> None:
        self.appliance.apply(POLICY.format(mode="enforce", rules=f"{allow(GIT, TLS)}, {allow(PIP, 22)}"))
        clone, install, fetch = Visit(CLIENT, GIT, TLS), Visit(CLIENT, PIP, TLS), Visit(CLIENT, GIT, NAMELESS)
        self.assert_traffic([install, fetch], [clone])
        self.assert_rows_agree("enforce", [fetch, install], [])
        self.browser.inspect("shared-address")
        self.apply_proposal(install)
        self.assert_rows_agree("enforce", [fetch], [install])
        self.assert_traffic([fetch], [clone, install])
        self.apply_proposal(fetch)
        self.assert_rows_agree("enforce", [], [fetch, install])
        self.assert_traffic([], [clone, install, fetch])

        # The tests of the proposals would refuse the block.
        self.appliance.apply(POLICY.format(mode="enforce", rules=f"{allow(GIT, TLS)}, {allow(PIP, TLS)}, {allow(GIT, NAMELESS)}"))
        self.open_row("enforce", install, "Passes now")
        self.apply("Block the hostname", PIP, "deny")
        eventually(lambda: not passes(self.appliance, install, 1), "the block", TIMEOUT_S)
        self.assert_traffic([fetch], [clone])  # Without a server name, the block holds for the whole address.
        self.open_row("enforce", install, "Denied")
        self.browser.see(f"block-{PIP} in revision")
        self.assert_rows_agree("enforce", [fetch], [])
        self.apply_proposal(fetch)
        self.assert_traffic([install], [fetch, clone])

    def test_a_rule_for_one_audited_name_fixes_only_its_rows(self) -> None:
        self.appliance.apply(POLICY.format(mode="audit", rules=""))
        kept, other = Visit(CLIENT, GIT, TLS), Visit(CLIENT, PIP, TLS)
        self.assert_traffic([], [kept, other])
        self.assert_rows_agree("audit", [other, kept], [])
        self.apply_proposal(kept)
        self.assert_rows_agree("audit", [other], [kept])
        source = self.appliance.ctl_run("policy", "get", check=True).stdout
        self.appliance.apply(source.replace("mode: audit", "mode: enforce"))
        self.assert_traffic([other], [kept])


if __name__ == "__main__":
    main()
