"""Reads and searches the manual in Chromium, on an appliance that has no route to the internet."""
import re
from html.parser import HTMLParser
from urllib.parse import unquote, urldefrag

from browser import ConsoleTest
from lab.appliance import ROOT, main
from lab.machine import BUILD

SITE = BUILD / "share/neuwerk/manual"
# What a reader types, and a page that must be among the first results.
SEARCHES = {"failover": "pair.html", "NXDOMAIN": "dns.html", "tcp_closing_secs": "config.html",
            "dataplane.timeouts.tcp_closing_secs": "config.html", "keepali": "pair.html", "snat: auto": "nat.html",
            "how to roll back the policy": "changes.html", "rotati": "interception.html"}
FIRST_RESULTS_COUNT = 10


class Page(HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.ids, self.links = set(), set()
        self.feed(path.read_text())

    def handle_starttag(self, _tag, attrs):
        self.ids.update(value for name, value in attrs if name == "id")
        self.links.update(value for name, value in attrs if name in ("href", "src") and ":" not in value)


class Manual(ConsoleTest):
    name = "manual"
    user = None

    def search(self, words):
        self.browser.fill(search=words)
        self.browser.see(f"“{words}”")
        return self.browser.evaluate("[...document.querySelectorAll('#results a')].map((link) => link.href)")

    def test_search_finds_terms_and_keys_without_a_login_and_without_other_hosts(self):
        self.browser.load("/manual")
        for words, page in SEARCHES.items():
            with self.subTest(words):
                self.assertIn(page, " ".join(self.search(words)[:FIRST_RESULTS_COUNT]))
        self.browser.inspect("manual-search")
        for words in ("<u>qzqz</u>", "qzqz:^ +-*~", "the"):
            self.assertEqual(self.search(words), [])
        self.assertIsNone(self.browser.find("u"))
        self.assertEqual(self.browser.evaluate(
            "performance.getEntriesByType('resource').filter(({name}) => !name.startsWith(location.origin))"), [])

    def test_a_guide_comes_before_the_reference_and_back_returns_to_the_results(self) -> None:
        browser = self.browser
        browser.load("/manual/reference/config.html")
        self.assertIn("secure/logins.html", self.search("SSO")[0])
        browser.see("“SSO”: 30 of")
        for words, title in ("SSO", "single sign-on"), ("tcp_closing_secs", "config.yaml"):  # another page, and the same one
            self.search(words)
            browser.click(title, "#results a")
            browser.see_no("Best matches")
            browser.driver.back()
            browser.see(f"Best matches for “{words}”")

    def test_search_leaves_out_the_internals_and_the_pages_of_the_project(self) -> None:
        self.browser.load("/manual")
        for word, page in (("moto", "internals/platforms.html"), ("NOLINT", "project/CONTRIBUTING.html")):
            with self.subTest(word):
                self.assertIn(word, (SITE / page).read_text())
                self.assertEqual([hit for hit in self.search(word) if re.search("/manual/(internals|project)/", hit)], [])

    def test_the_installed_files_search_without_a_server_and_lead_to_a_heading_of_the_same_page(self):
        self.browser.driver.get((SITE / "reference/config.html").as_uri())
        self.search("tcp_closing_secs")
        self.browser.click("config.yaml", "#results a")
        self.browser.see_no("Best matches")
        self.browser.see("tcp_closing_secs")
        self.assertLess(self.browser.evaluate("Math.abs(document.querySelector(':target').getBoundingClientRect().top)"), 200)

    def test_each_console_page_links_to_a_guide(self):
        self.browser.log_in()
        pages = re.findall(r'path: "([^"]+)",\s+title: "([^"]+)"', (ROOT / "console/src/shell/shell.tsx").read_text())
        self.assertGreater(len(pages), 12)
        guides = {}
        for path in [*dict(pages), "/policy/suggestions", "/policy/editor", "/activity/history"]:
            self.browser.go(path)
            guides[path] = self.browser.evaluate(
                "new Promise((done) => requestAnimationFrame(() => done(document.querySelector('a.guide').getAttribute('href'))))")
        self.assertEqual([guides["/settings"], guides["/policy/suggestions"]], ["/manual/secure/logins.html", "/manual/policy/suggestions.html"])
        self.assertGreater(len(set(guides.values())), 7)
        for guide in set(guides.values()):
            self.browser.load(guide)
            self.browser.see("Neuwerk manual")
            self.assertEqual(bool(self.browser.find(":target")), "#" in guide, guide)
        self.browser.load("/manual/start/gateway.html")
        self.browser.inspect("manual-page")

    def test_every_link_of_the_site_has_a_target_and_no_markdown_is_left(self):
        pages = {path: Page(path) for path in SITE.resolve().rglob("*.html")}
        self.assertGreater(len(pages), 100)
        faults = []
        for path, page in pages.items():
            for name, anchor in map(urldefrag, page.links):
                target = (path.parent / name).resolve() if name else path
                if not target.exists() or (anchor and unquote(anchor) not in pages[target].ids):
                    faults.append(f"{path.name}: {name}#{anchor}")
            prose = re.sub(r"<(pre|code)\b.*?</\1>", "", path.read_text(), flags=re.DOTALL)
            faults += [f"{path.name}: {line}" for line in re.findall(r"^(?:<p>)?(?:[-|] |1\. |```).*", prose, re.MULTILINE)]
        self.assertEqual(faults, [])


if __name__ == "__main__":
    main()
