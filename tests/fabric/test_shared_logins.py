"""Tests that nodes with only `clusters` and `session.store` trust their shared key, and that no other nodes do.

With NW_SOAK=1, HAProxy balances 1,000 requests instead of 100.
"""
import collections
import os
import secrets

from lab.appliance import BINARIES, Process, eventually, main, measured
from lab.fabric_daemons import (
    API_PORT,
    CACHE,
    SESSIONS,
    Browser,
    Daemon,
    LanTest,
    await_value,
    await_warning,
    await_whole,
    blocks_of,
    browser_at,
    mint,
    put,
    seeded,
    status_at,
    view_of,
)

REQUEST_COUNT = 1000 if os.environ.get("NW_SOAK") == "1" else 100
MAVERICS = {"clusters": [seeded()], **SESSIONS}
EXAMPLE_KEY = "NDJuIFxrRbWLp6tKhVzyqNs5H5fCK1Cl"
BALANCER_PORT = 443
HAPROXY = f"""global
  maxconn 50
listen api
  bind 127.0.0.1:{BALANCER_PORT}
  mode tcp
  balance roundrobin
  option redispatch 1
  timeout connect 10s
  timeout client 1m
  timeout server 1m
"""


def await_status(nodes: list[Daemon], status: int, **credentials: str) -> None:
    eventually(lambda: all(status_at(node, **credentials) == status for node in nodes), f"all answer {status}", 60)


