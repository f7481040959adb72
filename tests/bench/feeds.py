"""Measures large feeds in a running appliance, and new flows beside an nftables set: scripts/bench feeds."""
import argparse
import contextlib
import http.client
import json
import random
import re
import socket
import sqlite3
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT, inside, run  # noqa: E402
from flows import BRIEF_S, RECLAIMED_S, WARMING_FLOWS, entries_for  # noqa: E402
from labs import KernelLab, Lab, NeuwerkLab, scratch  # noqa: E402
from modes import ALLOWED, MASQUERADE, Mode  # noqa: E402
from sets import invent  # noqa: E402

SMALL_COUNT, BATCH_FLOWS, PORT = 100, 100_000, 8070
LOAD_GOAL_S, MEMORY_GOAL_MIB, CHANGE_GOAL_MS, FIRST_PACKET_GOAL = 10, 300, 50, 1.5
TIMEOUT_S, REPLAY_COUNT = 120, 15
POLICY = """\
default_policy: deny
sets: [{id: listed, feeds: [%s, names]}]
source_groups:
  - id: clients
    mode: enforce
    sources: {cidrs: [10.0.0.0/24]}
    rules:
      - {id: listed, action: deny, match: {dst_sets: [listed], proto: udp}}
      - {id: rest, action: allow, match: {}}
"""


class FeedLab:
    """Publishes lists on the appliance's loopback interface, and watches them take effect."""

    def __init__(self, lab: NeuwerkLab):
        self.lab, self.lists = lab, lab.folder / "lists"
        self.lists.mkdir()
        self.pid = next(each.parent.name for each in Path("/proc").glob("[0-9]*/cmdline")
                        if re.match(rb"\S*neuwerkd\0.*" + re.escape(bytes(lab.folder)), each.read_bytes()))

    @contextlib.contextmanager
    def serving(self) -> Iterator[None]:
        words = inside(self.lab.appliance, sys.executable, "-m", "http.server", "-b", "127.0.0.1", "-d", self.lists, PORT)
        with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
            try:
                self.wait_for(lambda: f":{PORT}" in run(*inside(self.lab.appliance, "ss", "-ltn")))
                yield
            finally:
                server.terminate()

    def api(self, method: str, path: str, body: object = None) -> Any:
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect(str(self.lab.folder / "run/neuwerkd.sock"))
            connection.request(method, "/api/v1" + path, body and json.dumps(body), {"Content-Type": "application/json"})
            return json.load(connection.getresponse())

    @staticmethod
    def wait_for(is_done: Callable[[], object], pause_s: float = 0.1) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while not is_done():
            if time.monotonic() > deadline:
                sys.exit("bench: a feed did not take effect")
            time.sleep(pause_s)

    def explain(self, prefix: str) -> Any:
        return self.api("POST", "/policy/explain", {"source": "10.0.0.2", "destination": prefix.partition("/")[0], "protocol": "udp",
                                                    "destination_port": 9})

    def publish(self, file: str, entries: list[str]) -> None:
        (self.lists / file).write_text("\n".join(entries))

    def add(self, feed: str, file: str) -> None:
        self.api("PUT", f"/feeds/{feed}", {"url": f"http://127.0.0.1:{PORT}/{file}"})

    def enforce(self, feed: str) -> None:
        run(self.lab.binaries / "neuwerkctl", "--socket", self.lab.folder / "run/neuwerkd.sock", "policy", "apply", "--yes", "-", input=POLICY % feed)

    def memory_mib(self, kind: str) -> float:
        """The resident memory of neuwerkd includes the BPF table and the set file, which it maps."""
        return int(Path(f"/proc/{self.pid}/status").read_text().split(f"{kind}:")[1].split()[0]) / 1024

    def take_effect(self, request: Callable[[], None], prefix: str | None, pause_s: float = 0.1) -> None:
        """New hostnames take effect with a new generation. Frequent polling takes most of a core."""
        generation = self.explain(ALLOWED)["generation"]
        request()
        self.wait_for(lambda: not self.explain(prefix)["allowed"] if prefix else self.explain(ALLOWED)["generation"] > generation, pause_s)

    def change(self, feed: str, entries: list[str], prefix: str | None) -> tuple[float, float]:
        """Returns the time in ms from the commit of the new version, and in s from the request."""
        self.publish(feed, entries)
        start = time.time()
        self.take_effect(lambda: self.api("POST", f"/feeds/{feed}/refresh", {"force": True}), prefix, 0.003)
        end = time.time()
        with contextlib.closing(sqlite3.connect(f"file:{self.lab.folder}/state/store/state.db?mode=ro", uri=True)) as store:
            stored_ms = store.execute("SELECT mod_ms FROM kv WHERE key = ?", [f"feeds/head/{feed}".encode()]).fetchone()[0]
        time.sleep(2)  # The cache is written.
        return end * 1000 - stored_ms, end - start


