"""Provides policies that rely on every meaning of policy language 1, and the probes that tell the meanings apart."""
import contextlib
from typing import NamedTuple

from lab import ipv6
from lab.appliance import eventually
from lab.dns_proxy import SHUT_S, Upstream
from lab.hosts import CLIENT, FAR
from lab.origins import Origin, server_context
from lab.shared_sites import Visit, publish, resolves, succeeding

AUDITED, LOOSE, WEB, BY_SNI, INTERCEPTED, CLOSED = range(7001, 7007)
NAMES = {"loose.origin.test": "192.0.2.1", "public.corp.origin.test": "192.0.2.2", "private.corp.origin.test": "172.16.5.9",
         "second.origin.test": "192.0.2.3"}
COMMENTS = ("# The policy of the office", "# We only watch this port.", "# for the partner", "# The order hides this group.")
TEMPLATE = r"""# The policy of the office
default_policy: deny
source_groups:
  - id: apps
    mode: enforce
    sources: {cidrs: [10.0.0.0/24]}
    rules:
      - {id: marker, action: allow, match: {proto: tcp, dst_ports: [MARKER]}}
      # We only watch this port.
      - id: watched
        action: deny
        mode: audit
        match: {proto: tcp, dst_ports: [7001]}
      - id: loose  # for the partner
        action: allow
        match:
          dns_hostname: '^loose\.origin\.test$'
          proto: tcp
          dst_ports: [7002]
      - {id: wildcard, action: allow, match: WILDCARD}
      - id: by-sni
        action: allow
        match:
          proto: tcp
          dst_ports: [7004]
          tls: {sni: [sni.origin.test]}
      - id: needs-token
        action: deny
        match:
          proto: tcp
          dst_ports: [7005]
          tls: {mode: intercept, http: {request: {headers: {deny_present: [x-token]}}}}
      - {id: api, action: allow, match: {proto: tcp, dst_ips: [198.51.100.10], dst_ports: [7005], tls: {mode: intercept, http: {request: {}}}}}
  # The order hides this group.
  - id: everybody
    mode: enforce
    sources: {cidrs: [10.0.0.0/8]}
    rules:
      - {id: second, action: allow, match_dns_binding: strict, match: {dns_hostname: '^second\.origin\.test$', proto: tcp, dst_ports: [7003]}}
"""
# A changed document has the new meanings. While a node of the old release remains, it gets only those that such a node can enforce.
OLD, MIXED, NEW = "old", "mixed", "new"
ALWAYS = (OLD, MIXED, NEW)


class Probe(NamedTuple):
    visit: Visit
    passes_under: tuple[str, ...]

    def explain_words(self):
        visit = self.visit
        if visit.port == INTERCEPTED:
            return ["--to", f"https://{visit.address}:{visit.port}/", *(["--header", visit.headers.strip()] if visit.headers else [])]
        if visit.has_tls:
            return ["--to", f"https://{visit.name}:{visit.port}/"]
        return ["--to", visit.name or visit.address, "--proto", "tcp", "--dport", visit.port]


def plain(name, port):
    return Visit(NAMES.get(name, FAR), name, port, has_tls=False)


class OldPolicy(NamedTuple):
    """A policy with `hosts` always had the packet order, so one policy cannot have all old meanings."""
    has_hosts: bool

    def text(self, marker):
        """The marker is an open port that identifies a revision."""
        wildcard = "{hosts: ['*.corp.origin.test'], dst_ports: [7003]}" if self.has_hosts else r"{dns_hostname: '\.corp\.origin\.test$'}"
        return TEMPLATE.replace("WILDCARD", wildcard).replace("MARKER", str(marker))

    def repaired(self, marker):
        """Changes only the two rules that a new write must not have."""
        return self.text(marker).replace("deny_present", "require_absent").replace(
            "          tls: {sni", f"          dst_cidrs: [{FAR}/32]\n          tls: {{sni")

    def probes(self):
        return {
            "the audited port": Probe(plain(None, AUDITED), (OLD, MIXED)),
            "the loose name on its port": Probe(plain("loose.origin.test", LOOSE), ALWAYS),
            "the loose name on another port": Probe(plain("loose.origin.test", CLOSED), (OLD,)),
            "the loose port at another address": Probe(plain(None, LOOSE), (OLD,)),
            "a public address of the wildcard": Probe(plain("public.corp.origin.test", WEB), ALWAYS),
            "a private address of the wildcard": Probe(plain("private.corp.origin.test", WEB), (OLD, MIXED)),
            "the name of the second group": Probe(plain("second.origin.test", WEB), ALWAYS if self.has_hosts else (MIXED, NEW)),
            "the server name at any address": Probe(Visit("192.0.2.9", "sni.origin.test", BY_SNI), (OLD,)),
            "another server name": Probe(Visit(FAR, "other.origin.test", BY_SNI), ()),
            "a request with the header": Probe(Visit(FAR, "api.origin.test", INTERCEPTED, headers="X-Token: 1\r\n"), ALWAYS),
            "a request without the header": Probe(Visit(FAR, "api.origin.test", INTERCEPTED), ()),
            "a closed port": Probe(plain(None, CLOSED), ()),
        }


def serve(stack, internet, certificate):
    """Starts the upstream resolver and the servers of the probes."""
    for network in ("192.0.2.0/24", "172.16.5.0/24"):
        ipv6.ip(internet, f"route add local {network} dev lo")
    upstream = stack.enterContext(contextlib.closing(Upstream(internet)))
    for name, address in NAMES.items():
        publish(upstream, name, address)
    for port in range(AUDITED, CLOSED + 1):
        stack.enterContext(contextlib.closing(Origin(internet, port, server_context(certificate) if port in (BY_SNI, INTERCEPTED) else None)))


def passing_packets(client, probes, expected):
    """Returns the probes that pass. Only those that are expected to pass get a long time to connect."""
    refused = {name for name, address in NAMES.items() if not resolves(client, name, address)}
    served = succeeding(client, [probes[label].visit for label in expected])
    served += succeeding(client, [probe.visit for label, probe in probes.items() if label not in expected], SHUT_S)
    return {label for label, probe in probes.items() if probe.visit in served and probe.visit.name not in refused}


def explainable(probes):
    """`explain` cannot send a server name to an address that the name does not have."""
    return {label: probe for label, probe in probes.items() if probe.visit.port != BY_SNI}


def passing_by_explain(node, probes):
    return {label for label, probe in explainable(probes).items() if node.ctl("explain", "--from", CLIENT, *probe.explain_words())["allowed"]}


def await_marker(node, marker):
    eventually(lambda: node.explain(FAR, port=marker)["rule"] == "marker", f"{node.prefix} enforces the revision with the port {marker}", 60)
