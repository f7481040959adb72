"""keepalived moves the gateway address between two appliances, configured as docs/cluster/pair.md says.

`first` runs in native mode and `second` in generic mode. Bridges in the client's and the server's namespace connect them.
"""
import re
import unittest

from lab.appliance import ROOT, Appliance, eventually, main, policy_of, rule, shell
from lab.hosts import CLIENT, FAR, SERVER, TcpServer, answer_lines, ask
from lab.network_daemons import Daemon, addresses_of, enable_ipv6, ip

PAGE = (ROOT / "docs/cluster/pair.md").read_text()
ENTRY, KEEPALIVED = (PAGE.partition(f"```{kind}\n")[2].partition("```")[0] for kind in ("yaml", "conf"))
GATEWAY, PORT = "10.0.0.1", 7700
POLICY = policy_of(rule("name", "allow", dns_hostname="example.com"), rule("server", "allow", proto="tcp", dst_ports=[PORT]))
# Further instances: the virtual address, and the options of the variant.
VARIANTS = {
    "10.0.0.11": "version 2\nadvert_int 1",
    "10.0.0.12": "version 2\nadvert_int 1\nunicast_peer {\n10.0.0.PEER\n}",
    "10.0.0.13": "version 2\nadvert_int 1\nauthentication {\nauth_type AH\nauth_pass secret\n}",
    "10.0.0.14": "version 3\nadvert_int 0.5\nunicast_peer {\n10.0.0.PEER\n}",
    "fe80::15": "version 3\nadvert_int 0.5",
    "fe80::16": "version 3\nadvert_int 0.5\nunicast_src_ip 2001:db8:1::OWN\nunicast_peer {\n2001:db8:1::PEER\n}",
}
VIRTUAL = {GATEWAY, *VARIANTS}


def make(name: str, mode: str) -> Appliance:
    entry = re.fullmatch(r" *- \{proto: (\w+), side: (\w+), sources: \[(.*)\]\}\n", ENTRY)
    assert entry, ENTRY
    services = [{"proto": entry[1], "side": entry[2], "sources": entry[3].split(", ")},
                {"proto": "vrrp", "side": "inside", "sources": ["fe80::/10", "2001:db8:1::/64"]},
                {"proto": "icmp", "side": "inside"}]
    made = Appliance(name, start=False, ipv6=True, host_services=services,
                     ports=[{"interface": side, "side": side, "mode": mode} for side in ("inside", "outside")])
    made.config["dns"] = {"upstreams": [FAR]}
    return made


def connect(first: Appliance, second: Appliance) -> None:
    """Both appliances get the client and the server of the first."""
    for host, spare, address in ((first.client, second.client, CLIENT), (first.internet, second.internet, SERVER)):
        ip(spare, f"link set eth0 netns {host.namespace} name eth1")
        ip(host, "address flush dev eth0", "link add lan address 02:00:00:00:03:01 type bridge", "link set eth0 master lan",
           "link set eth1 master lan", "link set eth1 up", "link set lan up", f"address add {address}/24 dev lan")
        shell(f"nw_enable_redirect {host.namespace}:eth1")
    ip(first.client, f"route add default via {GATEWAY}")
    ip(second.gate, "link set inside address 02:00:00:00:01:03", "link set outside address 02:00:00:00:02:03",
       "address flush dev outside", "address add 203.0.113.2/24 dev outside", f"route add default via {SERVER}")
    for appliance, number in ((first, 251), (second, 252)):
        enable_ipv6(appliance.gate, "inside")
        ip(appliance.gate, f"address delete {GATEWAY}/24 dev inside", f"address add 10.0.0.{number}/24 dev inside",
           f"address add 2001:db8:1::{number}/64 dev inside")


class Failover(unittest.TestCase):
    def setUp(self) -> None:
        self.first = self.enterContext(make("vrrp-1", "native"))
        self.second = self.enterContext(make("vrrp-2", "generic"))
        connect(self.first, self.second)
        for appliance in (self.first, self.second):
            appliance.start()
            appliance.apply(POLICY)
        self.addCleanup(TcpServer(self.first.internet, PORT, answer_lines).close)
        Daemon(self, self.first.internet, self.first.directory / "upstream.log", "dnsmasq", "--no-daemon", "--conf-file=/dev/null",
               "--no-resolv", "--bind-interfaces", f"--listen-address={FAR}", f"--address=/example.com/{FAR}")
        self.keepalived: dict[Appliance, Daemon] = {}

    def start_keepalived(self, appliance: Appliance, priority: int) -> None:
        own, peer = ("251", "252") if appliance is self.first else ("252", "251")
        config = KEEPALIVED.replace("eth1", "inside").replace("priority 150", f"priority {priority}")
        for number, (address, options) in enumerate(VARIANTS.items(), 11):
            config += (f"vrrp_instance v{number} {{\ninterface inside\nvirtual_router_id {number}\npriority {priority}\n"
                       f"{options.replace('OWN', own).replace('PEER', peer)}\n"
                       f"virtual_ipaddress {{\n{address}\n}}\ntrack_script {{\nneuwerk_ready\nneuwerk_preferred\n}}\n}}\n")
        folder = appliance.directory
        (folder / "keepalived.conf").write_text(config)
        self.keepalived[appliance] = Daemon(
            self, appliance.gate, folder / "keepalived.log", "keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp",
            "--use-file", folder / "keepalived.conf", "--pid", folder / "keepalived.pid", "--vrrp_pid", folder / "vrrp.pid",
            "--bfd_pid", folder / "bfd.pid", "--checkers_pid", folder / "checkers.pid")

    def expect_master(self, master: Appliance) -> None:
        """Only `master` has the virtual addresses, and it serves the client."""
        backup, external = (self.second, "203.0.113.1") if master is self.first else (self.first, "203.0.113.2")
        try:
            eventually(lambda: addresses_of(master.gate, "inside") >= VIRTUAL and not addresses_of(backup.gate, "inside") & VIRTUAL,
                       f"only {master.prefix} has the virtual addresses")
        except AssertionError as failure:
            logs = "\n".join(f"{each.prefix} has {addresses_of(each.gate, 'inside')}:\n{daemon.said()[-2500:]}"
                             for each, daemon in self.keepalived.items())
            raise AssertionError(f"{failure}\n{logs}") from None
        client = self.first.client
        with client.connect((FAR, PORT)) as connection:
            self.assertEqual(ask(connection, "hello")[0], external)
        eventually(lambda: client.run("ping", "-c", "1", "-W", "1", GATEWAY).returncode == 0, "the virtual address answers ping")
        eventually(lambda: client.run("dig", "+short", "+tries=1", "+time=1", f"@{GATEWAY}", "example.com").stdout.strip() == FAR,
                   "the DNS proxy answers on the virtual address")

    def test_the_address_follows_priority_and_readiness(self) -> None:
        # A master gives up its addresses only if it receives the advertisements of a better one.
        self.start_keepalived(self.second, 100)
        self.expect_master(self.second)
        self.start_keepalived(self.first, 150)
        self.expect_master(self.first)

        ip(self.first.internet, "link set eth0 down")  # keepalived learns this only from the readiness check
        self.expect_master(self.second)
        self.keepalived[self.second].stop()
        ip(self.first.internet, "link set eth0 up")
        shell(f"nw_enable_redirect {self.first.internet.namespace}:eth0")
        self.expect_master(self.first)

        self.start_keepalived(self.second, 200)
        self.expect_master(self.second)


if __name__ == "__main__":
    main()
