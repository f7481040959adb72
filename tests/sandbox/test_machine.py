"""Tests that a command under `neuwerkctl run` follows the machine's settings, and which of its addresses it reaches."""
import json

from lab import ipv6
from lab.appliance import eventually, main, policy_of, rule
from lab.hosts import APPLIANCE, FAR
from lab.origins import Origin
from lab.service import NAME
from workstation import CANNOT_CONNECT, CANNOT_RESOLVE, OWN_ETC, WorkstationTest, offered, replace

DATABASE, OTHER_SERVICE, PUBLISHED = 5432, 6379, 3000


class Machine(WorkstationTest):
    has_ipv6 = True

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.upstream.add(NAME)
        cls.own = Origin(cls.machine, OTHER_SERVICE)
        for origin in (cls.own, Origin(cls.machine, DATABASE), Origin(cls.internet, 80)):
            cls.addClassCleanup(origin.close)

    def test_a_name_in_the_hosts_file_needs_an_option_and_can_be_new(self):
        hosts = self.own_etc() / "hosts"
        hosts.write_text(f"{FAR} build.lan other.lan\n")
        terminal = self.terminal("--allow", "build.lan", "--allow", "later.lan", before=OWN_ETC)
        self.assertEqual([terminal.fetch(each) for each in ("build.lan", "other.lan", "later.lan")], [0, CANNOT_RESOLVE, CANNOT_RESOLVE])
        replace(hosts, f"{ipv6.FAR} later.lan\n")
        eventually(lambda: terminal.fetch("later.lan") == 0, "the new name works")
        self.assertEqual((terminal.fetch("build.lan"), offered(terminal.finish())), (CANNOT_RESOLVE, ["other.lan"]))

    def test_a_replaced_resolver_file_applies_with_its_search_domain(self):
        self.start_resolver(self.internet, ipv6.FAR, {"wiki.vpn.test": FAR})
        path = self.own_etc() / "resolv.conf"
        terminal = self.terminal("--allow", "www", "--allow", "wiki", before=OWN_ETC)
        self.assertEqual([terminal.fetch("www"), terminal.fetch("wiki")], [0, CANNOT_RESOLVE])
        replace(path, f"nameserver {ipv6.FAR}\nsearch first.test vpn.test\n")
        eventually(lambda: terminal.fetch("wiki") == 0, "the new resolver answers")
        self.assertEqual(terminal.fetch("denied.test"), CANNOT_RESOLVE)
        self.assertEqual(offered(terminal.finish()), ["denied.test"])

    def test_a_wildcard_opens_a_private_address_only_in_a_search_domain(self):
        ipv6.ip(self.internet, "route add local 172.16.5.0/24 dev lo")
        self.upstream.add("wiki.origin.test", "172.16.5.9")
        self.upstream.add("wiki.partner.test", "172.16.5.10")
        names = ["wiki.origin.test", "wiki.partner.test"]
        codes, summary = self.fetch(names, "--allow", "*.origin.test", "--allow", "*.partner.test")
        self.assertEqual((codes, offered(summary)), ([0, CANNOT_CONNECT], ["wiki.partner.test:80"]), summary)
        self.assertEqual(self.fetch(names, "--allow", "*.origin.test", "--allow", "wiki.partner.test:80")[0], [0, 0])

    def test_no_policy_opens_the_machine_or_its_link_in_either_family(self):
        (self.folder / "open.json").write_text(json.dumps(policy_of(default="allow")))
        terminal = self.terminal("--policy", "open.json")
        for address in ("192.0.2.77", "2001:db8:77::1"):
            ipv6.ip(self.machine, f"address add {address} dev lo")
        closed = [f"{each}:{OTHER_SERVICE}" for each in (
            "localhost", "[::1]", APPLIANCE, f"[{ipv6.OUTSIDE}]", f"[::ffff:{APPLIANCE}]", "192.0.2.77", "[2001:db8:77::1]")]
        self.assertEqual([terminal.fetch(each) for each in (FAR, f"[{ipv6.FAR}]", *closed)], [0, 0] + [CANNOT_CONNECT] * len(closed))
        self.assertNotEqual(terminal.fetch("-m 1 [fe80::10%25eth0]"), 0)
        self.assertEqual(self.own.peers, [])
        self.assertIn("open.json also reaches IPv6 servers", terminal.finish())

    def test_a_policy_can_stay_in_ipv4(self):
        (self.folder / "old.json").write_text(json.dumps(policy_of(rule("no-ipv6", "deny", dst_cidrs=["::/0"]), default="allow")))
        codes, summary = self.fetch([FAR, f"[{ipv6.FAR}]"], "--policy", "old.json")
        self.assertEqual(codes, [0, CANNOT_CONNECT])
        self.assertNotIn("also reaches", summary)

    def test_localhost_opens_one_port_in_each_direction(self):
        terminal = self.terminal("--allow", f"localhost:{DATABASE}", "--publish", str(PUBLISHED))
        targets = [f"{host}:{port}" for port in (DATABASE, OTHER_SERVICE) for host in ("127.0.0.1", "[::1]")]
        self.assertEqual([terminal.fetch(each) for each in targets], [0, 0, CANNOT_CONNECT, CANNOT_CONNECT])
        for port in (PUBLISHED, PUBLISHED + 1):
            terminal.ask(f"python3 -m http.server -b ::1 {port} >/dev/null 2>&1 &")
            eventually(lambda port=port: terminal.fetch(f"[::1]:{port}") == 0, "the command reaches its own listener")
        outside = self.terminal_outside()
        self.assertEqual([outside.fetch(each) for each in (f"127.0.0.1:{PUBLISHED}", f"localhost:{PUBLISHED + 1}", f"{APPLIANCE}:{PUBLISHED}")],
                         [0, CANNOT_CONNECT, CANNOT_CONNECT])


if __name__ == "__main__":
    main()
