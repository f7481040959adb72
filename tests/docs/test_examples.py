"""Runs the examples of the guides that have no commands to follow, as printed, on machines that the quick start has set up."""
import contextlib
import json
import re
import secrets
import unittest

from lab.appliance import eventually, main
from lab.bird import PACKAGING, SHIPPED, Bird, Service, configuration
from lab.certificates import Identity
from lab.hosts import FAR, Host
from lab.machine import ROOT, Machine
from lab.neighbourhood import CLIENT, DnsServer, Neighbourhood, switch, write_packages
from lab.network_daemons import ip
from lab.pages import example
from lab.policy_server import Reply, Request, serve
from lab.reader import with_sections
from shared_site import PREFIX, SharedSite

TIMEOUT_S = 60
CONFIG = "/etc/neuwerk/config.yaml"
PRESETS = example(ROOT / "docs/policy/presets.md", "Presets")
FABRIC = example(ROOT / "docs/cluster/leaderless.md", "Start three nodes")


def run(machine: Machine, words: str) -> str:
    answer = machine.type(words)
    assert answer.code == 0, f"{words}: {answer.text}"
    return answer.text


def await_output(machine: Machine, words: str, wanted: str) -> None:
    try:
        eventually(lambda: wanted in machine.type(words).text, f"{wanted} from {words}", TIMEOUT_S)
    except AssertionError as failure:
        failure.add_note(machine.type(f"{words}; tail /var/log/neuwerkd.log").text)
        raise


def configure(machine: Machine, sections: str) -> None:
    machine.path(CONFIG).write_text(with_sections(machine.path(CONFIG).read_text(), sections))


def apply(machine: Machine, policy: str) -> None:
    machine.path("example.yaml").write_text(policy)
    run(machine, "neuwerkctl policy apply --yes example.yaml")
    await_output(machine, "neuwerkctl ready && echo passes", "passes")


def share_key(machines: list[Machine]) -> None:
    key = secrets.token_hex(32)
    for machine in machines:
        run(machine, f"umask 077; mkdir -p /etc/neuwerk/secrets; echo {key} >/etc/neuwerk/secrets/cluster")


class OneGateway(unittest.TestCase):
    """The DNS proxy and the interception CA are set up as their guides say."""

    def setUp(self) -> None:
        around, stack = self.enterContext(Neighbourhood("examples")), self.enterContext(contextlib.ExitStack())
        self.machine, self.client, self.internet = around.machine, around.client, Host(f"{around.prefix}-internet")
        self.requests: list[Request] = []
        authority = Identity(self.machine.path("/tmp"))
        serve(stack, self.internet, self.answer, authority.issue("*.example.com", "pypi.org", "example.org"), FAR, 443)
        configure(self.machine, f"dns: {{upstreams: [{FAR}]}}")
        run(self.machine, f"cp {authority.certificate} /etc/neuwerk/config-ca.pem && cat /etc/neuwerk/config-ca.pem >>/etc/ssl/certs/ca-certificates.crt")
        run(self.machine, "systemctl start neuwerkd && neuwerkctl intercept-ca generate && neuwerkctl intercept-ca export >/tmp/ca.crt")
        self.client.path("/etc/ssl/certs/ca-certificates.crt").write_text(authority.certificate.read_text() + self.machine.path("/tmp/ca.crt").read_text())
        run(self.client, "echo nameserver 10.0.0.1 >/etc/resolv.conf")

    def answer(self, request: Request) -> Reply:
        self.requests.append(request)
        return 200, {}, PRESETS.encode()

    def passes(self, *requests: str) -> list[bool]:
        return [self.client.type(f"curl --fail --silent --max-time 10 {words}").code == 0 for words in requests]

    def test_presets_allow_their_hosts(self) -> None:
        apply(self.machine, PRESETS)
        self.assertEqual(self.passes("https://pypi.org/", "http://deb.debian.org/", "https://example.org/"), [True, True, False])

    def test_tls_rules_allow_one_path_and_decrypt_only_one_host(self) -> None:
        page = ROOT / "docs/policy/tls-rules.md"
        apply(self.machine, example(page, "TLS and HTTP rules"))
        self.assertEqual(self.passes("https://api.example.com/docs/a", "-d x https://api.example.com/docs/a", "https://api.example.com/"), [True, False, False])
        self.assertIn("issuer: CN=test", run(self.client, "curl --verbose --fail https://bank.example.com/"))
        self.assertIn("DENIED", self.machine.type(example(page, "Testing a rule")).text)

    def test_the_server_gets_the_secret_for_the_placeholder(self) -> None:
        store, policy, requests = (example(ROOT / "docs/policy/secrets.md", "Set it up", number) for number in range(3))
        run(self.machine, f"echo the-token >token.txt; {store}")
        apply(self.machine, policy)
        run(self.client, f"set -e; {requests}")
        self.assertEqual([each.headers["Authorization"] for each in self.requests], ["Bearer the-token", "Basic Z2l0OnRoZS10b2tlbg=="])

    def test_a_reload_loads_the_policy_from_a_url_with_and_without_the_optional_keys(self) -> None:
        section = example(ROOT / "docs/policy/source.md", "From an HTTPS server")
        initial = self.machine.path(CONFIG).read_text()
        run(self.machine, "umask 077; echo the-token >/etc/neuwerk/policy.token")
        for keys, authorization in ((re.sub(r".*# optional\n", "", section), None), (section, "Bearer the-token")):
            self.machine.path(CONFIG).write_text(initial.replace("policy:\n", keys) if "policy:\n" in initial else initial + keys)
            run(self.machine, "systemctl reload neuwerkd")
            eventually(lambda wanted=authorization: any(each.headers["Authorization"] == wanted for each in self.requests), "a poll", TIMEOUT_S)
            await_output(self.machine, "neuwerkctl ready && neuwerkctl policy get", "@pypi")
            self.assertEqual(self.passes("https://pypi.org/"), [True])

    def test_an_internal_domain_has_its_own_upstream(self) -> None:
        inside = Host("nw-docs-examples-client")
        for host, address in ((self.internet, "198.51.100.53"), (inside, "10.0.0.53")):
            ip(host, f"address add {address}/32 dev eth0")
        self.addCleanup(DnsServer(self.internet, "198.51.100.53").close)
        self.addCleanup(DnsServer(inside, "10.0.0.53", "10.0.0.80").close)
        configure(self.machine, example(ROOT / "docs/policy/dns-proxy.md", "Internal domains"))
        run(self.machine, "systemctl restart neuwerkd")
        apply(self.machine, PRESETS.replace("mirror.example.com", "'*.corp.example'"))
        self.assertEqual(run(self.client, "dig +short wiki.corp.example pypi.org").split(), ["10.0.0.80", FAR])


