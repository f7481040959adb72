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

    def test_blocking_a_neighbour_offers_its_other_addresses_unless_it_is_a_router(self) -> None:
        local = link_local(self.appliance.client, "eth0")
        gate = link_local(self.appliance.gate, self.appliance.interfaces[0]) + "%eth0"
        eventually(lambda: pings(self.appliance.client, gate), "a link-local ping")
        self.assertIn(f"`neuwerkctl block {CLIENT} --for 1h`", self.appliance.ctl_run("block", hosts.CLIENT, "--for", "1h").stderr)
        self.assertEqual(self.block(hosts.CLIENT)["other_addresses"], [CLIENT, local])
        self.assertEqual(self.block(f"[{CLIENT}]")["other_addresses"], [local])
        self.assertEqual(self.block(local)["other_addresses"], [])
        self.assertFalse(pings(self.appliance.client, gate))
        self.assertIn(f"{CLIENT}, which stays blocked", self.appliance.ctl_run("unblock", hosts.CLIENT).stderr)
        ip(self.appliance.internet, "address add 203.0.113.77/24 dev eth0")
        eventually(lambda: pings(self.appliance.gate, "203.0.113.77") and pings(self.appliance.gate, ROUTER), "both are neighbours")
        self.assertEqual(self.block("203.0.113.77")["other_addresses"], [])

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
        for client, is_blocked in [(CLIENT, True), (hosts.CLIENT, False)]:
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
