"""Real clients reach an allowed alias into a CDN and no denied name, directly and behind real caching resolvers.

Each combination of resolver, client and address family has its own alias, target and address, so none can use another's
grant. The CDN then moves every target, so the second visit needs a new lookup and a new grant.
"""
import itertools
import os
import shutil
import unittest

import real_resolvers
from lab import dns_proxy, ipv6, real_programs
from lab.appliance import LiveTest, Process, eventually, main, rule
from lab.dns_proxy import PROXY
from lab.hosts import FAR
from real_resolvers import LOCAL, RESOLVED_STUB

PROXY6, WORLD6 = ipv6.INSIDE, "2001:db8:e::"
KINDS, PORTS = ("a", "aaaa"), (80, 443)
TARGET_TTL_S, ALIAS_TTL_S, PATIENCE_S = 3, 1200, 60
_numbers = itertools.count(1)


@unittest.skipUnless(os.environ.get("NW_SOAK"), "runs six clients behind each resolver: scripts/test soak-clients")
class RealClients(LiveTest):
    @classmethod
    def make(cls):
        if not (real_resolvers.RESOLVED.exists() and shutil.which("named")):
            raise AssertionError("needs the programs of scripts/install-deps clients")
        return dns_proxy.with_proxy("clients", dataplane={"ipv6": True})

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        internet = cls.appliance.internet
        dns_proxy.open_world(cls.appliance)
        ipv6.add_ipv6(cls.appliance)
        ipv6.ip(internet, f"route add local {WORLD6}/64 dev lo")
        eventually(lambda: ipv6.pings(cls.appliance.client, ipv6.FAR), "IPv6 passes", PATIENCE_S)
        eventually(lambda: PROXY6 in cls.appliance.gate.run("ss", "-Hlun").stdout, "the proxy serves IPv6", PATIENCE_S)
        cls.folder, cls.visits = cls.appliance.directory / "programs", set()
        cls.folder.mkdir()
        real_programs.build(cls.folder)
        cls.tree = real_resolvers.SignedTree(cls.folder)
        for port in PORTS:
            cls.enterClassContext(real_programs.web_server(internet, cls.folder, port, cls.visits))

    def setUp(self):
        self.number = next(_numbers)
        self.log = self.folder / f"servers-{self.number}.log"
        self.addresses = {}

    def alias(self, client, kind="a"):
        return f"{client}-{kind}-{self.number}.shop.test"

    def denied(self, client, kind):
        """Another alias of the allowed name's target, and another customer of the CDN at the same address."""
        return [f"denied-{self.alias(client, kind)}", f"denied-{client}-{kind}-{self.number}.cdn.test"]

    def serve(self, host, address, command):
        server = Process(host, real_programs.confined(self.folder, *command), self.log)
        self.addCleanup(server.kill)
        eventually(lambda: not server.is_running() or host.run("ss", "-Hlun", "src", f"{address}:53").stdout, "it listens", PATIENCE_S)
        self.assertTrue(server.is_running(), self.log.read_text())
        return server

    def publish(self, alias_ttl_s):
        """Starts an upstream in which every target has a new address. The probe's address outlives the others in a cache."""
        shop, cdn = [], []
        for client, kind in itertools.product([*real_programs.COMMANDS, "probe"], KINDS):
            alias, (twin, customer) = self.alias(client, kind), self.denied(client, kind)
            target = alias.replace(".shop.", ".edge.cdn.")
            self.addresses[alias] = dns_proxy.fresh_address() if kind == "a" else f"{WORLD6}{next(_numbers)}"
            ttl_s = TARGET_TTL_S + (2 if client == "probe" else 0)
            shop += [f"{owner}. {alias_ttl_s} CNAME {target}." for owner in (alias, twin)]
            cdn += [f"{owner}. {ttl_s} {kind.upper()} {self.addresses[alias]}" for owner in (target, customer)]
        return self.serve(self.appliance.internet, FAR, self.tree.upstream(FAR, {"shop.test.": shop, "cdn.test.": cdn}))

    def lookup(self, server, client, kind="a"):
        """Waits until the alias resolves to its current address, and returns dig's output."""
        def attempt():
            text = self.appliance.client.run("dig", "-r", f"@{server}", self.alias(client, kind), kind).stdout
            return self.addresses[self.alias(client, kind)] in text.split() and text
        return eventually(attempt, f"{self.alias(client, kind)} has its current address", PATIENCE_S)

    def visit(self, phase):
        for client in real_programs.COMMANDS:
            with self.subTest(phase, client=client):
                allowed = {self.alias(client, kind) for kind in KINDS}
                tried = [name for kind in KINDS for name in (self.alias(client, kind), *self.denied(client, kind))]
                self.visits.clear()
                reached, output = real_programs.fetch(self.appliance.client, self.folder, client, tried)
                self.assertEqual(reached, allowed, f"\n{output[-2000:]}\n{self.log.read_text()[-2000:]}")
                self.assertEqual(self.visits, {(name, None if client == "musl" else name, self.addresses[name]) for name in allowed})
                for name in set(tried) - allowed:
                    self.assertIn(name, output, "the client reports its attempt")

    def check(self, server, command=None, validates=False, keeps_alias=False, wildcards=None):
        (self.folder / "resolv.conf").write_text(f"nameserver {server}\n")
        upstream = self.publish(ALIAS_TTL_S)
        self.appliance.apply(ipv6.dual(rule("shop", "allow", hosts=wildcards or list(self.addresses), proto="tcp", dst_ports=PORTS)))
        if command:
            self.serve(self.appliance.client, server, command)
        self.lookup(server, "probe", "aaaa")
        self.visit("first lookup")

        self.lookup(server, "probe")  # It enters the caches last, so it expires last.
        upstream.kill()
        self.publish(2 * ALIAS_TTL_S)  # The TTL tells a cached alias from a new one.
        words = self.lookup(server, "probe").split()
        if keeps_alias:
            self.assertLessEqual(int(words[words.index("CNAME") - 2]), ALIAS_TTL_S, "the alias is still cached")
        self.visit("after the target has expired")
        if validates:
            for client, kind in itertools.product(real_programs.COMMANDS, KINDS):
                self.assertRegex(self.lookup(server, client, kind), r";; flags:[a-z ]* ad\b")

    def test_directly_over_ipv4(self):
        self.check(PROXY)

    def test_directly_over_ipv6(self):
        self.check(PROXY6)

    def test_under_wildcards(self):
        self.check(PROXY, wildcards=[f"{client}-*.shop.test" for client in [*real_programs.COMMANDS, "probe"]])

    def test_behind_unbound(self):
        self.check(LOCAL, real_resolvers.unbound(self.folder, PROXY), keeps_alias=True)

    def test_behind_validating_unbound(self):
        self.check(LOCAL, real_resolvers.unbound(self.folder, PROXY6, self.tree.ds()), validates=True, keeps_alias=True)

    def test_behind_bind(self):
        self.check(LOCAL, real_resolvers.bind(self.folder, PROXY6), keeps_alias=True)

    def test_behind_validating_bind(self):
        self.check(LOCAL, real_resolvers.bind(self.folder, PROXY, self.tree.ds()), validates=True, keeps_alias=True)

    def test_behind_dnsmasq(self):
        self.check(LOCAL, real_resolvers.dnsmasq(self.folder, PROXY))  # It asks for the whole chain again.

    def test_behind_systemd_resolved(self):
        self.check(RESOLVED_STUB, real_resolvers.resolved(self.folder, PROXY))  # It drops the alias with its target.


if __name__ == "__main__":
    main()
