"""Measures the CPU time of a denied packet among 10,000 and 100,000 rules, ours beside three forms of nftables: scripts/bench rules."""
import argparse
import dataclasses
import ipaddress
import json
import random
import statistics
import sys
from collections import defaultdict
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT, inside, run  # noqa: E402
from labs import KernelLab, NeuwerkLab, progress, scratch  # noqa: E402
from modes import FORWARDING  # noqa: E402

GOALS = {10_000: 10, 100_000: 20}  # rules: times the packets of the best set of nftables
NETWORK = ipaddress.IPv4Network("100.64.0.0/10")
SLOT_BITS, SERVICE_COUNT, KEY_COUNT, SEED = 5, 200, 4096, 1
OURS, LINEAR, SET, MAP = "neuwerk", "nft, linear chain", "nft, one set of ranges", "nft, verdict map to chains"


@dataclasses.dataclass
class Rule:
    """Denies UDP to these. No two overlap, which a set of nftables demands."""
    network: ipaddress.IPv4Network
    ports: range

    @property
    def service(self) -> str:
        return f"{self.ports[0]}-{self.ports[-1]}"


def invent(count: int, dice: random.Random) -> list[Rule]:
    services = [range(first, first + dice.randint(2, 100)) for first in dice.sample(range(1024, 60_000, 100), SERVICE_COUNT)]
    return [Rule(ipaddress.IPv4Network((int(NETWORK[slot << SLOT_BITS]), dice.randint(33 - SLOT_BITS, 32))), dice.choice(services))
            for slot in dice.sample(range(NETWORK.num_addresses >> SLOT_BITS), count)]


def policy_of(rules: list[Rule]) -> str:
    return json.dumps({"default_policy": "allow", "source_groups": [{
        "id": "clients", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/24"]}, "default_action": "allow",
        "rules": [{"id": f"r{number}", "action": "deny", "match": {"dst_cidrs": [str(rule.network)], "proto": "udp", "dst_ports": [rule.service]}}
                  for number, rule in enumerate(rules)]}]})


def rulesets_of(rules: list[Rule]) -> dict[str, str]:
    """The body of a table for each form, with a chain `rules`."""
    services = {rule.service: f"ports_{rule.ports[0]}" for rule in rules}
    return {
        LINEAR: "chain rules {\n" + "".join(f"ip daddr {rule.network} udp dport {rule.service} drop\n" for rule in rules) + "}",
        SET: "set denied { type ipv4_addr . inet_service; flags interval; elements = { "
             + ", ".join(f"{rule.network} . {rule.service}" for rule in rules) + " }; }\nchain rules { ip daddr . udp dport @denied drop; }",
        MAP: "".join(f"chain {name} {{ udp dport {ports} drop; }}\n" for ports, name in services.items())
             + "map networks { type ipv4_addr : verdict; flags interval; elements = { "
             + ", ".join(f"{rule.network} : jump {services[rule.service]}" for rule in rules) + " }; }\nchain rules { ip daddr vmap @networks; }",
    }


def set_hook(kernel: KernelLab, table: int, is_on: bool) -> None:
    """Every form stays loaded, which takes long; one at a time sees the packets, before the network stack does."""
    chain = f"chain netdev nw{table} early"
    run(*inside(kernel.appliance, "nft", "-f", "-"),
        input=f"add {chain} {{ type filter hook ingress device inside priority 0; ip saddr 10.0.0.0/24 jump rules; }}" if is_on else f"delete {chain}")


def measure(kernel: KernelLab, ours: NeuwerkLab, count: int, rounds: int) -> dict[str, list[float]]:
    dice, samples = random.Random(SEED), defaultdict(list)
    rules, targets = invent(count, dice), ours.folder / "targets"
    targets.write_text("".join(f"{dice.choice(list(rule.network))} {dice.choice(rule.ports)}\n" for rule in dice.choices(rules, k=KEY_COUNT)))
    (ours.folder / "rules.json").write_text(policy_of(rules))
    run(ours.binaries / "neuwerkctl", "--socket", ours.folder / "run/neuwerkd.sock", "policy", "apply", ours.folder / "rules.json")
    kernel.prepare(FORWARDING, KEY_COUNT)
    tables = {}
    for table, (name, body) in enumerate(rulesets_of(rules).items()):
        progress(f"{count:,} rules: loading {name}")
        run(*inside(kernel.appliance, "nft", "-f", "-"), input=f"table netdev nw{table} {{\n{body}\n}}")
        tables[name] = table
    for number in range(1, rounds + 1):
        for name in random.sample([OURS, *tables], 1 + len(tables)):
            progress(f"{count:,} rules: round {number} of {rounds}: {name}")
            if name != OURS:
                set_hook(kernel, tables[name], is_on=True)
            meters = (ours if name == OURS else kernel).measure(f"@{targets}", KEY_COUNT)
            if name != OURS:
                set_hook(kernel, tables[name], is_on=False)
            if meters["arrived"] or not meters["received"]:
                sys.exit(f"bench: {name}: {meters['arrived']} of {meters['received']} denied packets reached the server")
            samples[name].append(meters["ns"])
    progress("")
    return {name: samples[name] for name in (OURS, MAP, SET, LINEAR)}


def report(count: int, samples: dict[str, list[float]]) -> None:
    median = {name: statistics.median(values) for name, values in samples.items()}
    print(f"\n{f'{count:,} rules':30}{'CPU ns/packet':>14}{'spread':>26}{'/ neuwerk':>12}")
    for name, values in samples.items():
        print(f"{name:30}{median[name]:14,.0f}{f'{min(values):,.0f} to {max(values):,.0f}':>26}{median[name] / median[OURS]:12.1f}")
    if count in GOALS:
        chart.say_goal("packets, neuwerk / the best of nft", min(median[SET], median[MAP]) / median[OURS], at_least=GOALS[count])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--rules", type=int, nargs="+", default=list(GOALS), help="sizes of the policy")
    chart.add_options(parser)
    options = parser.parse_args()
    charts = []
    with scratch() as folder:
        kernel, ours = (kind(options.build.resolve() / "bin", folder) for kind in (KernelLab, NeuwerkLab))
        for count in options.rules:
            samples = measure(kernel, ours, count, options.rounds)
            report(count, samples)
            charts.append(chart.Chart(f"A denied packet among {count:,} rules", "ns of CPU", samples))
    chart.write(options, charts)


if __name__ == "__main__":
    main()
