"""Tests the sets of a policy document, expiry and threat findings with real traffic."""
import datetime
import json
import select
import socket
import time

from lab.appliance import Appliance, eventually, main, rule
from lab.dns_proxy import CNAME, NEIGHBOUR, NXDOMAIN, WEB, address_record, record, wire, with_proxy
from lab.hosts import CLIENT, TcpServer, answer_lines, ask
from lab.ipv6 import CLIENT as CLIENT6, FAR as FAR6, INSIDE as INSIDE6, add_ipv6, pings
from lab.traffic import Background
from publisher import SetsTest, following, upload, with_sets

OTHER = 81


def in_seconds(count: float) -> str:
    return datetime.datetime.fromtimestamp(time.time() + count, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


class Policy(SetsTest):
    @classmethod
    def make(cls) -> Appliance:
        made = with_proxy("sets", dataplane={"ipv6": True})
        made.config["policy"]["internal_cidr"] = ["10.0.0.0/8", "2001:db8:1::/48"]
        return made

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        add_ipv6(cls.appliance)
        # A new address of the DNS proxy compiles the policy again, which must not fall into a test.
        eventually(lambda: f"[{INSIDE6}]" in cls.appliance.gate.run("ss", "-Hlun").stdout, "the DNS proxy listens on IPv6")
        cls.addClassCleanup(TcpServer(cls.appliance.internet, OTHER, answer_lines).close)

    def threats(self, *words: str) -> dict[str, dict]:
        return {each["indicator"]: each for each in self.appliance.ctl("threat", "list", *words)["items"]}

    def test_sets_select_sources_destinations_names_and_ports(self) -> None:
        sets = [{"id": "staff", "entries": [CLIENT]}, {"id": "web", "entries": [WEB, "8000-8080"]},
                {"id": "partners", "entries": ["192.0.2.10-192.0.2.12", "*.partner.example"]}]
        self.appliance.apply(with_sets(sets, rule("partners", "allow", dst_sets=["partners"], dst_port_sets=["web"], proto="tcp"),
                                       sources={"sets": ["staff"]}))
        for address in ("192.0.2.10", "192.0.2.12", self.learn("www.partner.example")):
            self.assert_open(address)
            self.assert_shut(address, OTHER)
            self.assert_shut(address, source=NEIGHBOUR)
        self.assert_shut("192.0.2.13")
        self.upstream.add("www.rival.example")
        self.assertEqual(self.resolve("www.rival.example").rcode, NXDOMAIN)
        self.assertEqual([(each["set"], each["side"], each["entry"]) for each in self.appliance.explain("192.0.2.11", port=WEB)["sets"]],
                         [("staff", "source", CLIENT), ("partners", "destination", "192.0.2.10-192.0.2.12"), ("web", "destination", str(WEB))])

    def test_an_expired_entry_or_rule_ends_its_flows_without_a_revision(self) -> None:
        end = in_seconds(4)
        self.appliance.apply(with_sets([{"id": "vendor", "entries": ["192.0.2.1", {"value": "192.0.2.2", "expires": end}]}],
                                       rule("vendor", "allow", dst_sets=["vendor"]),
                                       rule("repair", "allow", dst_ips=["192.0.2.3"]) | {"expires": end}))
        kept, *ending = (self.enterContext(self.appliance.client.connect((f"192.0.2.{last}", WEB))) for last in (1, 2, 3))
        before = self.appliance.explain("192.0.2.2", port=WEB)
        self.assertEqual(before["sets"][0]["expires"], end)
        self.assertIn(end, self.appliance.ctl_run("-o", "json", "policy", "rule", "list").stdout)
        eventually(lambda: not self.appliance.explain("192.0.2.2", port=WEB)["allowed"], "the entry expires")
        self.assertEqual(self.appliance.explain("192.0.2.2", port=WEB)["revision"], before["revision"])
        ask(kept, "still open")
        for connection in ending:
            connection.settimeout(0.3)
            self.assertRaises(OSError, ask, connection, "ended")

    def test_items_expire_one_after_the_other_while_neuwerkd_is_dead(self) -> None:
        upload(self.appliance, "clients", CLIENT + "\n", "--keep-reserved")
        upload(self.appliance, "servers", "192.0.2.34\n")
        for name, address in (("trial.example", "192.0.2.31"), ("kept.example", "192.0.2.33")):
            self.upstream.add(name, address, 300)
        sets = [{"id": "clients", "feeds": ["clients"]},
                {"id": "vendor", "feeds": ["servers"], "entries": [{"value": "192.0.2.32", "expires": in_seconds(8)}]}]
        self.appliance.apply(with_sets(sets, rule("trial", "allow", hosts=["trial.example"]) | {"expires": in_seconds(6)},
                                       rule("kept", "allow", hosts=["kept.example"]), rule("vendor", "allow", dst_sets=["vendor"]),
                                       sources={"sets": ["clients"]}))
        self.resolve("trial.example")
        self.resolve("kept.example")
        ending, kept = (self.enterContext(self.appliance.client.connect((f"192.0.2.{last}", WEB))) for last in (31, 33))
        before = self.appliance.log().count("has expired")
        self.addCleanup(self.appliance.start)
        self.appliance.daemon.kill()
        eventually(lambda: self.appliance.log().count("has expired") == before + 2, "both expire")
        self.assertRaises(ConnectionError, ask, ending, "ended")
        ask(kept, "still open")
        for last in (33, 34):
            self.assert_open(f"192.0.2.{last}")
        for last in (31, 32):
            self.assertRaises(TimeoutError, self.appliance.client.connect, (f"192.0.2.{last}", WEB), timeout_s=0.3)

    def test_neither_a_feed_nor_an_expiry_changes_whether_other_names_resolve(self) -> None:
        self.upstream.add("unlisted.example", "192.0.2.35")
        upload(self.appliance, "named", "files.example\n")
        web = rule("web", "allow", proto="tcp", dst_ports=[443])
        self.appliance.apply(with_sets([{"id": "named", "feeds": ["named"]}], rule("named", "allow", dst_sets=["named"]), web))
        self.assertNotEqual(self.resolve("unlisted.example").rcode, NXDOMAIN)
        expired = [{"id": "old", "entries": [{"value": "old.example", "expires": "2020-01-01"}]}]
        for old in (rule("old", "allow", dst_sets=["old"]), rule("old", "allow", hosts=["old.example"]) | {"expires": "2020-01-01"}):
            self.appliance.apply(with_sets(expired, old, web))
            self.assertEqual(self.resolve("unlisted.example").rcode, NXDOMAIN)

    def test_a_set_whose_entries_have_all_expired_matches_nothing(self) -> None:
        def gone(value: str) -> list[dict]:
            return [{"id": "gone", "entries": [{"value": value, "expires": "2020-01-01"}]}]
        for key, value in (("dst_sets", "192.0.2.1"), ("dst_sets", "gone.example"), ("dst_port_sets", str(WEB)), ("src_port_sets", "1-65535")):
            with self.subTest(key=key, value=value):
                self.appliance.apply(with_sets(gone(value), rule("gone", "allow", proto="tcp", **{key: ["gone"]}),
                                               rule("control", "allow", dst_ips=["192.0.2.2"])))
                self.assert_open("192.0.2.2")
                self.assert_shut("192.0.2.1")
        self.appliance.apply(with_sets(gone(CLIENT), rule("control", "allow", dst_ips=["192.0.2.2"]), sources={"sets": ["gone"]}))
        self.assert_shut("192.0.2.2")

    def test_a_feed_changes_without_a_compilation_and_ends_flows_of_both_families(self) -> None:
        upload(self.appliance, "bad", "192.0.2.1\n2001:db8:dead::/48\n")
        document = following("bad", "deny")
        document["source_groups"][0]["sources"]["cidrs"].append(CLIENT6 + "/128")
        generation = self.appliance.apply(document)
        self.assert_denied("192.0.2.1")
        eventually(lambda: pings(self.appliance.client, FAR6), "a ping")
        kept, ending = (self.enterContext(self.appliance.client.connect((f"192.0.2.{last}", WEB))) for last in (2, 3))
        self.appliance.ctl("feed", "refresh", "bad", "--file", "-", input=f"192.0.2.3\n{FAR6}\n")
        self.assert_open("192.0.2.1")
        self.assertFalse(pings(self.appliance.client, FAR6))
        ask(kept, "still open")
        ending.settimeout(0.3)
        self.assertRaises(OSError, ask, ending, "ended")
        explained = self.appliance.explain("192.0.2.3", port=WEB)
        self.assertEqual((explained["generation"], explained["rule"]), (generation, "listed"))
        self.assertIn("feed bad", explained["sets"][0]["origin"])
        self.assertIn("matches 192.0.2.3/32", self.appliance.ctl_run("explain", "--from", CLIENT, "--to", "192.0.2.3", "--proto", "tcp", "--dport", str(WEB)).stdout)

    def test_the_names_of_a_feed_allow_and_deny_with_their_exceptions(self) -> None:
        upload(self.appliance, "ads", "||ads.example.com^\n@@||ok.ads.example.com^\n")
        addresses = {name: self.upstream.add(name) for name in ("a.ads.example.com", "ok.ads.example.com", "new.example.com")}
        self.appliance.apply(following("ads", "deny"))
        self.assertEqual([name for name in addresses if self.resolve(name).addresses], ["ok.ads.example.com", "new.example.com"])
        self.appliance.apply(following("ads"))
        self.assertEqual([name for name in addresses if self.resolve(name).addresses], ["a.ads.example.com"])
        self.assert_open(addresses["a.ads.example.com"])
        self.assert_shut(addresses["ok.ads.example.com"])
        self.appliance.ctl("feed", "refresh", "ads", "--file", "-", input="||new.example.com^\n")
        self.assertEqual([name for name in addresses if self.resolve(name).addresses], ["new.example.com"])
        self.assert_open(addresses["new.example.com"])
        self.assert_shut(addresses["a.ads.example.com"])

    def test_each_entry_of_a_feed_keeps_its_own_ports(self) -> None:
        endpoints = [{"id": 1, "serviceArea": "A", "ips": ["192.0.2.0/25"], "tcpPorts": str(WEB), "required": True},
                     {"id": 2, "serviceArea": "B", "ips": ["192.0.2.128/25"], "urls": ["b.example.com"], "tcpPorts": str(OTHER), "required": True}]
        upload(self.appliance, "office", json.dumps(endpoints))
        self.appliance.apply(following("office"))
        for address, port, other in (("192.0.2.1", WEB, OTHER), ("192.0.2.129", OTHER, WEB), (self.learn("b.example.com"), OTHER, WEB)):
            self.assert_open(address, port)
            self.assert_shut(address, other)

    def test_a_feed_selects_sources(self) -> None:
        upload(self.appliance, "staff", CLIENT, "--keep-reserved")
        self.appliance.apply(with_sets([{"id": "staff", "feeds": ["staff"]}], sources={"sets": ["staff"]}, default_action="allow"))
        self.assert_open("192.0.2.1")
        self.appliance.ctl("feed", "refresh", "staff", "--file", "-", input=NEIGHBOUR)
        self.assert_shut("192.0.2.1")
        self.assert_open("192.0.2.1", source=NEIGHBOUR)

    def test_a_policy_and_its_feeds_cannot_be_separated(self) -> None:
        self.assert_fails("feed 'absent'", "policy", "apply", "-", input=json.dumps(following("absent")))
        upload(self.appliance, "used", "192.0.2.1")
        self.appliance.apply(following("used"))
        self.assert_fails("set 'listed'", "feed", "delete", "used")
        self.assert_fails("--replace", "feed", "add", "used", "--file", "-", input="192.0.2.2")
        self.assert_open("192.0.2.1")
        revision = self.appliance.explain("192.0.2.1", port=WEB)["revision"]
        self.appliance.ctl("policy", "apply", "--confirm", "1h", "-", input=json.dumps(with_sets([])))
        self.assert_fails("its rollback may need", "feed", "delete", "used")
        self.appliance.ctl("policy", "confirm")
        self.appliance.ctl("feed", "delete", "used")
        self.assert_fails("unknown feed 'used'", "policy", "rollback", str(revision))

    def test_a_start_after_a_crash_never_goes_back_to_an_earlier_list_or_rule(self) -> None:
        upload(self.appliance, "bad", "192.0.2.1")
        self.appliance.apply(following("bad", "deny"))
        edit = json.dumps(rule("late", "deny", dst_ips=["192.0.2.3"]))
        for address, change in (("192.0.2.2", lambda: upload(self.appliance, "bad", "192.0.2.2")),
                                ("192.0.2.3", lambda: self.appliance.ctl("policy", "rule", "set", "clients", "late", "-", input=edit))):
            with self.appliance.internet.socket(socket.SOCK_DGRAM, (address, 9)) as server, self.appliance.client.socket(socket.SOCK_DGRAM) as client:
                change()
                self.appliance.daemon.kill()
                sender = Background()
                sender.run(lambda address=address, client=client, sender=sender: [
                    client.sendto(b"denied", (address, 9)) for _ in iter(lambda: sender.is_over(0.001), True)])
                self.appliance.start()
                sender.end()
                self.assertEqual(select.select([server], [], [], 0.1)[0], [], address)

    def test_threats_alert_by_default_and_a_group_can_deny_them(self) -> None:
        upload(self.appliance, "intel", "192.0.2.66\nc2.bad.example\n", "--threat", "critical")
        upload(self.appliance, "noise", "192.0.2.67\n", "--threat", "low")
        self.upstream.add("c2.bad.example")
        self.appliance.apply(with_sets([], rule("mail", "deny", hosts=["mail.example"]), default="allow"))
        for address in ("192.0.2.65", "192.0.2.66", "192.0.2.67"):
            self.assert_open(address)
        self.assertTrue(self.resolve("c2.bad.example").addresses)
        eventually(lambda: len(self.threats("--feed", "intel", "--feed", "noise")) == 3, "three findings")
        self.assertEqual({name: (each["observation_layer"], each["severity"], each["source_group"], each["sample_src_ips"])
                          for name, each in self.threats("--alertable", "--feed", "intel", "--feed", "noise").items()},
                         {"192.0.2.66": ("l4", "critical", "clients", [CLIENT]), "c2.bad.example": ("dns", "critical", "clients", [CLIENT])})
        self.assertEqual(self.metric("neuwerk_threat_alertable_matches_total", feed="intel"), 2)
        silence = self.appliance.ctl("threat", "silence", "192.0.2.66", "--reason", "our scanner")
        self.assertEqual(list(self.threats("--feed", "intel")), ["c2.bad.example"])

        self.appliance.apply(with_sets([], rule("all", "allow"), threat_action="deny"))
        self.assert_denied("192.0.2.66")
        self.assert_open("192.0.2.65")
        self.assertEqual(self.resolve("c2.bad.example").rcode, NXDOMAIN)
        self.assertEqual(self.appliance.ctl("threat", "silence", "2001:DB8::0:1")["value"], "2001:db8::1")
        self.appliance.ctl("threat", "unsilence", silence["id"])
        self.appliance.stop()
        self.appliance.start()
        self.assertIn("192.0.2.66", self.appliance.ctl_run("threat", "list", "--feed", "intel").stdout)
        self.appliance.ctl("settings", "set", "threat-intel", "--enabled", "off")
        self.addCleanup(self.appliance.ctl, "settings", "set", "threat-intel", "--enabled", "on")
        self.assert_open("192.0.2.66")

    def test_an_alias_of_a_threat_is_reported_and_never_suggested(self) -> None:
        upload(self.appliance, "aliased", ".hidden.example\n192.0.2.70\n", "--threat", "low")
        self.upstream.zone["shop.example"] = [record("shop.example", CNAME, wire("x.hidden.example")), address_record("x.hidden.example", "192.0.2.71")]
        self.appliance.apply(with_sets([], mode="audit", threat_action="deny", default_action="allow"))
        self.assertTrue(self.resolve("shop.example").addresses)
        eventually(lambda: "x.hidden.example" in self.threats(), "a finding")
        self.assert_open("192.0.2.70")
        self.finding(dst_ip="192.0.2.70")
        suggested = self.appliance.ctl_run("policy", "suggest")
        self.assertIn("a threat feed lists it", suggested.stdout + suggested.stderr)

    def test_a_new_threat_feed_finds_earlier_denials(self) -> None:
        with self.appliance.client.socket(socket.SOCK_DGRAM) as sender:
            sender.sendto(b"denied", ("192.0.2.99", 9))
        self.finding(dst_ip="192.0.2.99")
        upload(self.appliance, "late", "192.0.2.96/30", "--threat", "high")
        self.assertEqual(eventually(lambda: self.threats("--feed", "late"), "a finding")["192.0.2.99"]["match_source"], "backfill")


if __name__ == "__main__":
    main()
