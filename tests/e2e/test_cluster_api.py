"""The API of three appliances: any node answers as the leader does, and a write that is repeated happens once."""
import contextlib
import itertools
import json
import time
from concurrent.futures import ThreadPoolExecutor

from lab.appliance import ALLOW_ALL, BINARIES, UnixConnection, eventually, main, measured, policy_of, rule
from lab.cluster import PATIENCE_S, Cluster, ClusterTest

ACCOUNTS = "/api/v1/service-accounts"
WRITES, KILLS, POLICY_EVERY = 100, 4, 10
# What moves between two questions, by itself or because somebody asks.
MOVING = {"/api/v1/stats": ("cluster", "nodes"), "/api/v1/policy/telemetry": ("nodes_queried",),
          "/api/v1/audit/findings": ("nodes_queried",)}


def same_parts(path, body):
    for name in MOVING.get(path, ()):
        body = body[name]
    if path == "/api/v1/stats":
        return sorted((each["node_id"], each["role"]) for each in body)
    return body


class AnyNode(ClusterTest):
    @classmethod
    def make(cls):
        return Cluster("api")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.leader().apply(ALLOW_ALL)

    def setUp(self):
        for node in self.nodes:
            if not node.is_running():
                node.start()
        self.cluster.await_voters(3)

    def test_a_log_level_counts_on_every_member_at_once_and_ends_by_itself(self):
        def have_all(words):
            return lambda: all(words in node.log()[seen[node]:] for node in self.nodes)
        seen = {node: len(node.log()) for node in self.nodes}
        self.cluster.followers()[0].ctl("settings", "log-level", "--for", "3s", "debug")
        eventually(have_all("lines of level debug, until"), "every member hears of it", 1)
        self.cluster.followers()[0].ctl("settings", "get", "log-level")
        self.assertIn("debug: api: GET /api/v1/settings/log-level: 200", self.cluster.followers()[0].log())
        eventually(have_all("of the level that the configuration says"), "it ends by itself", 4)

    def test_every_node_without_a_dns_proxy_warns_about_hostname_rules(self):
        def warnings():
            return ["hostname rules open no addresses" in str(node.check("dns_allowlist")) for node in self.nodes]
        self.cluster.leader().apply(policy_of(rule("name", "allow", dns_hostname="^example$"), default="allow"))
        eventually(lambda: all(warnings()), "all nodes warn")
        self.cluster.leader().apply(policy_of(rule("web", "allow", proto="tcp"), default="allow"))
        eventually(lambda: not any(warnings()), "no node warns")

    def test_error_codes_and_warnings_are_the_same_on_every_node(self):
        for node in self.nodes:
            for side in ("from", "to"):
                for invalid, cause in (({"default_policy": "perhaps"}, "perhaps"), ([ALLOW_ALL], "or a revision, not a list")):
                    sides = {"from": ALLOW_ALL, "to": ALLOW_ALL, side: invalid}
                    status, answer, headers = node.api("POST", "/api/v1/policy/diff", sides)
                    self.assertEqual((status, headers["x-neuwerk-error"]), (400, f"invalid_{side}_policy"))
                    self.assertIn(cause, str(answer))
            _, _, headers = node.api("PUT", "/api/v1/policy", ALLOW_ALL | {"sets": [{"id": "vacant"}]})
            self.assertIn("set 'vacant' is empty", headers["X-Neuwerk-Warning"])
            self.assertIn("no group or rule uses set 'vacant'", headers["X-Neuwerk-Warning"])

    def write(self, method, path, body=None, **headers):
        status, answer, _ = self.cluster.leader().api(method, path, body, headers)
        self.assertIn(status, (200, 204), answer)
        return answer

    def send_once(self, number):
        """The answer to write `number`, and how often it was asked for, each time of another node."""
        if number % POLICY_EVERY:
            method, path, body = "POST", ACCOUNTS, {"name": f"once-{number}", "role": "readonly"}
        else:
            method, path, body = "PUT", f"/api/v1/policy?message=once-{number}", policy_of(
                rule(f"rule-{number}", "allow", proto="tcp"))
        give_up = time.monotonic() + 2 * PATIENCE_S
        for sent in itertools.count(1):
            status, answer, headers = self.nodes[(number + sent) % 3].api(
                method, path, body, {"Idempotency-Key": f"key-{number}"}, timeout_s=10)
            if status == 200:
                return answer.get("id") or int(headers["X-Neuwerk-Revision"]), sent
            self.assertIn(status, (0, 502, 503, 504), answer)
            self.assertLess(time.monotonic(), give_up, f"write {number}: {status} {answer}")
            time.sleep(0.02)

    def written(self, node):
        """Name or message of every write that `node` holds, with its id or revision."""
        accounts = [(each["name"], each["id"]) for each in node.api("GET", f"{ACCOUNTS}?consistency=local")[1]]
        policies = [(each["message"], each["revision"])
                    for each in node.api("GET", "/api/v1/policy/history?consistency=local")[1]]
        return sorted(each for each in accounts + policies if each[0].startswith("once-"))

    def test_a_token_that_is_revoked_while_a_node_is_off_never_counts_there_again(self):
        account = self.write("POST", ACCOUNTS, {"name": "leaver", "role": "readonly"})
        tokens = f"{ACCOUNTS}/{account['id']}/tokens"
        minted = self.write("POST", tokens, {"eternal": True})
        for node in self.nodes:
            eventually(lambda node=node: node.answer_to(minted["token"]) == "200", "it counts")
        off = self.cluster.followers()[0]
        off.stop()
        self.write("DELETE", f"{tokens}/{minted['token_meta']['id']}")
        for node in self.cluster.running():
            eventually(lambda node=node: node.answer_to(minted["token"]) == "401", "it ended")
        off.launch()
        first = eventually(lambda: (status := off.answer_to(minted["token"])) != "000" and status, "an answer", 2 * PATIENCE_S)
        self.assertEqual(first, "401")

    def test_writes_that_are_repeated_until_acknowledged_happen_once_while_leaders_are_killed(self):
        acknowledged, sent = {}, 0

        def kill_amid_writes(leader, count):
            eventually(lambda: len(acknowledged) >= count, "writes", 2 * PATIENCE_S)
            leader.daemon.kill()

        for first in range(0, WRITES, WRITES // KILLS):
            leader = self.cluster.leader()
            with ThreadPoolExecutor(1) as pool:
                killing = pool.submit(kill_amid_writes, leader, first + 5)
                for number in range(first, first + WRITES // KILLS):
                    acknowledged[f"once-{number}"], times = self.send_once(number)
                    sent += times
                killing.result()
            leader.start()
        measured(f"{WRITES} writes acknowledged, {sent} sent, {KILLS} leaders killed")
        for node in self.nodes:
            eventually(lambda node=node: len(self.written(node)) >= WRITES, "every acknowledged write", PATIENCE_S)
            self.assertEqual(self.written(node), sorted(acknowledged.items()))

    def questions(self):
        """Every GET about what the cluster shares, for what there is one of each kind of."""
        account = self.write("POST", ACCOUNTS, {"name": "robot", "role": "admin"})["id"]
        self.write("POST", f"{ACCOUNTS}/{account}/tokens", {"name": "one"})
        provider = self.write("POST", "/api/v1/settings/sso/providers", {
            "name": "login", "kind": "google", "client_id": "id", "client_secret": "secret"})["id"]
        self.write("POST", "/api/v1/settings/tls-intercept-ca/generate")
        for default in ("deny", "allow") * 10:
            self.write("PUT", "/api/v1/policies/by-name/main", {"policy": {"default_policy": default, "source_groups": []}})
        revisions = [each["revision"] for each in self.write("GET", "/api/v1/policy/history")][:20]
        paths = [path for path, verbs in self.write("GET", "/api/v1/openapi.json")["paths"].items()
                 if "get" in verbs and "{" not in path]
        own = {"/api/v1/counters", "/api/v1/flows", "/api/v1/nat", "/api/v1/status", "/api/v1/policy/status",
               "/api/v1/cluster/info", "/api/v1/auth/sso/providers"}
        # These depend on the time or on the answering node.
        own |= {f"/api/v1/{path}" for path in ("policy/suggestions", "policy/rules", "traffic/history", "traffic/denied", "dns/queries",
                                               "cluster/labels", "policy/presets")}
        shared = [path for path in paths if path.startswith("/api/v1/") and path not in own
                  and not path.endswith(("/local", "/stream", "/events"))]
        return shared + [f"{ACCOUNTS}/{account}/tokens", f"/api/v1/settings/sso/providers/{provider}",
                         "/api/v1/policies/by-name/main", "/api/v1/policies/by-name/main?format=yaml",
                         "/api/v1/policy?format=yaml", "/api/v1/integrations/none",
                         f"{ACCOUNTS}/none/tokens", "/api/v1/settings/sso/providers/none",
                         "/api/v1/policy/history/999999", "/api/v1/policies/by-name/other",
                         *(f"/api/v1/policy/history/{revision}" for revision in revisions)]

    def test_every_node_answers_as_the_leader_does_whatever_hop_header_is_forged(self):
        questions = self.questions()
        self.assertGreaterEqual(len(questions), 50)
        leader = self.cluster.leader()
        for path in questions:
            with self.subTest(path=path):
                answers = [(node is leader, forged, node.api("GET", path, headers=forged))
                           for node in self.nodes for forged in ({}, {"X-Neuwerk-Hop": "1"})]
                told = [(status, headers.get("content-type"), same_parts(path, body) if status == 200 else body)
                        for _, _, (status, body, headers) in answers]
                for other in told:
                    self.assertEqual(other, told[0])
        measured(f"{len(questions)} questions answered alike by 3 nodes, with and without a forged hop header")

    def test_the_cluster_is_watched_while_its_leader_dies(self):
        leader = self.cluster.leader()
        survivor = next(node for node in self.nodes if node is not leader)
        connection = UnixConnection(survivor.socket, PATIENCE_S)
        with contextlib.closing(connection):
            connection.request("GET", "/api/v1/cluster/info/stream")
            reply = connection.getresponse()
            self.assertEqual((reply.status, reply.getheader("content-type")), (200, "text/event-stream"))

            def picture():
                line = b""
                while not line.startswith(b"data: "):
                    line = reply.readline()
                    self.assertTrue(line, "the stream goes on")
                return json.loads(line[len(b"data: "):])

            old = picture()["leader"]
            self.assertEqual(old, leader.info()["self"])
            leader.daemon.kill()
            eventually(lambda: picture()["leader"] not in (old, None), "a new leader in the stream", PATIENCE_S)

    def test_without_a_leader_an_operator_reads_on_and_is_told_what_may_be_old(self) -> None:
        survivor, *lost = self.nodes
        for node in lost:
            node.daemon.kill()
        eventually(lambda: (info := survivor.info()) and not info["leader"], "no leader is known")
        for words in ("policy get", "policy history", "service-account list", "cluster members list", "auth key list"):
            with self.subTest(words=words):
                done = survivor.ctl_run(*words.split())
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertTrue(done.stdout)
                self.assertIn("no leader is reachable", done.stderr)
        for words in ("status", "policy status", "cluster info", "auth token mint --sub me",
                      "explain --from 10.0.0.2 --to 198.51.100.10 --proto tcp --dport 80"):
            with self.subTest(words=words):
                done = survivor.ctl_run(*words.split())
                self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertEqual(survivor.ctl_run("ready").returncode, 8)
        self.assertEqual(survivor.ctl_run("ready", "--dataplane").returncode, 0)

    def test_records_and_backups_are_looked_at_where_neuwerkd_runs(self) -> None:
        node = self.nodes[0]
        before = node.info()["last_index"]
        told = node.gate.run(BINARIES / "neuwerkctl", "cluster", "restore", "--from-state", "--check",
                             "--config", node.write_config())
        self.assertEqual(told.returncode, 0, told.stderr)
        index = int(told.stdout.split("index ")[1].split()[0])
        self.assertTrue(before <= index <= node.info()["last_index"], told.stdout)
        backup = node.directory / "backup.tar"
        node.ctl("cluster", "backup", "--output", backup)
        for told_by in (["--config", node.write_config()],
                        ["--bootstrap-token-path", node.directory / "state" / "bootstrap-token"]):
            told = node.gate.run(BINARIES / "neuwerkctl", "cluster", "restore", "--check", backup, *told_by)
            self.assertEqual(told.returncode, 0, told.stderr)
            self.assertIn("intact, and the token file decrypts it", told.stdout)

    def test_a_joiner_says_which_seed_it_waits_for(self) -> None:
        with self.cluster.stranger(4) as joiner:
            silent = f"{self.nodes[0].address}:9699"
            joiner.config["cluster"]["join_seed"] = silent
            joiner.launch()
            first = joiner.ctl_run("status")  # whatever it is by then, it is one line and no answer
            self.assertEqual((first.returncode, first.stderr.count("\n")), (8, 1), first.stderr)
            told = eventually(lambda: silent in (done := joiner.ctl_run("status")).stderr and done, "the reason")
            self.assertEqual(told.returncode, 8)
            self.assertIn("neuwerkd is starting: ", told.stderr)
            self.assertIn("policy_ready", told.stdout)
            self.assertIn(silent, joiner.ctl_run("ready").stdout)
            for words in ("policy get", "cluster info", "cluster preflight"):
                self.assertIn(silent, joiner.ctl_run(*words.split()).stderr)
            self.assertEqual(joiner.stop(), 0)
            reasons = [line for line in joiner.log().splitlines() if silent in line]
            self.assertEqual(len(reasons), len(set(reasons)), "each reason stands in the log once")

    def test_where_nothing_is_passed_on_the_client_learns_where_the_leader_is(self):
        node = self.cluster.followers()[0]
        node.stop()
        node.config["api"] = {"routing": {"enabled": False}}
        try:
            node.start()
            self.cluster.leader()
            status, body, headers = node.api("GET", ACCOUNTS)
            self.assertEqual((status, headers["x-cluster-leader"]), (421, "https://127.0.0.1:8443"), body)
            self.assertEqual(node.api("GET", f"{ACCOUNTS}?consistency=local")[0], 200)
            self.assertEqual(node.api("GET", "/api/v1/status")[0], 200)
        finally:
            del node.config["api"]
            node.stop()


if __name__ == "__main__":
    main()
