"""Tests the life of a pair: a dead keepalived, a split, a node with an old policy, a replaced node, a third member, and its end."""
import contextlib
import json
import shlex
import shutil
import signal
import unittest
from functools import partial

from faults import signal_all
from lab.alerts import await_alert, scrape
from lab.appliance import BINARIES, Process, eventually, main, policy_of, rule
from lab.hosts import FAR, TcpServer, answer_lines, ask
from lab.network_daemons import ip
from lab.pair import GATEWAY, PUBLIC, TIMEOUT_S, Gateway, Pair
from lab.pair_traffic import LINES, PLAIN, Repeater
from lab.policy_server import Document, Reply, Request, serve


def allowing(*ports):
    return policy_of(*(rule(f"p{port}", "allow", proto="tcp", dst_ports=[port]) for port in ports))


class PairTest(unittest.TestCase):
    def setUp(self):
        self.pair = self.enterContext(Pair(type(self).__name__.lower()))
        self.first, self.second = self.pair.nodes
        for port in (LINES, PLAIN):
            self.addCleanup(TcpServer(self.pair.internet, port, answer_lines).close)

    def await_words(self, node, words, *command):
        with node._log_on_failure():
            eventually(lambda: words in node.ctl_run(*command).stdout, words, TIMEOUT_S)

    def hold_connection(self):
        """Returns a check that the server still sees the same source."""
        connection = self.enterContext(self.pair.client.connect((FAR, LINES)))
        source = ask(connection, "hello")
        return lambda: self.assertEqual(ask(connection, "again"), source)

    def watch_denied_port(self):
        """Returns a list that gets an entry for each connection to PLAIN."""
        passed = []

        def attempt():
            with contextlib.suppress(OSError), self.pair.client.connect((FAR, PLAIN), timeout_s=0.2):
                passed.append(True)
        self.enterContext(contextlib.closing(Repeater(attempt)))
        return passed

    def offline(self, node, *words):
        return node.gate.run(*node.ctl_words("pair", *words, "--config", node.directory / "config.yaml", "--keepalived-config", node.keepalived_config))


class Replacement(PairTest):
    def test_a_spare_with_a_test_policy_replaces_a_node_and_the_pair_ends(self):
        self.pair.start(allowing(LINES))
        check = self.hold_connection()
        self.await_words(self.second, "established (copy)", "flow", "list")
        self.assertEqual([flow["is_copy"] for flow in self.first.flows()], [False])
        self.assertIn("the peer is running", self.second.ctl_run("pair", "replace").stderr)

        self.first.power_off()
        self.pair.await_active(self.second)
        command = eventually(lambda: self.second.ctl_run("-o", "json", "pair", "replace").stdout, "the peer counts as gone")
        eventually(lambda: len(self.second.ctl("cluster", "info")["records"]["members"]) == 1, "the old machine is forgotten")
        for name in ("state", "secrets"):
            shutil.rmtree(self.first.directory / name)
        (self.first.directory / "config.yaml").unlink()
        self.first.config["server"]["name"] = "spare"
        self.first.start()
        self.first.apply(allowing(PLAIN))
        self.first.stop()
        self.first.power_off()
        passed = self.watch_denied_port()
        words = [str(self.second.directory / "secrets/pair") if word == "pair.key" else word for word in shlex.split(json.loads(command)["peer_setup"])]
        self.assertEqual((done := self.offline(self.first, *words[2:])).returncode, 0, done.stderr)
        self.pair.boot(self.first)
        self.pair.await_healthy()
        check()
        self.assertEqual(passed, [])
        self.await_words(self.second, "spare gave up its own policy", "status")
        (conflict,) = self.second.ctl("cluster", "info")["records"]["conflicts"]
        self.assertIn(f"p{PLAIN}", self.second.ctl_run("policy", "get", "--revision", conflict["revision"]).stdout)
        self.end_pair(check)

    def end_pair(self, check):
        before = (self.first.directory / "config.yaml").read_text()
        self.assertIn(f"ip address add {GATEWAY}/24 dev inside", self.offline(self.first, "end").stderr)
        self.assertEqual((self.first.directory / "config.yaml").read_text(), before)
        ip(self.first.gate, f"address add {GATEWAY}/24 dev inside")
        for node, options in ((self.second, ["--leave"]), (self.first, [])):
            self.assertEqual((done := self.offline(node, "end", *options)).returncode, 0, done.stderr)
            node.write_config = lambda node=node: node.directory / "config.yaml"
            node.keepalived.stop()
            node.stop()
            node.start()
            self.assertIn("in no pair", node.ctl_run("pair", "status").stderr)
        self.assertEqual([node.virtual_addresses() & {GATEWAY, PUBLIC} for node in self.pair.nodes], [{GATEWAY, PUBLIC}, set()])
        check()
        self.hold_connection()()
        self.first.apply(allowing(LINES, 2))


