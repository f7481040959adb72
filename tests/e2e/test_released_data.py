"""What an earlier release has stored opens whole: its state directory, and its backup on new hardware."""
import datetime
import json
import shutil
import tempfile
import time
from pathlib import Path

from appliance import BINARIES, ROOT, main
from cluster import Cluster, ClusterTest, Node
from released_data import answers_of, findings_of, lost, unpack
from surroundings import Surroundings

RELEASES = sorted(file.parent for file in (ROOT / "tests" / "compatibility").glob("*/data.tar.xz"))


def stored_by(release: Path) -> dict:
    return json.loads((release / "answers.json").read_text())


def be_its_time(node: Node) -> None:
    """A day after the newest release has written: certificates run out, and findings are forgotten."""
    written = stored_by(RELEASES[-1])["answers"]["/policy/history"][0]["time"]
    node.gate = Surroundings(node.gate.namespace)
    node.gate.turn_clock(int(datetime.datetime.fromisoformat(written).timestamp() + 86_400 - time.time()))


class ReleasedData(ClusterTest):
    @classmethod
    def make(cls) -> Cluster:
        return Cluster("released", 1, prepare=be_its_time)

    def setUp(self) -> None:
        self.assertTrue(RELEASES)
        self.node, = self.nodes
        self.state = Path(self.node.config["paths"]["state"])

    def become_another_machine(self) -> None:
        self.node.stop()
        self.node.uninstall()
        shutil.rmtree(self.state)
        shutil.rmtree(self.node.directory / "run")
        self.state.mkdir()

    def expect_all_of(self, stored: dict) -> None:
        self.assertEqual(lost(stored["answers"], answers_of(self.node)), [])
        self.assertEqual(self.node.answer_to(stored["tokens"]["good"]), "200")
        self.assertEqual(self.node.answer_to(stored["tokens"]["revoked"]), "401")
        self.node.apply({"default_policy": "allow", "source_groups": []})

    def test_a_state_directory_opens_whole(self) -> None:
        for release in RELEASES:
            with self.subTest(release.name):
                self.become_another_machine()
                unpack(release / "data.tar.xz", self.state)
                self.node.start()
                stored = stored_by(release)
                self.assertEqual(lost(stored["findings"], findings_of(self.node)), [])
                self.expect_all_of(stored)

    def test_a_backup_comes_back_whole(self) -> None:
        for release in RELEASES:
            with self.subTest(release.name), tempfile.TemporaryDirectory() as scratch:
                self.become_another_machine()
                unpack(release / "backup.tar.xz", Path(scratch))
                unpack(release / "data.tar.xz", Path(scratch))
                shutil.copy(Path(scratch) / "bootstrap-token", self.state)
                done = self.node.gate.run(BINARIES / "neuwerkctl", "cluster", "restore", Path(scratch) / "backup.tar",
                                          "--config", self.node.write_config())
                self.assertEqual(done.returncode, 0, done.stderr)
                self.node.start()
                self.expect_all_of(stored_by(release))


if __name__ == "__main__":
    main()
