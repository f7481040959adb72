"""Makes the same changes to the host of Neuwerk and to a gateway with nftables masquerade, and compares their traffic.

After each change, both carry the same traffic from the same addresses, or /ready names the cause. Nothing denied leaves.
"""
import concurrent.futures
import contextlib
import json
import os
import socket
import ssl
import unittest

from host_changes import CHANGES, random_steps
from lab.appliance import Appliance, eventually, main, measured, rule
from lab.hosts import CLIENT, FAR, TcpServer, answer_lines, ask
from lab.ipv6 import CLIENT as CLIENT6, add_ipv6
from lab.origins import Origin, server_context
from lab.routed_site import DATA_PORTS, FAR_CLIENT, GUEST, GUEST6, LineServer, add_lines, far_of, line_of, open_socket
from lab.service import HTTPS, NAME, ServiceTest, document, intercept, request

LINES, DENIED = 7000, 25
SEED = int(os.environ.get("NW_SEED", 1))
TIMEOUT_S = 1.2  # It includes one retransmission of a SYN.
POLICY = document(rule("mail", "deny", dst_ports=[DENIED], proto="tcp"), intercept("web"), default="allow")
# The rule gives the control the same priorities for rules without one.
MASQUERADE = """sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1; ip rule add priority 1000 nop; ip -6 rule add priority 1000 nop
    nft 'table ip nat { chain out { type nat hook postrouting priority 100; oifname { outside, backup, vpn } masquerade; }; }'"""
LEAKS = f"""table inet leaks {{ chain edge {{ type filter hook prerouting priority 0
    tcp dport {DENIED} counter drop; ip saddr 10.0.0.0/8 counter drop; ip6 saddr 2001:db8:1::/48 tcp dport {HTTPS} counter drop; }}; }}"""