class Split(PairTest):
    def test_a_deny_from_the_older_side_holds_throughout_the_merge(self):
        self.pair.start(allowing(LINES, PLAIN))
        check = self.hold_connection()
        self.pair.connect(self.second, False)
        self.first.apply(allowing(LINES))
        passed = self.watch_denied_port()
        self.second.apply(allowing(81, LINES, PLAIN))
        self.pair.connect(self.second, True)
        for node in self.pair.nodes:
            eventually(lambda node=node: node.ctl("policy", "status")["enforced_revision"] == 4, "the merge is enforced", TIMEOUT_S)
            self.assertEqual([each["id"] for each in node.ctl("policy", "get")["source_groups"][0]["rules"]], ["p81", f"p{LINES}"])
        self.assertNotIn("policy revision 3 is active", self.first.log())
        self.pair.await_healthy()
        check()
        self.assertEqual(passed, [])


class SlowHealth(PairTest):
    def test_both_nodes_report_a_dead_keepalived(self):
        self.pair.start(allowing(LINES))
        signal_all("keepalived", signal.SIGKILL, None, self.second)
        for node, words, metric in ((self.first, "on the peer", "pair_peer_keepalived_up 0"), (self.second, "on this node", "pair_keepalived_up 0")):
            for command in (["status"], ["pair", "status"]):
                self.await_words(node, f"keepalived is stopped or silent {words}", *command)
            self.assertIn(metric, node.http("/metrics")[1])
        self.assertIn("keepalived is stopped", self.first.ctl_run("pair", "handover").stderr)
        await_alert(self.first, "NeuwerkPairKeepalivedDown")

    def test_alerts_fire_for_a_peer_that_cannot_serve_and_for_two_active_nodes(self):
        self.pair.start(allowing(LINES))
        before = scrape(self.first)
        ip(self.second.gate, "route delete default")
        await_alert(self.first, "NeuwerkPairPeerNotReady", before)
        ip(self.second.gate, "route add default via 203.0.113.10")
        self.pair.await_healthy()
        for node in self.pair.nodes:
            node.gate.run("nft", "add table ip cut; add chain ip cut out { type filter hook output priority 0; }; "
                          "add rule ip cut out ip protocol vrrp drop", check=True)
        await_alert(self.first, "NeuwerkPairRoles", before)

    def test_a_node_that_lacks_the_current_policy_does_not_serve(self):
        """VRRP passes, but the state does not."""
        self.pair.start(allowing(LINES, PLAIN))
        self.second.gate.run("nft", "add table ip cut; add chain ip cut in { type filter hook input priority 0; }; "
                             "add rule ip cut in ip saddr 10.0.0.251 ip protocol { tcp, udp } drop", check=True)
        self.await_words(self.second, "packets between the nodes are lost (the peer answers VRRP)", "pair", "status")
        await_alert(self.second, "NeuwerkPairNotInSync")
        self.second.apply(allowing(LINES))
        self.pair.await_active(self.second)
        eventually(lambda: not self.first.virtual_addresses(), "node 1 yields")
        passed = self.watch_denied_port()
        check = self.hold_connection()
        self.first.power_off()
        self.pair.boot(self.first)
        eventually(lambda: self.first.pair_status().get("self", {}).get("priority"), "node 1 takes part in the election", TIMEOUT_S)
        self.assertLess(*(node.pair_status()["self"]["priority"] for node in self.pair.nodes))
        self.second.gate.run("nft", "delete table ip cut", check=True)
        self.pair.await_healthy()
        check()
        self.assertEqual(passed, [])


