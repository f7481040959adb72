"""Tests with default settings that a deny opens nothing, and that a rule allows no more than it names."""
import itertools
import json
import re

from lab import ipv6
from lab.appliance import eventually, main, rule
from lab.hosts import FAR
from lab.service import HTTP, HTTPS, HTTPS12, document, intercept
from lab.shared_sites import SharedSitesTest, Visit, resolves

ACTIONS = ("deny", "reject")
_numbers = itertools.count()


def names_of(sites):
    return [site.name for site in sites]


def pattern_of(sites):
    return "^(" + "|".join(map(re.escape, names_of(sites))) + ")$"


def denies_of(sites):
    """Returns each way to select the HTTPS traffic of the sites."""
    port = {"proto": "tcp", "dst_ports": [HTTPS]}
    return {"port": port, "hosts": {"hosts": names_of(sites)}, "hosts-and-port": {"hosts": names_of(sites), **port},
            "dns_hostname": {"dns_hostname": pattern_of(sites)}, "sni": {"tls": {"sni": names_of(sites)}, **port},
            "intercept": {"tls": {"mode": "intercept", "http": {"request": {"methods": ["GET"]}}}, **port}}


def audited(kind, sites, action="deny", **more):
    return rule(f"{kind}-{next(_numbers)}", action, **denies_of(sites)[kind]) | {"mode": "audit", **more}


def by_server_name(sites):
    return rule("sni", "allow", proto="tcp", dst_ports=[HTTPS, HTTPS12], tls={"sni": names_of(sites)})


def visits(sites, port=HTTPS):
    return [site.visit(port) for site in sites]


