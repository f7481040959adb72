"""Real DHCP servers, relays and clients and radvd work on data ports, and an entry's side and sources restrict a service."""
import signal
from typing import Any

from lab.appliance import Appliance, LiveTest, eventually, main
from lab.hosts import APPLIANCE, CLIENT, FAR, SERVER, Host, TcpServer, answer_lines, ask
from lab.network_daemons import Daemon, addresses_of, enable_ipv6, ip

INSIDE, INSIDE6, OUTSIDE6, SERVER6 = "10.0.0.1", "2001:db8:1::1", "2001:db8:2::1", "2001:db8:2::10"
LEASE, LEASE6 = "10.0.0.77", "2001:db8:1::77"
RANGES = (f"--dhcp-range={LEASE},{LEASE},255.255.255.0", f"--dhcp-range={LEASE6},{LEASE6},64")
SSH, ADMIN = 22, 2222
SERVICES = [
    {"proto": "tcp", "port": SSH, "side": "inside"},
    {"proto": "tcp", "port": ADMIN, "side": "outside", "sources": [FAR]},
    {"proto": "dhcp", "side": "inside"},
    {"proto": "dhcpv6", "side": "inside"},
    {"proto": "udp", "port": 67, "side": "outside", "sources": [SERVER]},
    {"proto": "udp", "port": 547, "side": "outside", "sources": [SERVER6]},
]
# With UnicastOnly, radvd advertises only in response to a solicitation.
RADVD = "interface inside { AdvSendAdvert on; UnicastOnly on; prefix 2001:db8:1::/64 {}; };\n"


