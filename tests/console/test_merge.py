"""One administrator reviews a draft after another has applied a change. Real packets check the result."""
from datetime import datetime

from browser import EDITOR, TIMEOUT_S, ConsoleTest, Keys
from lab.appliance import eventually, main
from lab.hosts import CLIENT
from lab.office import POLICY, Visit, passes

BASE = POLICY.read_text().partition("\ntests:")[0]
SOURCE_CODE = "      - id: source-code\n"
BLOCK = "      - {id: block, action: deny, match: {hosts: [git.example.com], proto: tcp, dst_ports: [443]}} # incident\n"
CLONE = Visit(CLIENT, "git.example.com", 443)
MARKUP = "<u>x</u>"


class Merge(ConsoleTest):
    name = "merge"

    def write_draft(self, mine, base=BASE):
        browser = self.browser
        self.appliance.apply(base)
        eventually(lambda: passes(self.appliance, CLONE, 1), "the base allows the clone", TIMEOUT_S)
        browser.go("/policy", f"Revision {self.appliance.ctl('policy', 'status')['revision']}")
        browser.go("/policy/editor?line=1", "Everything that no rule allows")
        browser.wait(lambda: browser.evaluate(f"{EDITOR}.activeElement"), "the editor has the focus")
        browser.driver.switch_to.active_element.send_keys(Keys.CONTROL, "a")
        browser.press(Keys.BACKSPACE)
        browser.paste(mine)
        browser.see("Draft not applied")

    def review(self, mine, theirs, base=BASE):
        self.write_draft(mine, base)
        self.appliance.apply(theirs)
        self.browser.click("Review changes")
        self.browser.see("merged with revision")

    def apply_unconfirmed(self, text):
        self.appliance.ctl("policy", "apply", "--confirm", "10m", "--yes", "-", input=text)
        self.addCleanup(self.browser.see_no, "awaits confirmation")
        self.addCleanup(self.appliance.ctl_run, "policy", "confirm")
        pending = self.appliance.ctl("policy", "status")["confirm"]
        self.browser.see(f"Revision {pending['revision']} awaits confirmation")
        return pending

    def propose(self):
        self.appliance.apply(BASE)
        self.browser.go(f"/explain?from={CLIENT}&to=192.0.2.9&port=8443", "default policy")
        self.browser.click("Propose a rule")
        self.browser.see("gain access to 192.0.2.9")

    def apply(self):
        self.browser.fill(confirm="")
        self.browser.click("Apply")
        self.browser.see_no("Draft not applied")
        return self.appliance.ctl_run("policy", "get").stdout

    def test_a_renamed_allow_stays_behind_a_new_deny(self):
        theirs = BASE.replace(SOURCE_CODE, BLOCK + SOURCE_CODE)
        self.review(BASE.replace("id: source-code", "id: git # renamed"), theirs)
        self.assertEqual(self.apply(), theirs.replace("id: source-code", "id: git # renamed"))
        self.assertFalse(passes(self.appliance, CLONE, 0.3))

    def test_each_conflict_gets_its_own_answer_and_the_block_stays(self):
        browser, base = self.browser, BASE.replace("old-mirror", f"'{MARKUP}'")
        theirs = base.replace(SOURCE_CODE, BLOCK + SOURCE_CODE).replace("[80]", "[81]").replace("[25]", "[26]")
        self.review(base.replace("[80]", "[82]").replace("[25]", "[27]"), theirs, base)
        browser.see(f"Both sides change rule 'ci-runners/{MARKUP}'", "Both sides change rule 'web-servers/no-mail'")
        browser.inspect("merge-conflicts")
        browser.click("Use your version", "fieldset:first-of-type label")
        self.assertIsNone(browser.find("button", "Apply"))
        browser.click("Keep revision", "fieldset:last-of-type label")
        self.assertEqual(self.apply(), theirs.replace("[81]", "[82]"))
        self.assertFalse(passes(self.appliance, CLONE, 0.3))

    def test_a_new_rule_follows_a_renamed_set_and_the_comments_stay(self):
        base = BASE + "sets:\n  - {id: partners, entries: [192.0.2.7]}\n"
        theirs = base.replace(SOURCE_CODE, "      - {id: to, action: allow, match: {dst_sets: [partners]}} # theirs\n" + SOURCE_CODE)
        self.review("# mine\n" + base.replace("partners", "vendors"), theirs, base)
        self.assertEqual(self.apply(), "# mine\n" + theirs.replace("partners", "vendors"))

    def test_a_proposal_merges_with_a_revision_that_follows_it(self):
        browser = self.browser
        self.propose()
        self.appliance.apply(BASE.replace(SOURCE_CODE, BLOCK + SOURCE_CODE))
        browser.click("Review again")
        browser.see("merged with revision")
        browser.fill(confirm="")
        browser.click("Apply")
        eventually(lambda: self.appliance.explain("192.0.2.9", "tcp", 8443)["allowed"], "the proposal is enforced", TIMEOUT_S)
        self.assertIn(BLOCK, self.appliance.ctl_run("policy", "get").stdout)

    def test_a_merge_that_opens_what_the_other_closed_needs_consent(self):
        browser = self.browser
        wider = "      - {id: wider, action: allow, match: {hosts: ['*.example.com'], proto: tcp, dst_ports: [443]}}\n"
        self.review(BASE.replace("      - id: old-mirror", wider + "      - id: old-mirror"), BASE.replace("[22, 443]", "[22]"))
        browser.see("opens traffic that one side has closed", "gain access to git.example.com on TCP port 443")
        browser.inspect("merge-reopened")
        browser.fill(message="kept")
        self.assertFalse(browser.evaluate("document.querySelector('dialog form').checkValidity()"))
        self.appliance.apply(BASE.replace("[22, 443]", "[23]"))
        browser.click("Review again")
        browser.see_no("was written during this review")
        browser.click("Open the traffic that one side has closed", "label")
        self.assertIn("wider", self.apply())
        self.assertEqual(self.appliance.ctl("policy", "history")[0]["message"], "kept")

    def test_the_consent_outlasts_a_visit_to_the_editor(self):
        browser = self.browser
        self.propose()
        self.appliance.apply(BASE + "  - {id: last, mode: enforce, sources: {cidrs: [10.0.0.0/8]}, rules: [{id: stop, action: deny, match: {dst_ips: [192.0.2.9]}}]}\n")
        browser.click("Review again")
        browser.see("opens traffic that one side has closed")
        browser.click("Open in the editor")
        browser.wait(lambda: browser.evaluate(EDITOR), "the editor")
        browser.go("/policy")
        browser.click("Disable rule no-mail")
        browser.click("Review changes")
        browser.see("Roll back unless confirmed")
        self.assertFalse(browser.evaluate("document.querySelector('dialog form').checkValidity()"))
        browser.see("Group 'ci-runners' has no default_action")
        browser.inspect("merge-earlier-consent")
        browser.click("Open the traffic that one side has closed", "label")
        self.assertIn("192.0.2.9", self.apply())

    def test_a_review_names_the_pending_confirmation_and_keeps_its_deadline(self):
        browser = self.browser
        self.write_draft(BASE.replace("[25]", "[27]"))
        theirs = self.apply_unconfirmed(BASE.replace(SOURCE_CODE, BLOCK + SOURCE_CODE))
        self.assertIn(f"revision {theirs['revision']} awaits confirmation", self.appliance.ctl_run("policy", "diff", "-", input=BASE).stdout)
        browser.click("Review changes")
        browser.see("Another time replaces that deadline")
        self.assertNotIn("Needs no confirmation", browser.text())
        browser.inspect("review-pending")
        browser.click("Apply")
        browser.see(f"Revision {theirs['revision'] + 1} awaits confirmation")
        before, after = (datetime.fromisoformat(each["deadline"]) for each in (theirs, self.appliance.ctl("policy", "status")["confirm"]))
        self.assertLess(abs((after - before).total_seconds()), TIMEOUT_S)

    def test_a_rollback_past_a_pending_confirmation_is_refused_before_its_review(self):
        browser = self.browser
        self.appliance.apply(BASE.replace("[25]", "[28]"))
        self.appliance.apply(BASE)
        older = self.apply_unconfirmed(BASE.replace("[25]", "[29]"))["previous_revision"] - 1
        browser.go("/policy/history")
        browser.evaluate("arguments[0].querySelector('button').click()", browser.row(f"Revision {older}"))
        browser.see(f"before you roll back to revision {older}")
        self.assertIsNone(browser.find("[type=submit]"))
        browser.inspect("rollback-pending")
        browser.click("Confirm")
        browser.click("Roll back", "[type=submit]")
        browser.see(f"Revision {older} is restored")

    def test_a_draft_marks_the_rule_that_a_rollback_has_removed(self):
        browser = self.browser
        self.appliance.apply(BASE)
        pending = self.apply_unconfirmed(BASE.replace(SOURCE_CODE, BLOCK + SOURCE_CODE).replace("[80]", "[81]"))
        browser.go("/policy")
        browser.row("block")
        browser.click("Disable rule no-mail")
        browser.see("Draft not applied")
        self.appliance.ctl("policy", "rollback", pending["previous_revision"])
        browser.row("block", f"Not in revision {pending['revision'] + 1}")
        browser.row("old-mirror", f"Differs in revision {pending['revision'] + 1}")
        browser.inspect("draft-after-rollback")
        browser.click("Review changes")
        self.assertNotIn("id: block", self.apply())


if __name__ == "__main__":
    main()
