"""Tests with default settings that a hostname rule opens neither the other sites of an address nor a private address."""
import os
import signal
import socket
from unittest import mock

from lab import client_hellos
from lab.appliance import eventually, main, rule
from lab.certificates import certify
from lab.dns_proxy import SHUT_S
from lab.events import Events
from lab.hosts import PATIENCE_S
from lab.origins import server_context
from lab.service import HTTP, HTTPS, HTTPS12, document, intercept, tls_rule
from lab.shared_sites import PRIVATE, PUBLIC, SharedSitesTest, Visit, bracketed, family_of, is_served, with_tls

WILDCARD, NO_NAME = "www-*.origin.test", "no_server_name"
BEFORE = {"no other rule": [], "the inspector": [tls_rule("ads", "deny", sni=["ads.test"])],
          "the proxy": [rule("uploads", "deny", hosts=["uploads.test"], dst_ports=[HTTPS], tls={"mode": "intercept", "http": {"request": {}}})],
          "interception": [intercept("posts", "deny", request={"methods": ["POST"]})]}


def allow(*hosts, ports=(HTTPS,), **keys):
    return rule("web", "allow", hosts=list(hosts), dst_ports=list(ports)) | keys


def named(sites):
    return [site.visit() for site in sites]


def nameless(sites, port=HTTPS):
    return [site.nameless(port) for site in sites]


