"""Tests fair shares and limits between real clients, and how the appliance reports them."""
import itertools
import json
import socket
import unittest

from lab.alerts import await_alert, scrape
from lab.appliance import Process, eventually, main
from lab.hosts import FAR, ask
from site_lab import PORT, Site, client_address, policy_with

QUIET, NOISY, ALSO_NOISY, GUEST = map(client_address, (3, 4, 5, 33))
POLICY = policy_with(office=["10.0.0.0/27"], guests=["10.0.0.32/27"])
SILENT = "198.51.100.201"


class Admission(unittest.TestCase):
    def open(self, **dataplane):
        self.site = self.enterContext(Site("admission", policy=POLICY, **dataplane))
        self.ports = itertools.cycle(range(2000, 30_000))
        return self.site

    def exhaust(self, resource, source=NOISY, remote=(SILENT, PORT), step=10):
        """Opens flows until the source is reported as throttled, and returns that entry."""
        def attempt():
            for port in itertools.islice(self.ports, step):
                with self.site.client.socket(socket.SOCK_DGRAM, (source, port)) as client:
                    client.sendto(b"leak", remote)
            return [each for each in self.site.throttled(resource) if each["address"] == source]
        return eventually(attempt, f"{source} is throttled for {resource}", 60)[0]

    def flow_count(self, *filters):
        return len(self.site.ctl("flow", "list", *filters))

    def finding(self, kind):
        return eventually(lambda: self.site.ctl("audit", "list", "--type", kind)["items"], f"a finding {kind}")[0]

    def test_clients_that_leak_sockets_leave_their_neighbour_ports_to_the_same_server(self):
        site = self.open(flow_lines=1 << 18)

        def leak():
            with site.flooding("udp", NOISY, 2, server_every=1, rate=35_000, seconds=2) as flood:
                self.assertEqual(flood.wait(), 0)
            return site.count("dropped_no_port", "poller")
        eventually(leak, "the ports run out", 120)
        self.assertGreater(site.ctl("nat", "show")["pools"][0]["flows"], 50_000)
        self.assertEqual(len({site.seen_by_udp(QUIET, port) for port in range(5000, 5020)}), 20)

    def test_every_report_names_the_throttled_client_and_the_node_stays_ready(self):
        site = self.open(nat={"ports": "40000-40499"})
        events = site.directory / "events"
        self.addCleanup(Process(site.gate, site.ctl_words("events", "--denied"), events).kill)
        before = scrape(site)
        entry = self.exhaust("ports", remote=(FAR, PORT), step=100)
        await_alert(site, "NeuwerkSourceThrottled", before, source=NOISY)
        await_alert(site, "NeuwerkCapacityDrops", before, reason="dropped_no_port")
        self.assertEqual((entry["group_name"], entry["remote"]), ("office", f"{FAR}:{PORT}"))
        site.seen_by_udp(QUIET)

        site.await_ready()
        words = f"{NOISY} (office) has reached its share of the NAT ports"
        check, = (each for each in json.loads(site.http("/ready")[1])["checks"] if each["name"] == "admission")
        self.assertIn(words, check["detail"])
        self.assertRegex(site.ctl_run("status").stdout, rf"top source {NOISY} \(4\d\d\), top group office \(4\d\d\)")
        self.assertRegex(site.ctl_run("nat", "show").stdout, rf"{NOISY} +office +ports +{FAR}:{PORT} +\d+")
        metrics = site.http("/metrics")[1]
        self.assertIn(f'dp_admission_throttled_packets{{resource="ports",source="{NOISY}",source_group="office"}}', metrics)
        self.assertIn(f'dp_admission_source_flows{{source="{NOISY}"}} 4', metrics)
        self.assertEqual(self.finding("nat_exhausted")["sample_src_ips"], [NOISY])
        eventually(lambda: self.exhaust("ports", remote=(FAR, PORT)) and "throttled" in events.read_text(), "an event")
        self.assertRegex(events.read_text(), rf"throttled  udp {NOISY}:\d+ -> {FAR}:{PORT} .*by office.* dropped_no_port")
        self.assertEqual(site.log().count(words), 1)

    def test_a_scanner_keeps_its_answered_flow_and_leaves_room_in_the_table(self):
        site = self.open()
        with site.client.connect((FAR, PORT), (NOISY, 0)) as answered:
            self.exhaust("flows", step=200)
            for port in range(5000, 5020):
                site.seen_by_udp(QUIET, port)
            eventually(lambda: site.seen_by_udp(QUIET) and site.admission()["evicted_flows"], "unanswered flows are evicted")
            ask(answered, "still there")

    def test_the_limits_of_a_source_a_group_and_the_node_hold_exactly(self):
        site = self.open(admission={"max_ports_per_source": 12, "max_active_flows_per_source": 20,
                                    "max_active_flows_per_source_group": 30, "max_active_flows": 35, "fair_shares": False},
                         timeouts={"icmp_secs": 3600})
        self.exhaust("limit")
        self.assertEqual(self.flow_count("--address", NOISY), 12)
        eventually(lambda: self.exhaust("limit", remote=(SILENT, 9)) and self.flow_count("--address", NOISY) >= 20, "20 flows")
        self.exhaust("limit", ALSO_NOISY)
        self.assertEqual((self.flow_count("--address", NOISY), self.flow_count()), (20, 30))
        self.assertEqual(self.exhaust("limit", GUEST)["group_name"], "guests")
        self.assertEqual(self.flow_count(), 35)
        self.assertGreater(site.count("dropped_over_limit", "poller"), 0)
        self.finding("admission_deny")

    def test_a_rate_limit_holds_one_source_and_not_its_neighbour(self):
        site = self.open(admission={"max_new_flows_per_second_per_source": 5})
        self.exhaust("limit", step=50)
        site.seen_by_udp(QUIET)
        self.assertEqual([each["address"] for each in site.throttled("limit")], [NOISY])

    def test_the_source_that_exhausts_the_slow_path_is_named(self):
        site = self.open(miss_rate={"per_second": 20, "burst": 64})
        self.assertEqual(self.exhaust("rate", step=200)["group_name"], "office")
        eventually(lambda: f"{NOISY} (office) has reached its share of the new-flow rate" in site.log(), "the log names it")


if __name__ == "__main__":
    main()
