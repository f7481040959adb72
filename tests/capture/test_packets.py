"""Captures show the right packets, verdicts and rules in native and in generic mode."""
import os
import signal
import socket
import subprocess
import time
import unittest
from collections import Counter

from captures import TIMEOUT_S, Capture, program_ids
from lab import ipv6
from lab.appliance import PORTS, Appliance, LiveTest, eventually, main, measured, rule
from lab.hosts import APPLIANCE, CLIENT, FAR, TcpServer, UdpServer, answer_lines, ask, ask_udp
from lab.suspension import suspend
from lab.traffic import Background

WEB, ECHO, SINK, MAIL, OTHER = 7001, 7002, 7003, 7025, 7099
POLICY = ipv6.dual(rule("web", "allow", dst_ports=[WEB]), rule("udp", "allow", dst_ports=[ECHO, SINK]), rule("mail", "deny", dst_ports=[MAIL]),
                        rule("ping", "allow", proto="icmp", icmp_types=[8]), rule("ping6", "allow", proto="icmpv6", icmp_types=[128]))
MACS = bytes.fromhex("020000000101 020000000102")
soak = unittest.skipUnless(os.environ.get("NW_SOAK"), "the shard soak-capture runs it")


class CaptureTest(LiveTest):
    mode, form = "native", "two-arm"

    @classmethod
    def make(cls):
        return Appliance("capture", cls.form, POLICY, ipv6=True, ports=[port | {"mode": cls.mode} for port in PORTS[cls.form]])

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        internet = cls.appliance.internet
        for server in (TcpServer(internet, WEB, answer_lines), UdpServer(internet, ECHO), internet.socket(socket.SOCK_DGRAM, (FAR, SINK))):
            cls.addClassCleanup(server.close)

    def setUp(self):
        self.udp = self.enterContext(self.appliance.client.socket(socket.SOCK_DGRAM))

    def echo(self, words="hello"):
        """The answer also shows that the packets before it have passed."""
        return ask_udp(self.udp, (FAR, ECHO), words, tries=1)


class Generic(CaptureTest):
    mode = "generic"

    def totals(self):
        totals = Counter()
        for each in self.appliance.ctl("counters")["counters"]:
            totals.update({(each["verdict"], unit): each[unit] for unit in ("packets", "bytes")})
        return totals

    def send_traffic(self):
        with self.appliance.client.socket(socket.SOCK_DGRAM) as fresh:
            ask_udp(fresh, (FAR, ECHO), "new")
            fresh.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, 1)
            fresh.sendto(b"expires", (FAR, ECHO))
        with self.appliance.client.socket(socket.SOCK_RAW, family=socket.AF_PACKET) as raw:
            raw.sendto(MACS + bytes.fromhex("8100 0007 88b5") + bytes(range(256)) * 2, ("eth0", 0))
        for size in range(1, 1400, 50):
            self.udp.sendto(bytes(size), (FAR, MAIL))
            self.udp.sendto(bytes(size), (FAR, OTHER))
            self.echo("x" * size)
        self.assertTrue(ipv6.pings(self.appliance.client, ipv6.FAR, "-W", 20))

    def test_the_totals_of_tshark_equal_the_counters_and_each_packet_has_its_rule(self):
        ipv6.add_ipv6(self.appliance)
        eventually(lambda: ipv6.pings(self.appliance.client, ipv6.FAR), "IPv6 works")
        external = self.echo()  # This flow is older than the capture.
        programs, before, begin = program_ids(self.appliance), self.totals(), time.time()
        with Capture(self.appliance) as capture:
            self.send_traffic()
        counted, seen = self.totals() - before, Counter()
        self.assertEqual(program_ids(self.appliance), programs)
        packets = capture.packets("frame.len", "frame.time_epoch", "frame.interface_name", "ip.addr", "vlan.id", "data.data")
        self.assertEqual((len(packets), 0), (capture.totals["packets"], capture.totals["lost"]))
        self.assertEqual(len(capture.lines("-q")), len(packets))  # libpcap is stricter about the snap length.
        rules = {"forwarded_in_xdp": {"clients/udp", "clients/ping6"}, "forwarded_by_poller": {"clients/udp", "clients/ping6"},
                 "denied_by_rule": {"clients/mail"}, "denied_by_default": {"default"}, "dropped_ttl": {"clients/udp"}, "dropped_vlan": {None}}
        for packet in packets:
            seen.update({(packet["verdict"], "packets"): 1, (packet["verdict"], "bytes"): int(packet["frame.len"])})
            self.assertTrue(begin < float(packet["frame.time_epoch"]) < time.time())
            if packet.get("rule") == "clients/udp":
                self.assertEqual((set(packet["ip.addr"].split(",")), packet["frame.interface_name"]), ({CLIENT, FAR}, "inside"))
        counted["dropped_vlan", "bytes"] += 4 * (self.mode == "generic")  # tc counts a frame without its tag.
        for verdict, names in rules.items():
            self.assertEqual({packet.get("rule") for packet in packets if packet["verdict"] == verdict}, names, verdict)
            for unit in ("packets", "bytes"):
                self.assertEqual(seen[verdict, unit], counted[verdict, unit], (verdict, unit))
        self.assertEqual((seen["generated", "packets"], seen["handed_to_poller", "packets"]), (1, 0))
        self.assertIn("{}:{}".format(*external), [packet.get("nat") for packet in packets])
        self.assertEqual([(each["vlan.id"], each["data.data"]) for each in packets if each["vlan.id"]], [("7", bytes(range(256)).hex() * 2)])

    def test_a_start_and_a_stop_drop_no_packet_and_a_negated_filter_holds_despite_nat(self):
        answers, talker = [], Background()

        def talk():
            while not talker.is_over(0.001):
                answers.append(self.echo())
            answers.append("complete")
        talker.run(talk)
        self.addCleanup(talker.end)
        with Capture(self.appliance, "udp", "and", "not", "host", CLIENT) as capture:
            count = len(answers)
            eventually(lambda: len(answers) > count + 20, "packets pass")
        talker.end()
        self.assertEqual((answers[-1], capture.totals["packets"]), ("complete", 0))


