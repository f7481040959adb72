"""Tests that one command changes the log format of all members, including one that is down at the time."""
import json

from lab.appliance import eventually, main
from lab.cluster import PATIENCE_S, Cluster, ClusterTest

NOTICE = "the format of this log was changed: neuwerkctl settings log-format"


def notices(log: str) -> list[str]:
    return [line for line in log.splitlines() if NOTICE in line]


class LogFormat(ClusterTest):
    @classmethod
    def make(cls) -> Cluster:
        return Cluster("format")

    def everybody_says(self, count: int) -> list[str]:
        eventually(lambda: all(len(notices(node.log())) == count for node in self.nodes), "all obey", PATIENCE_S)
        return [notices(node.log())[-1] for node in self.nodes]

    def test_every_member_writes_json_until_it_is_taken_back(self) -> None:
        self.cluster.await_voters(3)
        asked, absent = self.cluster.followers()
        absent.daemon.kill()
        asked.ctl("settings", "log-format", "json")
        absent.start()
        self.assertEqual([json.loads(line)["message"] for line in self.everybody_says(1)], [NOTICE] * 3)
        asked.ctl("settings", "log-format", "default")
        self.assertEqual(self.everybody_says(2), [f"neuwerkd: info: {NOTICE}"] * 3)


if __name__ == "__main__":
    main()
