"""What an earlier node knew goes on: the earlier implementation's data directory, and a node of our own that founds."""
import contextlib
import json
import unittest
from pathlib import Path

from lab.appliance import Appliance, eventually, main, policy_of, rule
from lab.cluster import Cluster
from lab.earlier import EarlierNode
from lab.hosts import FAR, TcpServer, answer_lines, ask

PORT, OTHER_PORT = 7400, 7401
ONE_PORT = policy_of(rule("one", "allow", proto="tcp", dst_ports=[PORT]))
DENY_ALL = {"default_policy": "deny", "source_groups": []}


def state_of(node):
    return Path(node.config["paths"]["state"])


def opens(node, port):
    with contextlib.suppress(OSError), node.client.connect((FAR, port), timeout_s=1) as mine:
        return bool(ask(mine, "hello"))
    return False


class Founder(Cluster):
    """One node beside a fresh network, with the data of an earlier one unless `policy` is None; not started."""

    def __init__(self, name, policy=ONE_PORT):
        super().__init__(name, 1)
        self.node, self._policy = self.nodes[0], policy

    def _form(self):
        if self._policy:
            self.earlier = EarlierNode(state_of(self.node), self._policy)


class Migration(unittest.TestCase):
    def founder(self, name, **more):
        founder = self.enterContext(Founder(name, **more))
        for port in (PORT, OTHER_PORT):
            self.addCleanup(TcpServer(founder.node.internet, port, answer_lines).close)
        self.addCleanup(self.print_log, founder.node)
        return founder, founder.node

    def print_log(self, node):
        result = self._outcome.result
        if any(test is self for test, _ in result.failures + result.errors):
            print(f"--- log of {node.prefix}\n{node.log()[-4000:]}---", flush=True)

    def restart(self, node, **keys):
        """With these keys of `cluster` and no other that migrates. What the log says of it."""
        if node.is_running():
            node.stop()
        kept = {key: value for key, value in node.config["cluster"].items() if not key.startswith("migrate")}
        node.config["cluster"] = {**kept, **keys}
        begin = len(node.log())
        node.start()
        return node.log()[begin:]

    def refusal(self, node, **keys):
        with self.assertRaises(AssertionError) as refused:
            self.restart(node, **keys)
        self.assertIn("neuwerkd ended", str(refused.exception))
        return node.log().strip().splitlines()[-1]

    def who_am_i(self, node, token, ca):
        """The answer over HTTPS of a client that trusts `ca` alone; None: not let in."""
        done = node.gate.run("curl", "-sS", "--cacert", ca, "-H", f"Authorization: Bearer {token}",
                             "https://127.0.0.1:8443/api/v1/auth/whoami")
        self.assertEqual(done.returncode, 0, done.stderr)
        answer = json.loads(done.stdout)
        return None if "error" in answer else answer["sub"]

    def test_an_earlier_node_becomes_the_first_of_a_cluster(self):
        founder, node = self.founder("mig")
        earlier = founder.earlier
        for name in ("node.crt", "node.key"):  # OpenSSL refuses them: docs/migrate/earlier-products.md
            (state_of(node) / "http-tls" / name).unlink()
        before = earlier.contents()
        old_ca = node.directory / "old-ca.crt"
        old_ca.write_bytes(before[str(state_of(node) / "http-tls/ca.crt")])

        said = self.restart(node, migrate_from_local=True, migrate_verify=True)
        self.assertIn("migration: took over", said)
        marker = json.loads((state_of(node) / "cluster/migrations/local-seed-v1.json").read_text())
        self.assertEqual(marker["node_id"], earlier.node_id)
        self.assertEqual(marker["report"], {
            "migrated": True, "skipped_reason": None, "policies_seeded": 1, "service_accounts_seeded": 1,
            "tokens_seeded": 2, "integrations_seeded": 1, "sso_providers_seeded": 1, "api_keyset_source": "local",
            "http_ca_seeded": True, "intercept_ca_seeded": True})
        after = earlier.contents()
        self.assertEqual({path: after[path] for path in before}, before, "the old directory is only read")

        self.assertEqual(self.who_am_i(node, earlier.token, old_ca), earlier.account)
        self.assertEqual(self.who_am_i(node, earlier.human, old_ca), "alice")
        self.assertIsNone(self.who_am_i(node, earlier.revoked, old_ca))
        eventually(lambda: opens(node, PORT), "what the old policy allows")
        self.assertFalse(opens(node, OTHER_PORT))
        self.assertEqual([each["name"] for each in node.api("GET", "/api/v1/integrations")[1]], ["prod"])

        said = self.restart(node, migrate_from_local=True)
        self.assertIn("migration skipped: migration marker present", said)
        self.assertTrue(opens(node, PORT))

    def test_what_stands_in_the_way_is_named(self):
        founder, node = self.founder("migno")
        key = state_of(node) / "http-tls/ca.key"
        content = key.read_bytes()
        key.unlink()
        node.config["cluster"]["migrate_from_local"] = True
        node.launch()
        eventually(lambda: f"{key}: missing" in node.log(), "it names what it waits for")
        node.stop()
        key.write_bytes(content)
        self.restart(node)  # founds without the old records
        node.apply(DENY_ALL)
        self.assertIn("cluster.migrate_from_local: the cluster has a policy already",
                      self.refusal(node, migrate_from_local=True))
        self.assertIn("migration: took over", self.restart(node, migrate_from_local=True, migrate_force=True))
        eventually(lambda: opens(node, PORT), "the old policy")

    def test_a_later_difference_is_named_when_asked_for(self):
        _, node = self.founder("migdiff")
        self.restart(node, migrate_from_local=True)
        self.restart(node, migrate_from_local=True, migrate_verify=True)
        node.apply(DENY_ALL)
        refusal = self.refusal(node, migrate_from_local=True, migrate_verify=True)
        self.assertIn("cluster.migrate_verify: ", refusal)
        self.assertIn("policy.json: the content of the policy is not that of revision 2", refusal)
        self.restart(node)

    def test_our_own_node_founds_and_nothing_is_copied(self):
        _, node = self.founder("migown", policy=None)
        cluster = node.config.pop("cluster")
        node.start()
        node.apply(ONE_PORT)
        _, account, _ = node.api("POST", "/api/v1/service-accounts", {"name": "deploy", "role": "admin"})
        _, minted, _ = node.api("POST", f"/api/v1/service-accounts/{account['id']}/tokens", {})
        status, _, _ = node.api("POST", "/api/v1/integrations", {
            "name": "prod", "kind": "kubernetes", "api_server_url": "https://10.0.0.9:6443", "ca_cert_pem": "PEM",
            "service_account_token": "secret"})
        self.assertEqual(status, 200)
        ca = state_of(node) / "http-tls/ca.crt"
        before = ca.read_bytes()

        node.config["cluster"] = cluster
        said = self.restart(node, migrate_from_local=True)
        self.assertIn("nothing to do: the records of this node itself are the cluster's", said)
        marker = json.loads((state_of(node) / "cluster/migrations/local-seed-v1.json").read_text())["report"]
        self.assertEqual([marker[f"{each}_seeded"] for each in ("policies", "service_accounts", "tokens")], [1, 1, 1])
        self.assertEqual(ca.read_bytes(), before)
        self.assertEqual(self.who_am_i(node, minted["token"], ca), account["id"])
        eventually(lambda: opens(node, PORT), "its policy")
        self.assertFalse(opens(node, OTHER_PORT))
        # Sealed by the standalone node, opened by the member: its signing key.
        status, again, _ = node.api("POST", f"/api/v1/service-accounts/{account['id']}/tokens", {})
        self.assertEqual(status, 200)
        self.assertEqual(self.who_am_i(node, again["token"], ca), account["id"])
        self.assertIn("migration marker present", self.restart(node, migrate_from_local=True))


class StandingAlone(unittest.TestCase):
    def test_an_earlier_node_goes_on_with_the_first_start(self):
        with Appliance("migalone", start=False) as node:
            earlier = EarlierNode(state_of(node), ONE_PORT)
            before = earlier.contents()
            node.start()
            self.assertIn("migration: took over", node.log())
            self.assertEqual(earlier.contents(), before)
            for port in (PORT, OTHER_PORT):
                self.addCleanup(TcpServer(node.internet, port, answer_lines).close)
            eventually(lambda: opens(node, PORT), "what the old policy allows")
            self.assertFalse(opens(node, OTHER_PORT))
            done = node.gate.run("curl", "-sk", "-H", f"Authorization: Bearer {earlier.token}",
                                 "https://127.0.0.1:8443/api/v1/service-accounts")
            self.assertEqual([each["id"] for each in json.loads(done.stdout)], [earlier.account])
            node.apply(DENY_ALL)
            node.stop()
            node.start()
            self.assertEqual(node.ctl("policy", "get")["source_groups"], [], "the old one does not come back")


if __name__ == "__main__":
    main()
