"""Tests the options of `neuwerkctl run` for CI, and the jobs of the guide."""
import base64
import json
import re
import shlex
import subprocess
from pathlib import Path
from types import SimpleNamespace

import yaml
from lab.appliance import BINARIES, ROOT, main
from lab.hosts import FAR
from lab.injection import VALUE, files_with_value, has_value, read_routes
from lab.origins import Origin, server_context
from lab.service import NAME, OTHER_NAME
from registries import publish_wheel, serve_files
from workstation import CURL, TIMEOUT_S, WorkstationTest

GUIDE = (ROOT / "docs/operate/run-in-ci.md").read_text()
PYPI = INDEX, FILES = "pypi.org", "files.pythonhosted.org"
APPLIANCE_FILES = "sys/fs/bpf/appliance"


def examples(language):
    return [yaml.safe_load(block) for block in re.findall(f"```{language}\n(.*?)```", GUIDE, re.DOTALL)]


class Options(WorkstationTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.upstream.add(OTHER_NAME, cls.upstream.add(NAME))
        cls.plain, cls.secure = Origin(cls.internet, 80), Origin(cls.internet, 443, server_context(cls.leaf))
        for origin in (cls.plain, cls.secure):
            cls.addClassCleanup(origin.close)

    def test_the_report_has_the_form_of_the_guide(self):
        done = self.shell(f"{CURL} https://{NAME}; {CURL} example.net; true", "--allow", NAME, "--report", "report.json", "--fail-on-denial")
        self.assertEqual(done.returncode, 123, done.stderr)
        expected = examples("json")[0] | {"allowed": [{"host": NAME, "protocol": "tcp", "port": 443}]}
        self.assertEqual(json.loads((self.folder / "report.json").read_text()), expected)
        self.assertEqual([self.shell(script, "--fail-on-denial").returncode for script in ("true", f"{CURL} {FAR}; exit 3")], [0, 3])

    def test_root_changes_owners_only_with_its_option_and_never_its_network(self):
        script = """touch owned; chown 5 owned && echo owner; setpriv --reuid=5 true && echo user
            for change in 'ip link set eth0 down' 'mount -t tmpfs none /mnt' 'sysctl -w net.ipv4.ip_forward=1' 'nsenter -t 1 -n true'; do
                $change >/dev/null && echo "$change"; done; rm owned"""
        for options, expected in (([], []), (["--as-root"], ["owner", "user"])):
            done = self.shell(script, *options, before="unset SUDO_UID SUDO_GID; cd /run")
            self.assertEqual(done.stdout.split(), expected, done.stderr)

    def test_only_the_named_host_gets_a_secret_and_nothing_else_has_it(self):
        terminal = self.terminal("--allow", NAME, "--allow", OTHER_NAME, "--secret", f"TOKEN={NAME}", "--report", "secret.json", "--log", "secret.log",
                                 before=f"export TOKEN={VALUE} COPY=x-{VALUE} GITHUB_STEP_SUMMARY=step.md")
        placeholder, bearer = terminal.ask("echo $TOKEN"), '-H "Authorization: Bearer $TOKEN"'
        for origin, target, expected in (
                (self.secure, f"{bearer} https://{NAME}", f"Bearer {VALUE}"),
                (self.secure, f"-u git:$TOKEN https://{NAME}", "Basic " + base64.b64encode(f"git:{VALUE}".encode()).decode()),
                (self.secure, f"{bearer} https://{OTHER_NAME}", f"Bearer {placeholder}"), (self.plain, f"{bearer} {NAME}", f"Bearer {placeholder}")):
            self.assertEqual((terminal.fetch(target), origin.visits[-1].headers["authorization"]), (0, expected))
        appliance = Path(f"/proc/{terminal.process.pid}/root/{APPLIANCE_FILES}")
        outputs = read_routes(SimpleNamespace(socket=appliance / "run/neuwerkd.sock"))
        self.assertIn(placeholder.encode(), outputs["/api/v1/policy"])
        self.assertEqual([path for part in ("state", "run", "secrets") for path in files_with_value(appliance / part)], [])
        self.assertEqual(terminal.ask(f"find /{APPLIANCE_FILES} /proc/*/root/{APPLIANCE_FILES} -mindepth 1 2>/dev/null"), "")
        outputs["command"] = terminal.ask("env; cat /proc/*/environ /proc/*/cmdline 2>&1").encode()
        outputs |= {"log": (appliance / "log").read_bytes(), "summary": terminal.finish().encode()}
        self.assertEqual(([name for name, content in outputs.items() if has_value(content)], files_with_value(self.folder)), ([], []))

    def test_a_secret_in_the_arguments_is_replaced(self):
        done = self.run_words("--secret", f"TOKEN={NAME}", "--", "sh", "-c", f": {VALUE}; cat /proc/*/cmdline", before=f"export TOKEN={VALUE}")
        self.assertIn(": neuwerk-", done.stdout)
        self.assertNotIn(VALUE, done.stdout)


class Jobs(WorkstationTest):
    further_names = PYPI

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for name in PYPI:
            cls.upstream.add(name)
        publish_wheel(cls.folder / "web", FILES)
        cls.enterClassContext(serve_files(cls.internet, cls.folder / "web", 443, cls.leaf))

    def run_job(self, command, variables, requirement):
        """A job with --as-root runs as root, and the other one as a user who has sudo."""
        (self.folder / "requirements.txt").write_text(requirement)
        before = f"rm -rf wheels network.json step.md; export PATH=$PATH:{BINARIES} PIP_CONFIG_FILE=/dev/null PIP_CERT=$SSL_CERT_FILE PIP_RETRIES=0"
        start = self.on_machine if "--as-root" in command else self.as_user
        done = subprocess.run(start("sh", "-c", command, before=f"{before}; {variables}"), capture_output=True, text=True, timeout=TIMEOUT_S)
        report = json.loads((self.folder / "network.json").read_text())
        self.assertEqual(([each["host"] for each in report["allowed"]], len([*self.folder.glob("wheels/*.whl")])), ([FILES, INDEX], 1), done.stderr)
        return done.returncode, [each["allow"] for each in report["denied"]]

    def test_both_jobs_pass_and_fail_for_a_further_host(self):
        github, gitlab = examples("yaml")
        jobs = {gitlab["build"]["script"][0]: "unset SUDO_UID SUDO_GID; export CI=true GITLAB_CI=true",
                github["jobs"]["build"]["steps"][1]["run"]: f"export CI=true GITHUB_STEP_SUMMARY={shlex.quote(str(self.folder / 'step.md'))}"}
        for command, variables in jobs.items():
            self.assertEqual(self.run_job(command, variables, "sample"), (0, []))
            self.assertEqual(self.run_job(command, variables, f"--extra-index-url https://{NAME}/simple\nsample"), (123, [NAME]))
        self.assertIn(f"--allow {NAME}", (self.folder / "step.md").read_text())


if __name__ == "__main__":
    main()
