"""Tests SSO logins against a real OpenID Connect provider."""
from glewlwyd import Glewlwyd
from lab.appliance import main
from lab.fabric_daemons import LanTest
from user_agent import ALONE, PROVIDERS, UserAgent, query_of


class RealProvider(LanTest):
    def test_a_user_logs_in_through_glewlwyd(self) -> None:
        (node,) = self.start(ALONE)
        server = Glewlwyd(node, self.lan)
        for client in ("basic", "post"):
            provider_id = server.register(client, f"client_secret_{client}", admin_email_domains=["corp.example"])
            self.assertTrue(node.ctl("sso", "provider", "test", provider_id)["ok"])
            agent = UserAgent(node)

            # Glewlwyd sends no email_verified.
            refusal = agent.request(server.authorize(agent, client, agent.start(provider_id))).json()
            self.assertEqual((refusal["reason"], agent.role()), ("email_unverified", None), refusal)
            self.assertEqual(refusal["claims"]["email"], "operator@corp.example")

            node.api("PUT", f"{PROVIDERS}/{provider_id}", {"trust_unverified_email": True})
            self.assertEqual(agent.redirect(server.authorize(agent, client, agent.start(provider_id, "next=/policy"))), "/policy")
            self.assertEqual(agent.role(), "admin")

        for parameter, message in (("state", "invalid sso state"), ("nonce", "its nonce"), ("code_challenge", "token exchange failed")):
            agent = UserAgent(node)
            url = agent.start(provider_id)
            altered = url.replace(query_of(url)[parameter], "A" * 43)
            self.assertIn(message, agent.request(server.authorize(agent, client, altered)).error)
            self.assertIsNone(agent.role())


if __name__ == "__main__":
    main()
