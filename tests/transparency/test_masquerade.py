"""Runs each scenario through nftables masquerade and under each policy, and compares what both ends see."""
import os
import random

from comparison import Comparison
from lab.appliance import PORTS, main, measured, rule
from lab.dns_proxy import AAAA, A
from lab.service import HTTP, HTTPS, NAME, document, tls_rule
from lab.tunnel import TunnelAppliance
from scenarios import SCENARIOS

SAMPLE_COUNT = 10  # of the cases, in the first tier
PARSED = ("declined upgrade", "large cookie", "untidy request", "length twice", "blank in the target", "response close-chunked-1.0")
NETWORKS = ["198.51.100.0/24", "2001:db8:f::/64"]


def denials(networks, name):
    return {"address": rule("r", "deny", dst_cidrs=networks), "hosts": rule("r", "deny", hosts=[name]),
            "sni": tls_rule("r", "deny", (HTTP, HTTPS), sni=[name]),
            "request": rule("r", "deny", hosts=[name], tls={"mode": "intercept", "http": {"request": {"methods": ["PATCH"]}}})}


POLICIES = {
    "allow by address": document(rule("r", "allow", dst_cidrs=NETWORKS)),
    "allow by name": document(rule("r", "allow", hosts=[NAME])),
    "unrelated denies by hosts and sni": document(rule("h", "deny", hosts=["ads.test"]), rule("s", "deny", tls={"sni": ["ads.test"]}), default="allow"),
    "audited default": document(rule("r", "allow", hosts=["other.test"]), rule("rest", "deny"), mode="audit"),
    **{f"unrelated deny by {kind}": document(each, default="allow") for kind, each in denials(["192.0.2.0/24"], "ads.test").items()},
    **{f"audited deny by {kind}": document(each, mode="audit", default="allow") for kind, each in denials(NETWORKS, NAME).items()},
}


def is_listed(title, case):
    """Whether docs/network/differences.md says that this case differs under an `intercept` rule."""
    return title == "audited deny by request" and case[0] in PARSED


def has_proxy_source(title, case, seen, control):
    """Whether only the IPv6 source differs, which that page lists too."""
    return title == "audited deny by request" and case[1] == 6 and seen[1] and (seen[0], seen[1][1:]) == (control[0], control[1][1:])


class Generic(Comparison):
    name = "like-generic"
    dataplane = {"flow_lines": 1 << 16, "ports": [port | {"mode": "generic"} for port in PORTS["two-arm"]]}

    def test_both_ends_see_what_they_see_through_masquerade(self):
        cases = [(name, family, port) for name, scenario in SCENARIOS.items() for family in (4, 6) for port in scenario.ports]
        if not os.environ.get("NW_SOAK"):
            cases = random.Random(self.name).sample(cases, SAMPLE_COUNT) + [("datagram bursts", 4, HTTP)]
        ours = {}
        for title, policy in POLICIES.items():
            self.appliance.apply(policy)
            for kind in (A, AAAA):
                self.resolve(kind=kind)
            ours |= {(title, case): self.observe(*case) for case in cases if not is_listed(title, case)}
        self.become_router()
        control = {case: self.observe(*case) for case in cases}
        self.assertEqual([case for case in cases if bool(control[case][1]) != SCENARIOS[case[0]].reaches_server], [])
        differences = [f"{title}, {case}: {seen}; masquerade: {control[case]}" for (title, case), seen in ours.items()
                       if seen != control[case] and not has_proxy_source(title, case, seen, control[case])]
        measured(f"{len(differences)} unlisted differences in {len(ours)} comparisons")
        if differences:
            self.fail("\n".join(differences))


class Native(Generic):
    name = "like-native"
    dataplane = {"flow_lines": 1 << 16, "ports": [port | {"mode": "native"} for port in PORTS["two-arm"]]}


class Tun(Generic):
    name = "like-tun"
    appliance_class = TunnelAppliance


if __name__ == "__main__":
    main()
