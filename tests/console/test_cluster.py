"""Watches Cluster Info while members fail, and while a policy is rolled out to data planes."""
import re
import unittest

from browser import EDITOR, Browser, Keys
from lab.appliance import ALLOW_ALL, main, rule
from lab.fabric_daemons import cluster_in_fabric
from lab.fleet import OTHER, WEB, Fleet, opening
from lab.leaderless import KnotTest, allowing, read
from lab.pair import Pair

COUNT_MEMBERS_AT_EACH_CHANGE = """(window.counts = new Set()), new MutationObserver(() =>
    counts.add(document.querySelectorAll('[aria-label=Members] tbody tr').length)
).observe(document.body, {subtree: true, childList: true, characterData: true})"""


class ClusterInfo(unittest.TestCase):
    def test_the_page_needs_the_permission_and_never_goes_blank_while_members_are_killed(self):
        cluster = self.enterContext(cluster_in_fabric("console"))
        leader = cluster.leader()
        leader.apply(ALLOW_ALL)
        watched, other = (node for node in cluster.nodes if node is not leader)
        browser = self.enterContext(Browser(watched, watched.address))
        browser.log_in(roles="readonly")
        browser.go("/cluster-info", "No permission")
        self.assertIsNone(browser.find("nav a", "Cluster Info"))

        browser.log_in(roles="cluster.view")
        browser.see("Cluster healthy")
        browser.click("Cluster Info")
        browser.see("Cluster healthy", "1 voter", "3 of 3 up")
        browser.row(f"{leader.address}:9600", f"zone-{leader.number}", leader.ctl("status")["version"])
        browser.see("No data plane has connected")
        self.assertNotIn("knows no data plane", browser.text())
        other.ctl("drain")
        self.assertNotIn("active", browser.row(f"{other.address}:9600", "drained").text)
        browser.evaluate(COUNT_MEMBERS_AT_EACH_CHANGE)
        leader.daemon.kill()
        browser.see("Cluster degraded", "0 voters")
        browser.row(f"zone-{leader.number}", "unreachable")
        self.assertEqual(browser.evaluate("[...counts]"), [3])
        browser.load("/")
        browser.see(f"Missing: fw{leader.number}")
        self.assertNotRegex(browser.text(), r"\d{30}")
        browser.inspect("cluster-overview")
        browser.click("Cluster Info")
        browser.wait(lambda: (row := browser.find("tbody tr", f"fw{leader.number}", "unreachable")) and re.search("for at least [1-9]", row.text),
                     "the time since the failure")
        browser.see(f"fw{leader.number}, node ")
        browser.inspect("cluster")
        browser.evaluate(COUNT_MEMBERS_AT_EACH_CHANGE)
        other.daemon.kill()
        browser.see("No leader")
        watched.daemon.kill()
        browser.see("This data is not current")
        self.assertEqual(browser.evaluate("[...counts]"), [3])
        self.assertEqual(browser.errors(), [])

    def test_a_control_plane_shows_the_rollout_and_a_data_plane_offers_no_policy_change(self):
        fleet = self.enterContext(Fleet("console"))
        control = fleet.control_plane().up()
        nodes = [fleet.data_plane(control).up() for _ in range(2)]
        version = control.push(opening(WEB))
        for node in nodes:
            node.await_version(version)
        control.push(opening(OTHER), f"canary={nodes[0].status()['node_id']}&soak=3600")
        with Browser(control) as browser:
            browser.log_in()
            browser.click("Cluster Info")
            browser.see("Rollout, stage 1 of", "applied on 1 of 2 data planes", "held")
            browser.inspect("rollout")
            browser.click("Roll back")
            browser.click("Roll back", "[type=submit]")
            browser.see("applied on 2 of 2 data planes")
        with Browser(nodes[0]) as browser:
            browser.log_in()
            browser.see("This data plane enforces revision")
            browser.inspect("data-plane")
            for path, text in ("/policy/history", "ask the control plane"), ("/feeds", "from the control plane"), ("/", "Traffic by verdict"):
                browser.go(path, text)
                self.assertNotIn("Retry", browser.buttons())
            browser.click("Cluster Info")
            browser.see("Connected")
            browser.go("/policy/editor", "Change the policy on its control plane", f"tcp-{WEB}")
            self.assertEqual(browser.buttons(), set())


class FailoverPair(unittest.TestCase):
    def test_the_page_hands_over_and_shows_the_settings_of_a_new_member(self):
        pair = self.enterContext(Pair("console-pair"))
        pair.start(ALLOW_ALL)
        browser = self.enterContext(Browser(pair.first))
        browser.log_in()
        browser.see("This node is active", "Node 1 of a failover pair")
        browser.go("/cluster-info", "Failover pair", "in sync", "standby")
        browser.inspect("pair")
        browser.click("Start maintenance")
        browser.click("Hand over", "[type=submit]")
        pair.await_active(pair.second)
        browser.click("End maintenance")
        pair.await_active(pair.first)
        browser.click("Add a member")
        for address, outcome in ("10.0.0.252", "A member has the address 10.0.0.252"), ("10.0.0.253", "Settings for the new member"):
            browser.fill(address=address)
            browser.click("Show settings")
            browser.see(outcome)
        browser.see("10.0.0.253:9460", "<secrets.pair>")
        browser.inspect("add-member")
        browser.go("/operations")
        browser.click("Start the capture")
        browser.see("so far")
        pair.first.stop()
        browser.see("The capture ended early")
        browser.inspect("capture-ended")
        self.assertEqual(browser.errors(), [])


class Leaderless(KnotTest):
    def test_a_new_cluster_gets_its_first_policy_and_a_json_policy_can_be_edited(self):
        first, second = self.cluster(2)
        browser = self.enterContext(Browser(first, first.address))
        browser.log_in()
        browser.see("Cluster healthy", "No policy history")
        browser.inspect("first-start")
        browser.go("/policy/editor", "default_policy")
        browser.evaluate(f"{EDITOR}.querySelector('.cm-content').focus()")
        browser.paste("x-owner: network team\n")
        for button in "Review changes", "Apply", "Confirm":
            browser.click(button)
        browser.see("is confirmed")
        browser.wait(lambda: read(second, "/policy").get("x-owner"), "the other member has the policy")

        policy = allowing(80)
        policy["source_groups"][0]["rules"].append(rule("p0", "deny"))
        self.assertEqual(first.api("PUT", "/api/v1/policy", policy)[0], 200)
        expected = read(first, "/policy")
        expected["source_groups"][0]["rules"][1]["id"] = "p801"
        browser.go("/policy")
        browser.click("p80")
        browser.see("id: p80", "match: {}")
        browser.press(Keys.END, "1")
        second.kill()
        browser.click("Review changes")
        browser.click("Apply")
        browser.see("not yet enforced by n1")
        self.assertEqual(read(first, "/policy"), expected)
        browser.click("Cluster Info")
        browser.row("n1", "unreachable")
        browser.inspect("leaderless")
        self.assertEqual(browser.errors(), [])


if __name__ == "__main__":
    main()
