"""Tests where the appliance sends packets: clients cannot change it, IPv4 may use an IPv6 gateway, and /ready follows IPv6."""
import contextlib
import json
import socket
from collections.abc import Iterator

from lab.appliance import BINARIES, PORTS, Appliance, LiveTest, Process, eventually, main
from lab.hosts import APPLIANCE, FAR, Host
from lab.ipv6 import CLIENT, FAR as FAR6, INSIDE, OUTSIDE, ROUTER, ip

ROUTER_LINK, CLIENT_LINK = "fe80::10", "fe80::2"
INSIDE_NETWORK = """[Match]
Name=inside
[Network]
IPv6AcceptRA=yes
KeepConfiguration=yes
"""
# A read-only /sys tells systemd-networkd that there is no udev to wait for.
NETWORKD = """mount -t sysfs -o ro sysfs /sys && mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /etc/systemd &&
mkdir /run/systemd /etc/systemd/network && printf %s "$0" >/etc/systemd/network/inside.network &&
exec /lib/systemd/systemd-networkd"""
SILENCE = "table ip6 silence { chain incoming { type filter hook input priority 0; icmpv6 type nd-neighbor-solicit drop; }; }"
SETTINGS = ("ipv6.conf.inside.accept_ra", "ipv6.conf.inside.accept_redirects", "ipv4.conf.inside.accept_redirects",
            "ipv4.conf.all.accept_redirects")


class RoutesTest(LiveTest):
    appliance: Appliance

    @classmethod
    def setUpClass(cls) -> None:
        """Every host has IPv6 addresses. The appliance has no IPv6 default route."""
        super().setUpClass()
        client, gate, internet = cls.appliance.client, cls.appliance.gate, cls.appliance.internet
        for host, port, addresses in ((client, "eth0", (CLIENT, CLIENT_LINK)), (gate, "inside", (INSIDE, "fe80::1")),
                                      (gate, "outside", (OUTSIDE, "fe80::1")), (internet, "eth0", (ROUTER, ROUTER_LINK))):
            host.run("sysctl", "-w", f"net.ipv6.conf.{port}.addr_gen_mode=1", f"net.ipv6.conf.{port}.disable_ipv6=0",
                     "net.ipv6.conf.lo.disable_ipv6=0", check=True)
            for address in addresses:
                ip(host, f"address add {address}/64 dev {port} nodad")
        for host in (client, internet):  # radvd runs only on a router
            host.run("sysctl", "-w", "net.ipv6.conf.all.forwarding=1", check=True)
        ip(internet, f"address add {FAR6}/128 dev lo nodad")
        ip(client, f"route add default via {INSIDE}")
        ip(internet, f"route add 2001:db8:1::/64 via {OUTSIDE}")

    def gate(self, *commands: str) -> None:
        for words in commands:
            ip(self.appliance.gate, words)

    def pings(self, address: str) -> bool:
        return bool(self.appliance.client.run("ping", "-c", "1", "-W", "0.3", address).returncode == 0)

    def expect_ready(self, warning: str | None = None) -> None:
        def is_so() -> bool:
            status, body = self.appliance.http("/ready/dataplane")
            detail = next(check["detail"] for check in json.loads(body)["checks"] if check["name"] == "next_hop")
            return bool(status == 200 and (warning in (detail or "") if warning else detail is None))
        eventually(is_so, f"ready, with the warning {warning}")

    def expect_fault(self, why: str) -> None:
        def is_so() -> bool:
            status, body = self.appliance.http("/ready/dataplane")
            return bool(status == 503 and why in body)
        eventually(is_so, why)

    def restart(self) -> None:
        self.appliance.stop()
        self.appliance.start()

    @contextlib.contextmanager
    def silent_router(self) -> Iterator[None]:
        self.appliance.internet.run("nft", "-f", "-", input=SILENCE, check=True)
        try:
            self.expect_fault(f"gateway {ROUTER_LINK} does not answer neighbour discovery on outside")
            yield
        finally:
            self.appliance.internet.run("nft", "delete", "table", "ip6", "silence", check=True)


