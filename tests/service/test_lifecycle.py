"""The proxy fails closed, outlives neuwerkd, and leaves nothing behind."""
import contextlib
import json
import os
import shutil
import signal
import time
from pathlib import Path

from lab import CA_ROUTE, FAR6, HTTPS, NAME, RESET, ServiceTest, document, intercept, request
from origins import Origin

from appliance import BINARIES, eventually, main, measured, rule
from hosts import FAR

ALL = intercept("all")
MANAGEMENT = "192.0.2.77"


class Lifecycle(ServiceTest):
    name = "proxy-life"

    @classmethod
    def make(cls):
        made = super().make()
        cls.binary = made.directory / "neuwerk-proxy"
        made.config["proxy"]["binary"] = str(cls.binary)
        made.config["http"] = {"bind": "0.0.0.0:8443"}
        return made

    def setUp(self):
        super().setUp()
        if not self.binary.exists():
            self.binary.symlink_to(BINARIES / "neuwerk-proxy")
        if not self.appliance.daemon.is_running():
            self.appliance.launch()
            self.appliance.await_ready()
        self.enforce(ALL)
        self.await_service()
        self.origin.forget()

    def await_service(self):
        eventually(lambda: self.curl(f"https://{NAME}/").returncode == 0 and self.readiness()["ok"], "the proxy serves", 40)

    def kill_proxy(self):
        os.kill(self.proxy_pid(), signal.SIGKILL)

    def steering(self):
        """The routing rules, routes and pins."""
        listing = self.appliance.gate.run("sh", "-c", "for f in -4 -6; do ip $f rule; ip $f route show table all; done").stdout
        return [line for line in listing.splitlines() if "20055" in line] + [
            pin for pin in self.appliance.pins() if pin in ("proxy_link", "proxy_listeners")]

    def test_the_proxy_has_no_privileges_and_cannot_write_the_policy(self):
        process = Path(f"/proc/{self.proxy_pid()}")
        for thread in (process / "task").iterdir():
            with contextlib.suppress(FileNotFoundError):
                status = dict(line.split(":\t") for line in (thread / "status").read_text().splitlines() if ":\t" in line)
                self.assertEqual((int(status["CapPrm"], 16), int(status["CapEff"], 16), status["NoNewPrivs"]), (0, 0, "1"))
                self.assertNotIn("0", status["Uid"].split() + status["Gid"].split())
        self.assertEqual({line.split()[1] for line in (process / "maps").read_text().splitlines() if "bpf-map" in line}, {"r--s"})
        self.assertEqual([fd for fd in (process / "fd").iterdir() if "bpf" in str(fd.resolve())], [])

    def test_without_the_proxy_connections_are_reset_and_reach_no_listener(self):
        host_listener = self.enterContext(contextlib.closing(Origin(self.appliance.gate, HTTPS)))
        established = self.connect()
        self.binary.unlink()
        self.kill_proxy()
        with self.assertRaises(RESET):
            request(established)
        self.origin.forget()
        for address in (FAR, FAR6):
            with self.assertRaises(ConnectionError):
                request(self.dial(address=address))
        self.assertIn("neuwerk-proxy is missing", eventually(lambda: self.readiness()["detail"], "the check fails"))
        self.assertEqual(self.appliance.http("/ready/dataplane")[0], 503)
        self.finding(finding_type="tls_deny", reason="no_proxy", dst_ip=FAR6)
        written = self.appliance.ctl_run("policy", "apply", "-", input=json.dumps(document(intercept("renamed"))))
        self.assertIn("the proxy is not serving", written.stdout + written.stderr)
        self.appliance.stop()
        for address in (FAR, FAR6):
            with self.assertRaises((TimeoutError, ConnectionError)):
                self.dial(address=address, timeout_s=0.5)
        self.assertEqual((self.origin.peers, host_listener.peers), ([], []))

    def test_a_killed_proxy_is_restarted_with_its_ca(self):
        before, restarts = self.proxy_pid(), self.metric("proxy_restarts_total")
        self.kill_proxy()
        self.await_service()
        self.assertNotEqual(self.proxy_pid(), before)
        self.assertEqual(self.metric("proxy_restarts_total"), restarts + 1)

    def test_without_a_ca_connections_are_reset_and_a_write_warns(self):
        self.api("DELETE", CA_ROUTE)
        self.addCleanup(self.install_ca)
        eventually(lambda: self.curl(f"https://{NAME}/").returncode, "the CA is gone")
        self.origin.forget()
        with self.assertRaises(RESET):
            self.connect("none.origin.test")
        self.assertEqual(self.origin.senders, [])
        self.finding(sni="none.origin.test", reason="no_ca")
        written = self.appliance.ctl_run("policy", "apply", "-", input=json.dumps(document(intercept("renamed"))))
        self.assertIn("no valid interception CA", written.stdout + written.stderr)
        self.assertTrue(self.readiness()["ok"])
        self.assertIn("no valid interception CA", self.readiness()["detail"])

    def test_an_intercepted_management_address_does_not_reach_the_api(self):
        self.appliance.gate.run("ip", "address", "add", f"{MANAGEMENT}/32", "dev", "lo", check=True)
        self.assertEqual(self.appliance.gate.run("curl", "-qsk", "--noproxy", "*", f"https://{MANAGEMENT}:8443/health").returncode, 0)
        self.enforce(intercept("all", ports=[HTTPS, 8443]))

        def is_refused_as_own():
            self.assertNotEqual(self.curl(f"https://{NAME}:8443/health", "-k", "-m", 1, address=MANAGEMENT).returncode, 0)
            return self.metric("proxy_refusals_total", reason="forbidden_address")
        eventually(is_refused_as_own, "the proxy knows the address")

    def test_a_restart_and_an_unrelated_change_end_no_connection_and_a_deny_does(self):
        pid, connection = self.proxy_pid(), self.connect()
        self.appliance.stop()
        self.assertEqual([request(connection)[0], request(self.connect())[0]], [200, 200])
        self.appliance.launch()
        while not self.appliance.lacks_at_most_a_policy():  # The store with the CA opens late.
            with self.connect() as another:
                self.assertEqual(request(another)[0], 200)
            time.sleep(0.02)
        self.enforce(rule("mail", "deny", proto="tcp", dst_ports=[25]), ALL)
        self.assertEqual((request(connection)[0], self.proxy_pid()), (200, pid))
        self.enforce(rule("web", "deny", proto="tcp", dst_ports=[HTTPS]))
        begin = time.monotonic()
        with contextlib.suppress(*RESET):
            self.assertEqual(connection.recv(1), b"")
        measured(f"an idle connection ended {time.monotonic() - begin:.2f} s after the deny")
        self.assertLess(time.monotonic() - begin, 2)

    def test_a_new_binary_replaces_the_proxy(self):
        before = self.proxy_pid()
        os.replace(shutil.copy(self.binary, self.folder / "new"), self.binary)
        eventually(lambda: self.proxy_pid() not in (0, before), "another proxy")
        self.await_service()

    def test_deleted_rules_routes_and_links_are_restored(self):
        """systemd-networkd deletes rules and routes that it does not know, unless they are marked as the kernel's."""
        whole = self.steering()
        self.assertEqual(self.appliance.gate.run("ip", "-d", "rule", "show", "priority", 1000).stdout.count("proto kernel"), 2)
        self.appliance.gate.run("sh", "-ec", "ip rule delete priority 1000; ip -6 route flush table 20055", check=True)
        (self.appliance.bpffs / "proxy_link").unlink()
        eventually(lambda: sorted(self.steering()) == sorted(whole), "the steering is whole")
        self.assertEqual(request(self.connect(address=FAR6))[0], 200)

    def test_strict_reverse_path_filtering_and_time_wait_are_no_obstacle(self):
        gate = self.appliance.gate
        gate.run("sysctl", "-w", "net.ipv4.conf.all.rp_filter=1", check=True)
        self.assertEqual(request(self.connect())[0], 200)
        self.assertEqual(gate.run("sysctl", "-n", "net.ipv4.tcp_tw_reuse").stdout, "1\n")

    def test_an_unneeded_proxy_is_removed_and_a_write_waits_for_the_next_one(self):
        self.enforce(default="allow")
        eventually(lambda: not self.proxy_pid() and not self.steering(), "all is removed", 40)
        self.enforce(ALL)
        self.assertEqual(request(self.connect())[0], 200)

    def test_uninstall_stops_the_proxy_and_removes_the_steering(self):
        self.appliance.stop()
        done = self.appliance.uninstall()
        self.assertEqual((done.returncode, self.proxy_pid(), self.steering(), self.appliance.pins()), (0, 0, [], []), done.stderr)
        self.assertEqual(self.appliance.gate.run("sysctl", "-n", "net.ipv4.tcp_tw_reuse").stdout, "2\n")

    def test_maps_of_a_release_without_the_proxy_keep_their_flows(self):
        self.enforce(rule("plain", "allow", proto="tcp", dst_ports=[80]), ALL)
        connection = self.dial(80)
        request(connection)
        self.appliance.stop()
        self.kill_proxy()
        for pin in ("proxy_config", "proxy_link", "proxy_listeners"):
            (self.appliance.bpffs / pin).unlink()
        self.appliance.start()
        self.await_service()
        self.assertEqual(request(connection)[0], 200)


if __name__ == "__main__":
    main()
