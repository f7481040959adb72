"""Tests that blocks and revocations hold despite wrong clocks and lost events, and that network faults are reported.

With NW_SOAK=1, real renewals push the events out of the logs.
"""
import contextlib
import os
import sqlite3

from lab.appliance import eventually, main
from lab.fabric_daemons import SESSIONS, LanTest, await_warning, await_whole, blocks_of, fabric, mint, seeded, status_at, view_of
from lab.fabric_members import PORT, address_of
from lab.surroundings import Surroundings

RENEWAL_COUNT = 10_500 if os.environ.get("NW_SOAK") == "1" else 0
BY_KEY = {"clusters": [seeded()], **SESSIONS}
FIRST, SECOND = "192.0.2.1/32", "192.0.2.2/32"


class Restrictions(LanTest):
    def await_blocks(self, *networks: str) -> None:
        eventually(lambda: all(blocks_of(node) == list(networks) for node in self.nodes), f"all block {networks}", 60)

    def test_a_member_with_a_wrong_clock_applies_and_emits_them(self) -> None:
        right, _, wrong = nodes = self.prepare(BY_KEY, BY_KEY, BY_KEY)
        wrong.gate = clock = Surroundings(wrong.gate.namespace)
        clock.turn_clock(-90)
        await_whole([node.up() for node in nodes])
        await_warning(wrong, "behind the other members")
        for offset_s in (-90, 3 * 86400, -3 * 86400):
            clock.turn_clock(offset_s)
            token = mint(right, user := f"user{offset_s}")
            eventually(lambda token=token: status_at(wrong, token) == 200, "the token is valid", 60)
            right.ctl("fabric", "emit", "user.disabled", user)
            eventually(lambda token=token: status_at(wrong, token) == 401, "the user is disabled", 60)
            right.ctl("block", FIRST, "--for", "1h")
            wrong.ctl("block", SECOND, "--for", "1h")
            self.await_blocks(FIRST, SECOND)
            wrong.ctl("unblock", FIRST)
            right.ctl("block", SECOND, "--for", "1s")
            self.await_blocks()
        wrong.ctl("block", FIRST, "--for", "1h")
        clock.turn_clock(0)
        self.await_blocks(FIRST)

        wrong.stop()
        self.lan.drop(2, "iifname eth0")
        clock.turn_clock(-3 * 86400)
        wrong.up().ctl("block", SECOND, "--for", "1h")  # It has only its own clock.
        self.lan.drop(2)
        self.await_blocks(FIRST, SECOND)

    def test_an_untrusted_member_passes_on_what_the_event_logs_have_lost(self) -> None:
        sensor, relay, absent = nodes = self.prepare(*({"clusters": [seeded()]} for _ in range(3)))
        signer = sensor.up().ctl("fabric", "list")["signer"]
        for node in (relay, absent):
            node.config["clusters"][0]["event_acl"] = [signer]
            node.up()
        await_whole(nodes)
        token = mint(absent, "leaver")
        sensor.ctl("block", FIRST, "--for", "1h")
        self.await_blocks(FIRST)
        absent.stop()
        sensor.ctl("unblock", FIRST)
        sensor.ctl("fabric", "emit", "user.disabled", "leaver")
        for _ in range(1 + RENEWAL_COUNT):
            eventually(lambda: sensor.api("POST", "/api/v1/events", {"topic": "block.ip", "subject": SECOND, "ttl": "1h"})[0] == 200, "a renewal")
        eventually(lambda: blocks_of(relay) == [SECOND], "the relay has all events", 60)
        relay.ctl("block", "192.0.2.3", "--for", "1h")
        sensor.stop()
        if not RENEWAL_COUNT:
            relay.stop()
            with contextlib.closing(sqlite3.connect(relay.directory / "state" / "fabric" / "events.db")) as database, database:
                database.execute("DELETE FROM events")
            relay.up()
        self.assertEqual([status_at(absent.up(), token), blocks_of(absent)], [401, [SECOND]])

    def test_closed_ports_are_reported_by_preflight_and_by_a_command(self) -> None:
        node, peer = self.start(*[{"clusters": [fabric(map(address_of, (0, 1)))], **SESSIONS}] * 2)
        await_whole([node, peer])
        eventually(lambda: len(view_of(node)["members"][1]["listeners"]) == 2 and node.gate.run(*node.ctl_words("cluster", "preflight")).returncode == 0,
                   "all listeners are reachable", 60)
        self.assertRegex(node.ctl_run("cluster", "info").stdout, r"n1 .* \d+\.\d+\.\d+(\+\S+)? .* udp, ?tcp")
        self.lan.drop(1, "meta l4proto udp")
        eventually(lambda: view_of(node)["members"][1]["answers_udp"] is False, "UDP fails", 60)
        self.assertRegex(node.gate.run(*node.ctl_words("cluster", "preflight")).stdout, "fabric f udp +n1 +FAILS")
        peer.kill()
        self.assertIn("reached no peer", node.ctl_run("block", FIRST, "--for", "1h").stderr)
        self.assertRegex(node.gate.run(*node.ctl_words("cluster", "preflight")).stdout, f":{PORT + 1} +fabric f data +n1 +FAILS")
        peer.up()
        self.await_blocks(FIRST)

    def test_a_member_that_advertises_its_private_address_gets_a_hint(self) -> None:
        public, private = self.prepare(*({"clusters": [fabric([address_of(0)])]} for _ in range(2)))
        private.config["clusters"][0]["addresses"]["advertise"] = f"10.95.0.2:{PORT}"  # The peer has no route to it.
        public.up()
        private.up()
        await_warning(public, f"sends from {private.address}")
        await_warning(private, "behind NAT")


if __name__ == "__main__":
    main()
