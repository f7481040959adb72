"""Keeps downloads and new connections going through active gateways, and counts what is lost."""
import collections
import contextlib
import socket
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor

from lab.active_gateways import ECHO, ActiveGateways, Gateway, fresh_name
from lab.hosts import FAR, TcpServer, ask

DOWNLOAD = 19
DOWNLOADS = {"id": "downloads", "action": "allow", "match": {"proto": "tcp", "dst_ports": [DOWNLOAD]}}
QUERY_TIMEOUT_S, QUERY_ATTEMPTS = 5, 2  # as in glibc
TIMEOUT_S, PERIOD_S, WAITING_LIMIT = 20, 0.05, 500


class SteadyLoad(contextlib.ExitStack):
    """The server sends on each download without a pause. Each new connection follows the lookup of a new name."""

    def __init__(self, site: ActiveGateways, download_count: int, lookups_per_second: int):
        super().__init__()
        self._site, self._ending, self._attempts = site, threading.Event(), list[Future[str]]()
        self._sending: list[socket.socket] = []
        self.callback(TcpServer(site.internet, DOWNLOAD, self._serve).close)
        self.downloads: dict[socket.socket, Gateway] = {}
        for _ in range(download_count):
            connection = self.enter_context(site.client.connect((FAR, DOWNLOAD)))
            self.downloads[connection] = site.node_with(connection.recv(15, socket.MSG_WAITALL).decode().strip())
        self._pool = ThreadPoolExecutor(WAITING_LIMIT)
        self.callback(self._pool.shutdown, cancel_futures=True)
        self._looking_up = threading.Event()
        self._looking_up.set()
        self._threads = [self._pool.submit(self._send), self._pool.submit(self._look_up, 1 / lookups_per_second)]
        self.callback(self._ending.set)

    def _serve(self, connection: socket.socket, peer: tuple[str, int]) -> None:
        connection.sendall(peer[0].ljust(15).encode())
        self._sending.append(connection)
        self._ending.wait()

    def _send(self) -> None:
        while not self._ending.wait(PERIOD_S):
            for connection in self._sending:
                with contextlib.suppress(OSError):
                    connection.send(b".")

    def _look_up(self, period_s: float) -> None:
        due = time.monotonic()
        while self._looking_up.is_set() and not self._ending.wait(max(0, (due := due + period_s) - time.monotonic())):
            self._attempts.append(self._pool.submit(self._visit, fresh_name()))

    def _resolve(self, name: str) -> str:
        for _ in range(QUERY_ATTEMPTS - 1):
            with contextlib.suppress(TimeoutError):
                return self._site.resolve(name, timeout_s=QUERY_TIMEOUT_S)
        return self._site.resolve(name, timeout_s=QUERY_TIMEOUT_S)

    def _visit(self, name: str) -> str:
        """Returns what went wrong, or ""."""
        step = "lookup"
        try:
            if not (address := self._resolve(name)):
                return "lookup: no address"
            step = "connection"
            with self._site.client.connect((address, ECHO), timeout_s=TIMEOUT_S) as connection:
                step = "request"
                connection.settimeout(TIMEOUT_S)
                ask(connection, "hello")
        except OSError as error:
            return f"{step}: {type(error).__name__}"
        return ""

    def lost_attempts(self) -> tuple[collections.Counter[str], int]:
        """Ends the lookups. Returns the failures by their kind, and the number of all attempts."""
        self._looking_up.clear()
        self._threads[1].result()
        return collections.Counter(filter(None, (each.result() for each in self._attempts))), len(self._attempts)

    def lost_downloads(self) -> collections.Counter[int]:
        """Counts by node number the downloads on which nothing more arrives."""
        lost, until = collections.Counter[int](), time.monotonic() + TIMEOUT_S
        for connection, node in self.downloads.items():
            try:
                connection.setblocking(False)
                with contextlib.suppress(BlockingIOError):
                    while connection.recv(1 << 16):
                        pass
                connection.settimeout(max(1, until - time.monotonic()))
                is_alive = bool(connection.recv(1))
            except OSError:
                is_alive = False
            lost.update([] if is_alive else [node.number])
        return lost
