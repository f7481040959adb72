"""Tests NAT pools, group addresses, the port range and both mapping modes, as real servers and a STUN client see them."""
import contextlib
import re
import socket

from lab.appliance import ROOT, LiveTest, Process, eventually, main
from lab.hosts import APPLIANCE, FAR, SERVER, TcpServer, answer_lines, ask
from site_lab import PORT, Site, client_address, policy_with

POOL, MAIL, INBOUND, SPARE = ["203.0.113.21", "203.0.113.22", "203.0.113.23"], "203.0.113.5", "203.0.113.6", "203.0.113.24"
CLIENTS, MAILER = [client_address(each) for each in range(2, 40)], client_address(40)
POLICY = policy_with(mail=[f"{MAILER}/32"])
NAT = {"ports": "28600-32839", "groups": {"mail": [MAIL]}, "inbound_addresses": [INBOUND]}
FORWARD = {"id": "web", "from": ["any"], "to": [INBOUND], "proto": "tcp", "ports": [443], "forward_to": f"{CLIENTS[0]}:{PORT}"}


def outside_addresses(site):
    return set(re.findall(r"inet ([\d.]+)", site.gate.run("ip", "-4", "address", "show", site.outside).stdout))


class Pools(LiveTest):
    @classmethod
    def make(cls):
        return Site("pools", policy=POLICY, snat=POOL, nat=NAT)

    def test_a_client_keeps_one_address_of_the_pool(self):
        site = self.appliance
        seen = {client: site.seen_by_udp(client)[0] for client in CLIENTS}
        self.assertEqual(set(seen.values()), set(POOL))
        self.assertEqual({client: site.seen_by_tcp(client)[0] for client in CLIENTS}, seen)
        for client in CLIENTS[:6]:
            self.assertEqual(site.explain(FAR, "tcp", PORT, client)["external_address"], seen[client])

    def test_a_group_has_its_own_address_and_follows_the_policy(self):
        site = self.appliance
        self.addCleanup(site.apply, POLICY)
        self.assertRegex(site.ctl_run("nat", "show").stdout, rf"{MAIL} +\d+ +144  mail\n")
        with site.client.connect((FAR, PORT), (MAILER, 0)) as before:
            site.apply(policy_with(mail=[f"{CLIENTS[0]}/32"]))
            self.assertEqual(site.seen_by_tcp(CLIENTS[0])[0], MAIL)
            self.assertIn(site.seen_by_tcp(MAILER)[0], POOL)
            self.assertEqual(ask(before, "established")[0], MAIL)

    def test_ports_stay_in_the_range_and_avoid_those_of_the_host(self):
        ports = [self.appliance.seen_by_udp(MAILER, port)[1] for port in (28600, 32839, 28599, 32840, *range(30_000, 30_060))]
        self.assertEqual(ports[:2], [28600, 32839])
        self.assertLessEqual(set(ports), {*range(28600, 28672), *range(32768, 32840)})
        self.assertNotEqual(ports[2:12], sorted(ports[2:12]), "the ports are random")

    def test_a_client_without_ports_does_not_move_to_another_address(self):
        site = self.appliance
        for port in range(2000, 2200):
            with site.client.socket(socket.SOCK_DGRAM, (CLIENTS[0], port)) as client:
                client.sendto(b"leak", (FAR, 9))
        eventually(lambda: site.count("dropped_no_port", "poller"), "the ports run out")
        self.assertEqual(len({flow["external_address"] for flow in site.ctl("flow", "list", "--port", 9)}), 1)

    def test_a_port_forward_on_an_inbound_address_works_from_both_sides(self):
        site = self.appliance
        self.enterContext(contextlib.closing(TcpServer(site.client, PORT, answer_lines)))
        self.addCleanup(site.apply, POLICY)
        site.apply({**POLICY, "inbound": [FORWARD]})
        with site.internet.connect((INBOUND, 443)) as outside, site.client.connect((INBOUND, 443), (MAILER, 0)) as inside:
            self.assertEqual((ask(outside, "outside")[0], ask(inside, "inside")[0]), (SERVER, MAIL))
            self.assertRegex(site.ctl_run("flow", "list").stdout, rf"{INBOUND}:443 +{SERVER}:.* inbound\n")
        eventually(lambda: re.search(r"inbound\W+web +\w+ +2 ", site.ctl_run("policy", "rule", "list").stdout), "one hit for each")

    def test_an_external_address_is_restored_and_cannot_be_blocked(self):
        site = self.appliance
        site.gate.run("ip", "address", "delete", f"{MAIL}/32", "dev", site.outside, check=True)
        eventually(lambda: outside_addresses(site) == {APPLIANCE, *POOL, MAIL, INBOUND}, "the address is back")
        eventually(lambda: "an address of this node" in site.ctl_run("block", POOL[2], "--for", "1m").stderr, "a refusal")

    def test_a_reload_does_not_renumber_the_pools(self):
        site = self.appliance
        nat = {"groups": {"a": [SPARE], "mail": [MAIL]}}
        site.write_config({**site.config, "dataplane": {**site.config["dataplane"], "nat": nat}})
        site.gate.run("curl", "-sf", "--unix-socket", site.socket, "-X", "POST", "http://neuwerk/reload", check=True)
        self.assertEqual(site.seen_by_tcp(MAILER)[0], MAIL)


