"""Generic mode forwards merged packets and undone checksums, sees VLAN tags, and replaces native mode in place."""
import os
import re
import socket
import struct
import subprocess
from pathlib import Path

from lab.appliance import ALLOW_ALL, SCRATCH, Appliance, LiveTest, eventually, main, policy_of, rule, shell
from lab.hosts import APPLIANCE, CLIENT, FAR, Host, TcpServer, UdpServer, answer_lines, ask, ask_udp, echo

PORT = 7600
UDP_SEGMENT, SO_NO_CHECK = 103, 11
SERVER6 = "2001:db8:2::10"
INSIDE_MAC, CLIENT_MAC = bytes.fromhex("020000000101"), bytes.fromhex("020000000102")


class WithoutMembarrier(Host):
    """A host that was booted with `nohz_full=`."""

    def __init__(self, namespace):
        super().__init__(namespace)
        self._library = SCRATCH / "refuse_membarrier.so"
        source = Path(__file__).with_name("refuse_membarrier.c")
        subprocess.run(["gcc", "-O1", "-shared", "-fPIC", "-o", self._library, source], check=True)

    def command(self, *words):
        return super().command("env", f"LD_PRELOAD={self._library}", *words)


def checksum_errors(appliance):
    """Counts the TCP and UDP checksum errors of both hosts."""
    names = ("TcpInCsumErrors", "UdpInCsumErrors", "Udp6InCsumErrors")
    return sum(int(line.split()[1]) for host in (appliance.client, appliance.internet)
               for line in host.run("nstat", "-asz", *names, check=True).stdout.split("\n") if "CsumErrors" in line)


def echoed(connection, data):
    connection.sendall(data)
    with connection.makefile("rb") as stream:
        return stream.read(len(data))


class Modes(LiveTest):
    @classmethod
    def make(cls):
        return Appliance("modes")

    def restart(self, outside_mode):
        self.appliance.stop()
        ports = [{"interface": "inside", "side": "inside"},
                 {"interface": "outside", "side": "outside", "mode": outside_mode}]
        self.appliance.config["dataplane"]["ports"] = ports
        self.appliance.start()

    def exchange(self):
        """TCP in both directions, new and old connections, and UDP."""
        errors = checksum_errors(self.appliance)
        with self.appliance.client.connect((FAR, PORT), timeout_s=5) as connection:
            data = os.urandom(300_000)
            self.assertEqual(echoed(connection, data), data)
        with self.appliance.client.socket(socket.SOCK_DGRAM) as client:
            for size in (1, 2, 999, 1000):
                ask_udp(client, (FAR, PORT + 1), "x" * size)
        ask(self.kept, "still here")
        self.assertEqual(checksum_errors(self.appliance), errors)

    def test_modes_and_checksums(self):
        for server in (TcpServer(self.appliance.internet, PORT, echo), UdpServer(self.appliance.internet, PORT + 1),
                       TcpServer(self.appliance.internet, PORT + 2, answer_lines)):
            self.addCleanup(server.close)
        self.kept = self.appliance.client.connect((FAR, PORT + 2))
        self.addCleanup(self.kept.close)
        self.assertEqual(self.appliance.modes(), {"inside": "native", "outside": "native"})
        self.exchange()

        self.restart("generic")  # one port: a redirect between the modes would send nothing
        self.assertEqual(self.appliance.modes(), {"inside": "generic", "outside": "generic"})
        self.exchange()
        for host in (self.appliance.client, self.appliance.internet):  # as in containers, checksums are left to offload
            host.run("ethtool", "-K", "eth0", "tx", "on", "tso", "off", "gso", "off", check=True)
        self.exchange()

        self.appliance.gate = WithoutMembarrier(self.appliance.gate.namespace)
        self.restart("native")
        self.assertEqual(self.appliance.modes(), {"inside": "native", "outside": "native"})
        generation = self.appliance.apply(ALLOW_ALL)
        self.assertEqual(self.appliance.explain(FAR, port=80)["generation"], generation)
        self.exchange()


