"""Real collectors read the logs and flow records of a real appliance, and their totals equal its counters."""
import json
import os
import signal
import socket
import time
import unittest

from lab import ipv6
from lab.alerts import await_alert, scrape
from lab.appliance import Appliance, eventually, main, measured, rule
from lab.client_hellos import hello_of
from lab.collectors import SYSLOG_PORTS, Collectors, json_lines, output_of
from lab.dns_proxy import Json, Upstream, by_name, exchange, query
from lab.hosts import CLIENT, FAR, TcpServer, echo

OPEN, CLOSED, AUDITED, INSPECTED = 7000, 7001, 7002, 443
RULES = ({**rule("trial", "deny", proto="udp", dst_ports=[AUDITED]), "mode": "audit"},
         rule("closed", "deny", proto="udp", dst_ports=[CLOSED]), rule("open", "allow", proto="udp", dst_ports=[OPEN, AUDITED]),
         rule("ping", "allow", proto="icmp", icmp_types=[8]), by_name(r"\.allowed$", name="names", proto="tcp", dst_ports=[80]))
ALL = ["denials", "dns", "flows", "admin"]


def matching(records: list[Json], **wanted: object) -> list[Json]:
    return [record for record in records if wanted.items() <= record.items()]


def total(records: list[Json], key: str = "packets") -> int:
    return sum(record.get(key, 0) for record in records)


