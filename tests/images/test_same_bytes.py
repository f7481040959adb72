"""The image can be built again, byte for byte. A release of Debian between the two builds shows in the list of packages."""
import unittest

import built
from lab.appliance import ROOT, main
from lab.guest_site import scratch


class SameBytes(unittest.TestCase):
    def test_a_second_build_gives_the_same_image(self) -> None:
        first = built.appliance_image().parent
        with scratch() as second:
            built.run(ROOT / "vm-images/build", "--packages", built.packages(), "--out", second)
            self.assertEqual((second / "SHA256SUMS").read_text(), (first / "SHA256SUMS").read_text())


if __name__ == "__main__":
    main()
