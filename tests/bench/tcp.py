"""Measures TCP throughput and round-trip time through the appliance and through nftables masquerade: scripts/bench tcp."""
import argparse
import json
import os
import random
import re
import statistics
import subprocess
import sys
import time
from collections import defaultdict
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT, inside, run  # noqa: E402
from connections import FOLDER, SERVER, Way, clean  # noqa: E402

SERVERS = (["iperf3", "--server"], ["sockperf", "server", "--tcp"])
LISTEN_TIMEOUT_S = 10


def start_servers(namespace: str) -> None:
    """The servers end with their namespace."""
    for words in SERVERS:
        subprocess.Popen(inside(namespace, "taskset", "-c", 1, *words), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    deadline = time.monotonic() + LISTEN_TIMEOUT_S
    while len(run(*inside(namespace, "ss", "-Hlt")).splitlines()) < len(SERVERS):
        if time.monotonic() > deadline:
            sys.exit("bench: iperf3 or sockperf did not start")
        time.sleep(0.05)


def measure(namespace: str, seconds: int) -> dict[tuple[str, str], float]:
    """Returns one sample for each title and unit."""
    client = inside(namespace, "taskset", "-c", 0)
    download = json.loads(run(*client, "iperf3", "--client", SERVER, "--reverse", "--time", seconds, "--json"))
    report = run(*client, "sockperf", "ping-pong", "--tcp", "--full-rtt", "--ip", SERVER, "--time", seconds)
    percentiles = dict(re.findall(r"percentile (\S+) = *([\d.]+)", report))
    return {("One TCP download", "Mbit/s"): download["end"]["sum_received"]["bits_per_second"] / 1e6,
            ("TCP round trip, median", "µs"): float(percentiles["50.000"]),
            ("TCP round trip, p99", "µs"): float(percentiles["99.000"])}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=2)
    chart.add_options(parser)
    options = parser.parse_args()
    if os.geteuid() or (os.cpu_count() or 1) < 2:
        sys.exit("bench: needs root (network namespaces, BPF) and two cores")
    samples: dict[tuple[str, str], dict[str, list[float]]] = defaultdict(lambda: {"neuwerk": [], "masquerade": []})
    clean()  # removes the leftovers of an interrupted run
    FOLDER.mkdir()
    try:
        ways = [Way(name, options.build.resolve() / "bin", 1) for name in ("neuwerk", "masquerade")]
        for way in ways:
            start_servers(f"{way.prefix}-internet")
        for _ in range(options.rounds):
            for way in random.sample(ways, len(ways)):
                for row, value in measure(f"{way.prefix}-client", options.seconds).items():
                    samples[row][way.name].append(value)
    finally:
        clean()
    print(f"{'':34}{'neuwerk':>12}{'masquerade':>12}{'ratio':>8}")
    for row, values in samples.items():
        ours, peer = map(statistics.median, values.values())
        print(f"{', '.join(row):34}{ours:12,.1f}{peer:12,.1f}{ours / peer:8.2f}")
    chart.write(options, [chart.Chart(title, unit, values, is_less_better=unit == "µs") for (title, unit), values in samples.items()])


if __name__ == "__main__":
    main()
