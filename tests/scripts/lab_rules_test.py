"""Checks that the Python tests share code only through the package tests/lab."""
import re
import unittest
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]


def files_with(pattern: str) -> list[str]:
    return [str(path.relative_to(TESTS)) for path in TESTS.rglob("*.py") if re.search(pattern, path.read_text(), re.MULTILINE)]


class LabRules(unittest.TestCase):
    def test_no_file_edits_the_module_path(self):
        self.assertEqual(files_with(r"\bsys\.path\b"), [])

    def test_no_file_imports_a_test(self):
        self.assertEqual(files_with(r"^\s*(from|import) (\w+\.)?(test_\w+|\w+_test)\b"), [])

    def test_one_module_requests_certificates(self):
        self.assertEqual(files_with(r"openssl\W+req\b"), ["lab/certificates.py"])


if __name__ == "__main__":
    unittest.main()