class Native(Generic):
    mode = "native"

    def test_an_outside_port_shows_both_directions_of_a_client_with_valid_checksums(self):
        with Capture(self.appliance, "-i", "outside", "--address", CLIENT, "--proto", "udp", "--rule", "clients/udp") as capture:
            self.udp.sendto(b"denied", (FAR, MAIL))
            self.echo("x" * 1000)
            port = self.echo()[1]
        flows = [line.partition("]")[0].strip() for line in capture.lines("-qvv") if " > " in line]
        self.assertEqual(flows, [f"{APPLIANCE}.{port} > {FAR}.{ECHO}: [udp sum ok", f"{FAR}.{ECHO} > {APPLIANCE}.{port}: [udp sum ok"] * 2)

    def test_a_narrow_filter_loses_nothing_beside_a_flood_and_a_wide_one_counts_its_losses(self):
        def flood_unread(*words):
            with Capture(self.appliance, *words) as capture:
                before, payload = self.appliance.count("denied_by_rule"), bytes(300)
                suspend(self.appliance.daemon.pid)
                try:
                    for _ in range(15_000):
                        self.udp.sendto(payload, (FAR, MAIL))
                    self.echo()
                finally:
                    os.kill(self.appliance.daemon.pid, signal.SIGCONT)
            return capture, self.appliance.count("denied_by_rule") - before
        narrow, _ = flood_unread(f"host {CLIENT} and port {ECHO}")
        self.assertEqual((narrow.totals["packets"], narrow.totals["lost"]), (2, 0))
        wide, denied = flood_unread("--verdict", "denied")
        self.assertGreater(wide.totals["lost"], 0)
        self.assertEqual(len(wide.lines("-q")) + wide.totals["lost"], denied)
        self.assertIn(b"\x05\0\x08\0" + wide.totals["lost"].to_bytes(8, "little"), wide.path.read_bytes()[-400:])  # isb_ifdrop

    def test_a_pipe_gets_packets_at_once_and_its_end_stops_the_capture(self):
        programs = program_ids(self.appliance)
        with subprocess.Popen(self.appliance.ctl_words("capture", "-s", 50, "udp"), stdout=subprocess.PIPE) as writer, \
             subprocess.Popen(["tcpdump", "-qnr-", "-c1"], stdin=writer.stdout, stdout=subprocess.PIPE, text=True) as reader:
            writer.stdout.close()
            eventually(lambda: self.echo() and writer.poll() is not None, "it ends", TIMEOUT_S)
            self.assertIn(FAR, reader.stdout.read())
        self.assertEqual((writer.returncode, program_ids(self.appliance)), (0, programs))

    def test_bad_requests_change_nothing_and_only_admins_may_capture(self):
        path = self.appliance.directory / "kept"
        path.write_text("kept")
        for words, error in ((["tcp and"], "syntax error"), (["--rule", "clients/none"], "no such group"), (["--size", "1x"], "not a size"),
                             (["--node", "other"], "no reachable member"), (["-w", path / "below"], "Not a directory")):
            done = self.appliance.ctl_run("capture", "-w", path, *words, timeout=TIMEOUT_S)
            self.assertIn(error, done.stderr)
            self.assertEqual((bool(done.returncode), path.read_text()), (True, "kept"))
        token = self.appliance.ctl_run("auth", "token", "mint", "--sub", "reader").stdout.strip()
        for method, route in (("POST", ""), ("GET", "/1"), ("DELETE", "/1")):
            answer = self.appliance.gate.run("curl", "-ski", "-X", method, "--oauth2-bearer", token, f"https://127.0.0.1:8443/api/v1/captures{route}")
            self.assertIn("HTTP/1.1 403", answer.stdout)

    def test_a_killed_client_leaves_a_valid_file_and_its_capture_ends(self):
        programs = program_ids(self.appliance)
        capture = Capture(self.appliance, "--port", ECHO)
        self.assertIn("one capture at a time", self.appliance.ctl_run("capture", timeout=TIMEOUT_S).stderr)
        self.echo()
        eventually(lambda: capture.path.read_bytes().count(b"verdict=") == 2, "both packets are written")
        capture.process.kill()
        capture.wait()
        self.assertEqual((len(capture.lines("-q")), capture.path.stat().st_mode & 0o777), (2, 0o600))
        self.assertNotEqual(program_ids(self.appliance), programs)
        eventually(lambda: program_ids(self.appliance) == programs, "the usual programs are back", TIMEOUT_S)


