"""Tests a pair with as many networks as one gateway serves, and with a single public address."""
import unittest

from lab.appliance import eventually, main, rule
from lab.dns_proxy import Upstream, exchange, query
from lab.hosts import FAR, SERVER, TcpServer, answer_lines, ask
from lab.network_daemons import ip
from lab.pair import PUBLIC, VIRTUAL, Pair
from lab.pair_traffic import LINES

FURTHER_NETWORKS = range(1, 63)
POLICY = {"default_policy": "deny", "source_groups": [{"id": "all", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/16"]}, "rules": [
    rule("name", "allow", hosts=["www.example"], dst_ports=[443]), rule("lines", "allow", proto="tcp", dst_ports=[LINES])]}]}


class Networks(unittest.TestCase):
    def setUp(self):
        self.pair = self.enterContext(Pair("pair-networks"))
        self.first, self.second = self.pair.nodes
        self.addCleanup(TcpServer(self.pair.internet, LINES, answer_lines).close)
        self.upstream = Upstream(self.pair.internet)
        self.addCleanup(self.upstream.close)
        self.upstream.add("www.example", FAR)

    def fail_over(self):
        self.pair.connect(self.first, False)
        self.first.power_off()
        self.pair.await_active(self.second)

    def test_64_ports_fail_over(self):
        clients = self.second.client
        for n in FURTHER_NETWORKS:
            ip(clients, f"link add lan{n} up type bridge", f"address add 10.0.{n}.2/24 dev lan{n}", f"rule add from 10.0.{n}.2 table {n}",
               f"route add default via 10.0.{n}.1 table {n}")
        for node in self.pair.nodes:
            ports = node.config["dataplane"]["ports"]
            ports[:] = [port | {"mode": "generic"} for port in (*ports, *({"interface": f"net{n}", "side": "inside"} for n in FURTHER_NETWORKS))]
            node.floating = VIRTUAL | {"inside": (*VIRTUAL["inside"], *(f"10.0.{n}.1" for n in FURTHER_NETWORKS))}
            ip(node.gate, *(line for n in FURTHER_NETWORKS for line in (
                f"link add net{n} up type veth peer name n{node.number}-{n} netns {clients.namespace}", f"address add 10.0.{n}.25{node.number}/24 dev net{n}")))
            ip(clients, *(f"link set n{node.number}-{n} master lan{n} up" for n in FURTHER_NETWORKS))
        self.pair.start(POLICY)
        connections = [self.enterContext(clients.connect((FAR, LINES), (f"10.0.{n}.2", 0))) for n in FURTHER_NETWORKS]
        sources = [ask(each, "hello") for each in connections]
        eventually(lambda: len(self.second.flows()) == len(connections), "node 2 has the flows")

        ip(clients, *(f"link set n{number}-{n} down" for n in FURTHER_NETWORKS[:3] for number in (1, 2)), "link set n1-62 down")
        self.pair.await_active(self.second)
        self.assertEqual([ask(each, "again") for each in connections[3:]], sources[3:])
        self.assertEqual(exchange(clients, query("www.example"), "10.0.62.2", "10.0.62.1").addresses, [FAR])

    def test_the_active_node_itself_uses_the_single_public_address(self):
        for node in self.pair.nodes:
            ip(node.gate, f"address delete 203.0.113.{node.number}/24 dev outside", f"address add 172.31.0.{node.number}/29 dev outside",
               f"route add {SERVER} dev outside", f"route add default via {SERVER}")
        self.pair.internet.run("sysctl", "-w", "net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.lan.rp_filter=0", check=True)
        routes = self.first.gate.run("ip", "-4", "route").stdout
        self.pair.start(POLICY)
        self.assertEqual(self.first.gate.run("ip", "-4", "route").stdout, routes)
        for node in self.pair.nodes:
            if node is self.second:
                self.assertNotIn("dport", node.gate.run("ip", "rule").stdout)
                self.fail_over()
            eventually(lambda node=node: "dport" in node.gate.run("ip", "rule").stdout, "the node has changed its source")
            for server in (FAR, SERVER):
                with node.gate.connect((server, LINES)) as download:
                    self.assertEqual(ask(download, "hello")[0], PUBLIC)
            eventually(lambda: exchange(self.pair.client, query("www.example")).addresses == [FAR], "the name resolves")
            self.assertEqual(self.upstream.peer[0], PUBLIC)


if __name__ == "__main__":
    main()
