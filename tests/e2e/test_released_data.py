"""This tree loads the state directory of an earlier release, and restores its backup on new hardware, without loss."""
import datetime
import shutil
import tempfile
from pathlib import Path

from lab.appliance import BINARIES, main
from lab.cluster import Cluster, ClusterTest
from lab.hosts import APPLIANCE, CLIENT, FAR
from lab.released_data import EDITED_PORT, EDITED_REVISION, EDITED_RULE, answers_of, ask_api, findings_of
from lab.released_files import LATER_RELEASES, RELEASES, lost, read_json, set_clock, state_of, unpack


def stored_by(release: Path) -> dict:
    return read_json(release / ("answers.json.xz" if release in LATER_RELEASES else "answers.json"))


class ReleasedData(ClusterTest):
    @classmethod
    def make(cls) -> Cluster:
        return Cluster("released", 1)

    def setUp(self) -> None:
        self.assertTrue(RELEASES)
        self.node, = self.nodes
        self.state = state_of(self.node)

    def become_another_machine(self, release: Path) -> None:
        """Leaves the node stopped, with an empty disk, one day after `release` wrote its data."""
        self.node.stop()
        self.node.uninstall()
        shutil.rmtree(self.state)
        shutil.rmtree(self.node.directory / "run")
        self.state.mkdir()
        written = stored_by(release)["answers"]["/policy/history"][0]["time"]
        set_clock(self.node, datetime.datetime.fromisoformat(written).timestamp() + 86_400)

    def expect_all_of(self, stored: dict) -> None:
        self.assertEqual(lost(stored["answers"], answers_of(self.node)), [])
        self.assertEqual(self.node.answer_to(stored["tokens"]["good"]), "200")
        self.assertEqual(self.node.answer_to(stored["tokens"]["revoked"]), "401")
        if "first_yaml" in stored:
            self.node.ctl("policy", "rollback", 1)
            converted = stored["first_yaml"].replace("{id: shop,", "{allow_private_answers: true, x-converted: true, id: shop,")
            self.assertEqual(self.node.ctl_run("policy", "get").stdout, converted)
            self.assertEqual(self.node.explain("www.shop.example", "udp", 443)["rule"], "shop")
        if "inbound:" in stored.get("first_yaml", ""):  # feature levels 4 and 5
            questions = ((FAR, "tcp", 25), (FAR, "esp", None), (CLIENT, "tcp", 631), (FAR, "tcp", 631))
            self.assertEqual([self.node.explain(*each, "10.0.0.9")["rule"] for each in questions], ["mail", "vpn", "print", ""])
            self.assertEqual(self.node.explain(APPLIANCE, "tcp", 4443, FAR)["rule"], "portal")
        self.node.apply({"default_policy": "allow", "source_groups": []})

    def test_a_state_directory_opens_whole(self) -> None:
        for release in RELEASES:
            with self.subTest(release.name):
                self.become_another_machine(release)
                unpack(release / "data.tar.xz", self.state)
                self.node.start()
                stored = stored_by(release)
                self.assertEqual(lost(stored["findings"], findings_of(self.node)), [])
                self.expect_all_of(stored)

    def test_a_backup_comes_back_whole(self) -> None:
        for release in RELEASES:
            with self.subTest(release.name), tempfile.TemporaryDirectory() as scratch:
                self.become_another_machine(release)
                unpack(release / "backup.tar.xz", Path(scratch))
                unpack(release / "data.tar.xz", Path(scratch))
                shutil.copy(Path(scratch) / "bootstrap-token", self.state)
                done = self.node.gate.run(BINARIES / "neuwerkctl", "cluster", "restore", Path(scratch) / "backup.tar",
                                          "--config", self.node.write_config())
                self.assertEqual(done.returncode, 0, done.stderr)
                self.node.start()
                self.expect_all_of(stored_by(release))

    def test_a_revision_stored_as_one_rule_change_is_enforced_and_rolled_back_to(self) -> None:
        self.assertTrue(LATER_RELEASES)
        for release in LATER_RELEASES:
            with self.subTest(release.name):
                self.become_another_machine(release)
                unpack(release / "data.tar.xz", self.state)
                (self.state / "policy.json").unlink()  # the copy of the whole document
                self.node.start()
                self.assertEqual(self.deciding_rules(), [EDITED_RULE, ""])
                self.node.ctl("policy", "rollback", EDITED_REVISION)
                self.assertEqual(self.deciding_rules(), [EDITED_RULE, "web"])
                recorded = stored_by(release)["answers"][f"/policy/history/{EDITED_REVISION}"]
                self.assertEqual(lost(recorded["document"], ask_api(self.node, "GET", "/policy")), [])

    def deciding_rules(self) -> list[str]:
        return [self.node.explain(FAR, port=port)["rule"] for port in (EDITED_PORT, 443)]


if __name__ == "__main__":
    main()
