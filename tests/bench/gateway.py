"""Measures everyday traffic with the settings of `neuwerkctl setup`, beside nftables masquerade: scripts/bench gateway."""
import argparse
import contextlib
import os
import random
import sys
import time
from collections import defaultdict
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT, run  # noqa: E402
from labs import DEVICE_CORE, GENERATOR_CORE, napi_threads  # noqa: E402
from modes import masquerade  # noqa: E402

IDLE_S = 15  # The history is written once in this time.
# Title, method of Loads, units of a sample, and the goal for the peer's CPU time divided by ours.
CPU_ROWS = (("One MB of a download", "download", 1000, 1.05), ("An HTTPS connection under hosts", "https", 500, 0.8),
            ("A short TCP connection", "short_tcp", 4000, 1.05))
RATE_ROWS = (("A download, default offloads", "download", 2000, "MB/s"), ("HTTPS connections, default offloads", "https", 300, "per second"))


class Gateway:
    """A client and a server on one core, and a gateway between them."""

    def __init__(self, hold: contextlib.ExitStack, name: str) -> None:
        import everyday_loads  # These read NW_BIN_DIR.
        from lab import appliance, hosts
        self.name = name
        self.node = node = appliance.Appliance(f"bench-{name}", start=False)
        node.config |= {"policy": {"dns_binding": "strict"}, "dns": {"upstreams": [hosts.FAR]},
                        "dataplane": {"ports": [port | {"mode": "auto"} for port in appliance.PORTS["two-arm"]]}}
        hold.enter_context(node)
        self.interfaces = ((node.client, "eth0"), (node.internet, "eth0"), (node.gate, "inside"), (node.gate, "outside"))
        for host, interface in self.interfaces:
            host.run("ethtool", "-K", interface, "tx", "on", "gro", "off", check=True)  # the defaults of a veth
        self.loads = everyday_loads.Loads(hold, node.client, node.internet, node.directory)
        if name == "neuwerk":
            node.start()
            node.apply(everyday_loads.POLICY)
            self.loads.resolve()
            print("modes:", node.modes())
        else:
            node.gate.run("sysctl", "-qw", "net.ipv4.ip_forward=1", check=True)
            node.gate.run("nft", "-f", "-", input=masquerade(), check=True)
        self.processes = run("ip", "netns", "pids", node.gate.namespace).split()
        for process in self.processes:
            run("taskset", "-apc", DEVICE_CORE, process, check=False)  # A thread may just have ended.

    def imitate_cards(self) -> None:
        """The hosts send frames of 1500 bytes. The gateway merges them in threads on its own core, which can be timed."""
        for host, interface in self.interfaces:
            is_gateway, before = host is self.node.gate, napi_threads()
            host.run("ethtool", "-K", interface, "tx", "on" if is_gateway else "off", "gro", "on", check=True)
            steering = 0 if is_gateway else 1 << GENERATOR_CORE  # Merged packets bypass a host's thread.
            run("ip", "netns", "exec", host.namespace, "sh", "-ec",
                f"cd /sys/class/net/{interface}; echo 1 >threaded; echo {steering} >queues/rx-0/rps_cpus")
            for thread in napi_threads().keys() - before.keys():
                os.sched_setaffinity(int(thread), {DEVICE_CORE if is_gateway else GENERATOR_CORE})
                self.processes += [thread] * is_gateway

    def cpu_s(self) -> float:
        return sum(time.clock_gettime(~int(process) << 3 | 2) for process in self.processes)  # as clock_getcpuclockid(3)

    def rate(self, load: str, units: int) -> float:
        start = time.monotonic()
        return float(getattr(self.loads, load)(units)) / (time.monotonic() - start)

    def cost_us(self, load: str, units: int) -> float:
        start = self.cpu_s()
        done = self.loads.run_until_reported(load, units)
        return (self.cpu_s() - start) * 1e6 / done

    def idle_percent(self) -> float:
        start = self.cpu_s()
        time.sleep(IDLE_S)
        return 100 * (self.cpu_s() - start) / IDLE_S


def measure(gateways: list[Gateway], rounds: int) -> list[chart.Chart]:
    samples: dict[str, dict[str, list[float]]] = defaultdict(lambda: {gateway.name: [] for gateway in gateways})
    for title, load, units, _ in RATE_ROWS * rounds:
        for gateway in random.sample(gateways, len(gateways)):
            samples[title][gateway.name].append(gateway.rate(load, units))
    for gateway in gateways:
        gateway.imitate_cards()
    for title, load, units, _ in CPU_ROWS * rounds:
        for gateway in random.sample(gateways, len(gateways)):
            samples[title][gateway.name].append(gateway.cost_us(load, units))
    return [*(chart.Chart(title, "µs of the gateway's CPU", samples[title]) for title, *_ in CPU_ROWS),
            *(chart.Chart(title, unit, samples[title], is_less_better=False) for title, *_, unit in RATE_ROWS)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=7)
    chart.add_options(parser)
    options = parser.parse_args()
    if os.geteuid() or (os.cpu_count() or 1) < 2:
        sys.exit("bench: needs root (network namespaces, BPF) and two cores")
    os.environ["NW_BIN_DIR"] = str(options.build.resolve() / "bin")
    os.sched_setaffinity(0, {GENERATOR_CORE})
    with contextlib.ExitStack() as hold:
        gateways = [Gateway(hold, name) for name in ("neuwerk", "masquerade")]
        idle_percent = gateways[0].idle_percent()
        charts = measure(gateways, options.rounds)
    chart.print_ratios(charts)
    for each, (*_, goal) in zip(charts, CPU_ROWS, strict=False):
        chart.say_goal(f"{each.title}, work per CPU-second / masquerade", each.advantage("masquerade"), at_least=goal)
    chart.say_goal("idle appliance, % of a core", idle_percent, at_most=0.3)
    chart.write(options, charts, undrawn=[chart.Chart("Idle", "% of a core", {"neuwerk": [idle_percent]})])


if __name__ == "__main__":
    main()
