"""Tests that a backup brings its blocks to a new host, and from there to the members of its fabric."""
import contextlib
import sqlite3

from lab.appliance import ALLOW_ALL, BINARIES, eventually, main
from lab.cluster import NETWORK, Cluster, ClusterTest, Node
from lab.fabric_daemons import await_whole, fabric, passes
from lab.hosts import FAR, SERVER, TcpServer, answer_lines


def blocks_of(node: Node) -> list[tuple[str, ...]]:
    return [(each["network"], each["until"], each["by"], each["reason"]) for each in node.ctl("blocks")]


class RestoredBlocks(ClusterTest):
    @classmethod
    def make(cls) -> Cluster:
        def prepare(node: Node) -> None:
            node.config["clusters"] = [fabric([f"{NETWORK}.11"])]
        return Cluster("rb", 2, prepare)

    def test_a_restore_enforces_the_remaining_time_of_each_block(self) -> None:
        """See https://github.com/fail2ban/fail2ban/issues/2333, where a restored ban started its time again."""
        first, second = self.nodes
        first.apply(ALLOW_ALL)
        await_whole(self.nodes)
        for address in (FAR, "2001:db8::/48"):
            self.assertEqual(first.ctl("block", address, "--for", "1h", "--reason", "a scan")["warnings"], [])
        lasting, backup = blocks_of(first), first.directory / "backup.tar"
        first.ctl("block", "192.0.2.1", "--for", "2s")
        first.ctl("cluster", "backup", "--output", backup)
        eventually(lambda: blocks_of(first) == lasting, "the short block has expired")
        for node in self.nodes:
            node.daemon.kill()
            node.uninstall()
            node.wipe_disk()
        first.gate.run(BINARIES / "neuwerkctl", "cluster", "restore", backup, "--config", first.write_config(), check=True)
        first.start()
        self.assertEqual(blocks_of(first), lasting)
        self.assertEqual(list((first.directory / "state").rglob("restored-blocks.json")), [])
        second.start()
        eventually(lambda: blocks_of(second) == lasting, "the new member has the blocks", 60)
        for node in self.nodes:
            self.addCleanup(TcpServer(node.internet, 80, answer_lines).close)
            eventually(lambda node=node: node.explain(FAR, port=80)["verdict"] == "dropped_blocked", "XDP has the block")
            self.assertEqual([passes(node, SERVER), passes(node, FAR, 0.2)], [True, False])

        # An older release saves the event of an IPv6 block, but no restriction. The upgrade must enforce it.
        second.stop()
        with contextlib.closing(sqlite3.connect(second.directory / "state/fabric/events.db")) as database, database:
            database.execute("DELETE FROM restrictions WHERE subject LIKE '%:%'")
        second.start()
        self.assertEqual(blocks_of(second), lasting)


if __name__ == "__main__":
    main()
