"""Counts a gateway's instructions in QEMU, beside nftables masquerade and flowtable: scripts/bench instructions."""
import argparse
import contextlib
import os
import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT  # noqa: E402
from modes import masquerade  # noqa: E402

FLOWTABLE = """table ip nw { flowtable fast { hook ingress priority 0; devices = { eth0, eth1 }; };
chain forward { type filter hook forward priority 0; meta l4proto { tcp, udp } flow add @fast; }; }\n"""
# Title, method of Loads, and units of a sample.
ROWS = (("A small UDP packet", "small_packets", 20_000), ("One MB of a download", "download", 300),
        ("An HTTPS connection under hosts", "https", 300), ("A short TCP connection", "short_tcp", 500))
WAYS = ("masquerade", "flowtable", "neuwerk")  # The peers run first, on a kernel whose settings Neuwerk has not changed.


class GuestGateway:
    """A guest with virtio cards between a client and a server. Each instruction takes 1 ns of its clock."""

    def __init__(self, hold: contextlib.ExitStack) -> None:
        import everyday_loads  # These read NW_BIN_DIR.
        from guest import Guest
        from lab import appliance, dns_proxy, hosts, qemu
        site = hold.enter_context(appliance.Appliance("bench-guest", start=False))
        ends = ((site.client, hosts.CLIENT, dns_proxy.PROXY), (site.internet, hosts.SERVER, hosts.APPLIANCE))
        for host, *_ in ends:
            host.run("ip", "link", "delete", "eth0", check=True)
        self.guest = Guest(site.directory / "guest", 1, [qemu.Tap(host, "eth0") for host, *_ in ends], "newer", with_nat=True,
                           counts_instructions=True)
        hold.callback(self.guest.close)
        for card, (host, address, gateway) in enumerate(ends):
            host.run("sh", "-ec", f"ip address add {address}/24 dev eth0; ip route add default via {gateway}", check=True)
            self.guest.run(f"ip link set eth{card} up; ip address add {gateway}/24 dev eth{card}")
        self.guest.run(f"ip route add default via {hosts.SERVER}")
        # Connections through flowtable fail now and then with the default range of client ports.
        site.client.run("sysctl", "-qw", "net.ipv4.ip_local_port_range=1024 65535", check=True)
        self.dns = f"dns: {{upstreams: [{hosts.FAR}]}}"
        self.loads = everyday_loads.Loads(hold, site.client, site.internet, site.directory)
        self.policy = everyday_loads.POLICY

    @contextlib.contextmanager
    def running(self, way: str, mode: str) -> Iterator[None]:
        if way == "neuwerk":
            self.guest.start_appliance("eth0", "eth1", self.policy, mode=mode, flow_lines=65536, more_config=self.dns)
            self.loads.resolve()
            print("mode:", self.guest.json("neuwerkctl -o json status")["mode"])
            yield
            self.guest.stop_appliance()
            return
        self.guest.write("/tmp/rules", (masquerade("eth1") + FLOWTABLE * (way == "flowtable")).encode())
        self.guest.run("nft -f /tmp/rules; echo 1 >/proc/sys/net/ipv4/ip_forward")
        yield
        self.guest.run("nft flush ruleset; echo 0 >/proc/sys/net/ipv4/ip_forward")

    def executed(self) -> int:
        now_ns, idle_ns = map(int, re.findall(r"(\d+) nsecs", self.guest.run("grep -E 'now at|idle_sleeptime' /proc/timer_list")))
        return now_ns - idle_ns

    def cost(self, load: str, units: int) -> float:
        """Subtracts the cost of reading the count. The periodic work of the gateway is included."""
        first, second, start = (self.executed() for _ in range(3))
        done = self.loads.run_until_reported(load, units)
        return (self.executed() - start - min(second - first, start - second)) / done


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--mode", choices=("auto", "native"), default="auto", help="of the data ports")
    chart.add_options(parser)
    options = parser.parse_args()
    if os.geteuid():
        sys.exit("bench: needs root (network namespaces)")
    os.environ["NW_BIN_DIR"] = str(options.build.resolve() / "bin")
    samples: dict[str, dict[str, list[float]]] = defaultdict(dict)
    with contextlib.ExitStack() as hold:
        gateway = GuestGateway(hold)
        for way in WAYS:
            with gateway.running(way, options.mode):
                for title, load, units in ROWS:
                    samples[title][way] = [gateway.cost(load, units) for _ in range(options.rounds)]
    charts = [chart.Chart(title, "instructions", dict(reversed(values.items()))) for title, values in samples.items()]
    chart.print_ratios(charts)
    chart.say_goal("small packets per instruction / flowtable", charts[0].advantage("flowtable"), at_least=1.05)
    chart.write(options, charts)


if __name__ == "__main__":
    main()