class MergingPorts(LiveTest):
    """The hosts send merged packets with undone checksums, as a hypervisor does. The inside port is a bridge.

    The appliance's cards have no transmit offload. Its kernel so completes each checksum, and the hosts verify it.
    """

    @classmethod
    def make(cls):
        return Appliance("merging", start=False, ipv6=True, ports=[
            {"interface": "br.0", "side": "inside", "mode": "auto"}, {"interface": "outside", "side": "outside", "mode": "auto"}])

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        appliance = cls.appliance
        client, gate, internet = (host.namespace for host in (appliance.client, appliance.gate, appliance.internet))
        shell(f"""ip -n {gate} address flush dev inside; ip -n {gate} link set inside address 02:00:00:00:01:03
                  ip -n {gate} link add br.0 address $nw_inside_mac up type bridge; ip -n {gate} link set inside master br.0
                  ip -n {gate} address add 10.0.0.1/24 dev br.0
                  for host in {client} {gate} {internet}; do nw_in $host sysctl -qw net.ipv6.conf.all.disable_ipv6=0; done
                  ip -n {gate} address add 2001:db8:1::1/64 dev br.0 nodad; ip -n {gate} address add 2001:db8:2::1/64 dev outside nodad
                  ip -n {client} address add 2001:db8:1::2/64 dev eth0 nodad; ip -n {client} route add default via 2001:db8:1::1
                  ip -n {internet} address add {SERVER6}/64 dev eth0 nodad; ip -n {internet} route add default via 2001:db8:2::1
                  ip -n {gate} route add default via {SERVER6}
                  for host in {client} {internet}; do nw_in $host ethtool -K eth0 tx on tso on rx off gro off >/dev/null; done""")
        appliance.start()
        policy = policy_of(rule("mail", "deny", dst_ports=[25]), rule("rest", "allow"))
        policy["source_groups"][0]["sources"]["cidrs"].append("2001:db8:1::/64")
        appliance.apply(policy)
        appliance.warm_up()
        eventually(lambda: appliance.client.run("ping", "-c", "1", "-W", "1", SERVER6).returncode == 0, "a ping over IPv6")

    def tearDown(self):
        self.assertEqual(checksum_errors(self.appliance), 0)
        super().tearDown()

    def sockets(self, kind, server):
        """A client's socket, and a server's socket that is bound."""
        made = []
        for host in (self.appliance.client, self.appliance.internet):
            with host.entered():
                made.append(self.enterContext(socket.socket(socket.AF_INET6 if ":" in server[0] else socket.AF_INET, kind)))
            made[-1].settimeout(15)
        made[1].bind(server)
        return made

    def test_auto_mode_says_which_mode_it_chose_and_why(self):
        self.assertEqual(self.appliance.modes(), {"br.0": "generic", "outside": "generic"})
        self.assertIn("\nmode    generic: br.0 receives through other interfaces\n", self.appliance.ctl_run("status").stdout)
        self.assertIn("the data ports use generic mode: br.0 receives through other interfaces", self.appliance.log())

    def test_merged_tcp_packets_stay_merged_in_the_fast_path(self):
        data = os.urandom(2_000_000)
        for address in (FAR, SERVER6):
            client, listener = self.sockets(socket.SOCK_STREAM, (address, PORT))
            listener.listen()
            client.connect((address, PORT))
            server = self.enterContext(listener.accept()[0])
            before = self.appliance.counters()
            for sender, receiver in ((client, server), (server, client)):
                with receiver.makefile("rb") as stream:
                    for at in range(0, len(data), 50_000):
                        sender.sendall(data[at:at + 50_000])
                        self.assertEqual(stream.read(50_000), data[at:at + 50_000])
            moved = {key: count - before[key] for key, count in self.appliance.counters().items() if count != before[key]}
            self.assertEqual([key for key in moved if key[1] in ("handed_to_poller", "dropped_too_big")], [], address)

    def test_a_merged_first_packet_is_split_by_the_poller_and_later_ones_by_the_kernel(self):
        datagrams = [os.urandom(1200) for _ in range(40)] + [b"last"]
        for address in (FAR, SERVER6):
            client, server = self.sockets(socket.SOCK_DGRAM, (address, PORT + 1))
            client.setsockopt(socket.IPPROTO_UDP, UDP_SEGMENT, 1200)
            before = self.appliance.count("forwarded_by_poller", "poller")
            for _ in range(2):
                client.sendto(b"".join(datagrams), (address, PORT + 1))
                self.assertEqual([server.recv(65536) for _ in datagrams], datagrams)
            eventually(lambda before=before: self.appliance.count("forwarded_by_poller", "poller") - before == len(datagrams),
                       "the poller has counted each segment of the first packet")

    def test_a_datagram_without_a_checksum_gets_none(self):
        client, server = self.sockets(socket.SOCK_DGRAM, (FAR, PORT + 3))
        client.setsockopt(socket.SOL_SOCKET, SO_NO_CHECK, 1)
        for payload in (b"first packet", b"established"):
            client.sendto(payload, (FAR, PORT + 3))
            self.assertEqual(server.recv(100), payload)

    def test_a_merged_packet_is_denied_like_any_other(self):
        client, server = self.sockets(socket.SOCK_DGRAM, (FAR, 25))
        client.setsockopt(socket.IPPROTO_UDP, UDP_SEGMENT, 1000)
        before = self.appliance.count("denied_by_rule")
        client.sendto(bytes(9000), (FAR, 25))
        eventually(lambda: self.appliance.count("denied_by_rule") > before, "the denial")
        server.setblocking(False)
        self.assertRaises(BlockingIOError, server.recv, 100)

    def test_a_vlan_tag_that_the_kernel_has_removed_still_counts(self):
        _, server = self.sockets(socket.SOCK_DGRAM, (FAR, PORT + 2))
        with self.appliance.client.entered():
            raw = self.enterContext(socket.socket(socket.AF_PACKET, socket.SOCK_RAW))

        def send(tags, payload):
            words = [0x4500, 28 + len(payload), 0, 0x4000, 0x4011, 0,
                     *struct.unpack("!4H", socket.inet_aton(CLIENT) + socket.inet_aton(FAR))]
            words[5] = 0xffff - sum(words) % 0xffff
            packet = struct.pack("!14H", *words, 5000, PORT + 2, 8 + len(payload), 0) + payload
            raw.sendto(INSIDE_MAC + CLIENT_MAC + bytes.fromhex(tags + "0800") + packet, ("eth0", 0))
        tagged = ["81000007", "88a80007", "8100000081000007", "88a8000781000000"]
        before = self.appliance.count("dropped_vlan")
        for payload in (b"first packet", b"established"):
            for tags in tagged:
                send(tags, b"tagged")
            send("8100a000", payload)  # only a priority
            self.assertEqual(server.recvfrom(100), (payload, (APPLIANCE, 5000)))
        self.assertEqual(self.appliance.count("dropped_vlan") - before, 2 * len(tagged))

    def test_a_deleted_filter_is_attached_again(self):
        self.appliance.gate.run("tc", "qdisc", "delete", "dev", "outside", "clsact", check=True)
        eventually(lambda: "outside" in self.appliance.modes(), "the filter")
        self.appliance.warm_up()
        self.assertIn("interface outside: the program had been removed and is attached again", self.appliance.log())

    def test_a_filter_that_another_program_puts_in_front_is_overtaken(self):
        tc = ("tc", "filter")
        self.appliance.gate.run(*tc, "add", "dev", "outside", "ingress", "prio", "1", "handle", "1", "bpf", "bytecode", "1,6 0 0 4294967295,", check=True)
        self.addCleanup(self.appliance.gate.run, *tc, "delete", "dev", "outside", "ingress", "prio", "1", "handle", "1", "bpf")
        eventually(lambda: re.findall(r"handle (\w+)", self.appliance.gate.run(*tc, "show", "dev", "outside", "ingress").stdout) == ["0x6e77", "0x1"],
                   "our filter runs first")
        self.appliance.warm_up()


if __name__ == "__main__":
    main()
