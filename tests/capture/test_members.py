"""`capture --node` captures on another member of a Raft cluster or a leaderless cluster."""
import os
import socket
import unittest

from captures import TIMEOUT_S, Capture
from lab.appliance import eventually, main
from lab.cluster import Cluster, ClusterTest
from lab.hosts import FAR
from lab.leaderless import PORT, Knots


class Raft(ClusterTest):
    @classmethod
    def make(cls):
        return Cluster("capture", 2, lambda node: node.config.update(server={"name": f"fw{node.number}"}))

    def test_one_member_gets_the_packets_of_another(self):
        here, there = self.nodes[:2]
        name = f"fw{there.number}"
        eventually(lambda: "syntax error" in here.ctl_run("capture", "--node", name, "and").stderr, "it answers", TIMEOUT_S)
        with Capture(here, "--node", name, "udp port 9") as capture:
            for node, size in ((here, 1), (there, 2)):
                with node.client.socket(socket.SOCK_DGRAM) as client:
                    client.sendto(bytes(size), (FAR, 9))
            eventually(lambda: b"verdict=" in capture.path.read_bytes(), "a packet arrives", TIMEOUT_S)
        self.assertEqual([line.split()[-1] for line in capture.lines()], ["2"])
        self.assertIn("called 'nobody'", here.ctl_run("capture", "--node", "nobody", timeout=TIMEOUT_S).stderr)


@unittest.skipUnless(os.environ.get("NW_SOAK"), "the shard soak-capture runs it")
class Leaderless(Raft):
    @classmethod
    def make(cls):
        return Knots("lcapture", f"{{}}:{PORT}")


if __name__ == "__main__":
    main()
