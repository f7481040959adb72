"""Runs one benchmark on this build and on that of another commit in turns: scripts/bench TOPIC --against COMMIT.

Each pair of runs gives one ratio, so a machine whose speed drifts affects both builds alike. Both runs use the benchmark
and the load generators of this tree. Further options go to the benchmark.
"""
import argparse
import dataclasses
import json
import math
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TOPIC_OPTIONS = {"dataplane": ["--only", "neuwerk"], "dns": ["--no-peers"], "api": [], "flows": [], "rules": [], "edits": [], "connections": [],
                 "run": [], "tcp": [], "gateway": [], "peers": [], "latency": [], "proxy": ["--no-peers"], "cluster": ["--kills", "0", "--policies", "0"]}
PROXY_HOST = "nw_proxy_host"  # It contains the proxy, so it is no load generator.
CONFIDENCE = 0.9


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    is_less_better: bool


def median_interval(values: Sequence[float]) -> tuple[float, float] | None:
    """The sign test's interval for the median, which assumes no distribution. None if there are too few values."""
    ordered, count = sorted(values), len(values)
    skipped = [skip for skip in range(count // 2) if 2 * sum(math.comb(count, each) for each in range(skip + 1)) / 2**count <= 1 - CONFIDENCE]
    return (ordered[skipped[-1]], ordered[-1 - skipped[-1]]) if skipped else None


def conclusion(ratios: Sequence[float], is_less_better: bool) -> str:
    interval = median_interval(ratios)
    if not interval:
        return "too few pairs"
    low, high = interval
    word = "within the noise" if low <= 1 <= high else "better" if (high < 1) == is_less_better else "WORSE"
    return f"{low:.2f} to {high:.2f}  {word}"


def build_commit(commit: str, topic: str) -> Path:
    """Builds the release of a commit below build/against, where it stays for the next run."""
    found = subprocess.run(["git", "-C", ROOT, "rev-parse", "-q", "--verify", f"{commit}^{{commit}}"], capture_output=True, text=True, check=False)
    if found.returncode:
        sys.exit(f"bench: --against: {commit!r} is neither a commit nor a build folder")
    subprocess.run([ROOT / "scripts/build", found.stdout.strip()], check=True)
    build = ROOT / "build" / "against" / found.stdout.strip() / "build" / "release"
    if topic == "proxy":
        subprocess.run(["ninja", "-C", build, PROXY_HOST], check=True)
    return build


def combine(product: Path, tools: Path, folder: Path) -> Path:
    """Makes a build folder with the programs of one build and the load generators of another."""
    (folder / "bin").mkdir(parents=True)
    (folder / "bpf").symlink_to(tools / "bpf")
    for program in (tools / "bin").glob("nw_*"):
        (folder / "bin" / program.name).symlink_to(product / "bin" / PROXY_HOST if program.name == PROXY_HOST else program)
    for program in (product / "bin").glob("neuwerk*"):  # neuwerkd looks for the others beside its own file
        shutil.copy2(program, folder / "bin")
    return folder


def run_once(topic: str, build: Path, more: Sequence[str]) -> dict[Row, float]:
    result = build / "result.json"
    result.unlink(missing_ok=True)
    done = subprocess.run([sys.executable, "-B", str(Path(__file__).with_name(f"{topic}.py")), "--build", str(build), "--json", str(result),
                           "--rounds", "1", *TOPIC_OPTIONS[topic], *more], capture_output=True, text=True, check=False)
    if not result.exists():  # A missed goal also gives an exit code.
        sys.exit(f"bench: the run of {build.name} failed:\n{done.stdout}{done.stderr}")
    whole = json.loads(result.read_text())
    rows = {Row(f"{chart['title']}: {label}, {chart['unit']}", chart["is_less_better"]): statistics.median(values)
            for chart in whole["charts"] + whole.get("undrawn", []) for label, values in chart["samples"].items() if label.startswith("neuwerk")}
    return rows or sys.exit(f"bench: {topic} has no figure whose label begins with neuwerk")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("topic", choices=TOPIC_OPTIONS)
    parser.add_argument("--against", required=True, help="a commit, or the folder of its release build")
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--pairs", type=int, default=8)
    options, more = parser.parse_known_args()
    if any(word.startswith(("--json", "--svg")) for word in more):
        parser.error("--json and --svg describe one build, so they do not go with --against")
    ours = options.build.resolve()
    other = Path(options.against).resolve() if (Path(options.against) / "bin").is_dir() else build_commit(options.against, options.topic)
    samples: dict[str, dict[Row, list[float]]] = {"this": defaultdict(list), "other": defaultdict(list)}
    with tempfile.TemporaryDirectory(dir=ours) as scratch:
        builds = {name: combine(product, ours, Path(scratch) / name) for name, product in (("this", ours), ("other", other))}
        for pair in range(options.pairs):
            print(f"pair {pair + 1} of {options.pairs}", file=sys.stderr, flush=True)
            for name in sorted(builds, reverse=pair % 2 == 1):
                for row, value in run_once(options.topic, builds[name], more).items():
                    samples[name][row].append(value)
    print(f"\n{'this':>12}{'other':>12}{'ratio':>8}  {CONFIDENCE:.0%} interval of the median ratio")
    for row, values in samples["this"].items():
        if row not in samples["other"]:
            continue
        ratios = [new / old for new, old in zip(values, samples["other"][row], strict=True) if old] or [math.nan]
        print(f"{row.title}\n{statistics.median(values):12,.2f}{statistics.median(samples['other'][row]):12,.2f}"
              f"{statistics.median(ratios):8.2f}  {conclusion(ratios, row.is_less_better)}")


if __name__ == "__main__":
    main()
