"""Tests a pair whose active node is paused, and one beside another VRRP speaker with its router id."""
import os
import signal
import time
import unittest

from lab.appliance import Process, eventually, main, measured, policy_of, rule
from lab.hosts import FAR, TcpServer, answer_lines, ask
from lab.network_daemons import addresses_of
from lab.pair import GATEWAY, PUBLIC, TIMEOUT_S, Pair
from lab.pair_traffic import LINES, Repeater

STRANGER = """global_defs {{
    vrrp_version 3
}}
vrrp_instance old {{
    interface lan
    virtual_router_id 77
    priority 254
    advert_int 0.1
    virtual_ipaddress {{
        {}
    }}
}}
"""


class Interference(unittest.TestCase):
    def setUp(self):
        self.pair = self.enterContext(Pair("interference"))
        self.first, self.second = self.pair.nodes
        self.addCleanup(TcpServer(self.pair.internet, LINES, answer_lines).close)
        self.pair.start(policy_of(rule("lines", "allow", proto="tcp", dst_ports=[LINES])))

    def signal_first(self, number):
        for pid in self.first.pids():
            os.kill(pid, number)

    def test_a_paused_node_has_the_connections_of_its_peer_before_it_serves_again(self):
        self.pair.connect(self.first, False)
        self.signal_first(signal.SIGSTOP)
        self.pair.await_active(self.second)
        eventually(lambda: "not a running member" in str(self.second.pair_status()["warnings"]), "the fabric notices", TIMEOUT_S)
        connections = [self.enterContext(self.pair.client.connect((FAR, LINES))) for _ in range(20)]
        repeaters = [Repeater(lambda each=each: ask(each, "hello"), 0.02) for each in connections]
        eventually(lambda: self.second.pair_status()["self"]["priority"] > 228, "node 2 outranks a healthy node 1")
        self.pair.connect(self.first, True)
        self.signal_first(signal.SIGCONT)
        self.pair.await_healthy()
        for each in repeaters:
            each.close()
        measured(f"the longest pause was {max(each.pause_s for each in repeaters):.2f} s")
        self.assertEqual([each.error for each in repeaters if each.error], [])
        self.assertEqual({ask(each, "again")[0] for each in connections}, {PUBLIC})

    def holders(self):
        return [node.number for node in self.pair.nodes if GATEWAY in addresses_of(node.gate, "inside")]

    def await_holder(self, number):
        with self.first._log_on_failure(), self.second._log_on_failure():
            eventually(lambda: self.holders() == [number], f"node {number} has the inside address", TIMEOUT_S)
        for _ in range(10):
            time.sleep(0.2)
            self.assertEqual(self.holders(), [number])

    def test_one_node_keeps_the_inside_address_beside_a_stranger_on_the_uplink(self):
        folder = self.first.directory
        (folder / "stranger.conf").write_text(STRANGER.format(PUBLIC))
        stranger = Process(self.pair.internet, ["keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp", "--use-file", folder / "stranger.conf",
                                                "--pid", folder / "stranger.pid", "--vrrp_pid", folder / "stranger-vrrp.pid",
                                                "--bfd_pid", folder / "stranger-bfd.pid", "--checkers_pid", folder / "stranger-checkers.pid"], folder / "stranger.log")
        self.addCleanup(stranger.stop)
        for node in self.pair.nodes:
            eventually(lambda node=node: "the machine 203.0.113.10 uses the pair's VRRP router id" in node.ctl_run("status").stdout, "a warning", TIMEOUT_S)
        eventually(lambda: "neuwerkd has added the floating addresses" in self.first.log(), "node 1 claims them", TIMEOUT_S)
        self.await_holder(1)
        self.first.ctl("pair", "handover")
        self.await_holder(2)
        self.first.ctl("pair", "resume")
        self.await_holder(2)  # Only a better node gets the addresses from neuwerkd.
        self.pair.connect(self.second, False)
        self.second.power_off()
        self.await_holder(1)
        stranger.stop()
        self.pair.boot(self.second)
        self.pair.await_healthy()
        eventually(lambda: self.first.pair_status()["warnings"] == [], "no warning", TIMEOUT_S)


if __name__ == "__main__":
    main()
