"""Measures how soon one changed rule of 100,000 is enforced, beside nftables: scripts/bench edits."""
import argparse
import http.client
import json
import random
import socket
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT, inside, run  # noqa: E402
from labs import KernelLab, NeuwerkLab, progress, scratch  # noqa: E402
from rules import LINEAR, SEED, SET, Rule, invent, policy_of, rulesets_of  # noqa: E402

GOAL_MS = 50
PEER_ROUNDS = 3  # the nftables chain is slow


class Editing:
    """The appliance's API, by its local socket."""

    def __init__(self, lab: NeuwerkLab):
        self.lab = lab
        self.connection = http.client.HTTPConnection("localhost")

    def ask(self, method: str, path: str, body: str | None) -> bytes:
        self.connection.sock = socket.socket(socket.AF_UNIX)
        self.connection.sock.connect(str(self.lab.folder / "run/neuwerkd.sock"))
        self.connection.request(method, f"/api/v1/policy{path}", body, {"Content-Type": "application/json"})
        answer = self.connection.getresponse()
        content = answer.read()
        self.connection.close()
        if answer.status >= 300:
            sys.exit(f"bench: {method} {path}: {answer.status} {content!r}")
        return content

    def timed(self, method: str, path: str, body: Any) -> float:
        """Returns the ms until the response, which is sent when the write is durable and enforced."""
        text = body if body is None or isinstance(body, str) else json.dumps(body)
        begin = time.monotonic()
        self.ask(method, f"{path}{'&' if '?' in path else '?'}wait=required", text)
        return 1000 * (time.monotonic() - begin)

    def expect(self, rule: Rule, decider: str) -> None:
        packet = {"source": "10.0.0.2", "destination": str(rule.network[0]), "protocol": "udp", "destination_port": rule.ports[0]}
        if (found := json.loads(self.ask("POST", "/explain", json.dumps(packet))).get("rule", "")) != decider:
            sys.exit(f"bench: XDP says {found!r}, not {decider!r}, about {packet}")

    def round(self, rules: list[Rule], number: int, spares: list[Rule]) -> dict[str, float]:
        """Changes the match of rule `number`, inserts a rule before it, and deletes it."""
        def written(rule: Rule) -> dict[str, Any]:
            return {"action": "deny", "match": {"dst_cidrs": [str(rule.network)], "proto": "udp", "dst_ports": [rule.service]}}
        path, changed, added = "/groups/clients/rules", spares.pop(), spares.pop()
        times = {"neuwerk, change": self.timed("PUT", f"{path}/r{number}", written(changed))}
        self.expect(rules[number], "")
        self.expect(changed, f"r{number}")
        times["neuwerk, add"] = self.timed("PUT", f"{path}/new{number}?before=r{number}", written(added))
        self.expect(added, f"new{number}")
        times["neuwerk, delete"] = self.timed("DELETE", f"{path}/r{number}", None)
        self.expect(changed, "")
        return times


def peer_of(kernel: KernelLab, rules: list[Rule]) -> Callable[[Rule], dict[str, float]]:
    """nft is a process for each change, and stores nothing."""
    def nft(script: str) -> float:
        begin = time.monotonic()
        run(*inside(kernel.appliance, "nft", "-f", "-"), input=script)
        return 1000 * (time.monotonic() - begin)
    forms = rulesets_of(rules)
    for table, name in (("chained", LINEAR), ("ranges", SET)):
        nft(f"table netdev {table} {{\n{forms[name]}\n}}")
    return lambda rule: {
        f"{SET}, add": nft(f"add element netdev ranges denied {{ {rule.network} . {rule.service} }}"),
        f"{LINEAR}, add": nft(f"insert rule netdev chained rules handle {len(rules) // 2} ip daddr {rule.network} udp dport {rule.service} drop")}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=100)
    parser.add_argument("--rules", type=int, default=100_000)
    chart.add_options(parser)
    options = parser.parse_args()
    dice, samples = random.Random(SEED), defaultdict(list)
    rules = invent(options.rules + 3 * options.rounds, dice)
    rules, spares = rules[:options.rules], rules[options.rules:]
    with scratch() as folder:
        binaries = options.build.resolve() / "bin"
        ours, peer = Editing(NeuwerkLab(binaries, folder)), peer_of(KernelLab(binaries, folder), rules)
        print(f"the whole policy of {options.rules:,} rules: {ours.timed('PUT', '', policy_of(rules)):,.0f} ms")
        for done, number in enumerate(dice.sample(range(options.rules), options.rounds)):
            progress(f"round {done + 1} of {options.rounds}")
            times = peer(spares.pop()) if done % max(1, options.rounds // PEER_ROUNDS) == 0 else {}
            for name, ms in (ours.round(rules, number, spares) | times).items():
                samples[name].append(ms)
    progress("")
    for name, values in samples.items():
        print(f"{name:34}{statistics.median(values):10,.1f} ms, {min(values):,.1f} to {max(values):,.1f}")
    every = sorted(ms for name, values in samples.items() if name.startswith("neuwerk") for ms in values)
    chart.say_goal("ms of an edit, p50", statistics.median(every), at_most=GOAL_MS)
    chart.say_goal("ms of an edit, p99", every[len(every) * 99 // 100], at_most=GOAL_MS)
    chart.write(options, [chart.Chart(f"Time to apply one edit among {options.rules:,} rules", "ms", samples)])


if __name__ == "__main__":
    main()
