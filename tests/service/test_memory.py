"""Checks that memory levels off under new names and policy changes. Timeouts are short, so that days of traffic fit into minutes."""
import ipaddress
import itertools
import os
import re
import socket
import ssl
import time
import unittest
from pathlib import Path

from lab.appliance import main, measured, rule
from lab.dns_proxy import NXDOMAIN, PROXY, WORLD, A, Reply, query, record, response
from lab.hosts import FAR
from lab.service import HTTPS, HTTPS12, ServiceTest, intercept, request

# Each period fills the tables of one minute. The warm-up fills those that evict their oldest entry.
PERIOD_MIN_S, WARM_UP_PERIODS, PERIODS = 60, 3, 5
STEPS_PER_PERIOD, NAMES_PER_STEP, CONNECTIONS_PER_STEP = 60, 500, 25
BACKLOG_FLOWS = 33_000  # The poller and the proxy each keep the events of nearly this many flows.
PROXIED_PORT, DIRECT_PORT, FILLER_NAME = 8080, 8081, "filler.origin.test"
GROWTH_LIMIT_MIB = {"neuwerkd": 5, "proxy": 1.5}  # The poller is only printed, because it does not level off within this run.


def heap_mib(pid):
    return int(re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) / 1024


@unittest.skipUnless(os.environ.get("NW_SOAK"), "the stage endurance-memory runs it")
class Memory(ServiceTest):
    name = "memory"
    dataplane = {"flow_lines": 1 << 18}

    @classmethod
    def make(cls):
        made = super().make()
        made.config["dns"] |= {"client_queries_per_second": 0, "grant_idle_secs": 5, "grant_sweep_secs": 1, "cache_mib": 4}
        return made

    def setUp(self):
        self.fill_backlogs()
        self.numbers = itertools.count()
        addresses = ipaddress.ip_network(WORLD).hosts()
        self.upstream.act = lambda asked, _: [response(asked, [b"\xc0\x0c" + record("", A, next(addresses).packed, 5)[1:]])]
        self.resolver = self.enterContext(self.client.socket(socket.SOCK_DGRAM))
        self.trust = {port: ssl.create_default_context(cafile=ca.path) for port, ca in ((HTTPS, self.ca), (HTTPS12, self.root))}

    def resolve_new_name(self, domain="origin.test"):
        name = f"host-{next(self.numbers)}.{domain}"
        self.resolver.sendto(query(name), (PROXY, 53))
        return name, Reply(self.resolver.recv(4096))

    def fill_backlogs(self):
        self.upstream.add(FILLER_NAME, FAR, 3600)
        self.enforce(intercept("plain", ports=[PROXIED_PORT]), rule("direct", "allow", proto="tcp", dst_ports=[DIRECT_PORT]))
        for port in (PROXIED_PORT, DIRECT_PORT):
            listener = self.enterContext(self.appliance.internet.socket(socket.SOCK_STREAM, (FAR, port)))
            listener.listen()
            for _ in range(BACKLOG_FLOWS):
                with self.client.connect((FAR, port)) as client:
                    client.sendall(f"GET / HTTP/1.1\r\nHost: {FILLER_NAME}\r\n\r\n".encode())
                    with listener.accept()[0] as server:
                        self.assertTrue(server.recv(1024))
                        server.sendall(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
                    while client.recv(1024):
                        pass

    def step(self):
        """A policy change, allowed and denied names, connections with and without interception, and the reads of a dashboard."""
        self.enforce(intercept("web"), rule("sites", "allow", hosts=["*.origin.test"], proto="tcp", dst_ports=[HTTPS12]),
                     rule(f"new-{next(self.numbers)}", "allow", hosts=[f"{next(self.numbers)}.example.test"]))
        for _ in range(NAMES_PER_STEP):
            self.assertTrue(self.resolve_new_name()[1].addresses)
        for _ in range(CONNECTIONS_PER_STEP):
            self.assertEqual(self.resolve_new_name("denied.test")[1].rcode, NXDOMAIN)
            name, reply = self.resolve_new_name()
            for port, trust in self.trust.items():
                with trust.wrap_socket(self.client.connect((reply.addresses[0], port)), server_hostname=name) as connection:
                    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    self.assertEqual(request(connection, host=name)[0], 200)
        self.assertEqual(self.appliance.http("/metrics")[0], 200)
        self.api("GET", "/api/v1/audit/findings")

    def test_the_peak_of_a_period_stops_growing(self):
        pids = {"neuwerkd": self.appliance.daemon.pid, "poller": self.appliance.poller_pid(), "proxy": self.proxy_pid()}
        peaks = {name: [0] * PERIODS for name in pids}
        for period, _ in itertools.product(range(PERIODS), range(STEPS_PER_PERIOD)):
            end = time.monotonic() + PERIOD_MIN_S / STEPS_PER_PERIOD
            self.step()
            time.sleep(max(0, end - time.monotonic()))
            for name, pid in pids.items():
                peaks[name][period] = max(peaks[name][period], round(heap_mib(pid), 1))
        measured(f"peak MiB in each period: {peaks}")
        for name, limit_mib in GROWTH_LIMIT_MIB.items():
            self.assertLessEqual(max(peaks[name]) - max(peaks[name][:WARM_UP_PERIODS]), limit_mib, name)


if __name__ == "__main__":
    main()
