"""Upgrades a pair, a cluster and a fleet from the programs in NW_PREVIOUS_BIN_DIR, under a policy that relies on the old meanings."""
import contextlib
import itertools
import json
import os
import re
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from lab import old_meanings
from lab.appliance import BINARIES, eventually, main, rule
from lab.certificates import certify
from lab.cluster import Cluster
from lab.fleet import Fleet
from lab.hosts import FAR
from lab.old_meanings import COMMENTS, MIXED, NEW, OLD, OldPolicy, await_marker, explainable, passing_by_explain, passing_packets
from lab.pair import Pair
from lab.shared_sites import is_served

PREVIOUS = Path(os.environ.get("NW_PREVIOUS_BIN_DIR", "")).resolve()
OPENINGS = {"watched": "allow_in_audit", "loose": "match_dns_binding", "wildcard": "allow_private_answers"}


def previous_programs():
    return mock.patch("lab.appliance.BINARIES", PREVIOUS)


@unittest.skipUnless(os.environ.get("NW_PREVIOUS_BIN_DIR"), "builds the last release: scripts/test upgrade")
class Steps:
    """`start` sets `nodes` in the order of their upgrade, the `writers` among them, and the `gateways` that forward packets."""

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = certify(self.folder, "root")
        self.markers, self.nodes, self.connections = itertools.count(8001), [], []

    def configure(self, node):
        node.config |= {"dns": {"upstreams": [FAR]}, "proxy": {"upstream_ca": str(self.root.path), "threads": 1}}

    def ctl(self, node, *words, **more):
        """Uses the neuwerkctl of the node's release, and returns all its output."""
        programs = PREVIOUS if node in self.old else BINARIES
        with mock.patch("lab.appliance.BINARIES", programs):
            done = node.ctl_run(*words, **more)
        self.assertEqual(done.returncode, 0, f"{node.prefix}: {words}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def write(self, node, text):
        return self.ctl(node, "policy", "apply", "--yes", "-", input=text)

    def new_marker(self):
        self.marker = next(self.markers)
        return self.marker

    def edit_rule(self, node):
        self.ctl(node, "policy", "rule", "set", "--yes", "apps", "marker", "-", input=json.dumps(rule("marker", "allow", proto="tcp", dst_ports=[self.new_marker()])))

    def edit_printed_policy(self, node):
        printed = self.ctl(node, "policy", "get")
        self.write(node, printed.replace(str(self.marker), str(self.new_marker())))

    def check(self, step, meanings=OLD, among=None):
        probes = self.policy.probes()
        expected = {label for label, probe in probes.items() if meanings in probe.passes_under}
        for node in among or [each for each in self.nodes if "dataplane" in each.config]:
            where = f"{node.prefix}, {step}"
            with node._log_on_failure():
                await_marker(node, self.marker)
            if node in self.gateways:
                self.assertEqual(passing_packets(node.client, probes, expected), expected, where)
            else:
                self.assertEqual(passing_by_explain(node, probes), expected & set(explainable(probes)), where)
            self.assertNotRegex(node.log(), r"E_KEY|unknown key|(?i:reject|refus)\w* .*(revision|bundle)", where)
        self.assertTrue(all(is_served(connection, host) for connection, host in self.connections), f"the open connections, {step}")

    def hold_connections(self):
        visits = [probe.visit for probe in self.policy.probes().values() if OLD in probe.passes_under and not probe.visit.has_tls]
        self.connections = [(self.enterContext(node.client.connect((visit.address, visit.port))), visit.name or visit.address)
                            for node in self.gateways for visit in visits]

    def upgrade(self, node):
        node.stop()
        self.launch(node)
        self.old.remove(node)
        if "dataplane" in node.config:
            eventually(lambda: Path(f"/proc/{node.poller_pid()}/exe").resolve().parent == BINARIES.resolve(), "the new poller")

    def launch(self, node):
        node.start()

    def performer(self, node):
        """Returns the node that performs a write through this one."""
        return node

    def roll_back(self, step):
        self.ctl(self.writers[0], "policy", "rollback", "--yes", self.first_revision)
        self.marker = self.first_marker
        self.check(step)

    def write_changed_document(self, node, meanings):
        self.connections = []
        warnings = self.write(node, self.policy.repaired(self.new_marker()))
        for name, key in OPENINGS.items():
            changes = meanings == NEW or key == "match_dns_binding"
            self.assertEqual(bool(re.search(f"apps/{name}. changes its meaning.*{key}", warnings)), changes, f"{name}: {warnings}")
        self.assertEqual("dns_order: first_group" in warnings, not self.policy.has_hosts, warnings)
        self.assertEqual("older release" in warnings, meanings == MIXED, warnings)
        self.check(f"after a changed document through {node.prefix}", meanings)

    def write_between_releases(self):
        for node in {node in self.old: node for node in self.writers}.values():
            self.assertNotIn("changes its meaning", self.write(node, self.policy.text(self.marker)))
            self.edit_printed_policy(node)
            self.check(f"after the unchanged file and the printed document through {node.prefix}")
            self.edit_rule(node)
            self.check(f"after a rule through {node.prefix}")
            if self.performer(node) in self.old:
                self.write(node, self.policy.text(self.new_marker()))
                self.check(f"after the edited file through {node.prefix}")
            else:
                self.write_changed_document(node, MIXED)
                self.roll_back("after a rollback between the releases")
                self.hold_connections()

    def check_what_the_administrator_sees(self, has_comments=True):
        for node in self.writers:
            printed = self.ctl(node, "policy", "get")
            for text in ("allow_in_audit: true", "allow_private_answers: true", "match_dns_binding: loose", "require_absent", "0.0.0.0/0"):
                self.assertIn(text, printed.replace('"', ""))
            with self.subTest("comments"):
                self.assertEqual([comment in printed for comment in COMMENTS], [has_comments] * len(COMMENTS))
            self.assertEqual("first_group" in printed, not self.policy.has_hosts)
        for node in self.nodes:
            detail = next(each["detail"] for each in json.loads(node.http("/ready")[1])["checks"] if each["name"] == "policy_converted")
            for name, key in {**OPENINGS, "by-sni": "dst_cidrs"}.items():
                self.assertRegex(detail, f"apps/{name}[^;]*{key}")
                self.assertIn(f"apps/{name}", node.ctl_run("status").stdout)

    def write_after_the_upgrade(self):
        self.check_what_the_administrator_sees()
        with self.subTest("the unchanged file"):
            self.assertIn("was already active", self.write(self.writers[0], self.policy.text(self.marker)))
        self.check("after the unchanged file")
        self.edit_rule(self.writers[-1])
        self.check("after a rule")
        self.check_what_the_administrator_sees(has_comments=False)  # A revision has comments only if it came as a file.
        self.write_changed_document(self.writers[0], NEW)
        for node in self.nodes:
            self.assertNotIn("policy_converted", node.http("/ready")[1])
        self.roll_back("after a rollback to the revision of the old release")
        self.check_what_the_administrator_sees()

    def upgrade_under(self, policy):
        self.policy = policy
        with previous_programs():
            self.start()
        self.old = list(self.nodes)
        leaf = certify(self.folder, "origin", self.root, ["*.origin.test", FAR])
        for internet in self.internets():
            old_meanings.serve(self, internet, leaf)
        self.ctl(self.writers[0], "intercept-ca", "generate")
        self.first_marker = self.new_marker()
        with previous_programs():
            self.first_revision = self.writers[0].ctl("policy", "apply", "-", input=policy.text(self.marker))["revision"]
        for node in self.gateways:
            await_marker(node, self.marker)
            eventually(lambda node=node: policy.probes()["a request with the header"].visit.succeeds(node.client), "the proxy has started")
        self.check("before the upgrade")
        self.before_the_upgrade()
        self.hold_connections()
        for node in self.nodes:
            self.upgrade(node)
            self.check(f"after the upgrade of {node.prefix}")
            if self.old:
                self.write_between_releases()
        self.write_after_the_upgrade()
        self.after_the_upgrade()

    def internets(self):
        return [node.internet for node in self.gateways]

    def before_the_upgrade(self):
        pass

    def after_the_upgrade(self):
        pass

    def test_a_policy_with_hosts_keeps_its_meaning_on_every_node(self):
        self.upgrade_under(OldPolicy(has_hosts=True))

    def test_a_policy_in_the_first_group_order_keeps_its_meaning_on_every_node(self):
        self.upgrade_under(OldPolicy(has_hosts=False))


class OfPair(Steps, unittest.TestCase):
    def start(self):
        self.pair = self.enterContext(Pair("meanings-pair"))
        self.nodes = self.writers = self.pair.nodes[::-1]
        self.gateways = [self.pair.first]
        for node in self.nodes:
            self.configure(node)
        self.pair.start({"default_policy": "deny"})

    def internets(self):
        return [self.pair.internet]

    def launch(self, node):
        node.launch()
        self.pair.await_healthy()


class OfCluster(Steps, unittest.TestCase):
    def start(self):
        self.cluster = self.enterContext(Cluster("meanings-raft", prepare=self.configure))
        first, last = self.cluster.followers()
        self.nodes = self.writers = self.gateways = [first, self.cluster.leader(), last]

    def performer(self, _node):
        return self.cluster.leader()

    def launch(self, node):
        """The old release leads after the first upgrade, and the new one after the second."""
        node.start()
        while node is self.nodes[1] and self.cluster.leader() is (last := self.nodes[2]):
            last.stop()
            self.cluster.leader()
            with previous_programs():
                last.start()

    def before_the_upgrade(self):
        self.ctl(self.nodes[0], "cluster", "backup", "--output", self.folder / "backup.tar")

    def after_the_upgrade(self):
        """Restores the backup of the old release on an empty node."""
        self.write(self.nodes[0], self.policy.repaired(self.new_marker()))
        for node in self.nodes:
            node.stop()
        node = self.cluster.nodes[0]
        node.uninstall()
        node.wipe_disk()
        node.gate.run(BINARIES / "neuwerkctl", "cluster", "restore", self.folder / "backup.tar", "--config", node.write_config(), check=True)
        node.start()
        self.marker, self.nodes, self.writers = self.first_marker, [node], [node]
        self.check("after the restore")
        self.check_what_the_administrator_sees()


class OfFleet(Steps, unittest.TestCase):
    """One data plane is upgraded before the control plane, and one after it."""

    def start(self):
        fleet = self.enterContext(Fleet("meanings-fleet"))
        self.control = fleet.control_plane()
        first, last = (fleet.data_plane(self.control, ports=True) for _ in range(2))
        self.nodes, self.gateways, self.writers = [first, self.control, last], [first, last], [self.control]
        self.control.up()
        for node in self.gateways:
            self.configure(node)
            node.up()

    def launch(self, node):
        """A data plane starts while its control plane is down."""
        if node is self.control:
            node.up()
            return
        self.control.stop()
        node.up().await_ready()
        self.check("with the bundle that the old release has cached", among=[node])
        with previous_programs() if self.control in self.old else contextlib.nullcontext():
            self.control.up()

    def check(self, step, meanings=OLD, among=None):
        super().check(step, meanings, among)
        for node in set(among or self.nodes) - {self.control}:
            self.assertFalse(node.status()["last_reload_error"], step)


if __name__ == "__main__":
    main()
