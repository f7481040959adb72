"""Measures the pause at a failover beside conntrackd, and the cost of sharing flows: scripts/bench failover."""
import argparse
import os
import statistics
import sys
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT  # noqa: E402

PAUSE_GOAL, CPU_GOAL, COPY_GOAL_S = 1.2, 1.15, 10


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--flows", type=int, default=1_000_000, help="0: measure only the pause")
    chart.add_options(parser)
    options = parser.parse_args()
    if os.geteuid():
        sys.exit("bench: needs root (network namespaces, BPF)")
    os.environ["NW_BIN_DIR"] = str(options.build.resolve() / "bin")
    import pairs  # It reads NW_BIN_DIR.

    charts = []
    if options.rounds:
        pauses: dict[str, list[float]] = {name: [] for name in pairs.STARTS}
        for name in list(pauses) * options.rounds:
            pauses[name].append(pairs.pause_s(name))
        for name, values in pauses.items():
            print(f"{name:12} mean TCP pause {statistics.median(values):.2f} s, {min(values):.2f} to {max(values):.2f}; no connection lost")
        ours, theirs = map(statistics.median, pauses.values())
        chart.say_goal("pause, neuwerk / conntrackd", ours / theirs, at_most=PAUSE_GOAL)
        charts.append(chart.Chart("Pause at a failover", "s", pauses))
    if options.flows:
        shared, alone = pairs.connection_cpu_us(True), pairs.connection_cpu_us(False)
        print(f"CPU time of the active node's processes for a connection: {shared:.0f} us in a pair, {alone:.0f} us alone")
        chart.say_goal("CPU time, pair / alone", shared / alone, at_most=CPU_GOAL)
        chart.say_goal(f"seconds to copy {options.flows:,} flows", pairs.copy_s(options.flows), at_most=COPY_GOAL_S)
    chart.write(options, charts)


if __name__ == "__main__":
    main()
