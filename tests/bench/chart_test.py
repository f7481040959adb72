"""Checks that a chart shows the measurements and contains no local paths."""
import unittest
import xml.etree.ElementTree as Xml

from chart import BAR_WIDTH, Chart, command_of, svg

SVG = "{http://www.w3.org/2000/svg}"


class Charts(unittest.TestCase):
    def test_bars_are_medians_on_one_scale_and_labels_stay_text(self) -> None:
        page = Xml.fromstring(svg([Chart("a < b", "ns", {"<peer> & co": [400], "neuwerk": [90, 100, 300], "slow": [9000]})], ["x"]))
        bars = [(each.get("class"), float(each.attrib["width"])) for each in page.iter(f"{SVG}rect") if each.get("class") != "page"]
        self.assertEqual(bars, [("peer", BAR_WIDTH), ("ours", BAR_WIDTH / 4), ("peer", BAR_WIDTH)])
        self.assertEqual([each.text for each in page.iter(f"{SVG}text")],
                         ["a < b", "<peer> & co", "400", "4 ×", "neuwerk", "100", "1 ×", "slow", "9,000", "90 ×", "x"])

    def test_the_command_has_no_path(self) -> None:
        words = ["tests/bench/classifier.py", "--svg", "out.svg", "--packets", "5", "--json=/a/b", "/sets/a", "/sets/b"]
        self.assertEqual(command_of(words), "scripts/bench classifier --packets 5 FILE…")


if __name__ == "__main__":
    unittest.main()
