"""Compares two workers of the poller with one, and measures their time under the lock: scripts/bench workers.

A load generator would need one of two cores. So the poller is stopped while its queues fill, and the time counts from the first
frame that it then sends to the last.
"""
import argparse
import contextlib
import json
import os
import random
import signal
import socket
import statistics
import struct
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT, run  # noqa: E402
from timed_gateway import prepare_process  # noqa: E402

CORES = {0, 1}
SYN_COUNT, HELLO_COUNT = 800, 200  # Longer queues would be subject to fair shares.
SYN, PUSH_ACK, SEGMENT_BYTES = 0x02, 0x18, 1448
CLIENT_PORTS = range(2000, 65536)
DRAIN_S, GAIN_GOAL = 0.1, 1.5


def frame(port: int, sequence: int, flags: int, payload: bytes = b"") -> bytes:
    from lab.hosts import CLIENT, FAR
    from lab.traffic import checksum
    addresses = socket.inet_aton(CLIENT) + socket.inet_aton(FAR)
    ip = struct.pack("!BBHHHBB", 0x45, 0, 40 + len(payload), 0, 0x4000, 64, socket.IPPROTO_TCP)
    tcp = struct.pack("!HHIIBBH", port, 443, sequence, flags != SYN, 5 << 4, flags, 512)
    pseudo = addresses + struct.pack("!HH", socket.IPPROTO_TCP, 20 + len(payload))
    return (bytes.fromhex("020000000101 020000000102 0800") + ip + struct.pack("!H", checksum(ip + addresses)) + addresses +
            tcp + struct.pack("!HH", checksum(pseudo + tcp + payload + bytes(len(payload) % 2)), 0) + payload)


class Gateway:
    """An appliance with two queues on each port. Its poller sees `workers` cores at its start, and may then use both."""

    def __init__(self, hold: contextlib.ExitStack, build: Path, mode: str, workers: int) -> None:
        from https_loads import ADDRESSES, NAME, POLICY  # These read NW_BIN_DIR.
        from lab import appliance, client_hellos, dns_proxy, hosts
        self._node = node = appliance.Appliance(f"bench-workers-{mode}-{workers}", start=False)
        node.config |= {"dns": {"upstreams": [hosts.FAR]},
                        "dataplane": {"ports": [port | {"mode": mode} for port in appliance.PORTS["two-arm"]]}}
        hold.enter_context(node)
        for host, interface in ((node.client, "eth0"), (node.internet, "eth0"), (node.gate, "inside"), (node.gate, "outside")):
            host.run("ethtool", "-L", interface, "rx", 2, "tx", 2, check=True)
        self._pins = node.bpffs.parent / "arrivals"
        run("bpftool", "prog", "load", build / "bpf/bench_arrivals.bpf.o", self._pins, "pinmaps", f"{self._pins}_maps")
        node.internet.run("bpftool", "net", "attach", "xdpdrv", "pinned", self._pins, "dev", "eth0", "overwrite", check=True)
        hold.enter_context(contextlib.closing(dns_proxy.Upstream(node.internet))).add(NAME, ADDRESSES[NAME], 3600)
        os.sched_setaffinity(0, sorted(CORES)[:workers])
        node.start()
        os.sched_setaffinity(0, CORES)
        node.apply(appliance.ALLOW_ALL)
        node.warm_up()
        node.apply(POLICY)
        dns_proxy.exchange(node.client, dns_proxy.query(NAME))
        if f"workers: {workers}" not in node.log():
            sys.exit(f"bench: the poller does not have {workers} workers")
        for process in run("ip", "netns", "pids", node.gate.namespace).split():
            run("taskset", "-apc", "0,1", process, check=False)  # A thread may just have ended.
        self._poller, self._hello, self._next_port = node.poller_pid(), client_hellos.hello_of(NAME), CLIENT_PORTS.start
        self._wire = hold.enter_context(node.client.socket(socket.SOCK_RAW, family=socket.AF_PACKET))

    def _locked_ns(self) -> int:
        return int(self._node.dump("slow_path")[0]["value"]["locked_ns"])

    def _drain_us(self, frames: list[bytes], connections: int) -> tuple[float, float]:
        """Returns the µs for each connection: in all, and under the lock."""
        entry, locked_ns = ("pinned", f"{self._pins}_maps/arrivals", "key", 0, 0, 0, 0), self._locked_ns()
        run("bpftool", "map", "update", *entry, "value", *[0] * 24)
        os.kill(self._poller, signal.SIGSTOP)
        try:
            for each in frames:
                self._wire.sendto(each, ("eth0", 0))
        finally:
            os.kill(self._poller, signal.SIGCONT)
        time.sleep(DRAIN_S)
        cores = [each["value"] for each in json.loads(run("bpftool", "-j", "map", "lookup", *entry))["formatted"]["values"] if each["value"]["count"]]
        if (arrived := sum(each["count"] for each in cores)) != len(frames):
            sys.exit(f"bench: {self._node.prefix}: {arrived} of {len(frames)} frames arrived within {DRAIN_S} s; is the machine busy?")
        took_ns = max(each["last_ns"] for each in cores) - min(each["first_ns"] for each in cores)
        return took_ns / 1000 / connections, (self._locked_ns() - locked_ns) / 1000 / connections

    def sample(self) -> tuple[float, float]:
        """Returns the µs for a SYN and a ClientHello in two segments, and the share of them in which the lock was held."""
        ports = range(self._next_port, self._next_port + SYN_COUNT)
        self._next_port = ports.stop
        syn = self._drain_us([frame(port, 0, SYN) for port in ports], SYN_COUNT)
        hello = self._drain_us([frame(port, 1 + at, PUSH_ACK, self._hello[at:at + SEGMENT_BYTES])
                                for port in ports[:HELLO_COUNT] for at in range(0, len(self._hello), SEGMENT_BYTES)], HELLO_COUNT)
        return syn[0] + hello[0], (syn[1] + hello[1]) / (syn[0] + hello[0])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=21, choices=range(1, len(CLIENT_PORTS) // SYN_COUNT), metavar="ROUNDS")
    chart.add_options(parser)
    options = parser.parse_args()
    prepare_process(options.build)
    with contextlib.ExitStack() as hold:
        gateways = {(mode, workers): Gateway(hold, options.build, mode, workers) for mode in ("generic", "native") for workers in (1, 2)}
        samples: dict[tuple[str, int], list[tuple[float, float]]] = {key: [] for key in gateways}
        for _ in range(options.rounds):
            for key in random.sample(list(gateways), len(gateways)):
                samples[key].append(gateways[key].sample())
    charts = []
    for mode in ("generic", "native"):
        (one_us, shares), (two_us, _) = (zip(*samples[mode, workers], strict=True) for workers in (1, 2))
        charts.append(chart.Chart(f"A new HTTPS connection with two workers, {mode} mode", "µs", {"neuwerk": two_us, "one worker": one_us}))
        print(f"{mode}: one worker takes {statistics.median(one_us):.1f} µs, and holds the lock for {chart.spread(shares)} of that time")
        chart.say_goal(f"new connections with two workers / one, {mode} mode", charts[-1].advantage("one worker"), at_least=GAIN_GOAL)
    chart.write(options, charts)


if __name__ == "__main__":
    main()
