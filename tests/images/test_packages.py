"""Tests the lifecycle of the packages on a Debian 12 without compiler and internet, following their page, the quick start and the tutorial."""
import contextlib
import json
import shlex
import threading
import time
import unittest
from pathlib import Path

import built
from image_vm import TWO_CARDS, ImageVm, Seed
from lab.appliance import eventually, main, measured, policy_of, rule
from lab.guest_site import Download, Site, scratch
from lab.hosts import APPLIANCE, FAR
from lab.machine import Machine
from lab.neighbourhood import DnsServer, serve_page
from lab.privileges import check_processes
from lab.reader import Reader

GAP_LIMIT_S = 2  # for the emulator too, on a host that does nothing else
OURS = "find / /run /sys/fs/bpf -xdev -iname '*neuwerk*' -not -path '/srv/*' -not -path '/var/lib/apt/*'"
HOST = "ip rule; ip -6 rule; sysctl net.ipv4.ip_local_port_range net.ipv4.conf.eth1.arp_ignore; ip link | grep -c xdp || true; tc qdisc"


class Traffic:
    """A download, and a new connection every 50 ms. `longest_gap_s` is the longest time between two successful ones."""

    def __init__(self, site: Site):
        self._site, self._is_over = site, threading.Event()
        self.download, self.longest_gap_s = Download(site.client), 0.0
        self._faults: list[BaseException] = []
        self._threads = [threading.Thread(target=task, daemon=True) for task in (self._fetch, self._connect)]
        for thread in self._threads:
            thread.start()

    def _fetch(self) -> None:
        try:
            while not self._is_over.wait(0.1):
                self.download.fetch(1)
        except (AssertionError, OSError) as fault:
            self._faults.append(fault)

    def _connect(self) -> None:
        last = time.monotonic()
        while not self._is_over.wait(0.05):
            with contextlib.suppress(OSError):
                self._site.client.connect((FAR, 443), timeout_s=0.1).close()
                last = time.monotonic()
            self.longest_gap_s = max(self.longest_gap_s, time.monotonic() - last)

    def end(self) -> None:
        self._is_over.set()
        for thread in self._threads:
            thread.join()
        self.download.close()
        assert not self._faults, self._faults


