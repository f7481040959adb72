"""Tests a branch whose packets reach the office directly, while those of the office pass the gateway."""
import shutil
import sys
import tarfile
from pathlib import Path

from connections import FORWARDED, LINES, seen_as
from lab.appliance import Appliance, LiveTest, eventually, main, policy_of, rule, shell
from lab.guest_site import namespace
from lab.hosts import CLIENT, TcpServer, answer_lines, ask
from lab.ipv6 import ip, pings

ROUTER, BRANCH = "10.0.0.3", "10.8.0.2"
FIXTURE = Path(__file__).with_name("level-9.tar.xz")  # written by --record


def to_branch(name="branch", **more):
    return rule(name, "allow", internal=True, dst_ips=[BRANCH], **more)


def record():
    with Appliance("level-9") as site:
        site.apply(policy_of(rule("mail", "reject", dst_ports=[25]), to_branch("lines", asymmetric=True, proto="tcp", src_ports=[LINES]),
                             to_branch("pings", asymmetric=True, proto="icmp"), to_branch()))
        site.stop()
        with tarfile.open(FIXTURE, "w:xz") as archive:
            for name in ("store", "secret.key", "policy.json"):
                archive.add(site.directory / "state" / name, name)


class SecondRouter(LiveTest):
    @classmethod
    def make(cls):
        return Appliance("second-router", "one-arm")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        site = cls.appliance
        cls.office, cls.branch = site.client, cls.enterClassContext(namespace(f"{site.prefix}-branch"))
        shell(f"nw_cable {site.prefix}-branch eth0 - {site.prefix}-switch branch -; ip -n {site.prefix}-switch link set branch master bridge")
        ip(cls.branch, f"address add {ROUTER}/24 dev eth0")
        ip(cls.branch, f"address add {BRANCH} dev lo")
        ip(site.gate, f"route add {BRANCH} via {ROUTER}")
        for host, port in ((cls.office, LINES), (cls.office, FORWARDED), (cls.branch, LINES)):
            cls.addClassCleanup(TcpServer(host, port, answer_lines).close)

    def test_a_connection_whose_replies_bypass_the_gateway_is_established(self):
        self.appliance.apply(policy_of(to_branch()))
        with self.office.connect((BRANCH, LINES)) as connection:
            port = ask(connection, "hello")[1]
            self.assertEqual([flow["state"] for flow in self.appliance.flows() if flow["inside_port"] == port], ["established"])

    def test_a_finding_names_the_missing_option(self):
        self.appliance.apply(policy_of(to_branch()))
        self.assertIsNone(seen_as(self.branch, CLIENT, source=BRANCH))
        self.assertFalse(pings(self.branch, CLIENT, "-I", BRANCH))
        eventually(lambda: "set match.asymmetric" in self.appliance.ctl_run("audit", "list").stdout, "the finding")
        self.appliance.apply(policy_of(to_branch(asymmetric=True)))
        self.assertEqual(seen_as(self.branch, CLIENT, source=BRANCH, timeout_s=10), BRANCH)

    def test_the_stored_option_opens_only_the_packets_of_its_rule(self):
        self.appliance.stop()
        shutil.rmtree(self.appliance.directory / "state/store")
        shutil.unpack_archive(FIXTURE, self.appliance.directory / "state", filter="tar")
        self.appliance.start()
        self.assertTrue(pings(self.branch, CLIENT, "-I", BRANCH, "-w", 10))
        self.assertIsNone(seen_as(self.branch, CLIENT, FORWARDED, BRANCH))
        with self.branch.connect((CLIENT, LINES), (BRANCH, 0)) as connection:
            self.assertEqual(ask(connection, "hello")[0], BRANCH)
            self.appliance.apply(policy_of())
            connection.settimeout(0.5)
            self.assertRaises(OSError, ask, connection, "denied")


if __name__ == "__main__":
    record() if sys.argv[1:] == ["--record"] else main()
