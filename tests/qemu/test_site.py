"""Tests the kernel's PPPoE, WireGuard and 802.1Q on Linux 6.1.

The namespace `provider` in the guest ends the PPPoE session and the tunnel, and routes to the internet host.
"""
import contextlib
import json
import os
import unittest

from guest import PATIENCE_S, Guest
from initramfs import kernel_of
from lab.appliance import eventually, main, rule
from lab.dns_proxy import A, Upstream, exchange, query
from lab.guest_site import Site, scratch
from lab.hosts import APPLIANCE, CLIENT, FAR, TcpServer, answer_lines, ask
from lab.ipv6 import ip, pings
from lab.origins import CHUNK, Origin
from lab.service import NAME, document, request

VLANS, WEB, FORWARDED, TUNNEL_ADDRESS = range(1, 21), 8080, 2222, "198.18.2.1"
NETWORK = f"""mkdir -p /etc/ppp; touch /etc/ppp/options; echo 0 >/proc/sys/kernel/randomize_va_space
    ip netns add provider; ip link set eth0 netns provider up; ip link set eth1 up; ip address add 10.0.0.1/24 dev eth1
    ip link add modem address 2:0:0:0:0:1 up type veth peer modem address 2:0:0:0:0:2 netns provider
    ip netns exec provider dash -ec 'ip link set modem up; ip link set eth0 up; ip address add {APPLIANCE}/24 dev eth0
        ip route add {FAR} via 203.0.113.10; echo 1 >/proc/sys/net/ipv4/ip_forward'
    ip netns add v0; ip link add trunk up type veth peer lan netns v0; ip address add 10.0.100.1/24 dev trunk
    printf 'link set lan up\\naddress add 10.0.100.2/24 dev lan\\nroute add default via 10.0.100.1\\n' | ip -n v0 -batch -
    for n in $(seq {VLANS.stop}); do
        ip link add trunk.$n link trunk up type vlan id $n; ip address add 10.0.$n.1/24 dev trunk.$n
        ip netns add v$n; ip -n v0 link add tagged link lan netns v$n type vlan id $n
        printf "link set tagged up\\naddress add 10.0.$n.2/24 dev tagged\\nroute add default via 10.0.$n.1\\n" | ip -n v$n -batch -
    done"""
WIREGUARD = f"""umask 077; wg genkey >/tmp/near; wg genkey >/tmp/far
    ip link add wg0 mtu 1412 up type wireguard; ip address add {TUNNEL_ADDRESS}/24 dev wg0
    ip -n provider link add wg0 mtu 1412 up type wireguard; ip -n provider address add 198.18.2.10/24 dev wg0
    ip netns exec provider wg set wg0 private-key /tmp/far listen-port 51820 peer $(wg pubkey </tmp/near) allowed-ips {TUNNEL_ADDRESS}
    wg set wg0 private-key /tmp/near listen-port 51820 peer $(wg pubkey </tmp/far) allowed-ips 0.0.0.0/0 endpoint {APPLIANCE}:51820
    ip route add {FAR} dev wg0"""
PPPD = "pppd plugin pppoe.so nic-modem noauth nodetach noipv6 noccp lcp-max-configure 100"
PORTS = [{"interface": name, "side": side, "mode": "auto"}
         for side, names in (("outside", ["ppp0", "wg0"]), ("inside", ["eth1", "trunk", *(f"trunk.{n}" for n in VLANS)])) for name in names]
CONFIG = {"version": 1, "dns": {"upstreams": [FAR]}, "policy": {"file": "/tmp/policy.json"}, "proxy": {"http_ports": [WEB]},
          "dataplane": {"ports": PORTS, "flow_lines": 4096, "host_services": [{"proto": "udp", "port": 51820}]}}
POLICY = document(rule("web", "allow", hosts=[NAME], dst_ports=[WEB, 80]), rule("ping", "allow", proto="icmp", icmp_types=[8]),
                  rule("printer", "allow", internal=True, dst_ips=["10.0.20.2"]))
POLICY["inbound"] = [{"id": "in", "from": ["any"], "proto": "tcp", "ports": [FORWARDED], "forward_to": CLIENT}]


