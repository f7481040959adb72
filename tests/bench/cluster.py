#!/usr/bin/env python3
"""scripts/bench cluster: three members against Debian's etcd-server on three members, in one run on one machine.

Durable 256-byte writes by 1, 16 and 64 clients (wrk, TLS to the leader, mTLS between the peers, on both); the time from
the loss of the leader to the next committed write; and from the acknowledged PUT of a policy to the first packet that
passes by it, on each node. Rounds are interleaved; the median counts. Writes begin when all connections are open.
With --stress-minutes also: elections that nothing but busy processors caused.
"""
import argparse
import base64
import contextlib
import json
import os
import random
import statistics
import subprocess
import threading
import time
from pathlib import Path

import chart
from lab.certificates import certify
from wrk import goal, wrk

ROOT = Path(__file__).resolve().parents[2]

CLIENT_COUNTS = (1, 16, 64)
ACCOUNT_COUNT = 4 * max(CLIENT_COUNTS)  # no client writes to the account of another
VALUE_BYTES = 256
CONNECT_S = 2  # for the TLS handshakes before each round
WRITES_GOALS = {1: 1.3, 64: 3.0}  # clients: times the writes of etcd
P99_GOALS = {64: 0.8}  # clients: times the p99 of etcd
FAILOVER_GOAL_S, ENFORCED_GOAL_MS = 0.5, 50.0
API_PORT, ETCD_CLIENT_PORT, ETCD_PEER_PORT, PROBE_PORT = 8443, 2379, 2380, 7500
BENCH_ADDRESS = "192.168.100.1"  # of the client, on the management network
STRESS_PROCESSES, STRESS_CLIENTS = 4, 16
HEARTBEAT_MS, ETCD_ELECTION_MS = 100, 500  # etcd refuses less than five heartbeats; ours: 400


def beside(cluster):
    """Words before a command that runs on the management network."""
    return ["nsenter", f"--net=/run/netns/{cluster.switch}"]


class Ours:
    name = "neuwerk"

    def __init__(self, cluster, directory):
        self._cluster = cluster
        self._token = cluster.leader().api("POST", "/api/v1/local/tokens", {"sub": "bench", "roles": ["admin"]})[1]["token"]
        self._paths = directory / "paths"
        made = [cluster.leader().api("POST", "/api/v1/service-accounts", {"name": f"b{n}", "role": "readonly"})[1]
                for n in range(ACCOUNT_COUNT)]
        self._paths.write_text("".join(f"/api/v1/service-accounts/{each['id']}\n" for each in made))
        frame = len('{"name":"bench","description":"","role":"readonly"}') + 10
        self._body = '{"name":"bench","description":"%d ' + "x" * (VALUE_BYTES - frame) + '","role":"readonly"}'

    def write(self, seconds, clients, **more):
        address = self._cluster.leader().address
        return wrk(beside(self._cluster), f"https://{address}:{API_PORT}/", seconds, clients, method="PUT", token=self._token,
                   path_file=self._paths, body_form=self._body, **more)


class Etcd:
    """Three etcd-server processes beside the appliances, in the same namespaces."""
    name = "etcd"

    def __init__(self, cluster, directory):
        self._cluster, self._directory, self._children = cluster, directory / "etcd", []

    def __enter__(self):
        self._directory.mkdir()
        self._certify()
        members = ",".join(f"n{node.number}=https://{node.address}:{ETCD_PEER_PORT}" for node in self._cluster.nodes)
        for node in self._cluster.nodes:
            self._start(node, members)
        self._await_leader()
        return self

    def __exit__(self, *_):
        for child in self._children:
            child.terminate()
        for child in self._children:
            child.wait()

    def _certify(self):
        certify(self._directory, "node", certify(self._directory, "ca"), [node.address for node in self._cluster.nodes])

    def _start(self, node, members):
        mine = lambda port: f"https://{node.address}:{port}"
        files = [str(self._directory / name) for name in ("node.crt", "node.key", "ca.crt")]
        words = ["etcd", "--name", f"n{node.number}", "--data-dir", self._directory / f"n{node.number}",
                 "--listen-client-urls", mine(ETCD_CLIENT_PORT), "--advertise-client-urls", mine(ETCD_CLIENT_PORT),
                 "--listen-peer-urls", mine(ETCD_PEER_PORT), "--initial-advertise-peer-urls", mine(ETCD_PEER_PORT),
                 "--initial-cluster", members, "--initial-cluster-state", "new", "--cert-file", files[0],
                 "--key-file", files[1], "--peer-cert-file", files[0], "--peer-key-file", files[1],
                 "--peer-trusted-ca-file", files[2], "--peer-client-cert-auth", "--heartbeat-interval", HEARTBEAT_MS,
                 "--election-timeout", ETCD_ELECTION_MS, "--logger", "zap", "--log-level", "error"]
        with open(self._directory / f"n{node.number}.log", "wb") as log:
            self._children.append(subprocess.Popen(node.gate.command(*words), stdin=subprocess.DEVNULL, stdout=log,
                                                   stderr=log))

    def _status(self, node):
        words = [*beside(self._cluster), "curl", "-sk", "--max-time", "2", "-d", "{}",
                 f"https://{node.address}:{ETCD_CLIENT_PORT}/v3/maintenance/status"]
        with contextlib.suppress(ValueError):
            return json.loads(subprocess.run(words, capture_output=True, text=True).stdout)
        return {}

    def _await_leader(self):
        from lab.appliance import eventually
        self._leader = eventually(lambda: next((node for node in self._cluster.nodes if (status := self._status(node))
                                                and status.get("leader") == status["header"]["member_id"]), None),
                                  "etcd has a leader")

    def write(self, seconds, clients, **more):
        value = base64.b64encode(random.randbytes(VALUE_BYTES)).decode()
        key = base64.b64encode(b"bench").decode()
        return wrk(beside(self._cluster), f"https://{self._leader.address}:{ETCD_CLIENT_PORT}/v3/kv/put", seconds, clients,
                   method="POST", path="/v3/kv/put", body_form=f'{{"key":"{key}","value":"{value}"}}', **more)


