"""A data plane of this tree enforces the cache of an earlier release, and follows that release's upgraded control plane."""
import shutil
import unittest
from collections.abc import Callable
from pathlib import Path

from lab.appliance import eventually, main
from lab.fleet import OTHER, WEB, Fleet, opening
from lab.released_files import COMPLETE_RELEASES, LATER_RELEASES, lost, read_json, set_clock, state_of, unpack
from lab.released_fleet import CA_EXPIRY, fields_of
from lab.released_gateway import LISTED


class ReleasedFleet(unittest.TestCase):
    def for_each_release(self, check: Callable[[Path], None], releases: list[Path] = LATER_RELEASES) -> None:
        """Prepares a control plane and a data plane with the release's cache. Neither is started."""
        self.assertTrue(releases)
        for release in releases:
            with self.subTest(release.name), Fleet("released-fleet") as self.fleet:
                self.recorded = read_json(release / "fleet.json")
                self.control = self.fleet.control_plane()
                self.node = self.fleet.data_plane(self.control, ports=True)
                unpack(release / "cache.tar.xz", self.node.cache)
                with self.node._log_on_failure():
                    check(release)

    def test_a_data_plane_enforces_the_cached_bundle_without_its_control_plane(self) -> None:
        def check(_release: Path) -> None:
            set_clock(self.node, self.recorded["time_s"] + 10 * 365 * 86_400)  # a cached bundle never expires
            status = self.node.up().status()
            self.assertEqual(lost({**self.recorded["status"], "connected": False}, status), [])
            self.assertTrue(self.node.lets_only(WEB))
            self.assertFalse(self.node.check("draining")[0])
        self.for_each_release(check)

    def test_a_data_plane_falls_back_to_the_older_bundle_and_follows_the_upgraded_control_plane(self) -> None:
        def check(release: Path) -> None:
            unpack(release / "control-plane.tar.xz", state_of(self.control))
            unpack(release / "certificates.tar.xz", self.fleet.directory)
            for machine in (self.control, self.node):
                set_clock(machine, self.recorded["time_s"] + 86_400)
            (self.node.cache / "config.meta.json").unlink()
            version = self.recorded["status"]["config_version"]
            self.assertEqual(self.node.up().status()["config_version"], version - 1)
            self.assertTrue(self.node.lets_only(OTHER))
            if (self.node.cache / "trust").exists():  # Such a release also stores its data planes.
                self.assertEqual(self.node.admin("GET", "/api/v1/status", token=self.recorded["token"])[0], 200)
                self.node.stop()
                self.assertEqual(self.control.up().listed(self.recorded["status"]["node_id"])["config_version"], version)
                self.node.up()
            else:
                self.control.up()
            self.node.await_status(config_version=version, last_reload_error=None)
            self.assertTrue(self.node.lets_only(WEB))
            self.node.await_version(self.control.push(opening(OTHER)))
            eventually(lambda: not self.node.check("draining")[0], "the data plane still drains")
            self.assertEqual(set(self.recorded["fields"]) - fields_of(self.control, self.node), set())
        self.for_each_release(check)

    def test_lists_and_interception_cas_are_loaded(self) -> None:
        def check(release: Path) -> None:
            shutil.rmtree(self.node.cache)
            unpack(release / "lists.tar.xz", state_of(self.node))
            unpack(release / "control-plane.tar.xz", state_of(self.control))
            unpack(release / "certificates.tar.xz", self.fleet.directory)
            for machine in (self.control, self.node):
                set_clock(machine, self.recorded["time_s"] + 60)
            self.assertEqual(self.node.up().explain(LISTED, port=OTHER)["rule"], "listed")
            self.assertEqual(self.node.metric(CA_EXPIRY), self.recorded["ca_expiry_s"])
            self.assertEqual(lost(self.recorded["cas"], self.control.up().ctl("intercept-ca", "show")), [])
            self.control.ctl("intercept-ca", "rollback")
        self.for_each_release(check, COMPLETE_RELEASES)


if __name__ == "__main__":
    main()
