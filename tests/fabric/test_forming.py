"""Tests that daemons form a fabric with both configuration dialects and every transport, and that they report faults."""
import secrets
import shutil
import subprocess

from lab.appliance import BINARIES, Process, eventually, main
from lab.fabric_daemons import (
    CACHE,
    KEY,
    Daemon,
    LanTest,
    await_value,
    await_warning,
    await_whole,
    capture,
    datagrams_to,
    fabric,
    plane_of,
    put,
    seeded,
    states_of,
    view_of,
)
from lab.fabric_members import PORT, Member, address_of

KNOT = """[server]
zone = '{zone}'

[server.cluster]
{address}
key = 'NDJuIFxrRbWLp6tKhVzyqNs5H5fCK1Cl'
peers = {peers}
{more}

[[caches]]
name = 'data'
type = 'cluster'
cluster.name = 'default'

[paths]
state = '{folder}/state'
run = '{folder}/run'
bpffs = '{folder}/bpffs'
"""


class Forming(LanTest):
    def name_server(self, *records: str) -> Process:
        """Runs on the first host, and resolves knotN.internal for every host."""
        hosts = [f"--host-record=knot{index + 1}.internal,{address_of(index)}" for index in range(len(self.lan.hosts))]
        server = Process(self.lan.hosts[0], ["dnsmasq", "-d", "-C", "/dev/null", "--no-resolv", "--no-hosts", "--local=/internal/", *hosts, *records],
                         self.lan.folder / "dnsmasq")
        self.addCleanup(server.kill)
        return server

    def start_knots(self, address: str, peer: str, *options: str) -> list[Daemon]:
        nodes = self.prepare(*[{}] * len(options))
        self.name_server()
        resolver = self.lan.folder / "resolv.conf"
        resolver.write_text(f"nameserver {address_of(0)}\n")
        for number, node in enumerate(nodes, 1):
            (node.directory / "config.toml").write_text(KNOT.format(
                zone=["au", "gb"][number % 2], address=address.format(number), more=options[number - 1], folder=node.directory,
                peers=[peer.format(each) for each in (1, 2, 3)]))
            node.up("unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', resolver)
        await_whole(nodes, "default")
        return nodes

    def assert_large_values_spread(self, nodes: list[Daemon]) -> None:
        for index, node in enumerate(nodes):
            put(node, f"large-{index}", value := secrets.token_hex(4000))
            await_value(nodes, f"large-{index}", value)

    def test_two_fabrics_of_one_node_share_nothing(self) -> None:
        by_dns = {"method": "srvdns", "srvDNS": {"dnsAddress": f"{address_of(0)}:53", "pollInterval": "1s", "names": ["_g._tcp.internal"]}}
        nodes = self.prepare(*[{"clusters": [seeded(), fabric([], "global", 9460, secrets.token_hex(32), discovery=by_dns)]}] * 3)
        server = self.name_server(f"--srv-host=_g._tcp.internal,knot{1}.internal,9460")
        nodes[2].config["clusters"] = [seeded(), {**nodes[2].config["clusters"][1], "discovery": {
            **by_dns, "srvDNS": {**by_dns["srvDNS"], "names": ["_late._tcp.internal"]}}}]
        await_whole([node.up() for node in nodes])
        await_whole(nodes[:2], "global")
        self.assertEqual(states_of(nodes[0]), ["alive"] * 3)  # its own address is among the seeds
        server.kill()
        server = self.name_server(*(f"--srv-host=_{name}._tcp.internal,knot1.internal,9460" for name in ("g", "late")))
        await_whole(nodes, "global", patience_s=1 + 5)
        with capture(self.lan.switch, "p1") as frames:
            server.kill()
            await_warning(nodes[1], "_g._tcp.internal")
        self.assertEqual(states_of(nodes[1], "global"), ["alive"] * 3)
        datagrams = datagrams_to(frames, address_of(1))
        with self.lan.hosts[0].socket(2) as sender:
            for datagram in datagrams:
                sender.sendto(datagram, (address_of(1), 9460))
        self.assertTrue(datagrams)
        eventually(lambda: view_of(nodes[1], "global")["refused"]["foreign"] == len(datagrams), "all are foreign there")

    def test_the_flag_closes_the_ports(self) -> None:
        node, = self.start({"clusters": [seeded()], "features": {"experimental.clusters": False}, **CACHE})
        self.assertNotIn(f":{PORT}", node.gate.run("ss", "-Hlntu").stdout)
        self.assertIn("fabric f is off", node.log())
        put(node, "here", "only")
        await_value([node], "here", "only")
        self.assertEqual(node.api("GET", "/api/v1/cluster/info")[0], 503)

    def test_a_knot_file_for_tcp_and_udp(self) -> None:
        nodes = self.start_knots("advertise_addr = 'knot{}.internal:3100'\nbind_addr = '0.0.0.0:3100'", "knot{}.internal:3100",
                                 "compression = true", "compression = false", "tcp_only = true")
        self.assert_large_values_spread(nodes)
        self.assertEqual(sorted(each["zone"] for each in view_of(nodes[0], "default")["members"]), ["au", "gb", "gb"])
        self.assertEqual([view_of(node, "default")["compression"] for node in nodes], [True, False, True])
        self.assertEqual(nodes[2].gate.run("ss", "-Hlnu").stdout, "")
        self.assertRegex(nodes[0].ctl_run("cluster", "info").stdout, r"default .* alive +au .*10.94.0.2:3100")

    def test_a_knot_file_for_https(self) -> None:
        nodes = self.start_knots("advertise_addr = 'wss://knot{}.internal/'", "wss://knot{}.internal", "", "", "", "")
        self.assert_large_values_spread(nodes)
        self.assertEqual([line.split()[4] for line in nodes[3].gate.run("ss", "-Hlntu").stdout.splitlines() if "127.0.0.1" not in line], ["0.0.0.0:443"])
        self.assertEqual(nodes[3].stop(), 0)
        await_whole(nodes[:3], "default", patience_s=5)

    def test_without_udp_tcp_carries_and_without_that_websocket(self) -> None:
        nodes = self.prepare({"clusters": [seeded()], **CACHE}, {"clusters": [seeded()], **CACHE})
        for node in nodes:
            node.config["clusters"][0]["addresses"]["websocket"] = f"wss://{node.address}:8443"
        await_whole([node.up() for node in nodes])
        self.assert_large_values_spread(nodes)
        self.assertIn(f":{PORT + 1} ", nodes[0].gate.run("ss", "-Htn", "state", "established").stdout)
        for closed in (["meta l4proto udp"], ["meta l4proto udp", "tcp dport { 9450, 9451 }", "tcp sport { 9450, 9451 }"]):
            for index in (0, 1):
                self.lan.drop(index, *closed)
            for _ in range(2):
                self.assert_large_values_spread(nodes)
        eventually(lambda: all(states_of(node) == ["alive"] * 2 for node in nodes), "both are alive")
        self.assertNotIn(" down", nodes[0].log() + nodes[1].log())

    def test_a_wrong_key_another_release_and_a_clone_are_named(self) -> None:
        first, second, wrong, clone = self.prepare(*({"clusters": [seeded(name="test", psk=key, required=True)]}
                                                     for key in (Member.KEY, Member.KEY, KEY, Member.KEY)), spare=1)
        await_whole([first.up(), second.up()], "test")
        await_warning(wrong.up(), "no peer answers")
        Member(self.lan, 4)  # has no release version
        await_warning(first, "does not go with")
        self.assertIn("does not go with", first.ctl_run("cluster", "info").stdout)
        shutil.copytree(second.directory / "state" / "fabric", clone.directory / "state" / "fabric")
        await_warning(clone.up(), "another process has this node's key")
        await_whole([first, second], "test")
        eventually(lambda: [node.check("fabric:test")[0] for node in (first, wrong, clone)] == [True, False, False], "ready")

    def test_keys_come_from_files_the_environment_and_the_store(self) -> None:
        keys = [subprocess.run([BINARIES / "neuwerkctl", "genkey"], capture_output=True, text=True, check=True).stdout for _ in range(2)]
        self.assertNotEqual(*keys)
        nodes = self.prepare(*[{"clusters": [seeded(psk="<secrets.site-psk>")]}] * 3, {"clusters": [seeded(psk=keys[0].strip())]})
        (nodes[0].directory / "site-psk").write_bytes(keys[0].replace("\n", "\r\n").encode("utf-16"))
        nodes[0].up()
        nodes[1].up("env", f"NEUWERK_SECRET_SITE_PSK={keys[0]}")
        await_warning(nodes[2].up(), "secret site-psk is not in")
        nodes[2].ctl("secret", "set", "site-psk", "-", input=keys[0][2:])
        await_warning(nodes[2], "62 hexadecimal digits")
        nodes[2].ctl("secret", "set", "site-psk", "-", input=keys[0])
        await_whole([*nodes[:3], nodes[3].up()])
        self.assertEqual([each["name"] for each in nodes[2].ctl("secret", "list")], ["site-psk"])
        for node in nodes[2:]:
            node.ctl_run("sysdump", "--output", archive := node.directory / "dump.tar.gz")
            dumped = subprocess.run(["tar", "-xzOf", archive], capture_output=True, check=True).stdout
            self.assertNotIn(keys[0].strip().encode(), dumped + str(plane_of(node)).encode() + node.log().encode())

    def test_members_meet_by_ipv6(self) -> None:
        seeds = {"method": "static", "static": {"nodes": [{"endpoints": {"membership": "/ip6/fd00::1/tcp/9450"}}]}}
        addresses = {"membership": "/ip6/::/tcp/9450", "data": "/ip6/::/tcp/9451"}
        nodes = self.prepare(*[{"clusters": [fabric([], addresses=addresses, discovery=seeds)], **CACHE}] * 2)
        for number, node in enumerate(nodes, 1):
            node.gate.run("sh", "-ec", f"sysctl -w net.ipv6.conf.eth0.disable_ipv6=0; ip address add fd00::{number}/64 dev eth0 nodad", check=True)
        await_whole([node.up() for node in nodes])
        self.assert_large_values_spread(nodes)
        self.assertEqual([each["endpoint"] for each in view_of(nodes[0])["members"]], ["[fd00::1]:9450", "[fd00::2]:9450"])

    def test_a_new_lease_moves_the_member(self) -> None:
        nodes = self.start(*[{"clusters": [fabric([address_of(0)])], "http": {"bind": "127.0.0.1:8443"}}] * 2)
        await_whole(nodes)
        nodes[1].gate.run("sh", "-ec", "ip address flush dev eth0; ip address add 10.94.0.200/24 dev eth0", check=True)
        eventually(lambda: [(each["endpoint"], each["state"]) for each in view_of(nodes[0])["members"][1:]] == [(f"10.94.0.200:{PORT}", "alive")], "it has moved", 60)


if __name__ == "__main__":
    main()