def writes(cluster, directory, rounds, seconds):
    numbers, charts = {}, []
    ours = Ours(cluster, directory)
    with Etcd(cluster, directory) as etcd:
        for clients in CLIENT_COUNTS:
            results = {side.name: [] for side in (ours, etcd)}
            for _ in range(rounds):
                for side in (ours, etcd):
                    results[side.name].append(side.write(seconds, clients, connect_s=CONNECT_S))
            for name, each in results.items():
                middle = {key: statistics.median(one[key] for one in each) for key in ("per_s", "p50_us", "p99_us")}
                numbers[f"{name}_{clients}"] = middle
                print(f"{name:8} {clients:3} clients {middle['per_s']:9,.0f} writes/s   p50 {middle['p50_us'] / 1000:7.2f} ms"
                      f"   p99 {middle['p99_us'] / 1000:7.2f} ms", flush=True)
            ratio = statistics.median(a["per_s"] / b["per_s"] for a, b in zip(results["neuwerk"], results["etcd"]))
            numbers[f"ratio_{clients}"] = ratio
            charts.append(chart.Chart(f"Durable writes on three nodes, {clients} at a time", "per second",
                                      {name: [one["per_s"] for one in each] for name, each in results.items()}, is_less_better=False))
            met = f"   {goal(ratio >= WRITES_GOALS[clients])}: at least {WRITES_GOALS[clients]} x" if clients in WRITES_GOALS else ""
            print(f"neuwerk / etcd, {clients:3} clients {ratio:6.2f} x{met}", flush=True)
            tail = statistics.median(a["p99_us"] / b["p99_us"] for a, b in zip(results["neuwerk"], results["etcd"]))
            numbers[f"p99_ratio_{clients}"] = tail
            met = f"   {goal(tail <= P99_GOALS[clients])}: at most {P99_GOALS[clients]} x" if clients in P99_GOALS else ""
            print(f"p99 / etcd's,   {clients:3} clients {tail:6.2f} x{met}", flush=True)
    return numbers, charts


def stress(cluster, directory, minutes):
    """Elections while busy processes and writes compete for the processors; every one of them is spurious."""
    ours = Ours(cluster, directory)
    before = cluster.leader().info()["term"]
    load = subprocess.Popen(["stress-ng", "--cpu", str(STRESS_PROCESSES), "--quiet"])
    try:
        written = ours.write(round(minutes * 60), STRESS_CLIENTS, may_fail=True)
    finally:
        load.terminate()
        load.wait()
    elections = cluster.leader().info()["term"] - before
    print(f"{minutes:g} minutes of stress-ng --cpu {STRESS_PROCESSES} and {written['per_s']:,.0f} writes/s "
          f"(p99 {written['p99_us'] / 1000:.0f} ms, {written['bad']} refused): {elections} elections   "
          f"{goal(elections == 0)}: none", flush=True)
    return {"stress_minutes": minutes, "stress_elections": elections, "stress_refused": written["bad"]}


