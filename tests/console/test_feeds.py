"""Manages feeds and threat findings in the console, and reads the sets and workloads of real traffic there."""
import base64
import contextlib
import http.server
import json
import threading
import time
from collections.abc import Iterator

from browser import EDITOR, Browser, Keys
from lab.appliance import Appliance, LiveTest, main
from lab.hosts import CLIENT, FAR
from lab.office import Visit, office, passes

MARKUP = "<u>x</u>"
KEY = "secret-key"
POD = "ci/runner-1"
PODS = {"kind": "PodList", "metadata": {"resourceVersion": "1"},
        "items": [{"metadata": {"name": "runner-1", "labels": {"app": "runner"}}, "status": {"podIP": CLIENT}}]}
TRACKER = Visit(CLIENT, "telemetry.example.net", 443)
POLICY = {
    "default_policy": "deny",
    "sets": [{"id": "partners", "feeds": ["ranges"]}, {"id": "printers", "entries": ["10.0.0.99"]},
             {"id": "database", "entries": [{"value": "5432", "expires": "2099-01-01T00:00:00Z"}]}, {"id": "high", "entries": ["1024-65535"]}],
    "source_groups": [{
        "id": "runners", "mode": "enforce", "threat_action": "deny",
        "sources": {"sets": ["printers"],
                    "kubernetes": [{"integration": "lab", "pod_selector": {"namespace": "ci", "match_labels": {"app": "runner"}}}]},
        "rules": [{"id": "replica", "action": "allow", "expires": "2099-01-01T00:00:00Z",
                   "match": {"proto": "tcp", "dst_sets": ["partners"], "dst_port_sets": ["database"], "src_port_sets": ["high"]}}]}]}


def addresses(count: int) -> str:
    return "".join(f"192.0.2.{2 * number + 1}\n" for number in range(count))


class Publisher(http.server.BaseHTTPRequestHandler):
    """Serves one list to clients that have the key, and one pod as a Kubernetes API server does."""
    content = ""
    may_answer = threading.Event()

    def do_GET(self) -> None:
        if "watch=true" in self.path:
            time.sleep(2)  # a watch without events
            self.answer(200, "")
        elif "/pods" in self.path:
            self.answer(200, json.dumps(PODS))
        else:
            self.may_answer.wait()
            self.answer(200 if self.headers["Auth-Key"] == KEY else 403, self.content)

    def answer(self, status: int, body: str) -> None:
        with contextlib.suppress(OSError):
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body.encode())

    def log_message(self, *_: object) -> None:
        pass


@contextlib.contextmanager
def publisher(appliance: Appliance) -> Iterator[str]:
    """Yields the URL of a server on the appliance's loopback interface."""
    with appliance.gate.entered():
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Publisher)
    with server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


