#!/usr/bin/env python3
"""Builds and tests everything; the last line is `N passed, N failed`. Root for the live tests; safe to repeat.

scripts/test [--soak] [STAGE…]    stages: see STAGES; --soak runs the long counts of the acceptance list
NW_FUZZ_SECONDS=30                time of each fuzz target, at most six minutes together

Tests that carry the ctest label `live` use namespaces and BPF and run one at a time; tests labelled `threads` run
under ThreadSanitizer too, and those labelled `counts` do more cases without a sanitizer. Logs and reports lie in build/.
"""
import fcntl
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
import xml.etree.ElementTree as Xml
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SCRATCH = Path("/run/neuwerk-test")  # live tests keep everything of theirs below it
RUN_MARK = "NW_STARTED_BY_SCRIPTS_TEST"  # in the environment of whatever a run starts
FUZZ_SECONDS, FUZZ_SECONDS_TOGETHER = 30, 360
TEST_SECONDS_LIMIT, SOAK_SECONDS_LIMIT = 600, 7200
CORES = os.cpu_count() or 1
UNITTEST = re.compile(r"^Ran (\d+) tests? in (?:.*\n)+?^(?:OK|FAILED)(?: \((.*)\))?", re.MULTILINE)
FINDING = re.compile(r"^(?:(?:FAIL|ERROR): .*|\w*(?:Error|Exception)\b.*|TEST CASE: .*|.*: (?:FATAL )?ERROR: .*"
                     r"|SUMMARY: \w+Sanitizer.*)$", re.MULTILINE)
FINDINGS_SAID = 6  # of one program
DOCTEST = re.compile(r"\[doctest\] test cases:\s*\d+ \|\s*(\d+) passed \|\s*(\d+) failed")


class Tally:
    """What ran, over all stages."""

    def __init__(self, is_whole_run):
        self.is_whole_run = is_whole_run
        self.passed = self.failed = self.skipped = 0
        self.findings: list[str] = []  # said again at the end, which is all that some logs keep

    def add(self, passed, failed, skipped=0):
        self.passed += passed
        self.failed += failed
        self.skipped += skipped


def command(*words, **more):
    """Runs with the output on ours; True when it succeeded."""
    return subprocess.run([str(word) for word in words], cwd=ROOT, **more).returncode == 0


def build(preset, *targets):
    return command("bash", "-uo", "pipefail", "-c", '. scripts/lib/build.sh; nw_build "$@"', "build", preset, *targets)


def programs_of(preset, wanted):
    """Names of the test programs of a configured preset whose labels satisfy `wanted`: they are targets too."""
    listing = subprocess.run(["ctest", "--test-dir", f"build/{preset}", "--show-only=json-v1"], cwd=ROOT,
                             capture_output=True, text=True, check=True)
    names = []
    for test in json.loads(listing.stdout)["tests"]:
        properties = {each["name"]: each["value"] for each in test.get("properties", [])}
        # Without a command: a program of ours that is not built yet.
        is_ours = "command" not in test or Path(test["command"][0]).is_relative_to(ROOT / "build")
        if is_ours and wanted(properties.get("LABELS", [])):
            names.append(test["name"])
    return names


def cases_in(output):
    """Passed, failed, skipped cases that a test program counted itself; None when it did not say."""
    if inner := DOCTEST.search(output):
        return int(inner.group(1)), int(inner.group(2)), 0
    if inner := UNITTEST.search(output):
        notes = dict(re.findall(r"(\w+)=(\d+)", inner.group(2) or ""))
        failed = int(notes.get("failures", 0)) + int(notes.get("errors", 0))
        skipped = int(notes.get("skipped", 0))
        return int(inner.group(1)) - failed - skipped, failed, skipped
    return None


def count_report(report):
    """Passed, failed, skipped of a JUnit file; a program that counts its cases counts by them."""
    passed = failed = skipped = 0
    for case in Xml.parse(report).getroot().iter("testcase"):
        status = case.get("status")
        if status in ("notrun", "disabled"):
            skipped += 1
            continue
        inner = cases_in(case.findtext("system-out") or "") or (int(status != "fail"), 0, 0)
        passed += max(0, inner[0])
        failed += max(inner[1], int(status == "fail"))
        skipped += inner[2]
    return passed, failed, skipped


def findings_in(report: Path) -> Iterator[str]:
    """A line for each program of a JUnit file that failed, and what it said of the cases that did."""
    for case in Xml.parse(report).getroot().iter("testcase"):
        if case.get("status") == "fail":
            yield f"{report.stem}: {case.get('name')} failed after {float(case.get('time') or 0):.0f} s"
            said = FINDING.findall(case.findtext("system-out") or "")
            yield from (f"    {line.strip()[:200]}" for line in said[:FINDINGS_SAID])


