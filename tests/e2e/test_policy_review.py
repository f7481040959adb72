"""Tests that the preview, prompts and refusals of neuwerkctl match what a policy then does to real connections."""
import contextlib
import json
import shlex
import subprocess

from lab.appliance import Appliance, LiveTest, main, policy_of, rule
from lab.hosts import FAR, TcpServer, answer_lines, ask

KEPT, CLOSED = 7400, 7401
EXIT_INVALID, EXIT_DIFFERENT = 3, 5


def policy_for(*ports: int) -> dict:
    return policy_of(*(rule(f"port-{port}", "allow", proto="tcp", dst_ports=[port]) for port in ports))


class PolicyReview(LiveTest):
    @classmethod
    def make(cls) -> Appliance:
        return Appliance("review")

    def setUp(self) -> None:
        self.appliance.apply(policy_for(KEPT, CLOSED))
        for port in (KEPT, CLOSED):
            self.addCleanup(TcpServer(self.appliance.internet, port, answer_lines).close)
        self.file = self.appliance.directory / "policy.json"

    def write(self, policy: dict) -> None:
        self.file.write_text(json.dumps(policy))

    def connect(self, port: int):
        connection = self.appliance.client.connect((FAR, port))
        self.addCleanup(connection.close)
        ask(connection, "hello")
        return connection

    def type_in(self, *words: object, answer: str) -> subprocess.CompletedProcess[str]:
        """Runs the command in a terminal, answers its prompt, and returns what the user sees."""
        line = shlex.join(map(str, self.appliance.ctl_words(*words)))
        return subprocess.run(["script", "-qec", line, "/dev/null"], input=answer + "\n", capture_output=True,
                              text=True, timeout=60)

    def has_died(self, connection) -> bool:
        connection.settimeout(0.5)
        with contextlib.suppress(OSError):
            ask(connection, "still there?")
            return False
        return True

    def test_the_flows_that_end_are_those_that_were_counted(self) -> None:
        connections = {port: [self.connect(port) for _ in range(count)] for port, count in ((KEPT, 1), (CLOSED, 3))}
        self.write(policy_for(KEPT))
        flows = self.appliance.ctl("policy", "diff", self.file)["flows"]
        self.assertEqual(flows["ending"], 3)
        self.assertGreaterEqual(flows["judged"], 4)
        self.assertEqual(self.appliance.ctl("policy", "diff", "-", input=json.dumps(policy_for(CLOSED, KEPT)))["flows"]["ending"], 0)
        self.appliance.apply(policy_for(KEPT))
        self.assertEqual([self.has_died(each) for each in connections[CLOSED]], [True] * 3)
        self.assertEqual([self.has_died(each) for each in connections[KEPT]], [False])

    def test_closing_everything_takes_a_yes_at_a_terminal(self) -> None:
        self.write(policy_of())
        before = self.appliance.ctl("policy", "status")["revision"]
        declined = self.type_in("policy", "apply", self.file, answer="n")
        self.assertEqual(declined.returncode, EXIT_INVALID, declined.stdout)
        self.assertIn(f"- closes  clients/port-{CLOSED} (tcp, port {CLOSED}), such as tcp ", declined.stdout)
        self.assertIn("this policy denies all traffic that is allowed now", declined.stdout)
        self.assertIn("Apply it? [y/N] ", declined.stdout)
        self.assertIn("not applied, nothing changed", declined.stdout)
        self.assertEqual(self.appliance.ctl("policy", "status")["revision"], before)

        agreed = self.type_in("policy", "apply", self.file, answer="y")
        self.assertEqual(agreed.returncode, 0, agreed.stdout)
        self.assertEqual(self.appliance.ctl("policy", "status")["revision"], before + 1)

    def test_a_script_is_informed_without_a_prompt(self) -> None:
        self.write(policy_of())
        done = self.appliance.ctl_run("policy", "apply", self.file, stdin=subprocess.DEVNULL)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("warning: this policy denies all traffic that is allowed now", done.stderr)
        self.assertNotIn("closes", done.stdout)
        self.write(policy_for(KEPT))
        self.assertEqual(self.appliance.ctl_run("policy", "apply", self.file).stderr, "")

    def test_validate_refuses_what_apply_refuses_and_diff_has_an_exit_code(self) -> None:
        self.write(policy_for(KEPT) | {"tests": [
            {"name": "mail", "from": "10.0.0.2", "to": FAR, "proto": "tcp", "dport": 25, "expect": "allow"}]})
        for verb in "validate", "apply":
            refused = self.appliance.ctl_run("policy", verb, self.file)
            self.assertEqual(refused.returncode, EXIT_INVALID, refused.stderr)
            self.assertTrue(refused.stderr.splitlines()[-1].startswith(f"neuwerkctl: {self.file}: "), refused.stderr)
            self.assertIn("policy test 'mail' fails", refused.stderr)
        self.write(policy_for(CLOSED))
        self.assertEqual(self.appliance.ctl_run("policy", "diff", "--exit-code", self.file).returncode, EXIT_DIFFERENT)
        self.assertEqual(self.appliance.ctl_run("policy", "diff", self.file).returncode, 0)
        self.appliance.apply(policy_for(CLOSED))
        self.assertEqual(self.appliance.ctl_run("policy", "diff", "--exit-code", self.file).returncode, 0)

    def test_neuwerkctl_prints_the_inherited_tests_that_an_edit_or_a_rollback_breaks(self) -> None:
        self.appliance.apply(policy_for(KEPT, CLOSED) | {"tests": [
            {"name": "app", "from": "10.0.0.2", "to": FAR, "proto": "tcp", "dport": CLOSED, "expect": "allow"}]})

        def expect_warning(*words: object) -> None:
            done = self.appliance.ctl_run("policy", *words)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("warning: inherited policy test 'app' fails: expected allow", done.stdout)
            self.assertFalse(self.appliance.explain(FAR, "tcp", CLOSED)["allowed"])

        expect_warning("rule", "delete", "clients", f"port-{CLOSED}")
        closed = self.appliance.ctl("policy", "status")["revision"]
        self.appliance.apply(policy_for(KEPT, CLOSED))
        expect_warning("rollback", closed)


if __name__ == "__main__":
    main()
