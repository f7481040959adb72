"""Runs each fuzz target for $NW_FUZZ_SECONDS, on as many cores as there are."""
import os
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .commands import BUILD, CORES, ROOT
from .runner import Runner, StageFailed

FUZZ_SECONDS = 30  # of one target
INPUT_TIMEOUT_S = 10
LOG_LINES_SHOWN = 40


def fuzz_one(runner: Runner, program: Path, seconds: int) -> None:
    name = program.name.removesuffix("_fuzz")
    corpus, findings, log = BUILD / "fuzz-corpus" / name, BUILD / "fuzz-findings", BUILD / f"fuzz-{name}.log"
    seeds = ROOT / "tests" / "fuzz" / "corpus" / name
    corpus.mkdir(parents=True, exist_ok=True)  # It grows from run to run.
    findings.mkdir(exist_ok=True)
    words = [program, f"-max_total_time={seconds}", f"-timeout={INPUT_TIMEOUT_S}", "-print_final_stats=1",
             f"-artifact_prefix={findings}/{name}-", corpus, *([seeds] if seeds.is_dir() else [])]
    with log.open("w") as output, runner.commands.started(words, output=output) as fuzzer:
        has_passed = runner.commands.succeeds(fuzzer)
    text = log.read_text(errors="replace")
    inputs = re.search(r"number_of_executed_units:\s*(\d+)", text)
    print(f"fuzz {name}: {inputs[1] if inputs else 0} inputs in {seconds} s: {'ok' if has_passed else 'FAILED'}")
    if not has_passed:
        print("\n".join(text.splitlines()[-LOG_LINES_SHOWN:]))
    runner.report.check(f"fuzz {name}", has_passed)


def fuzz(runner: Runner) -> None:
    runner.install("sanitize")
    runner.build("fuzz", "fuzzers")
    programs = sorted((BUILD / "fuzz" / "fuzz").glob("*_fuzz"))
    if not programs:
        raise StageFailed("no fuzz target was built")
    seconds = int(os.environ.get("NW_FUZZ_SECONDS", FUZZ_SECONDS))
    pool = ThreadPoolExecutor(CORES)
    try:
        list(pool.map(lambda program: fuzz_one(runner, program, seconds), programs))
    finally:
        pool.shutdown(cancel_futures=True)
