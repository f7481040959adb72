"""Renders docs/reference/verdicts.md from the X-list in bpf/abi/verdict.h."""
import re

PAGE = "docs/reference/verdicts.md"
ENTRY = re.compile(r'X\((\w+),\s*(\w+),\s*"([^"]*)"\)')
FATES = [
    ("forward", "The packet is sent out through a data port."),
    ("slow", "The packet goes to a program in user space. With `passed_to_proxy`, XDP passes it through the network stack to\n"
             "`neuwerk-proxy`. Otherwise, it goes to the poller, the slow path, which then assigns its own verdict."),
    ("kernel", "The packet is delivered to the network stack of the appliance itself.\n\n"
               "DHCP replies (to UDP port 68, or 546 for DHCPv6) reach the host, so a data port can obtain a lease.\n"
               "The broadcast requests of DHCP clients count as `dropped_not_for_us` unless `dataplane.host_services` lists `dhcp`."),
    ("drop", "The packet is dropped."),
]


def render(root):
    entries = ENTRY.findall((root / "bpf" / "abi" / "verdict.h").read_text())
    lines = [
        "# Verdicts",
        "",
        "<!-- Generated from bpf/abi/verdict.h by scripts/tidy --fix; edit that file instead. -->",
        "",
        "A verdict records what happened to a packet. Every packet has exactly one final verdict. The same names appear in",
        "`neuwerkctl counters`, `neuwerkctl explain`, events and Prometheus labels. The number is the index in the pinned",
        "BPF maps `verdicts` and `poller_verdicts`.",
    ]
    for fate, meaning in FATES:
        lines += ["", f"## {fate}", "", meaning, "", "| Verdict | Number | Meaning |", "|---|---|---|"]
        lines += [f"| `{name}` | {number} | {why} |"
                  for number, (name, its_fate, why) in enumerate(entries) if its_fate == fate]
    return "\n".join(lines) + "\n"
