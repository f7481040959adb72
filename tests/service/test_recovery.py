"""Allowed connections survive restarts and faults of the service plane, and are treated like other flows."""
import contextlib
import os
import signal
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.appliance import Process, eventually, main, rule
from lab.dns_proxy import AAAA, PROXY, A, record
from lab.hosts import FAR, hello_for
from lab.service import FAR6, HTTP, NAME, OTHER_NAME, RESET, TLS_RULE_ON_HTTP_PORT, ServiceTest, request, tls_rule

SNAT, ALONE6, PORT = "203.0.113.9", "2001:db8:f::11", 3128
ETH_P_ALL, TRAFFIC_CLASS = 3, 0x28
BY_SNI = tls_rule("named", sni=[NAME])


def hello_with(words):
    """A ClientHello for NAME that offers `words` as its application protocol."""
    return hello_for(NAME, [words.decode()])


class Recovery(ServiceTest):
    name = "recovery"
    has_ca = False
    dataplane = {"snat": SNAT}
    proxy = {"port": PORT}

    @classmethod
    def make(cls):
        made = super().make()
        made.config["dns"].update(grant_idle_secs=2, grant_sweep_secs=1)
        return made

    def setUp(self):
        if not self.appliance.daemon.is_running():
            self.appliance.start()
        self.appliance.await_ready()
        super().setUp()

    def kill_proxy(self):
        pid = self.proxy_pid()
        os.kill(pid, signal.SIGKILL)
        eventually(lambda: self.proxy_pid() != pid, "the proxy has ended")

    def fetch(self):
        return request(self.connect(trust=self.root))[0]

    def test_a_released_hello_keeps_its_traffic_class_and_flow_label(self):
        self.enforce(BY_SNI)
        with self.appliance.internet.entered():
            tap = self.enterContext(socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL)))
        tap.settimeout(10)
        for address, option in ((FAR, (socket.IPPROTO_IP, socket.IP_TOS)), (FAR6, (socket.IPPROTO_IPV6, socket.IPV6_TCLASS))):
            with self.subTest(address=address):
                connection, words = self.dial(address=address), f"for {address}".encode()
                connection.setsockopt(*option, TRAFFIC_CLASS)
                connection.sendall(hello_with(words))
                packet = next(each for each in iter(lambda: tap.recv(1 << 16), b"") if words in each)
                word = int.from_bytes(packet[:4])
                self.assertEqual(word >> (16 if address == FAR else 20) & 0xfc, TRAFFIC_CLASS)
                self.assertTrue(address == FAR or word & 0xfffff, "the flow label is lost")

    def test_a_finding_of_the_poller_explains_its_reason(self):
        self.enforce(BY_SNI)
        with self.assertRaises(RESET):
            self.connect(OTHER_NAME, trust=self.root)
        self.assertIn("denies", self.finding(finding_type="tls_deny", sni=OTHER_NAME).get("detail") or "")

    def test_a_proxied_connection_uses_its_grant(self):
        self.enforce(TLS_RULE_ON_HTTP_PORT, rule("site", "allow", hosts=["*.origin.test"], dst_ports=[HTTP]))
        four, six = "four.origin.test", "alone.origin.test"  # No other flow has their addresses.
        self.appliance.internet.run("ip", "address", "add", f"{ALONE6}/128", "dev", "lo", "nodad", check=True)
        self.upstream.zone[six] = [record(six, AAAA, socket.inet_pton(socket.AF_INET6, ALONE6), 300)]
        for name, kind, address in ((four, A, self.upstream.add(four)), (six, AAAA, ALONE6)):
            def is_in_use(name=name):
                return self.appliance.ctl("dns", "grants", name)[0]["in_use"]
            self.resolve(name, kind)
            with self.dial(HTTP, address) as connection:
                self.assertEqual(request(connection, host=name)[0], 200)
                self.assertNotIn(f":{HTTP} ", self.listed_table_flows())
                eventually(is_in_use, "the grant is in use", 10)
            eventually(lambda: not is_in_use(), "the grant is unused")

    def test_a_name_for_the_explicit_port_waits_for_a_restart_of_neuwerkd(self):
        self.enforce(rule("site", "allow", hosts=[NAME], dst_ports=[HTTP]))
        eventually(lambda: '"site"' in (self.folder / "state" / "policy.json").read_text(), "the policy's copy")
        self.appliance.stop()
        connection = self.dial(PORT, PROXY)
        with ThreadPoolExecutor(1) as pool:
            response = pool.submit(request, connection, f"http://{NAME}/")
            self.appliance.start()
            self.assertEqual(response.result(), (200, f"hello {SNAT}".encode()))

    def test_a_probe_waits_until_a_new_proxy_has_its_settings(self):
        self.enforce(tls_rule("probed", server_san=[NAME], tls13_uninspectable="probe", trust_anchors_pem=[self.root.path.read_text()]))
        eventually(lambda: '"probed"' in (self.folder / "state" / "policy.json").read_text(), "the policy's copy")
        words = Path(f"/proc/{self.proxy_pid()}/cmdline").read_text().split("\0")[:-1]
        self.appliance.stop()
        self.kill_proxy()
        proxy = Process(self.appliance.gate, words, self.appliance.log_file)
        self.addCleanup(self.await_another_proxy, proxy)
        eventually(lambda: "Uid:\t0" not in Path(f"/proc/{proxy.pid}/status").read_text(), "the proxy has its sockets")
        self.origin.forget()
        with ThreadPoolExecutor(1) as pool:
            status = pool.submit(self.fetch)
            eventually(lambda: self.origin.senders, "the hello is released")
            self.appliance.start()
            self.assertEqual(status.result(), 200)
        self.assertEqual(set(self.origin.peers), {SNAT})

    def await_another_proxy(self, proxy):
        proxy.kill()
        eventually(lambda: self.proxy_pid() and self.readiness()["ok"], "neuwerkd runs its own proxy")

    def test_rules_without_decryption_work_while_the_steering_cannot_be_installed(self):
        self.enforce(BY_SNI)
        self.appliance.stop()
        self.kill_proxy()
        pin = self.appliance.bpffs / "proxy_link"
        pin.unlink()
        pin.mkdir()
        self.addCleanup(pin.rmdir)
        self.appliance.launch()

        def passes():
            with contextlib.suppress(*RESET):
                return self.fetch() == 200
        eventually(passes, "the proxy gives verdicts")
        eventually(lambda: self.appliance.http("/ready")[0] == 503 and "proxy_link" in self.appliance.http("/ready")[1], "the fault is shown")


if __name__ == "__main__":
    main()