class DualStack(RoutesTest):
    @classmethod
    def make(cls) -> Appliance:
        made = Appliance("routes", start=False, ipv6=True)
        del made.config["policy"]  # the inside port's networks are internal
        return made

    @contextlib.contextmanager
    def radvd(self, host: Host, more: str = "") -> Iterator[None]:
        """It is killed at the end, so it does not withdraw its routes."""
        config, pid = (self.appliance.directory / f"radvd.{suffix}" for suffix in ("conf", "pid"))
        config.write_text("interface eth0 { AdvSendAdvert on; MinRtrAdvInterval 3; MaxRtrAdvInterval 4; "
                          f"AdvDefaultLifetime 600; {more} }};\n")
        process = Process(host, ["unshare", "--pid", "--kill-child", "radvd", "-n", "-m", "stderr", "-C", config, "-p", pid],
                          self.appliance.log_file)
        try:
            yield
        finally:
            process.kill()
            pid.unlink(missing_ok=True)

    def stray_router(self) -> contextlib.AbstractContextManager[None]:
        return self.radvd(self.appliance.client, "AdvDefaultPreference high; route 2001:db8:f::/48 { AdvRouteLifetime infinity; };")

    def routes(self) -> str:
        return str(self.appliance.gate.run("ip", "-6", "route", check=True).stdout)

    def settings(self, names: tuple[str, ...] = SETTINGS) -> list[str]:
        return list(self.appliance.gate.run("sysctl", "-n", *(f"net.{name}" for name in names), check=True).stdout.split())

    def test_1_the_start_removes_what_a_client_advertised_and_no_ipv6_route_is_only_a_warning(self) -> None:
        with self.stray_router():
            eventually(lambda: f"default via {CLIENT_LINK}" in self.routes(), "the kernel learns the route")
        self.gate(f"route add 2001:db8:a::/48 via {CLIENT} proto static",
                  f"route append 2001:db8:a::/48 via {CLIENT_LINK} dev inside proto ra",  # the kernel merges the two
                  f"nexthop add id 9 via {CLIENT_LINK} dev inside", "route add 2001:db8:b::/48 nhid 9 proto ra")
        self.appliance.start()
        self.appliance.apply({"default_policy": "allow", "source_groups": []})
        self.assertNotIn(CLIENT_LINK, self.routes())
        self.assertIn(f"2001:db8:a::/48 via {CLIENT}", self.routes())
        self.assertIn(f"removed the route ::/0 via {CLIENT_LINK}", self.appliance.log())
        self.assertEqual(self.settings(), ["0"] * len(SETTINGS))
        eventually(lambda: self.pings(ROUTER), "a ping to the connected network")
        self.expect_ready("no IPv6 default route on outside")

    def test_2_the_outside_port_learns_its_route_from_an_advertisement(self) -> None:
        with self.radvd(self.appliance.internet):
            eventually(lambda: self.pings(FAR6), "a ping")
        self.expect_ready()

    def test_3_networkd_gets_no_advertisement_from_a_client(self) -> None:
        self.appliance.stop()
        self.assertEqual(self.appliance.uninstall().returncode, 0)
        self.assertEqual(self.settings(), ["1"] * len(SETTINGS))
        networkd = Process(self.appliance.gate, ["unshare", "--mount", "sh", "-c", NETWORKD, INSIDE_NETWORK], self.appliance.log_file)
        self.addCleanup(networkd.kill)
        eventually(lambda: self.settings()[0] == "0", "systemd-networkd takes over from the kernel")
        with self.stray_router():
            eventually(lambda: f"via {CLIENT_LINK}" in self.routes(), "without Neuwerk, systemd-networkd learns the route")
        self.appliance.start()
        before = self.appliance.count("dropped_wrong_side")
        with self.stray_router():
            eventually(lambda: self.appliance.count("dropped_wrong_side") > before, "the advertisement is dropped")
        eventually(lambda: self.pings(FAR6), "a ping")
        self.assertNotIn(CLIENT_LINK, self.routes())
        self.gate(f"route add default via {CLIENT_LINK} dev inside proto ra metric 1")  # as a network manager restores it
        eventually(lambda: CLIENT_LINK not in self.routes(), "the route is removed again")

    def test_4_a_redirect_from_a_client_is_dropped(self) -> None:
        before = self.appliance.count("dropped_wrong_side")
        with self.appliance.client.entered():
            sender = self.enterContext(socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6))
        target, destination = (socket.inet_pton(socket.AF_INET6, address) for address in (CLIENT_LINK, FAR6))
        sender.sendto(bytes([137]) + bytes(7) + target + destination, (INSIDE, 0))
        eventually(lambda: self.appliance.count("dropped_wrong_side") > before, "the redirect is dropped")

    def test_5_the_loss_of_the_ipv6_gateway_or_route_is_a_fault(self) -> None:
        with self.silent_router():
            self.assertIs(self.appliance.explain(FAR6, port=80, source=CLIENT)["allowed"], False)
            self.assertIs(self.appliance.explain(FAR, port=80)["allowed"], True)
        self.expect_ready()
        self.gate("-6 route flush default")
        self.expect_fault("no IPv6 default route on outside")
        self.gate(f"route add default via {ROUTER_LINK} dev outside")
        self.expect_ready()

    def test_6_ports_may_be_ipv6_only_but_a_lost_lease_is_a_fault(self) -> None:
        self.gate("-4 address flush dev inside")
        self.expect_fault("interface inside has no IPv4 address yet")
        self.gate("-4 address flush dev outside", f"address delete {OUTSIDE}/64 dev outside")
        ip(self.appliance.internet, "route replace 2001:db8:1::/64 via fe80::1 dev eth0")
        self.restart()
        self.expect_ready()
        eventually(lambda: self.pings(FAR6), "a ping")
        self.assertIn("unused: IPv6 only", self.appliance.ctl_run("status").stdout)
        (self.appliance.directory / "no-login-link").touch()  # A link would be written to the host's /run.
        setup = self.appliance.gate.run(BINARIES / "neuwerkctl", "setup", "--inside", "inside", "--outside", "outside", "--yes",
                                        "--config", self.appliance.directory / "setup.yaml", check=True)
        self.assertIn("ipv6: true", setup.stdout)
        self.assertNotRegex(setup.stdout + setup.stderr, "warning(?!: the data ports will use generic mode)")

    def test_7_a_port_that_becomes_an_outside_port_accepts_redirects_again(self) -> None:
        self.assertEqual(self.settings(SETTINGS[1:3]), ["0", "0"])
        self.appliance.stop()
        self.appliance.config["dataplane"]["ports"] = [port | {"side": side} for port, side in zip(PORTS["two-arm"], ("outside", "inside"), strict=True)]
        self.appliance.launch()
        eventually(lambda: self.settings(SETTINGS[1:3]) == ["1", "1"], "the settings are restored")


