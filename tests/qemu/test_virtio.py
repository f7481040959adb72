"""Tests the appliance on virtio cards with four queues and offloads, between a client and an internet on taps."""
import contextlib
import itertools
import json
import os
import re
import socket
import unittest

from guest import PINS, Guest
from initramfs import kernel_of
from lab import service
from lab.appliance import VERDICTS, eventually, main
from lab.certificates import certify
from lab.guest_site import ALLOWED, PATIENCE_S, POLICY, Download, Site, scratch
from lab.hosts import APPLIANCE, FAR, ask
from lab.origins import Origin, server_context

QUEUES, INTERCEPTED = 4, 8443
ADDRESSES = """ip address add 203.0.113.1/24 dev eth0; ip address add 10.0.0.1/24 dev eth1
               ip link set eth0 up; ip link set eth1 up; ip route add default via 203.0.113.10"""


class StockKernel(unittest.TestCase):
    kernel = "stock"

    @classmethod
    def setUpClass(cls) -> None:
        cls.site = cls.enterClassContext(Site("virtio", QUEUES))
        cards = [cls.site.outside, cls.site.inside, cls.site.spare_card()]
        cls.guest = Guest(cls.enterClassContext(scratch()) / "guest", 1, cards, cls.kernel, cpus=2)
        cls.addClassCleanup(cls.guest.close)
        cls.site.plug_in()
        # This program attaches before ours, so that the libxdp inside DPDK finds a dispatcher.
        cls.guest.run(f"""{ADDRESSES}; ip address add 192.0.2.11/24 dev eth2; ip link set eth2 up
                          xdp-filter load --mode native --features ipv4 eth2""")
        cls.guest.start_appliance("eth1", "eth0", POLICY, ipv6=True, mode="native")  # the larger program
        cls.site.check_policy()

    def attached(self) -> dict[str, tuple[str, str]]:
        """Interface -> mode and name of its program."""
        names = {each["id"]: each["name"] for each in self.guest.json("bpftool -j prog")}
        return {each["devname"]: (each["mode"], names[each["id"]]) for each in self.guest.json("bpftool -j net")[0]["xdp"]}

    def test_the_program_runs_in_the_driver_and_forwards_a_download_there(self) -> None:
        self.assertEqual([self.attached()[port] for port in ("eth0", "eth1")], [("driver", "xsk_def_prog")] * 2)
        before = self.guest.count("forwarded_in_xdp")
        with contextlib.closing(Download(self.site.client)) as download:
            download.fetch(50)
        self.assertGreater(self.guest.count("forwarded_in_xdp") - before, 2000)

    @unittest.skipUnless(os.environ.get("NW_SOAK"), "the shard soak-kernel runs it")
    def test_a_capture_sees_a_connection_in_the_driver(self) -> None:
        self.guest.run("neuwerkctl capture -w /tmp/packets -c 3 tcp >/tmp/totals 2>&1 &\nuntil [ -s /tmp/packets -o -s /tmp/totals ]; do sleep 1; done")
        self.assertEqual(self.site.seen_as(ALLOWED, PATIENCE_S), APPLIANCE)
        self.assertIn("3 packets captured, 0 lost", eventually(lambda: self.guest.attempt("grep captured /tmp/totals")[1], "it ends", PATIENCE_S))

    def test_every_queue_has_a_socket_in_copy_mode_and_begins_flows(self) -> None:
        self.assertIn(f"{2 * QUEUES} AF_XDP sockets, 0 of them with zero copy", self.guest.run("cat /tmp/log"))

        def redirects() -> list[int]:
            return [*map(int, re.findall(r"rx(?:_queue_)?\d_xdp_redirects: (\d+)", self.guest.run("ethtool -S eth1")))]
        before = redirects()
        for _ in range(64):  # the tap chooses the queue by a hash of the flow
            self.assertEqual(self.site.seen_as(ALLOWED, PATIENCE_S), APPLIANCE)
        self.assertEqual([now > then for now, then in zip(redirects(), before, strict=True)], [True] * QUEUES)

    def test_bpftool_shows_policy_verdicts_and_flows_by_name(self) -> None:
        self.assertEqual(self.guest.dump("policy_active")[0]["value"]["generation"],
                         self.guest.json("neuwerkctl -o json status")["generation"])
        denied = self.guest.dump("verdicts")[VERDICTS.index("denied_by_rule")]["values"]
        self.assertGreater(sum(cpu["value"]["packets"] for cpu in denied), 0)
        # bpftool 7.5 prints the link, and then exits with an error.
        self.assertEqual(self.guest.json(f"bpftool -j link show pinned {PINS}/link_eth1 || true")["type"], "xdp")
        table = self.guest.json(f"bpftool -j map show pinned {PINS}/flow_table")
        self.assertEqual((table["type"], table["bytes_value"], table["max_entries"]), ("array", 64, 4096))

    def test_the_flow_table_grows_although_the_poller_has_no_privilege(self) -> None:
        self.guest.run("echo 1 >/proc/sys/kernel/unprivileged_bpf_disabled")
        ports = itertools.cycle(range(20_000, 22_000))

        def has_grown() -> bool:
            for count, port in enumerate(itertools.islice(ports, 500), 1):  # On a busy machine, one look at the map takes seconds.
                with self.site.client.socket(socket.SOCK_STREAM, ("", port)) as client:
                    client.setblocking(False)
                    client.connect_ex((FAR, ALLOWED))
                if count % 100 == 0:  # The round trip keeps the guest's queues from overflowing.
                    self.assertEqual(ask(connection, "during"), seen)
            config = self.guest.dump("config")[0]["value"]
            return bool(config["flow_line_mask"] == 8191 and not config["flows_move"])
        with self.site.client.connect((FAR, ALLOWED), timeout_s=PATIENCE_S) as connection:
            seen = ask(connection, "before")
            eventually(has_grown, "the table has doubled", PATIENCE_S)
            self.assertEqual(ask(connection, "after"), seen)
        self.site.check_policy()

    def test_xdp_filter_works_on_another_card_and_cannot_take_a_data_port(self) -> None:
        def answers() -> bool:
            return self.site.spare.run("ping", "-c", "1", "-W", "2", "192.0.2.11").returncode == 0
        self.assertEqual(self.attached()["eth2"], ("driver", "xdp_dispatcher"))
        eventually(answers, "a ping through xdp-filter", PATIENCE_S)
        self.guest.run("xdp-filter ip --mode src 192.0.2.1")
        self.assertFalse(answers())
        self.assertNotEqual(self.guest.attempt("xdp-filter load --mode native --features ipv4 eth1")[0], 0)
        self.guest.attempt("xdp-loader unload --all eth1")  # Version 1.5 detaches the link, and neuwerkd attaches it again.
        eventually(lambda: self.attached().get("eth1") == ("driver", "xsk_def_prog"), "the program is attached", PATIENCE_S)
        self.site.check_policy()

    def test_a_connection_outlives_the_poller_and_the_next_one_serves(self) -> None:
        with self.site.client.connect((FAR, ALLOWED), timeout_s=PATIENCE_S) as connection:
            seen = ask(connection, "before")
            self.guest.run("kill -9 $(pidof neuwerk-dataplane)")
            self.site.check_policy()
            self.assertEqual(ask(connection, "after"), seen)

    def test_the_proxy_intercepts_both_families_and_a_reset_follows_its_end(self) -> None:
        folder = self.enterContext(scratch())
        root, ca = certify(folder, "root"), certify(folder, "interception")
        origin = self.enterContext(contextlib.closing(
            Origin(self.site.internet, INTERCEPTED, server_context(certify(folder, "origin", root, [service.NAME])))))
        self.guest.run("mkdir -p /usr/lib/ssl")
        for path, source in (("/usr/lib/ssl/cert.pem", root.path), ("/tmp/ca.crt", ca.path), ("/tmp/ca.key", ca.key)):
            self.guest.write(path, source.read_bytes())
        self.guest.run("""echo 0 >/proc/sys/net/ipv6/conf/all/disable_ipv6
                          ip address add 2001:db8:2::1/64 dev eth0 nodad; ip address add 2001:db8:1::1/64 dev eth1 nodad
                          ip route add default via 2001:db8:2::10
                          neuwerkctl intercept-ca import /tmp/ca.crt --key /tmp/ca.key""")
        for host, address in ((self.site.client, "2001:db8:1::2"), (self.site.internet, "2001:db8:2::10")):
            host.run("sh", "-ec", f"sysctl -w net.ipv6.conf.all.disable_ipv6=0; ip address add {address}/64 dev eth0 nodad", check=True)
        self.site.client.run("ip", "route", "add", "default", "via", "2001:db8:1::1", check=True)
        rules = [*POLICY["source_groups"][0]["rules"], service.intercept("get", ports=[INTERCEPTED], request={"methods": ["GET"]})]
        self.guest.write("/tmp/intercept.json", json.dumps(service.document(*rules)).encode())
        self.guest.run("neuwerkctl policy apply /tmp/intercept.json")
        self.addCleanup(self.guest.run, "neuwerkctl policy apply /tmp/policy.json")

        def fetch(address: str, method: str = "GET") -> str:
            return str(self.site.client.run("env", "-i", "curl", "-sS", "-m", PATIENCE_S, "--cacert", ca.path, "-X", method, "--connect-to",
                                            f"::{address}:", f"https://{service.NAME}:{INTERCEPTED}/").stdout)
        for address, source in ((FAR, APPLIANCE), ("[2001:db8:2::10]", "2001:db8:2::1")):
            self.assertEqual(eventually(lambda address=address: fetch(address), "a page", PATIENCE_S), f"hello {source}")
            self.assertEqual(fetch(address, "POST"), "")
        self.assertEqual({visit.method for visit in origin.visits}, {"GET"})
        with self.site.client.connect((FAR, INTERCEPTED), timeout_s=PATIENCE_S) as connection, self.assertRaises(ConnectionResetError):
            self.guest.run("kill -9 $(pidof neuwerk-proxy)")
            connection.recv(1)


@unittest.skipUnless(os.environ.get("NW_SOAK"), "repeats the cases on a newer kernel: scripts/test soak-kernel")
@unittest.skipUnless(kernel_of("newer"), "needs the newer kernel, which scripts/install-deps could not fetch")
class NewerKernel(StockKernel):
    kernel = "newer"


if __name__ == "__main__":
    main()