@unittest.skipUnless(os.environ.get("NW_SOAK") and kernel_of("full"), "boots a kernel with PPP: scripts/test soak-site")
class Gateway(unittest.TestCase):
    session = 0

    @classmethod
    def setUpClass(cls):
        site = cls.site = cls.enterClassContext(Site("site"))
        guest = cls.guest = Guest(cls.enterClassContext(scratch()) / "guest", 1, [site.outside, site.inside], "full", more_tools=("pppd", "wg"))
        cls.addClassCleanup(guest.close)
        site.plug_in()
        ip(site.internet, f"route add 198.18.0.0/16 via {APPLIANCE}")
        cls.upstream, cls.origin, _ = (cls.enterClassContext(contextlib.closing(each)) for each in (
            Upstream(site.internet), Origin(site.internet, WEB), TcpServer(site.client, FORWARDED, answer_lines)))
        cls.upstream.add(NAME, FAR, 1)
        guest.run(NETWORK)
        guest.write("/etc/neuwerk/config.yaml", json.dumps(CONFIG).encode())
        guest.write("/tmp/policy.json", json.dumps(POLICY).encode())
        guest.run("neuwerkctl config check; neuwerkd >/tmp/log 2>&1 &")
        guest.await_success("neuwerkctl ready 2>&1 | grep -q 'ppp0 does not exist'")
        cls.dial()

    @classmethod
    def dial(cls):
        """Each session gets another address."""
        cls.session += 1
        cls.address = f"198.18.1.{cls.session}"
        cls.guest.await_success("! killall pppd")
        cls.guest.run(f"""ip netns exec provider {PPPD} rp_pppoe_sess {cls.session}:02:00:00:00:00:01 198.18.1.254:{cls.address} >>/tmp/log 2>&1 &
                          {PPPD} rp_pppoe_sess {cls.session}:02:00:00:00:00:02 noipdefault defaultroute >>/tmp/log 2>&1 &""")
        cls.guest.await_success("neuwerkctl ready")

    def check_traffic(self, address):
        client = self.site.client
        eventually(lambda: pings(client, FAR) and exchange(client, query(NAME, A)).addresses == [FAR], "the name resolves", PATIENCE_S)
        eventually(lambda: self.site.seen_as(80) == address, f"the source is {address}", PATIENCE_S)
        with client.connect((FAR, WEB)) as connection:
            connection.settimeout(PATIENCE_S)
            self.assertEqual(request(connection, "/bytes/64", method="POST", body=CHUNK * 128), (200, CHUNK * 64))
            self.assertTrue(self.origin.visits[-1].body == CHUNK * 128)
            self.assertRaises(ConnectionError, request, connection, host="other.test")
        with self.site.internet.connect((address, FORWARDED), (FAR, 0)) as connection:
            connection.settimeout(PATIENCE_S)
            self.assertEqual(ask(connection, "x" * (2 << 20))[0], FAR)
        self.assertIsNone(self.site.seen_as(25))

    def test_pppoe_works_before_and_after_a_redial(self):
        self.check_traffic(self.address)
        self.dial()
        self.check_traffic(self.address)

    def test_wireguard_works_over_pppoe_and_after_it_is_created_again(self):
        for _ in range(2):
            self.guest.run(WIREGUARD)
            self.check_traffic(TUNNEL_ADDRESS)
            self.guest.run("ip link delete wg0; ip -n provider link delete wg0")

    def test_twenty_vlans_and_the_untagged_network_stay_separate(self):
        def reached(pairs, wait_s):
            script = "".join(f"ip netns exec v{n} ping -c 1 -W {wait_s} {to} >/dev/null && echo {n} &\n" for n, to in pairs)
            return sorted(map(int, self.guest.run(script + "wait").split()))
        networks, denied = range(20), self.guest.count("dropped_east_west")
        for target in (FAR, "10.0.20.2"):
            eventually(lambda target=target: reached([(n, target) for n in networks], 10) == [*networks], f"each network reaches {target}", PATIENCE_S)
        self.assertEqual(reached([(n, f"10.0.{n - 1 or 100}.2") for n in VLANS] + [(0, "10.0.1.2"), (21, "10.0.21.1")], 5), [])
        self.assertEqual(self.guest.count("dropped_east_west") - denied, 21)
        self.assertGreater(self.guest.count("dropped_vlan"), 0)  # VLAN 21 is no data port.


if __name__ == "__main__":
    main()