class Ipv6Gateway(RoutesTest):
    """dataplane.ipv6 is off, and the router answers no ARP."""

    @classmethod
    def make(cls) -> Appliance:
        return Appliance("routes")

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.appliance.internet.run("sysctl", "-w", "net.ipv4.conf.eth0.arp_ignore=8", check=True)
        ip(cls.appliance.internet, f"route add {APPLIANCE} via inet6 fe80::1 dev eth0")

    def expect_followed(self) -> None:
        self.expect_ready()
        self.assertRegex(self.appliance.explain(FAR, port=80)["gateway"], f"^({ROUTER_LINK}|{ROUTER})$")
        eventually(lambda: self.pings(FAR), "a ping")

    def test_1_each_form_of_route_is_followed(self) -> None:
        self.gate(f"nexthop add id 1 via {ROUTER_LINK} dev outside", f"nexthop add id 2 via {ROUTER} dev outside onlink", "nexthop add id 3 group 1/2")
        for route in (f"nexthop via inet6 {ROUTER_LINK} dev outside nexthop via inet6 {ROUTER} dev outside", "nhid 1", "nhid 3",
                      f"via inet6 {ROUTER_LINK} dev outside"):
            with self.subTest(route):
                self.gate(f"-4 route replace default {route}")
                self.expect_followed()

    def test_2_the_gateway_is_probed_and_its_new_mac_is_found(self) -> None:
        with self.silent_router():
            self.assertEqual(self.appliance.explain(FAR, port=80)["why"],
                             f"gateway {ROUTER_LINK} does not answer neighbour discovery on outside")
            ip(self.appliance.internet, "link set eth0 address 02:00:00:00:02:66")
        self.expect_followed()

    def test_3_without_nat_the_outside_port_needs_no_ipv4_address(self) -> None:
        self.gate("-4 address flush dev outside", f"-4 route replace default via inet6 {ROUTER_LINK} dev outside")
        self.expect_fault("interface outside has no SNAT address yet")
        ip(self.appliance.internet, "route replace 10.0.0.0/24 via inet6 fe80::1 dev eth0")
        self.appliance.config["dataplane"]["snat"] = "none"
        self.restart()
        self.expect_followed()
        self.appliance.gate.run("sysctl", "-w", "net.ipv4.nexthop_compat_mode=0", check=True)
        self.gate("-4 route delete default", "route add 198.51.100.0/24 nhid 3")
        self.expect_followed()


if __name__ == "__main__":
    main()
