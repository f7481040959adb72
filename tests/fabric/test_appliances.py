"""Tests sessions, revocations and blocks on three appliances that share a store and a fabric."""
import contextlib
import itertools
import json
import socket
import subprocess
import threading
import time

from lab.appliance import ALLOW_ALL, eventually, main, measured
from lab.cluster import ClusterTest, Node
from lab.fabric_daemons import (
    API_PORT,
    KEY,
    Browser,
    await_whole,
    browser_at,
    capture,
    cluster_in_fabric,
    datagrams_to,
    mint,
    passes,
    states_of,
    status_at,
    view_of,
)
from lab.fabric_members import PORT
from lab.hosts import CLIENT, FAR, SERVER, Host, TcpServer, answer_lines, ask, send_stray_segment

WEB = 80


def balance(host: Host, nodes: list[Node]) -> TcpServer:
    """Round robin on TCP, to the next node that answers."""
    turns = itertools.cycle(nodes)

    def copy(source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def serve(client: socket.socket, _peer: object) -> None:
        for node in turns:
            with contextlib.suppress(ConnectionRefusedError), host.connect((node.address, API_PORT)) as backend:
                for each in (client, backend):
                    each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=copy, args=(client, backend), daemon=True).start()
                copy(backend, client)
                return
    return TcpServer(host, 9999, serve)


