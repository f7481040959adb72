"""Uses every page of the console against an appliance with real traffic."""
import gzip
import json
import re
import ssl
import urllib.error
import urllib.request

from browser import EDITOR, TIMEOUT_S, ConsoleTest, Keys
from lab import openapi
from lab.appliance import eventually, main, measured
from lab.hosts import CLIENT, FAR
from lab.office import POLICY, Visit, passes

PAGES = {"/": "registry.example.com", "/activity": "web-servers/no-mail", "/activity/flows": "ci-runners/source-code",
         "/activity/dns": "git.example.com", "/policy": "old-mirror", "/policy/editor": "1 warning",
         "/policy/suggestions": "api.example.com", "/policy/history": "Restrict the build machines",
         f"/explain?from={CLIENT}&to={FAR}": "default policy", "/blocks": "Nothing is blocked",
         "/interception": "No interception CA", "/accounts": "Service accounts", "/settings": "Dataplane running"}
CLONE = Visit(CLIENT, "git.example.com", 443)
MARKUP = "<u>x</u>"
OLD_MIRROR_LINE = 15
# docs/internals/console.md gives the reasons.
FIRST_PAGE_MAX_KIB, CONSOLE_MAX_KIB = 100, 300


class Console(ConsoleTest):
    name = "console"

    def setUp(self):
        super().setUp()
        self.appliance.ctl_run("policy", "confirm")
        self.appliance.apply(POLICY.read_text())
        self.browser.go("/nowhere", "Page not found")
        self.browser.see_no("awaits confirmation")

    def source(self):
        return self.browser.evaluate("fetch('/api/v1/policy?format=source').then((response) => response.text())")

    def edit_line(self, number):
        self.browser.go("/policy", f"Revision {self.appliance.ctl('policy', 'status')['revision']}")
        self.browser.go(f"/policy/editor?line={number}", "1 warning")

    def await_passing(self, visit):
        eventually(lambda: passes(self.appliance, visit, 1), f"{visit} passes", TIMEOUT_S)

    def test_every_read_without_parameters_fits_its_schema(self) -> None:
        self.await_passing(CLONE)
        paths = [path for path, methods in openapi.document()["paths"].items()
                 if "{" not in path and "application/json" in methods.get("get", {}).get("responses", {}).get("200", {}).get("content", {})]
        bodies = {path: self.browser.evaluate("fetch(arguments[0]).then((response) => response.ok && response.text())", path)
                  for path in paths}
        self.assertGreater(sum(map(bool, bodies.values())), 40)
        problems = {problem for path, body in bodies.items() if body for problem in openapi.violations("GET", path, json.loads(body))}
        self.assertEqual(problems, set())

    def test_all_pages_show_live_data_and_axe_finds_nothing(self):
        for path, text in PAGES.items():
            with self.subTest(path):
                self.browser.go(path)
                self.browser.wait(lambda text=text: passes(self.appliance, CLONE, 1) and text in self.browser.text(), text)
                self.browser.inspect(path.partition("?")[0].strip("/").replace("/", "-") or "overview")
        self.assertNotIn("Cluster Info", self.browser.text())
        self.assertEqual(self.browser.evaluate(
            "performance.getEntriesByType('resource').filter(({name}) => !name.startsWith(location.origin))"), [])

    def test_denied_rows_lead_to_a_rule_and_then_pass(self):
        browser = self.browser
        for visit, service in (Visit("10.0.0.11", "registry.example.com", 443), "dns"), (CLONE._replace(port=9418), "tcp/9418"):
            self.assertFalse(passes(self.appliance, visit))
            browser.go("/activity")
            browser.open_row(visit.destination, service, "Denied")
            browser.see("Decided by")
            browser.click("Propose a rule")
            browser.see("Opens", "tests passed", "interrupts no current flow")
            browser.see(f"gain access to {visit.destination}", "that this would allow")
            self.assertIsNone(browser.find("ins", visit.destination))
            browser.click("Show the affected traffic", "summary")
            browser.row("allow", visit.client, visit.destination)
            browser.click("Show the YAML", "summary")
            browser.wait(lambda visit=visit: browser.find("ins", visit.destination), "the rule in the diff")
            if service == "dns":
                browser.inspect("proposal")
            browser.click("Apply")
            browser.row(visit.destination, service, "Passes now")
            self.await_passing(visit)
            self.assertFalse(passes(self.appliance, visit._replace(port=25)))
            if service == "dns":
                browser.inspect("countdown")
            browser.click("Confirm")
            browser.see_no("awaits confirmation")
        browser.row("telemetry.example.net", "Denied")
        self.assertIsNone(self.appliance.ctl("policy", "status")["confirm"])
        self.assertIn("# Remove it when nothing uses it.", self.source())

    def test_suggestions_are_applied_and_the_countdown_ignores_the_clock_of_the_browser(self):
        browser = self.browser
        browser.evaluate("Date.now = ((now) => () => now() + 3600e3)(Date.now), null")
        self.addCleanup(browser.load, "/")
        browser.go("/policy/suggestions", "ci-runners/old-mirror")
        browser.click("Review")
        browser.see("tests passed")
        browser.click("Apply")
        browser.wait(lambda: re.search("returns in [2-5]:", browser.text()), "a countdown from five minutes")
        self.assertIn("api.example.com", self.source())
        browser.click("Roll back now")
        browser.see_no("awaits confirmation")
        self.assertEqual(self.source(), POLICY.read_text())

    def test_the_automatic_rollback_is_reported(self):
        def is_counting_down():
            if not self.appliance.ctl("policy", "status")["confirm"]:
                self.appliance.ctl("policy", "apply", "-", "--confirm", "6s", input=POLICY.read_text().replace("[80]", "[81]"))
            return "The previous policy returns in 0:0" in self.browser.text()
        self.browser.wait(is_counting_down, "the countdown")
        self.browser.see("was not confirmed, so it was rolled back")
        self.browser.click("Dismiss")

    def test_the_editor_completes_and_marks_errors_in_place(self):
        browser = self.browser
        self.edit_line(OLD_MIRROR_LINE)
        browser.press(Keys.END, Keys.ENTER)
        for typed, offered in ("mo", "mode"), ("de: a", "audit"), (Keys.DOWN * 2 + Keys.END + Keys.LEFT + ", src", "src_port_sets"):
            browser.press(typed)
            browser.wait(lambda offered=offered: offered == browser.evaluate(f"{EDITOR}.querySelector('[role=option]')?.textContent"), offered)
            browser.press(Keys.ESCAPE)
        browser.see("1 error")
        marked = browser.wait(lambda: browser.evaluate(f"{EDITOR}.querySelector('.cm-line:has(.cm-lintRange-error)')?.textContent"), "a mark")
        self.assertRegex(marked, "mode: a|src")
        browser.click("Review changes")
        browser.wait(lambda: browser.find("[role=alert]"), "the error")
        self.assertNotIn("Apply", browser.buttons())
        browser.press(Keys.ESCAPE)
        browser.click("Discard")
        browser.click("Discard", "[type=submit]")
        browser.see("1 warning")

    def test_the_draft_survives_a_foreign_write_a_reload_and_the_end_of_the_session(self):
        browser = self.browser
        self.edit_line(1)
        browser.paste("# my note\n")
        browser.click("Review changes")
        browser.see("Both policies allow the same traffic")
        self.appliance.apply(POLICY.read_text().replace("[22, 443]", "[23, 443]"))
        browser.click("Apply")
        browser.wait(lambda: browser.find("[role=alert]", "revision"), "the write is refused")
        self.assertNotIn("my note", self.source())
        browser.driver.delete_all_cookies()
        browser.see("Log in to Neuwerk")
        browser.driver.refresh()
        browser.enter_token()
        browser.see("# my note", "after you started this draft")
        browser.click("Review changes")
        browser.see("tests passed")
        browser.see("merged with revision")
        browser.click("Apply")
        browser.see_no("Draft not applied")
        self.assertEqual(self.source(), "# my note\n" + POLICY.read_text().replace("[22, 443]", "[23, 443]"))

    def test_the_history_names_the_flows_that_a_rollback_ends(self):
        self.appliance.apply(POLICY.read_text().replace("203.0.113.80", FAR).replace("[80]", "[5432]"))
        with self.appliance.client.connect((FAR, 5432)):
            self.browser.go("/policy/history")
            self.browser.click("Roll back")
            self.browser.see("This interrupts", f"{CLIENT} → {FAR} tcp/5432")
            self.browser.click("Roll back")
            self.browser.wait(lambda: self.source() == POLICY.read_text(), "the earlier policy")

    def test_a_revision_says_what_it_changed_and_a_replay_can_be_cancelled(self):
        browser = self.browser
        self.appliance.apply(POLICY.read_text().replace("[22, 443]", "[22, 25]").replace("id: ci-runners", f"id: '{MARKUP}'").partition("tests:")[0])
        browser.go(f"/policy/history?revision={self.appliance.ctl('policy', 'status')['revision']}", MARKUP, "lose access to git.example.com on TCP port 443")
        browser.inspect("revision")
        browser.go("/policy/history")
        # The office has too few records for a second step, so the first answer claims one, which then never answers.
        browser.evaluate("""((real) => { window.fetch = async (url, options) => {
            if (url.includes('resume=')) return new Promise((_, fail) => { options.signal.onabort = () => fail(window.isAborted = true); });
            const response = await real(url, options);
            return url.endsWith('/replay') ? Response.json({...await response.json(), next: 'more'}) : response; }; })(fetch.bind(window))""")
        browser.click("Roll back")
        browser.see("gain access to git.example.com", "Replaying the history", "In the last 7 days")
        browser.click("Cancel the replay")
        browser.see("The replay was cancelled after", "only a part of the history", "Replay again")
        browser.wait(lambda: browser.evaluate("window.isAborted"), "the request is aborted")
        browser.inspect("replay")
        browser.load("/")

    def test_filters_are_in_the_url_and_a_filtered_list_stays_live_until_it_is_paused(self):
        browser = self.browser
        browser.go("/activity")
        for text, shown, hidden in [("client=10.0.0.128/26 port!=25", "tcp/5432", "tcp/25"), ("host=*.example.net", "telemetry", "registry"),
                                    ("EXAMPLE.com -git", "registry", "git.example"), ("prot=tcp", "not a filter key", "registry"),
                                    ("port=7001 port=7002", "Nothing matches", "registry")]:
            browser.fill(q=text)
            browser.see(shown)
            browser.see_no(hidden)
        browser.driver.refresh()
        browser.see("Nothing matches")
        passes(self.appliance, Visit("10.0.0.131", FAR, 7001))
        browser.row("tcp/7001")
        browser.click("Pause")
        passes(self.appliance, Visit("10.0.0.131", FAR, 7002))
        polls = "performance.getEntriesByName(location.origin + '/api/v1/policy/status').length"
        before = browser.evaluate(polls)
        browser.wait(lambda: browser.evaluate(polls) >= before + 2, "the page has polled twice")
        self.assertNotIn("tcp/7002", browser.text())
        browser.click("Resume")
        browser.row("tcp/7002")
        browser.go("/activity?q=port=25")
        browser.click("web-servers/no-mail")
        browser.row("no-mail", "Ports 25")

    def test_markup_stays_text_and_a_read_only_user_sees_no_control_that_writes(self):
        browser = self.browser
        self.addCleanup(browser.log_in)
        browser.log_in(MARKUP)
        for path, button, values in [
                ("/blocks", "Block an address", {"subject": "192.0.2.7", "payload": MARKUP}), ("/accounts", "New account", {"name": MARKUP}),
                ("/settings", "Add a provider", {"name": MARKUP, "issuer_url": "https://127.0.0.1:1", "client_id": "a", "client_secret": "b"})]:
            browser.go(path)
            browser.click(button)
            browser.fill(**values)
            browser.inspect(f"{path[1:]}-form")
            browser.press(Keys.ENTER)
            browser.row(MARKUP)
        self.addCleanup(self.appliance.ctl, "unblock", "192.0.2.7")
        policy = POLICY.read_text().replace("source-code", MARKUP).replace("id: staging", f"id: {MARKUP}")
        self.appliance.ctl("policy", "apply", "-", "--message", MARKUP, "--confirm", "30m", input=policy)
        browser.log_in(MARKUP, "readonly")
        visits = [CLONE, Visit("10.0.0.200", FAR, 5432), Visit(CLIENT, f"{MARKUP}.example.com", 443)]
        for path in PAGES:
            browser.go(path.replace(CLIENT, "10.0.0.200"), "awaits confirmation")
            least = 1 if path == "/interception" else 2  # Without a CA, that page shows only the user's name.
            browser.wait(lambda least=least: [passes(self.appliance, visit) for visit in visits] and browser.text().count(MARKUP) >= least,
                         f"markup on {path}")
            self.assertIsNone(browser.evaluate(f"document.querySelector('u') ?? {EDITOR}?.querySelector('u')"), path)
            self.assertLessEqual(browser.buttons(), {"Pause", "Explain", "Tokens"}, path)
        browser.go("/activity")
        browser.open_row("tcp/25")
        browser.see("Decided by")
        self.assertEqual(browser.buttons(), {"Pause"})

    def test_tokens_work_until_they_are_revoked(self):
        browser = self.browser
        browser.go("/accounts")
        browser.click("New account")
        browser.press("deploy", Keys.ENTER)
        browser.open_row("deploy", "Tokens")
        browser.click("New token")
        browser.press("pipeline", Keys.ENTER)
        token = browser.wait(lambda: browser.find("pre"), "the token").text
        self.assertEqual(self.appliance.answer_to(token), "200")
        browser.inspect("tokens")
        browser.load("/login")
        browser.fill(token=token)
        browser.click("Log in")
        browser.wait(lambda: browser.find(".account", "deploy", "Monitor"), "the name of the account")
        browser.go("/", "Why packets were dropped")
        self.assertEqual([word for word in ("Top talkers", "Activity", "required") if word in browser.text()], [])
        browser.go("/clients", "Your role sees no data about clients")
        browser.log_in()
        browser.go("/accounts")
        browser.open_row("deploy", "Tokens")
        browser.click("Revoke")
        browser.click("Revoke", "[type=submit]")
        browser.row("revoked")
        self.assertEqual(self.appliance.answer_to(token), "401")

    def test_blocks_refuse_a_typing_error_and_stop_traffic_until_they_are_removed(self):
        browser = self.browser
        browser.go("/blocks")
        browser.click("Block an address")
        browser.press("10.0.0.1222", Keys.ENTER)
        browser.wait(lambda: browser.find("[role=alert]", "10.0.0.1222"), "the error")
        browser.press(Keys.BACKSPACE * 2, Keys.ENTER)
        browser.row("10.0.0.12/32")
        self.assertEqual(self.appliance.explain(FAR, port=443, source="10.0.0.12")["verdict"], "dropped_blocked")
        browser.click("Unblock")
        browser.click("Unblock", "[type=submit]")
        browser.see("Nothing is blocked")
        self.await_passing(CLONE._replace(client="10.0.0.12"))

    def test_the_node_is_drained_from_the_overview(self) -> None:
        self.addCleanup(self.appliance.ctl, "drain", "--undo")
        self.browser.go("/", "Drain")
        self.browser.click("Drain")
        self.browser.click("Drain", "[type=submit]")
        self.browser.see("An administrator has drained this node. Open flows:")
        self.assertEqual(self.appliance.http("/ready/dataplane")[0], 503)
        self.browser.click("Undo drain")
        self.browser.see_no("An administrator has drained")
        self.appliance.await_ready("/ready/dataplane")

    def test_settings_are_stored(self):
        browser = self.browser
        browser.go("/settings")
        browser.click("Change level")
        browser.press("Warning")
        browser.click("Save")
        browser.see("Warning, ends in")
        browser.click("Turn off")
        browser.see("Turn on")
        browser.go("/activity", "performance mode")
        browser.go("/settings")
        browser.click("Turn on")
        browser.see("Turn off")

    def test_the_link_logs_in_once_and_leaves_the_address_bar(self):
        browser = self.browser
        self.addCleanup(browser.log_in)
        link = self.appliance.ctl_run("console", "--user", "visitor", "--base-url", browser.origin).stdout.strip()
        browser.driver.get(link)
        browser.see("visitor", "Ready")
        self.assertEqual(browser.driver.current_url, f"{browser.origin}/")
        browser.click("Log out")
        browser.wait(lambda: browser.driver.current_url.endswith("/login"), "the login page")
        browser.see("Log in to Neuwerk")
        browser.driver.get(link)
        browser.see("The login failed")
        browser.load(f'/login#error=no+role&claims={{"groups":["{MARKUP}"]}}')
        browser.see("no role", f'"{MARKUP}"')
        browser.inspect("login")

    def test_a_page_whose_code_does_not_load_says_so_and_loads_on_a_retry(self):
        browser = self.browser
        browser.load("/")
        browser.see("Traffic by verdict")
        browser.driver.execute_cdp_cmd("Network.enable", {})
        browser.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": ["*later_pages*"]})
        try:
            browser.go("/blocks", "This page did not load")
        finally:
            browser.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": []})
        browser.click("Retry")
        browser.see("Nothing is blocked")

    def test_the_files_are_small_and_an_upgrade_cannot_leave_a_stale_page(self):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl._create_unverified_context()))

        def fetch(path, encoding="gzip"):
            with opener.open(urllib.request.Request(self.browser.origin + path, headers={"Accept-Encoding": encoding})) as response:
                self.assertEqual(response.headers["Cache-Control"] == "no-cache", path == "/")
                return response.read()

        page = fetch("/", "gzip;q=0")
        self.assertEqual(gzip.decompress(fetch("/")), page)
        self.browser.load("/")
        self.browser.see("Traffic by verdict")
        loaded = self.browser.evaluate("performance.getEntriesByType('resource').map(({name}) => new URL(name).pathname)")
        first = {"/", *re.findall(r'/assets/[^"]+', page.decode()), *(path for path in loaded if path.startswith("/assets/"))}
        sizes, pending = {}, set(first)
        while pending:
            file = fetch(path := pending.pop())
            sizes[path] = len(file)
            pending |= {f"/assets/{name}" for name in re.findall(r'"\./([\w-]+\.js)"', gzip.decompress(file).decode())} - sizes.keys()
        first_kib, all_kib = (sum(sizes[path] for path in paths) / 1024 for paths in (first, sizes))
        measured(f"the first page has {first_kib:.0f} KiB, and the whole console {all_kib:.0f} KiB")
        self.assertLessEqual(first_kib, FIRST_PAGE_MAX_KIB)
        self.assertTrue(first_kib < all_kib <= CONSOLE_MAX_KIB)
        with self.assertRaisesRegex(urllib.error.HTTPError, "404"):
            fetch("/assets/main-EARLIER.js")


if __name__ == "__main__":
    main()
