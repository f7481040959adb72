"""Gives every command and route that takes a name one that does not exist. Each must fail or warn."""
import contextlib
import json
import re
import subprocess
import tomllib
from pathlib import Path

from lab.appliance import Appliance, LiveTest, UnixConnection, eventually, main, policy_of, rule

ROOT = Path(__file__).resolve().parents[2]
NAME, ID = "nosuch", "0b5f1c0e-7a55-4d0c-9b5e-3f6a2f1d9c11"
ANY_CA = min(Path("/etc/ssl/certs").glob("*.0"))
PLACEHOLDERS = {"NAME", "ID", "KID", "TOKEN", "TOKEN_ID", "SUBJECT", "MEMBER", "NODE", "NODE_ID", "ACCOUNT", "GROUP", "RULE", "CACHE",
                "REVISION", "SETTING"}
# These create the name, or take a hostname.
WITHOUT_LOOKUP = {"context set", "secret set", "feed add", "service-account create", "integration create", "dns grants", "dns explain"}
# These need a cluster, a control plane or a fabric. Here they fail for that reason.
OF_OTHER_MODES = {"cluster forget", "cluster token drop", "cluster token remove", "cluster members remove", "nodes drain", "nodes revoke",
                  "nodes forget", "config rollback", "fabric key use", "fabric key remove", "cache get", "cache put", "cache delete"}
# A revocation is stored for an unknown subject, and a list may hold the names of an earlier policy.
WARNS = [f"auth token revoke {ID}", f"auth session end-all {NAME}", f"fabric emit user.disabled {NAME}", f"history --group {NAME}",
         f"history --rule {NAME}", f"history --rule clients/{NAME}", f"audit list --group {NAME}", f"threat list --group {NAME}",
         f"threat list --feed {NAME}", f"sso provider delete {ID}"]
FAILS = [f"auth key retire {NAME}", f"auth session end {ID}", f"context use {NAME}", f"context remove {NAME}", f"secret delete {NAME}",
         *(f"feed {verb} {NAME}" for verb in ("show", "refresh", "approve", "delete")), f"feed edit {NAME} --threat high", "policy rollback 77",
         *(f"policy rule {verb} {names}" for verb in ("get", "delete") for names in (f"{NAME} all", f"clients {NAME}")),
         f"policy rule set {NAME} all -", f"policy rule set clients new --before {NAME} -", f"policy rule list --group {NAME}",
         f"policy presets {NAME}", f"policy suggest --group {NAME}", f"policy suggest --only clients/{NAME}", f"flow list --rule {NAME}",
         f"capture --rule {NAME} --count 1", f"service-account update {NAME} --name other", f"service-account disable {NAME}",
         f"token mint {NAME}", f"token list {NAME}", f"token revoke {NAME} {ID}", f"token revoke ci {ID}", f"settings get {NAME}",
         f"integration get {NAME}", f"integration delete {NAME}", f"auth token mint --sub x --kid {NAME}",
         *(f"sso provider {verb} {ID}" for verb in ("get", "test")), f"sso provider update {ID} -", f"threat unsilence {ID}",
         f"integration update {NAME} --api-server-url https://127.0.0.1:1 --ca-file {ANY_CA} --token-file /proc/sys/kernel/ostype",
         f"block 192.0.2.9 --for 1m --fabric {NAME}", "unblock 192.0.2.9"]


def commands_with_names():
    found = set()
    for path in (ROOT / "cli/declarations").glob("*.toml"):
        for words, command in tomllib.loads(path.read_text()).get("commands", {}).items():
            if PLACEHOLDERS & set(command.get("options", {})):
                found.add(words)
    return found


class UnknownNames(LiveTest):
    @classmethod
    def make(cls):
        return Appliance("unknown", policy=policy_of(rule("all", "allow")))

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.account = cls.appliance.ctl("service-account", "create", "--role", "admin", "ci")

    def type(self, line):
        return self.appliance.ctl_run(*line.split(), input='{"action": "allow", "name": "x"}', timeout=30,
                                      env={"HOME": str(self.appliance.directory)})

    def request(self, method, path, body=None):
        with contextlib.closing(UnixConnection(self.appliance.socket, 30)) as connection:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
            return connection.getresponse()

    def test_the_lists_cover_every_command_that_takes_a_name(self):
        untried = [words for words in commands_with_names() - WITHOUT_LOOKUP - OF_OTHER_MODES
                   if not any(line.startswith(words + " ") for line in WARNS + FAILS)]
        self.assertEqual(untried, [])

    def test_a_command_for_something_that_does_not_exist_fails(self):
        for line in FAILS:
            with self.subTest(line):
                done = self.type(line)
                self.assertNotEqual(done.returncode, 0, done.stdout)
                self.assertRegex(done.stderr, f"{NAME}|not found|has no block|not in the history")

    def test_a_revocation_or_a_filter_with_an_unknown_name_succeeds_with_a_warning(self):
        for line in WARNS:
            with self.subTest(line):
                done = self.type(line)
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertRegex(done.stderr, f"warning: .*({NAME}|{ID})")

    def test_known_names_cause_no_warning(self):
        token = self.appliance.ctl("token", "mint", "ci")
        user_token = self.appliance.ctl("auth", "token", "mint", "--sub", "alice")["token"]
        for line in ("history --group CLIENTS", "history --group default", "history --rule all", "history --rule clients/all",
                     "audit list --group clients", "threat list --group clients", f"auth token revoke {token['token_meta']['id']}",
                     f"auth token revoke {user_token}", f"auth session end-all {self.account['id']}"):
            with self.subTest(line):
                done = self.type(line)
                self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_the_event_stream_warns_of_an_unknown_group_before_it_waits(self):
        with subprocess.Popen(self.appliance.ctl_words("events", "--group", NAME), stderr=subprocess.PIPE, text=True) as watcher:
            try:
                self.assertIn(f"has no source group '{NAME}'", watcher.stderr.readline())
            finally:
                watcher.kill()

    def test_a_name_instead_of_a_subject_is_revoked_and_the_warning_gives_the_subject(self):
        token = self.appliance.ctl("auth", "token", "mint", "--sub", "CI")["token"]
        warnings = self.appliance.ctl("auth", "session", "end-all", "CI")["warnings"]
        self.assertIn(f"repeat the request with the subject '{self.account['id']}'", warnings[1])
        self.assertEqual(self.request("POST", "/api/v1/auth/token-login", {"token": token}).status, 401)

    def test_a_revoked_token_is_logged_by_its_id(self):
        token = self.appliance.ctl("auth", "token", "mint", "--sub", "bob")["token"]
        token_id = self.appliance.ctl("auth", "token", "revoke", token)["subject"]
        eventually(lambda: f"topic token.revoked, subject {token_id}" in self.appliance.log(), "the change is logged")
        self.assertNotIn(token[:100], self.appliance.log())

    def test_no_route_accepts_an_unknown_name_silently(self):
        silent = []
        for path, methods in json.loads((ROOT / "docs/reference/openapi.json").read_text())["paths"].items():
            for method in {"get", "delete"} & set(methods) if "{" in path else ():
                for name in (NAME, ID):
                    response = self.request(method.upper(), re.sub(r"\{\w+}", name, path))
                    if response.status < 300 and name not in response.getheader("X-Neuwerk-Warning", ""):
                        silent.append((method, path, response.status))
        self.assertEqual(silent, [])


if __name__ == "__main__":
    main()
