"""Connections through the proxy keep to the port range, the fair shares and the limits, and have flow records."""
import contextlib
import json
import signal
import ssl

from lab.appliance import eventually, main, rule
from lab.collectors import Collectors, json_lines
from lab.hosts import APPLIANCE, CLIENT, FAR
from lab.origins import CHUNK
from lab.service import CLIENT6, FAR6, HTTP, HTTPS, NAME, RESET, TLS_RULE_ON_HTTP_PORT, ServiceTest, document, intercept, request, tls_rule

NEIGHBOUR = "10.0.0.3"
PROXY_PORTS = range(40224, 40256)


class ProxyAdmission(ServiceTest):
    name = "proxy-admission"
    dataplane = {"nat": {"ports": "40000-40255"}, "admission": {"max_active_flows_per_source": 32}}

    @classmethod
    def make(cls):
        made = super().make()
        made.config["log_export"] = {"active_timeout_s": 1, "outputs": [
            {"type": "file", "path": str(made.directory / "events.jsonl"), "records": ["flows", "denials"]},
            {"type": "ipfix", "address": "127.0.0.1"}]}
        return made

    def setUp(self):
        self.enforce(intercept("all"), TLS_RULE_ON_HTTP_PORT, rule("site", "allow", hosts=[NAME], dst_ports=[HTTP]))
        eventually(lambda: self.metric("proxy_up") and not self.metric("proxy_open_connections"), "the proxy is idle", self.patience_s)
        self.resolve()

    def logged(self, **wanted):
        return eventually(lambda: [each for each in json_lines(self.folder / "events.jsonl") if wanted.items() <= each.items()],
                          f"a record with {wanted}", self.patience_s)

    def leak(self, connect):
        """Returns how many connections were answered before the first refusal."""
        count = 0
        with contextlib.suppress(*RESET):
            while count < 40 and request(connect())[0] == 200:
                count += 1
        return count

    def test_a_client_that_leaks_connections_is_throttled_and_named_and_its_neighbour_is_served(self):
        self.client.run("ip", "address", "add", f"{NEIGHBOUR}/24", "dev", "eth0", check=True)
        self.assertEqual(self.leak(lambda: self.dial(HTTP)), 30)
        self.assertEqual(self.leak(self.connect), 2)
        self.assertEqual(request(self.enterContext(self.client.connect((FAR, HTTP), (NEIGHBOUR, 0))))[0], 200)
        seen = self.appliance.internet.run("ss", "-Htn", "state", "established").stdout.splitlines()
        self.assertEqual([int(line.rpartition(":")[2]) in PROXY_PORTS for line in seen], [True] * 33)
        self.assertEqual(self.appliance.ctl("nat", "show")["pools"][0]["ports_per_remote"], 224)
        for resource, verdict in (("ports", "dropped_no_port"), ("limit", "dropped_over_limit")):
            self.logged(kind="throttled", verdict=verdict, source_address=CLIENT, group_name="apps")
            eventually(lambda name=resource: self.metric("dp_admission_throttled_packets", resource=name, source=CLIENT), "its metric")
        heaviest = self.appliance.ctl("nat", "show")["admission"]["sources"][0]
        self.assertTrue(heaviest["address"] == CLIENT and heaviest["flows"] >= 32, heaviest)
        eventually(lambda: f"new flows are dropped: {CLIENT} (apps)" in self.appliance.log(), "a warning")

    def test_each_packet_is_exported_once_even_if_the_connection_ends_while_neuwerkd_is_down(self):
        collectors = Collectors(self, self.appliance)
        nfcapd = collectors.start_nfcapd()
        self.appliance.stop()  # The next process begins with the IPFIX templates.
        self.appliance.start()
        port = 20443  # The records of other cases have ephemeral ports.
        with self.connect(source=(CLIENT, port)) as connection:
            self.assertEqual(request(connection, "/bytes/2"), (200, 2 * CHUNK))
            eventually(lambda: (self.folder / "run/ipfix-flows").read_bytes().count(port.to_bytes(2, "little") + HTTPS.to_bytes(2, "little")),
                       "the open flow is reported", self.patience_s)
            self.appliance.stop()
            self.assertEqual(request(connection, "/bytes/2"), (200, 2 * CHUNK))
        self.appliance.start()
        end, = self.logged(kind="flow_ended", source_port=port, destination_port=HTTPS, external_address=APPLIANCE, rule_name="all")
        self.assertIn(end["external_port"], PROXY_PORTS)
        self.assertIn(end["bytes_in"], range(4 * len(CHUNK) + 1, 5 * len(CHUNK)), end)
        eventually(lambda: not self.metric("log_export_queued"), "the records are sent")
        eventually(lambda: self.appliance.gate.run("ss", "-Hlun", "sport", "4739").stdout.split()[1] == "0", "nfcapd has read them")
        nfcapd.stop()
        records = [each for each in collectors.nfdump() if each.get("src_port") == port]
        self.assertEqual({each["src_xlt_port"] for each in records}, {str(end["external_port"])})
        packets = [each["in_packets"] for each in records]
        self.assertEqual((sum(packets), packets.count(0)), (end["packets_out"], 2), json.dumps(records))  # NAT records have none.
        self.assertGreaterEqual(len(packets), 4)

    def test_records_name_the_reason_of_the_end(self):
        for reason, end in (("tcp_fin", lambda connection: connection.close()),
                            ("policy_deny", lambda _: self.enforce(intercept("other", ports=[444])))):
            connection = self.connect(address=FAR6)
            port = connection.getsockname()[1]
            request(connection)
            end(connection)
            self.logged(kind="flow_ended", source_address=CLIENT6, source_port=port, reason=reason, rule_name="all")

    def test_policy_diff_counts_the_proxied_connections_that_would_end(self):
        request(self.dial(HTTP))
        for name, ending in ((NAME, 0), ("other.example", 1)):
            policy = document(intercept("all"), TLS_RULE_ON_HTTP_PORT, rule("renamed", "allow", hosts=[name], dst_ports=[HTTP]))
            self.assertEqual(self.appliance.ctl("policy", "diff", "-", input=json.dumps(policy))["flows"]["ending"], ending)

    def test_stopping_the_proxy_ends_its_flows(self):
        request(connection := self.dial(HTTP))
        self.kill(stopped := self.proxy_pid(), signal.SIGTERM)
        self.logged(kind="flow_ended", source_port=connection.getsockname()[1], reason="shutdown", rule_name="site")
        eventually(lambda: self.proxy_pid() not in (0, stopped), "the next proxy starts", self.patience_s)
        eventually(lambda: self.curl(f"http://{NAME}/", "--fail").returncode == 0, "the next proxy serves", self.patience_s)

    def test_flow_list_shows_and_filters_proxied_connections(self):
        ports = {}
        for name, connection in (("site", self.dial(HTTP)), ("all", self.connect())):
            request(connection)
            ports[name] = connection.getsockname()[1]

        def listed(*words):
            return {each["rule_name"]: each["inside_port"] for each in self.appliance.ctl("flow", "list", *words) if each["state"] == "proxied"}
        self.assertEqual(listed(), ports)
        for words in (("--port", str(HTTP)), ("--rule", "apps/site")):
            self.assertEqual(listed(*words), {"site": ports["site"]}, words)
        for words in (("--state", "established"), ("--proto", "udp"), ("--address", NEIGHBOUR)):
            self.assertEqual(listed(*words), {}, words)
        flow, = self.appliance.ctl("flow", "list", "--state", "proxied", "--limit", "1")
        self.assertEqual((flow["hostname"], flow["external_address"]), (NAME, APPLIANCE))
        self.assertIn(flow["external_port"], PROXY_PORTS)

    def assert_serves_many_short_connections(self, connect):
        for _ in range(2 * len(PROXY_PORTS)):
            with connect() as connection:
                self.assertEqual(request(connection)[0], 200)

    def test_the_ports_of_closed_connections_are_reused_before_time_wait_ends(self):
        self.assert_serves_many_short_connections(lambda: self.dial(HTTP))

    def test_a_server_without_tcp_timestamps_does_not_exhaust_the_ports(self):
        def set_timestamps(value):
            self.appliance.internet.run("sysctl", "-qw", f"net.ipv4.tcp_timestamps={value}", check=True)
        set_timestamps(0)
        self.addCleanup(set_timestamps, 1)
        self.assert_serves_many_short_connections(lambda: self.dial(HTTP))
        self.assert_serves_many_short_connections(self.connect)
        self.enforce(tls_rule("bypass", sni=[NAME]), intercept("all"))
        self.assert_serves_many_short_connections(lambda: self.connect(trust=self.root))
        eventually(lambda: not self.appliance.internet.run("ss", "-Htn", "state", "last-ack").stdout, "each FIN is acknowledged")