class Generic(ServiceTest):
    name, mode = "changes", "generic"

    @classmethod
    def make(cls):
        cls.dataplane = {"ports": [port | {"mode": cls.mode} for port in DATA_PORTS], "flow_lines": 1 << 16}
        return super().make()

    @classmethod
    def prepare_site(cls):
        add_lines(cls.appliance)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.control = cls.enterClassContext(Appliance(cls.name + "-control", start=False))
        add_ipv6(cls.control)
        add_lines(cls.control)
        cls.control.gate.run("sh", "-ec", MASQUERADE, check=True)
        cls.enterClassContext(contextlib.closing(Origin(cls.control.internet, HTTPS, server_context(cls.leaf))))
        for site in (cls.appliance, cls.control):
            cls.addClassCleanup(TcpServer(site.internet, LINES, answer_lines).close)
            cls.addClassCleanup(LineServer(site.internet).close)
        cls.appliance.apply(POLICY)
        cls.appliance.internet.run("nft", "-f", "-", input=LEAKS, check=True)
        cls.tls = ssl.create_default_context(cadata=cls.root.path.read_text() + cls.ca.path.read_text())
        cls.pool = cls.enterClassContext(concurrent.futures.ThreadPoolExecutor(24))

    def setUp(self):
        self.active, self.history, self.explained_count = [], [], 0
        eventually(lambda: all(self.observe(self.control).values()), "the control works")

    def tearDown(self):
        super().tearDown()
        for name in self.active[::-1]:
            self.toggle(name)

    def source_of(self, client, source, port):
        with contextlib.suppress(OSError), open_socket(client, socket.SOCK_STREAM, source, TIMEOUT_S) as connection:
            connection.connect((FAR, port))
            if port == LINES:
                return ask(connection, "who")[0]
            with self.tls.wrap_socket(connection, server_hostname=NAME) as secured:
                return request(secured)[1].decode()
        return None

    def begin_observing(self, site):
        probes = {(source, "udp"): self.pool.submit(line_of, site.client, source, TIMEOUT_S) for source in (CLIENT, FAR_CLIENT, GUEST, CLIENT6, GUEST6)}
        return probes | {(source, port): self.pool.submit(self.source_of, site.client, source, port)
                         for source in (CLIENT, FAR_CLIENT, GUEST) for port in (LINES, HTTPS)}

    def observe(self, site):
        return {probe: future.result() for probe, future in self.begin_observing(site).items()}

    def send_what_must_not_leave(self):
        for source in (CLIENT, GUEST, CLIENT6, GUEST6):
            for port in (HTTPS, DENIED):
                with open_socket(self.client, socket.SOCK_STREAM, source, 0) as connection:
                    connection.connect_ex((far_of(source), port))

    def toggle(self, name):
        change, is_active = CHANGES[name], name in self.active
        self.active = [each for each in self.active if each != name] + [name] * (not is_active)
        for site in [self.control] * change.is_for_control + [self.appliance]:
            # A route may have gone with its address, and Neuwerk's rules with an uninstallation.
            site.gate.run("sh", "-c", change.undo if is_active else change.do)

    def problem(self):
        pending = self.begin_observing(self.control)
        ours, control = self.observe(self.appliance), {probe: future.result() for probe, future in pending.items()}
        status, body = self.appliance.http("/ready")
        said = "; ".join(check["detail"] for check in json.loads(body or '{"checks": []}')["checks"] if check["detail"])
        causes = [CHANGES[name].cause for name in self.active if CHANGES[name].cause and CHANGES[name].cause in said]
        different = {probe: (seen, control[probe]) for probe, seen in ours.items() if seen != control[probe]}
        if not different:
            # The throw route takes only the test's server off the second line, so a fault of that line remains for others.
            is_false_alarm = status != 200 and all(ours.values()) and not ("a throw route" in self.active and "rp_filter" in causes)
            return f"not ready, although all traffic flows: {said}" if is_false_alarm else None
        if not causes or (any(seen for seen, _ in different.values()) and "fwmark 0x7" not in causes):
            return f"(ours, masquerade's): {different}; /ready {status}: {said}"
        self.explained_count += 1
        return None

    def step(self, name, is_before_start=False):
        self.history.append(("revert " if name in self.active else "") + name + " before the start" * is_before_start)
        if is_before_start:
            self.appliance.stop()
            self.assertEqual(self.appliance.uninstall().returncode, 0)
        self.toggle(name)
        if is_before_start:
            self.appliance.launch()
            eventually(lambda: '"service_plane","ok":true' in self.appliance.http("/ready")[1] and self.proxy_pid(), "it serves", 60)
        self.send_what_must_not_leave()
        problems = []
        try:
            eventually(lambda: problems.append(self.problem()) or not problems[-1], "equal traffic, or its cause")
        except AssertionError:
            self.fail(f"{problems[-1]}\nactive: {self.active}\nlast steps: {self.history[-6:]}\n{self.appliance.gate.run('ip', 'rule').stdout}")
        self.assertEqual(self.appliance.internet.run("nft", "list", "ruleset").stdout.count("packets 0 "), 3, f"a leak after {self.history[-6:]}")

    def test_a_seeded_sequence_of_changes(self):
        self.step("Docker's forwarding")
        self.step("IPv6 forwarding")
        self.step("wg-quick on a data port")
        self.step("wg-quick on a data port")
        for name, is_before_start in random_steps(f"{SEED} {self.mode}", 80 if os.environ.get("NW_SOAK") else 6):
            self.step(name, is_before_start)
        measured(f"seed {SEED}: {len(self.history)} steps, of which {self.explained_count} differ for a named cause")

    @unittest.skipUnless(os.environ.get("NW_SOAK"), "takes minutes: scripts/test soak-host")
    def test_each_change_before_and_after_the_start(self):
        for name in CHANGES:
            for is_before_start in (False, True):
                with self.subTest(name, is_before_start=is_before_start):
                    try:
                        self.step(name, is_before_start)
                    finally:
                        self.toggle(name)


class Native(Generic):
    name, mode = "changes-native", "native"
    test_each_change_before_and_after_the_start = None


if __name__ == "__main__":
    main()