class Defaults(SharedSitesTest):
    name = "safe-defaults"

    def test_an_audited_deny_opens_no_port_and_resolves_no_name(self):
        unknown, on_port_80 = self.sites(), self.sites()
        for kind, action in itertools.product(denies_of([]), ACTIONS):
            with self.subTest(kind, action=action):
                self.enforce(audited(kind, unknown + on_port_80, action), rule("web", "allow", hosts=names_of(on_port_80), dst_ports=[HTTP]))
                self.assertEqual(self.resolving(unknown + on_port_80), on_port_80)
                self.assert_served(visits(on_port_80, HTTP))
                self.assert_closed(visits(unknown + on_port_80))

    def test_an_audited_deny_does_not_hide_a_later_deny(self):
        sites = self.sites()
        for kind in denies_of([]):
            with self.subTest(kind):
                self.enforce(audited(kind, sites), rule("closed", "deny", proto="tcp", dst_ports=[HTTPS]), default="allow")
                self.learn(sites)
                self.assert_closed(visits(sites))

    def test_an_audited_deny_closes_nothing_and_reports_what_passes(self):
        for kind, allow in itertools.product(denies_of([]), ("by name", "by port")):
            with self.subTest(kind, allow=allow):
                sites = self.sites()
                watch = audited(kind, sites, "deny" if allow == "by name" else "reject")
                self.enforce(watch, rule("web", "allow", proto="tcp", dst_ports=[HTTPS], **({"hosts": names_of(sites)} if allow == "by name" else {})))
                self.learn(sites)
                self.assert_served(visits(sites))
                self.findings([{"rule": watch["id"], "audited": True} | ({"hostname": site.name} if kind == "dns_hostname" else {"dst_ip": site.address})
                               for site in sites])

    def test_an_enforced_tls_deny_lets_no_syn_reach_a_closed_server(self):
        sites = self.sites()
        for kind, action in itertools.product(("sni", "intercept"), ACTIONS):
            with self.subTest(kind, action=action):
                self.enforce(rule("tls", action, **denies_of(sites)[kind]))
                self.assert_closed([*visits(sites), *(Visit(site.address, site.neighbour) for site in sites)])

    def test_a_group_in_audit_mode_lets_denied_traffic_pass(self):
        for kind in denies_of([]):
            with self.subTest(kind):
                sites = self.sites()
                self.enforce(rule("watched", "deny", **denies_of(sites)[kind]), rule("rest", "deny"), mode="audit")
                self.learn(sites)
                self.assert_served(visits(sites))

    def test_allow_in_audit_opens_what_the_rule_matches(self):
        for kind in ("port", "hosts", "sni", "intercept"):
            with self.subTest(kind):
                sites = self.sites()
                self.enforce(audited(kind, sites, allow_in_audit=True))
                if kind == "hosts":
                    self.learn(sites)
                self.assert_served(visits(sites))
                self.assert_closed(visits(self.sites(), HTTPS12))

    def test_dns_hostname_with_a_port_opens_only_that_name_on_that_port(self):
        sites, unknown = self.sites(), self.sites()
        self.enforce(rule("web", "allow", dns_hostname=pattern_of(sites), proto="tcp", dst_ports=[HTTPS]))
        self.assertEqual(self.resolving(sites + unknown), sites)
        self.assert_served(visits(sites))
        self.assert_closed(visits(unknown) + visits(sites, HTTP) + visits(sites, HTTPS12))
        self.assert_refused([*(Visit(site.address, site.neighbour) for site in sites), *(site.nameless() for site in sites)])

    def test_a_query_reaches_the_rules_of_a_second_group(self):
        sites = self.sites()
        policy = document(rule("ntp", "allow", proto="udp", dst_ips=[FAR], dst_ports=[123]))
        policy["source_groups"] += [document(rule("web", "allow", dns_hostname=pattern_of(sites)))["source_groups"][0] | {"id": "all"}]
        self.appliance.apply(policy)
        self.learn(sites)
        self.assert_served(visits(sites))
        self.assertFalse(resolves(self.client, sites[0].neighbour, sites[0].address))

    def test_a_deny_of_icmp_stops_ping_and_an_allow_of_icmp_does_not_start_it(self):
        for rules, default, passes in (([], "allow", True), ([rule("icmp", "deny", proto="icmp")], "allow", False),
                                       ([rule("icmp", "reject", proto="icmp")], "allow", False), ([rule("icmp", "allow", proto="icmp")], "deny", False)):
            with self.subTest(rules=rules):
                self.enforce(*rules, default=default)
                self.assertEqual(ipv6.pings(self.client, FAR, "-W", 15 if passes else 0.3), passes)
                self.assertEqual(self.appliance.explain(FAR, "icmp")["allowed"], passes)

    def test_a_write_with_a_misleading_rule_is_refused_and_names_the_alternatives(self):
        site = self.sites()[0]
        revision = self.enforce()
        for misleading, offers in ((by_server_name([site]), ("hosts", "dst_cidrs")),
                                   (intercept("header", "deny", request={"headers": {"deny_present": ["x-debug"]}}), ("require_present", "require_absent"))):
            for words, content in ((("apply",), document(misleading)), (("validate",), document(misleading)), (("rule", "set", "apps", misleading["id"]), misleading)):
                with self.subTest(misleading["id"], command=words[0]):
                    done = self.appliance.ctl_run("policy", *words, "-", input=json.dumps(content))
                    self.assertNotEqual(done.returncode, 0)
                    for offer in offers:
                        self.assertIn(offer, done.stdout + done.stderr)
        self.assertEqual(self.enforce(), revision)
        self.enforce(rule("sni", "allow", dst_cidrs=["0.0.0.0/0", "::/0"], proto="tcp", tls={"sni": [site.name]}))
        self.assert_served([site.visit()])


class FirstPolicyFile(SharedSitesTest):
    name = "safe-defaults-file"
    has_ca = False

    def test_a_node_without_a_policy_loads_misleading_rules_and_they_allow_nothing(self):
        by_sni, by_name = self.sites(), self.sites()
        appliance, path = self.appliance, self.folder / "first.json"
        path.write_text(json.dumps(document(by_server_name(by_sni),
                                            intercept("header", "deny", [HTTPS12], request={"headers": {"deny_present": ["x-debug"]}}),
                                            rule("web", "allow", hosts=names_of(by_name), dst_ports=[HTTP]))))
        appliance.config["policy"]["file"] = str(path)
        appliance.config["paths"]["state"] = str(self.folder / "empty-state")
        for step in ("first start", "restart"):
            appliance.stop()
            appliance.launch()
            eventually(lambda: appliance.ctl_run("policy", "rule", "get", "apps", "web").returncode == 0, "the file is loaded")
            if step == "first start":
                self.install_ca()
            appliance.await_ready()
            self.learn(by_name)
            self.assert_served(visits(by_name, HTTP))
            self.assert_closed(visits(by_sni) + visits(by_sni, HTTPS12))
            self.assertIn("apps/sni", appliance.ctl_run("status").stdout, step)


if __name__ == "__main__":
    main()
