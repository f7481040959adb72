"""Tests that feeds follow a real web server, and that a bad reply changes nothing."""
import gzip
import io
import json
import subprocess
import tarfile
import unittest
import zipfile

from lab.appliance import Appliance, eventually, main
from lab.dns_proxy import WEB, reaches, with_proxy
from publisher import Publisher, SetsTest, check_of, following

GOOD = "".join(f"192.0.2.{last}\n" for last in range(1, 21))
BAD_REPLIES = [("", "", "empty"), ("# nothing today\n", "", "no entries"), ("<html>\n192.0.2.200\n</html>\n", "", "HTML"),
               ('{"error": "quota"}', "", "refused"), ("0.0.0.0/0\n", "", "refused"), (GOOD, "401", "status 401"),
               (GOOD, "410", "status 410"), (GOOD, "cut", "with 978 bytes"), (GOOD * 500, "endless", "imed out"), (GOOD, "429", "status 429")]


class Feeds(SetsTest):
    publisher: Publisher

    @classmethod
    def make(cls) -> Appliance:
        made = with_proxy("feeds", dataplane={"allow_lockout": True})  # for the servers of the publisher
        made.config["feeds"] = {"timeout_secs": 3}
        made.config["blocks"] = {"never": ["198.51.100.53"]}
        return made

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.publisher = cls.enterClassContext(Publisher(cls.appliance.gate))

    def add(self, name: str, content: str | bytes, *words: str) -> dict:
        return self.appliance.ctl("feed", "add", name, "--url", self.publisher.put(name, content), *words)

    def test_no_bad_reply_changes_the_list_also_over_a_reboot(self) -> None:
        """See https://github.com/opnsense/core/issues/4783, where one bad source stopped all other lists."""
        self.add("shaky", GOOD)
        self.add("steady", "192.0.2.1\n", "--interval", "1s")
        self.appliance.apply(following("shaky"))
        for content, fault, reason in BAD_REPLIES:
            with self.subTest(content=content[:20], fault=fault):
                self.publisher.put("shaky", content, fault)
                self.assert_fails(reason, "feed", "refresh", "shaky")
                self.assert_open("192.0.2.20")
        self.assert_fails("the publisher allows the next download", "feed", "refresh", "shaky")
        request_count = len(self.publisher.requests("shaky"))
        self.reboot()
        self.assert_open("192.0.2.20")
        self.assert_shut("192.0.2.200")
        shown = self.appliance.ctl("feed", "show", "shaky")
        self.assertEqual((shown["state"], shown["enforced"]["networks"], shown["age_secs"] > 0), ("stale", 20, True))
        eventually(lambda: "status 429" in check_of(self.appliance, "feeds").get("detail", ""), "/ready names the reason")
        self.publisher.put("steady", "192.0.2.1\n192.0.2.2\n")
        eventually(lambda: self.metric("feed_entries", feed="steady") == 2, "the other feed is refreshed")
        self.assertEqual(len(self.publisher.requests("shaky")), request_count)
        self.assertIn(304, [status for _, status in self.publisher.requests("steady")])

    def test_a_list_that_shrinks_or_widens_awaits_approval(self) -> None:
        """See https://github.com/opnsense/core/issues/5890, where an emptied list stopped blocking."""
        self.add("jumpy", GOOD)
        self.appliance.apply(following("jumpy"))
        for content, reason in ((GOOD + "198.48.0.0/12\n", "covers"), ("192.0.2.30\n", "shrinks from 20 to 1")):
            self.publisher.put("jumpy", content)
            self.assert_fails(reason, "feed", "refresh", "jumpy")
            self.assert_open("192.0.2.20")
            self.assert_shut("198.51.100.1")
        self.reboot()
        self.assert_shut("192.0.2.30")
        self.assertEqual([each["entry"] for each in self.appliance.ctl("feed", "show", "jumpy")["held"]["entries"]], ["192.0.2.30/32"])
        self.assertEqual(self.appliance.ctl("feed", "approve", "jumpy")["state"], "current")
        self.assert_open("192.0.2.30")
        self.assert_shut("192.0.2.20")

    def test_a_list_that_was_never_read_allows_nothing_and_says_so(self) -> None:
        self.assert_fails("allows nothing and blocks nothing", "feed", "add", "late", "--interval", "1s",
                          "--url", self.publisher.put("late", GOOD, "410"))
        self.assertIn("has no entries yet", self.appliance.ctl_run("policy", "apply", "-", input=json.dumps(following("late"))).stdout)
        self.assert_shut("192.0.2.1")
        self.publisher.put("late", GOOD)
        eventually(lambda: reaches(self.appliance.client, "192.0.2.1", WEB, patience_s=0.3), "the list arrives")

    def test_private_and_never_blocked_networks_are_left_out_and_a_preview_stores_nothing(self) -> None:
        content = "10.0.0.0/8\n198.51.100.0/24\nnot an entry\n"
        preview = self.add("wide", content, "--dry-run")
        self.assertEqual([preview[key]["count"] for key in ("reserved", "never_blocked", "skipped")], [1, 1, 1])
        self.assertEqual(self.appliance.ctl("feed", "list"), [])
        self.assertEqual(self.add("wide", content)["enforced"], preview)
        self.appliance.apply(following("wide", "deny"))
        self.assert_denied("198.51.100.52")
        self.assert_open("198.51.100.53")

    def test_keys_in_urls_and_headers_are_shown_nowhere(self) -> None:
        headers = self.appliance.directory / "headers"
        headers.write_text("Auth-Key: open sesame\r\n", encoding="utf-16")
        url = self.publisher.put("keyed", GOOD) + "?token=sesame"
        self.assert_fails("status 401", "feed", "add", "keyed", "--url", url)
        self.appliance.ctl("feed", "add", "keyed", "--replace", "--url-file", "-", "--header-file", headers, input=url + "\n")
        dump = self.appliance.directory / "dump.tar.gz"
        self.assertEqual(self.appliance.ctl_run("sysdump", "--output", dump).returncode, 0)
        with tarfile.open(dump) as archive:
            shown = [archive.extractfile(each).read() for each in archive if each.isfile()]
        shown += [path.read_bytes() for path in (self.appliance.directory / "state").rglob("*") if path.is_file()]
        shown += [each.encode() for each in (self.appliance.log(), self.appliance.http("/metrics")[1], str(self.appliance.ctl("feed", "list")))]
        self.assertEqual([each[:60] for each in shown if b"sesame" in each], [])

    def test_compressed_lists_are_unpacked(self) -> None:
        """See https://github.com/pi-hole/pi-hole/issues/1590, where the packed bytes became entries."""
        def zipped(*names: str) -> bytes:
            with zipfile.ZipFile(out := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
                for name in names:
                    archive.writestr(name, GOOD)
            return out.getvalue()
        for name, packed in (("gz", gzip.compress(GOOD.encode())), ("zip", zipped("list.txt"))):
            self.assertEqual(self.add(name, packed)["enforced"]["networks"], 20)
            self.assert_fails("cut off", "feed", "add", "cut", "--dry-run", "--url", self.publisher.put("cut", packed[:-30]))
        for reason, packed in (("several files", zipped("one", "two")), ("more than 64 MiB", gzip.compress(b"\n" * (65 << 20), 1))):
            self.assert_fails(reason, "feed", "add", "bad", "--dry-run", "--url", self.publisher.put("bad", packed))

    def test_a_redirect_a_compressed_reply_and_the_pages_of_a_collection_are_followed(self) -> None:
        url = self.publisher.put("list", "".join(f"host-{number}.example.com\n" for number in range(10_000)))
        self.assertEqual(self.appliance.ctl("feed", "add", "moved", "--url", url.replace("list", "moved"))["enforced"]["hostnames"], 10_000)
        for page, last in (("", 1), ("second", 2)):
            indicator = {"type": "indicator", "id": f"indicator--{last}", "pattern_type": "stix", "pattern": f"[ipv4-addr:value = '192.0.2.{last}']"}
            self.publisher.put(f"page-{page}", json.dumps({"more": not page, "next": "second", "objects": [indicator]}))
            self.publisher.put(f"dated-{page}", json.dumps({"more": not page, "objects": [indicator]}))
        for name in ("page", "dated"):
            self.assertEqual(self.appliance.ctl("feed", "add", name, "--url", url.replace("list", name))["enforced"]["networks"], 2)
        collection = self.appliance.ctl("feed", "add", "taxii", "--url", url.replace("list", "collections/1/objects/"))
        self.assertEqual(collection["enforced"]["networks"], 2)


class FullRunDirectory(unittest.TestCase):
    def test_a_feed_is_current_only_while_it_is_enforced(self) -> None:
        appliance = self.enterContext(Appliance("full-run", start=False))
        (run := appliance.directory / "run").mkdir(exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m,mode=755", "tmpfs", run], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", run], check=True)
        self.addCleanup(appliance.stop)
        appliance.start()

        def upload(verb: str, count: int) -> subprocess.CompletedProcess[str]:
            (path := appliance.directory / "list").write_text("".join(f"bad{number}.example.com\n" for number in range(count)))
            return appliance.ctl_run("feed", verb, "names", "--file", path)

        self.assertEqual(upload("add", 10_000).returncode, 0)
        subprocess.run(["dd", "if=/dev/zero", f"of={run}/filler", "bs=4k"], capture_output=True, check=False)
        refused = upload("refresh", 35_000)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("does not enforce its newest version", refused.stderr)
        self.assertEqual([(each["state"], each["enforced"]["hostnames"]) for each in appliance.ctl("feed", "list")], [("stale", 10_000)])
        self.assertIn("No space left", check_of(appliance, "feeds")["detail"])
        (run / "filler").unlink()
        eventually(lambda: appliance.ctl("feed", "list")[0]["state"] == "current", "the node enforces it once there is room", 60)


if __name__ == "__main__":
    main()