class Packages(unittest.TestCase):
    def setUp(self) -> None:
        image, self.folder = built.debian_image(), self.enterContext(scratch())
        self.site = self.enterContext(Site("packages", serve_web=serve_page))
        self.addCleanup(DnsServer(self.site.internet).close)
        seed = Seed(self.folder / "gate").no_cloud("#cloud-config\n{}", TWO_CARDS)
        self.vm = ImageVm(image, seed, 1, [self.site.outside, self.site.inside], self.site.internet, APPLIANCE)
        self.addCleanup(self.vm.cut_power)
        self.site.plug_in()
        self.vm.await_console("login:")
        self.vm.await_success("cloud-init status --wait; ! command -v cc")
        self.bring_repository()
        self.plain_host = self.vm.run(HOST)

    def bring_repository(self) -> None:
        """Makes a repository with our packages and their missing dependencies the machine's only package source."""
        status, repository = self.folder / "status", self.folder / "repository"
        status.write_text(self.vm.run("cat /var/lib/dpkg/status"))
        repository.mkdir()
        ours = list(built.packages().glob("*.deb"))
        built.run("cp", *ours, repository)
        built.fill_repository(repository, status, *ours)
        for folder, target in ((repository, "repository"), (built.packages(), ""), (built.packages(2), "next")):
            self.vm.upload(folder, f"/srv/{target}")
        self.vm.run("echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list; apt-get update")

    def follow_tutorial(self) -> None:
        self.assertEqual(self.vm.run(HOST), self.plain_host, "an installation changes nothing")
        client = Machine(self.site.client)
        self.addCleanup(client.close)
        resolver: Path = client.path("/etc/resolv.conf")
        resolver.unlink(missing_ok=True)
        resolver.write_text(f"nameserver {FAR}\n")
        hosts = {"": self.vm, "client": client}
        Reader("docs/start/gateway.md", hosts, elsewhere={
            "./scripts/package": "it has run", "apt install ./build/packages/neuwerk*.deb": "the page of the packages has installed them",
            "ifup eth1": "cloud-init has done it",
        }, before={"neuwerkctl status": lambda: self.vm.await_success("{ neuwerkctl status || true; } | grep '^poller *pid'"),
                   "neuwerkctl ready": lambda: self.vm.await_success("neuwerkctl ready")}).follow()
        Reader("docs/start/tutorial.md", hosts).follow()
        self.check_proxy()
        self.check_log_shipper()
        self.vm.hang_up()  # SSH is still reachable
        self.vm.run("echo '# mine' >>/etc/neuwerk/config.yaml")

    def check_proxy(self) -> None:
        """The proxy starts inside the unit's sandbox, as its own user, and decides on each request."""
        only_head = rule("head", "allow", dst_ports=[80], tls={"mode": "intercept", "http": {"request": {"methods": ["HEAD"]}}})
        before = self.vm.run("neuwerkctl -o json policy get")
        self.vm.run(f"echo '{json.dumps(policy_of(only_head))}' | neuwerkctl policy apply --yes -")

        def fetch(*options: str) -> str:
            return self.site.client.run("env", "-i", "curl", "-q", "-s", "-m", 30, *options, f"http://{FAR}/").stdout
        eventually(lambda: "200 OK" in fetch("--head"), "a request through the proxy", 120)
        self.assertNotIn("Hello", fetch())
        users = self.vm.run("for pid in $(pidof neuwerk-proxy); do stat -c %U /proc/$pid; done")  # the proxy and its socket helper
        self.assertEqual(set(users.split()), {"neuwerk-proxy"})
        check_processes(self.vm.run, "$(systemctl show --value --property MainPID neuwerkd)")
        self.vm.run(f"echo {shlex.quote(before)} | neuwerkctl policy apply --yes -")

    def check_log_shipper(self) -> None:
        self.vm.run("echo 'log_export: {outputs: [{type: file}]}' >>/etc/neuwerk/config.yaml")
        read = "grep -q kind /var/log/neuwerk/events.jsonl"
        for _ in range(2):
            self.vm.run("systemctl restart neuwerkd; systemctl reload neuwerkd")
            self.vm.await_success(f"runuser -u nobody -g adm -- {read}")
        self.vm.run(f"! runuser -u nobody -- {read}")

    def state(self) -> tuple[str, str]:
        """Returns the state that must survive, and the state that each installation must replace."""
        self.vm.await_success("neuwerkctl ready")
        return (self.vm.run("cat /etc/neuwerk/config.yaml; neuwerkctl -o json policy history"),
                self.vm.run("neuwerkctl status | grep -o '^poller *pid [0-9]*'"))

    def begin_traffic(self) -> None:
        self.before = self.state()
        self.traffic = Traffic(self.site)

    def end_traffic(self, what: str, revision: int) -> None:
        kept, poller = self.state()
        self.traffic.end()
        measured(f"{what}: {self.traffic.download.blocks} blocks whole, no new connection for {self.traffic.longest_gap_s:.2f} s")
        self.assertEqual(kept, self.before[0])
        self.assertNotEqual(poller, self.before[1])
        self.assertRegex(self.vm.run("dpkg-query --show neuwerk"), f"-{revision}$")
        self.assertLess(self.traffic.longest_gap_s, GAP_LIMIT_S)
        Download(self.site.client).close()

    def check_removal_and_install_again(self) -> None:
        self.assertEqual(self.vm.run(HOST), self.plain_host)
        self.vm.run("! pidof neuwerkd neuwerk-dataplane neuwerk-proxy")
        self.vm.run("cd /srv; apt-get purge --yes neuwerkctl; apt-get install --yes ./neuwerk_*.deb; systemctl start neuwerk.target")
        self.assertEqual(self.state()[0], self.before[0])

    def test_install_use_upgrade_go_back_remove_purge(self) -> None:
        def between_upgrade_and_downgrade() -> None:
            self.end_traffic("upgrade", 2)
            self.begin_traffic()
        Reader("docs/install/packages.md", {"": self.vm}, elsewhere={"./scripts/package": "it has run"}, before={
            "The sandbox": self.follow_tutorial, "Upgrade": self.begin_traffic, "Go back": between_upgrade_and_downgrade,
            "Remove": lambda: self.end_traffic("downgrade", 1), "Purge": self.check_removal_and_install_again}).follow()
        self.assertEqual(self.vm.run(f"{OURS}; getent group neuwerk || true; pidof neuwerkd neuwerk-dataplane neuwerk-proxy || true"), "")
        self.assertEqual(self.vm.run(HOST), self.plain_host)


if __name__ == "__main__":
    main()
