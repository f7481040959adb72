"""Tests the decisions of the DNS proxy and of hostname rules, with real sockets and real XDP."""
import contextlib
import json
import socket
import struct
import unittest

from lab import dns_proxy
from lab.appliance import Appliance, eventually, main
from lab.dns_proxy import (
    NEIGHBOUR,
    NXDOMAIN,
    OK,
    PROXY,
    WEB,
    NamesTest,
    Reply,
    by_name,
    exchange,
    framed,
    group,
    query,
    read_framed,
    with_proxy,
)
from lab.hosts import CLIENT, FAR, SERVER, TcpServer, UdpServer, answer_lines, ask, ask_udp

MANAGEMENT, SIX = "192.168.7.1", "fd00::53"


class Decisions(NamesTest):
    @classmethod
    def make(cls) -> Appliance:
        return with_proxy("names", target_ips=[FAR, MANAGEMENT])

    def test_81_an_address_is_blocked_until_its_name_is_resolved(self) -> None:
        for port in (443, 8443):
            self.addCleanup(TcpServer(self.appliance.internet, port, answer_lines).close)
        self.addCleanup(UdpServer(self.appliance.internet, 7000).close)
        self.enforce()
        self.setUp()
        with self.appliance.client.socket(socket.SOCK_DGRAM) as sender:
            sender.settimeout(dns_proxy.SHUT_S)
            sender.sendto(b"early", (FAR, 7000))
            self.assertRaises(TimeoutError, sender.recv, 100)
            for port in (WEB, 443):
                self.assert_shut(FAR, port)
            self.learn("far.allowed", FAR)
            self.assertEqual(ask_udp(sender, (FAR, 7000), "late")[0], "203.0.113.1")
        for port in (WEB, 443):
            self.assert_open(FAR, port)
        explained = self.appliance.explain(FAR, port=WEB)
        self.assertEqual((explained["rule"], [each["hostname"] for each in explained["grants"]]), (r"\.allowed$", ["far.allowed"]))
        self.assertRegex(self.appliance.ctl_run("explain", "--from", CLIENT, "--to", FAR, "--proto", "icmp").stdout,
                         r"name +far.allowed, resolved 20.*, until 20")
        self.enforce()

    def test_82_a_name_without_a_rule_does_not_exist(self) -> None:
        address = self.upstream.add("other.net")
        reply = self.resolve("Other.net")
        self.assertEqual((reply.rcode, reply.why), (NXDOMAIN, "denied: no rule of group 'apps' has this name"))
        self.assertEqual((reply.message[:2], reply.message[12:27]), (b"BB", query("Other.net")[12:27]))
        self.assertNotIn(("udp", "other.net"), self.upstream.asked)
        self.assert_shut(address)
        found = self.finding(hostname="other.net")
        self.assertEqual((found["finding_type"], found["query_type"], found["sample_src_ips"]), ("dns_deny", 1, [CLIENT]))
        self.assertGreater(self.metric("dns_queries_total", result="deny", reason="policy_deny", source_group="apps"), 0)

    def test_83_84_case_and_priority(self) -> None:
        self.enforce(group(by_name(r"^foo\.allowed$"), by_name(r".*\.allowed$", priority=1), by_name(r"^bar\.allowed$", "deny", "bar", priority=0)))
        for name in ("foo", "baz", "bar"):
            self.upstream.add(f"{name}.allowed")
        self.assertEqual([self.resolve(name).rcode for name in ("FoO.AlLoWeD.", "baz.allowed", "bar.allowed")], [OK, OK, NXDOMAIN])
        said = self.appliance.ctl_run("dns", "explain", "BAR.allowed.", "--from", CLIENT).stdout
        self.assertEqual(said, "bar.allowed\nDENIED\n  denied by rule 'bar' of group 'apps'\n  response    NXDOMAIN\n")
        self.assertEqual(self.appliance.ctl("dns", "explain", "FoO.allowed", "--from", CLIENT)["rule"], r"^foo\.allowed$")
        self.assertIn("is a URL: write 'a.b'", self.appliance.ctl_run("dns", "explain", "https://a.b/", "--from", CLIENT).stderr)

    def test_85_86_groups_keep_to_themselves(self) -> None:
        ssh = {"id": "ssh", "action": "allow", "match": {"proto": "tcp", "dst_ports": [22]}}
        self.enforce(group(by_name("allowed")), group(ssh, name="mute", network="10.0.0.128/25"), group(by_name("."), name="all", network="10.0.0.0/24"),
                     dns_order="first_group")
        address = self.learn("scoped.allowed")
        self.assertEqual(self.resolve("scoped.allowed", source=NEIGHBOUR).rcode, NXDOMAIN)
        self.assert_shut(address, source=NEIGHBOUR)
        self.assertEqual(self.finding(dst_ip=address)["fqdn"], "scoped.allowed")
        self.assert_open(address)

    def test_87_88_audit_mode_resolves_and_reports(self) -> None:
        self.enforce(group(by_name("allowed"), mode="audit"), dns_order="first_group")
        self.assert_open(self.learn("unmatched.net"))
        self.assertTrue(self.finding(hostname="unmatched.net")["audited"])
        self.enforce(group(by_name("watched", "deny", mode="audit"), by_name("net$")))
        self.assert_open(self.learn("watched.net"))
        self.assertEqual(self.finding(hostname="watched.net")["rule"], "watched")

    def test_92_tcp_is_evaluated_alike_with_many_queries_on_one_connection(self) -> None:
        address = self.upstream.add("stream.allowed")
        with self.appliance.client.connect((PROXY, 53)) as connection:
            asked = framed(query("stream.allowed")) + framed(query("stream.net")) + framed(query("stream.allowed"))
            connection.sendall(asked[:7])
            connection.sendall(asked[7:])
            connection.shutdown(socket.SHUT_WR)
            replies = [Reply(message) for message in iter(lambda: read_framed(connection), b"")]
        self.assertEqual(sorted((each.rcode, each.addresses) for each in replies), [(OK, [address])] * 2 + [(NXDOMAIN, [])])
        self.assert_open(address)

    def test_93_a_large_answer_is_completed_over_tcp(self) -> None:
        texts = [bytes([250]) + bytes([65 + number]) * 250 for number in range(12)]
        self.upstream.zone["large.allowed"] = [dns_proxy.record("large.allowed", dns_proxy.TXT, each) for each in texts]
        self.assertTrue(self.resolve("large.allowed", dns_proxy.TXT).is_truncated)
        with self.appliance.client.connect((PROXY, 53)) as connection:
            connection.sendall(framed(query("large.allowed", dns_proxy.TXT)))
            self.assertEqual([data for kind, data in Reply(read_framed(connection)).records if kind == dns_proxy.TXT], texts)

    def test_94_only_the_chain_is_granted(self) -> None:
        wanted, smuggled = dns_proxy.fresh_address(), dns_proxy.fresh_address()
        self.upstream.zone["alias.allowed"] = [dns_proxy.record("alias.allowed", dns_proxy.CNAME, dns_proxy.wire("cdn.net")),
                                               dns_proxy.address_record("cdn.net", wanted), dns_proxy.address_record("bank.net", smuggled)]
        self.assertEqual(self.resolve("alias.allowed").addresses, [wanted])
        self.assert_open(wanted)
        self.assert_shut(smuggled)
        self.upstream.add("metadata.allowed", "169.254.169.254")
        self.assertIn("protected network", self.resolve("metadata.allowed").why)

    def test_95_a_new_policy_cuts_what_it_denies_and_nothing_else(self) -> None:
        shared, own = self.learn("kept.allowed"), self.learn("gone.allowed")
        self.learn("gone.allowed", shared)
        with self.appliance.client.connect((shared, WEB)) as stays, self.appliance.client.connect((own, WEB)) as ends:
            ask(ends, "before")
            for number in range(10):
                self.enforce(group(by_name("^kept"), name=f"renamed-{number}"))
                ask(stays, "after")
            self.assertRaises(ConnectionResetError, ask, ends, "after")
        self.assertEqual(self.resolve("gone.allowed").rcode, NXDOMAIN)
        self.assert_shut(own)
        self.assert_open(shared)

    def test_a_strict_rule_opens_its_ports_only(self) -> None:
        self.enforce(group(by_name("^web", proto="tcp", dst_ports=[WEB]), by_name("^db", proto="tcp", dst_ports=[5432])))
        web, db = self.learn("web.net"), self.learn("db.net")
        self.assert_open(web)
        self.assert_shut(db)
        self.assertEqual(self.appliance.explain(db, port=5432)["rule"], "^db")

    def test_a_strict_rule_ends_encrypted_hellos_whose_outer_name_it_would_deny(self) -> None:
        self.upstream.zone["web.allowed"] = [dns_proxy.record("web.allowed", dns_proxy.HTTPS, b"\0\1\0" + struct.pack("!HH", 5, 3) + b"key", 300)]
        self.enforce(group(by_name("^web", match_dns_binding="loose")))
        self.assertIn(b"key", self.resolve("web.allowed", dns_proxy.HTTPS).message)
        self.enforce(group(by_name("^web", proto="tcp")))
        self.assertEqual(self.resolve("web.allowed", dns_proxy.HTTPS).records[0], (dns_proxy.HTTPS, b"\0\1\0"))

    def test_a_preview_counts_the_flows_that_a_name_would_lose(self) -> None:
        with self.appliance.client.connect((self.learn("preview.allowed"), WEB)):
            said = self.appliance.ctl_run("-o", "json", "policy", "diff", "-", input=json.dumps(dns_proxy.document(group(by_name("^else")))))
        difference = json.loads(said.stdout)
        self.assertFalse(difference["equivalent"])
        self.assertGreater(difference["flows"]["ending"], 0)

    def test_97_the_cache_lists_addresses_by_name(self) -> None:
        for name, address in (("z.allowed", "100.129.0.10"), ("z.allowed", "100.129.0.9"), ("y.allowed", "100.129.0.9")):
            self.learn(name, address)
        entries = [(each["hostname"], each["ips"]) for each in self.appliance.ctl("dns", "cache")]
        self.assertEqual(entries[-2:], [("y.allowed", ["100.129.0.9"]), ("z.allowed", ["100.129.0.9", "100.129.0.10"])])
        self.assertEqual([each["hostname"] for each in self.appliance.ctl("dns", "grants", "--address", "100.129.0.9")], ["y.allowed", "z.allowed"])
        self.assertEqual(self.appliance.ctl("dns", "grants", "z.allowed", "--from", NEIGHBOUR), [])

    def test_98_the_longest_name_and_a_loop(self) -> None:
        self.learn(".".join(["a" * 63] * 3 + ["b" * 53, "allowed"]))
        loop = struct.pack("!9H", 7, 0x100, 1, 0, 0, 0, 0xc00c, 1, 1)
        self.assertEqual(exchange(self.appliance.client, loop).rcode, dns_proxy.FORMERR)

    def test_100_targets_pass_any_policy_and_other_resolvers_none(self) -> None:
        self.enforce()
        self.assertEqual(exchange(self.appliance.client, query("any.net"), server=FAR).why, "")  # the upstream itself
        self.assertEqual(self.appliance.explain(FAR, "udp", 53)["group"], "dns-intercept")
        self.assertTrue(self.appliance.explain(PROXY, "udp", 53)["allowed"])
        self.assert_shut(SERVER, 53)
        self.assertFalse(dns_proxy.reaches(self.appliance.internet, "203.0.113.1", 53, SERVER, dns_proxy.SHUT_S))

    def test_a_target_that_becomes_an_address_of_this_host_is_answered_by_the_proxy(self) -> None:
        def denial() -> str:
            with contextlib.suppress(OSError):
                return exchange(self.appliance.client, query("any.net"), server=MANAGEMENT, patience_s=0.3).why
            return ""
        self.appliance.gate.run("ip", "address", "add", f"{MANAGEMENT}/32", "dev", "lo", check=True)
        self.assertIn("group 'apps'", eventually(denial, "the proxy answers"))


