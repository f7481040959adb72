"""Tests caches, keys and trust between daemons, through partitions, restarts and wrong clocks.

With NW_SOAK=1 the cases run at full length, which takes over an hour.
"""
import os
import secrets
import time
import unittest

from lab.appliance import eventually, main, measured
from lab.fabric_daemons import (
    CACHE,
    KEY,
    SESSIONS,
    Browser,
    LanTest,
    await_value,
    await_warning,
    await_whole,
    blocks_of,
    browser_at,
    capture,
    datagrams_to,
    fabric,
    get,
    mint,
    put,
    seeded,
    states_of,
    status_at,
    view_of,
)
from lab.fabric_members import address_of
from lab.surroundings import Disk, Surroundings
from lab.traffic import Background

SOAK = os.environ.get("NW_SOAK") == "1"
ABSENCE_S, LOSS_S = (600, int(os.environ.get("NW_LOSS_SECONDS", "3600"))) if SOAK else (0, 0)
OPEN = {"clusters": [seeded(event_acl="members")], **CACHE}
KEY_ID_AT = slice(1, 4)


class Caches(LanTest):
    def test_both_sides_of_a_split_end_alike_and_nothing_deleted_returns(self) -> None:
        nodes = self.start(OPEN, OPEN, OPEN)
        await_whole(nodes)
        put(nodes[0], "old", "value")
        await_value(nodes, "old", "value")
        self.lan.drop(2, "iifname eth0")
        for index in (0, 1):
            self.lan.drop(index, f"ip saddr {address_of(2)}")
        await_whole(nodes[:2])
        await_whole(nodes[2:])
        nodes[0].ctl("cache", "delete", "data", "old")
        for node in nodes[:2]:
            node.kill()
        await_whole([node.up() for node in nodes[:2]])
        for run in range(10):
            for writer in (0, 2) if run % 2 else (2, 0):
                time.sleep(0.002)  # another millisecond
                put(nodes[writer], f"run-{run}", f"of {writer}")
        time.sleep(ABSENCE_S)
        self.assertEqual(get(nodes[2], "old"), "value")
        for index in range(3):
            self.lan.drop(index)
        healed = time.monotonic()
        await_whole(nodes, patience_s=35)
        for run in range(10):
            await_value(nodes, f"run-{run}", f"of {2 if run % 2 else 0}")
        await_value(nodes, "old", None)
        measured(f"alike {time.monotonic() - healed:.1f} s after the split")

    def test_a_clock_that_is_ahead_wins_nothing(self) -> None:
        nodes = self.prepare(OPEN, OPEN, OPEN)
        nodes[2].gate = early = Surroundings(nodes[2].gate.namespace)
        await_whole([node.up() for node in nodes])
        put(nodes[0], "before", "kept")
        await_value(nodes, "before", "kept")
        early.turn_clock(2 * 3600)
        nodes[2].api("PUT", "/api/v1/caches/data/key", "early")
        eventually(lambda: all(view_of(node)["refused"]["ahead_of_clock"] for node in nodes[:2]), "it is counted")
        await_warning(nodes[2], "is NTP running")
        self.assertIsNone(get(nodes[0], "key"))
        put(nodes[0], "key", "right")
        early.turn_clock(0)
        await_value(nodes, "key", "right")
        await_value(nodes, "before", "kept")  # it had expired by the wrong clock

    def test_entries_end_have_limits_and_need_their_role(self) -> None:
        node, = self.start({"clusters": [fabric([], addresses={"membership": f"{address_of(0)}:9450", "data": f"{address_of(0)}:9451"})], **CACHE})
        node.ctl("cache", "put", "own", "a/b c", "-", input="\0bytes\n")
        self.assertEqual(node.ctl_run("cache", "get", "own", "a/b c").stdout, "\0bytes\n")
        put(node, "short", "lived", "?ttl=1s")
        await_value([node], "short", None)
        for path, value, status, words in [("data/k?ttl=25h", "v", 400, "24h"), ("data/k?ttl=soon", "v", 400, "ttl"), ("data/k", "v" * 20000, 400, "16384"),
                                           ("data/" + "k" * 600, "v", 400, "512"), ("dta/k", "v", 404, "no cache 'dta'")]:
            answer = node.api("PUT", f"/api/v1/caches/{path}", value)
            self.assertEqual((answer[0], words in answer[1]["error"]), (status, True), answer)
        with browser_at(node) as browser:
            self.assertEqual([browser.ask("PUT", f"/caches/{cache}/k", 1, authorization=f"Bearer {mint(node, roles=role)}")[0]
                              for cache, role in [("data", "cache.data"), ("own", "cache.data"), ("data", "readonly")]], [204, 403, 403])


