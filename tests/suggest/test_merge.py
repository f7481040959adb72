"""Tests `neuwerkctl policy merge` and its route against an appliance that another user has changed."""
import json
import unittest

from advisor import api
from lab.appliance import Appliance, main

BASE = """# Build machines
source_groups:
  - id: build
    mode: enforce
    sources: {cidrs: [10.0.0.0/24]}
    rules:
      - {id: ssh, action: allow, match: {proto: tcp, dst_ports: [22]}}
      - {id: mail, action: deny, match: {proto: tcp, dst_ports: [25]}}
      - {id: web, action: allow, match: {proto: tcp, dst_ports: [443]}}
"""
SSH, _, WEB = BASE.splitlines(keepends=True)[-3:]
BLOCKED = BASE.replace(WEB, "      - {id: block, action: deny, match: {dst_ips: [192.0.2.1]}} # incident\n" + WEB)


class Merge(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.appliance = cls.enterClassContext(Appliance("merge"))

    def setUp(self):
        self.appliance.apply(BASE)
        self.revision = self.appliance.ctl("policy", "status")["revision"]

    def merge(self, mine, *options):
        return self.appliance.ctl_run("policy", "merge", "--revision", self.revision, *options, "-", input=mine)

    def file_of(self, name, text, encoding="utf-8"):
        (path := self.appliance.directory / name).write_text(text, encoding)
        return path

    def test_a_renamed_rule_stays_behind_the_new_deny_and_both_comments_stay(self):
        self.appliance.apply(BLOCKED)
        done = self.merge("# mine\n" + BASE.replace("id: web", "id: https"))
        self.assertEqual((done.returncode, done.stdout), (0, "# mine\n" + BLOCKED.replace("id: web", "id: https")))
        self.appliance.ctl("policy", "apply", "--if-revision", self.revision + 1, "-", input=done.stdout)
        self.assertEqual([self.appliance.explain(address, "tcp", 443)["allowed"] for address in ("192.0.2.1", "192.0.2.2")], [False, True])

    def test_a_file_merges_with_a_revision_that_has_no_text(self):
        self.appliance.ctl("policy", "rule", "delete", "build", "ssh")
        done = self.merge(BASE.replace("443", "8443"))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.appliance.apply(done.stdout)
        self.assertEqual([self.appliance.explain("192.0.2.1", "tcp", port)["allowed"] for port in (22, 443, 8443)], [False, False, True])

    def test_a_conflict_fails_until_a_side_is_chosen_and_the_rest_merges(self):
        self.appliance.apply(BLOCKED.replace("[443]", "[23]"))
        mine = BASE.replace("[443]", "[24]")
        for options, code, port in (([], 5, 23), (["--keep", "theirs"], 0, 23), (["--keep", "mine"], 0, 24)):
            done = self.merge(mine, *options)
            self.assertEqual((done.returncode, done.stdout), (code, BLOCKED.replace("[443]", f"[{port}]")))
            self.assertIn("Both sides change rule 'build/web'.", done.stderr)

    def test_it_names_what_the_result_opens_again(self):
        self.appliance.apply(BASE.replace(SSH, ""))
        done = self.merge(BASE + "      - {id: rest, action: allow, match: {proto: tcp}}\n")
        self.assertEqual(done.returncode, 5)
        self.assertRegex(done.stderr, "opens what theirs has closed: .* TCP port 22")

    def test_files_merge_as_users_save_them(self):
        for encoding, newline in (("utf-8-sig", "\n"), ("utf-16", "\r\n"), ("utf-8", "\r\n")):
            mine = self.file_of("mine.yaml", BASE.replace("id: web", "id: https").replace("\n", newline), encoding)
            done = self.appliance.ctl_run("policy", "merge", "--base", self.file_of("base.yaml", BASE), "--with", self.file_of("theirs.yaml", BLOCKED), mine)
            self.assertEqual((done.returncode, done.stdout), (0, BLOCKED.replace("id: web", "id: https")), encoding)

    def test_bad_requests_name_the_cause(self):
        for body, status, words in (({"mine": BASE}, 400, "either base or base_revision"), ({"mine": "a: [", "base": BASE}, 400, "mine: line"),
                                    ({"mine": BASE, "base_revision": 9999}, 404, "not in the history")):
            self.assertIn(words, api(self.appliance, "policy/merge", body, status)["error"])
        self.assertIn("either --revision or --base", self.appliance.ctl_run("policy", "merge", "-", input=BASE).stderr)
        invalid = api(self.appliance, "policy/merge", {"mine": json.dumps({"source_groups": 1}), "base": BASE})
        self.assertEqual((invalid["document"], invalid["complete"]), ('{"source_groups": 1}', False))


if __name__ == "__main__":
    main()
