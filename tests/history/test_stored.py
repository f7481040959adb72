"""Tests that history.db 1, changes.db 1 and feature level 8 still load. `--record FILE` writes such a fixture."""
import shutil
import sys
import tarfile
import unittest
from pathlib import Path

from lab.appliance import Appliance, eventually, main, policy_of, rule
from lab.hosts import CLIENT, FAR

FIXTURE = Path(__file__).with_name("format-1.tar.xz")
ALL_TIMES = ("--until", "2100-01-01")


def record(path):
    with Appliance("stored-history") as appliance:
        appliance.apply(policy_of(rule("all", "allow") | {"enabled": False}))
        appliance.ctl("client", "label", CLIENT, "printer")
        eventually(lambda: appliance.ctl("history"), "a record")
        appliance.stop()
        with tarfile.open(path, "w:xz") as archive:
            for name in ("store", "secret.key", "history.db", "changes.db"):
                archive.add(appliance.directory / "state" / name, name)


class Stored(unittest.TestCase):
    def test_the_records_keep_their_meaning(self):
        appliance = self.enterContext(Appliance("stored-history", start=False))
        shutil.unpack_archive(FIXTURE, appliance.directory / "state", filter="tar")
        appliance.start()
        oldest = appliance.ctl("history", "--verdict", "allowed", *ALL_TIMES)[-1]
        self.assertEqual((oldest["client"], oldest["address"], oldest["protocol"]), (CLIENT, FAR, "icmp"))
        self.assertEqual(appliance.ctl("client", "list")[0]["label"], "printer")
        self.assertEqual(appliance.ctl("changes", *ALL_TIMES)[0]["request"], f"PUT /api/v1/clients/{CLIENT}/label")
        self.assertFalse(appliance.explain(FAR, port=80)["allowed"])
        self.assertIn("allow (disabled)", appliance.ctl_run("policy", "rule", "list").stdout)


if __name__ == "__main__":
    record(sys.argv[2]) if sys.argv[1:2] == ["--record"] else main()
