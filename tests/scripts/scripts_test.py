"""Shell scripts over commands that only pretend: what an interrupted run leaves does not break the next."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import unity
from suite.report import findings_in

SCRIPTS = Path(__file__).resolve().parent.parent.parent / "scripts"


class Pretence(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)

    def pretend(self, name, body):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{body}\n")
        path.chmod(0o755)

    def run_bash(self, *words):
        environment = {**os.environ, "PATH": f"{self.folder}/bin:{os.environ['PATH']}", "FOLDER": str(self.folder),
                       "DPKG_ROOT": str(self.folder)}
        return subprocess.run(["bash", *words], env=environment, capture_output=True, text=True)


class InstallDeps(Pretence):
    """One package is missing: jq, unless a test says otherwise."""

    def install(self, *groups: str, apt_get: str = "", update: str = "", missing: str = "jq", release: str = "bookworm") -> subprocess.CompletedProcess:
        self.pretend("bin/id", "echo 0")
        self.pretend("bin/dpkg-query", "shift 2; for each; do "
                                       f'[ $each = {missing} ] || echo "$each install ok installed"; done; exit 1')
        self.pretend("bin/dpkg", "exit 0")
        self.pretend("bin/apt-get", 'echo "$*" >>"$FOLDER/asked"\n'
                                    'case "$*" in *--simulate*) echo "Inst jq (1.6)"; echo "Inst systemd [252.1] (252.2)" ;; '
                                    f'install*) {apt_get or ":"} ;; update*) {update or ":"} ;; esac')
        for name in ("systemctl", "update-rc.d"):
            self.pretend(f"bin/{name}", f'echo "{name} $*" >>"$FOLDER/asked"')
        self.pretend("scripts/lib/fetch_crates.py", "echo crates fetched")
        self.pretend("scripts/lib/fetch_npm.sh", "exit 0")
        self.pretend("scripts/lib/fetch_python.sh", 'echo "Python: $*"')
        self.pretend("scripts/lib/check_toolchain.sh", "exit 0")
        self.pretend("scripts/lib/fetch_glewlwyd.sh", "exit 0")
        self.pretend("scripts/lib/fetch_kernels.sh", "exit 0")
        self.pretend("scripts/lib/fetch_promtool.sh", "exit 0")
        self.pretend("etc/os-release", f"VERSION_CODENAME={release} PRETTY_NAME='Some Linux'")
        self.pretend("lib/systemd/system/ssh.service", "")
        (self.folder / "usr" / "sbin").mkdir(parents=True, exist_ok=True)
        for name in ("apt.sh", "platform.sh"):
            shutil.copy(SCRIPTS / "lib" / name, self.folder / "scripts/lib")
        shutil.copy(SCRIPTS / "install-deps", self.folder / "scripts")
        return self.run_bash(self.folder / "scripts" / "install-deps", *groups)

    def asked(self) -> str:
        path = self.folder / "asked"
        return path.read_text() if path.exists() else ""

    def test_a_package_that_only_had_to_be_configured_is_no_failure(self) -> None:
        done = self.install(apt_get="echo jq is already the newest version")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("crates fetched", done.stdout)

    def test_a_failure_of_apt_is_one_and_progress_shows_until_then(self) -> None:
        done = self.install(apt_get="echo Unpacking jq; echo E: no space left >&2; exit 100")
        self.assertEqual(done.returncode, 1)
        self.assertIn("install-deps: Unpacking jq", done.stdout)
        self.assertIn("no space left", done.stderr)
        self.assertNotIn("crates fetched", done.stdout)

    def test_each_group_installs_what_it_needs_and_no_word_everything(self) -> None:
        only = {"nginx-light": ["bench", "test"], "etcd-server": ["bench"], "clang-format-16": ["test"],
                "nftables": ["test", "bench"], "ninja-build": ["demo", "test", "bench"]}
        for package, groups in only.items():
            for words in (["demo"], ["test"], ["bench"], ["demo", "test"], []):
                (self.folder / "asked").unlink(missing_ok=True)
                done = self.install(*words, missing=package)
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertEqual(package in self.asked(), not words or bool(set(words) & set(groups)), (package, words))

    def test_each_distribution_gets_its_own_names(self) -> None:
        for release, name in (("bookworm", "clang-16"), ("trixie", "clang-17"), ("noble", "libconfig9")):
            self.assertIn(name, self.install("test", missing=name, release=release).stdout)
        self.assertNotIn("bpftool", self.install("demo", missing="bpftool", release="noble").stdout)

    def test_a_required_upgrade_is_named_before_it_happens(self) -> None:
        self.assertRegex(self.install(apt_get="echo Unpacking jq").stdout, r"1 packages are new\n.*upgrade of: systemd\n.*Unpacking")
        self.assertIn("--no-upgrade --no-remove -y", self.asked())

    def test_an_unknown_group_is_refused_with_the_usage(self) -> None:
        done = self.install("dmeo")
        self.assertEqual((done.returncode, self.asked()), (2, ""))
        self.assertIn("install-deps [demo|test|bench]", done.stdout)

    def test_nothing_is_asked_of_apt_when_nothing_is_missing(self) -> None:
        done = self.install(missing="none")
        self.assertEqual((done.returncode, self.asked(), done.stderr), (0, "", ""))

    def test_a_server_starts_neither_when_it_is_installed_nor_at_boot(self) -> None:
        policy = self.folder / "usr" / "sbin" / "policy-rc.d"
        ask = 'for each in nginx.service etcd ssh; do "$DPKG_ROOT/usr/sbin/policy-rc.d" $each start; echo $each $?; done >"$FOLDER/policy"'
        done = self.install("bench", missing="nginx-light", apt_get=f'touch "$FOLDER/lib/systemd/system/nginx.service"; {ask}')
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((self.folder / "policy").read_text(), "nginx.service 101\netcd 101\nssh 0\n")
        self.assertFalse(policy.exists())
        self.assertIn("systemctl disable --no-reload nginx.service", self.asked())
        self.assertNotIn("ssh", self.asked(), "it was there before")

    def test_a_policy_that_a_killed_run_left_forbids_nothing_and_is_replaced(self) -> None:
        policy = self.folder / "usr" / "sbin" / "policy-rc.d"
        self.install("bench", missing="nginx-light", apt_get='cp "$DPKG_ROOT/usr/sbin/policy-rc.d" "$FOLDER/left"')
        shutil.copy(self.folder / "left", policy)
        self.assertEqual(subprocess.run([policy, "nginx", "start"]).returncode, 0)
        self.install("bench", missing="nginx-light")
        self.assertFalse(policy.exists())
        policy.write_text("#!/bin/sh\nexit 101 # Docker's\n")
        self.install("bench", missing="nginx-light")
        self.assertIn("Docker", policy.read_text())

    def test_another_apt_is_waited_for(self) -> None:
        busy = ('[ -e "$FOLDER/second" ] || { touch "$FOLDER/second"; '
                'echo "E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 71 (apt)" >&2; exit 100; }')
        for step in ("apt_get", "update"):
            (self.folder / "second").unlink(missing_ok=True)
            done = self.install(**{step: busy})
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("waiting for another apt or dpkg", done.stdout)
            self.assertIn("process 71", done.stdout)

    def test_a_machine_without_a_network_is_told_so(self) -> None:
        done = self.install(update="echo W: Failed to fetch http://x/InRelease  Temporary failure resolving x >&2",
                            apt_get="echo E: Unable to locate package jq >&2; exit 100")
        self.assertEqual(done.returncode, 1)
        self.assertIn("is there a network", done.stderr)

    def test_another_distribution_is_named(self) -> None:
        done = self.install(apt_get="echo E: Unable to locate package jq >&2; exit 100")
        self.assertEqual(done.returncode, 1)
        self.assertIn("this is Some Linux", done.stderr)


class Privileges(Pretence):
    def test_a_namespace_that_an_interrupted_probe_left_is_no_missing_privilege(self):
        self.pretend("bin/awk", "echo 1ffffffffff")  # every capability
        self.pretend("bin/ip", 'case $2 in add) mkdir "$FOLDER/$3" ;; delete) rmdir "$FOLDER/$3" ;; esac')
        for name in ("mount", "umount", "bpftool"):
            self.pretend(f"bin/{name}", "exit 0")
        (self.folder / "nw-demo-probe").mkdir()
        done = self.run_bash("-euc", f". {SCRIPTS}/lib/privileges.sh; nw_missing_privileges")
        self.assertEqual((done.returncode, done.stdout), (0, ""), done.stderr)
        self.assertFalse((self.folder / "nw-demo-probe").exists())


class Report(Pretence):
    def test_what_failed_is_named_with_its_first_errors(self) -> None:
        report = self.folder / "unit.xml"
        report.write_text(
            '<testsuite><testcase name="base_test" status="run" time="1.0"><system-out>ERROR: not mine</system-out></testcase>'
            '<testcase name="e2e_links" status="fail" time="600.4"><system-out>setting up\n'
            "FAIL: test_a_cable (links.Links)\nAssertionError: 3 != 4\n</system-out></testcase></testsuite>")
        self.assertEqual(list(findings_in(report)), [
            "unit: e2e_links failed after 600 s", "    FAIL: test_a_cable (links.Links)", "    AssertionError: 3 != 4"])


class Unity(unittest.TestCase):
    def test_a_word_of_ones_own_is_never_shared(self) -> None:
        alone = "namespace {\nint limit(int n)\n{\n\treturn n;\n}\n} // namespace\n"
        texts = {"a.cpp": alone, "b.cpp": "int b = limit(1);\n", "c.cpp": "int c = it.limit(1);\n", "d.cpp": alone}
        batches = unity.batches_of({name: unity.read(text) for name, text in texts.items()})
        self.assertEqual(sorted(name for batch in batches for name in batch), sorted(texts))
        for batch in batches:
            self.assertFalse({"a.cpp", "b.cpp"} <= set(batch) or {"a.cpp", "d.cpp"} <= set(batch) or
                             {"b.cpp", "d.cpp"} <= set(batch), batches)

    def test_a_new_file_moves_few_others(self) -> None:
        def batches(count: int) -> set[tuple[str, ...]]:
            return {tuple(batch) for batch in unity.batches_of({f"{n}.cpp": unity.Source(set(), set()) for n in range(count)})}

        self.assertLessEqual(len(batches(40) - batches(39)), 3)


if __name__ == "__main__":
    unittest.main()