class SlowMember(PairTest):
    def test_a_third_member_joins_with_the_printed_lines(self):
        self.pair.start(allowing(LINES))
        check = self.hold_connection()
        lines = self.first.ctl("cluster", "member-config", "10.0.0.2")["lines"]
        self.assertIn("#   neuwerkctl pair setup --member 10.0.0.2 && systemctl restart neuwerkd", lines)
        for node in (self.second, self.first):
            self.assertEqual(self.offline(node, "setup", "--member", "10.0.0.2").returncode, 0)
            node.stop()
            node.launch()
            self.pair.await_healthy()
        folder = self.first.directory / "third"
        folder.mkdir()
        own = {"paths": {part: str(folder / part) for part in ("state", "run", "bpffs")}, "secrets": self.first.config["secrets"],
               "storage": self.first.config["storage"]}
        (folder / "config.yaml").write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in own.items()) + "\n".join(lines))
        self.addCleanup(Process(self.pair.client, [BINARIES / "neuwerkd", "--config", folder / "config.yaml"], self.first.log_file).stop)
        self.await_words(self.second, "3 of 3 members have all writes", "cluster", "info")
        self.assertEqual(self.second.pair_status()["warnings"], [])
        check()


class SlowPolicyUrl(PairTest):
    def await_revisions(self, count: int, *nodes: Gateway) -> None:
        for node in nodes:
            with node._log_on_failure():
                eventually(lambda node=node: len(self.sources_of(node)) >= count, f"{count} revisions", TIMEOUT_S)
            self.assertEqual(self.sources_of(node), ["url"] * count)

    def sources_of(self, node: Gateway) -> list[str]:
        return [each["source"] for each in json.loads(node.ctl_run("-o", "json", "policy", "history").stdout or "[]")]

    def test_both_nodes_follow_one_url_through_a_handover_a_loss_and_a_replacement(self) -> None:
        document, refused = Document(), set[Gateway]()

        def answer(node: Gateway, request: Request) -> Reply:
            return (403, {}, b"") if node in refused else document.answer(request)

        for node in self.pair.nodes:
            node.config["policy"] |= {"url": serve(self.pair, node.gate, partial(answer, node), port=8171), "poll_secs": 1}
        document.put(allowing(LINES))
        self.pair.start()
        self.await_revisions(1, *self.pair.nodes)
        check = self.hold_connection()

        refused.add(self.first)
        document.put(allowing(LINES, 81))
        self.await_revisions(2, *self.pair.nodes)
        self.await_words(self.first, "status 403", "status")
        self.pair.await_healthy()
        refused.clear()
        self.first.ctl("pair", "handover")
        document.put(allowing(LINES, PLAIN))
        self.await_revisions(3, *self.pair.nodes)
        check()
        self.first.ctl("pair", "resume")
        self.pair.await_healthy()

        self.first.power_off()
        document.put(allowing(LINES))
        self.await_revisions(4, self.second)
        passed = self.watch_denied_port()
        shutil.rmtree(self.first.directory / "state")
        self.pair.boot(self.first)
        self.await_revisions(4, self.first)
        self.pair.await_healthy()
        check()
        self.assertEqual(passed, [])
        for node in self.pair.nodes:
            self.assertEqual(self.sources_of(node), ["url"] * 4)
            self.assertNotRegex(node.ctl_run("status").stdout, "conflict|did not come from|was not applied")


if __name__ == "__main__":
    main()
