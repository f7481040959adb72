"""Checks that the console warns before an edit of a policy that follows policy.url."""
import contextlib
import unittest

from browser import Browser
from lab.appliance import Appliance, eventually, main
from lab.leaderless import allowing
from lab.policy_server import Aws, Document


class Source(unittest.TestCase):
    def test_the_policy_page_and_the_rollback_name_the_source(self) -> None:
        appliance, document = self.enterContext(Appliance("console-source", start=False)), Document()
        aws = Aws(document, "/policies/<u>x</u>")
        appliance.config["cloud"] = aws.settings(self.enterContext(contextlib.ExitStack()), appliance.gate)
        appliance.config["policy"] |= {"url": f"s3:/{aws.path}", "poll_secs": 1}
        document.put(allowing(80))
        appliance.start()
        browser = self.enterContext(Browser(appliance))
        browser.log_in()
        browser.go("/policy", "The policy follows s3://policies/<u>x</u>", "overwrites any edit")
        appliance.apply(allowing(22))
        document.put(b"")
        browser.go("/policy/history", "overwrites the current revision", "the document is empty")
        browser.click("Roll back")
        eventually(lambda: browser.find("form", "The policy follows"), "the warning in the dialog")
        self.assertEqual(browser.errors(), [])


if __name__ == "__main__":
    main()