class Native(LiveTest):
    appliance: Appliance
    mode = "native"

    @classmethod
    def make(cls) -> Appliance:
        return Appliance("services", ipv6=True, host_services=SERVICES,
                         ports=[{"interface": side, "side": side, "mode": cls.mode} for side in ("inside", "outside")])

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        appliance = cls.appliance
        enable_ipv6(appliance.gate, "inside", "outside")
        enable_ipv6(appliance.client, "eth0")
        enable_ipv6(appliance.internet, "eth0")
        ip(appliance.gate, f"address add {INSIDE6}/64 dev inside", f"address add {OUTSIDE6}/64 dev outside",
           f"route add default via {SERVER6}")
        ip(appliance.internet, f"address add {SERVER6}/64 dev eth0", f"route add 2001:db8:1::/64 via {OUTSIDE6}")
        eventually(lambda: appliance.explain(OUTSIDE6, "udp", 547, SERVER6)["verdict"] == "passed_to_kernel", "its address is known")

    def start(self, host: Host, *words: Any) -> Daemon:
        return Daemon(self, host, self.appliance.directory / f"{host.namespace}-{words[0]}.log", *words)

    def dnsmasq(self, host: Host, *options: str) -> Daemon:
        daemon = self.start(host, "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--no-ping", "--leasefile-ro", *options)
        eventually(lambda: "DHCP" in daemon.said().partition("compile time options")[2].partition("\n")[2], "dnsmasq has started")
        return daemon

    def udhcpc(self, host: Host) -> Daemon:
        return self.start(host, "busybox", "udhcpc", "-f", "-i", "eth0", "-T", "1", "-t", "20", "-s", "/bin/true")

    def expect_leases(self) -> Daemon:
        """Expects leases of both families, and returns the IPv4 client."""
        client = self.udhcpc(self.appliance.client)
        leases = self.appliance.directory / "dhclient.leases"
        leases.write_text("")
        self.start(self.appliance.client, "dhclient", "-6", "-d", "--no-pid", "-cf", "/dev/null", "-sf", "/bin/true", "-lf", leases, "eth0")
        eventually(lambda: f"lease of {LEASE} obtained" in client.said(), "an IPv4 lease")
        eventually(lambda: f"iaaddr {LEASE6}" in leases.read_text(), "an IPv6 lease")
        return client

    def test_dnsmasq_serves_the_inside_and_ignores_the_outside(self) -> None:
        appliance = self.appliance
        server = self.dnsmasq(appliance.gate, *RANGES, "--dhcp-range=203.0.113.77,203.0.113.77")
        dropped = appliance.count("dropped_not_for_us")
        outsider = self.udhcpc(appliance.internet)
        eventually(lambda: "discover" in outsider.said() and appliance.count("dropped_not_for_us") > dropped, "a request from outside")
        client = self.expect_leases()

        ip(appliance.client, f"address add {LEASE}/24 dev eth0")
        self.addCleanup(ip, appliance.client, f"address delete {LEASE}/24 dev eth0")
        client.signal(signal.SIGUSR1)  # renews by unicast
        eventually(lambda: server.said().count(f"DHCPACK(inside) {LEASE}") >= 2, "a renewal")
        self.assertNotIn("broadcasting renew", client.said())
        self.assertNotIn("(outside)", server.said())

    def test_dnsmasq_relays_to_a_server_on_the_outside(self) -> None:
        server = self.dnsmasq(self.appliance.internet, *RANGES)
        self.dnsmasq(self.appliance.gate, f"--dhcp-relay={INSIDE},{SERVER}", f"--dhcp-relay={INSIDE6},{SERVER6}")
        self.expect_leases()
        self.assertIn(f"DHCPACK(eth0) {LEASE}", server.said())

    def test_radvd_answers_a_solicitation_and_the_client_uses_the_router(self) -> None:
        appliance, config = self.appliance, self.appliance.directory / "radvd.conf"
        appliance.gate.run("sysctl", "-w", "net.ipv6.conf.inside.forwarding=1", check=True)
        config.write_text(RADVD)
        radvd = self.start(appliance.gate, "radvd", "--nodaemon", "--logmethod=stderr", "--config", config,
                           "--pidfile", appliance.directory / "radvd.pid")
        eventually(lambda: "started" in radvd.said(), "radvd has started")
        appliance.client.run("sysctl", "-w", "net.ipv6.conf.eth0.disable_ipv6=1", check=True)
        enable_ipv6(appliance.client, "eth0")
        eventually(lambda: any(each.startswith("2001:db8:1:") for each in addresses_of(appliance.client, "eth0")), "an address")
        # A neighbour advertisement without the router flag would remove the default route.
        ip(appliance.client, "neighbour flush dev eth0")
        eventually(lambda: appliance.client.run("ping", "-c", "1", "-W", "1", SERVER6).returncode == 0, "a ping through the appliance")
        self.assertIn("router", appliance.client.run("ip", "-6", "neighbour", "show", "fe80::/10").stdout)

    def test_side_and_sources_decide_who_connects_and_explain_agrees(self) -> None:
        appliance = self.appliance
        for port in (SSH, ADMIN):
            self.addCleanup(TcpServer(appliance.gate, port, answer_lines).close)
        for source, address, port, is_open in (
                (CLIENT, INSIDE, SSH, True), (CLIENT, APPLIANCE, SSH, True), (SERVER, APPLIANCE, SSH, False), (SERVER, INSIDE, SSH, False),
                (FAR, APPLIANCE, ADMIN, True), (SERVER, APPLIANCE, ADMIN, False), (CLIENT, INSIDE, ADMIN, False)):
            with self.subTest(source=source, address=address, port=port):
                host = appliance.client if source == CLIENT else appliance.internet
                answer = appliance.explain(address, "tcp", port, source)
                self.assertEqual((answer["verdict"], answer["allowed"]), ("passed_to_kernel" if is_open else "dropped_own_address", is_open))
                if is_open:
                    with host.connect((address, port), (source, 0)) as connection:
                        self.assertEqual(ask(connection, "hello")[0], source)
                    continue
                dropped = appliance.count("dropped_own_address")
                with self.assertRaises(TimeoutError):
                    host.connect((address, port), (source, 0), timeout_s=0.1)
                self.assertGreater(appliance.count("dropped_own_address"), dropped)

    def test_snat_does_not_take_the_port_of_a_restricted_service(self) -> None:
        self.addCleanup(TcpServer(self.appliance.internet, 7710, answer_lines).close)
        for port, is_kept in ((ADMIN, False), (ADMIN + 1, True)):
            with self.appliance.client.connect((FAR, 7710), (CLIENT, port)) as connection:
                self.assertEqual(ask(connection, "hello")[1] == port, is_kept)


class Generic(Native):
    mode = "generic"


if __name__ == "__main__":
    main()
