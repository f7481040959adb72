"""Tests that more than 1,000 connections survive each way in which the active node can change."""
import os
import signal
import time
import unittest

from lab.appliance import eventually, main, measured, shell
from lab.hosts import FAR, ask
from lab.network_daemons import ip
from lab.pair import PUBLIC, Pair
from lab.pair_traffic import LINES, POLICY, Repeater, Traffic
from lab.service import TLS_RULE_ON_HTTP_PORT, document

YOUNG_S = 0.1 if os.environ.get("NW_SOAK") else 2  # The first tier shares its cores with other tests.


class PairTest(unittest.TestCase):
    def setUp(self):
        self.pair = self.enterContext(Pair(type(self).__name__.lower()))
        self.first, self.second = self.pair.nodes
        self.pair.start(POLICY)
        self.traffic = self.enterContext(Traffic(self.pair))
        self.traffic.open_all(idle_count=140, busy_count=5)

    def expect_survival(self, active, event):
        if active is self.first:
            self.pair.await_healthy()
        self.pair.await_active(active)
        with active._log_on_failure():
            self.assertEqual(self.traffic.failures(), {}, event)
        measured(f"{event}: longest pause {max(each.pause_s for _, each in self.traffic.busy):.2f} s")
        for _, each in self.traffic.busy:
            each.pause_s = 0
        self.traffic.idle += [(kind, self.traffic.open(kind)) for kind in Traffic.KINDS]
        time.sleep(YOUNG_S)


class PowerLoss(PairTest):
    def test_connections_survive_it_and_the_failback(self):
        young = []
        # A client whose request was acknowledged sends no other segment that a reset could answer.
        opener = Repeater(lambda: young.append((self.traffic.open("tcp", sends_keepalives=True), time.monotonic())), 0.005)
        time.sleep(YOUNG_S + 0.5)
        cut = time.monotonic()
        self.pair.connect(self.first, False)
        self.first.power_off()
        opener.close()
        self.assertNotIn("Timeout", opener.error)
        self.expect_survival(self.second, "power loss")
        for check, opened in young:
            try:
                check()
            except ConnectionResetError:
                self.assertLess(cut - opened, YOUNG_S)
        self.second.apply(POLICY | {"default_policy": "reject"})
        self.pair.boot(self.first)
        self.expect_survival(self.first, "failback")
        self.assertEqual(self.first.ctl("policy", "status")["enforced_revision"], 2)

        with self.pair.client.connect((FAR, LINES)) as connection:
            self.assertEqual(ask(connection, "hello")[0], PUBLIC)
            self.assertEqual(self.first.ctl("pair", "handover")["peer"]["role"], "active")
            self.expect_survival(self.second, "handover")
            self.assertIn("the peer is in maintenance", self.second.ctl_run("pair", "handover").stderr)
            self.first.ctl("pair", "resume")
            self.expect_survival(self.first, "resume")


class Faults(PairTest):
    def test_connections_survive_cut_cables_and_restarts(self):
        for side, switch in (("outside", self.pair.internet), ("inside", self.pair.client)):
            ip(switch, "link set eth0 down")
            self.expect_survival(self.second, f"the {side} cable is cut")
            ip(switch, "link set eth0 up")
            shell(f"nw_enable_redirect {switch.namespace}:eth0")
            self.expect_survival(self.first, "it is repaired")
        self.pair.connect(self.first, False)
        self.expect_survival(self.second, "split brain")
        eventually(lambda: "not a running member" in str(self.first.pair_status()["warnings"]), "the fabric notices", 60)
        self.pair.connect(self.first, True)
        self.expect_survival(self.first, "it heals")
        ip(self.first.gate, f"address delete {PUBLIC}/32 dev outside")
        self.expect_survival(self.first, "a network manager removes an address")
        self.first.stop()
        self.assertEqual(self.first.virtual_addresses(), set())
        self.first.launch()
        self.expect_survival(self.first, "neuwerkd restarts")
        self.traffic.busy = [(kind, each) for kind, each in self.traffic.busy if kind != "http" or each.close()]
        self.expect_survival(self.first, "the HTTP clients pause")
        os.kill(poller := self.first.poller_pid(), signal.SIGKILL)
        eventually(lambda: self.first.poller_pid() not in (0, poller), "another poller")
        self.expect_survival(self.first, "the poller restarts")
        for node in (self.second, self.first):
            node.keepalived.stop()
            node.stop()
            node.power_off()
            self.pair.boot(node)
            self.pair.await_healthy()
        self.expect_survival(self.first, "both reboot in turn")


class FaultsOfRaftMembers(unittest.TestCase):
    def test_they_share_flows_and_a_proxied_connection_is_reset_at_once(self):
        pair = self.enterContext(Pair("pair-raft", host_services=[{"proto": "tcp", "port": port} for port in (9600, 9601)]))
        for node in pair.nodes:
            node.config["cluster"] = {"bind": f"10.0.0.25{node.number}:9600", "token_path": str(pair.first.directory / "token")}
        pair.second.config["cluster"]["join_seed"] = "10.0.0.251:9601"
        pair.first.ctl_run("cluster", "token", "create", "--kid", "k", "--config", pair.first.write_config(), check=True)
        pair.start(document(TLS_RULE_ON_HTTP_PORT, *POLICY["source_groups"][0]["rules"]))
        traffic = self.enterContext(Traffic(pair))
        traffic.open_all(0, 0)
        direct, proxied = traffic.open("tls by name"), traffic.open("http")
        time.sleep(YOUNG_S)
        pair.connect(pair.first, False)
        pair.first.power_off()
        direct()
        self.assertRaises(ConnectionResetError, proxied)
        traffic.open("http")()

        ip(pair.first.gate, "address delete 10.0.0.251/24 dev inside")
        pair.boot(pair.first)
        eventually(lambda: "dataplane_config" in pair.first.http("/ready")[1] and pair.first.http("/ready")[0] == 503, "it runs without its address", 60)
        ip(pair.first.gate, "address add 10.0.0.251/24 dev inside")
        pair.await_healthy()
        direct()
        pair.first.apply(POLICY)


if __name__ == "__main__":
    main()
