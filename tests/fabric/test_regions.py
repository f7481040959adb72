"""Tests the examples of docs/cluster/fabric-sessions.md, and the generated settings of a new member."""
import json
import re
import secrets

from lab.appliance import ROOT, eventually, main
from lab.fabric_daemons import (
    CACHE,
    KEY,
    Daemon,
    LanTest,
    await_value,
    await_whole,
    blocks_of,
    browser_at,
    get,
    mint,
    put,
    seeded,
    status_at,
)
from lab.fabric_members import address_of

SECTION = (ROOT / "docs/cluster/fabric-sessions.md").read_text().partition("\n## Keep state within a region\n")[2].partition("\n## ")[0]
CACHES, SESSIONS = re.findall(r"```text\n(.*?)```", SECTION, re.DOTALL)


def start_with(node: Daemon, lines: str, **keys: str) -> Daemon:
    for name, key in keys.items():
        (node.directory / name).write_text(key)
    path = node.directory / "config.yaml"
    path.write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in node.config.items()) + lines)
    node.write_config = lambda: path
    return node.up()


class Regions(LanTest):
    def follow(self, example):
        """Returns two nodes of one region, and one of another."""
        for node, seed in zip(self.prepare({}, {}, {}), (0, 0, 2), strict=True):
            lines = example.replace("region.example.net", address_of(seed)).replace("global.example.net", address_of(0))
            start_with(node, lines, region=f"{seed}{KEY[1:-1]}{seed}", everywhere=KEY)
        await_whole(self.nodes, "global")
        await_whole(self.nodes[:2], "region")
        return self.nodes

    def test_a_request_follows_its_session_to_a_regional_cache(self):
        home, neighbour, abroad = self.follow(CACHES)
        token = mint(home)
        put(home, "k", "regional")
        await_value([neighbour], "k", "regional")
        self.assertIsNone(get(abroad, "k"))
        with browser_at(home) as here, browser_at(abroad) as there:
            cookie = here.log_in(token)
            self.assertEqual(there.ask("GET", "/caches/data/k", cookie=cookie)[:2], (200, "regional"))
            self.assertEqual([here.status(cookie=cookie), there.status(token), there.status(cookie=cookie[:-9])], [200, 401, 401])
            foreign = mint(abroad)
            self.assertEqual(there.status(cookie=cookie.replace(token, foreign)), 401)
            self.assertEqual(there.ask("POST", "/auth/token-login", {"token": foreign}, cookie=cookie)[0], 200)
            home.stop()
            eventually(lambda: there.status(cookie=cookie) == 401, "the session ends with its member")

    def test_events_are_global_and_sessions_stay_in_their_region(self):
        home, neighbour, abroad = self.follow(SESSIONS)
        with browser_at(home) as browser:
            cookie = browser.log_in(mint(home))
        self.assertEqual([status_at(node, cookie=cookie) for node in (neighbour, abroad)], [200, 401])
        abroad.ctl("block", "192.0.2.9", "--for", "1h")
        eventually(lambda: blocks_of(home) and blocks_of(neighbour), "the block arrives")


class NewMember(LanTest):
    def test_it_joins_with_the_generated_settings(self):
        key = secrets.token_hex(32)
        first, second = self.prepare({"cluster": {"bind": f"{address_of(0)}:9600"}, "clusters": [seeded(psk=key)], **CACHE}, {})
        first.ctl_run("cluster", "token", "create", "--kid", "k", "--config", first.write_config(), check=True)
        (second.directory / "state").mkdir()
        (second.directory / "state/bootstrap-token").hardlink_to(first.directory / "state/bootstrap-token")
        self.assertIn("'fw2'", first.up().ctl_run("cluster", "member-config", "fw2").stderr)
        lines = first.ctl_run("cluster", "member-config", second.address, check=True).stdout
        self.assertNotIn(key, lines)
        put(start_with(second, lines, f=key), "k", "shared")
        await_value([first], "k", "shared")
        self.assertEqual(len(first.info()["nodes"]), 2)


if __name__ == "__main__":
    main()
