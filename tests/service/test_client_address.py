"""Tests that a server sees one source address under any_resolver where there is no SNAT."""
import socket

from lab.appliance import eventually, main, rule
from lab.dns_proxy import AAAA, record
from lab.hosts import APPLIANCE, CLIENT, FAR, send_stray_segment
from lab.ipv6 import CLIENT as CLIENT6, OUTSIDE as OUTSIDE6, ip
from lab.service import FAR6, HTTP, HTTPS, NAME, RESET, ServiceTest, document, intercept, request

WEB = rule("web", "allow", hosts=["*.origin.test"], dst_ports=[HTTP, HTTPS])
CLOSED, CLOSED6 = "192.0.2.66", "2001:db8:f::66"  # No name has these addresses.
REFUSING, REFUSING6 = "100.128.0.11", "2001:db8:f::11"  # A test that opened FAR would leave no first connection to the others.


class ClientAddressTest(ServiceTest):
    def enforce(self, *rules, any_resolver=True):
        policy = document(*rules)
        policy["source_groups"][0]["any_resolver"] = any_resolver
        self.appliance.apply(policy)

    def name_for(self, address):
        name = f"n{len(self.upstream.zone)}.origin.test"
        if ":" in address:
            self.upstream.zone[name] = [record(name, AAAA, socket.inet_pton(socket.AF_INET6, address), 300)]
        else:
            self.upstream.add(name, address, 300)
        return name

    def seen(self, connection, name):
        """The address that the server sees, and whether the proxy has the connection."""
        address = request(connection, host=name)[1].decode().split()[1]
        flows = self.appliance.ctl_run("flow", "list").stdout.splitlines()
        return address, any(" proxied " in line and f":{connection.getsockname()[1]} " in line for line in flows)

    def check_first_and_later(self, client, server, closed):
        self.enforce(WEB)
        name = self.name_for(server)
        self.assertEqual(self.seen(self.connect(name, server, trust=self.root), name), (client, True))
        self.assertEqual(self.seen(self.connect(name, server, trust=self.root), name), (client, False))
        self.assertEqual(self.seen(self.dial(HTTP, closed), name), (client, True))
        self.assertRaises(RESET, self.connect, "denied.test", closed, trust=self.root)


class Exempt(ClientAddressTest):
    name = "client-address"
    dataplane = {"nat": {"exempt": [f"{FAR}/32", f"{REFUSING}/32"]}}

    def test_an_exempt_network_sees_the_client_and_others_the_snat_address(self):
        self.check_first_and_later(CLIENT, FAR, CLOSED)
        name = self.name_for("100.128.0.9")
        self.assertEqual(self.seen(self.dial(HTTP, CLOSED), name), (APPLIANCE, True))

    def test_an_ipv6_server_sees_the_client(self):
        self.check_first_and_later(CLIENT6, FAR6, CLOSED6)

    def test_only_a_group_with_any_resolver_keeps_its_address_under_interception(self):
        for any_resolver, source in ((True, CLIENT6), (False, OUTSIDE6)):
            self.enforce(intercept("all"), WEB, any_resolver=any_resolver)
            self.assertEqual(self.seen(self.connect(NAME, FAR6), NAME), (source, True))

    def test_an_icmp_error_for_the_clients_address_reaches_the_proxy(self):
        outsider = self.appliance.internet
        ip(outsider, f"address add {REFUSING6}/128 dev lo nodad")
        outsider.run("nft", f"""add table inet t; add chain inet t in {{ type filter hook input priority 0; }}
                                add rule inet t in tcp dport {HTTP} reject with icmpx no-route""", check=True)
        self.addCleanup(outsider.run, "nft", "delete table inet t")
        self.enforce(WEB)
        for server, closed in ((REFUSING, CLOSED), (REFUSING6, CLOSED6)):
            name = self.name_for(server)
            self.assertRaises(RESET, request, self.dial(HTTP, closed), host=name)
            self.assertIn("Network is unreachable", str(self.finding(sni=name, reason="upstream_failed")))

    def test_a_segment_from_outside_does_not_reach_the_connection_of_a_client(self):
        self.enforce(WEB)
        name, connection = self.name_for("100.128.0.10"), self.dial(HTTP, CLOSED)
        self.assertEqual(request(connection, host=name)[0], 200)
        outsider, dropped = self.appliance.internet, self.appliance.count("dropped_no_flow")
        ip(outsider, f"address add {CLIENT}/32 dev lo")
        self.addCleanup(ip, outsider, f"address delete {CLIENT}/32 dev lo")
        ip(outsider, f"route add {CLOSED} via {APPLIANCE} src {CLIENT}")
        send_stray_segment(outsider, connection.getsockname(), (CLOSED, HTTP))
        eventually(lambda: self.appliance.count("dropped_no_flow") > dropped, "the segment is dropped")


class SlowNoSnat(ClientAddressTest):
    name = "client-address-none"
    dataplane = {"snat": "none"}

    def test_a_server_sees_the_client(self):
        self.check_first_and_later(CLIENT, FAR, CLOSED)


class SlowOneArm(SlowNoSnat):
    name = "client-address-arm"
    form = "one-arm"


if __name__ == "__main__":
    main()