class Appliances(ClusterTest):
    make = classmethod(lambda _: cluster_in_fabric("fabric"))

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.nodes[0].apply(ALLOW_ALL)
        for node in cls.nodes:
            cls.addClassCleanup(TcpServer(node.internet, WEB, answer_lines).close)
            node.warm_up()

    def setUp(self) -> None:
        for node in self.nodes:
            self.cluster.heal(node)
            if not node.is_running():
                node.launch()
        await_whole(self.nodes)
        self.cluster.leader()
        self.token = mint(self.nodes[0])

    def first_answer(self, node: Node, **credentials: str) -> int:
        def attempt() -> int:
            with contextlib.suppress(ConnectionRefusedError):
                return status_at(node, **credentials)
            return 0
        node.launch()
        return eventually(attempt, "an answer", 60)

    def test_a_session_holds_everywhere_at_once_and_ends_everywhere(self) -> None:
        with contextlib.ExitStack() as stack:
            a, b, c = (stack.enter_context(browser_at(node)) for node in self.nodes)
            for _ in range(30):
                cookie = a.log_in(self.token)
                self.assertEqual([b.status(cookie=cookie), c.status(cookie=cookie)], [200, 200])
            self.assertNotIn(self.token, cookie)
            other = a.log_in(self.token)
            self.assertEqual(b.ask("POST", "/service-accounts", {"name": "by-cookie", "role": "readonly"}, cookie=other)[0], 200)
            self.assertEqual(b.ask("POST", "/auth/logout", cookie=cookie)[0], 204)
            eventually(lambda: [each.status(cookie=cookie) for each in (a, b, c)] == [401] * 3, "all refuse it", 2)
        self.nodes[0].daemon.kill()
        self.assertEqual(self.first_answer(self.nodes[0], cookie=cookie), 401)
        self.assertEqual(status_at(self.nodes[0], cookie=other), 200)

    def test_a_session_that_no_push_has_brought_is_asked_for(self) -> None:
        """Pushes use datagrams, and queries use streams."""
        self.cluster._nft(self.nodes[1], "table inet fault { chain incoming { type filter hook input priority 0; udp length > 300 drop; }; }")
        with browser_at(self.nodes[0]) as a, browser_at(self.nodes[1]) as b:
            self.assertEqual({b.status(cookie=a.log_in(self.token)) for _ in range(10)}, {200})

    def test_a_balancer_needs_no_stickiness(self) -> None:
        host = self.nodes[2].gate
        self.addCleanup(balance(host, self.nodes).close)
        with Browser(host, "127.0.0.1", 9999) as browser:
            cookie = browser.log_in(self.token)
        for number in range(1000):
            if number == 500:
                self.nodes[0].daemon.kill()
            with Browser(host, "127.0.0.1", 9999) as browser:
                self.assertEqual(browser.status(cookie=cookie), 200, number)

    def test_what_is_revoked_meanwhile_is_refused_from_the_first_answer_without_a_leader(self) -> None:
        off = self.cluster.followers()[0]
        asked = self.cluster.leader()
        account = asked.api("POST", "/api/v1/service-accounts", {"name": "robot", "role": "readonly"})[1]["id"]
        minted = asked.api("POST", f"/api/v1/service-accounts/{account}/tokens", {})[1]
        leaked, of_leaver = mint(asked), mint(asked, "leaver")
        eventually(lambda: status_at(off, minted["token"]) == 200, "it is good")
        off.daemon.kill()
        self.cluster.shut(off, 9600)
        self.assertEqual(asked.api("DELETE", f"/api/v1/service-accounts/{account}/tokens/{minted['token_meta']['id']}")[0], 204)
        asked.ctl("fabric", "emit", "token.revoked", "-", input=leaked)
        asked.ctl("fabric", "emit", "user.disabled", "leaver")
        self.assertEqual(self.first_answer(off, token=minted["token"]), 401)
        self.assertEqual([status_at(off, each) for each in (leaked, of_leaver, self.token)], [401, 401, 200])
        with browser_at(off) as browser:
            self.assertEqual(browser.ask("POST", "/auth/token-login", {"token": leaked})[0], 401)

    def test_a_revocation_outlives_every_journal(self) -> None:
        leader = self.cluster.leader()
        before = leader.info()["applied_index"]
        self.cluster.followers()[0].ctl("fabric", "emit", "token.revoked", self.token)
        eventually(lambda: all(node.info()["applied_index"] > before for node in self.nodes), "the Store has it")
        for node in self.nodes:
            node.daemon.kill()
            (node.directory / "state" / "fabric" / "events.db").write_bytes(b"damaged" * 1000)
            (node.directory / "state" / "fabric" / "events.db-wal").unlink(missing_ok=True)
        for node in self.nodes[1:]:
            node.launch()
        self.assertEqual(self.first_answer(self.nodes[0], token=self.token), 401)

    def test_a_block_cuts_connections_everywhere_and_ends_without_the_daemon(self) -> None:
        standing = [self.enterContext(node.client.connect((FAR, WEB))) for node in self.nodes]
        for node in self.nodes:  # The first call loads a program, which takes longer than the block.
            node.explain(FAR, port=WEB)
        begin = time.monotonic()
        self.nodes[1].ctl("block", FAR, "--for", "6s")
        eventually(lambda: all(node.explain(FAR, port=WEB)["verdict"] == "dropped_blocked" for node in self.nodes), "XDP has it", 1)
        measured(f"in force on three nodes after {time.monotonic() - begin:.3f} s")
        for node, connection in zip(self.nodes, standing, strict=True):
            connection.settimeout(0.1)
            self.assertRaises(TimeoutError, ask, connection, "hello")
            self.assertEqual([passes(node, FAR, 0.1), passes(node, SERVER)], [False, True])
            self.assertGreater(node.count("dropped_blocked"), 1)
        self.nodes[0].daemon.kill()
        for node in self.nodes:
            eventually(lambda node=node: passes(node, FAR, 0.3), "it has ended")
        self.assertEqual(self.nodes[1].ctl("blocks"), [])

    def test_answers_do_not_reach_a_blocked_client(self) -> None:
        node = self.nodes[0]
        with node.internet.socket(socket.SOCK_DGRAM, (FAR, WEB)) as server, node.client.socket(socket.SOCK_DGRAM) as client:
            client.sendto(b"question", (FAR, WEB))
            _, translated = server.recvfrom(64)
            node.ctl("block", CLIENT, "--for", "1m")
            before = node.count("dropped_blocked")
            server.sendto(b"blocked", translated)
            eventually(lambda: node.count("dropped_blocked") > before, "it is dropped", 5)
            node.ctl("unblock", CLIENT)
            server.sendto(b"lifted", translated)
            self.assertEqual(client.recv(64), b"lifted")
        eventually(lambda: all(passes(each, SERVER, 0.3) for each in self.nodes), "it is lifted")

    def test_a_block_survives_a_reboot_alone_and_is_lifted(self) -> None:
        node = self.nodes[2]
        self.nodes[0].ctl("block", "198.51.100.0/24", "--for", "1h", "--reason", "a test")
        eventually(lambda: node.ctl("blocks"), "it has come")
        node.ctl("block", "192.0.2.1", "--for", "10s")  # ensures that the earlier blocks are on disk
        node.daemon.kill()
        self.assertEqual(node.uninstall().returncode, 0)
        self.cluster.cut(node)
        node.launch()
        eventually(lambda: not self.assertFalse(passes(node, FAR, 0.05)) and passes(node, SERVER, 0.05), "it forwards again")
        self.assertFalse(passes(node, FAR, 0.3))
        self.assertIn("lies in the block of 198.51.100.0/24", self.nodes[0].ctl_run("unblock", FAR).stderr)
        self.nodes[0].ctl("unblock", "198.51.100.0/24")
        self.cluster.heal(node)
        eventually(lambda: passes(node, FAR, 0.3), "it is lifted", 60)

    def test_what_the_node_needs_is_never_blocked(self) -> None:
        node = self.nodes[0]
        for address, words in [(self.nodes[1].address, "a member of"), ("10.0.0.1", "an address of this node"), (SERVER, "a gateway"),
                               ("0.0.0.0/0", "wider than /8"), ("203.0.113.9/24", "host bits"), ("2001::/16", "wider than /32")]:
            done = node.ctl_run("block", address, "--for", "1m")
            self.assertEqual((done.returncode != 0, words in done.stderr), (True, True), done.stderr)
        self.assertIn("at most 24h", node.ctl_run("block", FAR, "--for", "2d").stderr)
        self.assertIn(f"{SERVER}/32 stays open", node.ctl_run("block", "203.0.113.0/24", "--for", "1m").stderr)
        self.assertEqual([passes(node, SERVER), node.explain("203.0.113.11", port=WEB)["verdict"]], [True, "dropped_blocked"])
        node.ctl("block", CLIENT, "--for", "1m")
        self.assertFalse(passes(node, SERVER, 0.3))
        for network in (CLIENT, "203.0.113.0/24"):
            node.ctl("unblock", network)
        eventually(lambda: all(passes(each, SERVER, 0.3) for each in self.nodes), "it is lifted")

    def test_a_capture_shows_no_session_and_its_replay_changes_nothing(self) -> None:
        token, target = mint(self.nodes[0], "a-marked-user"), self.nodes[1]
        with browser_at(self.nodes[0]) as browser, capture(Host(self.cluster.switch), "port2") as frames:
            cookie = browser.log_in(token)
            self.assertEqual(status_at(target, cookie=cookie), 200)
            browser.ask("POST", "/auth/logout", cookie=cookie)
            eventually(lambda: status_at(target, cookie=cookie) == 401, "it has ended")
        for secret in (b"marked", token[-20:].encode(), cookie[-20:].encode(), KEY.encode(), bytes.fromhex(KEY)):
            self.assertNotIn(secret, b"".join(frames))
        datagrams, before = datagrams_to(frames, target.address), view_of(target)["refused"]["replayed"]
        self.assertTrue(datagrams)
        with self.nodes[2].gate.socket(socket.SOCK_DGRAM) as sender:
            for datagram in datagrams:
                sender.sendto(datagram, (target.address, PORT))
        eventually(lambda: view_of(target)["refused"]["replayed"] >= before + len(datagrams), "each is refused")
        self.assertEqual([status_at(target, cookie=cookie), states_of(target)], [401, ["alive"] * 3])

    def test_cluster_info_follows_a_dying_leader_and_no_flow_moves(self) -> None:
        leader, watcher = self.cluster.leader(), self.cluster.followers()[0]
        with browser_at(watcher) as browser:
            self.assertEqual([browser.ask("GET", "/cluster/info", authorization=f"Bearer {mint(leader, roles=role)}")[0] for role in ("readonly", "cluster.view")], [403, 200])
        connection = self.enterContext(leader.client.connect((FAR, WEB)))
        uuid, seen = leader.identity("uuid"), []
        with subprocess.Popen(watcher.ctl_words("-o", "jsonl", "cluster", "info", "--watch"), stdout=subprocess.PIPE, text=True) as watch:
            for line in itertools.islice(watch.stdout, 60):
                info = json.loads(line)
                member = next(each for each in info["fabrics"][0]["members"] if each["uuid"] == uuid)
                self.assertEqual([len(info["nodes"]), member["zone"], member["heard_ms_ago"] >= 0], [3, f"zone-{leader.number}", True])
                seen.append(member["state"])
                leader.daemon.kill()
                if member["state"] == "dead":
                    break
            watch.kill()
        self.assertEqual([state for state, _ in itertools.groupby(seen)], ["alive", "suspect", "dead"])
        before = watcher.count("dropped_no_flow", "poller")
        send_stray_segment(watcher.client, connection.getsockname(), (FAR, WEB))
        eventually(lambda: watcher.count("dropped_no_flow", "poller") > before, "the segment is dropped")


if __name__ == "__main__":
    main()
