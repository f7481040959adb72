"""Causes faults on one appliance, and checks that the shipped alerts fire. The tests of clusters and pairs check the other alerts."""
import contextlib
import os
import signal
import socket
import unittest

from lab import dns_proxy
from lab.alerts import await_alert, firing, scrape
from lab.appliance import Appliance, eventually, main
from lab.certificates import self_signed
from lab.dns_proxy import Upstream, by_name, document, exchange, group, query
from lab.fabric_daemons import fabric
from lab.hosts import FAR

CLOSED = "127.0.0.1:1"  # in the appliance's namespace
OPEN = {"default_policy": "allow", "source_groups": []}


class Alerts(unittest.TestCase):
    def start(self, policy=OPEN, dataplane=None, **sections):
        node = self.enterContext(Appliance("alerts", start=False, **(dataplane or {})))
        node.config |= sections
        node.start()
        node.apply(policy)
        node.await_ready()
        return node

    def test_a_healthy_node_has_no_alert_until_it_is_drained_loses_pollers_and_stops(self):
        node = self.start()
        before = scrape(node)
        self.assertEqual(firing(before), [])
        node.ctl("drain")
        await_alert(node, "NeuwerkNotReady", before, check="draining")
        os.kill(node.poller_pid(), signal.SIGKILL)
        await_alert(node, "NeuwerkPollerRestarting", before)
        node.stop()
        await_alert(node, "NeuwerkDown", before)

    def test_each_source_that_does_not_answer_has_an_alert(self):
        node = self.start()
        before = scrape(node)
        node.ctl_run("integration", "create", "east", "--api-server-url", f"https://{CLOSED}", "--ca-file", self_signed(node.directory, "ca").path,
                     "--token-file", "-", input="token", check=True)
        node.ctl_run("feed", "add", "ads", "--url", f"https://{CLOSED}/ads")
        node.apply(document(group() | {"sources": {"kubernetes": [{"integration": "east", "pod_selector": {"namespace": "shop"}}]}}))
        node.stop()
        tagged = fabric([], "tagged", 9460) | {"discovery": {"method": "aws", "aws": {"tag_key": "a", "tag_value": "b"}}}
        node.config |= {"policy": {"url": f"https://{CLOSED}/policy.yaml"}, "fabrics": [fabric([FAR], "site"), tagged],
                        "cloud": {"aws": {"metadata_endpoint": f"http://{CLOSED}", "ec2_endpoint": f"http://{CLOSED}"}}}
        node.launch()
        for check in ("kubernetes", "feeds", "policy_source", "fabric:site", "discovery:fabric:tagged"):
            await_alert(node, "NeuwerkCheckWarns", before, check=check)

    def test_a_full_flow_table_has_an_alert(self):
        node = self.start(dataplane={"flow_lines": 1024, "admission": {"fair_shares": False}})
        node.warm_up()
        before = scrape(node)
        with node.client.socket(socket.SOCK_DGRAM) as client:
            def fill():
                for port in range(2000, 2450):
                    client.sendto(b"", (FAR, port))
                return len(node.flows()) > 360
            eventually(fill, "the flows exist")
        await_alert(node, "NeuwerkFlowTableFilling", before)

    def test_many_grants_lost_findings_and_a_silent_upstream_have_alerts(self):
        node = self.start(document(group(by_name(r"\.allowed$"))), dns={"upstreams": [FAR], "client_queries_per_second": 0, "upstream_timeout_ms": 500})
        upstream = self.enterContext(contextlib.closing(Upstream(node.internet)))
        before, addresses = scrape(node), iter(range(0x64800000, 0x64C00000))
        upstream.act = lambda asked, _: [dns_proxy.response(asked, [
            b"\xc0\x0c" + dns_proxy.address_record("", socket.inet_ntoa(next(addresses).to_bytes(4)), 3600)[1:] for _ in range(64)])]
        for number in range(2050):
            exchange(node.client, query(f"n{number}.allowed"))
        await_alert(node, "NeuwerkDnsGrantsFilling", before)

        before = scrape(node)
        upstream.act = lambda *_: []
        self.assertEqual(exchange(node.client, query("silent.allowed")).rcode, dns_proxy.SERVFAIL)
        await_alert(node, "NeuwerkDnsFailures", before)
        await_alert(node, "NeuwerkDnsUpstreamDown", before)

        node.stop()
        for file in (node.directory / "state").glob("audit.db*"):
            file.unlink()
        (node.directory / "state/audit.db").symlink_to("/proc/missing/audit.db")
        node.launch()
        node.await_ready("/ready/dataplane")
        before = scrape(node)
        for number in range(16_400):
            exchange(node.client, query(f"n{number}.denied"))
        await_alert(node, "NeuwerkAuditLoss", before)


if __name__ == "__main__":
    main()