def load(ours: FeedLab, prefixes: list[str], names: list[str], rounds: int) -> None:
    for file, entries in (("few", prefixes[:SMALL_COUNT]), ("few-names", names[:SMALL_COUNT]), ("prefixes", prefixes[rounds:]), ("names", names[rounds:])):
        ours.publish(file, entries)
    for feed, file in (("few", "few"), ("prefixes", "few"), ("names", "few-names")):
        ours.add(feed, file)
    ours.wait_for(lambda: all(feed["state"] == "current" for feed in ours.api("GET", "/feeds")))
    ours.enforce("prefixes")
    before_mib, start = ours.memory_mib("VmRSS"), time.monotonic()
    Path(f"/proc/{ours.pid}/clear_refs").write_text("5")  # resets the peak
    ours.add("prefixes", "prefixes")
    ours.take_effect(lambda: ours.add("names", "names"), None)
    ours.wait_for(lambda: not ours.explain(prefixes[-1])["allowed"])
    chart.say_goal(f"s until {len(prefixes):,} prefixes and as many names are enforced", time.monotonic() - start, at_most=LOAD_GOAL_S)
    time.sleep(5)
    chart.say_goal("MiB of added memory", ours.memory_mib("VmRSS") - before_mib, at_most=MEMORY_GOAL_MIB)
    chart.say_goal("MiB of added memory at the peak", ours.memory_mib("VmHWM") - before_mib, at_most=MEMORY_GOAL_MIB)
    for feed, entries in (("prefixes", prefixes), ("names", names)):
        stored_ms, whole_s = zip(*(ours.change(feed, entries[first:], entries[first] if entries is prefixes else None)
                                   for first in reversed(range(rounds))), strict=True)
        chart.say_goal(f"ms from storing one more of the {feed} to enforcing it, at worst", max(stored_ms), at_most=CHANGE_GOAL_MS)
        print(f"  median {statistics.median(stored_ms):.0f} ms; {statistics.median(whole_s):.1f} s with the download of the whole list")


def compare_flows(ours: FeedLab, kernel: KernelLab, prefixes: list[str], rounds: int) -> dict[str, list[float]]:
    """Flows go to 4,096 addresses directly beside listed ones, so each lookup reaches a leaf."""
    targets = ours.lab.folder / "targets"
    narrow = [each for each in prefixes if not each.endswith("/24")]
    targets.write_text("".join(f"{each.rpartition('.')[0]}.200 1000\n" for each in random.Random(2).sample(narrow, 4096)))
    samples: dict[str, list[float]] = {}

    def sample(name: str, lab: Lab, number: int) -> None:
        run(*inside(kernel.appliance, "conntrack", "--flush"))
        time.sleep(BRIEF_S + RECLAIMED_S if lab is ours.lab else 0)
        samples.setdefault(name, []).append(lab.begin_flows(number * BATCH_FLOWS, BATCH_FLOWS, f"@{targets}"))
    sets = "".join(f"set {name} {{ type ipv4_addr; flags interval; elements = {{ {','.join(entries)} }}; }}; "
                   for name, entries in (("few", prefixes[:SMALL_COUNT]), ("prefixes", prefixes)))
    kernel.prepare(Mode("", "kernel", ruleset=f"{MASQUERADE.ruleset}\ntable ip listed {{ {sets} chain new {{ type filter hook forward priority 0; }}; }}"), 0)
    for lab in (kernel, ours.lab):
        lab.generate(WARMING_FLOWS, 0.3, ALLOWED, 0).communicate()  # resolves the neighbours
    for number in range(rounds):
        for feed in ("few", "prefixes"):
            ours.enforce(feed)
            run(*inside(kernel.appliance, "nft", "-f", "-"), input=f"flush chain ip listed new; add rule ip listed new ct state new ip daddr @{feed} drop")
            sample(f"neuwerk, {feed}", ours.lab, number)
            sample(f"nftables, {feed}", kernel, number)
    for feed in ("few", "prefixes") * REPLAY_COUNT:
        ours.enforce(feed)
        ours.lab.prepare(MASQUERADE, WARMING_FLOWS)
        samples.setdefault(f"established, {feed}", []).append(ours.lab.replay(*ours.lab.replays(WARMING_FLOWS)["established NAT (hit)"]))
    ratios = {}
    for name in ("neuwerk", "nftables", "established"):
        few_ns, many_ns = (statistics.median(samples[f"{name}, {feed}"]) for feed in ("few", "prefixes"))
        ratios[name] = many_ns / few_ns
        print(f"{name:12}{few_ns:8.0f} ns with {SMALL_COUNT} prefixes, {many_ns:8.0f} ns with {len(prefixes):,}: {ratios[name]:.2f}")
    chart.say_goal("first packet, many prefixes / few", ratios["neuwerk"], at_most=FIRST_PACKET_GOAL)
    return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--entries", type=int, default=1_000_000)
    parser.add_argument("--no-flows", action="store_true", help="measure only loading and changes")
    chart.add_options(parser)
    options = parser.parse_args()
    reserved = re.compile(r"(10|127|100|169|172|192|198|203)\.")
    prefixes = [each for each in invent(options.entries * 11 // 10, 4) if not reserved.match(each)][:options.entries]
    names = [f"host-{number}.site-{number % 50_000}.example" for number in range(options.entries)]
    with scratch() as folder:
        binaries = options.build.resolve() / "bin"
        ours = FeedLab(NeuwerkLab(binaries, folder, entries_for(BATCH_FLOWS), BRIEF_S))
        with ours.serving():
            load(ours, prefixes, names, options.rounds)
        samples = {} if options.no_flows else compare_flows(ours, KernelLab(binaries, folder), prefixes, options.rounds)
    chart.write(options, [chart.Chart("First and established packets", "ns", samples)] if samples else [], {})


if __name__ == "__main__":
    main()
