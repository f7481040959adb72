"""Tests two providers that carry only their own addresses, and a company network without NAT."""
import json
import socket

from connections import FORWARDED, LINES, OPEN, TopologyTest, seen_as
from lab.appliance import PORTS, eventually, main, rule, shell
from lab.hosts import APPLIANCE, CLIENT, FAR, SERVER, UdpServer, ask, ask_udp
from lab.ipv6 import ip
from lab.service import document, request

SECOND, ROUTER, COMPANY, INTERNAL = "198.18.2.1", "198.18.2.10", "172.20.0.5", "10.20.0.5"
PROVIDERS = f"""table ip providers {{ chain edge {{ type filter hook prerouting priority 0
    iifname eth1 ip saddr {APPLIANCE} counter drop; iifname eth0 ip saddr {SECOND} counter drop; }}; }}"""


class Generic(TopologyTest):
    name, mode = "uplinks", "generic"

    @classmethod
    def make(cls):
        ports = [*PORTS["two-arm"], {"interface": "backup", "side": "outside"}]
        cls.dataplane = {"ports": [port | {"mode": cls.mode} for port in ports], "nat": {"exempt": ["172.20.0.0/16", "10.20.0.0/16"]}}
        return super().make()

    @classmethod
    def setUpClass(cls):
        """The node becomes ready before the backup line exists."""
        super().setUpClass()
        gate, internet, poller = cls.gate, cls.internet, cls.appliance.poller_pid()
        shell(f"nw_cable {gate.namespace} backup - {internet.namespace} eth1 -; nw_enable_redirect {internet.namespace}:eth1")
        ip(gate, f"address add {SECOND}/24 dev backup")
        ip(gate, f"route add default via {ROUTER} metric 200")
        for words in (f"{ROUTER}/24 dev eth1", f"{COMPANY} dev lo", f"{INTERNAL} dev lo"):
            ip(internet, f"address add {words}")
        internet.run("sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2", check=True)
        internet.run("nft", "-f", "-", input=PROVIDERS, check=True)
        cls.addClassCleanup(UdpServer(internet, LINES).close)
        eventually(lambda: cls.appliance.poller_pid() not in (0, poller) and seen_as(cls.client, ROUTER) == SECOND, "the backup line works")

    def tearDown(self):
        super().tearDown()
        self.appliance.apply(OPEN)
        ip(self.gate, "link set outside up")
        ip(self.gate, f"route replace default via {SERVER}")
        self.await_source(APPLIANCE)
        self.assertEqual(self.internet.run("nft", "list", "ruleset").stdout.count("packets 0 "), 2, "a packet had the other line's address")

    def test_flows_follow_the_route_or_are_reset(self):
        datagrams, unaffected = self.enterContext(self.client.socket(socket.SOCK_DGRAM)), self.dial(LINES, ROUTER)
        for verb, old, new in (("del", APPLIANCE, SECOND), ("add", SECOND, APPLIANCE)):
            direct, proxied = self.dial(LINES), self.connect()
            self.assertEqual((ask(direct, "a")[0], ask_udp(datagrams, (FAR, LINES), "a")[0]), (old, old))
            self.assertEqual(request(proxied), (200, f"hello {old}".encode()))
            ip(self.gate, f"route {verb} default via {SERVER}")
            self.assert_reset(direct)
            self.assertEqual(proxied.recv(1), b"")
            self.assertEqual(ask_udp(datagrams, (FAR, LINES), "b")[0], new)
            self.assertEqual(self.appliance.explain(FAR, port=LINES)["external_address"], new)
            self.assertEqual(ask(unaffected, "c")[0], SECOND)

    def test_replies_leave_where_the_connection_came_in(self):
        callers = [self.enterContext(self.internet.connect((address, FORWARDED), (FAR, 0))) for address in (APPLIANCE, SECOND)]
        ip(self.gate, f"route add default via {SERVER} metric 300")
        self.addCleanup(ip, self.gate, "route del default metric 300")
        ip(self.gate, f"route del default via {SERVER}")
        self.await_source(SECOND)
        self.assertEqual([ask(each, "still")[0] for each in callers], [FAR, FAR])
        for address in (APPLIANCE, SECOND):
            self.assertEqual(seen_as(self.client, address, FORWARDED, timeout_s=10), address)

    def test_a_line_with_its_own_routing_table_has_port_forwards(self):
        ip(self.gate, "route del default metric 200")
        self.addCleanup(ip, self.gate, f"route add default via {ROUTER} metric 200")
        ip(self.gate, f"route add default via {ROUTER} table 2")
        ip(self.gate, f"rule add from {SECOND} table 2")
        self.addCleanup(ip, self.gate, "rule del table 2")
        self.assertEqual(seen_as(self.internet, SECOND, FORWARDED, FAR, 10), FAR)

    def test_the_node_is_ready_on_its_backup_line(self):
        ip(self.gate, "link set outside down")
        ip(self.gate, "-6 route add default dev backup")
        self.await_source(SECOND)
        self.appliance.await_ready()
        self.assertIn("interface outside is down", self.appliance.http("/ready")[1])

    def test_an_exempt_network_sees_the_client_under_the_same_policy(self):
        self.await_source(CLIENT, COMPANY)
        self.assertEqual(self.appliance.explain(COMPANY, port=LINES)["external_address"], "")
        self.assertIsNone(seen_as(self.client, INTERNAL))
        self.enforce(rule("company", "allow", internal=True, dst_ips=[INTERNAL]))
        self.await_source(CLIENT, INTERNAL)
        self.assertEqual(self.appliance.explain(INTERNAL, port=LINES)["verdict"], "handed_to_poller")
        self.assertIsNone(seen_as(self.client, COMPANY))

    def test_an_inbound_rule_admits_only_an_exempt_network_and_only_on_its_line(self):
        self.assertIsNone(seen_as(self.internet, CLIENT, FORWARDED, COMPANY))
        self.appliance.apply(OPEN | {"inbound": [{"id": "in", "from": ["any"], "to": [CLIENT], "proto": "tcp", "ports": [FORWARDED]}]})
        self.assertEqual(seen_as(self.internet, CLIENT, FORWARDED, COMPANY, 10), COMPANY)
        self.assertIsNone(seen_as(self.internet, CLIENT, FORWARDED, FAR))
        ip(self.internet, f"route add {CLIENT} via {SECOND}")
        self.addCleanup(ip, self.internet, f"route del {CLIENT}")
        self.assertIsNone(seen_as(self.internet, CLIENT, FORWARDED, COMPANY))

    def test_apply_warns_of_rules_that_cannot_work(self):
        ip(self.gate, "link add vpn up type bridge")
        ip(self.gate, "route add 172.30.0.0/16 dev vpn")
        ip(self.gate, f"route add 172.31.0.0/16 via {CLIENT}")
        for match, remedy in (({"internal": True, "dst_cidrs": ["10.30.0.0/16"]}, "list it in dataplane.nat.exempt"),
                              ({"dst_cidrs": ["172.30.0.0/16"]}, "uses vpn, which is not a data port"),
                              ({"dst_ips": ["172.31.0.1"]}, "set match.internal"), ({"dst_ports": [69]}, "--tftp-single-port"),
                              ({"proto": "tcp", "dst_ports": [69, "1-1000"], "dst_cidrs": ["0.0.0.0/0"]}, None),
                              ({"internal": True, "dst_cidrs": ["10.0.0.0/8", "10.20.0.0/16"]}, None)):
            said = str(self.appliance.ctl("policy", "apply", "-", input=json.dumps(document(rule("r", "allow", **match))))["warnings"])
            self.assertTrue(remedy in said if remedy else "rules[0].match" not in said, (match, said))


class Native(Generic):
    name, mode = "uplinks-native", "native"


if __name__ == "__main__":
    main()
