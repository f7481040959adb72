"""Measures the time that `neuwerkctl run` adds to a command: scripts/bench run."""
import argparse
import os
import statistics
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT, run  # noqa: E402


def milliseconds(*words: object) -> float:
    start = time.monotonic()
    run(*words)
    return (time.monotonic() - start) * 1000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=9)
    chart.add_options(parser)
    options = parser.parse_args()
    if os.geteuid():
        sys.exit("bench: needs root (network namespaces, BPF)")
    confined = [options.build.resolve() / "bin" / "neuwerkctl", "run", "--allow", "bench.example", "--", "true"]
    added = [milliseconds(*confined) - milliseconds("true") for _ in range(options.rounds)]
    print(f"run adds {statistics.median(added):.0f} ms ({min(added):.0f} to {max(added):.0f})")
    chart.write(options, [chart.Chart("Time that run adds", "ms", {"neuwerk": added}, is_less_better=True)])


if __name__ == "__main__":
    main()