class PoolChanges(LiveTest):
    @classmethod
    def make(cls):
        return Site("pool-changes", policy=POLICY, snat=POOL, nat=NAT)

    def test_flows_outlast_the_removal_of_other_addresses(self):
        site = self.appliance
        connections = [self.enterContext(site.client.connect((FAR, PORT), (each, 0))) for each in (*CLIENTS, MAILER)]
        before = {connection: ask(connection, "before") for connection in connections}
        site.gate.run("ip", "address", "add", f"{SPARE}/32", "dev", site.outside, check=True)  # the host's own
        site.restart(snat=[POOL[2], SPARE, POOL[1]])
        self.assertEqual(outside_addresses(site), {APPLIANCE, *POOL[1:], SPARE, MAIL, INBOUND})
        for connection, seen in before.items():
            if seen[0] != POOL[0]:
                self.assertEqual(ask(connection, "after"), seen)
                self.assertIn(site.seen_by_udp(connection.getsockname()[0])[0], (seen[0], SPARE))

        for typo in (SERVER, CLIENTS[0]):  # the gateway, and an inside host
            with self.assertRaisesRegex(AssertionError, f"dataplane.snat: {typo} is "):
                site.restart(snat=[POOL[0], typo])
            self.assertEqual(outside_addresses(site), {APPLIANCE, *POOL[1:], SPARE, MAIL, INBOUND})

        site.restart(snat="auto")
        self.assertEqual({site.seen_by_tcp(client)[0] for client in CLIENTS}, {APPLIANCE})
        self.assertEqual((site.seen_by_tcp(MAILER)[0], ask(connections[-1], "auto")[0]), (MAIL, MAIL))
        site.stop()
        self.assertEqual(site.uninstall().returncode, 0)
        self.assertEqual(outside_addresses(site), {APPLIANCE, SPARE})


class DependentMapping(LiveTest):
    mapping = "endpoint_dependent"

    @classmethod
    def make(cls):
        return Site("mapping", nat={"mapping": cls.mapping})

    def discover(self, *options):
        done = self.appliance.client.run("turnutils_natdiscovery", *options, "-L", CLIENTS[0], SERVER, timeout=60)
        return " ".join(re.findall(r"^(NAT with .*)!", done.stdout, re.MULTILINE)) or done.stdout

    def test_natdiscovery_reports_what_the_manual_says(self):
        site = self.appliance
        server = Process(site.internet, ["turnserver", "-n", "--stun-only", "--no-cli", "--no-tcp", "--no-tls", "--no-dtls",
                                         "-L", SERVER, "-L", FAR, "-l", "stdout", "--pidfile", site.directory / "stun.pid",
                                         "--db", site.directory / "stun.db"], site.directory / "stun.log")
        self.addCleanup(server.kill)
        eventually(lambda: len(set(re.findall(r"\S+:347[89]", site.internet.run("ss", "-Hlun").stdout))) == 4, "STUN listens")
        site.client.run("ping", "-c", "1", SERVER, check=True)
        row = re.search(rf"^\| `{self.mapping}` \| NAT with.*", (ROOT / "docs/network/nat.md").read_text(), re.MULTILINE)
        self.assertEqual([self.discover("-m", "-l", 5000), self.discover("-m", "-l", 30_000), self.discover("-f")],
                         [cell.strip() for cell in row[0].split("|")[2:5]])

    def test_tcp_mappings_follow_the_mode(self):
        site, seen = self.appliance, set()
        for port in range(PORT + 1, PORT + 4):
            self.enterContext(contextlib.closing(TcpServer(site.internet, port, answer_lines)))
            seen.add(ask(self.enterContext(site.client.connect((FAR, port), (CLIENTS[0], 30_000))), "hello"))
        self.assertEqual(len(seen) == 1, self.mapping == "endpoint_independent", seen)


class IndependentMapping(DependentMapping):
    mapping = "endpoint_independent"

    def test_two_clients_never_share_a_mapping(self):
        site = self.appliance
        first, second = (self.enterContext(site.client.connect((server, PORT), (client, 6000)))
                         for server, client in zip((FAR, SERVER), CLIENTS, strict=False))
        self.assertNotEqual(ask(first, "first"), ask(second, "second"))
        self.assertEqual(site.seen_by_udp(CLIENTS[1], 6000), (APPLIANCE, 6000), "UDP has its own ports")

    def test_two_clients_reach_each_other_at_their_external_endpoints(self):
        site, ends = self.appliance, [(CLIENTS[0], 30_100), (CLIENTS[1], 30_101)]
        first_outside, second_outside = (site.seen_by_udp(*end) for end in ends)
        first, second = (self.enterContext(site.client.socket(socket.SOCK_DGRAM, end)) for end in ends)
        first.sendto(b"opens the filter", second_outside)
        eventually(lambda: "hairpin" in site.ctl_run("flow", "list").stdout, "a hairpin flow")
        second.sendto(b"second", first_outside)
        self.assertEqual(first.recvfrom(64), (b"second", second_outside))
        first.sendto(b"first", second_outside)
        self.assertEqual(second.recvfrom(64), (b"first", first_outside))
        second.close()
        first.connect(second_outside)
        first.send(b"causes an ICMP error")
        self.assertRaises(ConnectionRefusedError, first.recv, 64)


if __name__ == "__main__":
    main()
