"""Tests logins behind a round-robin load balancer, in each kind of cluster."""
from lab.appliance import eventually, main
from lab.cluster import Cluster
from lab.fabric_daemons import API_PORT, KEY, PATIENCE_S, SESSIONS, LanTest, await_whole, seeded
from lab.fabric_members import PORT, address_of
from mock_provider import MockProvider
from user_agent import PROVIDERS, Daemon, UserAgent


class LoginClusters(LanTest):
    def check_sessions_end(self, nodes: list[Daemon], mock: MockProvider, viewer: Daemon) -> None:
        provider_id, mock.claims = mock.add_to(nodes[0], default_role="admin"), {"email": "operator@corp.example"}
        first, second = UserAgent(nodes[0]), UserAgent(nodes[0])

        def sessions():
            return [each for each in viewer.ctl("auth", "session", "list") if each["name"] == "operator@corp.example"]
        eventually(lambda: first.request("/api/v1/auth/sso/providers").json(), "the provider is listed", PATIENCE_S)
        first.log_in(provider_id)
        (session,) = eventually(sessions, "the session is listed", PATIENCE_S)
        second.log_in(provider_id)
        account = second.request("/api/v1/service-accounts", "POST", {"name": "robot", "role": "admin"}).json()["id"]
        second.request(f"/api/v1/service-accounts/{account}/tokens", "POST", {"name": "kept"})
        self.assertEqual([each["author"] for each in viewer.ctl("changes", "--search", account)], ["operator@corp.example"] * 2)
        first.nodes, second.nodes = list(nodes), list(nodes)
        viewer.ctl("auth", "session", "end", session["id"])
        eventually(lambda: all(not first.role() and second.role() for _ in nodes), "only that session ends", PATIENCE_S)
        self.assertIn(f"token 'kept' stays valid: `neuwerkctl token revoke {account}", nodes[0].ctl_run("sso", "provider", "delete", provider_id).stderr)
        eventually(lambda: not any(second.role() for _ in nodes) and not sessions(), "all sessions end", PATIENCE_S)

    def check_logins(self, nodes: list[Daemon], shares_records: bool = True) -> str:
        mock = self.enterContext(MockProvider(nodes[0]))
        self.check_sessions_end(nodes, mock, nodes[2] if shares_records else nodes[0])
        provider_id = mock.add_to(nodes[0], default_role="admin")
        agent = UserAgent(*nodes)
        eventually(lambda: all([each["id"] for each in agent.request("/api/v1/auth/sso/providers").json()] == [provider_id] for _ in nodes),
                   "all list the provider", PATIENCE_S)
        for first in range(len(nodes)):
            agent = UserAgent(*nodes[first:], *nodes[:first], accept="text/html")
            self.assertEqual(agent.log_in(provider_id, "next=/policy").headers["location"], "/policy")
            self.assertEqual([agent.role() for _ in nodes], ["admin"] * len(nodes))
        agent.log_out_keeping_cookie()
        eventually(lambda: not any(agent.role() for _ in nodes), "the logout holds everywhere", PATIENCE_S)

        agent, url = UserAgent(*nodes), nodes[2].ctl("console")["url"]
        self.assertEqual([agent.open_link(url).status for _ in nodes], [200, 401, 401])
        self.assertEqual([agent.role() for _ in nodes], ["admin"] * len(nodes))
        return provider_id

    def check_last_node_alone(self, nodes: list[Daemon], provider_id: str) -> None:
        agent = UserAgent(nodes[0], nodes[2])
        callback = agent.redirect(agent.start(provider_id))
        nodes[0].daemon.kill()
        nodes[1].daemon.kill()
        agent.nodes = [nodes[2]]
        self.assertEqual((agent.redirect(callback), agent.role()), ("/", "admin"))
        self.assertEqual(agent.open_link(nodes[2].ctl("console")["url"]).status, 200)

    def check_first_login_ends_all_banners(self, nodes: list[Daemon]) -> None:
        self.assertEqual(UserAgent(nodes[1]).open_link(nodes[1].ctl("console", "--first-login")["url"]).status, 200)
        eventually(lambda: "already logged in" in nodes[2].ctl_run("console", "--first-login").stderr, "the link ends", PATIENCE_S)

    def test_raft(self) -> None:
        cluster = Cluster("login", 3, lambda node: node.config.update(http={"bind": f"{node.address}:{API_PORT}"}))
        nodes = self.nodes = self.enterContext(cluster).nodes
        eventually(lambda: all(sum(each["connected"] and each["is_voter"] for each in node.info()["nodes"]) == 3 for node in nodes),
                   "three voters", PATIENCE_S)
        self.check_first_login_ends_all_banners(nodes)
        self.check_last_node_alone(nodes, self.check_logins(nodes))

    def test_leaderless_records(self) -> None:
        peers = [f"{address_of(index)}:{PORT}" for index in range(3)]
        nodes = self.start(*({"server": {"cluster": {"advertise_addr": peer, "key": KEY, "peers": peers}}} for peer in peers))
        eventually(lambda: all(sum(each["current"] for each in node.info()["records"]["members"]) == 3 for node in nodes),
                   "all have the same records", PATIENCE_S)
        self.check_first_login_ends_all_banners(nodes)
        self.check_last_node_alone(nodes, self.check_logins(nodes))

    def test_session_store(self) -> None:
        nodes = self.start(*[{"clusters": [seeded()], **SESSIONS}] * 3)
        await_whole(nodes)
        self.check_logins(nodes, shares_records=False)
        self.assertEqual(nodes[1].api("GET", PROVIDERS)[1], [])


if __name__ == "__main__":
    main()
