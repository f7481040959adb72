"""The proxy fails closed, outlives neuwerkd, and leaves nothing behind."""
import contextlib
import mmap
import re
import os
import shutil
from pathlib import Path

from lab.appliance import eventually, main, rule
from lab.service import FAR6, ServiceTest, request
from lab.service_cases.lifecycle import ALL, FailsClosed

RING_BUFFER, SOCKET_FILTER = "map_type:\t27", "prog_type:\t1"


class Lifecycle(FailsClosed, ServiceTest):
    name = "proxy-life"

    def test_the_proxy_has_no_privileges_and_cannot_write_the_policy(self):
        process = Path(f"/proc/{self.proxy_pid()}")
        for thread in (process / "task").iterdir():
            with contextlib.suppress(FileNotFoundError):
                status = dict(line.split(":\t") for line in (thread / "status").read_text().splitlines() if ":\t" in line)
                self.assertEqual((int(status["CapPrm"], 16), int(status["CapEff"], 16), status["NoNewPrivs"]), (0, 0, "1"))
                self.assertNotIn("0", status["Uid"].split() + status["Gid"].split())
        writable = [line.split()[0].split("-") for line in (process / "maps").read_text().splitlines() if "bpf-map" in line and " r--s " not in line]
        self.assertEqual([int(end, 16) - int(begin, 16) for begin, end in writable], [mmap.PAGESIZE], "only its position in the ring of SYNs")
        described = "".join((process / "fdinfo" / fd.name).read_text() for fd in (process / "fd").iterdir() if "bpf" in str(fd.resolve()))
        self.assertEqual(set(re.findall(r"(?:map|prog|link)_type:\s+\w+", described)), {RING_BUFFER, SOCKET_FILTER})

    def test_a_killed_proxy_is_restarted_with_its_ca(self):
        before, restarts = self.proxy_pid(), self.metric("proxy_restarts_total")
        self.kill_proxy()
        self.await_service()
        self.assertNotEqual(self.proxy_pid(), before)
        self.assertEqual(self.metric("proxy_restarts_total"), restarts + 1)

    def test_a_new_binary_replaces_the_proxy(self):
        before = self.proxy_pid()
        os.replace(shutil.copy(self.binary, self.folder / "new"), self.binary)
        eventually(lambda: self.proxy_pid() not in (0, before), "another proxy")
        self.await_service()

    def test_deleted_rules_routes_and_links_are_restored(self):
        """systemd-networkd deletes rules and routes that it does not know, unless they are marked as the kernel's."""
        whole = self.steering()
        self.assertEqual(self.appliance.gate.run("ip", "-d", "rule", "show", "priority", 1000).stdout.count("proto kernel"), 2)
        self.appliance.gate.run("sh", "-ec", "ip rule delete priority 1000; ip -6 route flush table 20055", check=True)
        (self.appliance.bpffs / "proxy_link").unlink()
        eventually(lambda: sorted(self.steering()) == sorted(whole), "the steering is whole")
        self.assertEqual(request(self.connect(address=FAR6))[0], 200)

    def test_strict_reverse_path_filtering_and_time_wait_are_no_obstacle(self):
        gate = self.appliance.gate
        gate.run("sysctl", "-w", "net.ipv4.conf.all.rp_filter=1", check=True)
        self.assertEqual(request(self.connect())[0], 200)
        self.assertEqual(gate.run("sysctl", "-n", "net.ipv4.tcp_tw_reuse").stdout, "1\n")

    def test_an_unneeded_proxy_is_removed_and_a_write_waits_for_the_next_one(self):
        self.enforce(default="allow")
        eventually(lambda: not self.proxy_pid() and not self.steering(), "all is removed", 40)
        self.enforce(ALL)
        self.assertEqual(request(self.connect())[0], 200)

    def test_uninstall_stops_the_proxy_and_removes_the_steering(self):
        self.appliance.stop()
        done = self.appliance.uninstall()
        self.assertEqual((done.returncode, self.proxy_pid(), self.steering(), self.appliance.pins()), (0, 0, [], []), done.stderr)
        self.assertEqual(self.appliance.gate.run("sysctl", "-n", "net.ipv4.tcp_tw_reuse").stdout, "2\n")

    def test_maps_of_a_release_without_the_proxy_keep_their_flows(self):
        self.enforce(rule("plain", "allow", proto="tcp", dst_ports=[80]), ALL)
        connection = self.dial(80)
        request(connection)
        self.appliance.stop()
        self.kill_proxy()
        for pin in ("proxy_config", "proxy_link", "proxy_listeners"):
            (self.appliance.bpffs / pin).unlink()
        self.appliance.start()
        self.await_service()
        self.assertEqual(request(connection)[0], 200)


if __name__ == "__main__":
    main()
