"""Tests an appliance with the most data ports. One host has a cable to each of them."""
import socket

from connections import LINES, seen_as
from lab.appliance import PORTS, Appliance, LiveTest, eventually, main, measured, rule
from lab.dns_proxy import A, Upstream, exchange, query
from lab.hosts import APPLIANCE, FAR, TcpServer, answer_lines
from lab.ipv6 import ip
from lab.service import NAME, document

NUMBERS = range(1, 63)


class ManyPorts(LiveTest):
    @classmethod
    def make(cls):
        return Appliance("many-ports", start=False, ports=[{"interface": f"lan{n}", "side": "inside"} for n in NUMBERS] + PORTS["two-arm"])

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        site = cls.appliance
        # The indexes are 128 apart, so most ports share their hint with another one.
        site.gate.run("ip", "-batch", "-", check=True, input="".join(
            f"link add lan{n} index {128 * n} up type veth peer lan{n} netns {site.client.namespace}\naddress add 10.0.{n}.1/24 dev lan{n}\n" for n in NUMBERS))
        site.client.run("ip", "-batch", "-", check=True, input="".join(
            f"link set lan{n} up\naddress add 10.0.{n}.2/24 dev lan{n}\nroute add default via 10.0.{n}.1 table {n}\nrule add from 10.0.{n}.2 table {n}\n"
            for n in NUMBERS))
        upstream = Upstream(site.internet)
        cls.addClassCleanup(upstream.close)
        upstream.add(NAME, FAR)
        cls.addClassCleanup(TcpServer(site.internet, LINES, answer_lines).close)
        site.falls_back = True
        site.config["dns"] = {"upstreams": [FAR]}
        measured(f"64 ports are ready after {site.start():.1f} s")
        site.apply(document(rule("web", "allow", hosts=[NAME], dst_ports=[LINES]), rule("udp", "allow", proto="udp", dst_ports=[9])))

    def test_each_network_has_dns_and_nat(self):
        client = self.appliance.client
        for n in NUMBERS:
            self.assertEqual(exchange(client, query(NAME, A), f"10.0.{n}.2", f"10.0.{n}.1").addresses, [FAR])
            self.assertEqual(seen_as(client, FAR, source=f"10.0.{n}.2", timeout_s=10), APPLIANCE)
        self.assertEqual(self.appliance.explain("10.0.62.1", port=22, source="10.0.62.2")["verdict"], "dropped_own_address")

    def test_a_client_cannot_use_an_address_of_another_port(self):
        client = self.appliance.client
        ip(client, "address add 10.0.62.3/24 dev lan62")
        with client.socket(socket.SOCK_DGRAM, ("10.0.62.3", 0)) as sender:  # It has no routing rule, so it sends through eth0.
            sender.sendto(b"x", (FAR, 9))
        eventually(lambda: self.appliance.count("dropped_wrong_side", "poller") == 1, "the drop")

    def test_the_other_ports_keep_their_program_when_one_is_removed(self):
        site = self.appliance
        site.stop()
        del site.config["dataplane"]["ports"][0]
        site.start()
        self.assertEqual(set(site.attached()), {port["interface"] for port in site.config["dataplane"]["ports"]})
        exchange(site.client, query(NAME, A))
        self.assertEqual(seen_as(site.client, FAR, source="10.0.2.2", timeout_s=10), APPLIANCE)


if __name__ == "__main__":
    main()
