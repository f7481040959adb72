"""Follows the tutorial literally: a fresh machine with two network cards becomes an appliance."""
import unittest

from lab.appliance import main
from lab.neighbourhood import Neighbourhood
from lab.reader import Reader


class Tutorial(unittest.TestCase):
    def test_the_first_policy_from_the_first_line_to_the_last(self) -> None:
        with Neighbourhood("first", is_installed=False) as around:
            hosts = {"": around.machine, "client": around.client}
            reader = Reader("docs/start/gateway.md", hosts, elsewhere={
                "./scripts/build": "the programs are already built",
            })
            reader.follow()
            self.assertGreater(reader.typed, 20)
            self.assertNotIn("xdp", around.machine.type("ip link show").text, "it is a plain machine again")
            left = [path for path in around.machine.path("/usr/local").rglob("*neuwerk*") if path.is_file()]
            self.assertEqual(left, [])


if __name__ == "__main__":
    main()
