"""This tree uses the fabric keys, events.db and DNS grants of earlier releases, and understands the frames of the previous one."""
import contextlib
import socket
import unittest
from collections.abc import Callable
from pathlib import Path

from lab.appliance import eventually, main
from lab.dns_proxy import SHUT_S, WEB, reaches
from lab.fabric_daemons import PATIENCE_S, await_value, await_whole, plane_of, view_of
from lab.hosts import TcpServer, answer_lines
from lab.released_fabric import (
    APPLIANCE,
    BLOCKED,
    CACHED,
    GRANTED,
    NOT_GRANTED,
    PEER,
    PORT,
    UNBLOCKED,
    appliance,
    blocks_of,
    members_of,
    peer_of,
)
from lab.released_files import LATER_RELEASES, PREVIOUS_RELEASE, field_names, lost, read_json, set_clock, state_of, unpack

LATER_S = 600  # after the recording; its grants and cache entries last an hour


class ReleasedFabric(unittest.TestCase):
    def for_each_release(self, check: Callable[[Path], None], *archives: str, releases: list[Path] = LATER_RELEASES) -> None:
        """Starts an appliance from member.tar.xz, with `archives` unpacked into its directory `fabric`."""
        self.assertTrue(releases)
        for release in releases:
            with self.subTest(release.name), appliance("released-fabric") as self.node, self.node._log_on_failure():
                self.recorded = read_json(release / "member.json")
                self.node.config |= self.recorded["config"]
                unpack(release / "member.tar.xz", state_of(self.node))
                for archive in archives:
                    unpack(release / archive, state_of(self.node) / "fabric")
                set_clock(self.node, self.recorded["time_s"] + LATER_S)
                self.node.internet.run("ip", "route", "add", "local", "100.64.0.0/10", "dev", "lo", check=True)  # as recorded
                self.node.launch()
                eventually(lambda: self.node.http("/ready/dataplane")[0] == 200 and view_of(self.node)["members"], "started", PATIENCE_S)
                with contextlib.closing(TcpServer(self.node.internet, WEB, answer_lines)):
                    check(release)

    def assert_dropped(self, address: str, verdict: str) -> None:
        before = self.node.count(verdict)
        self.assertFalse(reaches(self.node.client, address, patience_s=SHUT_S), address)
        eventually(lambda: self.node.count(verdict) > before, f"XDP counts {verdict}")

    def token_statuses(self) -> dict[str, str]:
        eventually(self.node.lacks_at_most_a_policy, "ready", PATIENCE_S)  # a member that is alone waits 10 s for others
        return {name: self.node.answer_to(token) for name, token in self.recorded["tokens"].items()}

    def assert_events_are_enforced(self) -> None:
        self.assertEqual(lost(self.recorded["blocks"], blocks_of(self.node)), [])
        self.assertTrue(reaches(self.node.client, UNBLOCKED))
        self.assert_dropped(BLOCKED, "dropped_blocked")
        self.assertEqual(self.token_statuses(), {"good": "200", "revoked": "401", "disabled": "401"})

    def test_grants_let_traffic_pass_without_a_query(self) -> None:
        def check(_release: Path) -> None:
            self.assertEqual(lost(self.recorded["grants"], self.node.ctl("dns", "grants")), [])
            self.assertTrue(reaches(self.node.client, GRANTED))
            self.assert_dropped(NOT_GRANTED, "denied_by_default")
        self.for_each_release(check)

    def test_stored_events_are_enforced_and_reach_a_member_that_has_only_the_rotated_key(self) -> None:
        def check(_release: Path) -> None:
            self.assert_events_are_enforced()
            with peer_of(self.node, self.recorded["rotated_key"]) as peer, peer._log_on_failure():
                peer.launch()
                await_whole([self.node, peer])
                self.assertEqual(members_of(peer)["appliance"], self.recorded["members"]["appliance"])
                self.assertEqual(plane_of(self.node)["signer"], self.recorded["signer"])
                eventually(lambda: not lost(self.recorded["blocks"], blocks_of(peer)), "the new member has the block")
                self.assertEqual(set(self.recorded["fields"]) - field_names(plane_of(self.node), "/fabrics"), set())
        self.for_each_release(check, "events.tar.xz")

    def test_recorded_frames_are_decrypted_and_understood(self) -> None:
        def check(release: Path) -> None:
            self.assertEqual((blocks_of(self.node), set(self.token_statuses().values())), ([], {"200"}))
            with self.node.gate.socket(socket.SOCK_DGRAM, (PEER, PORT)) as sender:
                for line in (release / "frames.txt").read_text().split():
                    sender.sendto(bytes.fromhex(line), (APPLIANCE, PORT))
                for key, value in CACHED.items():
                    await_value([self.node], key, value)
            eventually(lambda: members_of(self.node) == self.recorded["members"], "the sender is a member")
            eventually(lambda: self.token_statuses()["disabled"] == "401", "the last event is delivered")
            eventually(lambda: self.node.explain(BLOCKED, port=WEB)["verdict"] == "dropped_blocked", "XDP has the block")
            self.assert_events_are_enforced()
            self.assertEqual({reason: count for reason, count in view_of(self.node)["refused"].items() if count}, {})
        self.for_each_release(check, releases=[PREVIOUS_RELEASE])


if __name__ == "__main__":
    main()