class Feeds(LiveTest):
    @classmethod
    def make(cls) -> contextlib.AbstractContextManager[Appliance]:
        return office("console-feeds")

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.origin = cls.enterClassContext(publisher(cls.appliance))
        cls.api("POST", "integrations", {"name": "lab", "kind": "kubernetes", "api_server_url": cls.origin,
                                         "ca_cert_pem": "unused", "service_account_token": "token"})
        cls.browser = cls.enterClassContext(Browser(cls.appliance))
        cls.browser.log_in()

    def setUp(self) -> None:
        Publisher.may_answer.set()
        self.browser.go("/nowhere", "Page not found")
        self.appliance.apply({"default_policy": "deny", "source_groups": []})
        for feed in self.api("GET", "feeds"):
            self.api("DELETE", f"feeds/{feed['name']}")
        self.addCleanup(lambda: self.assertEqual(self.browser.errors(), []))

    @classmethod
    def api(cls, method: str, path: str, body: object = None) -> dict:
        words = ["curl", "-sS", "--fail-with-body", "--unix-socket", cls.appliance.socket, "-X", method, f"http://neuwerk/api/v1/{path}"]
        done = cls.appliance.gate.run(*words, *([] if body is None else ["--json", json.dumps(body)]))
        assert done.returncode == 0, done.stdout + done.stderr
        return json.loads(done.stdout or "{}")

    def upload(self, name: str, content: str, **more: object) -> None:
        self.api("PUT", f"feeds/{name}", {"content_base64": base64.b64encode(content.encode()).decode(), **more})

    def enforce_sets(self) -> None:
        self.upload("ranges", f"{FAR}\n", keep_reserved=True)  # FAR is the DNS upstream, which a feed omits otherwise.
        self.upload("malware", f"{TRACKER.destination}\n192.0.2.64/28\n", threat_severity="critical")
        self.appliance.apply(POLICY)

    def choose(self, name: str, label: str) -> None:
        self.browser.wait(lambda: self.browser.find(f"[name={name}]"), f"the field {name}").send_keys(label)

    def attach(self, content: str) -> None:
        path = self.appliance.directory / "list.txt"
        path.write_text(content)
        self.choose("file", str(path))

    def confirm(self, button: str) -> None:
        self.browser.click(button)
        self.browser.click(button, "[type=submit]")

    def assert_no_markup(self) -> None:
        self.browser.see(MARKUP)
        self.assertIsNone(self.browser.evaluate("document.querySelector('u')"))

    def test_a_url_is_previewed_added_and_refreshed_and_a_much_smaller_version_needs_approval(self) -> None:
        browser = self.browser
        Publisher.content = f"{addresses(40)}192.168.0.0/16\n{FAR}\n{MARKUP}\n"
        browser.go("/feeds", "No feeds")
        browser.click("Add a feed")
        browser.fill(name="drop", url=f"{self.origin}/list?key={KEY}")
        browser.click("Preview")
        browser.see("status 403")
        browser.fill(headers=f"Accept: */*\n\nAuth-Key: {KEY}\n")
        browser.click("Preview")
        browser.see("40 networks, 0 hostnames", "Sample of 20 entries", "Private or reserved: 1", "Never blocked: 1")
        browser.click("Skipped as invalid or unsupported: 1", "summary")
        self.assert_no_markup()
        browser.inspect("feeds-preview")
        self.assertEqual(self.api("GET", "feeds"), [])
        self.choose("format", "plain")
        browser.see_no("40 networks")
        self.choose("severity", "High")
        self.choose("interval", "6")
        Publisher.may_answer.clear()
        browser.click("Add", "[type=submit]")
        browser.row("drop", "downloading")
        Publisher.may_answer.set()
        browser.row("drop", self.origin, "current", "40", "high")
        self.assertLessEqual({"format": "plain", "interval_secs": 21600}.items(), self.api("GET", "feeds/drop").items())

        Publisher.content = addresses(3)
        browser.click("Refresh")
        browser.row("drop", "held", "shrinks from 40 to 3")
        browser.click("drop", "tbody a")
        browser.see("Held version", "3 networks", "Enforced version", "40 networks")
        browser.inspect("feeds-held")
        self.assertNotIn(KEY, browser.text())
        self.confirm("Approve")
        browser.see_no("Held version")
        browser.row("192.0.2.5/32")
        browser.click("Close")
        Publisher.content = "<html>Please log in</html>"
        browser.click("Refresh")
        browser.row("drop", "stale", "stays enforced")
        self.confirm("Delete")
        browser.see("No feeds")

    def test_the_catalogue_fills_in_the_form_and_adds_nothing_until_it_is_submitted(self) -> None:
        browser, Publisher.content = self.browser, "[Adblock Plus]\n||malware.example.com^\n"
        entries = {each["id"]: each for each in self.appliance.ctl("feed", "catalogue")}
        entry = entries["hagezi-threats"]
        browser.go("/feeds")
        browser.click("Well-known lists")
        for each in entries.values():
            browser.row(each["title"], each["licence"])
        browser.inspect("catalogue")
        browser.click(f"Choose {entry['title']}")
        browser.wait(lambda: browser.find("[name=url]") and browser.find("[name=url]").get_property("value") == entry["url"], "its URL")
        browser.inspect("catalogue-form")
        self.assertEqual(self.api("GET", "feeds"), [])
        browser.fill(url=self.origin, headers=f"Auth-Key: {KEY}")  # The test must not reach the real publisher.
        browser.click("Add", "[type=submit]")
        browser.row(entry["id"], "current")
        feed, keys = self.api("GET", f"feeds/{entry['id']}"), ("format", "interval_secs", "threat_severity")
        self.assertEqual([feed[key] for key in keys], [entry[key] for key in keys])

    def test_a_file_adds_a_feed_but_replaces_none(self) -> None:
        browser = self.browser
        browser.go("/feeds", "No feeds")
        browser.click("Add a feed")
        self.choose("source", "File")
        self.attach(json.dumps({"syncToken": "1", "ipv6_prefixes": [], "prefixes": [
            {"ip_prefix": network, "region": "eu-west-1", "service": service}
            for network, service in [("203.0.113.0/24", "S3"), ("10.8.0.0/16", "S3"), ("192.0.2.0/24", "EC2")]]}))
        browser.fill(select="service=S3")
        browser.click("Keep private", "label")
        for name in "first", "second":
            self.upload(name, addresses(1))
            browser.fill(name=name)
            browser.click("Add", "[type=submit]")
            browser.see(f"A feed named {name} exists")
        self.assertEqual([feed["enforced"]["networks"] for feed in self.api("GET", "feeds")], [1, 1])
        browser.fill(name="third")
        browser.click("Add", "[type=submit]")
        browser.row("third", "upload", "current")
        self.assertEqual([entry["entry"] for entry in self.api("GET", "feeds/third")["enforced"]["entries"]],
                         ["10.8.0.0/16", "203.0.113.0/24"])
        browser.click("Upload")
        for content, outcome in ("", "the list was refused"), (addresses(7), "The new version of first is enforced"):
            self.attach(content)
            browser.click("Upload", "[type=submit]")
            browser.see(outcome)
        browser.row("first", "7")
        browser.click("Edit")
        browser.click("Include subdomains", "label")
        browser.click("Save")
        browser.see("upload its file again")
        self.attach("".join(f"host{number}.example.com\n" for number in range(7)))
        browser.inspect("feeds-edit-file")
        browser.click("Save")
        browser.see("first is saved")
        self.assertTrue(self.api("GET", "feeds/first")["include_subdomains"])

    def test_an_edit_keeps_the_other_settings_and_the_change_of_another_administrator(self) -> None:
        browser, Publisher.content = self.browser, "malware.example.com\n"
        self.api("PUT", "feeds/bad", {"url": f"{self.origin}/list", "headers": [f"Auth-Key: {KEY}"], "threat_severity": "high",
                                      "interval_secs": 1234})
        browser.go("/feeds")
        browser.row("bad", "current")
        browser.click("Edit")
        browser.click("Include subdomains", "label")
        browser.inspect("feeds-edit")
        self.appliance.ctl("feed", "edit", "bad", "--threat", "critical")
        browser.click("Save")
        browser.see("bad is saved")
        feed = browser.wait(lambda: (feed := self.api("GET", "feeds/bad"))["state"] == "current" and feed, "the new download")
        self.assertEqual([feed[key] for key in ("include_subdomains", "threat_severity", "interval_secs")], [True, "critical", 1234])
        self.assertIn(".malware.example.com", str(feed["enforced"]["entries"]))
        browser.row("bad", "critical")
        browser.click("Delete")
        self.appliance.ctl("feed", "edit", "bad", "--without", "include-subdomains")
        browser.click("Delete", "[type=submit]")
        browser.see("the feed has changed since you read it")
        self.assertIn("Changed the feed bad: threat_severity from high to critical", [each["description"] for each in self.appliance.ctl("changes")])

    def test_a_finding_is_silenced_and_a_read_only_user_can_change_nothing(self) -> None:
        browser = self.browser
        self.enforce_sets()
        browser.go("/threats")
        for visit in TRACKER, Visit(CLIENT, FAR, 443):
            if visit.destination == FAR:
                self.upload("scanners", f"{FAR}\n{addresses(20)}", threat_severity="low", keep_reserved=True)
            browser.wait(lambda visit=visit: not passes(self.appliance, visit) and browser.find("tbody tr", visit.destination, POD),
                         f"a finding for {visit}")
        browser.row("critical", TRACKER.destination, "DNS query", "runners", CLIENT, POD, "malware")
        browser.inspect("threats")
        browser.click("Low")
        browser.row("low", FAR, "Address", "scanners")
        browser.see_no(TRACKER.destination)
        browser.click("All")
        browser.fill(q="MALWARE runner-1")
        browser.row(TRACKER.destination)
        browser.see_no(FAR)
        browser.click("Silence", "tbody button")
        browser.fill(reason=MARKUP)
        browser.press(Keys.ENTER)
        browser.see("Nothing matches")
        browser.click("Silences")
        browser.row(TRACKER.destination, "hostname", "operator")
        self.assert_no_markup()
        browser.inspect("threats-silences")

        self.api("POST", "feeds/scanners/refresh", {"content_base64": base64.b64encode(FAR.encode()).decode()})
        browser.go("/feeds", "held")
        browser.inspect("feeds")
        self.addCleanup(browser.log_in)
        browser.log_in("reader", "readonly")
        for path, text in ("/threats", FAR), ("/threats/silences", MARKUP), ("/feeds?name=scanners", "Held version"):
            browser.go(path, text)
            self.assertEqual(browser.buttons(), set(), path)
        browser.log_in()
        browser.go("/threats/silences")
        self.confirm("Delete")
        browser.see("Nothing is silenced")
        browser.go("/threats", TRACKER.destination)

    def test_flows_denials_and_explanations_name_workloads_and_sets(self) -> None:
        browser = self.browser
        self.enforce_sets()
        browser.wait(lambda: passes(self.appliance, Visit(CLIENT, FAR, 5432), 1), "the pod reaches the set")
        with self.appliance.client.connect((FAR, 5432)):
            browser.go(f"/activity/flows?q=workload={POD}")
            browser.row("tcp/5432", POD)
            browser.inspect("workloads")
            browser.open_row("tcp/5432", POD)
            browser.see(f"Source {POD} from Kubernetes integration lab", f"Destination {FAR}", "in set partners from feed ranges",
                        "Destination 5432 in set database from the policy, expires in")
            browser.inspect("sets-explained")
        browser.go("/activity?q=runner-1")
        browser.wait(lambda: not passes(self.appliance, Visit(CLIENT, FAR, 7001)) and browser.find("tbody tr", "tcp/7001", POD), "a denial")
        browser.go(f"/clients/{CLIENT}", f"now {POD}", "These had the address")
        browser.inspect("client-workloads")
        browser.click(POD, "tbody a")
        browser.row("tcp/5432", POD)
        self.assertRegex(self.appliance.ctl_run("client", "show", CLIENT).stdout, rf"LAST SEEN\n{POD} +20")
        browser.go(f"/explain?from={CLIENT}&to={FAR}&port=5432", "Allowed", "Source 1024-65535 in set high")
        browser.go(f"/explain?from={CLIENT}&to=192.0.2.70", "Denied", "runners (threat feed)", "192.0.2.64/28 from feed malware")
        self.assertNotIn("Propose a rule", browser.buttons())
        browser.go("/feeds")
        browser.row("ranges", "partners")
        self.api("DELETE", "feeds/malware")
        browser.see_no("malware")
        self.confirm("Delete")
        browser.see("set 'partners' of the policy has this feed")

    def test_the_rule_list_shows_sets_and_the_editor_completes_and_keeps_their_keys(self) -> None:
        browser = self.browser
        self.enforce_sets()
        expected = self.api("GET", "policy")
        expected["source_groups"][0]["rules"][0]["id"] = "replica2"
        browser.go("/policy")
        browser.row("replica", "Sets of destinations partners", "Sets of ports database", "Sets of source ports high")
        browser.click("replica", "tbody a")
        browser.wait(lambda: browser.evaluate(f"{EDITOR}?.activeElement") and "id: replica" in browser.text(), "the editor")
        browser.press(Keys.END, Keys.ENTER, "exp")
        browser.wait(lambda: browser.evaluate(f"{EDITOR}.querySelector('[role=option]')?.textContent") == "expires", "a completion")
        browser.press(Keys.ESCAPE)
        browser.click("Discard")
        browser.click("Discard", "[type=submit]")
        browser.go("/policy")
        browser.click("replica", "tbody a")
        browser.wait(lambda: browser.evaluate(f"{EDITOR}?.activeElement") and "id: replica" in browser.text(), "the editor")
        browser.press(Keys.END, "2")
        for button in "Review changes", "Apply", "Confirm":
            browser.click(button)
        browser.see("is confirmed")
        self.assertEqual(self.api("GET", "policy"), expected)

    def test_the_review_names_a_swapped_feed(self) -> None:
        self.enforce_sets()
        self.appliance.apply(json.loads(json.dumps(self.api("GET", "policy")).replace('"ranges"', '"malware"')))
        self.browser.go("/policy/history")
        self.browser.click("Roll back")
        self.browser.see("removes malware; adds ranges")


if __name__ == "__main__":
    main()
