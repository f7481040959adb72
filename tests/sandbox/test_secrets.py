"""Tests where `neuwerkctl run` puts a secret, what it says about the other places, and a token that is renewed."""
import os
import re

from lab.appliance import eventually, main
from lab.guest_site import scratch
from lab.injection import VALUE
from lab.origins import Origin, server_context
from lab.service import NAME, OTHER_NAME
from workstation import CURL, USER, WorkstationTest, replace

SECRET, TOKEN = ["--allow", NAME, "--secret", f"TOKEN={NAME}"], f"export TOKEN={VALUE}"


class Secrets(WorkstationTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.upstream.add(OTHER_NAME, cls.upstream.add(NAME))
        cls.secure = Origin(cls.internet, 443, server_context(cls.leaf))
        for origin in (cls.secure, Origin(cls.internet, 80)):
            cls.addClassCleanup(origin.close)

    def sent(self, terminal):
        self.assertEqual(terminal.fetch(f'-H "JOB-TOKEN: $TOKEN" https://{NAME}'), 0)
        return self.secure.visits[-1].headers["job-token"]

    def write_token(self, name):
        path = self.folder / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(VALUE + "\n")
        os.chown(path, USER.pw_uid, USER.pw_gid)
        return path

    # docker/sbx-releases#267
    def test_the_offered_options_fill_a_header_and_a_parameter(self):
        script = f'{CURL} -H "JOB-TOKEN: $TOKEN" -H "X-Vault-Token: $TOKEN" "https://{NAME}/a?page=2&api_key=$TOKEN"'
        before, value = "export TOKEN=made-up+a/b=", "made-up+a/b="
        summary = self.shell(script, *SECRET, before=before).stderr
        visit, advice = self.secure.visits[-1], re.findall(r": --secret (\S+)", summary)
        self.assertEqual((visit.headers["job-token"], visit.headers["x-vault-token"][:8]), (value, "neuwerk-"))
        self.assertEqual(advice, [f"TOKEN={NAME},header=x-vault-token", f"TOKEN={NAME},query=api_key"], summary)
        done = self.shell(script, *SECRET, *(f"--secret={each}" for each in advice), before=before)
        visit = self.secure.visits[-1]
        self.assertEqual((visit.headers["x-vault-token"], visit.target, done.stderr), (value, "/a?page=2&api_key=made-up%2Ba%2Fb%3D", ""))

    def test_a_place_that_no_option_fills_is_named_only_for_the_own_host(self):
        targets = [f"https://{NAME}/bot$TOKEN", f"-d secret=$TOKEN https://{NAME}", f"-u git:$TOKEN http://{NAME}",
                   f'-H "TE: $TOKEN" https://{NAME}', f'-H "X-Other: $TOKEN" https://{OTHER_NAME}']
        codes, summary = self.fetch(targets, *SECRET, "--allow", OTHER_NAME, before=TOKEN)
        places = re.findall(f"{NAME} got the placeholder of TOKEN (.*);", summary)
        self.assertEqual(places, ["in the path of a request", "in the body of a request", "over plain HTTP", "in the header te"], summary)
        self.assertEqual((codes, len(summary.splitlines()), "--secret" in summary), ([0] * 5, 4, False))

    # nolabs-ai/nono#604, omnigent-ai/omnigent#3247
    def test_a_renewed_token_applies_and_stays_hidden(self):
        for name in ("beside-others", "alone/token"):
            path = self.write_token(name)
            terminal = self.terminal(*SECRET, "--secret-file", f"TOKEN={name}", "--log", "renewal.log", before=f"rm -f renewal.log; export COPY=x{VALUE}")
            placeholder = terminal.ask("echo $TOKEN")
            self.assertEqual((self.sent(terminal), terminal.ask(f"cat {name}; echo $COPY")), (VALUE, f"{placeholder}x{placeholder}"))
            for renew, value in ((type(path).write_text, "made-up-in-place"), (replace, "made-up-renamed")):
                renew(path, value)
                eventually(lambda terminal=terminal, value=value: self.sent(terminal) == value, "the server gets the new token")
                self.assertEqual(terminal.ask(f"cat {name}"), placeholder)
            path.write_text("")
            eventually(lambda: "the previous value still applies" in (self.folder / "renewal.log").read_text(), "it warns")
            self.assertEqual(self.sent(terminal), "made-up-renamed")
        path.with_suffix(".new").write_text(VALUE)
        self.assertEqual(terminal.ask("ls alone"), "token")

    def test_a_token_that_only_root_can_read_is_followed_unless_the_command_could_redirect_its_path(self):
        protected = self.enterContext(scratch())
        protected.chmod(0o755)
        (path := protected / "token").touch(0o600)
        path.write_text(VALUE)
        terminal = self.terminal(*SECRET, "--secret-file", f"TOKEN={path}")
        self.assertEqual(self.sent(terminal), VALUE)
        path.write_text("made-up-renewed")
        eventually(lambda: self.sent(terminal) == "made-up-renewed", "the server gets the new token")
        (self.folder / "link").symlink_to(path)
        done = self.run_words(*SECRET, "--secret-file", "TOKEN=link", "--", "true")
        self.assertEqual((done.returncode, "Permission denied" in done.stderr), (125, True), done.stderr)

    def test_a_mistake_is_reported_without_the_value(self):
        (self.folder / "of-root").write_text(VALUE)
        (self.folder / "of-root").chmod(0o600)
        self.write_token("empty").write_text("\n")
        os.mkfifo(self.folder / "pipe")
        for options, code, cause in ((f"--secret TOKEN={NAME},{VALUE}", 2, ",header=NAME"), (f"--secret TOKEN={NAME},header=Host", 2, "routes a request"),
                                     (f"--secret TOKEN={NAME},", 2, ",header=NAME"), (f"--secret-file {VALUE}", 2, "a variable and a file"),
                                     ("--secret-file OTHER=empty", 2, "needs --secret"), ("--secret-file TOKEN=a --secret-file TOKEN=b", 2, "only once"),
                                     ("--secret-file TOKEN=of-root", 125, "Permission denied"), ("--secret-file TOKEN=empty", 125, "is empty"),
                                     ("--secret-file TOKEN=pipe", 125, "not a regular file"), ("--secret-file TOKEN=none", 125, "No such file")):
            done = self.run_words(*SECRET, *options.split(), "--", "echo", "ran", before=TOKEN)
            self.assertEqual((done.returncode, done.stdout, cause in done.stderr, VALUE in done.stderr), (code, "", True, False), done.stderr)


if __name__ == "__main__":
    main()