class NamelessHello(SharedSitesTest):
    name = "nameless"

    def opened_by(self, *rules, **more):
        sites = self.sites()
        self.enforce(*rules, **more)
        self.learn(sites)
        return sites

    def test_it_is_refused_on_every_path(self):
        for path, before in BEFORE.items():
            for kind in ("exact", "wildcard"):
                with self.subTest(path, kind=kind):
                    sites = self.sites()
                    self.enforce(*before, allow(*([site.name for site in sites] if kind == "exact" else [WILDCARD])))
                    self.learn(sites)
                    self.assert_served(named(sites))
                    self.assert_refused(nameless(sites))

    def test_it_is_refused_under_a_rule_about_the_certificate(self):
        self.enterContext(mock.patch.object(self.origin, "tls", self.origin12.tls))  # TLS 1.3 hides the certificate.
        sites = self.opened_by(tls_rule("pinned", "deny", server_cn=["ads.test"]), allow(WILDCARD))
        self.assert_served(named(sites))
        self.assert_refused(nameless(sites))

    def test_a_tunnel_to_the_address_is_refused(self):
        for site in self.opened_by(allow(WILDCARD)):
            self.assertTrue(self.tunnels(site.name, site.name, site.address))
            self.assertFalse(self.tunnels(site.address, None, site.address))
        for site in self.opened_by(allow(WILDCARD, allow_without_sni=True)):
            self.assertTrue(self.tunnels(site.address, None, site.address))

    def test_a_tunnel_to_the_name_does_not_carry_it(self):
        for site in self.opened_by(allow(WILDCARD)):
            self.assertFalse(self.tunnels(site.name, site.neighbour, site.address))
            self.assertFalse(self.tunnels(site.name, None, site.address))

    def quic_arrives(self, address, name, timeout_s):
        """Says whether the server gets the whole ClientHello."""
        hello, family = client_hellos.hello_of(name)[5:], family_of(address)
        with self.appliance.internet.socket(socket.SOCK_DGRAM, (address, HTTPS), family) as server, self.client.socket(socket.SOCK_DGRAM, family=family) as client:
            server.settimeout(timeout_s)
            try:
                for offset in range(0, len(hello), 1100):
                    client.sendto(client_hellos.initial_of(offset, hello[offset:offset + 1100], b"first id"), (address, HTTPS))
                    server.recv(2048)
            except TimeoutError:
                return False
        return True

    def test_it_is_refused_in_quic(self):
        for site in self.opened_by(allow(WILDCARD)):
            self.assertTrue(self.quic_arrives(site.address, site.name, PATIENCE_S))
            self.assertFalse(self.quic_arrives(site.address, None, SHUT_S))
            self.finding(dst_ip=site.address, reason=NO_NAME)
        for site in self.opened_by(allow(WILDCARD, allow_without_sni=True)):
            self.assertTrue(self.quic_arrives(site.address, None, PATIENCE_S))

    def test_the_key_every_name_and_an_address_rule_admit_it(self):
        by_address = rule("servers", "allow", dst_cidrs=list(PUBLIC), dst_ports=[HTTPS])
        for path in ("no other rule", "the inspector", "the proxy"):
            for rules in ([allow(WILDCARD, allow_without_sni=True)], [allow("*")], [allow(WILDCARD), by_address], [by_address, allow(WILDCARD)]):
                with self.subTest(path, rules=rules):
                    self.assert_served(nameless(self.opened_by(*BEFORE[path], *rules)))

    def test_the_key_admits_no_other_name_and_no_address_of_another_rule(self):
        keyed, plain = self.sites(), self.sites()
        self.enforce(allow(*(site.name for site in keyed), id="keyed", allow_without_sni=True), allow(*(site.name for site in plain)))
        self.learn(keyed + plain)
        self.assert_served(nameless(keyed))
        self.assert_refused(nameless(plain) + [Visit(site.address, site.neighbour) for site in keyed])

    def test_it_passes_on_another_port(self):
        self.assert_served(nameless(self.opened_by(allow(WILDCARD, ports=[HTTPS, HTTPS12])), HTTPS12))

    def test_another_protocol_passes_on_port_443(self):
        for path in ("no other rule", "the inspector", "the proxy"):
            with self.subTest(path):
                sites = self.opened_by(*BEFORE[path], allow(WILDCARD))
                self.origin.forget()
                for site in sites:
                    for connection in (self.dial(HTTPS, site.address), self.tunnel_to(site.name, site.address)):
                        connection.sendall(b"SSH-2.0-OpenSSH_9.2\r\n")
                eventually(lambda sites=sites: len(self.origin.senders) == 2 * len(sites), "the server gets each banner")

    def test_an_intercepted_host_is_decided_by_its_requests(self):
        sites = self.opened_by(rule("api", "allow", hosts=[WILDCARD], dst_ports=[HTTPS], tls={"mode": "intercept", "http": {"request": {}}}))
        certificate = certify(self.folder, "addresses", self.root, ["*.origin.test", *(site.address for site in sites)])
        self.enterContext(mock.patch.object(self.origin, "tls", server_context(certificate)))
        self.assert_served(named(sites))
        self.assert_served([Visit(site.address, None, host=site.name) for site in sites])
        self.assert_refused(nameless(sites))

    def test_an_open_connection_survives_the_loss_of_its_name(self):
        sites = self.opened_by(allow(WILDCARD))
        connections = [self.enterContext(with_tls(self.dial(HTTPS, site.address), site.name)) for site in sites]
        self.assertTrue(all(is_served(each, "before") for each in connections))
        pid = self.appliance.poller_pid()
        os.kill(pid, signal.SIGKILL)
        eventually(lambda: self.appliance.poller_pid() not in (0, pid), "another poller")
        self.enforce(allow(WILDCARD, "added.test"))
        self.assert_served(named(sites))
        self.assert_refused(nameless(sites))
        self.assertTrue(all(is_served(each, "after") for each in connections))

    def test_a_group_in_audit_mode_reports_it(self):
        sites = self.opened_by(allow(WILDCARD), rule("rest", "deny"), mode="audit")
        self.assert_served(nameless(sites))
        self.findings([{"dst_ip": site.address, "reason": NO_NAME, "audited": True} for site in sites])

    def test_the_event_the_finding_the_history_explain_and_the_proposal_agree_with_curl(self):
        def curl(site):
            return self.curl(f"https://{bracketed(site.address)}/", "-k", "-H", f"Host: {site.neighbour}", address=None).returncode
        sites = self.opened_by(allow(WILDCARD))
        with Events(self.appliance) as events:
            for site in sites:
                self.assertNotEqual(curl(site), 0)
                eventually(lambda site=site: curl(site) and any(site.address in str(each) and each.get("reason") == NO_NAME for each in events.seen), "an event")
                self.finding(dst_ip=site.address, reason=NO_NAME, audited=False)
                self.assertEqual(self.denial_in_history(site.address)["detail"], NO_NAME)
                answer = self.explain_url(site.address, site.address)
                self.assertFalse(answer["allowed"])
                self.assertIn("allow_without_sni", answer["hint"])
                self.assertTrue(self.explain_url(site.name, site.address)["allowed"])
        self.apply_proposal()
        for site in sites:
            self.assertEqual((curl(site), self.explain_url(site.address, site.address)["allowed"]), (0, True))
        others = self.sites()
        self.learn(others)
        self.assert_refused(nameless(others))


