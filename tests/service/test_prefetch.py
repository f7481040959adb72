"""Tests any_resolver for protocols without a server name, whose exact names the node resolves ahead of time."""
import json
import socket
import time
from typing import Any

from lab.appliance import PORTS, Appliance, eventually, main, rule, shell
from lab.dns_proxy import CNAME, Json, address_record, fresh_address, record, response, wire
from lab.hosts import APPLIANCE, FAR, SERVER, TcpServer, UdpServer, answer_lines, ask, ask_udp
from lab.ipv6 import ip
from lab.service import HTTP, HTTPS, NAME, OTHER_NAME, RESET, ServiceTest, document, request

LINES = 7000
CLOSED = "100.128.200.1"  # No name has this address.


def allow(name: str, *hosts: str, ports: tuple[int, ...] = (LINES,)) -> Json:
    return rule(name, "allow", hosts=list(hosts), dst_ports=list(ports))


def cloud(*rules: Json, **more: Any) -> Json:
    policy = document(*rules, **more)
    policy["source_groups"][0]["any_resolver"] = True
    return policy


class PrefetchTest(ServiceTest):
    has_ca = False

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.addClassCleanup(TcpServer(cls.appliance.internet, LINES, answer_lines).close)

    def await_grant(self, name: str) -> None:
        eventually(lambda: name in self.appliance.ctl_run("dns", "grants").stdout, f"a grant of {name}")

    def passes(self, address: str) -> bool:
        try:
            return bool(ask(self.dial(LINES, address, 1), "SSH-2.0-client"))
        except OSError:
            return False

    def check(self) -> Json:
        return next(each for each in self.appliance.ctl("status")["checks"] if each["name"] == "dns_allowlist")


class Prefetch(PrefetchTest):
    name = "prefetch"

    def test_exact_names_open_tcp_and_udp_and_keep_the_name_check(self) -> None:
        self.addCleanup(UdpServer(self.appliance.internet, LINES).close)
        target = fresh_address()
        self.upstream.zone["db.test"] = [record("db.test", CNAME, wire("lb.cdn.test"), 60), address_record("lb.cdn.test", target, 60)]
        self.appliance.apply(cloud(allow("lines", NAME, "db.test", "gone.test", ports=(LINES, HTTP, HTTPS))))
        for name in (NAME, "db.test"):
            self.await_grant(name)
        self.assertEqual([self.passes(each) for each in (FAR, target, CLOSED)], [True, True, False])
        with self.client.socket(socket.SOCK_DGRAM) as datagrams:
            self.assertEqual(ask_udp(datagrams, (FAR, LINES), "time")[0], APPLIANCE)
        self.assertEqual(request(self.connect(trust=self.root))[0], 200)
        self.assertRaises(RESET, self.connect, OTHER_NAME, trust=self.root)
        self.assertRaises(RESET, request, self.dial(HTTP), host=OTHER_NAME)
        eventually(lambda: "1 of 3 names, such as gone.test: the name does not exist" in self.check()["detail"], "the warning")
        self.assertIn("opens their addresses for rule apps/lines", self.check()["detail"])
        self.assertNotIn("upgrade", self.check()["detail"])

    def test_a_deny_rule_closes_the_address_of_its_name(self) -> None:
        address = self.upstream.add("bad.test")
        self.appliance.apply(cloud(rule("bad", "deny", hosts=["bad.test"]), default="allow"))
        eventually(lambda: not self.appliance.explain(address, port=LINES)["allowed"], "the address is denied")
        self.assertEqual([self.passes(address), self.passes(CLOSED)], [False, True])
        self.finding(dst_ip=address, fqdn="bad.test", rule="bad")

    def test_apply_and_explain_say_that_a_wildcard_cannot_work(self) -> None:
        address = self.upstream.add("a.wild.test")
        self.upstream.add("exact.test")
        done = self.appliance.ctl_run("policy", "apply", "-", input=json.dumps(cloud(allow("wild", "*.wild.test", "exact.test"))))
        self.assertIn("the wildcard", done.stdout + done.stderr)
        self.await_grant("exact.test")
        self.assertTrue(self.appliance.explain("exact.test", port=LINES)["allowed"])
        explained = self.appliance.explain("a.wild.test", port=LINES)
        self.assertEqual([explained["policy_allows"], explained["allowed"], self.passes(address)], [True, False, False])

    def test_a_group_without_rules_learns_its_names_in_audit_mode(self) -> None:
        git, other = self.upstream.add("git.origin.test"), fresh_address()
        policy = cloud(mode="audit")
        policy["source_groups"][0]["default_action"] = "deny"
        self.appliance.apply(policy)
        self.assertEqual(request(self.connect("git.origin.test", git, trust=self.root))[0], 200)
        self.assertEqual(request(self.dial(HTTP, other), host="plain.origin.test")[0], 200)
        self.assertTrue(self.passes(git))
        self.findings([{"sni": "git.origin.test"}, {"sni": "plain.origin.test"}, {"dst_ip": git, "dst_port": LINES}])
        suggested = self.appliance.ctl("policy", "suggest")
        self.assertEqual(sorted(each["id"] for each in suggested["rules"]),
                         [f"git.origin.test-tcp-443-{LINES}", "plain.origin.test-tcp-80"])
        self.appliance.apply(suggested["document"].replace("audit", "enforce"))
        self.await_grant("git.origin.test")
        self.assertEqual([self.passes(git), self.passes(other)], [True, False])


