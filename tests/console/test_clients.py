"""Uses the pages for clients, the history, changes, sessions and operations."""
import io
import tarfile

from browser import ConsoleTest, Keys
from lab.appliance import main
from lab.dns_proxy import exchange, query, reaches
from lab.hosts import CLIENT, FAR
from lab.office import Visit, passes

MARKUP = "<u>x</u>"


class Clients(ConsoleTest):
    name = "console-clients"
    user = MARKUP

    def inspect(self, name):
        self.browser.inspect(name)
        self.assertIsNone(self.browser.find("u"))

    def test_a_client_gets_a_label_and_leads_to_its_records(self):
        browser = self.browser
        passes(self.appliance, Visit(CLIENT, f"{MARKUP}.example.com", 443))
        browser.go(f"/clients/{CLIENT}", "group ci-runners")
        browser.row("git.example.com (inferred)", "tcp/443")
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
