"""Measures new flows per CPU-second beside nftables masquerade, then holds millions of flows: scripts/bench flows."""
import argparse
import random
import re
import statistics
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT, inside, run  # noqa: E402
from labs import KernelLab, NeuwerkLab, progress, scratch  # noqa: E402
from modes import ALLOWED, MASQUERADE  # noqa: E402

OURS = "neuwerk"
BATCH_FLOWS = 200_000  # conntrack holds 262,144 by default
WARMING_FLOWS = 4096
BRIEF_S, RECLAIMED_S = 2, 7  # the idle timeout; the time from then until the flow entries are free
MANY_FLOWS = 1_000_000
INITIAL_ENTRIES = 1 << 20  # the default
GROWING_FLOWS_PER_S = 100_000  # what `dataplane.miss_rate` lets one core begin by default
FULLEST_FLOWS = 2_800_000  # just before a table of 8,388,608 entries doubles
RATE_GOAL, AMONG_MANY_GOAL = 2.0, 0.18


def entries_for(flow_count: int) -> int:
    """Returns a table size at which at most half of the entries are in use."""
    return 1 << (4 * flow_count - 1).bit_length()


def new_flows(kernel: KernelLab, ours: NeuwerkLab, rounds: int) -> dict[str, list[float]]:
    """Both flow tables are empty at the start of each round. Flow expiry is not measured."""
    samples: dict[str, list[float]] = {OURS: [], MASQUERADE.name: []}
    for number in range(rounds):
        for name, lab in random.sample([(OURS, ours), (MASQUERADE.name, kernel)], 2):
            progress(f"round {number + 1} of {rounds}: {name}")
            run(*inside(kernel.appliance, "conntrack", "--flush"))
            time.sleep(BRIEF_S + RECLAIMED_S if name == OURS else 0)
            samples[name].append(1e9 / lab.begin_flows(WARMING_FLOWS + number * BATCH_FLOWS, BATCH_FLOWS))
    progress("")
    median = {name: statistics.median(values) for name, values in samples.items()}
    for name, values in samples.items():
        print(f"{name:20}{median[name]:12,.0f} new flows a CPU-second, {min(values):,.0f} to {max(values):,.0f}")
    chart.say_goal("new flows, neuwerk / masquerade", median[OURS] / median[MASQUERADE.name], at_least=RATE_GOAL)
    return samples


def hold(ours: NeuwerkLab, count: int) -> None:
    """The table grows meanwhile; a first packet that is lost ends the run."""
    begin, step = time.monotonic(), GROWING_FLOWS_PER_S // 4
    for first in range(0, count, step):
        time.sleep(max(0.0, begin + first / GROWING_FLOWS_PER_S - time.monotonic()))
        ours.begin_flows(first, min(step, count - first))
    seconds = time.monotonic() - begin
    lines = sum(1 for _ in (ours.folder / "bpffs/neuwerk").glob("flow_table*")) * INITIAL_ENTRIES
    print(f"{count:,} flows began in {seconds:.0f} s, none lost; the table grew from {INITIAL_ENTRIES:,} to {lines:,} lines")
    before = ours.counters()["handed_to_poller"]
    again_ns = ours.begin_flows(0, count)
    lost = ours.counters()["handed_to_poller"] - before
    resident = re.search(r"^RssAnon:\s*(\d+)", Path(f"/proc/{ours.poller[0]}/status").read_text(), re.MULTILINE)
    assert resident
    print(f"a second packet of each: all arrived, {again_ns:.0f} ns each, {lost} met the poller; "
          f"{64 * lines / count:.0f} bytes a flow in the table, {1024 * int(resident[1]) / count:.0f} in the poller", flush=True)


def over_bare(ours: NeuwerkLab, count: int, rounds: int) -> list[float]:
    replays = ours.replays(count)
    samples = [ours.replay(*replays["established NAT (hit)"]) - ours.replay(*replays["bare XDP_DROP"]) for _ in range(rounds)]
    print(f"the XDP program alone, {count:,} flows in turn: {statistics.median(samples):.0f} ns above a bare drop")
    return samples


def among_many(kernel: KernelLab, ours: NeuwerkLab, rounds: int) -> dict[str, list[float]]:
    """Returns the CPU time of an established packet. Masquerade gets fewer flows, because conntrack's limit is the host's."""
    kernel.prepare(MASQUERADE, WARMING_FLOWS)
    kernel.generate(WARMING_FLOWS, 0.3, ALLOWED, 0).communicate()
    kernel.begin_flows(0, BATCH_FLOWS)
    sides = {f"{OURS}, {MANY_FLOWS:,}": (ours, MANY_FLOWS), f"masquerade, {BATCH_FLOWS:,}": (kernel, BATCH_FLOWS)}
    samples: dict[str, list[float]] = {name: [] for name in sides}
    for _ in range(rounds):
        for name, (lab, count) in sides.items():
            samples[name].append(lab.measure(ALLOWED, count)["ns"])
    our_ns, peer_ns = map(statistics.median, samples.values())
    chart.say_goal("established among many flows, neuwerk / masquerade", our_ns / peer_ns, at_most=AMONG_MANY_GOAL)
    return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--flows", type=int, default=FULLEST_FLOWS, help="held at once")
    chart.add_options(parser)
    options = parser.parse_args()
    count, binaries = options.flows, options.build.resolve() / "bin"
    with scratch() as folder:
        kernel, ours = KernelLab(binaries, folder), NeuwerkLab(binaries, folder, entries_for(BATCH_FLOWS), BRIEF_S)
        kernel.prepare(MASQUERADE, WARMING_FLOWS)
        for lab in (kernel, ours):
            lab.generate(WARMING_FLOWS, 0.3, ALLOWED, 0).communicate()  # resolves the neighbours
        rates = new_flows(kernel, ours, options.rounds)
    with scratch() as folder:
        ours = NeuwerkLab(binaries, folder, INITIAL_ENTRIES)
        ours.prepare(MASQUERADE, WARMING_FLOWS)
        hold(ours, count)
    with scratch() as folder:
        ours = NeuwerkLab(binaries, folder, entries_for(MANY_FLOWS))
        ours.prepare(MASQUERADE, WARMING_FLOWS)
        ours.begin_flows(0, MANY_FLOWS)
        times = over_bare(ours, MANY_FLOWS, options.rounds)
        packets = among_many(KernelLab(binaries, folder), ours, options.rounds)
    chart.write(options, [chart.Chart("New flows", "per CPU-second", rates, is_less_better=False),
                          chart.Chart("An established packet among many flows", "ns of CPU", packets)], {"over_bare_ns": times})


if __name__ == "__main__":
    main()
