"""A link that delays every frame, each by another time, so that some overtake others: this kernel has no netem."""
import contextlib
import heapq
import itertools
import random
import select
import socket
import threading
import time

from lab.appliance import shell

ALL_PROTOCOLS = 0x0003  # ETH_P_ALL
FRAME_BYTES_MAX = 65_536
WAITING_FRAMES_MAX = 10_000  # beyond, frames are lost, as in a switch
LOOK_S = 0.2  # how soon it sees that it is to end


class SlowLink(threading.Thread):
    """Between `port` in the namespace of `switch` and the bridge there; frames leave 0 to 2 jitters after ms - jitter.

    Lives in the caller's process and the switch's namespace: nothing is left when either is gone.
    """

    def __init__(self, switch, port, ms, jitter_ms):
        super().__init__(daemon=True)
        self._switch, self._port = switch.namespace, port
        self._inner, outer = f"{port}-in", f"{port}-out"
        shell(f"nw_cable {self._switch} {self._inner} - {self._switch} {outer} -; "
              f"ip -n {self._switch} link set {port} nomaster; ip -n {self._switch} link set {outer} master bridge")
        self._least_s, self._spread_s = (ms - jitter_ms) / 1000, 2 * jitter_ms / 1000
        with switch.entered():
            ends = [socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ALL_PROTOCOLS)) for _ in range(2)]
        for end, interface in zip(ends, (port, self._inner)):
            end.bind((interface, ALL_PROTOCOLS))
        self._across = dict(zip(ends, reversed(ends)))
        self._enough = threading.Event()
        self.start()

    def run(self):
        waiting, numbers = [], itertools.count()
        while not self._enough.is_set():
            while waiting and waiting[0][0] <= time.monotonic():
                _, _, end, frame = heapq.heappop(waiting)
                with contextlib.suppress(OSError):  # the link is down
                    end.send(frame)
            patience_s = max(0.0, min(LOOK_S, waiting[0][0] - time.monotonic())) if waiting else LOOK_S
            for end in select.select(list(self._across), [], [], patience_s)[0]:
                frame, (_, _, kind, *_) = end.recvfrom(FRAME_BYTES_MAX)
                if kind != socket.PACKET_OUTGOING and len(waiting) < WAITING_FRAMES_MAX:
                    due = time.monotonic() + self._least_s + random.random() * self._spread_s
                    heapq.heappush(waiting, (due, next(numbers), self._across[end], frame))

    def end(self):
        """The port is in the bridge again."""
        self._enough.set()
        self.join()
        for end in self._across:
            end.close()
        shell(f"ip -n {self._switch} link delete {self._inner}; ip -n {self._switch} link set {self._port} master bridge")
