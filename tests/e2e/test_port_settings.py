"""neuwerkd prepares its data ports, serves jumbo frames, falls back to generic mode, and restores the ports."""
import json
import os
import re
import socket
import time
import unittest

from lab.appliance import ALLOW_ALL, BINARIES, Appliance, eventually, main, shell
from lab.hosts import FAR, TcpServer, echo

PORT = 7650


def ports_in(mode):
    return [{"interface": name, "side": name, "mode": mode} for name in ("inside", "outside")]


class PortSettings(unittest.TestCase):
    def prepare(self, name, mode, script=""):
        """Builds the topology and runs the script, in which $client, $gate and $internet are the namespaces."""
        self.appliance = appliance = self.enterContext(Appliance(name, start=False, ports=ports_in(mode)))
        self.shell(script)
        return appliance

    def shell(self, script):
        prefix = self.appliance.prefix
        return shell(f"client={prefix}-client gate={prefix}-appliance internet={prefix}-internet\n{script}")

    def serve(self):
        self.appliance.start()
        self.appliance.apply(ALLOW_ALL)
        self.appliance.warm_up()

    def settings(self, interface):
        run = self.appliance.gate.run
        return {"rxvlan": json.loads(run("ethtool", "--json", "-k", interface).stdout)[0]["rx-vlan-offload"]["active"],
                "queues": int(re.findall(r"RX:\s+(\d+)", run("ethtool", "-l", interface).stdout)[-1]),
                "mtu": json.loads(run("ip", "-j", "link", "show", interface).stdout)[0]["mtu"],
                "qdiscs": [each["kind"] for each in json.loads(run("tc", "-j", "qdisc", "show", "dev", interface).stdout)]}

    def uninstall(self):
        self.appliance.stop()
        done = self.appliance.uninstall()
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((self.appliance.modes(), self.appliance.pins()), ({}, []))

    def test_vlan_offload_is_off_while_a_port_is_served_and_on_again_after_uninstall(self):
        appliance = self.prepare("offload", "native", "nw_in $gate ethtool -K outside rxvlan on")
        before = self.settings("outside")
        self.serve()
        self.assertEqual((before["rxvlan"], self.settings("outside")["rxvlan"]), (True, False))
        self.shell("nw_in $gate ethtool -K outside rxvlan on")
        eventually(lambda: not self.settings("outside")["rxvlan"], "it is off again")
        self.shell("""ip -n $gate link delete outside; ip -n $gate link add outside up type veth peer name eth0 netns $internet""")
        eventually(lambda: "outside" in appliance.modes(), "the new device is served")
        self.assertFalse(self.settings("outside")["rxvlan"])
        self.uninstall()
        self.assertEqual(self.settings("outside"), before)
        self.assertFalse(self.settings("inside")["rxvlan"])

    def test_a_refusal_of_the_driver_makes_the_ports_generic_and_leaves_them_as_they_were(self):
        """A veth refuses XDP while it receives on fewer queues than its peer sends on. neuwerkd has to lower 65 to 16."""
        appliance = self.prepare("refusal", "native", """
            ip -n $gate link delete outside; nw_in $gate ethtool -K inside rxvlan on
            ip -n $gate link add outside numtxqueues 65 numrxqueues 65 up type veth peer name eth0 numtxqueues 65 netns $internet
            nw_in $gate ethtool -L outside rx 65; nw_in $internet ethtool -L eth0 tx 65
            ip -n $internet address add 203.0.113.10/24 dev eth0; ip -n $internet link set eth0 up
            ip -n $gate address add 203.0.113.1/24 dev outside; ip -n $gate route add default via 203.0.113.10""")
        before = [self.settings(name) for name in appliance.interfaces]
        self.assertRaisesRegex(AssertionError, "asks for native mode, but has .*generic", appliance.start)
        appliance.falls_back = True
        appliance.apply(ALLOW_ALL)
        appliance.warm_up()
        self.assertIn("interface outside: changed channels from 65 65 0 to 16 65 0", appliance.log())
        self.assertRegex(appliance.ctl("status")["mode_reason"], "^outside failed in native mode: cannot attach XDP")
        self.assertEqual(appliance.modes(), {"inside": "generic", "outside": "generic"})
        self.assertEqual((self.settings("outside")["queues"], self.settings("inside")["rxvlan"]), (65, True))

        poller = appliance.poller_pid()
        appliance.stop()
        appliance.start()
        self.assertEqual(appliance.log().count("changed channels"), 1, "a restart does not try native mode again")
        self.assertEqual(appliance.poller_pid(), poller)
        self.uninstall()
        self.assertEqual([self.settings(name) for name in appliance.interfaces], before)

    def test_auto_mode_serves_veths_as_containers_come(self):
        appliance = self.prepare("container", "auto", """
            for host in $client $internet; do nw_in $host ethtool -K eth0 gro off tx on tso on txvlan on >/dev/null; done""")
        self.serve()
        self.assertRegex(appliance.ctl("status")["mode_reason"], "^inside is a veth")
        self.assertIn(" 3 received", appliance.client.run("ping", "-c", "3", "-i", "0.05", FAR).stdout)

    def test_native_mode_warns_of_a_shaper_that_is_added_later(self):
        appliance = self.prepare("shaper", "native")
        self.serve()
        self.assertIn("interface inside is a veth", appliance.log())
        self.shell("nw_in $gate tc qdisc add dev outside root tbf rate 4mbit burst 16k latency 200ms")
        eventually(lambda: "interface outside has a traffic shaper (qdisc tbf)" in appliance.log(), "a warning")
        self.assertNotIn("inside has a traffic shaper", appliance.log())

    def test_the_parent_of_a_macvlan_port_does_not_take_its_traffic(self):
        appliance = self.prepare("macvlan", "auto", """
            ip -n $gate address flush dev inside; ip -n $gate link set inside down; ip -n $gate link set inside name parent up
            ip -n $gate link add inside link parent up type macvlan mode bridge; ip -n $gate address add 10.0.0.1/24 dev inside""")
        self.serve()
        self.assertNotIn(self.shell("echo $nw_inside_mac").strip(), appliance.client.run("ip", "neighbour").stdout)
        self.uninstall()
        self.assertEqual(self.shell("nw_in $gate sysctl -n net.ipv4.conf.parent.arp_ignore"), "0\n")
        appliance.config["dataplane"]["ports"].append({"interface": "parent", "side": "outside"})
        done = appliance.gate.run(BINARIES / "neuwerkd", "--config", appliance.write_config(), "config", "check")
        self.assertIn("interface inside receives through the data port parent", done.stderr)

    def test_an_address_with_a_lifetime_counts_as_a_dhcp_lease(self):
        def lease():
            return [float(value) for value in re.findall(r"^dhcp_lease_\w+ (.*)", self.appliance.http("/metrics")[1], re.M)]
        self.prepare("lease", "native").start()
        self.assertEqual(lease(), [0, 0])
        self.shell("ip -n $gate address add 10.9.8.1/24 dev inside valid_lft 600 preferred_lft 600\n"
                   "ip -n $gate address add 10.9.9.1/24 dev outside valid_lft 900 preferred_lft 900")
        self.assertEqual(lease()[0], 1)
        self.assertAlmostEqual(lease()[1], time.time() + 600, delta=60)

    def test_the_settings_of_a_generic_port_and_the_routing_rules_hold_until_uninstall(self):
        def limit():
            return json.loads(self.shell("ip -n $gate -d -j link show inside"))[0]["gro_max_size"]
        self.prepare("big", "generic", "ip -n $gate link set inside gro_max_size 185000")
        self.serve()
        self.assertEqual(limit(), 65536)
        self.shell("ip -n $gate link set inside gro_max_size 100000")
        eventually(lambda: limit() == 65536, "a later change is reverted")
        self.assertEqual(self.shell("nw_in $gate sysctl -n net.ipv6.conf.inside.ndisc_notify"), "1\n")
        self.shell("ip -n $gate rule delete priority 1002")
        eventually(lambda: "blackhole" in self.shell("ip -n $gate rule"), "the rule against forwarding returns")
        self.uninstall()
        self.assertEqual(limit(), 185000)

    def test_jumbo_frames_pass_in_both_modes_also_as_first_packets(self):
        appliance = self.prepare("jumbo", "auto", """
            for end in "$client eth0" "$gate inside" "$internet eth0"; do ip -n ${end% *} link set ${end#* } mtu 9001; done
            ip -n $gate link set outside mtu 20000""")
        self.addCleanup(TcpServer(appliance.internet, PORT, echo).close)
        for mode, expected in (("native", "native"), ("auto", "generic")):
            with self.subTest(mode=mode):
                appliance.config["dataplane"]["ports"] = ports_in(mode)
                self.serve()
                self.assertEqual(set(appliance.modes().values()), {expected})
                self.assertEqual((self.settings("inside")["mtu"], self.settings("outside")["mtu"]), (9001, 9216))
                self.exchange_jumbo_frames()
                appliance.stop()
        self.assertIn("interface outside: neuwerkd lowers the MTU from 20000 to 9216", appliance.log())
        self.uninstall()
        self.assertEqual(self.settings("outside")["mtu"], 20000)

    def exchange_jumbo_frames(self):
        appliance = self.appliance
        with appliance.internet.socket(socket.SOCK_DGRAM, (FAR, PORT)) as server, appliance.client.socket(socket.SOCK_DGRAM) as client:
            for size in (8000, 8973, 3414, 3415, 30000):  # the first packet, a full one, around a page, and fragments
                data = os.urandom(size)
                client.sendto(data, (FAR, PORT))
                received, peer = server.recvfrom(65536)
                server.sendto(received, peer)
                self.assertEqual(client.recv(65536), data)
        before = appliance.count("handed_to_poller")
        with appliance.client.connect((FAR, PORT)) as connection, connection.makefile("rb") as stream:
            for _ in range(20):
                data = os.urandom(100_000)
                connection.sendall(data)
                self.assertEqual(stream.read(len(data)), data)
            self.assertGreater(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG), 8900)
        self.assertLess(appliance.count("handed_to_poller") - before, 10)

    def test_config_check_and_the_start_name_every_problem_of_every_port(self):
        appliance = self.prepare("problems", "native", """
            ip -n $gate link add br0 type bridge; ip -n $gate link add taken type veth
            nw_enable_transmit $gate:taken; tc -n $gate qdisc add dev inside ingress
            tc -n $gate filter add dev inside parent ffff: protocol ip prio 1 u32 match u32 0 0""")

        def run(ports, *words):
            appliance.config["dataplane"]["ports"] = [*ports_in("native"), *ports]
            return appliance.gate.run(BINARIES / "neuwerkd", "--config", appliance.write_config(), *words, timeout=60)
        bridge, loopback, taken, absent = ({"interface": name, "side": "inside"} for name in ("br0", "lo", "taken", "eth9"))
        for words in (["config", "check"], []):
            done = run([bridge, taken, loopback], *words)
            self.assertEqual(done.returncode, 78 if words else 1)
            self.assertIn("interface inside: generic mode needs priority 1", done.stderr)
            self.assertIn("interface taken: another XDP program is attached", done.stderr)
            self.assertIn("interface lo: a data port must be an Ethernet, WireGuard, tun or PPP interface", done.stderr)
            self.assertEqual((appliance.modes(), appliance.pins()), ({"taken": "native"}, []))
        self.shell("tc -n $gate qdisc delete dev inside ingress")
        done = run([bridge, absent], "config", "check")
        self.assertEqual(done.returncode, 0)
        self.assertIn("warning: interface eth9 does not exist on this host", done.stdout)
        self.assertIn("the data ports will use generic mode: br0 receives through other interfaces", done.stdout)

    def test_a_former_data_port_loses_our_filter_and_keeps_the_others(self):
        appliance = self.prepare("removed", "generic", """
            ip -n $gate link add spare up type veth; tc -n $gate qdisc add dev spare clsact; tc -n $gate qdisc add dev inside ingress
            tc -n $gate filter add dev spare ingress protocol ip prio 2 u32 match u32 0 0""")
        appliance.config["dataplane"]["ports"].append({"interface": "spare", "side": "inside"})
        appliance.launch()
        eventually(lambda: "spare" in appliance.modes(), "the program on the third port")
        eventually(lambda: appliance.http("/health")[0] == 200, "the daemon has started")
        appliance.stop()
        appliance.config["dataplane"]["ports"].pop()
        self.serve()
        self.assertEqual(list(appliance.modes()), ["inside", "outside"])
        self.assertIn("pref 2 u32", self.shell("tc -n $gate filter show dev spare ingress"))


if __name__ == "__main__":
    main()
