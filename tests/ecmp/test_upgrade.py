"""Upgrades three active gateways under load, one at a time: from the programs in NW_PREVIOUS_BIN_DIR to this build, and then once more."""
import os
import unittest
from pathlib import Path
from unittest import mock

from lab.active_gateways import ActiveGateways, policy
from lab.appliance import main, measured
from steady_load import DOWNLOADS, SteadyLoad

PREVIOUS = os.environ.get("NW_PREVIOUS_BIN_DIR", "")
DOWNLOAD_COUNT, LOOKUPS_PER_SECOND = 100, 50


@unittest.skipUnless(PREVIOUS, "builds the last release: scripts/test upgrade")
class Upgrade(unittest.TestCase):
    def roll(self, site):
        with SteadyLoad(site, DOWNLOAD_COUNT, LOOKUPS_PER_SECOND) as load:
            for node in site.nodes:
                node.upgrade()
                node.await_forwarding()
                site.await_routes(site.nodes)
            (attempts, attempt_count), downloads = load.lost_attempts(), load.lost_downloads()
        measured(f"of {attempt_count} new connections {dict(attempts)}, of {DOWNLOAD_COUNT} downloads {downloads.total()} were lost")
        return attempts, downloads

    def test_the_upgrade_after_this_one_loses_nothing(self):
        with mock.patch("lab.appliance.BINARIES", Path(PREVIOUS).resolve()):
            site = self.enterContext(ActiveGateways("upgrade"))
            site.start(policy("reject", DOWNLOADS))
        self.assertTrue(Path(f"/proc/{site.nodes[0].daemon.pid}/exe").resolve().parent.samefile(PREVIOUS))
        self.roll(site)
        self.assertEqual(self.roll(site), ({}, {}), site.logs())


if __name__ == "__main__":
    main()
