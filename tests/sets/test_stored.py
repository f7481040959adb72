"""Tests that stored feeds and threat findings of format 1 still load. `--record FILE` writes such a fixture."""
import contextlib
import shutil
import sys
import tarfile
import unittest
from collections.abc import Iterator
from pathlib import Path

from lab.appliance import Appliance, eventually, main
from lab.dns_proxy import SHUT_S, WEB, reaches
from lab.hosts import TcpServer, answer_lines
from publisher import await_forward, guarding, open_public_networks, upload

FIXTURE = Path(__file__).with_name("format-1.tar.xz")
LISTED, OTHER = "192.0.2.1", "192.0.2.2"


@contextlib.contextmanager
def serving() -> Iterator[Appliance]:
    with Appliance("stored-sets", start=False) as appliance, contextlib.closing(TcpServer(appliance.internet, WEB, answer_lines)):
        open_public_networks(appliance)
        yield appliance


def record(path: str) -> None:
    with serving() as appliance:
        appliance.start()
        upload(appliance, "partners", f"{LISTED}\nwww.partner.example\n", "--threat", "low", "--include-subdomains")
        appliance.apply(guarding("partners"))
        eventually(lambda: reaches(appliance.client, LISTED) and appliance.ctl("threat", "list")["items"], "a finding")
        appliance.stop()
        with tarfile.open(path, "w:xz") as archive:
            for name in ("store", "secret.key", "policy.json", "sets.db", "threat-findings.json"):
                archive.add(appliance.directory / "state" / name, name)


class Stored(unittest.TestCase):
    def setUp(self) -> None:
        self.appliance = self.enterContext(serving())
        self.state = self.appliance.directory / "state"
        shutil.unpack_archive(FIXTURE, self.state, filter="tar")

    def assert_enforced(self) -> None:
        eventually(lambda: reaches(self.appliance.client, LISTED, patience_s=SHUT_S), "the listed address is allowed")
        self.assertFalse(reaches(self.appliance.client, OTHER, patience_s=SHUT_S))

    def test_the_records_restore_a_lost_cache(self) -> None:
        (self.state / "sets.db").unlink()
        self.appliance.start()
        self.assertEqual([each["indicator"] for each in self.appliance.ctl("threat", "list")["items"]], [LISTED])
        self.assertEqual(self.appliance.ctl("feed", "show", "partners")["enforced"]["hostnames"], 1)
        self.assertFalse(self.appliance.ctl("feed", "show", "partners")["include_subdomains"])
        self.assert_enforced()

    def test_the_records_of_feature_level_7_keep_their_meaning(self) -> None:
        shutil.rmtree(self.state / "store")
        shutil.unpack_archive(FIXTURE.with_name("level-7.tar.xz"), self.state, filter="tar")
        self.appliance.start()
        self.assertTrue(self.appliance.ctl("feed", "show", "partners")["include_subdomains"])
        await_forward(self.appliance, OTHER, LISTED)

    def test_the_cache_is_enforced_while_the_store_is_damaged(self) -> None:
        (self.state / "store/state.db").write_bytes(b"x" * 8192)
        self.appliance.launch()
        self.assert_enforced()


if __name__ == "__main__":
    record(sys.argv[2]) if sys.argv[1:2] == ["--record"] else main()
