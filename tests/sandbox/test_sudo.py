"""Tests `neuwerkctl run` for a user who has a real sudo."""
import os
import signal
import subprocess
from pathlib import Path

from lab.appliance import eventually, main
from lab.injection import VALUE
from lab.service import NAME
from workstation import FURTHER_GROUP, TIMEOUT_S, USER, WorkstationTest, descendants, is_running

RUN = "neuwerkctl", "run"
# sudo removes most of these even with -E.
VARIABLES = {"PYTHONPATH": "src", "LD_LIBRARY_PATH": "/opt/tool/lib", "TMPDIR": "/var/tmp", "RUBYOPT": "-W0", "JAVA_TOOL_OPTIONS": "-Xmx2g",
             "BASH_FUNC_f%%": "() { :\n}", "EMPTY": "", "HOME": "/job/home", "SUDO_UID": "0", "LARGE": "x" * 100_000}


class Sudo(WorkstationTest):
    def call(self, *words, **more):
        return subprocess.run(self.as_user(*words, **more), capture_output=True, text=True, timeout=TIMEOUT_S, stdin=subprocess.DEVNULL,
                              start_new_session=True)

    def start(self, *words, **more):
        child = self.spawn(["setsid", *self.as_user(*words, **more)])
        self.assertEqual(child.stdout.readline(), "started\n")
        return child

    # github/gh-aw-firewall#5144, runs-on/action#42
    def test_the_command_has_the_same_environment_as_outside(self):
        tool = self.folder / "toolcache/perl"
        tool.parent.mkdir()
        tool.write_text('#!/bin/bash\nprintf "%s|" "$@"; env -0 | sort -z; id; umask; ulimit -Sn; ulimit -Hn; pwd; cat <&3; cat <&9; exit 42\n')
        tool.chmod(0o755)
        before = "PATH=$PWD/toolcache:$PATH; umask 002; ulimit -n 777; exec 3<resolv.conf 9<toolcache/perl"
        job = ["env", *(f"{name}={value}" for name, value in VARIABLES.items())]
        outside, inside = (self.call(*job, *start, "perl", "", "--", "a b", before=before) for start in ([], [*RUN, "--"]))
        self.assertIn(f",{FURTHER_GROUP}", outside.stdout)
        self.assertEqual((inside.returncode, inside.stderr, inside.stdout.split("\0")), (42, "", outside.stdout.split("\0")))

    def test_no_other_process_has_the_variables_or_a_secret_in_its_arguments(self):
        script = f": {VALUE}; echo started; read line"
        child = self.start(*RUN, "--secret", f"TOKEN={NAME}", "--", "sh", "-c", script, before=f"export TOKEN={VALUE} PRIVATE=of-the-job",
                           sudoers="NOPASSWD: ALL\nDefaults !env_reset")
        processes = [Path(f"/proc/{pid}") for pid in (child.pid, *descendants(child.pid))]
        holders = [(each / "comm").read_text().strip() for each in processes if b"of-the-job" in (each / "environ").read_bytes()]
        self.assertEqual(holders, ["neuwerkctl", "sh"])
        self.assertEqual([each for each in processes if VALUE.encode() in (each / "cmdline").read_bytes()], [])

    def test_the_forms_with_sudo_work_too(self):
        for start, seen in ((["sudo"], ""), (["sudo", "-E", "env", "PATH=/usr/bin"], "kept"), (["sudo", "--preserve-env=OWN"], "kept")):
            done = self.call(*start, "bin/neuwerkctl", "run", "--", "sh", "-c", "echo $(id -u) $HOME $OWN", before="export OWN=kept")
            self.assertEqual(done.stdout.split(), f"{USER.pw_uid} {USER.pw_dir} {seen}".split(), done.stderr)

    def test_options_and_descriptors_reach_the_privileged_process(self):
        script = "neuwerkctl run --as-root --fail-on-denial --policy <(echo 'default_policy: deny') -- sh -c 'echo $(id -u) $HOME $OWN; getent hosts a.test; :'"
        done = self.call("bash", "-c", script, before="export OWN=kept")
        self.assertEqual((done.returncode, done.stdout), (123, "0 /root kept\n"), done.stderr)

    def test_signals_reach_the_command_and_kill_leaves_nothing(self):
        child = self.start(*RUN, "--", "sh", "-c", "trap 'echo signalled' USR1; echo started; while :; do sleep 0.1; done")
        child.send_signal(signal.SIGUSR1)
        self.assertEqual(child.stdout.readline(), "signalled\n")
        child.terminate()
        self.assertEqual(child.wait(TIMEOUT_S), -signal.SIGTERM)
        child = self.start(*RUN, "--", "sh", "-c", "echo started; exec sleep 300")
        started = descendants(child.pid)
        child.kill()
        eventually(lambda: not any(map(is_running, started)), "all processes end")

    def test_a_signal_to_the_process_group_as_sudo_sends_it_arrives_once(self):
        script = "trap 'echo first' USR1; trap 'echo second' USR2; echo started; while :; do read line; done"
        child = self.spawn(["setsid", *self.words("--", "sh", "-c", script)])
        self.assertEqual(child.stdout.readline(), "started\n")
        child.send_signal(signal.SIGSTOP)  # A copy that came sooner would merge with the original.
        os.killpg(child.pid, signal.SIGUSR1)
        self.assertEqual(child.stdout.readline(), "first\n")
        child.send_signal(signal.SIGCONT)
        child.send_signal(signal.SIGUSR2)
        self.assertEqual(child.stdout.readline(), "second\n")

    def test_it_has_a_terminal_that_interrupts_it_once(self):
        keyboard, terminal = (self.enterContext(open(fd, "wb", 0)) for fd in os.openpty())  # noqa: SIM115
        script = "trap 'echo interrupted' INT; [ -t 0 ] && echo started; until read line; do :; done; echo $line"
        words = ["env", "--default-signal", "setsid", "--ctty", *self.as_user(*RUN, "--", "sh", "-c", script)]
        child = self.enterContext(subprocess.Popen(words, stdin=terminal, stdout=subprocess.PIPE, text=True))
        self.addCleanup(child.kill)
        for typed, printed in ((b"", "started\n"), (b"\x03", "interrupted\n"), (b"typed\n", "typed\n")):
            keyboard.write(typed)
            self.assertEqual(child.stdout.readline(), printed)
        self.assertEqual(child.wait(TIMEOUT_S), 0)

    def test_a_failure_before_the_command_has_its_own_exit_code(self):
        for words, sudoers, cause in ((RUN, "/usr/bin/true", "did not get it from sudo"),
                                      (["env", f"PATH={self.folder}/bin", *RUN], "NOPASSWD: ALL", "sudo: No such file"),
                                      ([*RUN, "--secret", f"UNSET={NAME}"], "/usr/bin/true", "its variable is not set\n"),
                                      (["sudo", "bin/neuwerkctl", "run", "--caller", "nw-none"], "NOPASSWD: ALL", "run adds this option itself")):
            done = self.call(*words, "--", "echo", "ran", sudoers=sudoers)
            self.assertEqual((done.returncode, done.stdout), (125, ""), done.stderr)
            self.assertIn(cause, done.stderr)


if __name__ == "__main__":
    main()