class PrivateAddresses(SharedSitesTest):
    name = "private-addresses"
    has_ca = False
    dns = {"domains": [{"names": ["corp.test"]}]}

    def enforce(self, *rules, any_resolver=False):
        policy = document(*rules) | {"sets": [{"id": "listed", "feeds": ["listed"]}, {"id": "written", "entries": [".origin.test"]}]}
        policy["source_groups"][0]["any_resolver"] = any_resolver
        self.appliance.apply(policy)

    def setUp(self):
        super().setUp()
        self.public, self.private = self.sites(), self.sites(PRIVATE)
        self.all = self.public + self.private
        self.appliance.ctl("feed", "add", "listed", "--replace", "--file", "-", input="\n".join(site.name for site in self.all))
        self.broad = {"wildcard": allow("*.origin.test", ports=[HTTP, HTTPS]), "every name": allow("*", ports=[HTTP, HTTPS]),
                      "feed": rule("web", "allow", dst_sets=["listed"], dst_ports=[HTTP, HTTPS]),
                      "wildcard in a set": rule("web", "allow", dst_sets=["written"], dst_ports=[HTTP, HTTPS]),
                      "regex": rule("web", "allow", dns_hostname=r"\.origin\.test$", dst_ports=[HTTP, HTTPS])}

    def test_a_wildcard_a_feed_and_a_regex_open_only_public_addresses(self):
        for kind, broad in self.broad.items():
            with self.subTest(kind):
                self.enforce(broad)
                self.learn(self.all)
                self.assert_served(named(self.public))
                self.assert_closed(named(self.private) + [site.visit(HTTP) for site in self.private])

    def test_the_explicit_port_reaches_only_public_addresses(self):
        for kind, broad in self.broad.items():
            with self.subTest(kind):
                self.enforce(broad)
                self.assertEqual([site for site in self.all if self.tunnels(site.name, site.name, site.address)], self.public)
                self.assertEqual({(site.address, HTTPS) for site in self.private} & self.syns(), set())

    def test_any_resolver_reaches_only_public_addresses(self):
        for kind in ("wildcard", "feed"):
            with self.subTest(kind):
                self.enforce(self.broad[kind], any_resolver=True)
                self.assert_served(named(self.public))
                elsewhere = {family_of(site.address): site.address for site in self.sites()}
                self.assert_refused(named(self.private) + [Visit(elsewhere[family_of(site.address)], site.name) for site in self.private])
                self.assertEqual({(site.address, HTTPS) for site in self.private} & self.syns(), set())

    def test_an_exact_name_the_key_and_a_narrower_destination_open_them(self):
        exact = [site.name for site in self.private]
        cases = {"exact names": allow(*exact), "exact names beside a wildcard": allow("*.origin.test", *exact),
                 "dst_cidrs": rule("web", "allow", hosts=["*.origin.test"], dst_cidrs=list(PRIVATE)),
                 **{kind: self.broad[kind] | {"allow_private_answers": True} for kind in ("wildcard", "feed", "regex")}}
        for kind, permitting in cases.items():
            with self.subTest(kind):
                self.enforce(permitting)
                self.learn(self.private)
                self.assert_served(named(self.private))
                self.assertTrue(all(self.tunnels(site.name, site.name, site.address) for site in self.private))
        self.enforce(self.broad["wildcard"])
        self.assert_closed(named(self.private))

    def test_an_exact_name_on_one_port_does_not_lend_its_address_to_a_wildcard(self):
        self.enforce(allow(*(site.name for site in self.private), ports=[HTTP], id="exact"), allow("*.origin.test"))
        self.learn(self.private)
        self.assert_served([site.visit(HTTP) for site in self.private])
        self.assert_closed(named(self.private))

    def test_a_wildcard_opens_them_in_a_configured_domain(self):
        own = self.sites(PRIVATE, "corp.test")
        self.enforce(allow("*.corp.test", "*.origin.test"))
        self.learn(own + self.private)
        self.assert_served(named(own))
        self.assert_closed(named(self.private))

    def test_the_history_explain_and_the_proposal_agree_with_the_packets(self):
        self.enforce(self.broad["wildcard"])
        self.learn(self.private)
        self.assert_closed(named(self.private))
        for site in self.private:
            self.assertEqual(self.denial_in_history(site.address)["detail"], "private_address")
            answer = self.explain_url(site.name, site.address)
            self.assertFalse(answer["allowed"])
            self.assertRegex(answer["hint"], "private address.*exact name.*allow_private_answers")
        self.apply_proposal()
        others = self.sites(PRIVATE)
        self.learn(self.private + others)
        self.assert_served(named(self.private))
        self.assertTrue(all(self.explain_url(site.name, site.address)["allowed"] for site in self.private))
        self.assert_closed(named(others))


class PermittedPrivateAnswers(SharedSitesTest):
    name = "private-answers"
    has_ca = False
    dns = {"allow_private_answers": True}

    def test_a_wildcard_opens_private_addresses(self):
        sites = self.sites(PRIVATE)
        self.enforce(allow("*.origin.test"))
        self.learn(sites)
        self.assert_served(named(sites))


if __name__ == "__main__":
    main()