def ctest(tally, preset, name, *selection, cores=CORES):
    report = ROOT / "build" / f"{name}.xml"
    report.unlink(missing_ok=True)
    limit = SOAK_SECONDS_LIMIT if os.environ.get("NW_SOAK") else TEST_SECONDS_LIMIT
    fine = command("ctest", "--test-dir", f"build/{preset}", "--output-on-failure", "--no-tests=ignore", "-j", cores,
                   "--timeout", limit, "--output-junit", report, "--test-output-size-passed", 100000, *selection)
    if not report.exists():
        tally.add(0, 1)
        return False
    counts = count_report(report)
    tally.add(*counts)
    tally.findings += findings_in(report)
    if not fine and not counts[1]:
        tally.add(0, 1)  # a test that could not start
    return fine


def tidy(tally):
    fine = command("./scripts/tidy")
    tally.add(int(fine), int(not fine))
    return fine


def unit(tally):
    """In a whole run asan has the programs that do the same there; here are those that count more without it."""
    if not tally.is_whole_run:
        return build("dev") and ctest(tally, "dev", "unit", "-LE", "live|images")
    if not configured("dev"):
        return False
    counting = programs_of("dev", lambda labels: "counts" in labels)
    others = programs_of("dev", lambda labels: not {"live", "images", "counts"} & set(labels))
    return (build("dev", "nw_api_host", "neuwerk_bpf", *counting)
            and ctest(tally, "dev", "unit", "-LE", "live|images", "-E", f"^({'|'.join(others)})$"))


def live(tally):
    if os.geteuid():
        print("live tests need root (network namespaces, BPF): not run")
        tally.add(0, 0, 1)
        return True
    if not configured("dev"):
        return False
    programs = programs_of("dev", lambda labels: "live" in labels)
    if not build("dev", "product", "nw_bench", "powerloss_writer", "nw_swarm", "nw_meddler",
                 "nw_fabric_member", "nw_resolver", *programs):
        return False
    # Live tests wait more than they compute: what the sanitizers need is compiled meanwhile, by time that nobody else wants.
    # Not in a session of its own: the scheduler would give that half of the machine (autogroup).
    ahead = tally.is_whole_run and subprocess.Popen(
        ["chrt", "-i", "0", sys.executable, __file__, "--build-ahead"], stdout=subprocess.DEVNULL, process_group=0)
    try:
        return ctest(tally, "dev", "live", "-L", "live", cores=1)
    finally:
        if ahead and ahead.poll() is None:  # the stage goes on with it at full speed
            os.killpg(ahead.pid, signal.SIGTERM)
            ahead.wait()


def images(tally: Tally) -> bool:
    """What users get, a release, as packages and images in QEMU. Half an hour: by its name, or with --soak."""
    if tally.is_whole_run and not os.environ.get("NW_SOAK"):
        print("not run: scripts/test images")
        return True
    return build("release", "product") and ctest(tally, "release", "images", "-L", "images", cores=1)


def configured(preset):
    return command("cmake", "--preset", preset, stdout=subprocess.DEVNULL)


def build_asan():
    """Names of the programs, all built; none when that fails."""
    if not configured("asan"):
        return []
    offline = programs_of("asan", lambda labels: "live" not in labels)
    return offline if build("asan", *offline) else []


def asan(tally):
    offline = build_asan()
    return bool(offline) and ctest(tally, "asan", "asan", "-R", f"^({'|'.join(offline)})$")


def build_tsan() -> bool:
    return bool(configured("tsan") and build("tsan", *programs_of("tsan", lambda labels: "threads" in labels)))


def tsan(tally):
    return build_tsan() and ctest(tally, "tsan", "tsan", "-L", "threads")


def mutants(tally):
    """Each seeded bug must be found: those of the compiler by its property test, the others by the simulators."""
    simulators = [["./tests/simulator/run-mutants"]] if os.environ.get("NW_SOAK") else []
    results = [command(*words) for words in [["./tests/properties/run-mutants"], *simulators]]
    tally.add(results.count(True), results.count(False))
    return all(results)


def fuzz_one(program, seconds):
    name = program.name.removesuffix("_fuzz")
    corpus = ROOT / "build" / "fuzz-corpus" / name  # grows over runs
    corpus.mkdir(parents=True, exist_ok=True)
    seeds = ROOT / "tests" / "fuzz" / "corpus" / name
    findings = ROOT / "build" / "fuzz-findings"
    findings.mkdir(exist_ok=True)
    log = ROOT / "build" / f"fuzz-{name}.log"
    with open(log, "w") as output:
        code = subprocess.run([program, f"-max_total_time={seconds}", "-timeout=10", "-print_final_stats=1",
                               f"-artifact_prefix={findings}/{name}-", corpus, *([seeds] if seeds.is_dir() else [])],
                              cwd=ROOT, stdout=output, stderr=subprocess.STDOUT).returncode
    inputs = re.search(r"number_of_executed_units:\s*(\d+)", log.read_text(errors="replace"))
    print(f"fuzz {name}: {inputs.group(1) if inputs else 0} inputs in {seconds} s: {'ok' if code == 0 else 'FAILED'}",
          flush=True)
    if code:
        print("\n".join(log.read_text(errors="replace").splitlines()[-40:]))
    return code == 0