class SlowLists(PrefetchTest):
    name = "prefetch-lists"

    def test_names_come_from_sets_and_follow_a_feed(self) -> None:
        addresses = {name: self.upstream.add(name) for name in ("set.test", "first.test", "second.test", "threat.test")}
        for feed, content in (("partners", "first.test\n"), ("threats", "threat.test\n")):
            self.appliance.ctl("feed", "add", feed, "--file", "-", input=content)
        sets = [{"id": "good", "entries": ["set.test"], "feeds": ["partners"]}, {"id": "bad", "feeds": ["threats"]}]
        self.appliance.apply(cloud(rule("bad", "deny", dst_sets=["bad"]), rule("good", "allow", dst_sets=["good"], dst_ports=[LINES]))
                             | {"sets": sets})
        self.await_grant("first.test")
        self.appliance.ctl("feed", "add", "partners", "--replace", "--file", "-", input="first.test\nsecond.test\n")
        self.await_grant("second.test")
        self.assertEqual([self.passes(each) for each in addresses.values()], [True, True, True, False])
        self.assertNotIn(("udp", "threat.test"), self.upstream.asked)


class SlowSilentClient(PrefetchTest):
    name = "prefetch-silent"
    dataplane = {"timeouts": {"tcp_established_secs": 2, "tcp_half_open_secs": 2, "tcp_transitory_secs": 2, "tcp_closing_secs": 1}}

    def test_an_audited_client_that_sends_nothing_gets_a_finding_when_its_flow_ends(self) -> None:
        self.appliance.apply(cloud(rule("rest", "deny"), mode="audit"))
        self.dial(LINES, CLOSED)
        self.finding(dst_ip=CLOSED, dst_port=LINES, audited=True)


class SlowManyNames(PrefetchTest):
    name = "prefetch-many"

    def test_with_10000_names_the_rate_is_bounded_and_the_node_is_ready_in_30_s(self) -> None:
        self.upstream.act = lambda _asked, _answer: []  # The node saves no grant.
        self.appliance.apply(cloud(allow("many", *(f"n{number}.test" for number in range(10_000)))))
        self.appliance.stop()
        times = []

        def answer(asked: bytes, _answer: bytes) -> list[bytes]:
            times.append(time.monotonic())
            label = asked[13:13 + asked[12]].decode().lower()
            is_ipv4 = label.startswith("n") and asked[12 + len(wire(f"{label}.test")):].startswith(b"\0\1")
            address = "100.129.{}.{}".format(*divmod(int(label[1:]), 256)) if is_ipv4 else ""
            return [response(asked, [address_record(f"{label}.test", address, 5)] if address else [])]
        self.upstream.act = answer
        begin = time.monotonic()
        self.appliance.launch()
        eventually(lambda: self.appliance.http("/ready/dataplane")[0] == 200, "ready", 30)
        took_s = time.monotonic() - begin
        grant_count = self.metric("dp_dns_grants")
        busiest = max(sum(start <= each < start + 5 for each in times) for start in times[::50]) / 5
        print(f"ready after {took_s:.1f} s with {grant_count:.0f} grants, at most {busiest:.0f} queries per second")
        self.assertEqual(grant_count, 10_000)
        self.assertLessEqual(busiest, 660)
        self.assertTrue(self.passes("100.129.39.15"))


class SlowSourceAddress(PrefetchTest):
    name = "prefetch-source"
    pools = ([f"203.0.113.{number}" for number in (5, 6, 7)], [f"198.18.2.{number}" for number in (5, 6, 7)])
    router = "198.18.2.10"

    @classmethod
    def make(cls) -> Appliance:
        ports = [*PORTS["two-arm"], {"interface": "backup", "side": "outside", "mode": "auto", "snat": cls.pools[1]}]
        cls.dataplane = {"ports": ports, "snat": cls.pools[0]}
        return super().make()

    @classmethod
    def prepare_site(cls) -> None:
        gate, internet = cls.appliance.gate, cls.appliance.internet
        shell(f"nw_cable {gate.namespace} backup - {internet.namespace} eth1 -; nw_enable_redirect {internet.namespace}:eth1")
        ip(gate, "address add 198.18.2.1/24 dev backup")
        ip(gate, f"route add default via {cls.router} metric 200")
        ip(internet, f"address add {cls.router}/24 dev eth1")

    def seen_for(self, source: str) -> set[str]:
        """The addresses that the server sees on the first connection to a name, and on later ones."""
        name = f"n{len(self.upstream.zone)}.origin.test"
        address, seen = self.upstream.add(name, ttl_s=300), set()
        for is_first in (True, False, False):
            with self.client.connect((address, HTTP), (source, 0)) as connection:
                seen.add(request(connection, host=name)[1].decode().split()[1])
                is_proxied = address in "".join(line for line in self.appliance.ctl_run("flow", "list").stdout.splitlines()
                                                if " proxied " in line and f":{connection.getsockname()[1]} " in line)
            self.assertEqual(is_proxied, is_first)
        return seen

    def test_the_first_and_later_connections_have_one_address_on_each_uplink(self) -> None:
        self.appliance.apply(cloud(allow("web", "*.origin.test", ports=(HTTP,))))
        sources = [f"10.0.0.{number}" for number in range(20, 26)]
        for source in sources:
            ip(self.client, f"address add {source}/24 dev eth0")
        for pool in self.pools:
            seen = [self.seen_for(source) for source in sources]
            self.assertEqual([len(each) for each in seen], [1] * len(sources), seen)
            self.assertTrue(set(pool) >= set.union(*seen) != seen[0], seen)
            if pool is self.pools[0]:
                ip(self.appliance.gate, f"route del default via {SERVER}")
                eventually(lambda: self.appliance.explain(NAME, port=HTTP)["egress"] == "backup", "the backup line")


if __name__ == "__main__":
    main()
