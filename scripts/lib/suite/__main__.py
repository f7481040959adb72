"""Reads the command line of scripts/test, runs the stages and prints the summary."""
import argparse
import fcntl
import io
import os
import signal
import sys
from typing import TextIO

from . import machine, stages
from .commands import BUILD, Commands
from .report import Report
from .runner import Runner

DESCRIPTION = """Builds and tests Neuwerk. Without a stage it runs `functional`: one test of every feature.
`full` runs the second tier: tidy and the stages below it. `rotation` runs the shards among them in the order of CI.
The first words of a name, such as `asan` or `soak-raft`, select all stages that start with them."""


def arguments() -> argparse.Namespace:
    listing = "".join(f"\n  {stage.name:20} {stage.minutes:3}" for stage in stages.STAGES)
    parser = argparse.ArgumentParser("scripts/test", description=DESCRIPTION,
                                     epilog=f"stages, and their minutes on two cores once they are built:{listing}",
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("stages", nargs="*", metavar="STAGE")
    parser.add_argument("--soak", action="store_true", help="run the tests of these stages with high iteration counts")
    parser.add_argument("--until", type=int, metavar="TIME", help="stop at this time, in seconds since 1970, without failing")
    parsed = parser.parse_intermixed_args()
    if unknown := [word for word in parsed.stages if not stages.selected_by(word)]:
        parser.error(f"there is no stage {', '.join(unknown)}; --help lists them")
    return parsed


def lock_checkout() -> TextIO:
    """Two runs in one checkout would overwrite each other's reports."""
    BUILD.mkdir(exist_ok=True)
    lock = (BUILD / "test.lock").open("a")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        print("waiting for another scripts/test in this checkout")
        fcntl.flock(lock, fcntl.LOCK_EX)
    return lock


def main() -> int:
    options = arguments()
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)  # Child processes write to the same file.
    if options.soak:
        os.environ["NW_SOAK"] = "1"
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)  # The exception ends the child processes.
    selected = [stage for word in options.stages for stage in stages.selected_by(word)] or [stages.FIRST_TIER]
    if options.stages and not options.until:
        print(f"scripts/test: on two cores this usually takes {sum(each.minutes for each in selected)} minutes, "
              "plus the time to build.")
    report = Report(skips_fail=os.environ.get("CI") == "true")
    with lock_checkout():
        stages.run(Runner(Commands(options.until), report, machine.obstacles), selected)
    print("\n".join(report.summary()))
    return 1 if report.failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
