"""Checks that memory levels off under new names and policy changes. Timeouts are short, so that days of traffic fit into minutes."""
import ipaddress
import itertools
import os
import re
import socket
import ssl
import statistics
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.appliance import main, measured, rule
from lab.client_hellos import hello_of
from lab.dns_proxy import NXDOMAIN, PROXY, WORLD, A, Reply, query, record, response
from lab.service import HTTPS, ServiceTest, intercept, request

# Each period fills the tables of one minute. The warm-up fills those that evict their oldest entry: the events of
# 32,768 flows in the poller and in the proxy, and 4096 leaf certificates. The poller's heap settles a period later.
PERIOD_MIN_S, WARM_UP_PERIODS, PERIODS, STEPS_PER_PERIOD = 60, 5, 10, 30
NAMES_PER_STEP, CONNECTIONS_PER_STEP, HANDSHAKES_PER_STEP, TLS_CLIENT_COUNT = 500, 400, 50, 8
PROXIED_PORT, DIRECT_PORT = 8080, 8081
SLOPE_LIMIT_MIB = 0.4  # for each period; fragmentation of the heaps still adds up to 0.25 after the warm-up


def name_of(number, domain="origin.test"):
    return f"host-{number:07}.{domain}"


def heap_mib(pid):
    return int(re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) / 1024


@unittest.skipUnless(os.environ.get("NW_SOAK"), "the shard soak-memory runs it")
class Memory(ServiceTest):
    name = "memory"
    dataplane = {"flow_lines": 1 << 16, "timeouts": {"tcp_closing_secs": 2}}

    @classmethod
    def make(cls):
        made = super().make()
        made.config["dns"] |= {"client_queries_per_second": 0, "grant_idle_secs": 5, "grant_sweep_secs": 1, "cache_mib": 4}
        return made

    def setUp(self):
        self.numbers = itertools.count()
        addresses = ipaddress.ip_network(WORLD).hosts()
        self.upstream.act = lambda asked, _: [response(asked, [b"\xc0\x0c" + record("", A, next(addresses).packed, 5)[1:]])]
        self.resolver = self.enterContext(self.client.socket(socket.SOCK_DGRAM))
        self.trust = ssl.create_default_context(cafile=self.ca.path)
        self.hello = hello_of(name_of(0))
        self.listeners = {port: self.enterContext(self.appliance.internet.socket(socket.SOCK_STREAM, ("0.0.0.0", port)))
                          for port in (PROXIED_PORT, DIRECT_PORT)}
        for listener in self.listeners.values():
            listener.listen()

    def resolve_new_name(self, domain="origin.test"):
        name = name_of(next(self.numbers), domain)
        self.resolver.sendto(query(name), (PROXY, 53))
        return name, Reply(self.resolver.recv(4096))

    def exchange(self, address, port, message):
        """Both ends read everything, because the flow of a reset connection stays for four minutes."""
        with self.client.connect((address, port)) as client:
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            client.sendall(message)
            with self.listeners[port].accept()[0] as server, server.makefile("rb") as received:
                self.assertEqual(len(received.read(len(message))), len(message))
                server.sendall(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
            while client.recv(1024):
                pass

    def https_status(self, resolved):
        name, reply = resolved
        with self.trust.wrap_socket(self.client.connect((reply.addresses[0], HTTPS)), server_hostname=name) as connection:
            return request(connection, host=name)[0]

    def step(self):
        """A policy change, allowed and denied names, connections with and without the proxy, and the reads of a dashboard."""
        self.enforce(intercept("web", ports=[HTTPS, PROXIED_PORT]),
                     rule("sites", "allow", hosts=["*.origin.test"], proto="tcp", dst_ports=[DIRECT_PORT]),
                     rule(f"new-{next(self.numbers)}", "allow", hosts=[f"{next(self.numbers)}.example.test"]))
        for _ in range(NAMES_PER_STEP):
            self.assertTrue(self.resolve_new_name()[1].addresses)
        for _ in range(CONNECTIONS_PER_STEP):
            name, reply = self.resolve_new_name()
            self.exchange(reply.addresses[0], DIRECT_PORT, self.hello.replace(name_of(0).encode(), name.encode()))
            self.exchange(reply.addresses[0], PROXIED_PORT, f"GET / HTTP/1.1\r\nHost: {name}\r\n\r\n".encode())
        for _ in range(HANDSHAKES_PER_STEP):
            self.assertEqual(self.resolve_new_name("denied.test")[1].rcode, NXDOMAIN)
        with ThreadPoolExecutor(TLS_CLIENT_COUNT) as clients:
            self.assertEqual(set(clients.map(self.https_status, [self.resolve_new_name() for _ in range(HANDSHAKES_PER_STEP)])), {200})
        self.assertEqual(self.appliance.http("/metrics")[0], 200)
        self.api("GET", "/api/v1/audit/findings")

    def test_memory_stops_growing(self):
        self.step()  # This starts the proxy.
        pids = {"neuwerkd": self.appliance.daemon.pid, "poller": self.appliance.poller_pid(), "proxy": self.proxy_pid()}
        means = {name: [0] * PERIODS for name in pids}
        for period, _ in itertools.product(range(PERIODS), range(STEPS_PER_PERIOD)):
            end = time.monotonic() + PERIOD_MIN_S / STEPS_PER_PERIOD
            self.step()
            time.sleep(max(0, end - time.monotonic()))
            for name, pid in pids.items():
                means[name][period] += heap_mib(pid) / STEPS_PER_PERIOD
        for name, values in means.items():
            slope = statistics.linear_regression(range(WARM_UP_PERIODS, PERIODS), values[WARM_UP_PERIODS:]).slope
            measured(f"{name}: {slope:+.2f} MiB a period; means: {[round(each, 1) for each in values]}")
            with self.subTest(name):
                self.assertLess(slope, SLOPE_LIMIT_MIB)


if __name__ == "__main__":
    main()
