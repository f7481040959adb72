"""Tests that no process that reads the network is root, and that root's files and directories still work."""
import json
import os
import signal
import subprocess
import unittest
from pathlib import Path

from lab.appliance import BINARIES, Appliance, eventually, main, policy_of, rule
from lab.privileges import check_processes, list_processes

HTTP_RULE = rule("head", "allow", proto="tcp", dst_ports=[80], tls={"mode": "intercept", "http": {"request": {"methods": ["HEAD"]}}})
PING_RULE = rule("ping", "allow", proto="icmp", icmp_types=[8])


def run(script):
    return subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True).stdout


def has_ended(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().split()[2] == "Z"
    except OSError:
        return True


class Privileges(unittest.TestCase):
    def appliance(self):
        return self.enterContext(Appliance("privileges", start=False))

    def serve(self, appliance, *rules):
        appliance.start()
        appliance.apply(policy_of(PING_RULE, *rules))
        appliance.warm_up()

    def test_each_process_has_only_its_own_privileges_and_the_helper_ends_with_the_daemon(self):
        appliance = self.appliance()
        self.serve(appliance, HTTP_RULE, {**rule("ssh", "allow", proto="tcp", dst_ports=[22]), "expires": "2099-01-01T00:00:00Z"})
        eventually(lambda: {"neuwerk-expiry", "neuwerk-proxy"} <= list_processes(run, appliance.daemon.pid).keys(), "all processes")
        processes = check_processes(run, appliance.daemon.pid)
        self.assertNotEqual(processes["neuwerkd"].users, processes["neuwerk-proxy"].users)
        helper = processes["neuwerk-helper"].pid
        held = run(f"ls -l /proc/{appliance.daemon.pid}/fd")
        self.assertIn("bpf-map", held)
        self.assertNotRegex(held, "bpf-prog|bpf.link")
        appliance.daemon.kill()
        eventually(lambda: has_ended(helper), "the helper ends")
        appliance.start()
        os.kill(check_processes(run, appliance.daemon.pid)["neuwerk-helper"].pid, signal.SIGKILL)
        self.assertEqual(eventually(appliance.daemon.exit_code, "neuwerkd ends"), 1)
        self.assertIn("the privileged helper has ended", appliance.log())
        appliance.warm_up()

    def test_a_start_takes_over_roots_files_but_follows_no_link_of_the_daemons_user(self):
        appliance = self.appliance()
        self.serve(appliance)
        state, foreign = Path(appliance.config["paths"]["state"]), appliance.directory / "foreign"
        user = state.stat().st_uid
        appliance.stop()
        run(f"chown -R root: {state}")
        appliance.start()
        self.assertEqual({each.stat().st_uid for each in state.rglob("*.db")}, {user})
        appliance.stop()
        foreign.mkdir()
        (foreign / "file").touch()
        (state / "hard").hardlink_to(foreign / "file")
        (state / "http-tls").rename(state / "tls")
        for name in ("http-tls", "soft"):
            (state / name).symlink_to(foreign)
            os.lchown(state / name, user, user)
        appliance.launch()
        eventually(lambda: appliance.http("/health")[0], "the daemon runs")
        appliance.stop()
        appliance.config["cluster"] = {"token_path": str(state / "soft/token")}
        done = appliance.gate.run(BINARIES / "neuwerkd", "--config", appliance.write_config(), "token", "create", "--kid", "new")
        self.assertIn("soft/token.new: Permission denied", done.stderr)
        self.assertEqual([each.stat().st_uid for each in (foreign, *foreign.iterdir())], [0, 0])

    def test_configured_files_work_where_only_root_may_read_and_write(self):
        appliance = self.appliance()
        private = appliance.directory / "private"
        private.mkdir(0o700)
        appliance.socket = private / "api.sock"
        appliance.config["paths"]["socket"] = str(appliance.socket)
        appliance.config["http"] = {"cert_path": str(private / "node.crt"), "key_path": str(private / "node.key")}
        appliance.config["log_export"] = {"outputs": [{"type": "file", "path": str(private / "events.jsonl")}]}
        appliance.write_config().chmod(0o600)
        for name, port in (("first", 80), ("second", 81)):
            (private / name).write_text(json.dumps(policy_of(PING_RULE, rule(name, "allow", proto="tcp", dst_ports=[port]))))
            appliance.config["policy"]["file"] = str(private / name)
            if appliance.daemon:
                appliance.write_config()
                os.kill(appliance.daemon.pid, signal.SIGHUP)
            else:
                appliance.start()
            eventually(lambda name=name: name in json.dumps(appliance.ctl("policy", "get")), f"the {name} policy")
        check_processes(run, appliance.daemon.pid)
        self.assertEqual((appliance.answer_to("wrong"), (private / "node.key").stat().st_mode & 0o777), ("401", 0o600))
        appliance.client.run("curl", "-m", 1, "http://198.51.100.10:82/")
        eventually(lambda: (private / "events.jsonl").exists() and (private / "events.jsonl").read_text(), "a log record")
        self.assertEqual(appliance.stop(), 0)
        self.assertFalse(appliance.socket.exists())

    def test_directories_below_a_private_one_work_and_a_shared_one_is_refused(self):
        appliance = self.appliance()
        appliance.directory.chmod(0o700)
        self.serve(appliance)
        self.assertIn("can read every file", appliance.log())
        self.assertEqual(appliance.directory.stat().st_mode & 0o777, 0o700)
        appliance.stop()
        appliance.config["paths"]["state"] = "/var/tmp"
        script = f"mount -t tmpfs tmpfs /var/tmp; {BINARIES}/neuwerkd --config {appliance.write_config()}; echo $? $(stat -c %u /var/tmp)"
        done = appliance.gate.run("unshare", "--mount", "timeout", 20, "sh", "-c", script)
        self.assertEqual(done.stdout, "77 0\n")
        self.assertIn("/var/tmp holds programs, configuration or other shared files", done.stderr)

    def test_the_directory_of_the_configuration_stays_roots(self):
        appliance = self.enterContext(Appliance("privileges", start=False, run_poller=False))
        paths, link = appliance.config["paths"], appliance.directory / "elsewhere/config.yaml"
        link.parent.mkdir()
        link.symlink_to(appliance.write_config())
        for state in (appliance.directory, link.parent):
            appliance.config["paths"] = paths | {"state": str(state)}
            appliance.write_config()
            done = appliance.gate.run("timeout", 10, BINARIES / "neuwerkd", "--config", link)
            self.assertEqual((done.returncode, state.stat().st_uid, link.stat().st_uid), (77, 0, 0), done.stderr)
            self.assertIn(f"{state} holds programs, configuration", done.stderr)


if __name__ == "__main__":
    main()
