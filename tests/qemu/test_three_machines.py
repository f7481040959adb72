"""Runs client, appliance and server as three guests, on plain cards, VLANs and a bond. The host's kernel may lack the last two."""
import unittest

from guest import Guest
from lab.appliance import main
from lab.guest_site import POLICY, scratch
from lab.qemu import cable

SERVE = """mkdir -p /tmp/www/cgi-bin; head -c 1000000 /dev/urandom >/tmp/www/file
printf '#!/usr/bin/dash\\necho; echo $REMOTE_ADDR' >/tmp/www/cgi-bin/who; chmod +x /tmp/www/cgi-bin/who
httpd -p 0.0.0.0:80 -h /tmp/www; httpd -p 0.0.0.0:25 -h /tmp/www"""
VLAN = "vlan.7"
FORGET = """for link in vlan.7 bond0; do ip link delete $link 2>/dev/null || true; done
for card in /sys/class/net/eth*; do ip address flush ${card##*/}; ip link set ${card##*/} up; done"""


def vlan_on(card: str) -> str:
    return f"ip link add {VLAN} link {card} type vlan id 7; ip link set {VLAN} up"


def bond_of(*cards: str) -> str:
    members = [f"ip link set {card} down; ip link set {card} master bond0" for card in cards]
    return "\n".join(["ip link add bond0 type bond mode active-backup miimon 100", *members, "ip link set bond0 up"])


class ThreeMachines(unittest.TestCase):
    """Two cables lead from the client to the appliance (its eth1 and eth2), one from there (eth0) to the server."""

    @classmethod
    def setUpClass(cls) -> None:
        folder = cls.enterClassContext(scratch())
        outside, first, second = (cable(folder, name) for name in ("outside", "first", "second"))
        cls.client = Guest(folder / "client", 1, [first[0], second[0]])
        cls.gate = Guest(folder / "gate", 2, [outside[0], first[1], second[1]])
        cls.server = Guest(folder / "server", 3, [outside[1]])
        for guest in (cls.client, cls.gate, cls.server):
            cls.addClassCleanup(guest.close)
        cls.server.run(f"ip address add 203.0.113.10/24 dev eth0; ip link set eth0 up; {SERVE}")

    def setUp(self) -> None:
        for guest in (self.client, self.gate):
            guest.run(FORGET)
        self.server.run("ip neighbour flush all")

    def serve_by(self, of_client: str, of_gate: str) -> None:
        self.client.run(f"ip address add 10.0.0.2/24 dev {of_client}; ip route add default via 10.0.0.1")
        self.gate.run(f"""ip address add 10.0.0.1/24 dev {of_gate}; ip address add 203.0.113.1/24 dev eth0
                          ip route add default via 203.0.113.10""")
        self.gate.start_appliance(of_gate, "eth0", POLICY)
        self.addCleanup(self.gate.stop_appliance)

    def check_policy(self, mode: str) -> None:
        hooks = self.gate.json("bpftool -j net")[0]
        self.assertEqual([each["mode"] for each in hooks["xdp"]] + ["generic" for _ in hooks["tc"]], [mode] * 2)
        self.client.await_success("timeout 5 wget -qO- http://203.0.113.10/cgi-bin/who | grep -x 203.0.113.1")
        self.assertEqual(self.client.run("wget -qO- http://203.0.113.10/file | sha256sum"),
                         self.server.run("sha256sum </tmp/www/file"))
        denied = self.gate.count("denied_by_rule")
        self.assertNotEqual(self.client.attempt("timeout 2 wget -qO- http://203.0.113.10:25/cgi-bin/who")[0], 0)
        self.gate.await_count("denied_by_rule", denied + 1)

    def test_plain_cards(self) -> None:
        self.serve_by("eth0", "eth1")
        self.check_policy("driver")

    def test_a_vlan_inside(self) -> None:
        self.client.run(vlan_on("eth0"))
        self.gate.run(vlan_on("eth1"))
        self.serve_by(VLAN, VLAN)
        self.check_policy("generic")

    def test_a_bond_inside_that_loses_its_active_card(self) -> None:
        self.client.run(bond_of("eth0", "eth1"))
        self.gate.run(bond_of("eth1", "eth2"))
        self.serve_by("bond0", "bond0")
        self.check_policy("generic")
        self.client.run("ip link set eth0 down")
        self.gate.run("ip link set eth1 down")
        self.check_policy("generic")


if __name__ == "__main__":
    main()
