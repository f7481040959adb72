"""A comparison of two builds calls a difference real only if the pairs agree on it."""
import unittest

from against import conclusion, median_interval


class Comparison(unittest.TestCase):
    def test_the_interval_follows_the_sign_test(self) -> None:
        self.assertIsNone(median_interval([1, 2, 3, 4]))
        self.assertEqual(median_interval([5, 1, 2, 3, 4]), (1, 5))
        self.assertEqual(median_interval(range(1, 9)), (2, 7))
        self.assertEqual(median_interval(range(1, 21)), (6, 15))

    def test_one_outlier_among_eight_pairs_decides_nothing(self) -> None:
        slower = [0.5, *[1.2] * 7]
        self.assertEqual(conclusion(slower, is_less_better=True), "1.20 to 1.20  WORSE")
        self.assertEqual(conclusion(slower, is_less_better=False), "1.20 to 1.20  better")
        self.assertEqual(conclusion([0.5, 0.9, *[1.2] * 6], is_less_better=True), "0.90 to 1.20  within the noise")


if __name__ == "__main__":
    unittest.main()
