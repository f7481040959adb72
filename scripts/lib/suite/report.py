"""Collects the results of a test run from ctest's reports, and prints the summary."""
import re
import xml.etree.ElementTree as Xml
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

SLOWEST_SHOWN = 10
FINDINGS_SHOWN = 6  # of one program
MISSING_COUNTERPART = "needs "  # starts the reason of a case that lacks a program or a kernel
DOCTEST = re.compile(r"\[doctest\] test cases:\s*\d+ \|\s*(\d+) passed \|\s*(\d+) failed")
UNITTEST = re.compile(r"^Ran (\d+) tests? in .*\n+(?:OK|FAILED)(?: \((.*)\))?", re.MULTILINE)
SKIPPED_CASE = re.compile(r"^(?:.* \.\.\. )?skipped ['\"](.*)['\"]$", re.MULTILINE)
FINDING = re.compile(r"^(?:(?:FAIL|ERROR): .*|\w*(?:Error|Exception)\b.*|TEST CASE: .*|.*: (?:FATAL )?ERROR: .*"
                     r"|SUMMARY: \w+Sanitizer.*)$", re.MULTILINE)


class Counts(NamedTuple):
    passed: int
    failed: int


def clock(seconds: float) -> str:
    return f"{int(seconds) // 60}m{int(seconds) % 60:02d}s"


def cases_in(output: str) -> Counts | None:
    """The test cases that a program counted itself."""
    if found := DOCTEST.search(output):
        return Counts(int(found[1]), int(found[2]))
    if found := UNITTEST.search(output):
        notes = {name: int(count) for name, count in re.findall(r"(\w+)=(\d+)", found[2] or "")}
        failed = notes.get("failures", 0) + notes.get("errors", 0)
        return Counts(max(0, int(found[1]) - failed - notes.get("skipped", 0)), failed)
    return None


def findings_in(junit: Path) -> Iterator[str]:
    """A line for each program that failed, followed by its first errors."""
    for case in Xml.parse(junit).getroot().iter("testcase"):
        if case.get("status") == "fail":
            yield f"{junit.stem}: {case.get('name')} failed after {float(case.get('time') or 0):.0f} s"
            errors = FINDING.findall(case.findtext("system-out") or "")
            yield from (f"    {line.strip()[:200]}" for line in errors[:FINDINGS_SHOWN])


class Report:
    """With `skips_fail`, a test that this machine cannot run counts as a failure."""

    def __init__(self, skips_fail: bool) -> None:
        self.skips_fail = skips_fail
        self.passed = self.failed = 0
        self.stages: list[str] = []
        self.findings: list[str] = []
        self.skipped: dict[str, list[str]] = defaultdict(list)  # names by reason
        self.seconds: dict[str, float] = {}

    def fail(self, finding: str) -> None:
        self.failed += 1
        self.findings.append(finding)

    def check(self, name: str, has_passed: bool) -> None:
        if has_passed:
            self.passed += 1
        else:
            self.fail(f"{name} failed")

    def skip_program(self, name: str, reason: str) -> None:
        if self.skips_fail:
            self.fail(f"{name} cannot run, which is a failure with CI=true: {reason}")
        else:
            self.skipped[reason].append(name)

    def add_junit(self, junit: Path) -> None:
        self.findings += findings_in(junit)
        for case in Xml.parse(junit).getroot().iter("testcase"):
            name, status, output = case.get("name", ""), case.get("status"), case.findtext("system-out") or ""
            if status in ("notrun", "disabled"):
                self._add_program_not_run(name, case, output)
                continue
            counts = cases_in(output) or Counts(int(status != "fail"), 0)
            self.passed += counts.passed
            self.failed += max(counts.failed, int(status == "fail"))
            self.seconds[f"{name} ({junit.stem})"] = float(case.get("time") or 0)
            for reason in SKIPPED_CASE.findall(output):
                if reason.startswith(MISSING_COUNTERPART):
                    self.skip_program(f"a case of {name}", reason)
                else:
                    self.skipped[reason].append(f"a case of {name}")

    def _add_program_not_run(self, name: str, case: Xml.Element, output: str) -> None:
        """ctest has one status for a program that skips itself and for one that it cannot start."""
        why = next((each.get("message", "") for each in case.iter("skipped")), "")
        if why.startswith("SKIP_RETURN_CODE"):
            self.skip_program(name, output.strip().partition("\n")[0] or why)
        else:
            self.fail(f"{name} did not start: {why}")

    def summary(self) -> Iterator[str]:
        yield from ("", *self.stages)
        if self.skipped:
            yield "\nSkipped:"
            yield from (f"  {reason}: {', '.join(dict.fromkeys(names))}" for reason, names in self.skipped.items())
        if self.seconds:
            yield "\nSlowest tests:"
            slowest = sorted(self.seconds.items(), key=lambda each: -each[1])[:SLOWEST_SHOWN]
            yield from (f"  {clock(seconds):>7}  {name}" for name, seconds in slowest)
        if self.findings:
            yield from ("\nFailures:", *(f"  {finding}" for finding in self.findings))
        skipped = sum(map(len, self.skipped.values()))
        yield f"\n{skipped} skipped" if skipped else ""
        yield f"{self.passed} passed, {self.failed} failed"