class OneArm(NamesTest):
    @classmethod
    def make(cls) -> Appliance:
        return with_proxy("names-one", "one-arm", bind=[PROXY, "203.0.113.1", f"[{SIX}]:53"])

    def test_clients_are_served_and_the_internet_is_not(self) -> None:
        self.assert_open(self.learn("one.allowed"))
        self.assertRaises(OSError, exchange, self.appliance.internet, query("one.allowed"), SERVER, "203.0.113.1", dns_proxy.SHUT_S)

    def test_99_ipv6_has_no_group_and_no_address(self) -> None:
        self.assertEqual([(reply.rcode, [kind for kind, _ in reply.records]) for reply in [self.resolve("six.allowed", dns_proxy.AAAA)]],
                         [(OK, [6, dns_proxy.OPT])])
        gate = self.appliance.gate
        gate.run("sysctl", "-w", "net.ipv6.conf.lo.disable_ipv6=0", check=True)
        gate.run("ip", "address", "add", f"{SIX}/128", "dev", "lo", "nodad", check=True)
        for way in ("+notcp", "+tcp"):
            said = gate.run("dig", way, f"@{SIX}", "six.allowed").stdout
            self.assertRegex(said, r"(?s)status: NXDOMAIN.*EDE: 15 \(Blocked\): \(denied: the client is in no group\)")
        self.assertEqual(self.metric("dns_queries_total", reason="unsupported_src_ip"), 2)


class WithoutProxy(unittest.TestCase):
    def test_the_families_of_dns_are_there_and_count_nothing(self) -> None:
        with Appliance("names-none") as appliance:
            lines = appliance.http("/metrics")[1].splitlines()
        self.assertIn('dns_queries_total{result="allow",reason="policy_allow",source_group="default"} 0', lines)
        self.assertIn('dns_nxdomain_total{source="policy"} 0', lines)


if __name__ == "__main__":
    main()