@soak
class Jumbo(CaptureTest):
    @classmethod
    def make(cls):
        return Appliance("jumbo", policy=POLICY, ipv6=True)

    def test_a_frame_of_several_buffers_is_complete(self):
        self.appliance.stop()
        self.appliance.uninstall()
        for host, port in ((self.appliance.gate, "inside"), (self.appliance.gate, "outside"), (self.appliance.client, "eth0"), (self.appliance.internet, "eth0")):
            ipv6.ip(host, f"link set {port} mtu 9000")
        self.appliance.start()
        with Capture(self.appliance, "-i", "any", "--port", ECHO) as capture:
            self.echo("0123456789" * 850)
        measured(self.appliance.modes())
        self.assertEqual("".join(capture.lines("-qvv")).count("udp sum ok"), 4)


@soak
class OneArm(CaptureTest):
    form = "one-arm"

    def test_a_connection_is_one_complete_stream_across_a_new_policy_and_a_new_poller(self):
        with Capture(self.appliance, "host", CLIENT, "and", "tcp") as capture:
            poller = eventually(self.appliance.poller_pid, "a poller")
            os.kill(poller, signal.SIGKILL)
            eventually(lambda: self.appliance.poller_pid() not in (0, poller), "a new poller", TIMEOUT_S)
            empty_bytes = capture.path.stat().st_size
            with self.appliance.client.connect((FAR, WEB)) as connection:
                ask(connection, "x" * 20_000)
                eventually(lambda: capture.path.stat().st_size > empty_bytes, "neuwerkd has read the first packet", TIMEOUT_S)
                self.addCleanup(self.appliance.apply, POLICY)
                self.appliance.apply(ipv6.dual(rule("renamed", "allow", dst_ports=[WEB])))
                ask(connection, "again")
        packets = capture.packets("tcp.stream", "tcp.analysis.lost_segment", "ip.dst")
        self.assertEqual({(each["tcp.stream"], each["tcp.analysis.lost_segment"], each["ip.dst"]) for each in packets}, {("0", "", FAR), ("0", "", CLIENT)})
        self.assertEqual((packets[0]["verdict"], packets[0]["rule"], packets[-1]["rule"]), ("forwarded_by_poller", "clients/web", "clients/renamed"))

    def test_each_limit_ends_a_capture_under_a_flood(self):
        def flood():
            for _ in range(5000):
                self.udp.sendto(bytes(1000), (FAR, SINK))
        for limit, value in (("count", 7), ("size", "1M"), ("duration", "2s")):
            capture = Capture(self.appliance, "--size", "1G", f"--{limit}", value, "-s", 96)
            while capture.process.poll() is None:
                flood()
            self.assertEqual((capture.wait(), capture.totals["reason"], capture.totals["bytes"]), (0, limit, capture.path.stat().st_size))
            self.assertEqual(len(capture.lines("-q")), capture.totals["packets"])
            measured(capture.totals)

    def test_a_full_disk_stops_the_capture(self):
        programs = program_ids(self.appliance)
        self.assertIn("No space left", self.appliance.ctl_run("capture", "-w", "/dev/full", timeout=TIMEOUT_S).stderr)
        self.assertEqual(program_ids(self.appliance), programs)

    def test_the_end_of_neuwerkd_ends_the_capture_and_no_flow(self):
        def is_capturing():
            return b"nw_capture" in subprocess.check_output(["bpftool", "prog", "dump", "xlated", "id", str(program_ids(self.appliance)[0])])
        for end in ("stop", "kill"):
            capture = Capture(self.appliance, "--port", ECHO)
            self.echo()
            eventually(lambda path=capture.path: path.read_bytes().count(b"verdict=") == 2, "both packets are written")
            getattr(self.appliance.daemon, end)()
            self.assertNotEqual(capture.wait(), 0)
            self.assertEqual((len(capture.lines("-q")), is_capturing()), (2, end == "kill"))
            self.echo()
            self.appliance.start()
            self.assertFalse(is_capturing())


if __name__ == "__main__":
    main()
