"""Tests that one node downloads a feed, and that members and data planes get its changes."""
import contextlib
import socket
import unittest
from collections.abc import Iterator

from lab.appliance import eventually, main
from lab.cluster import PATIENCE_S
from lab.dns_proxy import reaches
from lab.fleet import WEB, FleetTest, Machine, leader_of
from lab.hosts import Host, TcpServer, answer_lines
from lab.leaderless import PORT, Knots, await_equal
from lab.traffic import Pings
from publisher import Publisher, await_forward, check_of, following, guarding, open_public_networks, upload

SWITCH = "192.168.100.1"
MANY = "".join(f"{number % 100 + 11}.{number // 100}.0.1\n" for number in range(20_000))


def received_bytes(node: Machine) -> int:
    lines = node.gate.run("cat", "/proc/thread-self/net/dev").stdout.splitlines()
    return next(int(line.split()[1]) for line in lines if line.split()[0] == "mgmt:")


def await_only(node: Machine, allowed: str, denied: str) -> None:
    eventually(lambda: reaches(node.client, allowed, WEB, patience_s=0.3), f"{allowed} is allowed", PATIENCE_S)
    eventually(lambda: not reaches(node.client, denied, WEB, patience_s=0.3), f"{denied} is denied", PATIENCE_S)


@contextlib.contextmanager
def never_reaching(node: Machine, address: str) -> Iterator[None]:
    pings = Pings(node.client, address)
    try:
        yield
    finally:
        pings.end()
    assert pings.sent, "no ping was sent"
    assert not any(pings.answers.values()), f"{address} has answered"


def await_named_deny(node: Machine, cause: str) -> None:
    eventually(lambda: f"(rule 'inbound/listed'), which {cause}" in (check_of(node, "sets").get("detail") or ""), cause, PATIENCE_S)


class Leaderless(unittest.TestCase):
    def test_a_new_member_does_not_enforce_the_policy_without_its_feeds(self) -> None:
        cluster = self.enterContext(Knots("feedjoin", f"{{}}:{PORT}"))
        first, _, third = cluster.nodes
        await_equal(cluster.nodes)
        open_public_networks(third)
        self.addCleanup(TcpServer(third.internet, WEB, answer_lines).close)
        upload(first, "bad", MANY + "192.0.2.1\n")
        first.apply(following("bad", "deny"))
        await_equal(cluster.nodes)
        third.stop()
        third.uninstall()
        third.wipe_disk()
        with never_reaching(third, "192.0.2.1"):
            third.launch()
            await_only(third, "192.0.2.2", "192.0.2.1")

    def test_one_member_downloads_for_all(self) -> None:
        cluster = self.enterContext(Knots("feedknot", f"{{}}:{PORT}"))
        first, second, third = cluster.nodes
        await_equal(cluster.nodes)
        Host(cluster.switch).run("ip", "address", "replace", f"{SWITCH}/24", "dev", "bridge", check=True)
        publisher = self.enterContext(Publisher(Host(cluster.switch), SWITCH))
        open_public_networks(third)
        self.addCleanup(TcpServer(third.internet, WEB, answer_lines).close)
        first.ctl("feed", "add", "partners", "--include-subdomains", "--interval", "1s", "--url", publisher.put("partners", MANY + "192.0.2.1\n"))
        eventually(lambda: second.ctl("feed", "list"), "another member has the feed")
        self.assertEqual(len({each.api("GET", "/api/v1/feeds?etags=true")[1][0]["etag"] for each in (first, second)}), 1)
        second.apply(guarding("partners"))
        await_only(third, "192.0.2.1", "192.0.2.2")
        publisher.put("partners", MANY + "192.0.2.2\n")
        await_only(third, "192.0.2.2", "192.0.2.1")
        await_forward(third, "192.0.2.1", "192.0.2.2")
        self.assertEqual({address for address, _ in publisher.requests("partners")}, {first.address})
        publisher.put("partners", "192.0.2.2\n")
        await_named_deny(third, "is out of date")


