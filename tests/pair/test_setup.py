"""Tests the setup of a pair, its warnings, and whom it trusts."""
import re
import unittest

from lab.alerts import await_alert
from lab.appliance import ALLOW_ALL, ROOT, eventually, main
from lab.fabric_daemons import fabric
from lab.hosts import FAR, TcpServer, answer_lines, ask
from lab.pair import PUBLIC, Pair
from lab.pair_traffic import LINES


class Setup(unittest.TestCase):
    def setUp(self):
        self.pair = self.enterContext(Pair("pair-setup"))
        self.first, self.second = self.pair.nodes
        self.addCleanup(TcpServer(self.pair.internet, LINES, answer_lines).close)

    def await_words(self, node, words, *command):
        with node._log_on_failure():
            eventually(lambda: words in node.ctl_run(*command).stdout, words, 60)

    def test_two_gateways_in_service_become_a_pair(self):
        for node in self.pair.nodes:
            node.config["dataplane"] |= {"snat": PUBLIC, "host_services": [{"proto": "vrrp"}]}
            node.start()
        self.await_words(self.second, f"another machine also holds the SNAT address {PUBLIC}", "status")
        self.first.apply(ALLOW_ALL)
        self.assertIn("in no pair", self.first.ctl_run("pair", "status").stderr)
        for node in self.pair.nodes:
            node.stop()

        self.assertIn("needs the key of node 1", self.second.set_up().stderr)
        self.first.keepalived_config.write_text("vrrp_instance mine {}\n")
        self.assertIn("--replace", self.first.set_up().stderr)
        self.assertNotIn("pair:", "".join(node.write_config().read_text() for node in self.pair.nodes))
        self.assertEqual(self.first.set_up("--replace").stdout.count("is written"), 3)
        self.assertEqual(self.first.set_up().stdout.count("is up to date"), 3)
        self.assertEqual((self.first.directory / "secrets/pair").stat().st_mode & 0o777, 0o600)

        self.second.config["dataplane"]["nat"] = {"mapping": "endpoint_independent"}
        self.pair.start()
        for command in (["status"], ["pair", "status"], ["cluster", "info"]):
            self.await_words(self.first, "dataplane.nat.mapping is endpoint_dependent here, but endpoint_independent on the peer", *command)
        await_alert(self.first, "NeuwerkPairSettingsDiffer")
        alerted = set(re.findall(r"pair_\w+", (ROOT / "monitoring/alerts.yaml").read_text()))
        alerted -= {"pair_active", "pair_takeover_here", "pair_takeover_failing"}  # tests/aws/test_takeover.py has a route takeover.
        eventually(lambda: set(re.findall(r"(?m)^(pair_\w+) 1$", self.second.http("/metrics")[1])) >= alerted, "each metric of an alert is 1")

    def test_a_member_without_trust_adds_no_flow(self):
        for node in self.pair.nodes:
            node.config["fabrics"] = [fabric([f"10.0.0.{253 - node.number}"], "pair", 9460) | {"addresses": {"membership": "0.0.0.0:9460"}}]
        self.first.config["fabrics"][0]["event_acl"] = ["members"]
        self.pair.set_up()
        for node in self.pair.nodes:
            node.launch()
            eventually(node.pair_status, "it serves", 60)
            node.apply(ALLOW_ALL)
        self.first.gate.run("ip", "-batch", "-", input=f"address replace 10.0.0.1 dev inside\naddress replace {PUBLIC} dev outside", check=True)
        self.first.await_ready("/ready/dataplane")
        eventually(lambda: self.second.ctl("status")["dataplane"], "the second poller answers", 60)
        ask(self.enterContext(self.pair.client.connect((FAR, LINES))), "hello")
        self.await_words(self.first, "the peer says: 10.0.0.251 is not a trusted member", "pair", "status")
        self.assertEqual(self.second.ctl("status")["dataplane"]["active_flows"], 0)
        self.assertEqual(self.second.http("/ready/failover")[0], 503)

        self.second.stop()
        self.second.config["fabrics"][0]["event_acl"] = ["members"]
        self.second.launch()
        eventually(lambda: self.second.pair_status().get("in_sync"), "the control is in sync", 60)
        self.assertEqual(self.second.ctl("status")["dataplane"]["active_flows"], 1)


if __name__ == "__main__":
    main()
