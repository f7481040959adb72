"""Checks that intercepted traffic fails closed when the proxy or neuwerkd fails."""
import contextlib
import json
import signal
import time

from lab.appliance import eventually, measured, rule
from lab.service import ADDRESSES, CA_ROUTE, FAR6, HTTPS, NAME, RESET, document, intercept, request

ALL = intercept("all")
MANAGEMENT = "192.0.2.77"


class FailsClosed:
    """The cases that also run in QEMU."""
    silence_s = 0.5  # A connection attempt without an answer for this long counts as dropped.

    @classmethod
    def make(cls):
        made = super().make()
        cls.binary = made.directory / "neuwerk-proxy"
        made.config["proxy"]["binary"] = str(cls.binary)
        made.config["http"] = {"bind": "0.0.0.0:8443"}
        return made

    def setUp(self):
        super().setUp()
        self.on_gate(f"[ -e {self.binary} ] || ln -s {self.binaries}/neuwerk-proxy {self.binary}")
        if not self.appliance.daemon.is_running():
            self.appliance.start()
        self.enforce(ALL)
        self.await_service()
        self.origin.forget()

    def await_service(self):
        eventually(lambda: self.curl(f"https://{NAME}/").returncode == 0 and self.readiness()["ok"], "the proxy serves", 2 * self.patience_s)

    def kill_proxy(self):
        self.kill(self.proxy_pid(), signal.SIGKILL)

    def on_gate(self, script):
        return self.appliance.gate.run("sh", "-ec", script, check=True).stdout

    @contextlib.contextmanager
    def nothing_is_reached(self):
        """Neither the server nor a wildcard listener of the appliance's host gets a connection."""
        mark = self.folder / "reached"
        pid = int(self.on_gate(f"rm -f {mark}; busybox nc -ll -p {HTTPS} -e touch {mark} </dev/null >/dev/null 2>&1 & echo $!"))
        self.addCleanup(self.kill, pid, signal.SIGKILL)
        for address in ("127.0.0.1", "::1"):
            attempt = f"busybox nc {address} {HTTPS} </dev/null; rm {mark} && echo reached || true"
            eventually(lambda attempt=attempt: self.on_gate(f"set +e; {attempt}"), "the listener works", self.patience_s)
        self.origin.forget()
        yield
        self.assertEqual((self.origin.peers, self.on_gate(f"[ ! -e {mark} ] || echo reached")), ([], ""))

    def break_steering(self):
        """A directory in place of the pin makes each attempt to install the steering fail."""
        self.enforce(default="allow")
        self.kill_proxy()  # An unneeded proxy is then removed at once.
        eventually(lambda: not self.steering(), "the steering is removed", self.patience_s)
        self.on_gate(f"mkdir -p {self.appliance.bpffs}/proxy_link/obstacle")
        self.addCleanup(self.on_gate, f"rm -r {self.appliance.bpffs}/proxy_link")
        self.enforce(ALL)

    def steering(self):
        """The routing rules, routes and pins."""
        listing = self.appliance.gate.run("sh", "-c", "for f in -4 -6; do ip $f rule; ip $f route show table all; done").stdout
        return [line for line in listing.splitlines() if "20055" in line] + [
            pin for pin in self.appliance.pins() if pin in ("proxy_link", "proxy_listeners")]

    def test_without_the_proxy_connections_are_reset_and_reach_no_listener(self):
        established = self.connect()
        self.on_gate(f"rm {self.binary}")
        self.kill_proxy()
        with self.assertRaises(RESET):
            request(established)
        with self.nothing_is_reached():
            for address in ADDRESSES:
                with self.assertRaises(ConnectionError):
                    request(self.dial(address=address))
            self.assertIn("neuwerk-proxy is missing", eventually(lambda: self.readiness()["detail"], "the check fails"))
            self.assertEqual(self.appliance.http("/ready/dataplane")[0], 503)
            self.finding(finding_type="tls_deny", reason="no_proxy", dst_ip=FAR6)
            written = self.appliance.ctl_run("policy", "apply", "-", input=json.dumps(document(intercept("renamed"))))
            self.assertIn("the proxy is not serving", written.stdout + written.stderr)
            self.appliance.stop()
            for address in ADDRESSES:
                with self.assertRaises((TimeoutError, ConnectionError)):
                    self.dial(address=address, timeout_s=self.silence_s)

    def test_without_steering_connections_are_reset_and_reach_no_listener(self):
        self.break_steering()
        with self.nothing_is_reached():
            for address in ADDRESSES:
                with self.assertRaises(ConnectionError):
                    request(self.dial(address=address))
        check = self.readiness()
        self.assertEqual((check["ok"], "proxy_link" in check["detail"]), (False, True), check)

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
            self.assertNotEqual(self.curl(f"https://{NAME}:8443/health", "-k", "-m", 2 * self.silence_s, address=MANAGEMENT).returncode, 0)
            return self.metric("proxy_refusals_total", reason="forbidden_address")
        eventually(is_refused_as_own, "the proxy knows the address", self.patience_s)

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
        self.assertLess(time.monotonic() - begin, self.deny_within_s)
