"""Runs the real wg-quick beside the appliance on Linux 6.1, with forwarding switched on as its guides advise.

The namespace `provider` in the guest ends the tunnel, and routes to the internet host. The namespace `admin` is behind a VRF.
"""
import contextlib
import json
import os
import re
import socket
import unittest

from guest import PATIENCE_S, Guest
from initramfs import kernel_of
from lab.appliance import ROOT, eventually, main, rule
from lab.dns_proxy import Upstream
from lab.guest_site import ALLOWED, DENIED, Site, scratch
from lab.hosts import APPLIANCE, FAR
from lab.ipv6 import ip
from lab.origins import Origin
from lab.service import NAME, RESET, document, request

WEB, LINE_ADDRESS, TUNNEL_ADDRESS, CLOSED = 8080, "198.18.1.1", "198.18.2.1", "192.0.2.66"
NETWORK = f"""ln -s /proc/self/fd /dev/fd; mkdir -p /etc/wireguard; umask 077; wg genkey >/tmp/near; wg genkey >/tmp/far
    ip netns add provider; ip link set eth0 netns provider; ip link set eth1 up; ip address add 10.0.0.1/24 dev eth1
    ip link add line up type veth peer line netns provider; ip address add {LINE_ADDRESS}/24 dev line
    ip netns exec provider dash -ec 'ip link set line up; ip link set eth0 up; ip address add 198.18.1.254/24 dev line
        ip address add {APPLIANCE}/24 dev eth0; ip route add default via 203.0.113.10; echo 1 >/proc/sys/net/ipv4/ip_forward
        ip link add wg0 up type wireguard; ip address add 198.18.2.10/24 dev wg0
        wg set wg0 private-key /tmp/far listen-port 51820 peer $(wg pubkey </tmp/near) allowed-ips {TUNNEL_ADDRESS},10.0.0.0/24'
    ip route add default via 198.18.1.254
    ip netns add admin; ip link add management up type vrf table 10; ip link add admin master management up type veth peer eth0 netns admin
    ip address add 172.16.0.1/24 dev admin; ip -n admin address add 172.16.0.2/24 dev eth0; ip -n admin link set eth0 up
    for name in wg0 wg1; do
        printf '[Interface]\\nPrivateKey=%s\\nListenPort=51820\\nAddress={TUNNEL_ADDRESS}/24\\nPostUp=sysctl -w net.ipv4.ip_forward=1\\n' $(cat /tmp/near)>/etc/wireguard/$name.conf
        printf '[Peer]\\nPublicKey=%s\\nAllowedIPs=0.0.0.0/0\\nEndpoint={APPLIANCE}:51820\\n' $(wg pubkey </tmp/far) >>/etc/wireguard/$name.conf
    done"""
PORTS = [{"interface": name, "side": side, "mode": "auto"} for name, side in (("line", "outside"), ("wg0", "outside"), ("eth1", "inside"))]
CONFIG = {"version": 1, "dns": {"upstreams": [FAR]}, "policy": {"file": "/tmp/policy.json"}, "proxy": {"http_ports": [WEB]},
          "dataplane": {"ports": PORTS, "flow_lines": 4096, "host_services": [{"proto": "udp", "port": 51820}]}}
POLICY = document(rule("web", "allow", hosts=[NAME], proto="tcp", dst_ports=[WEB]), rule("lines", "allow", proto="tcp", dst_ports=[ALLOWED]))
POLICY["source_groups"][0]["any_resolver"] = True
LEAKS = f"table ip leaks {{ chain edge {{ type filter hook prerouting priority 0; ip saddr 10.0.0.0/8 counter; ip daddr {CLOSED} counter; }}; }}"


@unittest.skipUnless(os.environ.get("NW_SOAK") and kernel_of("full"), "boots a kernel with WireGuard: scripts/test soak-site")
class WgQuick(unittest.TestCase):
    def setUp(self):
        site = self.site = self.enterContext(Site("wg-quick"))
        self.guest = Guest(self.enterContext(scratch()) / "guest", 1, [site.outside, site.inside], "full", with_nat=True,
                           more_tools=("bash", "wg", "wg-quick"))
        self.addCleanup(self.guest.close)
        site.plug_in()
        ip(site.internet, f"route add 198.18.0.0/16 via {APPLIANCE}")
        site.internet.run("nft", LEAKS, check=True)
        self.enterContext(contextlib.closing(Upstream(site.internet))).add(NAME, FAR, 1)
        self.enterContext(contextlib.closing(Origin(site.internet, WEB)))
        self.guest.run(NETWORK)
        self.guest.write("/etc/neuwerk/config.yaml", json.dumps(CONFIG).encode())
        self.guest.write("/tmp/policy.json", json.dumps(POLICY).encode())

    def proxied(self):
        """The address is closed, so the proxy connects to the address of the name."""
        with contextlib.suppress(OSError, *RESET), self.site.client.connect((CLOSED, WEB), timeout_s=5) as connection:
            return request(connection)[1].decode().removeprefix("hello ")
        return None

    def check_no_leak(self):
        for port in (WEB, DENIED):
            with contextlib.suppress(OSError), self.site.client.socket(socket.SOCK_STREAM) as connection:
                connection.settimeout(2)
                connection.connect((CLOSED, port))
        self.assertEqual(self.site.internet.run("nft", "list", "ruleset").stdout.count("packets 0 "), 2)
        self.guest.run("ip netns exec admin ping -c 1 -W 30 172.16.0.1")

    def check_traffic(self, address):
        eventually(lambda: (self.site.seen_as(ALLOWED), self.proxied()) == (address, address), f"the source is {address}", PATIENCE_S)
        self.guest.await_success("neuwerkctl ready")
        self.check_no_leak()

    def test_clients_take_the_tunnel_or_readiness_names_it_and_nothing_leaks(self):
        unit = (ROOT / "userspace/packaging/neuwerk-closed.service").read_text()
        self.guest.run("\n".join(re.findall(r"^ExecStart=-(.*)", unit, re.MULTILINE)))
        self.guest.run("wg-quick up wg0")
        with self.subTest("at boot, before neuwerkd"):
            self.assertEqual(self.guest.run("ip xfrm policy | grep -c 'action block'"), "2\n")
            self.assertEqual(self.site.seen_as(ALLOWED), None)
            self.assertEqual(self.site.internet.run("nft", "list", "ruleset").stdout.count("packets 0 "), 2)
        self.guest.run("neuwerkd >/tmp/log 2>&1 & echo $! >/tmp/pid")
        self.check_traffic(TUNNEL_ADDRESS)
        self.guest.run("wg-quick down wg0")
        self.check_traffic(LINE_ADDRESS)
        self.guest.run("wg-quick up wg0")
        self.check_traffic(TUNNEL_ADDRESS)
        self.guest.run("wg-quick down wg0; wg-quick up wg1")
        self.guest.await_success("neuwerkctl ready 2>&1 | grep -q 'routed through wg1.*make wg1 an outside port'")
        self.assertEqual((self.site.seen_as(ALLOWED), self.proxied()), (None, None))
        self.check_no_leak()
        self.guest.run("wg-quick down wg1")
        self.check_traffic(LINE_ADDRESS)
        self.guest.stop_appliance()
        self.assertEqual(self.guest.run("ip xfrm policy; ip rule | cut -d: -f1").split(), ["0", "1000", "32766", "32767"])


if __name__ == "__main__":
    main()
