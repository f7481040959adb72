"""Two administrators change accounts, providers and settings, and Changes names what each has done."""
import contextlib
import json

from browser import TOP, ConsoleTest, Keys
from lab.appliance import Appliance, main

MARKUP = "<u>x</u>"
CONFLICT = "Someone else has made a change that conflicts with yours"
STALE = "has changed since you read it"
PROVIDERS = "settings/sso/providers"


class Administration(ConsoleTest):
    @classmethod
    def make(cls) -> contextlib.AbstractContextManager[Appliance]:
        return Appliance("console-admin")

    def setUp(self) -> None:
        super().setUp()
        self.browser.go("/nowhere", "Page not found")

    def api(self, method: str, path: str, body: object = None) -> dict:
        status, answer, _ = self.appliance.api(method, f"/api/v1/{path}", body)
        self.assertIn(status, (200, 204), answer)
        return answer

    def account(self, name: str, *token_names: str) -> tuple[str, list[dict]]:
        """Returns the path of a new administrator's account, and its tokens."""
        path = "service-accounts/" + self.api("POST", "service-accounts", {"name": name, "role": "admin"})["id"]
        return path, [self.api("POST", f"{path}/tokens", {"name": each}) for each in token_names]

    def send_as(self, minted: dict, method: str, path: str, body: object) -> dict:
        return json.loads(self.appliance.gate.run(
            "curl", "-sSk", "--fail-with-body", "-X", method, "-H", f"Authorization: Bearer {minted['token']}", "--json", json.dumps(body),
            f"https://127.0.0.1:8443/api/v1/{path}", check=True).stdout)

    def act(self, row: str, button: str) -> None:
        """Clicks a button in the row with this name."""
        self.browser.wait(lambda: self.browser.evaluate(f"""[...{TOP}.querySelectorAll('tbody button')].find((each) =>
            each.innerText === arguments[1] && each.closest('tr').cells[0].innerText.startsWith(arguments[0])).click() ?? true""",
                                                        row, button), f"{button} of {row}")

    def submit(self, label: str, outcome: str = "") -> None:
        self.browser.click(label, "[type=submit]")
        if outcome:
            self.browser.see(outcome)
        else:
            self.browser.wait(lambda: not self.browser.evaluate("document.querySelector('dialog form')"), "the form closes")

    def inspect(self, name: str) -> None:
        self.browser.inspect(name)
        self.assertIsNone(self.browser.evaluate("document.querySelector('u')"))

    def assert_listed(self, *descriptions: str) -> None:
        listed = [each["description"] for each in self.appliance.ctl("changes")]
        for each in descriptions:
            self.assertIn(each, listed)

    def test_a_stale_account_form_keeps_the_other_change_or_saves_nothing(self) -> None:
        browser = self.browser
        path, _ = self.account("shared")
        browser.go("/accounts")
        self.act("shared", "Edit")
        browser.fill(description="mine")
        self.api("PUT", path, {"name": "shared", "role": "readonly"})
        self.submit("Save")
        browser.row("shared", "mine", "Read-only")
        self.act("shared", "Edit")
        browser.fill(role="admin")
        self.api("PUT", path, {"name": "shared", "role": "monitor"})
        self.submit("Save", f"{CONFLICT} (Role)")
        self.inspect("account-conflict")
        browser.click("Cancel")
        browser.row("shared", "Monitor")
        browser.click("New account")
        browser.fill(name="shared")
        self.submit("Create", "An active account is named shared")
        self.assert_listed("Changed the service account shared: role from admin to readonly",
                           "Changed the service account shared: description from none to mine")

    def test_a_lower_role_names_the_tokens_that_it_suspends(self) -> None:
        browser = self.browser
        path, (first, _) = self.account("lowered", MARKUP, "second")
        self.api("POST", f"{path}/tokens", {"name": "reader", "role": "readonly"})
        browser.go("/accounts")
        self.act("lowered", "Edit")
        browser.fill(role="readonly")
        browser.see(f"This suspends 2 tokens: {MARKUP}, second.")
        self.inspect("account-role")
        self.submit("Save", "tokens that are suspended")
        self.assertEqual(self.appliance.answer_to(first["token"]), "401")
        self.assertEqual([each["status"] for each in self.appliance.ctl("token", "list", "lowered")], ["suspended", "suspended", "active"])
        self.act("lowered", "Tokens")
        browser.row(MARKUP, "suspended")
        self.inspect("tokens-suspended")
        self.act("second", "Revoke")
        self.inspect("token-revoke")
        self.submit("Revoke")
        browser.row("second", "revoked")
        browser.click("Close")
        self.act("lowered", "Edit")
        browser.fill(role="admin")
        browser.see(f"This ends the suspension of 1 token: {MARKUP}.")
        browser.go("/changes")
        browser.row("Revoked the token second of the service account lowered")
        browser.row(f"Created the token {MARKUP} of the service account lowered with the role admin")
        self.inspect("changes-named")

    def test_ending_all_sessions_names_every_token_that_it_revokes(self) -> None:
        browser = self.browser
        path, (login, other) = self.account("robot", "console", "pipeline")
        created = self.send_as(other, "POST", self.account("child")[0] + "/tokens", {"name": MARKUP})
        self.send_as(login, "POST", "auth/token-login", {"token": login["token"]})
        self.send_as(login, "PUT", "policy", {"default_policy": "deny", "source_groups": []})
        self.assertIn(" robot ", self.appliance.ctl_run("policy", "history").stdout)
        browser.go("/accounts")
        self.act("robot", "Disable")
        browser.see("This revokes 2 tokens: console, pipeline.", f"{MARKUP} of child")
        self.inspect("account-disable")
        browser.click("Cancel")
        self.act("robot", "End")
        browser.see("This revokes the token console,", "the account's 2 tokens: console, pipeline.", f"{MARKUP} of child")
        self.inspect("session-end")
        browser.click("End all sessions", "label")
        self.submit("End", f"Also revoked the token {MARKUP}")
        self.assertEqual([self.appliance.answer_to(each["token"]) for each in (login, other, created)], ["401"] * 3)
        self.assertIsNone(self.appliance.ctl("token", "list", "child")[0]["last_used_at"])
        self.assertEqual(self.api("GET", f"auth/affected-tokens?sub={path.partition('/')[2]}"), {"own": [], "created": []})
        self.assert_listed("Ended all sessions and tokens of robot")

    def test_a_new_token_is_in_view_however_many_the_account_has(self) -> None:
        browser = self.browser
        self.account("many", *map(str, range(18)))
        browser.go("/accounts")
        self.act("many", "Tokens")
        browser.row("17")
        browser.click("New token")
        browser.press("last", Keys.ENTER)
        secret = browser.wait(lambda: browser.find("pre"), "the token")
        self.assertTrue(browser.evaluate("""((box) => document.elementFromPoint(box.x + 9, box.y + 9) === arguments[0])(
            arguments[0].getBoundingClientRect())""", secret))
        self.assertEqual(self.appliance.answer_to(secret.text), "200")
        self.inspect("token-new")

    def test_a_stale_provider_form_changes_only_what_was_touched(self) -> None:
        browser = self.browser
        path = f"{PROVIDERS}/" + self.api("POST", PROVIDERS, {
            "name": "corp", "kind": "generic-oidc", "issuer_url": "https://127.0.0.1:1", "client_id": "a", "client_secret": "b",
            "default_role": "admin", "require_role_mapping": False})["id"]
        browser.go("/settings")
        self.act("corp", "Edit")
        browser.fill(client_id="mine")
        theirs = self.api("PUT", path, {"enabled": False, "require_role_mapping": True})
        self.submit("Save")
        self.assertEqual(self.api("GET", path) | {"updated_at": ""}, theirs | {"client_id": "mine", "updated_at": ""})
        browser.row("corp", "disabled")
        self.act("corp", "Edit")
        browser.fill(client_secret="mine")
        self.api("PUT", path, {"client_secret": "their secret"})
        self.submit("Save", f"{CONFLICT} (Client secret)")
        self.inspect("provider-conflict")
        self.api("DELETE", path)
        self.assert_listed("Changed the SSO provider corp: client_id from a to mine", "Changed the SSO provider corp: client_secret set again",
                           "Removed the SSO provider corp")

    def test_a_log_level_keeps_its_duration_and_a_stale_form_saves_nothing(self) -> None:
        browser, path = self.browser, "settings/log-level"
        self.api("PUT", path, {"level": "error"})
        browser.go("/settings", "Error")
        browser.click("Change level")
        browser.fill(value="warning")
        self.submit("Save")
        self.assertEqual(self.api("GET", path), {"level": "warning", "expires_at": None})
        browser.see("Warning")
        browser.click("Change level")
        self.api("PUT", path, {"level": "info"})
        self.submit("Save", STALE)
        self.inspect("setting-stale")
        self.assertEqual(self.api("GET", path)["level"], "info")
        for is_enabled in False, True:
            self.api("PUT", "settings/performance-mode", {"enabled": is_enabled})
        self.assert_listed("Set the log level to warning", "Turned the recording of denials off", "Turned the recording of denials on")

    def test_the_login_page_says_why_a_token_or_a_session_is_refused(self) -> None:
        browser = self.browser
        self.addCleanup(browser.log_in)
        browser.log_in("leaver")
        self.appliance.ctl("fabric", "emit", "user.disabled", "leaver")
        browser.see("Your session has ended. An administrator has ended all sessions and tokens of this user.")
        browser.fill(token="nonsense")
        self.submit("Log in", "This is not a token of this appliance")
        self.inspect("login-refused")

    def test_the_whole_menu_fits_a_small_laptop(self) -> None:
        self.addCleanup(self.browser.set_layout, "light", 1440)
        self.browser.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                            {"width": 1366, "height": 640, "deviceScaleFactor": 1, "mobile": False})
        self.browser.wait(lambda: self.browser.evaluate("innerHeight") == 640, "the smaller window")
        # A member of a cluster has one more item.
        self.assertGreaterEqual(self.browser.evaluate("""((menu) => menu.getBoundingClientRect().bottom -
            menu.lastChild.getBoundingClientRect().bottom - menu.lastChild.offsetHeight)(document.querySelector('.sidebar nav'))"""), 0)


if __name__ == "__main__":
    main()
