"""Keeps the DNS sockets of neuwerkd across its restarts, as systemd does."""
import array
import contextlib
import fcntl
import os
import select
import socket
import threading
from pathlib import Path

from lab.appliance import Process
from lab.hosts import Host

FIRST_SPARE, SOCKET_LIMIT = 200, 128  # The kept descriptors must not collide with their places from 3 on.


class SocketStore:
    def __init__(self, path: Path):
        path.unlink(missing_ok=True)
        self._listener, self._kept = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK), list[int]()
        self._listener.bind(str(path))
        path.chmod(0o777)  # as systemd does, for the services of all users
        self._lock = threading.Lock()
        threading.Thread(target=self._keep_receiving, daemon=True).start()  # The kernel queues only ten messages.

    def _keep_receiving(self) -> None:
        with contextlib.suppress(OSError, ValueError):
            while True:
                select.select([self._listener], [], [], 1)
                self._receive()

    def start(self, host: Host, words: list[object], log: Path) -> Process:
        self._receive()
        moves = "".join(f" {3 + place}<&{each}-" for place, each in enumerate(self._kept))
        return Process(host, ["env", f"NOTIFY_SOCKET={self._listener.getsockname()}", f"LISTEN_FDS={len(self._kept)}",
                              "bash", "-c", f'LISTEN_PID=$$ exec "$@"{moves}', "-", *words], log, self._kept)

    def _receive(self) -> None:
        with self._lock, contextlib.suppress(BlockingIOError):
            while True:
                message, rights, _, _ = self._listener.recvmsg(4096, socket.CMSG_SPACE(4 * SOCKET_LIMIT))
                if message.startswith(b"FDSTOREREMOVE"):
                    self._forget()
                for each in array.array("i", rights[0][2] if rights else b""):
                    self._kept.append(fcntl.fcntl(each, fcntl.F_DUPFD_CLOEXEC, FIRST_SPARE))
                    os.close(each)

    def _forget(self) -> None:
        while self._kept:
            os.close(self._kept.pop())

    def close(self) -> None:
        with self._lock:
            self._forget()
            self._listener.close()
