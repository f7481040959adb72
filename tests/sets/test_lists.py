"""Tests lists beside other features: inbound rules, suggestions and the comparison of policies."""
import json
import socket

from lab.appliance import eventually, main, rule
from lab.dns_proxy import NXDOMAIN, with_proxy
from lab.hosts import APPLIANCE, CLIENT, SERVER, TcpServer, answer_lines, ask
from publisher import SetsTest, following, upload, with_sets

ATTACKER, PORT = "192.0.2.66", 2222
FORWARD = {"id": "ssh", "from": ["any"], "proto": "tcp", "ports": [PORT], "forward_to": CLIENT}


class Lists(SetsTest):
    @classmethod
    def make(cls):
        return with_proxy("lists")

    def come_from(self, source, timeout_s=10):
        client = self.enterContext(self.appliance.internet.socket(socket.SOCK_STREAM, (source, 0)))
        client.settimeout(timeout_s)
        client.connect((APPLIANCE, PORT))
        return client

    def test_a_feed_protects_a_port_forward_and_ends_open_connections(self):
        self.addCleanup(TcpServer(self.appliance.client, PORT, answer_lines).close)
        others = "".join(f"{20 + each % 70}.{each // 70 % 256}.{each // 17920}.1\n" for each in range(99_000))
        upload(self.appliance, "attackers", others)
        self.appliance.apply(with_sets([{"id": "bad", "feeds": ["attackers"]}]) | {"inbound": [{"id": "bad", "action": "deny", "from_sets": ["bad"]}, FORWARD]})
        self.addCleanup(self.appliance.apply, with_sets([]) | {"inbound": []})
        early = self.come_from(ATTACKER)
        self.assertTrue(ask(early, "in"))
        upload(self.appliance, "attackers", others + ATTACKER)
        question = ("explain", "--from", ATTACKER, "--to", APPLIANCE, "--proto", "tcp", "--dport", PORT)
        eventually(lambda: "by rule 'bad' of group 'inbound'" in self.appliance.ctl_run(*question).stdout, "explain names the rule")
        self.assertIn("attackers", self.appliance.ctl_run(*question).stdout)
        self.assertRaises(ConnectionResetError, ask, early, "still")
        too_many = "".join(f"19.{each // 256}.{each % 256}.1\n" for each in range(2000))
        self.assert_fails("100000", "feed", "refresh", "attackers", "--file", "-", input=others + too_many)
        self.reboot()
        self.assertTrue(ask(self.come_from(SERVER), "in"))
        self.assertRaises(TimeoutError, self.come_from, ATTACKER, 0.5)
        self.assertNotIn("bad", self.appliance.ctl_run("policy", "rule", "list", "--unused").stdout)

    def test_a_listed_destination_is_named_and_not_suggested(self):
        upload(self.appliance, "control", ATTACKER, "--threat", "critical")
        self.appliance.apply(with_sets([], mode="audit", default_action="deny"))
        for address in (ATTACKER, "192.0.2.67"):
            self.assert_open(address)
        eventually(lambda: "192.0.2.67" in self.appliance.ctl_run("policy", "suggest").stdout, "a suggestion")
        eventually(lambda: any(ATTACKER in each["destination"] and "threat" in each["reason"]
                               for each in self.appliance.ctl("policy", "suggest")["skipped"]), "the threat is named")
        self.assertNotIn(ATTACKER, self.appliance.ctl_run("policy", "suggest", "--document").stdout)

    def warnings(self, policy):
        """Returns what `apply` and `status` print."""
        applied = self.appliance.ctl_run("policy", "apply", "-", input=json.dumps(policy), check=True)
        return applied.stdout + applied.stderr, self.appliance.ctl_run("status").stdout

    def test_the_usable_part_of_a_first_version_is_enforced_and_a_held_update_is_named(self):
        """lynxthecat/adblock-lean#87: one rejected list left a router without any blocking."""
        content = "*.ads.example\ntrack.example\n||more.example^\n" + "no entry\n" * 5
        added = self.appliance.ctl_run("feed", "add", "ads", "--include-subdomains", "--file", "-", input=content, check=True)
        self.assertIn("only a part of the list is usable: 5 of its 8 items are skipped", added.stderr)
        for printed in self.warnings(following("ads", "deny")):
            self.assertNotIn("a deny depends", printed)
        self.assert_fails("50 of its 53 items are skipped", "feed", "refresh", "ads", "--file", "-", input=content + "no entry\n" * 45)
        for printed in self.warnings(following("ads", "deny")):
            self.assertIn("a deny depends on feed 'ads' (rule 'clients/listed'), which is out of date", printed)
        self.assert_open(self.learn("www.example"))
        for name in ("ads.example", "eu.track.example"):
            self.upstream.add(name)
            self.assertEqual(self.resolve(name).rcode, NXDOMAIN)
        self.assertTrue(self.appliance.ctl("feed", "approve", "ads")["include_subdomains"])
        self.assertNotIn("a deny depends", self.appliance.ctl_run("status").stdout)

    def test_a_deny_by_a_threat_feed_that_was_never_read_is_named(self):
        upload(self.appliance, "working", ATTACKER, "--threat", "high")
        self.appliance.ctl_run("feed", "add", "gone", "--url", "http://127.0.0.1:9/list", "--threat", "high")
        for printed in self.warnings(with_sets([], threat_action="deny")):
            self.assertIn("a deny depends on feed 'gone' (threat_action of group 'clients'), which has no entry", printed)
            self.assertNotIn("'working'", printed)

    def test_only_a_written_hostname_limits_the_names_that_resolve(self):
        upload(self.appliance, "named", "files.example\n")
        self.upstream.add("unlisted.example")
        rules = [rule("named", "allow", dst_sets=["named"]), rule("web", "allow", proto="tcp", dst_ports=[443])]
        every_name = rule("names", "allow", hosts=["*"], proto="tcp", dst_ports=[443])
        for entries, more, resolves in (([], [], True), (["files.example"], [], False), ([], [every_name], True)):
            self.appliance.apply(with_sets([{"id": "named", "feeds": ["named"], "entries": entries}], *rules, *more))
            self.assertEqual(self.resolve("unlisted.example").rcode != NXDOMAIN, resolves)

    def test_diff_names_a_changed_set_and_http_rule(self):
        for name in ("one", "two"):
            upload(self.appliance, name, f"{name}.example")
        read = rule("read", "allow", dst_ports=[80], tls={"mode": "intercept", "http": {"request": {"methods": ["GET"]}}})
        before = with_sets([{"id": "bad", "feeds": ["one"]}], rule("bad", "deny", dst_sets=["bad"]), read)
        self.appliance.apply(before)
        after = json.dumps(before).replace('"one"', '"two"').replace("GET", "PUT")
        self.assertIn("methods: GET => PUT\nsets.bad.feeds changed\n  - one\n  + two\n", self.appliance.ctl_run("policy", "diff", "-", input=after).stdout)


if __name__ == "__main__":
    main()
