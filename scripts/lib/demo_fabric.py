"""Runs `scripts/demo fabric`: three appliances share sessions and blocks, also without a leader.

Called by scripts/demo with the binaries in NW_BIN_DIR and its directory in NW_TEST_DIRECTORY.
"""
import sys
import time

from demo_cluster import Demo
from lab.appliance import ALLOW_ALL, eventually
from lab.cluster import Cluster
from lab.fabric_daemons import await_whole, browser_at, cluster_in_fabric, mint, passes, status_at
from lab.hosts import FAR, SERVER, TcpServer, answer_lines


def play(demo: Demo, cluster: Cluster) -> None:
    first, second, third = nodes = cluster.nodes
    first.apply(ALLOW_ALL)
    await_whole(nodes)
    demo.show(first, "fabric", "members")
    demo.expect(f"{FAR} is reached through each", all(passes(node, FAR) for node in nodes))

    demo.scene("Somebody logs in on node 1.")
    token = mint(first)
    with browser_at(first) as browser:
        cookie = browser.log_in(token)
    demo.expect("the session holds on all three", all(status_at(node, cookie=cookie) == 200 for node in nodes))

    demo.scene("The Store's port is closed on every node: there is no leader, and no policy can be written.")
    for node in nodes:
        cluster.shut(node, 9600)
    eventually(lambda: not any(node.info()["is_leader"] for node in nodes), "no leader")
    demo.show(second, "block", FAR, "--for", "5s", "--reason", "a scanner")
    eventually(lambda: all(node.ctl("blocks") for node in nodes), "all have it", 1)
    demo.expect("a block is enforced in XDP on all three", not any(passes(node, FAR, 0.3) for node in nodes))
    demo.expect("other addresses pass", all(passes(node, SERVER) for node in nodes))
    demo.expect("the block ends by itself", all(passes(node, FAR) for node in nodes))

    demo.scene("Node 3 gets kill -9. The session's token is revoked while it is away.")
    assert third.daemon
    third.daemon.kill()
    first.ctl("fabric", "emit", "token.revoked", "-", input=token)
    demo.expect("node 2 refuses the session within a second", eventually(lambda: status_at(second, cookie=cookie) == 401, "401", 1))
    third.launch()
    eventually(third.info, "it is back")
    demo.expect("node 3 refuses it from its first answer on", status_at(third, cookie=cookie) == 401)


def main() -> int:
    demo, started = Demo(), time.monotonic()
    demo.scene("Three appliances in three zones, each between its own client and internet, join one fabric.")
    with cluster_in_fabric("demo") as cluster:
        servers = [TcpServer(node.internet, 80, answer_lines) for node in cluster.nodes]
        play(demo, cluster)
        for server in servers:
            server.close()
    return demo.summary(time.monotonic() - started)


if __name__ == "__main__":
    sys.exit(main())
