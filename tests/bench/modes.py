"""What scripts/bench dataplane compares: each mode is a way for the middle host to treat the same packets."""
from dataclasses import dataclass

ALLOWED, DENIED, UNMET = "198.51.100.10", "198.51.100.200", "198.51.100.11"  # the last is allowed, and no flow goes there
DENIED_SET = "set denied { type ipv4_addr; flags interval; elements = { 198.51.100.128/25 }; }"

# For the appliance; DENIED_SET says the same to nftables.
POLICY = """\
default_policy: deny
source_groups:
  - id: clients
    mode: enforce
    sources: {cidrs: [10.0.0.0/24]}
    rules:
      - {id: blocked-half, action: deny, match: {dst_cidrs: [198.51.100.128/25]}}
      - {id: rest, action: allow, match: {}}
"""


def masquerade(outside: str = "outside") -> str:
    return f'table ip nw {{ chain out {{ type nat hook postrouting priority 100; oifname "{outside}" masquerade; }}; }}\n'


@dataclass
class Mode:
    name: str
    lab: str
    destination: str = ALLOWED
    ruleset: str = ""
    bare_program: str = ""  # of sink.bpf.c, on the inside port
    is_xdp_filter: bool = False  # with the one address that is denied: it knows no prefixes

    @property
    def forwards(self):
        return self.destination == ALLOWED


FORWARDING = Mode("kernel forwarding", "kernel")
MASQUERADE = Mode("nft masquerade", "kernel", ruleset=masquerade())
OUR_NAT = Mode("neuwerk established NAT", "neuwerk")
RAW_DROP = Mode("nft raw drop", "kernel", DENIED, ruleset=f"""
    table ip nw {{ {DENIED_SET}
      chain early {{ type filter hook prerouting priority -300; ip daddr @denied counter drop; }}; }}""")
INGRESS_DROP = Mode("nft netdev-ingress drop", "kernel", DENIED, ruleset=f"""
    table netdev nw {{ {DENIED_SET}
      chain early {{ type filter hook ingress device inside priority 0; ip daddr @denied counter drop; }}; }}""")
OUR_DENY = Mode("neuwerk deny", "neuwerk", DENIED)
XDP_FILTER = Mode("xdp-filter", "kernel", DENIED, is_xdp_filter=True)
BARE_DROP = Mode("bare XDP_DROP", "kernel", DENIED, bare_program="drop_all")
BARE_REDIRECT = Mode("bare XDP_REDIRECT", "kernel", bare_program="forward_all")

MODES = [FORWARDING, MASQUERADE, OUR_NAT, BARE_REDIRECT, RAW_DROP, INGRESS_DROP, XDP_FILTER, OUR_DENY, BARE_DROP]
BASES = {"forwarding": FORWARDING, "masquerade": MASQUERADE, "raw drop": RAW_DROP, "ingress drop": INGRESS_DROP}

# What must hold: our mode, its base, the highest ratio of their medians.
GOALS = [(OUR_NAT, MASQUERADE, 0.16), (OUR_DENY, XDP_FILTER, 1.0)]