class SeveralGateways(unittest.TestCase):
    def test_three_nodes_form_a_leaderless_cluster(self) -> None:
        self.enterContext(switch())
        machines = [self.enterContext(Neighbourhood(f"member{n}", f"192.0.2.{10 + n}")).machine for n in (1, 2, 3)]
        share_key(machines)
        for machine in machines:
            configure(machine, FABRIC.replace('advertise: "192.0.2.11', f'advertise: "{machine.address}'))
            run(machine, "systemctl start neuwerkd")
        run(machines[0], "neuwerkctl policy apply --yes policy.yaml")
        await_output(machines[2], "neuwerkctl cluster info", "3 of 3 members have all writes")
        await_output(machines[1], "neuwerkctl ready && neuwerkctl policy get", "clients send no mail")

    def start_active_gateway(self, site: SharedSite, number: int) -> None:
        node, host = site.nodes[number - 1], Host(f"{PREFIX}-node{number}")
        write_packages(node)
        run(node, "apt install ./build/packages/neuwerk*.deb && ip route add 10.0.1.0/24 via 10.0.0.1 && "
                  "neuwerkctl setup --inside eth1 --outside eth0 --yes")
        keys, _, services = example(ROOT / "docs/cluster/active-gateways.md", "Prepare the nodes").partition("dataplane:\n  host_services:\n")
        node.path(CONFIG).write_text(node.path(CONFIG).read_text().replace("  host_services:\n", f"  host_services:\n{services}"))
        fabric = FABRIC.replace('advertise: "192.0.2.11', f'advertise: "{node.address}').replace("192.0.2.", "10.0.0.").replace(":3100", ":9450")
        configure(node, keys + fabric)
        run(node, "systemctl start neuwerkd")
        self.addCleanup(Bird(host, node.directory, configuration("node.conf", NODE=node.address)).kill)
        self.addCleanup(Service(host, PACKAGING / "neuwerk-announce.service", node.directory / "announce.log",
                                NEUWERK_SOCKET=node.path("/run/neuwerk/neuwerkd.sock")).end)

    def test_active_gateways_serve_the_clients_of_a_router(self) -> None:
        """The router is its own client."""
        site = self.enterContext(SharedSite(["10.0.0.11", "10.0.0.12", "10.0.0.13"]))
        router = Host(f"{PREFIX}-client")
        ip(router, f"address delete {CLIENT}/24 dev eth1", "address add 10.0.0.1/24 dev eth1", "address add 10.0.1.10/32 dev lo")
        self.addCleanup(Bird(router, site.client.directory, configuration("router.conf")).kill)
        self.addCleanup(Service(router, SHIPPED / "neuwerk-resilient-ecmp.service", site.client.directory / "resilient.log").end)
        share_key(site.nodes)
        for number in (1, 2, 3):
            self.start_active_gateway(site, number)
        apply(site.nodes[0], PRESETS.replace("10.0.0.0/24", "10.0.1.0/24"))
        eventually(lambda: router.run("ip", "nexthop").stdout.count(" via ") == 6, "two next hops for each node", TIMEOUT_S)
        self.assertEqual(run(site.client, "dig +short -b 10.0.1.10 @10.0.53.53 deb.debian.org").strip(), FAR)
        run(site.client, "curl --fail --fail-early --silent --max-time 10 --interface 10.0.1.10 -H 'Connection: close' "
                         f"--resolve deb.debian.org:80:{FAR} 'http://deb.debian.org/[1-60]'")
        for node in site.nodes:
            # The first members of a new fabric catch up for 10 to 13 s, because none of them is up to date.
            await_output(node, "neuwerkctl ready && neuwerkctl policy get", "source_groups")
            self.assertEqual([each["name"] for each in json.loads(run(node, "neuwerkctl -o json status"))["checks"] if not each["ok"]], [])


if __name__ == "__main__":
    main()
