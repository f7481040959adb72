"""Runs each scenario through nftables masquerade and under each policy, and compares what both ends see."""
import os
import queue
import random
import socket

from lab.appliance import PORTS, eventually, main, measured, rule
from lab.dns_proxy import AAAA, A, record
from lab.ipv6 import pings
from lab.origins import server_context
from lab.service import FAR6, HTTP, HTTPS, NAME, ServiceTest, document, tls_rule
from scenarios import SCENARIOS, TIMEOUT_S
from servers import ROLES, Servers, address_of

SAMPLE_COUNT = 10  # of the cases, in the first tier
MASQUERADE = """sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
                nft 'add table nat; add chain nat out { type nat hook postrouting priority 100; }; add rule nat out oif outside masquerade'"""
DEAD_SERVER = ("port check", "silent server", "second address")
PARSED = ("response blank-in-name", "response chunked-and-length", "declined upgrade", "large cookie", "untidy request")
UPGRADES = ("upgrade", "upgrade with early data", "later upgrade")
NETWORKS = ["198.51.100.0/24", "2001:db8:f::/64"]


def denials(networks, name):
    return {"address": rule("r", "deny", dst_cidrs=networks), "hosts": rule("r", "deny", hosts=[name]),
            "sni": tls_rule("r", "deny", (HTTP, HTTPS), sni=[name]),
            "request": rule("r", "deny", hosts=[name], tls={"mode": "intercept", "http": {"request": {"methods": ["PATCH"]}}})}


POLICIES = {
    "allow by address": document(rule("r", "allow", dst_cidrs=NETWORKS)),
    "allow by name": document(rule("r", "allow", hosts=[NAME])),
    "unrelated denies by hosts and sni": document(rule("h", "deny", hosts=["ads.test"]), rule("s", "deny", tls={"sni": ["ads.test"]}), default="allow"),
    "audited default": document(rule("r", "allow", hosts=["other.test"]), rule("rest", "deny"), mode="audit"),
    **{f"unrelated deny by {kind}": document(each, default="allow") for kind, each in denials(["192.0.2.0/24"], "ads.test").items()},
    **{f"audited deny by {kind}": document(each, mode="audit", default="allow") for kind, each in denials(NETWORKS, NAME).items()},
}


def is_listed(title, case):
    """Whether docs/reference/transparency.md says that this case differs under an `intercept` rule."""
    name, _, port = case
    if title == "audited deny by request":
        return name in DEAD_SERVER + PARSED + UPGRADES
    return title == "unrelated deny by request" and (name in DEAD_SERVER or (name in PARSED and port == HTTP))


def has_proxy_source(title, case, seen, control):
    """Whether only the IPv6 source differs, which that page lists too."""
    return title.endswith("by request") and case[1] == 6 and seen[1] and (seen[0], seen[1][1:]) == (control[0], control[1][1:])


class Generic(ServiceTest):
    name = "like-generic"
    dataplane = {"flow_lines": 1 << 16, "ports": [port | {"mode": "generic"} for port in PORTS["two-arm"]]}

    def setUp(self):
        self.trusted = self.folder / "trusted.crt"
        self.trusted.write_text(self.root.path.read_text() + self.ca.path.read_text())
        self.plain.close()
        self.origin.close()
        self.servers = self.enterContext(Servers(self.appliance.internet, {HTTP: None, HTTPS: server_context(self.leaf)}))
        self.upstream.zone[NAME] = [record(NAME, kind, socket.inet_pton(code, address_of(role, family)), 3600) for role in ROLES
                                    for kind, code, family in ((A, socket.AF_INET, 4), (AAAA, socket.AF_INET6, 6))]
        for host, port in ((self.client, "eth0"), (self.appliance.internet, "eth0"), (self.appliance.gate, "inside"), (self.appliance.gate, "outside")):
            host.run("ethtool", "-K", port, "tx", "on", check=True)  # the default of a veth

    def observe(self, name, family, port):
        self.servers.observations = queue.Queue()
        at_client = SCENARIOS[name].run(self, family, port)
        try:
            return at_client, self.servers.observations.get(SCENARIOS[name].reaches_server, TIMEOUT_S)
        except queue.Empty:
            return at_client, None

    def test_both_ends_see_what_they_see_through_masquerade(self):
        cases = [(name, family, port) for name, scenario in SCENARIOS.items() for family in (4, 6) for port in scenario.ports]
        if not os.environ.get("NW_SOAK"):
            cases = random.Random(self.name).sample(cases, SAMPLE_COUNT) + [("datagram bursts", 4, HTTP)]
        ours = {}
        for title, policy in POLICIES.items():
            self.appliance.apply(policy)
            for kind in (A, AAAA):
                self.resolve(kind=kind)
            ours |= {(title, case): self.observe(*case) for case in cases if not is_listed(title, case)}
        self.appliance.stop()
        self.assertEqual(self.appliance.uninstall().returncode, 0)
        self.appliance.gate.run("sh", "-ec", MASQUERADE, check=True)
        eventually(lambda: pings(self.client, FAR6), "the kernel forwards")
        control = {case: self.observe(*case) for case in cases}
        self.assertEqual([case for case in cases if bool(control[case][1]) != SCENARIOS[case[0]].reaches_server], [])
        differences = [f"{title}, {case}: {seen}; masquerade: {control[case]}" for (title, case), seen in ours.items()
                       if seen != control[case] and not has_proxy_source(title, case, seen, control[case])]
        measured(f"{len(differences)} unlisted differences in {len(ours)} comparisons")
        if differences:
            self.fail("\n".join(differences))


class Native(Generic):
    name = "like-native"
    dataplane = {"flow_lines": 1 << 16, "ports": [port | {"mode": "native"} for port in PORTS["two-arm"]]}


if __name__ == "__main__":
    main()
