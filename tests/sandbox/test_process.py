"""Tests the user, the terminal, the signals and the end of a command under `neuwerkctl run`."""
import os
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.appliance import eventually, main, measured
from lab.origins import Origin
from lab.privileges import check_processes
from workstation import TIMEOUT_S, USER, WorkstationTest, descendants, is_running

BOUNDING_SET = f"{1 << 10 | 1 << 13:016x}"  # A program with such a file capability, as ping has, could not start otherwise.


class Process(WorkstationTest):
    def start(self, script, *wrapper, stdin=subprocess.DEVNULL):
        child = self.enterContext(subprocess.Popen([*wrapper, *self.words("--", "sh", "-c", script)], stdin=stdin, stdout=subprocess.PIPE, text=True))
        self.addCleanup(child.kill)
        self.assertEqual(child.stdout.readline(), "started\n")
        return child

    def test_it_has_its_arguments_its_user_and_no_privileges(self):
        script = 'printf "%s|" "$@"; id -u; id -G; echo $HOME; ls /proc/$$/fd; grep -E "^(Cap|NoNew|SigBlk)" /proc/self/status | cut -f2; exit 42'
        begin = time.monotonic()
        done = self.run_words("--", "sh", "-c", script, "-", "[a,b]", "", "--help", "--", before="exec 7</dev/null")
        measured(f"a run without traffic takes {time.monotonic() - begin:.1f} s")
        self.assertEqual((done.returncode, done.stderr), (42, ""))
        self.assertEqual(done.stdout.split(), [f"[a,b]||--help|--|{USER.pw_uid}", str(USER.pw_gid), USER.pw_dir, *"0127", *["0" * 16] * 4, BOUNDING_SET, "0" * 16, "1"])

    def test_root_cannot_change_the_network_either(self):
        done = self.shell("id -u; ip route del 169.254.0.0/16 || ls /proc/1/root", before="unset SUDO_UID SUDO_GID")
        self.assertEqual(done.stdout, "0\n")
        self.assertIn("Permission denied", done.stderr)

    def test_it_keeps_its_terminal_and_its_signals(self):
        keyboard, terminal = (self.enterContext(open(fd, "wb", 0)) for fd in os.openpty())  # noqa: SIM115
        script = "trap 'echo interrupted' INT; [ -t 0 ] && echo started; while :; do sleep 0.1; done"
        child = self.start(script, "env", "--default-signal", "setsid", "--ctty", stdin=terminal)
        keyboard.write(b"\x03")
        self.assertEqual(child.stdout.readline(), "interrupted\n")
        names = {Path(f"/proc/{pid}/comm").read_text().strip(): pid for pid in Path(f"/proc/{child.pid}/task/{child.pid}/children").read_text().split() if is_running(pid)}
        check_processes(lambda script: self.machine.run("sh", "-c", script).stdout, names["neuwerkd"])
        child.terminate()
        self.assertEqual((child.wait(TIMEOUT_S), child.stdout.read()), (-signal.SIGTERM, ""))

    def test_kill_leaves_nothing_and_the_machine_never_changes(self):
        def state():
            return self.machine.run("sh", "-c", f"ip -br link; ip route show table all; ip rule; sysctl net.ipv4.ip_local_port_range; ls -A {self.folder}").stdout
        before, child = state(), self.start("setsid sleep 300 & echo started; wait")
        started = descendants(child.pid)
        self.assertEqual((state(), len(started) >= 7), (before, True))
        child.kill()
        eventually(lambda: not any(map(is_running, started)), "all processes end")
        self.assertEqual(state(), before)

    def test_a_mistake_is_reported_before_the_command_runs(self):
        (self.folder / "typo.yaml").write_text("source_group: []\n")
        (self.folder / "secret.yaml").touch(0o600)
        for options, code, cause in (("--allow https://a.test --", 2, "without a URL"), ("--allow a.test:0 --", 2, "1 to 65535"), ("--audit", 2, "put --"),
                                     ("--policy typo.yaml --", 125, "typo.yaml"), ("--policy secret.yaml --", 125, "Permission denied"),
                                     ("--learn /run/new.yaml --", 125, "Permission denied"), ("-- no-such-program", 127, "no-such-program")):
            done = self.run_words(*options.split(), "echo", "ran")
            self.assertEqual((done.returncode, done.stdout), (code, ""), done.stderr)
            self.assertIn(cause, done.stderr)

    def test_ten_runs_at_once_each_have_their_own_policy(self):
        names = [f"host{number}.origin.test" for number in range(10)]
        for name in names:
            self.upstream.add(name)
        self.addCleanup(Origin(self.internet, 80).close)
        script = f"for name in {' '.join(names)}; do curl -qfs -o /dev/null $name && echo $name; done"
        with ThreadPoolExecutor(len(names)) as pool:
            runs = list(pool.map(lambda name: self.shell(script, "--allow", name), names))
        self.assertEqual([(done.stdout.strip(), done.stderr.count("--allow")) for done in runs], [(name, 9) for name in names], runs)


if __name__ == "__main__":
    main()
