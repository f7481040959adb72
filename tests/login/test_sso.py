"""Tests SSO logins at one node against a mock provider, which also plays Google and GitHub."""
import json
import time
import unittest
from concurrent.futures import ThreadPoolExecutor, as_completed
from urllib.parse import parse_qsl, quote

from lab.appliance import main
from lab.fabric_daemons import Daemon, Json
from lab.fabric_members import Lan
from mock_provider import SECRET, Key, MockProvider
from user_agent import ALONE, PROVIDERS, SITE, UserAgent, query_of

ADDRESS = {"email": "operator@corp.example"}
VERIFIED = {**ADDRESS, "email_verified": True}
BY_DOMAIN = {"admin_email_domains": ["Corp.example"]}


class Sso(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.lan = cls.enterClassContext(Lan("sso", 2))
        cls.node = Daemon(cls.lan, 0, **ALONE).up()
        cls.mock = cls.enterClassContext(MockProvider(cls.node))
        cls.second_key = Key(cls.node.directory / "second")

    def setUp(self) -> None:
        self.mock.reset()
        self.agent = UserAgent(self.node)

    def provider(self, **settings: object) -> str:
        return self.mock.add_to(self.node, **settings)

    def outcome(self, provider_id: str = "", **settings: object) -> str:
        """Returns the role of a new browser after a login, or the refusal."""
        agent = UserAgent(self.node)
        reply = agent.log_in(provider_id or self.provider(**settings))
        role = agent.role()
        self.assertEqual(reply.status == 302, role is not None, reply)
        return role or f"{reply.status} {reply.error}"

    def check_claims(self, settings: Json, *cases: tuple[Json, str]) -> None:
        provider_id = self.provider(**settings)
        for claims, expected in cases:
            with self.subTest(settings=settings, claims=claims):
                self.mock.claims = claims
                self.assertRegex(self.outcome(provider_id), f"^{expected}")

    def test_a_login_gives_a_session_and_a_logout_revokes_it(self) -> None:
        provider_id = self.provider(session_ttl_secs=900)
        self.assertIn({"id": provider_id, "name": "Corp", "kind": "generic-oidc", "redirect_uri": f"{SITE}/api/v1/auth/sso/{provider_id}/callback"},
                      self.agent.request("/api/v1/auth/sso/providers").json())
        self.assertEqual(self.agent.log_in(provider_id, "next=/activity%3Fq%3D1").headers["location"], "/activity?q=1")
        self.assertEqual(self.agent.whoami()["sub"], f"sso:{provider_id}:user-1")
        self.assertAlmostEqual(self.agent.whoami()["exp"], time.time() + 900, delta=120)
        self.assertEqual(self.agent.request(f"{PROVIDERS}/{provider_id}", "DELETE").status, 403)
        self.agent.log_out_keeping_cookie()
        self.assertIsNone(self.agent.role())
        self.assertEqual(self.agent.redirect(f"/api/v1/auth/sso/{provider_id}/logout"), "/login")
        self.assertEqual(query_of(self.agent.redirect(f"/api/v1/auth/sso/{self.provider(logout_at_provider=True)}/logout")),
                         {"tenant": "1", "client_id": "neuwerk", "post_logout_redirect_uri": f"{SITE}/login"})
        self.assertIn(b'http_auth_sso_total{outcome="allow",reason="callback",provider="generic_oidc"}',
                      self.agent.request("http://127.0.0.1:8080/metrics").body)

    def test_a_callback_needs_the_state_of_this_browser_and_works_once(self) -> None:
        provider_id, other = self.provider(), UserAgent(self.node)
        callback = self.agent.redirect(self.agent.start(provider_id))
        self.assertEqual(other.request(callback).json()["reason"], "missing_state_cookie")
        other.start(provider_id)
        self.assertEqual(other.request(callback).error, "invalid sso state")
        self.assertEqual(self.agent.request(callback + "x").error, "invalid sso state")
        other.cookies["firewall.example"] = dict(self.agent.cookies["firewall.example"])
        self.assertEqual(self.agent.request(callback).status, 302)
        self.assertEqual(other.request(callback).error, "sso state already used")
        self.assertIsNone(other.role())

    def test_a_page_on_another_origin_cannot_write_with_the_cookie(self) -> None:
        provider_id = self.provider(default_role="admin")
        self.agent.log_in(provider_id)
        self.assertEqual([self.agent.request(f"{PROVIDERS}/{provider_id}", "DELETE", site=site).status
                          for site in ("same-site", "cross-site", "same-origin")], [403, 403, 204])

    def test_a_group_gives_the_permission_to_view_the_cluster(self) -> None:
        for groups, status in ((["staff"], 403), (["noc"], 200)):
            self.mock.claims = {"groups": groups}
            self.agent.log_in(self.provider(cluster_view_groups=["noc"]))
            self.assertEqual((self.agent.role(), self.agent.request("/api/v1/cluster/info").status), ("readonly", status))

    def test_a_misspelt_setting_is_refused_and_an_unknown_one_gets_a_warning(self) -> None:
        provider_id = self.provider()
        with self.assertRaisesRegex(AssertionError, "did you mean require_role_mapping"):
            self.provider(require_role_maping=True)
        for key, code, message in (("admin_group", 3, "did you mean admin_groups"), ("colour", 0, "colour: unknown key")):
            done = self.node.ctl_run("sso", "provider", "update", provider_id, "-", input=json.dumps({key: ["a"]}))
            self.assertEqual(done.returncode, code)
            self.assertIn(message, done.stderr)

    def test_two_tabs_log_in_at_once(self) -> None:
        provider_id = self.provider()
        tabs = [self.agent.start(provider_id, f"next=/{page}") for page in ("policy", "blocks")]
        self.assertEqual([self.agent.redirect(self.agent.redirect(tab)) for tab in tabs], ["/policy", "/blocks"])

    def test_next_never_leaves_the_site(self) -> None:
        provider_id = self.provider()
        for path in ("//other.example", "/\\other.example", "/\t/other.example", "https://other.example", "/a\r\nx: y", "/" + "a" * 600):
            self.assertEqual(self.agent.log_in(provider_id, f"next={quote(path)}").headers["location"], "/")

    def test_wrong_claims_in_the_id_token_are_refused(self) -> None:
        now = int(time.time())
        self.check_claims({}, ({"nonce": "other"}, "401 .*nonce"), ({"nonce": None}, "401 .*nonce"),
                          ({"aud": "other"}, "401 .*audience"), ({"aud": ["other"]}, "401 .*audience"), ({"aud": None}, "401 .*audience"),
                          ({"aud": ["other", "neuwerk"], "azp": "other"}, "401 .*audience"), ({"aud": ["other", "neuwerk"]}, "401 .*azp"),
                          ({"aud": ["other", "neuwerk"], "azp": "neuwerk"}, "readonly"), ({"iat": None}, "401 .*iat"),
                          ({"iss": "https://other.example"}, "401 .*issuer"), ({"exp": now - 90}, "401 .*expired .* clocks"),
                          ({"exp": None}, "401 .*no expiry"), ({"nbf": now + 900}, "401 .*future"), ({"iat": now + 30}, "readonly"),
                          ({"sub": "a\nb"}, "401 invalid subject"))

    def test_only_a_signature_by_a_published_signing_key_counts(self) -> None:
        provider_id = self.provider()
        for algorithm in ("none", "HS256"):
            self.mock.header = {"alg": algorithm}
            self.assertRegex(self.outcome(provider_id), f"401 .*algorithm '{algorithm}'")
        self.mock.key = self.second_key
        self.mock.published.append({**self.second_key.jwk, "use": "enc"})
        for header in ({}, {"kid": "first"}, {"kid": None, "jwk": self.second_key.jwk}):
            self.mock.header = header
            self.assertRegex(self.outcome(provider_id), "401 .*signature")

    def test_a_rotated_key_works_at_once_and_the_old_one_fails(self) -> None:
        provider_id = self.provider()
        for key, header in ((self.mock.first_key, {}), (self.second_key, {"alg": "PS256"}), (self.second_key, {"alg": "RS512", "kid": None}),
                            (Key(self.node.directory / "third", "EC"), {"alg": "ES256"})):
            self.mock.key, self.mock.header, self.mock.published = key, header, [7, {"kty": "OKP"}, {"kty": "RSA"}, key.jwk]
            self.assertEqual(self.outcome(provider_id), "readonly")
        self.mock.key, self.mock.header = self.mock.first_key, {}
        self.assertRegex(self.outcome(provider_id), "401 .*signature")

    def test_a_secret_with_special_characters_works_by_basic_and_in_the_body(self) -> None:
        methods = ["client_secret_basic", "client_secret_post"]
        for registered, other in (methods, methods[::-1]):
            self.mock.auth_method = registered
            self.assertEqual([self.outcome(token_endpoint_auth_method=method) for method in ("auto", registered, other)],
                             ["readonly", "readonly", f"401 token exchange failed: {other} got HTTP 401 invalid_client"])

    def test_subjects_and_groups_give_roles(self) -> None:
        settings = {"admin_groups": ["Admins", "cn=a,dc=b"], "readonly_groups": ["staff"], "readonly_subjects": ["7"], "require_role_mapping": True}
        self.check_claims(settings, ({"groups": ["staff", "/admins"]}, "admin"), ({"groups": "x, staff"}, "readonly"),
                          ({"groups": "cn=a,dc=b"}, "admin"), ({"groups": ["admins"], "sub": 7}, "readonly"),
                          ({"groups": ["/guests/admins", "x,admins", {}]}, "403 no matching role"), ({}, "403 no matching role"))
        self.check_claims({"readonly_groups": ["staff"], "default_role": "admin"}, ({"_claim_names": {"groups": "src1"}}, "403 .*omitted"))
        self.check_claims({**settings, "groups_claim": "realm_access.roles"}, ({"realm_access": {"roles": ["admins"]}}, "admin"))

    def test_a_domain_counts_only_with_a_verified_address(self) -> None:
        unverified = "403 email address not verified"
        self.check_claims(BY_DOMAIN, (VERIFIED, "admin"), ({**ADDRESS, "email_verified": "true"}, "admin"), (ADDRESS, unverified),
                          ({**ADDRESS, "email_verified": False}, unverified), ({**ADDRESS, "email_verified": "false"}, unverified),
                          ({**VERIFIED, "email": "a@corp.example@notcorp.example"}, "readonly"))
        self.check_claims({**BY_DOMAIN, "trust_unverified_email": True}, (ADDRESS, "admin"))
        self.check_claims({**BY_DOMAIN, "email_claim": "upn"}, ({**VERIFIED, "upn": "other@corp.example"}, unverified))
        self.check_claims({"subject_claim": "email"}, (ADDRESS, unverified))
        self.check_claims({"allowed_email_domains": ["corp.example"], "admin_subjects": ["user-1"]},
                          (VERIFIED, "admin"), (ADDRESS, unverified), ({}, "403 email domain not allowed"))

    def test_userinfo_adds_only_claims_about_the_same_user_and_address(self) -> None:
        self.mock.userinfo = VERIFIED
        self.check_claims(BY_DOMAIN, ({}, "admin"), (ADDRESS, "admin"), ({"email": "other@corp.example"}, "403"),
                          ({"sub": "user-2"}, "401 .*another subject"))

    def test_a_refusing_userinfo_endpoint_matters_only_if_it_could_reduce_the_role(self) -> None:
        self.mock.discovery = {"userinfo_endpoint": f"{self.mock.url}/refusing"}
        self.assertEqual(self.outcome(admin_groups=["a"], admin_subjects=["user-1"], require_role_mapping=True), "admin")
        self.assertEqual(self.outcome(admin_groups=["a"]), "readonly")
        self.assertEqual(self.outcome(readonly_groups=["a"], default_role="admin"), "readonly")
        self.assertRegex(self.outcome(readonly_email_domains=["corp.example"], default_role="admin"), "^401")

    def test_a_new_provider_admits_only_mapped_users_unless_its_request_names_the_others(self) -> None:
        self.check_claims({"default_role": None, "readonly_groups": ["helpdesk"]},
                          ({"groups": ["canteen"]}, "403 no matching role"), ({"groups": ["helpdesk"]}, "readonly"))
        self.mock.claims = VERIFIED
        for settings, status in (({"default_role": None}, 403), ({"default_role_reads_clients": False}, 403), ({}, 200)):
            self.agent.log_in(self.provider(allowed_email_domains=["corp.example"], **settings))
            self.assertEqual([self.agent.request(f"/api/v1/{path}").status for path in ("status", "dns/grants")], [200, status])

    def test_a_missing_groups_claim_gives_no_higher_role_than_a_group_could(self) -> None:
        for settings in ({"default_role": "admin"}, BY_DOMAIN):
            self.check_claims({**settings, "readonly_groups": ["interns"]}, (VERIFIED, "readonly"), ({**VERIFIED, "groups": []}, "admin"))

    def test_the_keys_of_an_object_are_groups(self) -> None:
        self.check_claims({"admin_groups": ["net"]}, ({"groups": {"net": {"1": "corp"}}}, "admin"), ({"groups": {"net": False}}, "readonly"))

    def test_the_logout_sends_the_id_token_unless_it_is_too_long(self) -> None:
        provider_id = self.provider(logout_at_provider=True)
        for name, dot_count in (("x", 2), ("x" * 3000, 0)):
            self.mock.claims = {"name": name}
            self.assertLess(len(str(self.agent.log_in(provider_id).headers)), 4096)
            self.assertEqual(query_of(self.agent.redirect(f"/api/v1/auth/sso/{provider_id}/logout")).get("id_token_hint", "").count("."), dot_count)

    def test_the_command_warns_of_unlisted_users_and_refusals_are_listed(self) -> None:
        provider_id = self.provider()
        for is_required in (False, True):
            done = self.node.ctl_run("sso", "provider", "update", provider_id, "-", input=json.dumps({"require_role_mapping": is_required}))
            self.assertNotEqual("every user of this provider can log in" in done.stderr, is_required)
        self.agent.log_in(provider_id)
        self.assertEqual([each["detail"] for each in self.node.ctl("changes", "--kind", "refusal", "--search", provider_id)], ["role_unmapped, sub user-1"])
        self.assertNotIn(SECRET, str(self.node.ctl("changes", "-n", 1000)) + self.node.log())

    def test_a_disabled_provider_loses_its_sessions_and_another_keeps_them(self) -> None:
        provider_id, other = self.provider(), UserAgent(self.node)
        self.agent.log_in(provider_id)
        other.log_in(self.provider())
        self.node.ctl("sso", "provider", "update", provider_id, "-", input='{"enabled": false}')
        self.assertEqual((self.agent.role(), other.role()), (None, "readonly"))

    def test_a_refusal_shows_the_claims_in_the_browser_and_in_the_log(self) -> None:
        self.mock.claims = {"name": "<b>&x=é", "groups": [f"/group-{number}" for number in range(2000)]}
        reply = UserAgent(self.node, accept="text/html").log_in(self.provider(require_role_mapping=True))
        fragment = dict(parse_qsl(reply.headers["location"].removeprefix("/login#")))
        claims = json.loads(fragment["claims"])
        self.assertEqual((fragment["reason"], claims["name"], claims["groups"][0], claims["groups"][-1]), ("role_unmapped", "<b>&x=é", "/group-0", "..."))
        self.assertNotIn("nonce", claims)
        self.assertLess(len(str(reply.headers)), 4096)
        self.assertIn('"/group-0"', self.node.log())

    def test_google_admits_no_outsider_and_no_private_account(self) -> None:
        self.check_claims({"kind": "google"}, (VERIFIED, "403 no matching role"))
        self.check_claims({"kind": "google", "allowed_email_domains": ["corp.example"]},
                          ({**VERIFIED, "hd": "corp.example"}, "readonly"), (VERIFIED, "403 .*Workspace"))
        provider_id = self.provider(kind="google", require_role_mapping=False)
        self.assertEqual(self.outcome(provider_id), "readonly")
        self.node.api("PUT", f"{PROVIDERS}/{provider_id}", {"require_role_mapping": None})
        self.assertRegex(self.outcome(provider_id), "403")

    def test_github_gives_roles_by_id_team_and_verified_address(self) -> None:
        self.mock.github = {"orgs": [{"login": f"org-{number}"} for number in range(100)],
                            "teams": [{"slug": f"team-{number}", "organization": {"login": "Corp"}} for number in range(150)],
                            "emails": [{"email": "a@home.example", "verified": True, "primary": True},
                                       {**ADDRESS, "verified": True}, {"email": "a@claimed.example", "verified": False}]}
        for settings, expected in (({}, "403"), ({"admin_subjects": ["583231"]}, "admin"), ({"admin_groups": ["corp/team-149"]}, "admin"),
                                   ({"readonly_groups": ["org-99"]}, "readonly"), ({"admin_groups": ["team-1"]}, "403"), (BY_DOMAIN, "admin"),
                                   ({"admin_email_domains": ["claimed.example"]}, "403"), ({"client_secret": "x"}, "401 .*invalid_client")):
            self.check_claims({"kind": "github", **settings}, ({}, expected))

    def test_the_issuer_may_end_with_a_slash(self) -> None:
        self.mock.issuer += "/"
        for suffix in ("", "/ ", "/.well-known/openid-configuration"):
            self.assertEqual(self.outcome(issuer_url=self.mock.url + suffix), "readonly")

    def test_the_login_and_the_provider_test_name_a_configuration_error(self) -> None:
        self.assertTrue(self.node.ctl("sso", "provider", "test", self.provider())["ok"])
        for settings, discovery, message in (({"ca_cert_pem": ""}, {}, "certificate"), ({"issuer_url": self.mock.url + "/x"}, {}, "HTTP 404"),
                                             ({}, {"issuer": "https://other.example"}, "issuer is https://other.example"),
                                             ({}, {"jwks_uri": None}, "not a complete"), ({}, {"padding": "x" * 2**21}, "exceeds"),
                                             ({}, {"token_endpoint": self.mock.url.replace("https", "http")}, "must use https")):
            self.mock.discovery, provider_id = discovery, self.provider(**settings)
            self.assertIn(message, self.agent.request(f"/api/v1/auth/sso/{provider_id}/start").error)
            self.assertIn(message, self.node.api("POST", f"{PROVIDERS}/{provider_id}/test")[1]["details"])
        self.assertEqual(self.node.api("PUT", f"{PROVIDERS}/{provider_id}", {"ca_cert_pem": "/etc/ca.pem"})[0], 400)

    def test_a_provider_that_is_disabled_during_a_login_refuses_it(self) -> None:
        provider_id = self.provider()
        callback = self.agent.redirect(self.agent.start(provider_id))
        self.node.api("PUT", f"{PROVIDERS}/{provider_id}", {"enabled": False})
        self.assertEqual(self.agent.request(callback).error, "sso provider disabled")
        self.assertNotIn(provider_id.encode(), self.agent.request("/api/v1/auth/sso/providers").body)

    def test_a_hanging_provider_occupies_only_some_workers(self) -> None:
        start = f"/api/v1/auth/sso/{self.provider()}/start"
        self.mock.is_responsive.clear()
        with ThreadPoolExecutor(13) as pool:
            first = next(as_completed([pool.submit(UserAgent(self.node).request, start) for _ in range(13)]))
            self.agent.start(self.provider(kind="github"))  # It needs no discovery.
            self.mock.is_responsive.set()
        self.assertEqual(first.result().status, 503)
        self.assertEqual(self.agent.request(start).status, 302)

    def test_a_login_moves_to_the_external_url_and_survives_a_restart(self) -> None:
        node = Daemon(self.lan, 1, **ALONE, http={"external_url": "https://public.example:8443"}).up()
        agent = UserAgent(node, accept="text/html")
        callback = agent.redirect(agent.redirect(agent.start(self.mock.add_to(node), "next=/policy")))
        node.kill()
        node.up()
        self.assertEqual(agent.redirect(callback), "/policy")
        self.assertEqual(agent.request("https://public.example:8443/api/v1/auth/whoami").status, 200)


if __name__ == "__main__":
    main()