class Trust(LanTest):
    def test_only_signers_restrict(self) -> None:
        sensor, node, outsider = self.prepare(*({"clusters": [seeded()]} for _ in range(3)))
        node.config["clusters"][0]["event_acl"] = [sensor.up().ctl("fabric", "list")["signer"]]
        await_whole([sensor, node.up(), outsider.up()])
        self.assertIn("2 of its members ignore it", outsider.ctl_run("block", "203.0.113.7", "--for", "1h").stderr)
        self.assertIn("nothing changed", outsider.ctl_run("fabric", "key", "add", "-", input=secrets.token_hex(32)).stderr)
        sensor.ctl("block", "203.0.113.9", "--for", "1h")
        eventually(lambda: view_of(node)["refused"]["entry"] and blocks_of(node) == ["203.0.113.9/32"], "one block counts")

    def test_a_full_disk_holds_up_no_block_and_gets_it_later(self) -> None:
        node, = self.prepare({"clusters": [seeded()]})
        disk = Disk("fabric", 16)
        self.addCleanup(disk.close)
        self.addCleanup(node.kill)
        (node.directory / "state").mkdir()
        (node.directory / "state" / "fabric").symlink_to(disk.path)
        await_whole([node.up()])
        disk.fill()
        self.assertIn("loses them when it restarts", node.ctl_run("block", "203.0.113.9", "--for", "1h").stderr)
        self.assertEqual(blocks_of(node), ["203.0.113.9/32"])
        disk.make_room()
        eventually(lambda: "loses them" not in str(node.ctl("fabric", "list")), "it is saved")
        node.kill()
        self.assertEqual(blocks_of(node.up()), ["203.0.113.9/32"])

    def test_a_rotation_under_load_loses_no_member_and_no_data(self) -> None:
        *nodes, late = self.start(*[OPEN] * 6)
        await_whole([*nodes, late])
        late.stop()
        await_whole(nodes)
        emitted: list[int] = []
        load = Background()

        def emit() -> None:
            while not load.is_over(0.01):
                emitted.append(nodes[len(emitted) % 5].api("POST", "/api/v1/events", {"topic": "custom.load", "subject": "x"})[0])
        load.run(emit)
        old = view_of(nodes[0])["keys"][0]["id"]
        self.assertIn("use another first", nodes[0].ctl_run("fabric", "key", "remove", old).stderr)
        new = nodes[0].ctl("fabric", "key", "add", "-", input=secrets.token_hex(32))["key_id"]
        eventually(lambda: nodes[1].ctl_run("fabric", "key", "use", new).returncode == 0, "all use it")
        await_whole(everybody := [*nodes, late.up()])
        eventually(lambda: {"id": new, "members": 6, "primary_of": 6} in view_of(nodes[2])["keys"], "the late one is told")
        nodes[2].ctl("fabric", "key", "remove", old)
        load.end()
        self.assertEqual(set(emitted), {200})
        for node in nodes:
            eventually(lambda node=node: f'fabric_events_total{{topic="custom"}} {len(emitted)}\n' in node.http("/metrics")[1], "no event is lost")
            self.assertEqual(node.log().count(" down"), 1)
        with capture(self.lan.switch, "p0") as frames:
            nodes[4].kill()  # its configuration has the old key alone
            nodes[4].up()
            put(nodes[4], "after", "all")
            await_value(everybody, "after", "all")
        self.assertEqual({datagram[KEY_ID_AT].hex() for datagram in datagrams_to(frames, address_of(0))}, {new})

    def test_a_rolling_restart_changes_the_key(self) -> None:
        new = secrets.token_hex(32)
        nodes = self.start(OPEN, OPEN)
        await_whole(nodes)
        put(nodes[0], "kept", "through")
        for keys in ([new, KEY], [new]):
            for node in nodes:
                await_value(nodes, "kept", "through")
                node.stop()
                node.config["clusters"] = [seeded(psk=keys)]
                node.up()
                await_whole(nodes)
        await_value(nodes, "kept", "through")


