"""Tests what the comparison with masquerade does not see: open connections, messages, and the rules that Neuwerk adds."""
import contextlib
import json
import os
import re
import signal
import socket
import ssl
import time
from pathlib import Path

from connections import LINES, TopologyTest, seen_as
from lab.appliance import eventually, main
from lab.hosts import APPLIANCE, CLIENT, FAR, SERVER, ask
from lab.ipv6 import CLIENT as CLIENT6, FAR as FAR6, ip
from lab.routed_site import BACKUP, BACKUP6, BACKUP_ROUTER, DATA_PORTS, GUEST, MODEM, MODEM_ROUTER, LineServer, add_lines, line_of, open_socket
from lab.service import HTTPS, NAME, RESET, request
from lab.suspension import suspend

WG_QUICK = ("not fwmark 201 table 201", "table main suppress_prefixlength 0")


class RoutingTest(TopologyTest):
    mode, backup = "generic", {}

    @classmethod
    def make(cls):
        cls.dataplane = {"ports": [port | {"mode": cls.mode} for port in [*DATA_PORTS[:-1], DATA_PORTS[-1] | cls.backup]]}
        return super().make()

    @classmethod
    def prepare_site(cls):
        add_lines(cls.appliance)
        cls.addClassCleanup(LineServer(cls.appliance.internet).close)

    def add(self, words):
        ip(self.gate, words)
        self.addCleanup(self.gate.run, "ip", *words.replace("add", "delete").split())

    def proxied(self, source=CLIENT):
        """Returns the address from which the proxy has connected, or None."""
        with contextlib.suppress(OSError, *RESET), open_socket(self.client, socket.SOCK_STREAM, source, 2) as connection:
            connection.connect((FAR6 if ":" in source else FAR, HTTPS))
            with ssl.create_default_context(cafile=self.ca.path).wrap_socket(connection, server_hostname=NAME) as secured:
                return request(secured)[1].decode().removeprefix("hello ")
        return None

    def await_check(self, name, words, is_ready=True):
        def says():
            status, body = self.appliance.http("/ready")
            return (status == 200) == is_ready and any(words in (each["detail"] or "") for each in json.loads(body)["checks"] if each["name"] == name)
        try:
            eventually(says, f"{name} says {words!r}")
        except AssertionError:
            self.fail(f"{name} does not say {words!r}: {self.appliance.http('/ready')}")