class Propagation(FleetTest):
    def test_the_leader_downloads_and_a_data_plane_gets_differences(self) -> None:
        publisher = self.enterContext(Publisher(self.fleet.switch, SWITCH))
        members = self.fleet.three_members()
        node = self.fleet.data_plane(*members, ports=True).up()
        open_public_networks(node)
        leader = leader_of(members)
        follower = next(each for each in members if each is not leader)
        follower.ctl("feed", "add", "partners", "--include-subdomains", "--interval", "1s", "--url", publisher.put("partners", MANY + "192.0.2.1\n"))
        seen = {"If-Match": follower.api("GET", "/api/v1/feeds?etags=true")[1][0]["etag"]}
        self.assertEqual([follower.api("PATCH", "/api/v1/feeds/partners", {}, seen)[0] for _ in range(2)], [200, 409])
        version = leader.push(guarding("partners"))
        await_only(node, "192.0.2.1", "192.0.2.2")
        before = received_bytes(node)
        publisher.put("partners", MANY + "192.0.2.2\n")
        await_only(node, "192.0.2.2", "192.0.2.1")
        self.assertLess(received_bytes(node) - before, len(MANY) / 5)
        self.assertEqual(node.status()["config_version"], version)
        self.assertIn("control plane", node.ctl_run("feed", "list").stderr)
        downloaders = [address for address, _ in publisher.requests("partners")]
        self.assertLessEqual(set(downloaders), {each.address for each in members})
        self.assertEqual(len(set(downloaders[-2:])), 1)

        publisher.put("partners", "192.0.2.2\n")
        await_named_deny(follower, "is out of date")

        leader.daemon.kill()
        publisher.put("partners", MANY + "192.0.2.3\n")
        await_only(node, "192.0.2.3", "192.0.2.2")

        for member in members:
            member.daemon.kill()
        node.stop()
        node.reboot()
        await_only(node.up(), "192.0.2.3", "192.0.2.2")
        await_forward(node, "192.0.2.2", "192.0.2.3")
        self.assertTrue(check_of(node, "sets")["ok"])

    def test_a_data_plane_keeps_its_policy_until_the_feeds_of_the_next_one_arrive(self) -> None:
        publisher = self.enterContext(Publisher(self.fleet.switch, SWITCH))
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control, ports=True).up()
        open_public_networks(node)
        control.ctl_run("feed", "add", "gone", "--url", publisher.put("gone", "192.0.2.1\n", "410"))
        node.await_version(control.push(guarding("gone")))
        await_named_deny(node, "has no entry")
        control.api("PUT", "/api/v1/feeds/slow", {"url": publisher.put("slow", "192.0.2.1\n" * 90, "endless")})
        with never_reaching(node, "192.0.2.1"):
            node.await_version(control.push(following("slow", "deny") | {"inbound": []}))
            await_only(node, "192.0.2.2", "192.0.2.1")

    def test_the_control_plane_shows_the_threats_of_its_data_planes(self) -> None:
        control = self.fleet.control_plane().up()
        node = self.fleet.data_plane(control, name="north", ports=True).up()
        upload(control, "intel", "192.0.2.66\n", "--threat", "high")
        node.await_version(control.push({"default_policy": "allow", "source_groups": []}))

        def findings() -> list[dict]:
            with node.client.socket(socket.SOCK_DGRAM) as sender:
                sender.sendto(b"hello", ("192.0.2.66", 9))
            return control.ctl("threat", "list")["items"]
        found, = eventually(findings, "a finding", PATIENCE_S)
        self.assertEqual((found["indicator"], found["severity"]), ("192.0.2.66", "high"))
        control.ctl("threat", "silence", "192.0.2.66")
        self.assertEqual(findings(), [])


if __name__ == "__main__":
    main()
