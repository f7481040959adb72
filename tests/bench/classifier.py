"""Measures compile time, size and XDP lookup time of large policies, beside a decision diagram: scripts/bench classifier."""
import argparse
import json
import lzma
import statistics
import subprocess
import sys
from pathlib import Path

import chart

ROOT = Path(__file__).resolve().parents[2]
INVENTED = (1000, 10_000, 50_000)
GOALS = {1000: (0.1, 100), 10_000: (0.5, 120), 100_000: (3.0, 200)}  # up to so many rules: seconds to compile, ns of a lookup
BYTES_GOAL, PEAK_GOAL_MIB, IPV6_RATIO_GOAL = 200, 300, 1.5
Figures = dict[str, float]


def measure(options: argparse.Namespace, source: Path | int) -> Figures:
    words = [options.build / "bin" / "nw_lookups", options.build / "bpf" / "bench_lookup.bpf.o", str(options.packets)]
    if isinstance(source, int):
        filters = b""
        words.append(str(source))
    else:
        filters = lzma.decompress(source.read_bytes()) if source.suffix == ".xz" else source.read_bytes()
    done = subprocess.run(words, input=filters, stdout=subprocess.PIPE, check=False)
    if done.returncode:
        sys.exit(f"{source}: not measured")
    return json.loads(done.stdout.splitlines()[-1])


def wrong(of: Figures) -> int:
    return int(of["mismatches"] + of["ipv6_mismatches"])


def row(name: str, of: Figures) -> str:
    peer = f"{of['diagram_ns'] / of['ns_4096']:9.1f}x{of['diagram_bytes'] / of['bytes']:7.1f}x" if "diagram_ns" in of else f"{'too large':>18}"
    return (f"{name:14}{of['rules']:7}{of['compile_s']:8.2f} s{of['peak_mib']:5} MiB{of['bytes'] / of['rules']:7.0f}"
            f"{of['ns_64']:8}{of['ns_4096']:7}{of['ns_131072']:8}{peer}"
            f"{of['ipv6_compile_s']:8.2f} s{of['ipv6_bytes'] / of['rules']:7.0f}{of['ipv6_ns']:6}{wrong(of):7}")


def say_goal(what: str, values: list[float], goal: float) -> None:
    within = sum(value <= goal for value in values)
    print(f"goal: {what}: median {statistics.median(values):.3g}, worst {max(values):.3g}, wanted at most {goal}: "
          f"{'PASS' if within == len(values) else f'MISS in {len(values) - within} of {len(values)}'}")


def by_size(results: list[Figures]) -> dict[int, list[Figures]]:
    return {size: those for size in GOALS if (those := [each for each in results if size / 10 < each["rules"] <= size])}


def charts(results: list[Figures]) -> list[chart.Chart]:
    """A sample is one set of rules."""
    return [chart.Chart(title, unit, {f"neuwerk, {size:,} rules, {family}": [each[figure] for each in those]
                                      for size, those in by_size(results).items() for family, figure in zip(("IPv4", "IPv6"), figures, strict=True)})
            for title, unit, *figures in (("Lookup time in XDP, 4,096 keys", "ns", "ns_4096", "ipv6_ns"),
                                          ("Compile time", "seconds", "compile_s", "ipv6_compile_s"))]


def report(results: list[Figures]) -> None:
    for size, those in by_size(results).items():
        seconds, ns = GOALS[size]
        say_goal(f"{size:,} rules, seconds to compile", [each["compile_s"] for each in those], seconds)
        say_goal(f"{size:,} rules, ns of a lookup with 4,096 keys", [each["ns_4096"] for each in those], ns)
    chart.say_goal("IPv6 lookup time relative to IPv4, median set", statistics.median(each["ipv6_ns"] / each["ns_4096"] for each in results),
                   at_most=IPV6_RATIO_GOAL)
    say_goal("bytes a rule and half", [each["bytes"] / each["rules"] for each in results], BYTES_GOAL)
    say_goal("MiB while compiling", [each["peak_mib"] for each in results], PEAK_GOAL_MIB)
    print(f"{sum(each['packets'] for each in results):,} packets of IPv4 and {sum(each['ipv6_packets'] for each in results):,} of IPv6 in XDP, "
          f"{sum(map(wrong, results))} decided otherwise than by the list")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, help="filter sets of ClassBench, plain or .xz; without any, random ones")
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--packets", type=int, default=100_000, help="of each set that XDP is checked with")
    chart.add_options(parser)
    options = parser.parse_args()
    print(f"{'':47}{'ns a lookup, by keys':>23}{'a diagram takes':>18}{'the same as IPv6':>23}\n"
          f"{'':14}{'rules':>7}{'compile':>10}{'peak':>9}{'B/rule':>7}{64:8}{4096:7}{131072:8}{'time':>10}{'bytes':>8}{'compile':>10}{'B/rule':>7}{'ns':>6}{'wrong':>7}")
    results = {}
    for source in options.files or INVENTED:
        name = "random" if isinstance(source, int) else source.stem
        results[str(source)] = measure(options, source)
        print(row(name, results[str(source)]), flush=True)
    report(list(results.values()))
    chart.write(options, charts(list(results.values())), {"sets": results})
    return int(any(map(wrong, results.values())))


if __name__ == "__main__":
    sys.exit(main())
