"""A configuration file that an earlier release accepted means the same to this tree, in every dialect."""
import unittest

from lab.appliance import main
from lab.released_configs import settings_of
from lab.released_files import LATER_RELEASES, lost, read_json


class ReleasedConfigs(unittest.TestCase):
    def test_every_sample_makes_the_same_settings(self) -> None:
        samples = [(release.name, name, sample) for release in LATER_RELEASES
                   for name, sample in read_json(release / "configurations.json").items()]
        self.assertTrue(samples)
        for release, name, sample in samples:
            with self.subTest(release=release, sample=name):
                changes = lost(sample["settings"], settings_of(name, sample["text"]))
                # Releases up to 4046488 explain an absent event_acl as an empty one, which would end the trust in the key.
                self.assertEqual([each for each in changes if not each.endswith(".event_acl: [] became None")], [])


if __name__ == "__main__":
    main()
