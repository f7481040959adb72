"""Runs pings, a download and a /ready poller in the background while a test injects faults.

All of them note when something happened (time.monotonic), so that a test can say afterwards how long a gap was.
"""
import bisect
import contextlib
import os
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator
from itertools import count, pairwise

from lab.appliance import Appliance, eventually
from lab.hosts import FAR, Host, TcpServer

PING_PAUSE_S = 0.01
READY_PAUSE_S = 0.03


def checksum(data: bytes) -> int:
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    total = (total >> 16) + (total & 0xffff)
    return ~(total + (total >> 16)) & 0xffff


class Background:
    """Threads that run until end()."""

    def __init__(self) -> None:
        self._over = threading.Event()
        self._threads: list[threading.Thread] = []

    def run(self, task: Callable[[], None]) -> None:
        self._threads.append(threading.Thread(target=task, daemon=True))
        self._threads[-1].start()

    def is_over(self, pause_s: float = 0) -> bool:
        return self._over.wait(pause_s)

    def end(self) -> None:
        self._over.set()
        for thread in self._threads:
            thread.join(10)


class Pings(Background):
    """100 echo requests a second; every second one is the first packet of a new flow."""

    def __init__(self, host: Host, address: str = FAR) -> None:
        super().__init__()
        with host.entered():
            self._socket = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)
        self._socket.settimeout(0.2)
        self._address = address
        self._own = os.getpid() & 0x7fff  # identifier of the long-lived flow; new flows use higher ones
        self.sent: dict[tuple[int, int], float] = {}
        self.answers: dict[bool, list[float]] = {False: [], True: []}  # is a new flow -> send times of answered requests
        self.run(self._send)
        self.run(self._receive)

    def _send(self) -> None:
        begin = time.monotonic()
        for number in count():
            if self.is_over(max(0.0, begin + number * PING_PAUSE_S - time.monotonic())):
                return
            identifier = 0x8000 | number // 2 & 0x7fff if number % 2 else self._own
            name = (identifier, number & 0xffff)
            packet = struct.pack("!BBHHH", 8, 0, 0, *name)
            self.sent[name] = time.monotonic()
            with contextlib.suppress(OSError):  # the client's own link may be down
                self._socket.sendto(packet[:2] + struct.pack("!H", checksum(packet)) + packet[4:], (self._address, 0))

    def _receive(self) -> None:
        while not self.is_over():
            with contextlib.suppress(OSError):
                data = self._socket.recv(2048)
                kind, _, _, *name = struct.unpack("!BBHHH", data[20:28])
                if kind == 0 and (sent := self.sent.pop(tuple(name), None)):
                    self.answers[name[0] != self._own].append(sent)

    def passes_since(self, moment: float) -> float | None:
        """Returns the time after `moment` at which both the old flow and a new one had an answer."""
        found = []
        for times in self.answers.values():
            place = bisect.bisect_left(times, moment)
            if place >= len(times):
                return None
            found.append(times[place])
        return max(found)

    def silences(self, longer_than_s: float) -> Iterator[tuple[float, float]]:
        """Returns the periods in which no request was answered."""
        times = sorted(self.answers[False] + self.answers[True])
        yield from ((begin, end) for begin, end in pairwise(times) if end - begin > longer_than_s)


class Download(Background):
    """Downloads consecutive numbers at a steady rate. A stalled download resumes on a new connection."""

    RATE_PAUSE_S, CHUNK = 0.02, 2048  # numbers of 8 bytes: 800 kB/s
    SILENCE_S = 3.0

    def __init__(self, client: Host, internet: Host, port: int = 7300) -> None:
        super().__init__()
        self._client, self._port = client, port
        self._server = TcpServer(internet, port, self._serve)
        self.received, self.connections, self.fault = 0, 0, ""
        self.run(self._fetch)

    def _serve(self, connection: socket.socket, _peer: object) -> None:
        number = struct.unpack("!Q", connection.recv(8, socket.MSG_WAITALL))[0]
        while not self.is_over(self.RATE_PAUSE_S):
            connection.sendall(struct.pack(f"!{self.CHUNK}Q", *range(number, number + self.CHUNK)))
            number += self.CHUNK

    def _fetch(self) -> None:
        while not self.is_over(0.05):
            with contextlib.suppress(OSError), self._client.connect((FAR, self._port), timeout_s=1) as connection:
                connection.settimeout(self.SILENCE_S)
                connection.sendall(struct.pack("!Q", self.received))
                self.connections += 1
                self._read(connection)

    def _read(self, connection: socket.socket) -> None:
        rest = b""
        while not self.is_over() and (data := connection.recv(1 << 16)):
            data = rest + data
            whole = len(data) // 8
            if struct.unpack(f"!{whole}Q", data[:8 * whole]) != tuple(range(self.received, self.received + whole)):
                self.fault = self.fault or f"the bytes behind number {self.received} are others than were sent"
            self.received += whole
            rest = data[8 * whole:]

    def expect_progress(self) -> None:
        before = self.received
        eventually(lambda: self.received > before + 4 * self.CHUNK, "the download goes on")

    def end(self) -> None:
        super().end()
        self._server.close()


class ReadyWatch(Background):
    """Polls /ready about 20 times a second."""

    def __init__(self, appliance: Appliance) -> None:
        super().__init__()
        self._appliance = appliance
        self.answers: list[tuple[float, bool, str]] = []  # the time and result of each poll
        self.run(self._ask)

    def _ask(self) -> None:
        while not self.is_over(READY_PAUSE_S):
            begin = time.monotonic()
            status, body = self._appliance.http("/ready")
            self.answers.append((begin, status == 200, body))

    def ready_since(self, moment: float) -> float | None:
        return next((when for when, is_ready, _ in self.answers[-200:] if when >= moment and is_ready), None)

    def deceived_s(self, silences: Iterator[tuple[float, float]]) -> float:
        """Returns the longest time for which /ready succeeded while no ping was answered."""
        longest = 0.0
        for begin, end in silences:
            since = None
            for when, is_ready, _ in self.answers:
                if begin <= when <= end and is_ready:
                    since = since or when
                    longest = max(longest, when - since)
                else:
                    since = None
        return longest
