"""Compares CPU time per packet: our corridor, kernel forwarding and nftables, interleaved on veth pairs.

Two copies of the three-host topology stand side by side, one with the appliance, one with the plain kernel as
router. Each round visits every mode once, in random order. The generator and the sink have core 0, the device
under test core 1; what counts is the time that its NAPI threads and the poller spent on a core, per packet that
arrived, because packets per second depend on whatever else runs on the machine. Each mode is offered as much
as it takes, and no more.
"""
import argparse
import random
import sys
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
import report  # noqa: E402
from commands import ROOT  # noqa: E402
from labs import KernelLab, NeuwerkLab, progress, scratch  # noqa: E402
from modes import MODES  # noqa: E402


def measure_all(arguments, folder):
    binaries = Path(arguments.build).resolve() / "bin"
    chosen = [mode for mode in MODES if not arguments.only or arguments.only in mode.name]
    labs = {}
    for kind, name in ((KernelLab, "kernel"), (NeuwerkLab, "neuwerk")):
        if any(mode.lab == name for mode in chosen):
            labs[name] = kind(binaries, folder)
    samples = {mode.name: [] for mode in chosen}
    times = {}
    for number in range(1, arguments.rounds + 1):
        for mode in random.sample(chosen, len(chosen)):
            progress(f"round {number} of {arguments.rounds}: {mode.name}")
            labs[mode.lab].prepare(mode, arguments.flows)
            samples[mode.name].append(labs[mode.lab].measure(mode.destination, arguments.flows))
        if "neuwerk" in labs:
            rows = labs["neuwerk"].replays(arguments.flows)
            for name in random.sample(list(rows), len(rows)):
                times.setdefault(name, []).append(labs["neuwerk"].replay(*rows[name]))
    progress("")
    return samples, times


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=str(ROOT / "build/release"), help="the build folder")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--flows", type=int, default=4096)
    parser.add_argument("--only", help="only the modes whose name holds this word")
    chart.add_options(parser)
    arguments = parser.parse_args()
    with scratch() as folder:
        samples, times = measure_all(arguments, folder)
    held = report.goals(report.table(samples))
    if times:
        report.replays(times)
    above_bare = {f"neuwerk, {name}": [ns - bare for ns, bare in zip(times[name], times["bare XDP_DROP"], strict=True)]
                  for name in sorted(times) if name != "bare XDP_DROP"}
    chart.write(arguments, report.charts(samples), {"samples": samples, "replays": times},
                [chart.Chart("The XDP program alone", "ns above a bare drop", above_bare)])
    return 0 if held else 1


if __name__ == "__main__":
    sys.exit(main())