def failovers(cluster, count):
    """Seconds from the kill of the leader to the next write that a survivor acknowledges."""
    gaps = []
    for number in range(count):
        leader = cluster.leader()
        survivors = [node for node in cluster.nodes if node is not leader]
        leader.daemon.kill()
        begin = time.monotonic()
        attempt = 0
        while True:
            node = survivors[attempt % 2]
            attempt += 1
            status, _, _ = node.api("PUT", "/api/v1/settings/performance-mode", {"enabled": number % 2 == 0}, timeout_s=5)
            if status == 200:
                break
        gaps.append(time.monotonic() - begin)
        leader.start()
        cluster.await_voters(len(cluster.nodes))
    worst = max(gaps)
    print(f"leader loss to next committed write: p50 {statistics.median(gaps):.2f} s, worst of {count} {worst:.2f} s   "
          f"{goal(worst <= FAILOVER_GOAL_S)}: worst at most {FAILOVER_GOAL_S} s", flush=True)
    return {"failover_p50_s": statistics.median(gaps), "failover_worst_s": worst}


class Probe(threading.Thread):
    """Sends a datagram each millisecond through a node and remembers when an echo came."""

    def __init__(self, node):
        import socket

        from lab.hosts import FAR
        super().__init__(daemon=True)
        self._socket = node.client.socket(socket.SOCK_DGRAM)
        self._socket.settimeout(0.001)
        self._to = (FAR, PROBE_PORT)
        self.last_echo = 0.0
        self.first_since = None  # of a moment that wait_from() named
        self._since = float("inf")
        self._enough = False
        self.start()

    def run(self):
        while not self._enough:
            with contextlib.suppress(OSError):
                self._socket.sendto(b"?", self._to)
                self._socket.recv(64)
                now = time.monotonic()
                self.last_echo = now
                if self.first_since is None and now >= self._since:
                    self.first_since = now

    def wait_from(self, moment):
        self.first_since, self._since = None, moment

    def end(self):
        self._enough = True
        self.join(2)
        self._socket.close()


def enforcement(cluster, count):
    """Milliseconds from the acknowledgement of a policy to the first echo by it, on every node."""
    from lab.appliance import eventually, policy_of, rule
    from lab.hosts import UdpServer
    servers = [UdpServer(node.internet, PROBE_PORT) for node in cluster.nodes]
    probes = [Probe(node) for node in cluster.nodes]
    allow = policy_of(rule("probe", "allow", proto="udp", dst_ports=[PROBE_PORT]))
    deny = policy_of(rule("probe", "deny", proto="udp", dst_ports=[PROBE_PORT]))
    took_ms = []
    try:
        for _ in range(count):
            assert cluster.nodes[0].api("PUT", "/api/v1/policy", deny)[0] == 200
            eventually(lambda: time.monotonic() - max(probe.last_echo for probe in probes) > 0.2, "all denied")
            for probe in probes:
                probe.wait_from(0.0)
            assert cluster.nodes[0].api("PUT", "/api/v1/policy", allow)[0] == 200
            acknowledged = time.monotonic()
            for probe in probes:
                eventually(lambda probe=probe: probe.first_since, "allowed")
                took_ms.append(max(0.0, (probe.first_since - acknowledged) * 1000))
    finally:
        for each in probes:
            each.end()
        for each in servers:
            each.close()
    p99 = sorted(took_ms)[int(len(took_ms) * 0.99)]
    print(f"policy acknowledged to first packet by it: p50 {statistics.median(took_ms):.1f} ms, p99 {p99:.1f} ms "
          f"({len(took_ms)} samples on {len(probes)} nodes)   {goal(p99 <= ENFORCED_GOAL_MS)}: p99 at most "
          f"{ENFORCED_GOAL_MS:.0f} ms", flush=True)
    return {"enforced_p50_ms": statistics.median(took_ms), "enforced_p99_ms": p99}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4, help="of each measurement of writes")
    parser.add_argument("--kills", type=int, default=100)
    parser.add_argument("--policies", type=int, default=50)
    parser.add_argument("--stress-minutes", type=float, default=0, help="writes beside stress-ng; the goal is for 10")
    chart.add_options(parser)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release", help="the build folder")
    options = parser.parse_args()
    os.environ["NW_BIN_DIR"] = str(options.build.resolve() / "bin")
    from lab.cluster import Cluster
    cluster = Cluster("bench", prepare=lambda node: node.config.update(http={"bind": f"{node.address}:{API_PORT}"}))
    with cluster:
        directory = cluster.nodes[0].directory / "bench"
        directory.mkdir()
        subprocess.run(["ip", "-n", cluster.switch, "address", "add", f"{BENCH_ADDRESS}/24", "dev", "bridge"], check=True)
        numbers, charts = writes(cluster, directory, options.rounds, options.seconds) if options.rounds else ({}, [])
        if options.stress_minutes:
            numbers |= stress(cluster, directory, options.stress_minutes)
        if options.kills:
            numbers |= failovers(cluster, options.kills)
        if options.policies:
            numbers |= enforcement(cluster, options.policies)
    chart.write(options, charts, numbers)


if __name__ == "__main__":
    main()