class SharedLogins(LanTest):
    def test_a_session_behind_haproxy_outlives_its_login_node(self) -> None:
        first, *others = nodes = self.start(MAVERICS, MAVERICS, MAVERICS, spare=1)
        await_whole(nodes)
        host, config = self.lan.hosts[3], self.lan.folder / "haproxy.cfg"
        config.write_text(HAPROXY + "".join(f"  server s{index} {node.address}:{API_PORT}\n" for index, node in enumerate(nodes)))
        self.addCleanup(Process(host, ["haproxy", "-db", "-f", config], self.lan.folder / "haproxy.log").kill)
        eventually(lambda: f":{BALANCER_PORT}" in host.run("ss", "-Hltn").stdout, "HAProxy listens")
        with Browser(host, "127.0.0.1", BALANCER_PORT) as browser:
            cookie = browser.log_in(mint(first))
        self.assertIn(view_of(first)["members"][0]["id"], cookie)
        answers: collections.Counter[str] = collections.Counter()
        for number in range(REQUEST_COUNT):
            if number == REQUEST_COUNT // 2:
                first.kill()
            with Browser(host, "127.0.0.1", BALANCER_PORT) as browser:
                status, body, _ = browser.ask("GET", "/fabrics", cookie=cookie)
            self.assertEqual(status, 200, (number, body))
            answers[body["fabrics"][0]["members"][0]["name"]] += 1
        self.assertEqual(len(answers), 3)
        measured(f"{answers.total()} of {REQUEST_COUNT} requests passed: {dict(answers)}")
        with Browser(host, "127.0.0.1", BALANCER_PORT) as browser:
            self.assertEqual(browser.ask("POST", "/auth/logout", cookie=cookie)[0], 204)
        await_status(others, 401, cookie=cookie)
        self.assertEqual(status_at(first.up(), cookie=cookie), 401)

    def test_tokens_routed_requests_revocations_and_blocks_hold_at_all_members(self) -> None:
        a, b, c = nodes = self.start(MAVERICS, MAVERICS, MAVERICS)
        await_whole(nodes)
        token, leaked, of_leaver = mint(a), mint(a), mint(b, "leaver")
        with browser_at(b) as browser:
            cookie = browser.log_in(token)
            status, body, _ = browser.ask("GET", "/fabrics", cookie=cookie, x_neuwerk_node="n2")
            self.assertEqual((status, body["fabrics"][0]["members"][0]["name"]), (200, "n2"))
            self.assertEqual(browser.ask("POST", "/events", {}, authorization=f"Bearer {mint(a, roles='readonly')}")[0], 403)
        self.assertEqual(status_at(c, f"{token.rpartition('.')[0]}.{leaked.rpartition('.')[2]}"), 401)
        for revoked, words in ((leaked, ("token.revoked", leaked)), (of_leaver, ("user.disabled", "leaver"))):
            await_status(nodes, 200, token=revoked)
            c.ctl("fabric", "emit", *words)
            await_status(nodes, 401, token=revoked)
        c.ctl("block", "192.0.2.1", "--for", "1h", "--reason", "scans")
        eventually(lambda: all(map(blocks_of, nodes)), "all have the block")
        a.ctl("block", "192.0.2.1", "--for", "2h")
        self.assertEqual([each["reason"] for each in a.ctl("blocks")], ["scans"])

        for method, change in (("DELETE", None), ("PUT", {"name": "demoted", "role": "readonly"})):
            account = "/api/v1/service-accounts/" + a.api("POST", "/api/v1/service-accounts", {"name": method, "role": "admin"})[1]["id"]
            minted = a.api("POST", f"{account}/tokens", {})[1]
            await_status(nodes, 200, token=minted["token"])
            a.api(method, account, change)
            await_status(nodes, 401, token=minted["token"])
        a.ctl("auth", "key", "rotate")
        a.ctl_run("auth", "key", "retire", minted["token_meta"]["kid"], check=True)
        await_status(nodes, 401, cookie=cookie)
        await_status(nodes, 200, token=mint(a))
        b.stop()
        c.stop()
        self.assertIn("reached no peer", str(a.api("DELETE", account)[2]))

    def test_a_cache_fabric_an_event_acl_and_an_upgraded_node_trust_no_key(self) -> None:
        member, of_cache, with_acl, upgraded = nodes = self.start(
            MAVERICS, {"clusters": [seeded()], **CACHE}, {"clusters": [seeded(event_acl=[])], **SESSIONS}, MAVERICS)
        upgraded.stop()
        (upgraded.directory / "state" / "fabric" / "trust").unlink()  # An older release does not write it.
        await_warning(upgraded.up(), "neuwerkctl cluster merge")
        await_whole(nodes)
        token = mint(member)
        self.assertIn("3 of its members ignore it", member.ctl_run("block", "192.0.2.1", "--for", "1h").stderr)
        of_cache.ctl("block", "192.0.2.2", "--for", "1h")
        self.assertEqual([status_at(node, token) for node in nodes], [200, 401, 401, 401])
        self.assertEqual([status_at(member, mint(node)) for node in (of_cache, with_acl)], [401, 401])
        self.assertEqual(list(map(blocks_of, nodes)), [["192.0.2.1/32"], ["192.0.2.2/32"], [], []])
        upgraded.ctl("cluster", "merge")
        await_status([upgraded], 200, token=token)
        eventually(lambda: blocks_of(upgraded) == ["192.0.2.1/32"], "the block arrives", 60)

    def test_the_example_key_and_an_exemption_of_everything_get_warnings(self) -> None:
        node, = self.prepare({"clusters": [seeded(psk="<secrets.psk>")], **SESSIONS, "blocks": {"never": "0.0.0.0/0"}})
        (node.directory / "psk").write_text(EXAMPLE_KEY)
        await_warning(node.up(), "INSECURE")
        self.assertFalse(view_of(node)["key_is_trusted"])
        checked = node.gate.run(BINARIES / "neuwerkd", "config", "check", "--config",
                                 node.write_config({**node.config, "clusters": [seeded(psk=EXAMPLE_KEY)]}), check=True)
        for words in ("INSECURE", "0.0.0.0/0 exempts all IPv4 addresses"):
            self.assertIn(words, checked.stdout + checked.stderr)

    def test_one_rolling_restart_with_a_new_key_keeps_sessions_and_caches(self) -> None:
        def restart(node: Daemon, key: str) -> None:
            node.stop()
            node.config["clusters"] = [seeded(psk=key)]
            node.up()
            await_whole(nodes)
            eventually(lambda: view_of(node)["state"] == "joined", "it has caught up", 60)
            await_value(nodes, "kept", "value")
            await_status(nodes, 200, cookie=cookie)

        nodes = self.start(MAVERICS | CACHE, MAVERICS | CACHE)
        await_whole(nodes)
        put(nodes[0], "kept", "value")
        with browser_at(nodes[0]) as browser:
            cookie = browser.log_in(mint(nodes[0]))
        await_value(nodes, "kept", "value")
        key = secrets.token_hex(32)
        for node in nodes:
            restart(node, key)
        eventually(lambda: all(len(view_of(node)["keys"]) == 1 for node in nodes), "the old key is retired", 60)
        replaced = view_of(nodes[0])["keys"][0]["id"]
        restart(nodes[0], secrets.token_hex(32))
        of_excluded = mint(nodes[1])
        await_status(nodes, 200, token=of_excluded)
        self.assertIn("1 members are excluded", nodes[0].ctl_run("fabric", "key", "remove", replaced, check=True).stderr)
        await_status(nodes[:1], 401, token=of_excluded)


if __name__ == "__main__":
    main()
