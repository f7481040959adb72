"""Tests that tiers and shards divide the cases of a live test without losing one."""
import unittest

from lab.selection import selected

NAMES = ["A.test_x", "A.test_y", "B.test_x", "C.test_x", "C.test_z"]


class Selection(unittest.TestCase):
    def test_the_parts_have_every_case_once(self):
        for count in range(1, 7):
            self.assertEqual([name for part in range(1, count + 1) for name in selected(NAMES, {"NW_PART": f"{part}/{count}"})], NAMES)

    def test_the_same_patterns_select_what_they_omit(self):
        self.assertEqual(selected(NAMES, {"NW_CASES": "B.* *_z"}), ["B.test_x", "C.test_z"])
        self.assertEqual(selected(NAMES, {"NW_OMITTED_CASES": "B.* *_z"}), ["A.test_x", "A.test_y", "C.test_x"])

    def test_a_pattern_without_a_case_is_an_error(self):
        with self.assertRaisesRegex(SystemExit, "no case matches D"):
            selected(NAMES, {"NW_CASES": "A.* D.*"})


if __name__ == "__main__":
    unittest.main()