class Routing(LanTest):
    def test_a_request_finds_its_session_in_another_region_and_the_node_that_it_names(self) -> None:
        def of_region(index: int) -> dict[str, object]:
            return {"clusters": [fabric([address_of(index)], psk=secrets.token_hex(32)), seeded(name="global", port=9460)], **SESSIONS, **CACHE,
                    "http": {"routing": {"enabled": True, "type": "cluster", "cluster": {"name": "global"}}}}
        home, abroad, outsider = self.prepare(*map(of_region, range(3)))
        token = mint(home.up())
        home.stop()
        abroad.take_records_of(home)
        await_whole([home.up(), abroad.up(), outsider.up()], "global")
        with browser_at(home) as here, browser_at(abroad) as there:
            cookie, bearer = here.log_in(token), f"Bearer {token}"
            owner = here.ask("PUT", "/caches/data/k", "of home", cookie=cookie)[2]["x-neuwerk-node"]
            status, value, headers = there.ask("GET", "/caches/data/k", cookie=cookie)
            self.assertEqual((status, value, headers["x-neuwerk-node"]), (200, "of home", owner))
            self.assertEqual([there.ask("GET", "/caches/data/k", authorization=bearer, x_neuwerk_node=name)[0] for name in (owner, "n0", "n1", "n9")], [200, 200, 404, 404])
            self.assertIn("trusted", there.ask("GET", "/fabrics", authorization=bearer, x_neuwerk_node="n2")[1]["error"])
            self.assertEqual(there.ask("GET", "/fabrics", authorization="Bearer forged", x_neuwerk_node="n0")[0], 401)
            self.assertEqual(there.ask("GET", "/events/stream", cookie=cookie)[0], 502)
            self.assertEqual(there.ask("POST", "/service-accounts", {"name": "routed", "role": "readonly"}, cookie=cookie)[0], 200)
            self.assertEqual([len(node.api("GET", "/api/v1/service-accounts")[1]) for node in (home, abroad)], [1, 0])
            self.assertEqual(status_at(outsider, cookie=cookie), 200)
            self.assertEqual(there.ask("POST", "/auth/logout", cookie=cookie)[0], 204)
            self.assertEqual([here.status(cookie=cookie), there.status(cookie=cookie)], [401, 401])
        with Browser(abroad.gate, abroad.address) as there:
            self.assertEqual(there.status(cookie=cookie[:-1] + "~"), 401)


class Loss(LanTest):
    @unittest.skipUnless(SOAK, "takes up to an hour: scripts/test soak-fabric-loss")
    def test_thirty_lose_a_fifth_of_their_datagrams_and_no_member(self) -> None:
        nodes = self.start(*[OPEN] * 30)
        await_whole(nodes)
        for index in range(30):
            self.lan.drop(index, "meta l4proto udp numgen random mod 100 < 20")
        time.sleep(LOSS_S)
        self.assertEqual([line for node in nodes for line in node.log().splitlines() if " down" in line], [])
        self.assertNotIn("dead", states_of(nodes[0]))


if __name__ == "__main__":
    main()
