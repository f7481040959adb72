"""Measures the memory that neuwerkd needs for a large policy, and the time to reject one: scripts/bench apply."""
import argparse
import contextlib
import dataclasses
import http.client
import ipaddress
import json
import os
import random
import re
import socket
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT, shell  # noqa: E402
from rules import SEED, invent, policy_of  # noqa: E402

PEAK_GOAL_MIB, REJECTION_GOAL_S = 300, 2
TOPOLOGY = "nw-bench-apply"
QUIET_S, SETTLE_LIMIT_S = 3, 60  # neuwerkd writes the cached policy and frees memory after it has responded
DECISION_LIMIT = 1 << 17  # the default of dataplane.policy_decisions


@dataclasses.dataclass
class Outcome:
    seconds: float
    cpu_s: float
    peak_mib: float
    after_mib: float
    heap_mib: float


class Daemon:
    def __init__(self, folder: Path):
        self.socket_path = str(folder / "run/neuwerkd.sock")
        with self.connect() as connection:
            self.process = Path(f"/proc/{connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED)}")

    def connect(self) -> socket.socket:
        connection = socket.socket(socket.AF_UNIX)
        connection.connect(self.socket_path)
        return connection

    def mib(self, key: str) -> float:
        return int(re.findall(rf"{key}:\s*(\d+)", (self.process / "status").read_text())[0]) / 1024

    def cpu_s(self) -> float:
        return sum(map(int, (self.process / "stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")

    def settle(self) -> None:
        start = changed = time.monotonic()
        last_mib = self.mib("VmRSS")
        while time.monotonic() < min(changed + QUIET_S, start + SETTLE_LIMIT_S):
            time.sleep(0.1)
            if abs(self.mib("VmRSS") - last_mib) > 1:
                changed, last_mib = time.monotonic(), self.mib("VmRSS")

    def put(self, document: str, fits: bool) -> None:
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = self.connect()
            syntax = "json" if document.startswith("{") else "yaml"
            connection.request("PUT", "/api/v1/policy?wait=required", document, {"Content-Type": f"application/{syntax}"})
            response = connection.getresponse()
            body = response.read()
        if not (response.status == 200 if fits else b"the policy does not fit" in body):
            sys.exit(f"bench: expected {'success' if fits else 'a rejection'}, but got {response.status} {body[:300]!r}")

    def measure(self, name: str, documents: list[str], fits: bool = True) -> Outcome:
        """Writes the documents without a pause, and prints one row. The times are means."""
        (self.process / "clear_refs").write_text("5")  # resets VmHWM
        start, start_cpu_s = time.monotonic(), self.cpu_s()
        for document in documents:
            self.put(document, fits)
        seconds, cpu_s = (time.monotonic() - start) / len(documents), (self.cpu_s() - start_cpu_s) / len(documents)
        self.settle()
        outcome = Outcome(seconds, cpu_s, self.mib("VmHWM"), self.mib("VmRSS"), self.mib("RssAnon"))
        print(f"{name:44}{seconds:8.2f}{cpu_s:8.2f}{outcome.peak_mib:10.0f}{outcome.after_mib:11.0f}{outcome.heap_mib:10.0f}", flush=True)
        return outcome


@contextlib.contextmanager
def appliance(binaries: Path) -> Iterator[Daemon]:
    with tempfile.TemporaryDirectory(prefix="neuwerk-bench-") as folder:
        Path(folder, "policy.yaml").write_text(policy_of([]))
        try:
            shell(f"nw_topology_up {TOPOLOGY} two-arm; nw_appliance_configure {folder} two-arm; "
                  f"nw_appliance_start {folder} {TOPOLOGY}-appliance {binaries}")
            yield Daemon(Path(folder))
        finally:
            shell(f"nw_appliance_stop {folder} {TOPOLOGY}-appliance; nw_topology_down {TOPOLOGY}")


def yaml_of(value: Any, indent: str = "\n") -> str:
    """Uses block style. PyYAML would take a minute for 100,000 rules."""
    if isinstance(value, dict):
        return "".join(f"{indent}{key}:{yaml_of(item, indent + '  ')}" for key, item in value.items())
    if isinstance(value, list):
        return "".join(f"{indent}- {yaml_of(item, indent + '  ').lstrip()}" for item in value)
    return f" {value}"


def overlapping(count: int, prefix_count: int, port_span: int) -> str:
    """Returns a policy whose rules have random, wide ranges in three fields."""
    dice = random.Random(SEED)

    def ports() -> list[str]:
        first = dice.randrange(1, 65_536 - port_span)
        return [f"{first}-{first + dice.randrange(port_span)}"]

    def prefix() -> str:
        return str(ipaddress.IPv4Network((0xC0000000 + dice.getrandbits(24), dice.randint(10, 24)), strict=False))
    policy = json.loads(policy_of([]))
    policy["source_groups"][0]["rules"] = [
        {"id": f"r{number}", "action": "deny",
         "match": {"dst_cidrs": [prefix() for _ in range(prefix_count)], "proto": "tcp", "src_ports": ports(), "dst_ports": ports()}}
        for number in range(count)]
    return json.dumps(policy)


def oversized() -> dict[str, str]:
    return {"10,000 rules with wide overlaps": overlapping(10_000, 8, 30_000),
            "30,000 rules with narrow overlaps": overlapping(30_000, 8, 5_000),
            f"{DECISION_LIMIT:,} disjoint rules": policy_of(invent(DECISION_LIMIT, random.Random(SEED)))}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=5, help="writes in a row, for each syntax")
    parser.add_argument("--rules", type=int, default=100_000)
    chart.add_options(parser)
    options = parser.parse_args()
    large = policy_of(invent(options.rules, random.Random(SEED)))
    print(f"{'':44}{'s':>8}{'CPU s':>8}{'peak MiB':>10}{'MiB after':>11}{'its heap':>10}")
    with appliance(options.build.resolve() / "bin") as daemon:
        idle = daemon.measure("no rules", [policy_of([])])
        applied = {syntax: daemon.measure(f"{options.rules:,} rules as {syntax}, {options.rounds} times",
                                          [document.replace("r0", f"{syntax}{number}", 1) for number in range(options.rounds)])
                   for syntax, document in (("JSON", large), ("YAML", yaml_of(json.loads(large))))}
        daemon.measure("no rules again", [policy_of([])])
        rejected = {name: daemon.measure(f"rejected: {name}", [document], fits=False) for name, document in oversized().items()}
    peak_mib = max(each.peak_mib for each in applied.values())
    chart.say_goal("peak MiB that the policy adds", peak_mib - idle.after_mib, at_most=PEAK_GOAL_MIB)
    chart.say_goal("peak MiB of all of neuwerkd, with the mapped flow table", peak_mib, at_most=PEAK_GOAL_MIB)
    for name, each in rejected.items():
        chart.say_goal(f"seconds to reject {name}", each.seconds, at_most=REJECTION_GOAL_S)
    chart.write(options, [
        chart.Chart(f"Peak memory with {options.rules:,} rules", "MiB", {f"neuwerk, {name}": [each.peak_mib] for name, each in applied.items()}),
        chart.Chart("Time to reject a policy", "seconds", {f"neuwerk, {name}": [each.seconds] for name, each in rejected.items()})])


if __name__ == "__main__":
    main()
