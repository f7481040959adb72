"""Measures short TCP connections of several clients to one server: through the appliance and through nftables masquerade.

More connections than a server has ports for one address, each closed by the server first, so that it holds them in
TIME-WAIT. The two gateways alternate. Each round uses a new server port, so that earlier rounds do not affect it.
"""
import argparse
import json
import os
import random
import shutil
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT, inside, run, shell  # noqa: E402
from modes import masquerade  # noqa: E402

FOLDER = Path("/run/neuwerk-bench-connections")
SERVER = "198.51.100.10"
POLICY = "default_policy: allow\nsource_groups: []\n"


class Way:
    """Three hosts, with the appliance or the plain kernel in the middle."""

    def __init__(self, name, binaries, client_count):
        self.name, self.binaries = name, binaries
        self.prefix = f"nw-connections-{name}"
        self.folder = FOLDER / name
        self.sources = [f"10.0.0.{2 + number}" for number in range(client_count)]
        shell(f"nw_topology_up {self.prefix} two-arm")
        for source in self.sources[1:]:
            run("ip", "-n", f"{self.prefix}-client", "address", "add", f"{source}/24", "dev", "eth0")
        router = f"{self.prefix}-appliance"
        if name == "neuwerk":
            self.folder.mkdir()
            (self.folder / "policy.yaml").write_text(POLICY)
            shell(f"nw_appliance_configure {self.folder} two-arm; nw_appliance_start {self.folder} {router} {binaries}")
        else:
            run(*inside(router, "sysctl", "-qw", "net.ipv4.ip_forward=1"))
            run(*inside(router, "nft", "-f", "-"), input=masquerade())
        for source in self.sources:  # resolves the neighbours
            run(*inside(f"{self.prefix}-client", "ping", "-c", "3", "-i", "0.2", "-W", "1", "-I", source, SERVER))

    def measure(self, port, count, at_once):
        server = subprocess.Popen(inside(f"{self.prefix}-internet", self.binaries / "nw_connections", "serve", port),
                                  stdout=subprocess.PIPE, text=True)
        try:
            server.stdout.readline()
            return json.loads(run(*inside(f"{self.prefix}-client", self.binaries / "nw_connections", "connect", SERVER,
                                          port, count, at_once, *self.sources)))
        finally:
            server.kill()
            server.wait()


def clean():
    shell(f"nw_appliance_stop {FOLDER}/neuwerk nw-connections-neuwerk-appliance; "
          "nw_topology_down nw-connections-neuwerk; nw_topology_down nw-connections-masquerade")
    shutil.rmtree(FOLDER, ignore_errors=True)


def measure_all(arguments):
    binaries = Path(arguments.build).resolve() / "bin"
    ways = [Way(name, binaries, arguments.clients) for name in ("neuwerk", "masquerade")]
    print(f"{arguments.count} connections of {arguments.clients} clients to one server, {arguments.at_once} at once\n"
          f"{'':14}{'completed':>10}{'failed':>8}{'late':>7}{'seconds':>9}{'per second':>12}")
    incomplete, rates = 0, {way.name: [] for way in ways}
    for number in range(arguments.rounds):
        for way in random.sample(ways, len(ways)):
            seen = way.measure(8000 + number, arguments.count, arguments.at_once)
            print(f"{way.name:14}{seen['completed']:10}{seen['failed']:8}{seen['late']:7}{seen['seconds']:9.1f}"
                  f"{seen['completed'] / seen['seconds']:12.0f}", flush=True)
            rates[way.name].append(seen["completed"] / seen["seconds"])
            incomplete += way.name == "neuwerk" and seen["completed"] != arguments.count
    print("late: took longer than 0.9 s, as after a lost or refused SYN")
    chart.write(arguments, [chart.Chart("Short TCP connections to one server", "per second", rates, is_less_better=False)])
    return incomplete


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=str(ROOT / "build/release"), help="the build folder")
    parser.add_argument("--count", type=int, default=100_000)
    parser.add_argument("--clients", type=int, default=5)
    parser.add_argument("--at-once", type=int, default=50)
    parser.add_argument("--rounds", type=int, default=3)
    chart.add_options(parser)
    arguments = parser.parse_args()
    if os.geteuid():
        sys.exit("bench: needs root: network namespaces, BPF")
    clean()  # removes the leftovers of an interrupted run
    FOLDER.mkdir()
    try:
        return 1 if measure_all(arguments) else 0
    finally:
        clean()


if __name__ == "__main__":
    sys.exit(main())