class LogExport(unittest.TestCase):
    def setUp(self) -> None:
        self.appliance = self.enterContext(Appliance("logs", start=False, ipv6=True, events_per_second=20, timeouts={"icmp_secs": 1}))
        self.collectors = Collectors(self, self.appliance)
        self.file = self.appliance.directory / "events.jsonl"

    def start(self, *outputs: Json) -> None:
        self.appliance.config["dns"] = {"upstreams": [FAR]}
        self.appliance.config["log_export"] = {"hostname": "fw1", "active_timeout_s": 1,
                                               "outputs": [{"type": "file", "path": str(self.file), "records": ALL}, *outputs]}
        self.appliance.start()
        self.appliance.apply(ipv6.dual(*RULES))
        self.appliance.warm_up()

    def logged(self, **wanted: object) -> list[Json]:
        return eventually(lambda: matching(json_lines(self.file), **wanted), f"a record with {wanted}", 40)

    def denied_packets(self) -> int:
        return total([record for record in json_lines(self.file) if record["kind"] in ("denied", "unattributed")])

    def outputs(self) -> dict[str, Json]:
        return {output["name"]: output for output in self.appliance.ctl("log-export", "status")["outputs"]}

    def send(self, ports: list[int]) -> None:
        with self.appliance.client.socket(socket.SOCK_DGRAM, (CLIENT, 4000)) as sender:
            for port in ports:
                sender.sendto(b"x", (FAR, port))

    def check_dns_and_tls(self) -> None:
        upstream = Upstream(self.appliance.internet)
        self.addCleanup(upstream.close)
        address = upstream.add("www.allowed")
        for name in ("www.allowed", "www.other", 'a"\n<1>1 b.other'):
            exchange(self.appliance.client, query(name))
        self.logged(kind="dns_allowed", hostname="www.allowed", addresses=[address], rule_name="names", source_address=CLIENT)
        self.logged(kind="dns_denied", hostname="www.other", query_type="A")
        self.addCleanup(TcpServer(self.appliance.internet, INSPECTED, echo).close)
        self.appliance.apply(ipv6.dual(*RULES, rule("sni", "allow", dst_cidrs=["0.0.0.0/0", "::/0"], proto="tcp", dst_ports=[INSPECTED],
                                                    tls={"sni": ["good.example"]})))
        with self.appliance.client.connect((FAR, INSPECTED)) as connection:
            connection.sendall(hello_of("bad.example"))
            self.logged(kind="tls_denied", server_name="bad.example", source_port=connection.getsockname()[1])

    def check_changes(self) -> None:
        def call(token: str, path: str, body: Json) -> None:
            self.appliance.gate.run("curl", "-sk", "-H", f"Authorization: Bearer {token}", "--json", json.dumps(body),
                                    f"https://127.0.0.1:8443/api/v1/{path}?key=hunter2", check=True)
        admin, reader = (self.appliance.ctl("auth", "token", "mint", "--sub", name, "--roles", role)["token"]
                         for name, role in (("ada", "admin"), ("bob", "readonly")))
        for token in (admin, reader):
            call(token, "service-accounts", {"name": "ci", "role": "admin", "description": "hunter2"})
        call(admin, "service-accounts", {"name": "x", "role": "hunter2"})
        for token in (reader, "hunter2"):
            call("", "auth/token-login", {"token": token})
        for options in (["--first-login"], []):  # The first is the banner's request.
            self.appliance.ctl_run("console", *options)
        os.kill(self.appliance.daemon.pid, signal.SIGHUP)
        self.logged(kind="reloaded")
        self.assertEqual([each["result"] for each in self.logged(path="/api/v1/local/login-links")], ["success"])
        self.logged(kind="admin_request", actor="local:root", method="PUT", path="/api/v1/policy", result="success")
        self.logged(kind="policy_activated", revision=self.appliance.ctl("policy", "status")["revision"])
        self.logged(actor="local:root", object_sub="ada")
        self.logged(actor="ada", peer="127.0.0.1", object_name="ci", result="success")
        self.logged(actor="ada", result="failure")
        self.logged(actor="bob", status=403, result="failure")
        self.logged(kind="login", actor="bob", result="success")
        self.logged(kind="login", status=401, result="failure")
        for secret in (admin, reader, "hunter2"):
            self.assertNotIn(secret, self.file.read_text())

    def test_a_file_journald_and_rsyslog_get_the_same_records_and_every_denied_packet(self) -> None:
        collectors = self.collectors
        collectors.start_rsyslog()
        collectors.start_journald()
        self.start({"type": "journal", "path": str(collectors.journal_socket), "records": ALL},
                   *(collectors.syslog_output(transport, records=ALL) for transport in SYSLOG_PORTS))
        self.send([AUDITED, CLOSED])
        self.logged(kind="audited", rule_name="trial", packets=1)
        self.logged(kind="denied", rule_name="closed", group_name="clients", source_address=CLIENT, source_port=4000, packets=1)
        self.send([CLOSED] * 5000 + list(range(10000, 14500)))  # The scan has more keys than the map of denials.
        self.logged(kind="denied", rule_name="closed", aggregated=True, last_source_address=CLIENT)
        denied = sum(count for (_, verdict), count in self.appliance.counters().items() if verdict.startswith("denied_"))
        self.assertGreater(denied, 1000)
        eventually(lambda: self.denied_packets() == denied, f"{denied} denied packets")
        self.check_dns_and_tls()
        self.check_changes()
        self.logged(kind="flow_ended", protocol="icmp", rule_name="ping", packets_in=1, bytes_in=98)
        self.assertEqual({output["lost"] for output in self.outputs().values()}, {0})
        before = self.denied_packets()
        self.send([CLOSED] * 100)
        self.assertEqual(self.appliance.stop(), 0)
        records = json_lines(self.file)
        self.assertEqual(self.denied_packets(), before + 100)
        expected = sorted(map(str, records))
        for transport in SYSLOG_PORTS:
            eventually(lambda name=transport: sorted(map(str, collectors.syslog(name))) == expected, f"all records over {transport}")
            self.assertIn("fw1 neuwerk denied local0.warning", collectors.syslog(transport, "header"))
        eventually(lambda: sorted(map(str, collectors.journal())) == expected, "all records in the journal")
        measured(f"{len(records)} records with {total(records)} packets in each of six outputs")

    def test_failing_outputs_are_reported_and_delay_nothing_and_recover(self) -> None:
        collectors, disk = self.collectors, self.appliance.directory / "disk"
        disk.mkdir()
        output_of("mount", "-t", "tmpfs", "-o", "size=8k", "none", disk)
        self.addCleanup(output_of, "umount", "--lazy", disk)
        refused = {"wrong-name": ({"server_name": "other.example"}, "hostname mismatch"), "wrong-ca": ({"ca_path": None}, "self-signed"),
                   "wrong-ip": ({"server_name": None}, "IP address mismatch"),
                   "wrong-cert": ({"cert_path": f"{disk.parent}/server.crt", "key_path": f"{disk.parent}/server.key"}, "alert")}
        self.start({"type": "file", "name": "disk", "path": f"{disk}/log"}, collectors.syslog_output("tcp", queue_mib=1),
                   *(collectors.syslog_output("tls", name=name, **changes) for name, (changes, _) in refused.items()))
        rsyslog = collectors.start_rsyslog()
        eventually(lambda: all(error in self.outputs()[name]["error"] for name, (_, error) in refused.items()), "TLS is refused")
        eventually(lambda: collectors.syslog("tcp"), "the late collector gets the queue")
        self.assertEqual(collectors.syslog("tls"), [])
        rsyslog.signal(signal.SIGSTOP)
        self.addCleanup(rsyslog.signal, signal.SIGCONT)
        asked, before = 0, scrape(self.appliance)
        while not self.outputs()["tcp"]["lost"]:
            self.assertLess(asked := asked + 500, 30000)
            for _ in range(500):
                exchange(self.appliance.client, query(("x" * 60 + ".") * 4))
        eventually(lambda: len(self.logged(kind="dns_denied")) == asked, "the working output has every query")
        self.appliance.await_ready()
        (check,) = matching(json.loads(self.appliance.http("/ready")[1])["checks"], name="log_export")
        self.assertRegex(check["detail"], r"disk: .*No space left.*tcp: \d+ records did not fit")
        self.assertRegex(self.appliance.ctl_run("log-export", "status").stdout, r"disk +\S+ +failing")
        self.assertRegex(self.appliance.ctl_run("status").stdout, r"log_export +warns ")
        self.assertIn(f'log_export_lost_total{{output="tcp"}} {self.outputs()["tcp"]["lost"]}\n', self.appliance.http("/metrics")[1])
        await_alert(self.appliance, "NeuwerkLogLoss", before, output="tcp")
        rsyslog.signal(signal.SIGCONT)
        output_of("mount", "-o", "remount,size=32m", disk)
        eventually(lambda: len(matching(json_lines(disk / "log"), kind="dns_denied")) == asked, "the disk gets its queue")
        eventually(lambda: len(matching(collectors.syslog("tcp"), kind="dns_denied")) + self.outputs()["tcp"]["lost"] == asked,
                   "each record has arrived or is counted as lost")
        self.assertEqual(self.appliance.stop(), 0)

    def test_flows_that_end_while_neuwerkd_is_down_are_logged_once(self) -> None:
        self.start()
        self.logged(kind="flow_ended", protocol="icmp", packets_in=1)
        self.appliance.stop()
        self.send([CLOSED])
        # The second ping outlasts the flow of the first, whose timeout is a second.
        for options in (("-c", 1, "-s", 100), ("-c", 12, "-i", 0.5)):
            self.appliance.client.run("ping", *options, FAR, check=True)
        self.appliance.start()
        self.logged(kind="flow_ended", bytes_in=142, rule_name="ping")
        self.logged(kind="denied", destination_port=CLOSED)
        self.assertEqual(self.appliance.ctl("log-export", "status")["poller_events_lost"], 0)
        self.appliance.stop()
        ends = [(each["time"][:19], each["duration_ms"], each["bytes_in"]) for each in self.logged(kind="flow_ended")]
        self.assertEqual(len(ends), len(set(ends)))
        self.assertEqual(total(self.logged(kind="denied", destination_port=CLOSED)), 1)

    def udp_pair(self, family: int, address: str) -> tuple[socket.socket, socket.socket]:
        client = self.enterContext(self.appliance.client.socket(socket.SOCK_DGRAM, None, family))
        client.connect((address, OPEN))
        return client, self.enterContext(self.appliance.internet.socket(socket.SOCK_DGRAM, (address, OPEN), family))

    def test_nfdump_and_tshark_count_each_packet_of_long_flows_once_across_a_restart(self) -> None:
        appliance, begin_s = self.appliance, time.time()
        ipv6.add_ipv6(appliance)
        nfcapd = self.collectors.start_nfcapd()
        self.start({"type": "ipfix", "address": "127.0.0.1"})
        self.logged(kind="flow_ended", protocol="icmp", packets_in=1)
        pairs = [self.udp_pair(socket.AF_INET6, ipv6.FAR), self.udp_pair(socket.AF_INET, FAR)]

        def talk() -> tuple[str, int]:
            for client, server in pairs * 50:
                client.send(bytes(100))
                peer = server.recvfrom(2000)[1]
                server.sendto(bytes(1000), peer)
                client.recv(2000)
            return peer
        eventually(lambda: not self.outputs()["ipfix"]["queued"], "the ping is exported")
        sent = self.outputs()["ipfix"]["sent"]
        external = talk()
        eventually(lambda: self.outputs()["ipfix"]["sent"] >= sent + 5, "a NAT record, and both directions of both open flows")
        appliance.stop()
        talk()
        appliance.start()
        talk()
        appliance.apply(ipv6.dual())
        for client, _ in pairs:
            client.send(b"denied")
        eventually(lambda: len(self.logged(kind="flow_ended", protocol="udp")) == 2, "both flows have ended")
        self.logged(kind="flow_ended", external_address=external[0], external_port=external[1], packets_out=150, direction="outbound")
        forwarded = sum(count for (_, verdict), count in appliance.counters().items() if verdict.startswith("forwarded_"))
        appliance.stop()

        def dissected() -> dict[str, list[str]] | None:
            fields = self.collectors.tshark("cflow.packets", "cflow.octets", "cflow.nat_event", "cflow.flow_end_reason", "_ws.expert.message")
            is_whole = fields["cflow.nat_event"].count("4") == fields["cflow.nat_event"].count("5") > 1
            return fields if is_whole and sum(map(int, fields["cflow.packets"])) == forwarded else None
        fields = eventually(dissected, f"tshark counts {forwarded} packets", 60)
        self.assertIn("2", fields["cflow.flow_end_reason"])
        self.assertLessEqual(sum("sequence" in message for message in fields["_ws.expert.message"]), 1)  # the restart
        self.assertNotIn("Malformed", str(fields))
        nfcapd.stop()
        flows = self.collectors.nfdump()
        self.assertEqual((total(flows, "in_packets"), total(flows, "in_bytes")), (forwarded, sum(map(int, fields["cflow.octets"]))))
        for size, wanted in ((128, {"src4_addr": CLIENT, "src4_xlt_ip": external[0], "src_xlt_port": str(external[1])}),
                             (1028, {"src4_addr": FAR, "dst4_xlt_ip": CLIENT}),
                             (148, {"src6_addr": ipv6.CLIENT}), (1048, {"src6_addr": ipv6.FAR})):
            self.assertEqual(total(matching(flows, proto=17, **wanted), "in_bytes"), 150 * size, flows)
        inside, outside = (json.loads(appliance.gate.run("ip", "-j", "link", "show", json.loads(
            appliance.gate.run("ip", "-j", "route", "get", host).stdout)[0]["dev"]).stdout)[0]["ifindex"] for host in (CLIENT, FAR))
        for source, ports in ((CLIENT, (inside, outside)), (FAR, (outside, inside))):
            self.assertEqual({(each["input_snmp"], each["output_snmp"]) for each in matching(flows, src4_addr=source) if each["in_packets"]}, {ports})
        self.assertEqual(set(self.collectors.tshark("cflow.sampling_interval")["cflow.sampling_interval"]), {"1"})
        for flow in flows:
            self.assertTrue(begin_s - 3 < time.mktime(time.strptime(flow["first"][:19], "%Y-%m-%dT%H:%M:%S")) < time.time(), flow)
        measured(f"{forwarded} packets in {len(flows)} IPFIX records")


if __name__ == "__main__":
    main()
