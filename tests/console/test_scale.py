"""Measures the console with ten tabs, 100,000 flows, 100,000 rules and a flood of denials. It needs NW_SOAK."""
import contextlib
import os
import socket
import statistics
import time
import unittest
from pathlib import Path

from browser import IS_SOAK, Browser, Keys
from lab.appliance import ALLOW_ALL, LiveTest, eventually, main, measured
from lab.hosts import CLIENT, FAR
from lab.office import POLICY, office, traffic

COUNT = 100_000
CPU_SAMPLE_S = 30
BURST_PACKETS = 500


@unittest.skipUnless(IS_SOAK, "runs in the shard soak-console")
class Scale(LiveTest):
    @classmethod
    def make(cls):
        return office("console-scale", flow_entries=1 << 19)

    def setUp(self):
        self.appliance.ctl_run("policy", "confirm")
        self.appliance.apply(POLICY.read_text())
        self.browser = self.enterContext(Browser(self.appliance))
        self.browser.log_in()

    @contextlib.contextmanager
    def within(self, limit_s, what):
        """The limit grows on an overloaded machine."""
        start = time.monotonic()
        yield
        took_s = time.monotonic() - start
        measured(f"{what}: {took_s:.2f} s")
        with self.subTest(what):
            self.assertLess(took_s, limit_s * max(1, os.getloadavg()[0] / os.cpu_count()))

    def cpu_percent(self):
        """Measures neuwerkd, which serves the console."""
        def used_s():
            fields = Path(f"/proc/{self.appliance.daemon.pid}/stat").read_text().split()
            return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
        before = used_s()
        time.sleep(CPU_SAMPLE_S)
        return 100 * (used_s() - before) / CPU_SAMPLE_S

    def send_burst(self, address):
        with self.appliance.client.socket(socket.SOCK_DGRAM, (CLIENT, 0)) as sender:
            for port in range(10_000, 10_000 + BURST_PACKETS):
                sender.sendto(b"x", (address, port))

    def test_an_open_overview_paints_quickly_and_costs_little(self):
        browser = self.browser
        browser.driver.execute_cdp_cmd("Network.enable", {})
        browser.driver.execute_cdp_cmd("Network.setCacheDisabled", {"cacheDisabled": True})
        paints_ms = []
        for _ in range(7):
            browser.load("/")
            browser.see("Ready")
            paints_ms.append(browser.wait(lambda: browser.evaluate("performance.getEntriesByName('first-contentful-paint')[0]?.startTime"), "a paint"))
        with traffic(self.appliance, 0.5):
            while_open = self.cpu_percent()
            browser.driver.get("about:blank")
            while_closed = self.cpu_percent()
        measured(f"first paint without a cache: {sorted(map(round, paints_ms))} ms")
        measured(f"neuwerkd uses {while_open:.2f} % of a core with an open overview, and {while_closed:.2f} % without")
        self.assertLess(while_open - while_closed, 1)
        self.assertLess(statistics.median(paints_ms), 300)

    def test_each_of_ten_visible_tabs_stays_live(self):
        driver = self.browser.driver
        for _ in range(10):
            driver.switch_to.new_window("window")
            self.browser.load("/activity?q=port=10001")
            self.browser.see("Nothing matches")
        with self.within(15, "ten tabs show a new denial"):
            self.send_burst(FAR)
            for tab in driver.window_handles[1:]:
                driver.switch_to.window(tab)
                self.browser.see("udp/10001")

    def test_flooding_denials_do_not_freeze_the_list(self):
        self.browser.go("/activity")
        for host in range(1, 11):
            self.send_burst(f"100.65.0.{host}")
        self.browser.see("Only 500 were loaded")
        self.assertLess(self.browser.evaluate("document.querySelectorAll('tr').length"), 50)
        with self.within(3, "an earlier denial is found after the flood"):
            self.browser.fill(q="port=25")
            self.browser.row("no-mail")

    def test_many_flows_stay_usable(self):
        browser = self.browser
        browser.go("/blocks")
        self.appliance.apply(ALLOW_ALL)

        def add_flows():
            for host in range(1, 5):
                self.send_burst(f"100.66.0.{host}")
            return (self.appliance.ctl("status")["dataplane"] or {}).get("active_flows", 0) >= COUNT
        eventually(add_flows, "100,000 flows", 120)
        with self.within(3, "the live list of flows opens"):
            browser.go("/activity/flows", "Only 1,000 were loaded")
        with self.within(15, "100,000 flows load"):
            browser.click("Load up to")
            browser.see("100,000 rows")
        with self.within(1, "scrolling to the last flow"):
            browser.evaluate("document.querySelector('.virtual').scrollTop = 1e9")
            browser.wait(lambda: browser.find(f"[aria-rowindex='{COUNT + 1}']"), "the last row")
        with self.within(2, "sorting them"):
            browser.click("Service")
            browser.row("udp/10499")
        with self.within(2, "filtering them"):
            browser.fill(q="udp/10250")
            browser.row("udp/10250")

    def test_many_rules_stay_usable(self):
        browser = self.browser
        rules = "".join(f"      - {{id: r{n}, action: allow, match: {{dst_ips: [100.{70 + (n >> 16)}.{n >> 8 & 255}.{n & 255}]}}}}\n"
                        for n in range(COUNT))
        self.appliance.apply(POLICY.read_text().replace("    rules:\n", "    rules:\n" + rules, 1))
        with self.within(10, "the table of 100,000 rules opens"):
            browser.go("/policy", "of 100,005 rules")
        with self.within(3, "searching them"):
            browser.fill(q="r99999")
            browser.row("r99999")
        with self.within(10, "the editor opens at the rule"):
            browser.click("r99999")
            browser.see("id: r99999")
        with self.within(4, "typing eleven keys"):
            browser.press(Keys.DOWN, Keys.END, Keys.BACKSPACE * 5, "deny")
            browser.see("action: deny", "Draft not applied")
        with self.within(40, "the review"):
            browser.click("Review changes")
            browser.see("Closes")
        self.assertEqual(browser.evaluate("document.querySelectorAll('ins, del').length"), 2)
        with self.within(15, "applying it"):
            browser.click("Apply")
            browser.see("awaits confirmation")


if __name__ == "__main__":
    main()
