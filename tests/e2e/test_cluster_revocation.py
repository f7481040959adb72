"""A revocation on a follower reaches every node of a cluster that has no fabric."""
from lab.appliance import eventually, main
from lab.cluster import PATIENCE_S, Cluster, ClusterTest


class OnAFollower(ClusterTest):
    @classmethod
    def make(cls):
        return Cluster("revoke", prepare=lambda node: node.config.update(http={"bind": "127.0.0.1:8443"}))

    def accepted_token(self, name):
        token = self.cluster.leader().ctl("auth", "token", "mint", "--sub", name)["token"]
        self.await_status(token, "200")
        return token

    def await_status(self, token, status):
        for node in self.nodes:
            eventually(lambda node=node: node.answer_to(token) == status, f"node {node.number} answers {status}", PATIENCE_S)

    def test_every_node_rejects_a_revoked_token_and_a_disabled_user(self):
        leaked, of_leaver, other = map(self.accepted_token, ("operator", "leaver", "operator"))
        follower = self.cluster.followers()[0]
        answer = follower.ctl("fabric", "emit", "token.revoked", "-", input=leaked)
        self.assertEqual((answer["scope"], answer["warnings"]), ("cluster", []))
        follower.ctl("fabric", "emit", "user.disabled", "leaver")
        self.await_status(leaked, "401")
        self.await_status(of_leaver, "401")
        self.await_status(other, "200")

    def test_token_list_shows_a_token_that_an_event_revoked_as_revoked(self):
        follower = self.cluster.followers()[0]
        follower.ctl("service-account", "create", "ci", "--role", "readonly")
        leaked, _ = (follower.ctl("token", "mint", "ci")["token"] for _ in range(2))
        self.await_status(leaked, "200")
        follower.ctl("auth", "token", "revoke", "-", input=leaked)
        for node in self.nodes:
            self.assertEqual([token["status"] for token in node.ctl("token", "list", "ci")], ["revoked", "active"])

    def test_without_a_quorum_the_node_warns_and_shares_the_revocation_after_a_restart(self):
        leaked = self.accepted_token("operator")
        follower = self.cluster.followers()[0]
        self.cluster.cut(follower)
        self.addCleanup(self.cluster.heal, follower)
        eventually(lambda: not follower.check("cluster")[0], "the follower has lost its leader")
        answer = follower.ctl("fabric", "emit", "token.revoked", "-", input=leaked)
        self.assertIn("has not committed the revocation", " ".join(answer["warnings"]))
        self.assertEqual(answer["scope"], "node")
        self.assertEqual(follower.answer_to(leaked), "401")
        follower.daemon.kill()
        self.cluster.heal(follower)
        follower.start()
        self.await_status(leaked, "401")


if __name__ == "__main__":
    main()
