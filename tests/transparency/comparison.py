"""Provides an appliance before the servers of the scenarios, and observes both ends."""
import queue
import socket

from lab.appliance import eventually
from lab.dns_proxy import AAAA, A, record
from lab.ipv6 import pings
from lab.origins import server_context
from lab.service import FAR6, HTTP, HTTPS, NAME, ServiceTest
from scenarios import SCENARIOS
from servers import ROLES, Servers, address_of

MASQUERADE = """sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
                nft 'add table nat; add chain nat out { type nat hook postrouting priority 100; }; add rule nat out oif outside masquerade'"""


class Comparison(ServiceTest):
    explicit = None  # the address of the proxy that clients are configured for

    def setUp(self):
        self.trusted = self.folder / "trusted.crt"
        self.trusted.write_text(self.root.path.read_text() + self.ca.path.read_text())
        self.plain.close()
        self.origin.close()
        self.servers = self.enterContext(Servers(self.appliance.internet, {HTTP: None, HTTPS: server_context(self.leaf)}))
        self.upstream.zone[NAME] = [record(NAME, kind, socket.inet_pton(code, address_of(role, family)), 3600) for role in ROLES
                                    for kind, code, family in ((A, socket.AF_INET, 4), (AAAA, socket.AF_INET6, 6))]
        for host, port in ((self.client, "eth0"), (self.appliance.internet, "eth0"), (self.appliance.gate, "inside"), (self.appliance.gate, "outside")):
            if "link/ether" in host.run("ip", "link", "show", port).stdout:
                host.run("ethtool", "-K", port, "tx", "on", check=True)  # the default of a veth

    def observe(self, name, family, port):
        self.servers.observations = queue.Queue()
        at_client = SCENARIOS[name].run(self, family, port)
        try:
            return at_client, self.servers.observations.get(SCENARIOS[name].reaches_server, self.patience_s)
        except queue.Empty:
            return at_client, None

    def become_router(self):
        self.appliance.stop()
        self.assertEqual(self.appliance.uninstall().returncode, 0)
        self.appliance.gate.run("sh", "-ec", MASQUERADE, check=True)
        eventually(lambda: pings(self.client, FAR6), "the kernel forwards")
