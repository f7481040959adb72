"""Runs `scripts/demo failover`: a download continues while the active gateway loses power and returns.

Called by scripts/demo with the binaries in NW_BIN_DIR and its directory in NW_TEST_DIRECTORY.
"""
import contextlib
import socket
import subprocess
import sys
import threading
import time

from demo_cluster import Demo
from lab.appliance import eventually, policy_of, rule
from lab.dns_proxy import Upstream, exchange, query
from lab.hosts import FAR, TcpServer
from lab.pair import PUBLIC, Pair

NAME = "files.example.com"
BLOCK, BLOCK_COUNT = bytes(range(256)) * 64, 2048


def play(demo: Demo, pair: Pair) -> None:
    may_finish, file = threading.Event(), pair.first.directory / "download"

    def serve(connection: socket.socket, _peer: object) -> None:
        connection.recv(4096)
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % (BLOCK_COUNT * len(BLOCK)))
        for _ in range(BLOCK_COUNT):
            connection.sendall(BLOCK)
            may_finish.wait(0.05)

    def grows() -> bool:
        before = file.stat().st_size
        return bool(eventually(lambda: file.stat().st_size > before + 8 * len(BLOCK), "the file grows"))

    demo.scene(f"A client starts to download 32 MiB from {NAME}, which a rule allows by name.")
    server = pair.enter_context(contextlib.closing(TcpServer(pair.internet, 80, serve)))
    pair.enter_context(contextlib.closing(Upstream(pair.internet))).add(NAME, FAR, 300)
    address = exchange(pair.client, query(NAME)).addresses[0]
    file.touch()
    curl = subprocess.Popen(pair.client.command("curl", "-sS", "--noproxy", "*", "--resolve", f"{NAME}:80:{address}", "-o", file, f"http://{NAME}/"))
    demo.expect("the download runs through node 1", grows())

    demo.scene("Node 1 loses power.")
    pair.connect(pair.first, False)
    pair.first.power_off()
    demo.expect("the download continues through node 2", grows())
    demo.show(pair.second, "flow", "list")

    demo.scene("Node 1 boots, fetches the policy and the flows, and takes the addresses back.")
    pair.boot(pair.first)
    pair.await_healthy()
    demo.expect("the download continues through node 1", grows())
    may_finish.set()
    demo.expect("the file is complete and correct", curl.wait(60) == 0 and file.read_bytes() == BLOCK_COUNT * BLOCK)
    demo.expect(f"the server saw one connection, from {PUBLIC}", [peer[0] for peer in server.peers] == [PUBLIC])


def main() -> int:
    demo, started = Demo(), time.monotonic()
    demo.scene("`neuwerkctl pair setup` makes two gateways a pair. keepalived moves their addresses.")
    with Pair("demo") as pair:
        pair.start(policy_of(rule("files", "allow", hosts=[NAME])))
        demo.show(pair.first, "pair", "status")
        play(demo, pair)
    return demo.summary(time.monotonic() - started)


if __name__ == "__main__":
    sys.exit(main())
