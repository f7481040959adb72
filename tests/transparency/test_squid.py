"""Runs each scenario under interception and on the explicit port, and then through Squid in the appliance's place.

A proxy serves a scenario if its client sees what it sees through masquerade. What Squid serves, Neuwerk must serve.
"""
import os
import random
import socket

from comparison import Comparison
from lab.appliance import main, measured, rule
from lab.dns_proxy import AAAA, A, record
from lab.ipv6 import INSIDE as INSIDE6
from lab.service import HTTP, HTTPS, NAME, document, intercept
from lab.squid import PORT, squid
from scenarios import SCENARIOS, name_of
from servers import ROLES, address_of

SAMPLE_COUNT = 16  # of the cases, in the first tier
NAMED_ROLES = (("web",), ("refused", "web"), ("silent",))
LISTED = ("length twice", "blank in the target", "response close-chunked-1.0")  # docs/network/differences.md gives the reasons.
SQUID_TIMEOUT_S = 3  # It never answers some scenarios.
SQUID = """http_port 3129 intercept
    https_port 3130 intercept ssl-bump tls-cert=FOLDER/ca.pem
    sslcrtd_program /usr/lib/squid/security_file_certgen
    tls_outgoing_options cafile=FOLDER/root.pem
    acl step1 at_step SslBump1
    ssl_bump peek step1
    ssl_bump bump all
    http_access allow all"""
REDIRECT = f"""add table inet squid; add chain inet squid in {{ type nat hook prerouting priority -100; }}
    add rule inet squid in iif inside tcp dport {HTTP} redirect to :3129
    add rule inet squid in iif inside tcp dport {HTTPS} redirect to :3130"""


class BesideSquid(Comparison):
    name = "like-squid"
    proxy = {"port": PORT}

    def seen_by_clients(self, cases, is_explicit):
        seen = {}
        for name, family, port in cases:
            self.explicit = is_explicit and ("10.0.0.1" if family == 4 else INSIDE6)
            seen[name, family, port] = SCENARIOS[name].run(self, family, port)
        return seen

    def test_what_squid_serves_is_served(self):
        cases = [(name, family, port) for name, scenario in SCENARIOS.items() for family in (4, 6) for port in scenario.ports if name != "datagram bursts"]
        if not os.environ.get("NW_SOAK"):
            cases = random.Random(self.name).sample(cases, SAMPLE_COUNT)
        for roles in NAMED_ROLES:
            self.upstream.zone[name_of(roles)] = [record(name_of(roles), kind, socket.inet_pton(code, address_of(role, family)), 3600) for role in roles
                                                  for kind, code, family in ((A, socket.AF_INET, 4), (AAAA, socket.AF_INET6, 6))]
        self.enforce(intercept("web", ports=(HTTP, HTTPS)), rule("rest", "allow"))
        ours = {False: self.seen_by_clients(cases, False)}
        self.appliance.apply(document(default="allow"))
        ours[True] = self.seen_by_clients(cases, True)
        self.become_router()
        direct = self.seen_by_clients(cases, False)
        self.appliance.gate.run("nft", REDIRECT, check=True)
        lost, self.patience_s = [], SQUID_TIMEOUT_S
        for family in (4, 6):  # Squid takes one address for each name from a hosts file.
            hosts = "".join(f"{address_of(roles[-1], family)} {name_of(roles)}\n" for roles in NAMED_ROLES) + f"{address_of(ROLES[0], family)} {NAME}\n"
            with squid(self.appliance.gate, SQUID, {"hosts": hosts, "root.pem": self.root.path.read_text(), "ca.pem": self.ca.path.read_text() + self.ca.key.read_text()}):
                for is_explicit, seen in ours.items():
                    theirs = self.seen_by_clients([case for case in cases if case[1] == family], is_explicit)
                    served = [case for case in theirs if theirs[case] == direct[case]]
                    way = f"IPv{family}, {'explicit' if is_explicit else 'intercepted'}"
                    measured(f"{way}: of {len(theirs)}, Squid serves {len(served)} and Neuwerk {sum(seen[case] == direct[case] for case in theirs)}")
                    self.assertGreater(len(served), len(theirs) / 4, f"the control fails: {theirs}")
                    lost += [f"{way}, {case}: {seen[case]}; Squid: {theirs[case]}" for case in served if seen[case] != direct[case] and case[0] not in LISTED]
        if lost:
            self.fail("\n".join(lost))


if __name__ == "__main__":
    main()
