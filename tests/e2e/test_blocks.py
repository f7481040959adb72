"""Tests temporary blocks on a dual-stack appliance: enforcement, exemptions, reporting and expiry."""
import json
import socket
import subprocess
import tarfile

from lab import hosts
from lab.appliance import ALLOW_ALL, Appliance, LiveTest, eventually, main
from lab.ipv6 import CLIENT, FAR, INSIDE, ROUTER, add_ipv6, ip, pings

NEVER, PORT = "2001:db8:f::53", 7000


def link_local(host: hosts.Host, interface: str) -> str:
    return host.run("ip", "-6", "-brief", "address", "show", "dev", interface, "scope", "link").stdout.split()[2].partition("/")[0]


class Blocks(LiveTest):
    appliance: Appliance

    @classmethod
    def make(cls) -> Appliance:
        made = Appliance("blocks", policy=ALLOW_ALL, ipv6=True)
        made.config["policy"]["internal_cidr"] = ["10.0.0.0/8", "2001:db8:1::/48"]
        made.config["blocks"] = {"never": [NEVER]}
        made.config["dataplane"]["host_services"] = [{"proto": "icmp", "side": "inside"}]
        return made

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        add_ipv6(cls.appliance)
        eventually(lambda: pings(cls.appliance.client, FAR), "a ping")

    def setUp(self) -> None:
        for block in self.appliance.ctl("blocks"):
            self.appliance.ctl("unblock", block["network"])

    def block(self, address: str, duration: str = "1h") -> dict:
        return self.appliance.ctl("block", address, "--for", duration)

    def udp(self, host: hosts.Host, bound: tuple[str, int] | None = None) -> socket.socket:
        return self.enterContext(host.socket(socket.SOCK_DGRAM, bound, socket.AF_INET6))

    def expect_blocked(self, sender: socket.socket, to: tuple[str, int] = (FAR, PORT)) -> None:
        before = self.appliance.xdp_count_by_bpftool("dropped_blocked")
        sender.sendto(b"blocked", to)
        eventually(lambda: self.appliance.xdp_count_by_bpftool("dropped_blocked") > before, "XDP drops it")

    def test_a_network_block_stops_both_directions_of_an_established_flow(self) -> None:
        """See https://github.com/crowdsecurity/cs-firewall-bouncer/issues/396, where a range blocked only its first address."""
        client, server = self.udp(self.appliance.client), self.udp(self.appliance.internet, (FAR, PORT))
        client.sendto(b"first", (FAR, PORT))
        _, peer = server.recvfrom(64)
        self.assertEqual(self.block("2001:DB8:F:0::/48")["warnings"], [f"{NEVER}/128 stays open: it is in blocks.never"])
        self.expect_blocked(client)
        self.expect_blocked(server, peer)
        self.assertNotEqual(self.appliance.explain(NEVER, "udp", PORT, CLIENT)["verdict"], "dropped_blocked")
        self.assertIn('address_set_entries{set="blocks"} 2\n', self.appliance.http("/metrics")[1])
        self.appliance.ctl("unblock", "2001:db8:f::/48")
        server.sendto(b"lifted", peer)
        self.assertEqual(client.recv(64), b"lifted")

    def test_neighbour_discovery_and_what_the_node_needs_are_never_blocked(self) -> None:
        """See https://github.com/opnsense/core/issues/7139, where a list blocked the link-local gateway."""
        for address, words in [("fe80::/64", "link-local"), (INSIDE, "an address of this node"), (NEVER, "blocks.never"),
                               ("2001:db8::/31", "wider than /32"), ("2001:db8::1/64", "host bits"),
                               (f"[{FAR}]:443", f"write {FAR}"), ("fe80::7%eth0", "write fe80::7"),
                               (link_local(self.appliance.gate, self.appliance.interfaces[0]), "an address of this node")]:
            done = self.appliance.ctl_run("block", address, "--for", "1m")
            self.assertEqual((done.returncode != 0, words in done.stderr), (True, True), done.stderr)
        self.block("2001:db8:1::/64")
        ip(self.appliance.client, "-6 neighbour flush dev eth0")
        self.expect_blocked(self.udp(self.appliance.client))
        eventually(lambda: "lladdr" in self.appliance.client.run("ip", "neighbour", "show", INSIDE).stdout, "the gateway is resolved")

    def add_address(self, address: str, host: hosts.Host | None = None) -> None:
        host = host or self.appliance.client
        words = f"{address}/128 dev eth0 nodad preferred_lft 0" if ":" in address else f"{address}/32 dev eth0"
        ip(host, f"address add {words}")
        self.addCleanup(host.run, "ip", "address", "delete", *words.split()[:3])
        self.addCleanup(self.appliance.gate.run, "ip", "neighbour", "delete", address, "dev", self.appliance.interfaces[0])

    def passes(self, source: str, host: hosts.Host | None = None) -> bool:
        return pings(host or self.appliance.client, FAR if ":" in source else hosts.FAR, "-I", source, "-W", 0.5)

    def await_covered(self, address: str) -> None:
        eventually(lambda: not self.passes(address), f"{address} is blocked")
        self.assertIn(address, self.appliance.ctl("blocks")[0]["also_covers"])

    def test_a_block_covers_the_present_and_later_addresses_of_a_host(self) -> None:
        """See https://github.com/bitbrute/evillimiter/issues/43, where a client escaped with a new address."""
        second, later, private = "10.0.0.77", "10.0.0.78", "2001:db8:1::77"
        for address in (second, later, private):
            self.add_address(address)
        eventually(lambda: all(map(self.passes, (hosts.CLIENT, second, CLIENT))), "the client passes")
        warnings = " ".join(self.block(hosts.CLIENT)["warnings"])
        self.assertEqual([self.passes(second), self.passes(CLIENT)], [False, False])
        self.assertRegex(warnings, f"also covers .*{second}.*{CLIENT}")
        self.await_covered(later)
        self.await_covered(private)
        self.assertIn(private, self.appliance.ctl_run("blocks").stdout)
        block = self.appliance.explain(FAR, "udp", PORT, private)["block"]
        self.assertEqual((block["network"], block["reason"]), (f"{hosts.CLIENT}/32", f"{private} has the same MAC address"))
        self.expect_blocked(self.udp(self.appliance.client, (private, 0)), (FAR, 7004))
        eventually(lambda: self.appliance.ctl("audit", "list", "--type", "blocked", "--port", 7004)["items"], "a finding")
        self.assertIn(f"same MAC address as {hosts.CLIENT}/32", self.appliance.ctl_run("unblock", private).stderr)

        self.appliance.stop()
        self.assertFalse(self.passes(private))
        self.appliance.start()
        self.assertFalse(self.passes(private))
        self.appliance.ctl("unblock", hosts.CLIENT)
        self.assertTrue(all(map(self.passes, (second, later, private, CLIENT))))
        self.block(CLIENT, "3s")
        self.assertFalse(self.passes(hosts.CLIENT))
        eventually(lambda: self.passes(hosts.CLIENT) and self.passes(private), "the block has expired")

    def test_a_block_does_not_spread_from_a_router(self) -> None:
        eventually(lambda: self.passes(hosts.CLIENT) and self.passes(CLIENT), "the client passes")
        ip(self.appliance.gate, f"route add 10.9.0.0/16 via {hosts.CLIENT} table 9")
        self.addCleanup(ip, self.appliance.gate, "route flush table 9")
        self.assertIn("belongs to a router", " ".join(self.block(hosts.CLIENT)["warnings"]))
        self.assertEqual([self.passes(hosts.CLIENT), self.passes(CLIENT)], [False, True])

    def test_a_block_does_not_spread_through_proxy_arp(self) -> None:
        proxy, behind, pair = self.appliance.client, hosts.Host(self.appliance.client.namespace + "-behind"), ("10.0.0.81", "10.0.0.82")
        subprocess.run(["ip", "netns", "add", behind.namespace], check=True)
        self.addCleanup(subprocess.run, ["ip", "netns", "delete", behind.namespace], check=True)
        ip(proxy, f"link add down0 up type veth peer name eth0 netns {behind.namespace}")
        ip(behind, "link set eth0 up")
        for address in pair:
            self.add_address(address, behind)
            ip(proxy, f"route add {address} dev down0")
        ip(behind, f"route add default via {hosts.CLIENT} dev eth0 onlink")
        proxy.run("sysctl", "-w", "net.ipv4.ip_forward=1", "net.ipv4.conf.eth0.proxy_arp=1", "net.ipv4.neigh.eth0.proxy_delay=0", check=True)
        self.addCleanup(proxy.run, "sysctl", "-w", "net.ipv4.ip_forward=0", "net.ipv4.conf.eth0.proxy_arp=0")
        eventually(lambda: all(self.passes(each, behind) for each in pair) and self.passes(hosts.CLIENT), "all three pass")
        self.assertIn(pair[1], self.block(pair[0])["other_addresses"])
        self.assertEqual([self.passes(pair[0], behind), self.passes(pair[1], behind), self.passes(hosts.CLIENT)], [False, True, True])
        self.assertIn(f"`neuwerkctl block {pair[1]} --for 1h`", self.appliance.ctl_run("block", hosts.CLIENT, "--for", "1h").stderr)
        self.assertEqual([self.passes(pair[1], behind), self.passes(hosts.CLIENT)], [True, False])

    def test_a_blocked_attempt_becomes_an_event_and_a_finding(self) -> None:
        self.block(CLIENT)
        client = self.udp(self.appliance.client)
        words = self.appliance.ctl_words("-o", "jsonl", "events", "--port", 7001, "--count", 1)
        watch = self.enterContext(subprocess.Popen(words, stdout=subprocess.PIPE))
        self.addCleanup(watch.kill)
        eventually(lambda: client.sendto(b"attempt", (FAR, 7001)) and watch.poll() is not None, "an event")
        event = json.load(watch.stdout)
        self.assertEqual([event["kind"], event["verdict"], event["source_address"]], ["denied", "dropped_blocked", CLIENT])
        finding, = eventually(lambda: self.appliance.ctl("audit", "list", "--type", "blocked", "--port", 7001)["items"], "a finding")
        self.assertEqual([finding["dst_ip"], finding["sample_src_ips"], finding["source_group"]], [FAR, [CLIENT], ""])
        self.assertNotIn("default", self.appliance.ctl_run("audit", "list", "--type", "blocked").stdout)

    def test_a_later_fragment_gives_no_finding_without_a_port(self) -> None:
        self.block(CLIENT)
        client = self.udp(self.appliance.client)
        for size, port in ((3000, 7002), (1, 7003)):
            client.sendto(bytes(size), (FAR, port))
            eventually(lambda port=port: self.appliance.ctl("audit", "list", "--type", "blocked", "--port", port)["items"], "a finding")
        self.assertLessEqual({each["proto"] for each in self.appliance.ctl("audit", "list", "--type", "blocked")["items"]}, {1, 6, 17, 58})

    def test_dns_explain_shows_a_block(self) -> None:
        self.block(CLIENT)
        for client, is_blocked in [(CLIENT, True), ("10.0.0.99", False)]:
            explained = self.appliance.ctl_run("dns", "explain", "--from", client, "www.example.com").stdout
            self.assertEqual("temporary block" in explained, is_blocked, explained)

    def test_the_support_archive_lists_the_blocks(self) -> None:
        self.block(CLIENT)
        self.appliance.ctl_run("sysdump", "--output", archive := self.appliance.directory / "support.tar.gz")
        with tarfile.open(archive) as files:
            name, = (name for name in files.getnames() if name.endswith("/blocks.json"))
            self.assertEqual(json.load(files.extractfile(name))[0]["network"], f"{CLIENT}/128")

    def test_a_mapped_address_is_blocked_as_ipv4_and_bpftool_shows_it(self) -> None:
        """See https://github.com/fail2ban/fail2ban/issues/39, where such a ban had no effect."""
        self.assertEqual(self.block(f"::ffff:{hosts.FAR}")["subject"], f"{hosts.FAR}/32")
        self.assertEqual(self.appliance.explain(hosts.FAR, port=80)["verdict"], "dropped_blocked")
        self.assertEqual([each["key"]["prefix_bits"] for each in self.appliance.dump("blocks")], [32])
        self.assertIn("this shortens the block", self.block(hosts.FAR, "1m")["warnings"][0])

    def test_a_renewed_block_outlasts_its_first_expiry_while_neuwerkd_is_down(self) -> None:
        """See https://github.com/crowdsecurity/cs-firewall-bouncer/issues/243, where the kernel kept the first expiry."""
        self.block(FAR, "1s")
        self.block(FAR)
        self.block(ROUTER, "1s")
        self.appliance.daemon.kill()
        self.addCleanup(self.appliance.start)
        eventually(lambda: pings(self.appliance.gate, ROUTER), "the short block has expired")
        self.expect_blocked(self.udp(self.appliance.client))


if __name__ == "__main__":
    main()
