"""The Tab key of bash, zsh and fish completes the names of groups, rules and feeds from a running appliance.

Each link is a bug that the completion of another program has had.
"""
import socket
import time
from collections.abc import Iterator

from lab.appliance import BINARIES, Appliance, LiveTest, main, rule
from lab.shells import START, Shell

# Each starts with other letters, so that one Tab completes it.
SPECIAL = ["a1 two words", "a2 it's", 'a3 "quoted"', "a4 $(touch ran)", "a5 `touch ran`", "a6 (touch ran); $HOME * !! \\ & #",
           "a7 größe", "a8 ends'", 'a9=x@y"']
GROUPS = {"clients": ["web", "ssh"], "servers": ["updates", "tcp:443", "esc\x1b[31m", "two\nlines"], "floor 2: lab": SPECIAL,
          "quotes": ["'both\""]}
POLICY = {"default_policy": "allow", "source_groups": [
    {"id": group, "mode": "enforce", "sources": {"cidrs": [f"10.0.{number}.0/24"]},
     "rules": [rule(name, "allow", proto="tcp", dst_ports=[1000 + place]) for place, name in enumerate(rules)]}
    for number, (group, rules) in enumerate(GROUPS.items())]}
LAB_RULE = "policy rule get 'floor 2: lab' "
CONTEXT = "site:one"
SERVER = "127.0.0.1:8443"  # in the namespace of the appliance
UNANSWERED_LIMIT_S = 6  # An ordinary request waits for 10 s.


class Completion(LiveTest):
    @classmethod
    def make(cls) -> Appliance:
        return Appliance("completion", policy=POLICY)

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        node = cls.appliance
        cls.home = node.directory / "home"
        cls.home.mkdir()
        (cls.home / "api.sock").symlink_to(node.socket)
        node.ctl("feed", "add", "partners", "--file", "-", input="203.0.113.7\n")
        (cls.home / "token").write_text(node.ctl("auth", "token", "mint", "--sub", "alice")["token"])
        (cls.home / "ca.crt").symlink_to(node.directory / "state" / "http-tls" / "ca.crt")
        done = node.gate.run("env", "-u", "XDG_CONFIG_HOME", f"HOME={cls.home}", BINARIES / "neuwerkctl", "context", "set", CONTEXT, "--server", SERVER,
                             "--ca", cls.home / "ca.crt", "--token-file", cls.home / "token")
        assert done.returncode == 0, done.stderr

    def shells(self, socket_name: str = "api.sock") -> Iterator[Shell]:
        """Yields each shell. A line without options connects to this socket in the home directory."""
        for name in START:
            shell = Shell(name, self.home, self.appliance.gate.command(), NEUWERK_SOCKET=str(self.home / socket_name), SITE=CONTEXT)
            self.addCleanup(shell.close)
            yield shell

    def check(self, expected: dict[str, str], socket_name: str = "api.sock") -> None:
        """After a Tab, each line ends in the expected word. Nothing on it or in a name has run, and no error is visible."""
        for shell in self.shells(socket_name):
            for line, word in expected.items():
                with self.subTest(shell=shell.name, line=line):
                    self.assertEqual(shell.complete(line)[-1], word, shell.screen)
                    self.assertNotRegex(shell.screen, "neuwerkctl:|waiting|rror|nknown|not found")
                    self.assertFalse((self.home / "ran").exists())

    def test_groups_rules_and_feeds_are_offered_where_they_belong(self) -> None:
        self.check({"policy rule get cl": "clients", "policy rule delete --message m clients w": "web", "feed show p": "partners",
                    "threat list --feed p": "partners", "audit list -n 5 --group se": "servers", "events --group=cl": "--group=clients",
                    "flow list --rule clients/w": "clients/web", "history --rule up": "updates",
                    "policy rule get clients up": "up", "history --group clients --rule up": "up", "feed add pa": "pa",
                    "history --name cl": "cl", "policy rule set clients web tok": "token", "feed sh": "show"})

    def test_a_name_with_spaces_quotes_or_substitutions_stays_one_word_of_text(self) -> None:
        # https://github.com/scop/bash-completion/pull/1140
        self.check({LAB_RULE + name[:2]: name for name in SPECIAL})

    def test_a_name_is_completed_after_a_backslash_or_inside_quotes(self) -> None:
        # https://github.com/clap-rs/clap/pull/1444
        self.check({LAB_RULE + quote + name[:2]: name for name in SPECIAL for quote in "'\""} | {LAB_RULE + r"a1\ t": SPECIAL[0]} |
                   {"policy rule get quotes " + quote: GROUPS["quotes"][0] for quote in ("", "'", '"')})

    def test_a_colon_or_an_equals_sign_does_not_split_a_name_or_an_option(self) -> None:
        # https://github.com/kubernetes/kubectl/issues/1157
        self.check({f"--context {CONTEXT} policy rule get servers tcp:": "tcp:443", f"--context={CONTEXT} history --rule=tcp:4": "--rule=tcp:443",
                    f"--context {CONTEXT} {LAB_RULE}a9=x@": SPECIAL[8]}, "missing.sock")

    def test_the_options_on_the_line_select_the_appliance(self) -> None:
        # https://github.com/kubernetes/kubectl/issues/1366
        self.check({"feed show p": "p", "--socket api.sock feed show p": "partners", "feed show --socket=api.sock p": "partners",
                    "--socket ~/api.sock -o yaml feed show p": "partners", '--context "$SITE" feed show p': "partners",
                    f"--server https://{SERVER} --ca ca.crt --token-file token feed show p": "partners"}, "missing.sock")

    def test_a_tab_runs_nothing_that_is_on_the_line(self) -> None:
        # https://github.com/spf13/cobra/issues/2096
        self.check({"policy rule delete --message '$(touch ran) (touch ran)' cl": "clients", '--socket "(touch ran)" feed show p': "p",
                    "feed delete partners": "partners"})
        self.assertEqual([feed["name"] for feed in self.appliance.ctl("feed", "list")], ["partners"])

    def test_a_name_with_control_characters_is_not_offered(self) -> None:
        self.check({"policy rule get servers esc": "esc", "policy rule get servers tw": "tw", "policy rule get servers li": "li"})

    def test_a_refusal_offers_nothing_and_prints_nothing(self) -> None:
        # https://github.com/spf13/cobra/issues/1710
        self.check({f"--server {SERVER} --ca ca.crt feed show p": "p", f"--server {SERVER} --token-file token feed show p": "p",
                    "--debug --context other feed show p": "p", "--socket missing.sock feed show ": "show"})

    def test_the_prompt_does_not_wait_for_a_token_on_standard_input(self) -> None:
        # https://github.com/kubernetes/kubectl/issues/930
        self.check({f"--server {SERVER} --ca ca.crt --token-file - feed show p": "p"})

    def test_an_appliance_that_never_answers_delays_the_prompt_only_briefly(self) -> None:
        # https://github.com/evanlucas/fish-kubectl-completions/issues/1
        listener = self.enterContext(socket.socket(socket.AF_UNIX))
        listener.bind(str(self.home / "silent.sock"))
        listener.listen(16)
        for shell in self.shells("silent.sock"):
            with self.subTest(shell=shell.name):
                begin = time.monotonic()
                self.assertEqual(shell.complete("feed show p")[-1], "p")
                self.assertLess(time.monotonic() - begin, UNANSWERED_LIMIT_S)


if __name__ == "__main__":
    main()
