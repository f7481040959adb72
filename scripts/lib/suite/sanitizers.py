"""Runs tests under AddressSanitizer with UndefinedBehaviorSanitizer, and under ThreadSanitizer."""
import shutil
from pathlib import Path

from . import first_tier
from .commands import BUILD
from .runner import Batch, Runner

# Together they start the poller, the API, the DNS proxy and each of the three cluster modes.
LIVE_TESTS = ["e2e_both_forms", "e2e_api", "e2e_rule_edits", "e2e_cluster_members", "e2e_distribution_api",
              "fabric_forming", "names_decisions"]
REPORT_LINES_SHOWN = 60


def asan_unit(runner: Runner) -> None:
    runner.install("sanitize")
    programs = [program for program in runner.programs("asan") if "doctest" in program.labels]
    runner.build("asan", *(program.name for program in programs))
    runner.test(Batch("asan-unit", "asan", programs))


def add_reports(runner: Runner, folder: Path) -> None:
    """A test can pass although a daemon has crashed and was restarted, or has leaked memory."""
    for report in sorted(folder.iterdir()):
        lines = report.read_text(errors="replace").splitlines()
        print("\n".join(lines[:REPORT_LINES_SHOWN]))
        summary = next((line for line in lines if line.startswith("SUMMARY")), "")
        runner.report.fail(f"sanitizer report {report} {summary}")


def asan_live(runner: Runner) -> None:
    first_tier.install(runner)
    runner.install("sanitize")
    if not (programs := runner.named("asan", LIVE_TESTS)):
        return
    runner.build("asan", "product", "nw_resolver", "nw_fabric_member")
    reports = BUILD / "asan-reports"
    shutil.rmtree(reports, ignore_errors=True)
    reports.mkdir()
    reports.chmod(0o1777)  # The poller writes its report after it has dropped its privileges.
    options = f"log_path={reports}/report:log_exe_name=1:print_stacktrace=1"
    try:
        runner.test(Batch("asan-live", "asan", programs, environment={"ASAN_OPTIONS": options, "UBSAN_OPTIONS": options}))
    finally:
        add_reports(runner, reports)


def tsan(runner: Runner) -> None:
    runner.install("sanitize")
    programs = [program for program in runner.programs("tsan") if "threads" in program.labels]
    runner.build("tsan", *(program.name for program in programs))
    runner.test(Batch("tsan", "tsan", programs))
