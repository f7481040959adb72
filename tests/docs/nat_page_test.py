"""Checks that each RFC requirement in nat.md has an existing test or a stated deviation."""
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TABLES = (ROOT / "docs/internals/nat-rfcs.md").read_text()
SOURCES = ("tests/e2e/test_*.py", "tests/packets/transcripts/*.txt", "userspace/dataplane/**/*_test.cpp")


class Requirements(unittest.TestCase):
    def test_no_numbered_requirement_is_missing(self) -> None:
        for rfc, count in ((4787, 14), (5382, 10), (5508, 11)):
            table = TABLES.partition(f"## RFC {rfc}")[2].partition("##")[0]
            self.assertEqual(re.findall(r"\| REQ-(\d+):", table), [str(each + 1) for each in range(count)])

    def test_each_row_names_an_existing_test_or_a_deviation(self) -> None:
        text = "\n".join(path.read_text() for pattern in SOURCES for path in ROOT.glob(pattern))
        names = "\n".join(re.findall(r"^(?:TEST_CASE|case |    def test_).*", text, re.MULTILINE))
        for requirement, state, tests in re.findall(r"^\| (?!Requirement)(.*) \| (.*) \| (.*) \|$", TABLES, re.MULTILINE):
            with self.subTest(requirement):
                quoted = re.findall(r'"([^"]+)"', tests)
                self.assertEqual([name for name in quoted if name not in names], [])
                self.assertTrue(quoted or re.search("Deviation|Not applicable", state))


if __name__ == "__main__":
    unittest.main(verbosity=2)
