"""Uses the pages for the overview, clients, threats, the history, changes, sessions and operations."""
import base64
import io
import socket
import tarfile
import time

from browser import TIMEOUT_S, ConsoleTest, Keys
from lab.appliance import eventually, main
from lab.dns_proxy import exchange, query, reaches
from lab.hosts import CLIENT, FAR
from lab.office import POLICY, Visit, passes

MARKUP = "<u>x</u>"


class Clients(ConsoleTest):
    name = "console-clients"
    user = MARKUP

    def inspect(self, name):
        self.browser.inspect(name)
        self.assertIsNone(self.browser.find("u"))

    def api(self, method, path, body=None):
        status, answer = self.appliance.api(method, f"/api/v1/{path}", body)[:2]
        self.assertLess(status, 300, answer)
        return answer

    def add_feed(self, name, **definition):
        self.api("PUT", f"feeds/{name}", definition)
        self.addCleanup(self.api, "DELETE", f"feeds/{name}")

    def send(self, client, address, ports):
        with self.appliance.client.socket(socket.SOCK_DGRAM, (client, 0)) as sender:
            for port in ports:
                sender.sendto(b"x", (address, port))

    def test_the_overview_shows_every_warning_and_a_long_period_includes_the_last_minutes(self):
        browser = self.browser
        self.add_feed("gone", url="https://127.0.0.1:1/list")
        browser.go("/", "Ready, with warnings", "gone")
        browser.wait(lambda: all(" ".join(check["detail"].split()) in browser.text() for check in self.api("GET", "status")["checks"]
                                 if check.get("warning")), "every warning")
        self.inspect("overview-warnings")
        browser.go("/settings", "warns")
        passes(self.appliance, Visit(CLIENT, "denied.example.com", 443))

        def shows_all(period):
            total = sum(step["denied_queries"] for step in self.api("GET", "traffic/history")["items"])
            return total and browser.find(".stat", f"Denied DNS queries\n{total}\nin {period}")
        for key, period in ("24h", "24 hours"), ("1h", "1 hour"):
            browser.go(f"/?range={key}")
            browser.wait(lambda period=period: shows_all(period), f"the total of {period}")

    def test_the_result_of_a_write_has_only_the_warnings_that_the_review_lacked(self):
        browser = self.browser
        self.addCleanup(browser.load, "/")
        browser.go("/policy/editor?line=1", "1 warning")
        browser.evaluate("""((real) => { window.fetch = async (url, options) => {
            const response = await real(url, options);
            if (options.method !== 'PUT') return response;
            const headers = new Headers(response.headers);
            headers.set('x-neuwerk-warning', `a late warning, ${headers.get('x-neuwerk-warning')}`);
            return new Response(null, {headers}); }; })(fetch.bind(window))""")
        browser.paste("# a note\n")
        browser.click("Review changes")
        browser.fill(confirm="")
        browser.click("Apply")
        self.assertRegex(browser.wait(lambda: browser.find(".toast", "a late warning"), "the result").text, r"enforced\. a late warning$")

    def test_the_review_says_how_many_warnings_and_flows_it_leaves_out(self):
        browser = self.browser
        self.addCleanup(self.appliance.apply, POLICY.read_text())
        last = "      - {id: payments,"
        copies = "".join(f"      - {{id: mail-{number}, action: deny, match: {{proto: tcp, dst_ports: [25]}}}}\n" for number in range(24))
        self.appliance.apply(POLICY.read_text().replace(last, copies + last).replace("203.0.113.80", FAR).replace("[80]", "[5432]"))
        for _ in range(21):
            self.enterContext(self.appliance.client.connect((FAR, 5432)))
        browser.go("/policy/history", f"Revision {self.appliance.ctl('policy', 'status')['revision']} current")
        browser.click("Roll back")
        browser.see("This interrupts", "The list covers only 20 of them")
        self.inspect("cut-flows")
        browser.go("/policy/editor?line=1", "25 warnings")
        browser.paste("# a note\n")
        browser.click("Review changes")
        browser.see("Only 20 of 25 are listed")
        browser.press(Keys.ESCAPE)
        browser.click("Discard")
        browser.click("Discard", "[type=submit]")

    def test_threats_say_whether_earlier_traffic_passed_and_are_found_by_name_label_and_group(self):
        browser, staging = self.browser, "10.0.0.200"
        self.api("PUT", f"clients/{staging}/label", {"label": f"front desk {MARKUP}"})
        for visit in Visit(staging, "xn--mnchen-3ya.example", 443), Visit(staging, "api.example.com", 443):
            passes(self.appliance, visit)
        eventually(lambda: all(name in str(self.api("GET", "audit/findings?fresh=true")) for name in ("xn--mnchen", "'fqdn': 'api.example.com'")),
                   "the findings", TIMEOUT_S)
        entries = "api.example.com\nxn--mnchen-3ya.example\nregistry.example.com\n192.0.2.66\n"
        self.add_feed("late", content_base64=base64.b64encode(entries.encode()).decode(), threat_severity="high")
        browser.go("/threats")
        browser.row("api.example.com", "reached earlier", "front desk")
        browser.row("xn--mnchen", "resolved earlier")
        browser.row("registry.example.com", "earlier denial")
        self.assertRegex(self.appliance.ctl_run("threat", "list").stdout, r"api\.example\.com +dns \(reached earlier\)")
        self.send(staging, "192.0.2.66", [9])
        self.assertIn("staging", browser.row("192.0.2.66", "Address").text)
        self.inspect("threats-earlier")
        for words, found in ("München", "xn--mnchen"), ("front desk", "api.example.com"), ("staging", "192.0.2.66"):
            browser.go("/threats?q=registry", "registry.example.com")
            browser.fill(q=words)
            browser.see_no("registry.example.com")
            browser.row(found)

    def test_a_network_lists_its_clients_and_a_blocked_client_is_shown_as_denied(self):
        browser = self.browser
        for path in "/clients?q=10.0.0.128/26", "/clients/10.0.0.128/26":
            browser.go(path)
            browser.row("10.0.0.131")
            self.assertNotIn("ci-runners", browser.text())
        browser.go("/clients?q=10.9.0.0/16", "Search the history for 10.9.0.0/16")
        self.appliance.ctl("block", "10.0.0.12/31", "--for", "5m", "--reason", MARKUP)
        self.addCleanup(self.appliance.ctl, "unblock", "10.0.0.12/31")
        browser.go("/clients/10.0.0.12", "This client is blocked", MARKUP)
        self.inspect("client-blocked")
        self.send("10.0.0.12", FAR, [7])
        browser.go("/activity?verdict=denied")
        browser.row("udp/7", "Blocked")
        browser.go("/clients/10.0.0.200", "Denied or audited", "group staging")
        self.assertNotRegex(browser.text(), "is blocked|Denials")

    def test_when_a_list_is_cut_it_says_so_and_a_top_denied_address_leads_to_its_rows(self):
        """It runs last, because its flood pushes the rows of the other tests out of the live list."""
        browser, address = self.browser, "192.0.2.77"
        self.send(CLIENT, address, [9] * 100)
        (finding,) = eventually(lambda: [each for each in self.api("GET", "audit/findings")["items"]
                                         if each["dst_ip"] == address and each["count"] == 100], "the finding", TIMEOUT_S)
        eventually(lambda: time.time() >= finding["last_seen"] + 1, "a later second")
        self.send("10.0.0.131", "192.0.2.78", range(10_000, 10_560))
        browser.go("/activity?q=-192.0.2.78+192.0.2.77", "None of the loaded rows matches", "Only 500 were loaded")
        browser.go("/")
        browser.click(address)
        browser.row(address, "udp/9")
        self.assertEqual([each["dst_ip"] for each in self.appliance.ctl("audit", "list", "--to", f"{address}/32")["items"]], [address])
        browser.go("/activity?q=client=10.0.0.131", "Not all were loaded")
        browser.go("/clients/10.0.0.131", "Only the top 100 are listed")
        self.inspect("client-cut")
        self.assertIn("only the 100 top denied", self.appliance.ctl_run("client", "show", "10.0.0.131").stderr)

    def test_a_page_that_fails_says_so(self):
        browser = self.browser
        self.addCleanup(browser.load, "/")
        browser.evaluate("""((real) => { window.fetch = async (url, options) =>
            url.endsWith('/clients') ? Response.json({}) : real(url, options); })(fetch.bind(window))""")
        browser.go("/clients", "This page failed")
        browser.go("/blocks", "Nothing is blocked")
        self.assertIn("TypeError", str(browser.errors()))

    def test_a_client_gets_a_label_and_leads_to_its_records(self):
        browser = self.browser
        passes(self.appliance, Visit(CLIENT, f"{MARKUP}.example.com", 443))
        browser.go(f"/clients/{CLIENT}", "group ci-runners")
        browser.row("git.example.com", "tcp/443")
        browser.row("git.example.com (inferred)", "tcp/9418")
        browser.click("Set a label")
        browser.press(MARKUP, Keys.ENTER)
        browser.wait(lambda: browser.find("h1", MARKUP), "the label")
        browser.row(MARKUP, "Denied")
        self.inspect("client")
        browser.click("All records")
        browser.row(MARKUP, "Denied")
        self.inspect("history")
        self.assertIn(f'"{MARKUP}.example.com"', browser.download("Export CSV", "history.csv").decode("utf-8-sig"))
        for path in ("/activity", "/activity/history"):
            for words in (f"client={MARKUP}", "<U>X"):
                browser.go(f"{path}?q={words}")
                browser.row(f"{CLIENT}\n\n{MARKUP}", "Denied")
        self.inspect("history-by-label")
        browser.go("/clients")
        browser.row(CLIENT, MARKUP, "ci-runners")
        self.inspect("clients")
        browser.go("/changes")
        browser.row(MARKUP, f"Changed the label of the client {CLIENT}")
        self.inspect("changes")

    def test_a_filtered_row_belongs_to_that_client_although_a_finding_names_only_some(self):
        browser = self.browser
        clients = [f"10.0.0.{number}" for number in range(101, 113)]
        for client in clients:
            self.appliance.client.run("ip", "address", "add", f"{client}/24", "dev", "eth0", check=True)
            passes(self.appliance, Visit(client, "updates.example.com", 443))
        browser.go("/activity?q=updates.example.com")
        browser.open_row("updates.example.com", "+≥7")
        browser.see("and perhaps others")
        browser.go("/nowhere", "Page not found")
        for client in (clients[1], clients[-1]):
            browser.go(f"/activity?q=client={client}")
            browser.open_row("updates.example.com", client)
            browser.click("Block the client")
            browser.wait(lambda client=client: (field := browser.find("[name=subject]")) and field.get_attribute("value") == client, "its address")
            browser.go("/nowhere", "Page not found")

    def test_a_filtered_count_covers_only_that_client_and_an_international_name_is_found(self):
        for client, count in ((CLIENT, 30), ("10.0.0.11", 17)):
            for _ in range(count):
                passes(self.appliance, Visit(client, "xn--bcher-kva.example", 443))
        for words, count in (("host=bücher.example", "\t47\t"), ("bücher client=10.0.0.11", "\t17\t")):
            self.browser.go(f"/activity?q={words}")
            self.browser.row("xn--bcher-kva.example", count)

    def test_a_name_that_another_client_resolved_is_only_a_remark(self):
        (address,) = exchange(self.appliance.client, query("git.example.com")).addresses
        self.assertFalse(reaches(self.appliance.client, address, 2525, "10.0.0.131", 0.1))
        self.browser.go("/activity?q=port=2525")
        self.browser.row(f"{address} perhaps git.example.com")
        self.inspect("foreign-name")

    def test_operations_save_a_capture_a_backup_and_a_sysdump(self):
        browser = self.browser
        browser.go("/operations")
        browser.row("inside", "up", "10.0.0.1/24")
        self.inspect("operations")
        browser.fill(filter="port 25")
        browser.click("Start the capture")
        browser.see("so far")
        browser.go("/blocks", "Nothing is blocked")
        browser.go("/operations", "so far")
        passes(self.appliance, Visit("10.0.0.131", FAR, 25))
        self.assertIn(b"no-mail", browser.download("Stop and save", "*.pcapng"))
        self.appliance.ctl_run("cluster", "token", "create", "--kid", "backup", "--config", self.appliance.write_config(), check=True)
        for name, pattern, member in (("backup", "*.tar", "state.db"), ("sysdump", "*.tar.gz", "status.json")):
            with tarfile.open(fileobj=io.BytesIO(browser.download(f"Download a {name}", pattern))) as archive:
                self.assertIn(member, str(archive.getnames()))

    def test_the_session_ends(self):
        browser = self.browser
        self.addCleanup(browser.log_in, MARKUP)
        browser.go("/accounts")
        browser.row(MARKUP, "Administrator")
        self.inspect("sessions")
        browser.click("End")
        browser.click("End", "[type=submit]")
        browser.see("Log in to Neuwerk")


if __name__ == "__main__":
    main()