class Generic(RoutingTest):
    name = "rules"

    def setUp(self):
        super().setUp()
        self.await_source(APPLIANCE)

    def own_rules(self):
        return [line for line in self.gate.run("ip", "-d", "rule").stdout.splitlines() if "proto kernel" in line]

    def test_explain_names_the_line_and_the_address_of_each_client(self):
        self.add("rule add iif guest table 201")
        self.add("rule add from 10.0.0.128/25 table 203")
        for source, line, port, address in ((CLIENT, "eth0", "outside", APPLIANCE), ("10.0.0.200", "eth0", "outside", MODEM), (GUEST, "eth1", "backup", BACKUP)):
            eventually(lambda source=source, seen=f"{line} {address}": line_of(self.client, source) == seen, f"{source} takes {port}")
            explained = self.appliance.explain(FAR, port=LINES, source=source)
            self.assertEqual((explained["egress"], explained["external_address"], self.proxied(source)), (port, address, address))
        self.assertEqual(seen_as(self.client, MODEM_ROUTER), MODEM)
        self.assertNotIn('"routing"', self.appliance.http("/ready")[1])

    def test_the_proxy_follows_a_rule_to_another_gateway_in_the_same_network(self):
        self.add("route add default via 203.0.113.99 table 204")  # It does not exist.
        self.add("rule add iif guest table 204")
        self.add("-6 rule add from 2001:db8:1::/64 table 201")
        eventually(lambda: self.proxied(CLIENT6) == BACKUP6, "IPv6 takes the backup line")
        self.assertEqual((self.proxied(CLIENT), self.proxied(GUEST)), (APPLIANCE, None))
        self.assertIn("203.0.113.99", self.gate.run("ip", "neighbour").stdout)

    def test_open_flows_stop_while_a_rule_leads_to_no_data_port(self):
        flow, proxied = self.enterContext(open_socket(self.client, socket.SOCK_DGRAM, CLIENT, 0.3)), self.connect()
        eventually(lambda: line_of(self.client, flow=flow), "an answer")
        self.assertEqual(request(proxied)[0], 200)
        self.add("rule add iif inside table 202")
        eventually(lambda: not line_of(self.client, flow=flow), "the flow stops")
        self.await_check("routing", "iif inside lookup 202` sends clients to vpn")
        self.assertIn("vpn, which is not a data port (routing rule", str(self.appliance.explain(FAR, port=LINES)))
        self.assertIsNone(self.proxied())
        with self.assertRaises(RESET):
            eventually(lambda: request(proxied)[0] != 200, "the proxy ends its connection")
        self.add("rule add iif guest table 202")
        self.await_check("next_hop", "routed through vpn", is_ready=False)
        ip(self.gate, "rule delete iif inside table 202")
        eventually(lambda: line_of(self.client, flow=flow), "the flow continues")

    def test_an_idle_connection_outlives_a_short_loss_of_its_route(self):
        self.add(f"route add default via {BACKUP_ROUTER} metric 200")
        idle, idle_proxied, busy = self.dial(LINES), self.connect(), self.dial(LINES)
        self.assertEqual((ask(idle, "a")[0], request(idle_proxied)[0]), (APPLIANCE, 200))
        self.addCleanup(ip, self.gate, f"route replace default via {SERVER}")
        ip(self.gate, f"route delete default via {SERVER}")
        lost_at = time.monotonic()
        with self.assertRaises(ConnectionError):
            eventually(lambda: not ask(busy, "b"), "the busy connection is reset")
        eventually(lambda: self.proxied() == BACKUP and time.monotonic() > lost_at + 2, "the proxy has looked at its connections")
        ip(self.gate, f"route add default via {SERVER}")
        if time.monotonic() > lost_at + 4.5:
            self.skipTest("the machine is too busy for a short loss")
        self.await_source(APPLIANCE)
        self.assertEqual((ask(idle, "c")[0], request(idle_proxied)[0]), (APPLIANCE, 200))

    def test_its_rules_move_ahead_of_other_rules_and_back(self):
        eventually(lambda: not re.search(r"(?m)^998:|lookup 20\d ", "\n".join(self.own_rules())), "no copy of an earlier case is left")
        usual = self.own_rules()
        for words in WG_QUICK:
            self.add("rule add " + words)
        eventually(lambda: self.proxied() == BACKUP, "the proxy takes the tunnel")
        self.assertIn("proto kernel", self.gate.run("ip", "-d", "rule").stdout.splitlines()[1])
        self.doCleanups()
        eventually(lambda: self.own_rules() == usual, "the copies are gone")

    def test_the_kernel_forwards_nothing_while_neuwerkd_cannot_repair(self):
        suspend(self.appliance.daemon.pid)
        self.addCleanup(os.kill, self.appliance.daemon.pid, signal.SIGCONT)
        self.addCleanup(self.gate.run, "sysctl", "-w", "net.ipv6.conf.all.forwarding=0")
        self.gate.run("sysctl", "-w", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1", check=True)
        for family, source in (("-4", CLIENT), ("-6", CLIENT6)):
            self.add(f"{family} rule add table main protocol 9")
            with open_socket(self.client, socket.SOCK_STREAM, source, 0) as connection:
                connection.connect_ex((FAR6 if ":" in source else FAR, HTTPS))
        statistics = f"/proc/{self.appliance.daemon.pid}/net/xfrm_stat"
        eventually(lambda: int(dict(map(str.split, Path(statistics).read_text().splitlines()))["XfrmInPolBlock"]) >= 2, "both SYNs are blocked")
        self.assertNotRegex(self.internet.run("ss", "-Htn", "state", "syn-recv").stdout, f"{CLIENT}|{CLIENT6}")
        os.kill(self.appliance.daemon.pid, signal.SIGCONT)
        eventually(lambda: self.gate.run("sysctl", "-n", "net.ipv4.ip_forward").stdout == "0\n", "forwarding is off again")
        eventually(lambda: self.proxied() == APPLIANCE, "the proxy works again")

    def test_what_it_cannot_repair_fails_readiness_with_a_remedy(self):
        self.add("rule add priority 0 iif inside table main")
        self.await_check("routing", "`0: from all iif inside lookup main` precedes Neuwerk's: give it a higher number", is_ready=False)
        self.doCleanups()
        # The kernel numbers a new rule just below the second one, so Neuwerk's must have left priority 0.
        eventually(lambda: len(self.gate.run("ip", "rule", "show", "priority", "0").stdout.splitlines()) == 1, "only the local table has priority 0")
        self.add("rule add iif guest table 201")
        self.addCleanup(self.gate.run, "sysctl", "-w", "net.ipv4.conf.backup.rp_filter=0")
        self.gate.run("sysctl", "-w", "net.ipv4.conf.backup.rp_filter=1", check=True)
        self.await_check("routing", f"add a routing rule `from {BACKUP}`", is_ready=False)
        self.assertIsNone(self.proxied(GUEST))
        self.add(f"rule add from {BACKUP} table 201")
        self.appliance.await_ready()
        self.assertEqual(self.proxied(GUEST), BACKUP)

    def test_the_helper_of_the_proxy_keeps_one_capability_and_is_replaced(self):
        proxy = self.proxy_pid()
        helper, = Path(f"/proc/{proxy}/task/{proxy}/children").read_text().split()
        self.assertRegex(Path(f"/proc/{helper}/status").read_text(), r"(?s)Uid:\t[1-9].*CapPrm:\t0+2000\n.*NoNewPrivs:\t1")
        os.kill(int(helper), signal.SIGKILL)
        self.add("rule add iif guest table 201")
        eventually(lambda: self.proxied(GUEST) == BACKUP, "a new proxy serves")

    def test_uninstall_leaves_only_the_rules_of_others(self):
        self.add("rule add iif guest table 201")
        eventually(lambda: self.proxied(GUEST) == BACKUP, "the rule is followed")
        self.appliance.stop()
        self.addCleanup(self.appliance.start)
        self.assertEqual(self.appliance.uninstall().returncode, 0)
        self.assertEqual([line.split(":")[0] for line in self.own_rules()], ["0", "32766", "32767"])
        self.assertEqual(self.gate.run("ip", "xfrm", "policy").stdout, "")


class Native(Generic):
    name, mode = "rules-native", "native"


class WithoutProxy(RoutingTest):
    name = "rules-no-proxy"

    def setUp(self):
        """The policy keeps having no TLS rule."""

    def test_the_rule_of_the_proxy_on_one_port_is_no_fault_of_the_others(self):
        """The rules are added one after another, and the routing check can run in between."""
        ip(self.gate, "route add local default dev lo table 20055")
        ip(self.gate, "rule add priority 1000 iif inside ipproto tcp table 20055 protocol kernel")
        ip(self.gate, "rule add from 10.0.0.128/25 table 202")  # Its warning shows that the check has run.
        self.await_check("routing", "lookup 202` sends clients to vpn")
        self.assertIn("iif inside ipproto tcp lookup 20055", self.gate.run("ip", "rule").stdout)


class UplinkWithoutNat(RoutingTest):
    name, backup = "rules-no-nat", {"snat": "none"}

    def test_clients_keep_their_addresses_there_and_only_there(self):
        ip(self.internet, f"route add 10.0.1.0/24 via {BACKUP}")
        ip(self.gate, "rule add iif guest table 201")
        eventually(lambda: line_of(self.client, GUEST) == f"eth1 {GUEST}", "the guest keeps its address")
        self.assertEqual((line_of(self.client), self.proxied(GUEST)), (f"eth0 {APPLIANCE}", BACKUP))
        self.assertEqual(self.appliance.explain(FAR, port=LINES, source=GUEST)["external_address"], "")
        self.internet.run("nft", "table ip t { chain c { type filter hook prerouting priority 0; iif eth0 ip saddr 10.0.0.0/8 counter; }; }", check=True)
        with self.client.connect((FAR, LINES), (GUEST, 0)) as connection:
            self.assertEqual(ask(connection, "a")[0], GUEST)
            ip(self.gate, "rule delete iif guest table 201")
            with self.assertRaises(ConnectionError):
                eventually(lambda: not ask(connection, "b"), "the connection is reset")
        self.assertEqual(line_of(self.client, GUEST), f"eth0 {APPLIANCE}")
        self.assertIn("packets 0 ", self.internet.run("nft", "list", "ruleset").stdout)
        self.appliance.await_ready()


if __name__ == "__main__":
    main()