class SharedRange(ServiceTest):
    name = "proxy-range"

    def connect_directly(self, port):
        connection = self.enterContext(self.client.connect((FAR, HTTPS), (CLIENT, port)))
        connection.settimeout(self.patience_s)
        return self.enterContext(ssl.create_default_context(cafile=self.root.path).wrap_socket(connection, server_hostname=NAME))

    def snat_port_count(self):
        return sum(pool["ports_per_remote"] for pool in self.appliance.ctl("nat", "show")["pools"])

    def test_the_proxy_avoids_the_ports_of_earlier_flows_and_returns_its_ports_when_it_stops(self):
        direct = rule("direct", "allow", proto="tcp", src_ports=["20000-20063"])
        earlier = [self.connect_directly(port) for port in range(20056, 20062)]  # six of the proxy's eight
        self.appliance.stop()
        self.appliance.config["dataplane"]["nat"] = {"ports": "20000-20063"}
        self.appliance.start()
        self.enforce(direct, intercept("all"))
        eventually(lambda: self.metric("proxy_up"), "the proxy serves", self.patience_s)
        self.assertEqual(self.snat_port_count(), 56)
        with self.connect() as first, self.connect() as second:
            self.assertEqual([request(each)[0] for each in (first, second, *earlier)], [200] * 8)
            seen = self.appliance.internet.run("ss", "-Htn", "state", "established").stdout.splitlines()
            self.assertCountEqual([int(line.rpartition(":")[2]) for line in seen], range(20056, 20064))
        self.enforce(direct)
        eventually(lambda: self.snat_port_count() == 64, "SNAT has the whole range", 3 * self.patience_s)
        self.assertEqual(self.proxy_pid(), 0)
        with self.client.connect((FAR, HTTP), (CLIENT, 20063)) as connection:
            request(connection)
            self.assertIn(":20063", self.appliance.internet.run("ss", "-Htn", "sport", HTTP).stdout)


if __name__ == "__main__":
    main()