def fuzz(tally):
    if not build("fuzz", "fuzzers"):
        return False
    programs = sorted((ROOT / "build" / "fuzz" / "fuzz").glob("*_fuzz"))
    if not programs:
        print("no fuzz target was built")
        return False
    wanted = int(os.environ.get("NW_FUZZ_SECONDS", FUZZ_SECONDS))
    rounds = -(-len(programs) // CORES)
    seconds = max(1, min(wanted, FUZZ_SECONDS_TOGETHER // rounds))
    with ThreadPoolExecutor(CORES) as pool:
        results = list(pool.map(lambda program: fuzz_one(program, seconds), programs))
    tally.add(results.count(True), results.count(False))
    return all(results)


STAGES = [tidy, unit, live, mutants, asan, tsan, fuzz, images]


def kill(pids):
    for number, pause in ((signal.SIGTERM, 1.0), (signal.SIGKILL, 0.2)):
        for pid in pids:
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                pass
        if pids:
            time.sleep(pause)


def left_running():
    """What runs of scripts/test have started and not stopped, such as the ctest of one that was killed."""
    mark, found = f"{RUN_MARK}=1".encode(), []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if mark in (process / "environ").read_bytes().split(b"\0") and int(process.name) != os.getpid():
                found.append(int(process.name))
        except OSError:  # it has ended, or is none that anybody may look at
            pass
    return found


def clean():
    """Removes what an interrupted run left: its processes, its namespaces with theirs, mounts, scratch files.

    The demo and the benchmark have namespaces of their own and clean them themselves.
    """
    if os.geteuid():
        return
    kill(left_running())
    listing = subprocess.run(["ip", "netns", "list"], capture_output=True, text=True).stdout
    ours = [line.split()[0] for line in listing.splitlines()
            if line.startswith("nw-") and not line.startswith(("nw-demo", "nw-bench"))]
    for namespace in ours:
        inside = subprocess.run(["ip", "netns", "pids", namespace], capture_output=True, text=True).stdout.split()
        kill([int(pid) for pid in inside])
        subprocess.run(["ip", "netns", "delete", namespace], stderr=subprocess.DEVNULL)
    mounts = [line.split()[1] for line in Path("/proc/mounts").read_text().splitlines()]
    for mount in sorted((m for m in mounts if Path(m).is_relative_to(SCRATCH)), reverse=True):
        subprocess.run(["umount", "-l", mount])
    shutil.rmtree(SCRATCH, ignore_errors=True)
    if ours:
        print(f"cleaned: {len(ours)} namespaces of an interrupted run")


def only_run():
    """Waits until no other scripts/test runs on this machine: they would clean each other's namespaces away."""
    lock = open(ROOT / "build" / "test.lock" if os.geteuid() else "/run/neuwerk-test.lock", "a")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        print("waiting for another scripts/test on this machine", flush=True)
        fcntl.flock(lock, fcntl.LOCK_EX)
    return lock


def clock(seconds):
    return f"{int(seconds) // 60}m{int(seconds) % 60:02d}s"


def main():
    words = sys.argv[1:]
    if words == ["--build-ahead"]:
        return 0 if build_asan() and build_tsan() and build("fuzz", "fuzzers") else 1
    names = [word for word in words if word != "--soak"]
    known = {stage.__name__: stage for stage in STAGES}
    if any(name not in known for name in names):
        print(__doc__)
        print("stages:", " ".join(known))
        return 2
    if "--soak" in words:
        os.environ["NW_SOAK"] = "1"
    os.environ.update({"NW_TEST_DIRECTORY": str(SCRATCH), RUN_MARK: "1"})
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the cleaning below runs
    (ROOT / "build").mkdir(exist_ok=True)

    tally, results = Tally(is_whole_run=not names), []
    lock = only_run()
    clean()
    try:
        for stage in [known[name] for name in names] or STAGES:
            print(f"\n== {stage.__name__}", flush=True)
            start, failed_before = time.monotonic(), tally.failed
            fine = stage(tally)
            if not fine and tally.failed == failed_before:
                tally.add(0, 1)  # the stage itself, such as a build
            results.append(f"{stage.__name__:10} {clock(time.monotonic() - start):>8}  {'ok' if fine else 'FAILED'}")
            print("==", results[-1], flush=True)
    finally:
        clean()
        lock.close()
    print("\n" + "\n".join(results))
    if tally.findings:
        print("\n".join(["", *tally.findings, ""]))
    if tally.skipped:
        print(f"{tally.skipped} skipped")
    print(f"{tally.passed} passed, {tally.failed} failed")
    return 1 if tally.failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
