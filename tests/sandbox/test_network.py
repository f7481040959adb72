"""Tests what a command under `neuwerkctl run` can reach, and the summary of the rest."""
import json

from lab.appliance import main, policy_of, rule
from lab.hosts import APPLIANCE, FAR
from lab.ipv6 import ip
from lab.origins import Origin, server_context
from lab.service import NAME, OTHER_NAME, intercept
from workstation import CANNOT_CONNECT, WorkstationTest, offered

LINK_LOCAL = "169.254.7.7"


class Network(WorkstationTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.address = cls.upstream.add(NAME)
        cls.upstream.add(OTHER_NAME, cls.address)
        cls.own = Origin(cls.machine, 80)
        for origin in (cls.own, Origin(cls.internet, 80), Origin(cls.internet, 8080), Origin(cls.internet, 443, server_context(cls.leaf))):
            cls.addClassCleanup(origin.close)

    def test_denials_fail_at_once_and_the_named_options_allow_them(self):
        targets = [f"https://{NAME}", f"http://{NAME}/bytes/200", f"http://{NAME}:8080", f"https://{OTHER_NAME}", f"http://{FAR}"]
        codes, summary = self.fetch(targets, "--allow", NAME.upper())
        self.assertEqual(codes, [0, 0, CANNOT_CONNECT, 6, CANNOT_CONNECT])
        named = offered(summary)
        self.assertEqual(named, [f"{FAR}:80", OTHER_NAME, f"{NAME}:8080"])
        self.assertEqual(self.fetch(targets, *(f"--allow={each}" for each in [NAME, *named])), ([0] * 5, ""))

    def test_audit_passes_everything_but_the_machine_and_its_link(self):
        ip(self.internet, f"address add {LINK_LOCAL} dev lo")
        self.upstream.add("machine.origin.test", APPLIANCE)
        self.assertIn("hello", self.machine.run("env", "-i", "curl", "-q", LINK_LOCAL).stdout)
        closed = [APPLIANCE, "10.0.0.1", "127.0.0.1", "100.127.255.2", "machine.origin.test", LINK_LOCAL]
        codes, summary = self.fetch([f"https://{NAME}", *closed, "-m 0.5 100.127.254.1:8080/ready"], "--audit", "--allow", APPLIANCE, "--allow", LINK_LOCAL)
        self.assertEqual((codes[:-1], self.own.peers), ([0] + [CANNOT_CONNECT] * len(closed), []))
        self.assertNotEqual(codes[-1], 0)
        self.assertIn(f"would deny {NAME}: --allow {NAME}:443", summary)

    def test_http_rules_use_a_ca_that_the_command_trusts(self):
        read = intercept("read", request={"methods": ["GET"]})
        read["match"]["hosts"] = [NAME]
        (self.folder / "http.json").write_text(json.dumps(policy_of(read, rule("no", "deny", dst_ips=[FAR]))))
        codes, summary = self.fetch([f"https://{NAME}", f"-d x https://{NAME}/upload", FAR], "--policy", "http.json")
        self.assertEqual(codes, [0, 22, CANNOT_CONNECT])
        self.assertIn("POST /upload", summary)

    def test_a_learned_policy_opens_only_what_was_used(self):
        used = [f"https://{NAME}", f"{FAR}:8080"]
        self.assertEqual(self.fetch(used, "--learn", "learned.yaml")[0], [0, 0])
        self.assertEqual((self.folder / "learned.yaml").owner(), "daemon")
        others = [NAME, FAR, f"https://{OTHER_NAME}", f"--connect-to ::{self.address}: https://{OTHER_NAME}"]
        self.assertEqual(self.fetch(used + others, "--policy", "learned.yaml")[0], [0, 0, CANNOT_CONNECT, CANNOT_CONNECT, 6, 35])

    def test_it_works_where_the_settings_of_the_kernel_are_read_only(self):
        like_container = "mount -n --bind -o ro /proc/sys /proc/sys; mount -n -o remount,bind,ro /sys"
        codes, summary = self.fetch([f"https://{NAME}", FAR], "--allow", NAME, before=like_container)
        self.assertEqual((codes, offered(summary)), ([0, CANNOT_CONNECT], [f"{FAR}:80"]), summary)

    def test_a_resolver_on_loopback_serves_and_its_sockets_are_hidden(self):
        self.start_resolver(self.machine, "127.0.0.53", {NAME: self.address})
        like_resolved = """mkdir -p /run/etc /run/systemd/resolve /run/nscd /run/dbus; touch /run/nscd/socket /run/dbus/socket
            cp /etc/passwd /etc/group /etc/nsswitch.conf /run/etc; mount -n --bind /run/etc /etc; ln -s /run/systemd/resolve/stub /run/etc/resolv.conf
            printf 'nameserver 127.0.0.53\\nsearch origin.test\\n' >/run/systemd/resolve/stub"""
        done = self.shell("find /run/systemd /run/nscd /run/dbus /sys/fs/bpf/appliance ! -type d; getent hosts www", "--allow", NAME, before=like_resolved)
        self.assertEqual(done.stdout.split(), [self.address, NAME], done.stderr)


if __name__ == "__main__":
    main()
