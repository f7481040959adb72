"""Upgrades a pair of an earlier release one node at a time, first its programs and then its keepalived.conf.

With NW_PREVIOUS_BIN_DIR, the pair starts on the programs of that release. Otherwise it starts from the release's files.
"""
import os
import time
import unittest
from pathlib import Path
from unittest import mock

from lab import released_pair
from lab.appliance import eventually, main
from lab.pair import TIMEOUT_S, Pair
from lab.pair_traffic import POLICY, Traffic
from lab.released_files import PAIR_RELEASES, lost, read_json

PREVIOUS = os.environ.get("NW_PREVIOUS_BIN_DIR", "")
ADVICE = "run `neuwerkctl pair setup && systemctl restart keepalived`"
SHARING_S = 2


class Upgrade(unittest.TestCase):
    def start_old_pair(self, pair, release):
        if PREVIOUS:
            with mock.patch("lab.appliance.BINARIES", Path(PREVIOUS).resolve()):
                return pair.start(POLICY)
        released_pair.restore(pair, release)
        for node in pair.nodes:
            pair.boot(node)
        pair.await_healthy()
        converted = read_json(release / "pair.json")["policy"]
        converted["source_groups"][0]["rules"][1]["match"]["dst_cidrs"] = ["0.0.0.0/0", "::/0"]  # the allow by tls.sni
        return self.assertEqual(lost(converted, pair.second.ctl("policy", "get")), [])

    def test_no_connection_is_lost(self):
        for release in [None] if PREVIOUS else PAIR_RELEASES:
            with self.subTest(release=release), Pair(released_pair.NAME) as pair:
                self.start_old_pair(pair, release)
                with Traffic(pair) as traffic:
                    self.upgrade(pair, traffic)

    def upgrade(self, pair, traffic):
        traffic.open_all(idle_count=10, busy_count=1)
        time.sleep(SHARING_S)
        for node in pair.nodes if PREVIOUS else ():
            node.stop()
            node.launch()
            pair.await_healthy()
            self.assertEqual(traffic.failures(), {}, f"the programs of node {node.number}")
        for node in pair.nodes:
            if "/ready/failover" in node.keepalived_config.read_text():  # format 1
                eventually(lambda node=node: f"this node is out of date: {ADVICE}" in node.ctl_run("status").stdout, "status names the command", TIMEOUT_S)
            node.gate.run(*node.ctl_words("pair", "setup", "--config", node.directory / "config.yaml", "--keepalived-config", node.keepalived_config), check=True)
            node.keepalived.stop()
            node.start_keepalived()
            eventually(lambda node=node: node.pair_status()["self"]["keepalived"] == "running", "keepalived has the new file")
            pair.await_healthy()
            self.assertEqual(traffic.failures(), {}, f"keepalived.conf of node {node.number}")
        eventually(lambda: not pair.first.pair_status()["warnings"], "no warning remains")


if __name__ == "__main__":
    main()
