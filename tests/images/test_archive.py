"""Installs, upgrades and removes the relocatable archive on a machine in namespaces."""
import re
import shutil
import unittest

import built
from hostname_rule import MANUAL_REQUEST, POLICY, check_hostname_rule, check_http_rule, with_http_rule
from lab.appliance import eventually, main
from lab.hosts import FAR, Host
from lab.neighbourhood import Neighbourhood
from lab.privileges import check_processes
from lab.reader import Reader


class Archive(unittest.TestCase):
    def setUp(self):
        archive = built.portable("tar.gz")
        around = self.enterContext(Neighbourhood("archive", is_installed=False))
        self.machine, self.client = around.machine, Host(f"{around.prefix}-client")
        shutil.copy(archive, self.machine.path("/srv"))
        self.shell("mkdir -p /run/systemd/system; cd /srv; tar -xf neuwerk_*.tar.gz")

    def shell(self, words):
        answer = self.machine.type(words)
        self.assertEqual(answer.code, 0, answer.text)
        return answer.text.strip()

    def apply(self, policy):
        self.machine.path("policy.yaml").write_text(policy)
        self.shell("neuwerkctl policy apply --yes policy.yaml")

    def start(self, options=""):
        self.shell(f"umask 077; neuwerk/install {options}")
        self.shell(f"""ip address add 10.0.0.1/24 dev eth1 && neuwerkctl setup --inside eth1 --outside eth0 --yes &&
                       echo 'dns: {{upstreams: [{FAR}]}}' >>/etc/neuwerk/config.yaml && systemctl enable --now neuwerk.target""")

    def children(self):
        return {name: self.machine.type(f"pidof {name}").text.strip() for name in ("neuwerk-dataplane", "neuwerk-proxy")}

    def test_the_guide(self):
        Reader("docs/install/archive.md", {"": self.machine}, elsewhere={"./scripts/package archive --release bookworm": "it has run"}).follow()
        self.assertFalse(self.machine.path("/opt/neuwerk").exists())

    def test_install_upgrade_and_remove(self):
        self.start("--prefix '/srv/my programs/neuwerk'")
        self.apply(POLICY)
        check_hostname_rule(self.client)
        self.assertIn("failover", self.shell(MANUAL_REQUEST))
        before = self.children()
        self.assertIn("/srv/my programs/neuwerk", self.shell("neuwerk/install && rm -r neuwerk"))
        eventually(lambda: self.children() != before, "a new poller")
        check_hostname_rule(self.client)
        self.shell("'/srv/my programs/neuwerk/install' --remove")
        self.assertEqual(self.shell("find /usr/local '/srv/my programs' ! -type d -path '*neuwerk*'; ip link | grep xdp; ls /etc/neuwerk"), "config.yaml")

    def test_a_restart_replaces_only_the_processes_whose_libraries_were_updated(self):
        self.start()
        self.apply(with_http_rule(POLICY))
        check_http_rule(self.client)
        check_processes(self.shell, "$(cat /run/played-neuwerkd.pid)")
        for library, expected in (("libarchive", []), ("libyaml-0", ["neuwerk-proxy"]), ("libnuma", ["neuwerk-dataplane"])):
            before = self.children()
            self.shell(f"for file in /opt/neuwerk/lib/{library}.so.*; do cp $file new && mv new $file; done && systemctl restart neuwerkd")
            eventually(lambda: self.machine.type("neuwerkctl ready").code == 0, "ready")
            check_http_rule(self.client)
            self.assertEqual([name for name, pid in self.children().items() if pid != before[name]], expected, library)

    def test_it_needs_only_glibc_and_has_its_licences_and_version(self):
        from_system = set(re.findall(r"(\w+)\.so\S* => /(?!srv)", self.shell("ldd neuwerk/*bin/*")))
        self.assertEqual(from_system - {"libdl", "libm", "libresolv"}, {"libc"})
        self.shell("grep -q openssl= neuwerk/licences/SOURCES && ls neuwerk/licences/{libssl3*,libdpdk-dev,crates/foca*/*}")
        version = self.shell("neuwerk/bin/neuwerkctl --version").split()[1]
        self.assertRegex(version, r"^0\.1\.0\+\d{14}\.g[0-9a-f]{8}")
        self.assertIn(version, built.portable("tar.gz").name)

    def test_a_failed_installation_changes_nothing(self):
        self.assertIn("contains other files", self.machine.type("neuwerk/install --prefix /usr/local").text)
        self.shell("mount -t tmpfs -o size=$(($(du -sm neuwerk | cut -f1) + 20))m small /opt && neuwerk/install")
        listing = "ls -i /opt /opt/neuwerk/sbin && neuwerkd --version"
        before = self.shell(listing)
        self.assertIn("No space left", self.machine.type("neuwerk/install").text)
        self.assertIn("does not run on", self.machine.type("truncate -s 0 neuwerk/lib/*.so*; mount -o remount,size=1g /opt; neuwerk/install").text)
        self.assertEqual(self.shell(listing), before)


if __name__ == "__main__":
    main()
