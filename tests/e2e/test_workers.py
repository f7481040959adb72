"""Tests the poller's workers in generic mode: their number, their priority, and their ring buffers."""
import collections
import contextlib
import ctypes
import mmap
import os
import signal
import socket
import struct
import subprocess
import sys
import time
import unittest
from pathlib import Path

from lab.appliance import PORTS, Appliance, LiveTest, eventually, main, measured
from lab.dns_proxy import Upstream, exchange, query
from lab.hosts import FAR, Host
from lab.suspension import suspend

PORT, FLOWS = 7700, 64
CORES = sorted(os.sched_getaffinity(0))
WORKER_LIMIT = 8
LIBBPF = ctypes.CDLL("libbpf.so.1")
SLOW_PATH_OFFSETS = {"ring_workers": 24, "pausing_workers": 28}  # in struct nw_slow_path, which a pinned map keeps stable
# It fills the rings while the poller has no core, with merged packets that each begin a flow.
FLOOD = """
import itertools, socket
sender = socket.socket(type=socket.SOCK_DGRAM)
sender.setsockopt(socket.IPPROTO_UDP, 103, 100)
for port in itertools.cycle(range(1024, 65536)):
    sender.sendto(bytes(6000), ("198.51.100.201", port))
"""
# It begins 50,000 flows a second at an even rate, which leaves enough if it gets only a part of a core.
# A limit for its address keeps the flow table from filling.
STEADY = """
import itertools, socket, time
sender = socket.socket(type=socket.SOCK_DGRAM)
sender.bind(("10.0.0.77", 0))
for address, port in itertools.product(range(202, 250), range(1024, 65536)):
    due = time.perf_counter() + 20e-6
    sender.sendto(b"", (f"198.51.100.{address}", port))
    while time.perf_counter() < due:
        pass
"""


class WithoutNice(Host):
    """A container without CAP_SYS_NICE."""

    def command(self, *words):
        return super().command("setpriv", "--bounding-set", "-sys_nice", *words)


class Workers(LiveTest):
    @classmethod
    def make(cls):
        made = Appliance("workers", ports=[{**port, "mode": "generic"} for port in PORTS["two-arm"]], flow_lines=1 << 18,
                         miss_rate={"per_second": 10_000_000, "burst": 1_000_000}, admission={"max_active_flows_per_source": 30_000})
        made.config["dns"] = {"upstreams": [FAR]}
        return made

    def threads(self, pid=None):
        return {int(task.name): (task / "comm").read_text().strip() for task in Path(f"/proc/{pid or self.appliance.poller_pid()}/task").iterdir()}

    def workers(self):
        pid = self.appliance.poller_pid()
        return [pid, *(thread for thread, name in self.threads(pid).items() if name.startswith("nw-worker-"))]

    def slow_path(self, field):
        """Reads the map's memory, because a pause on a busy machine is over before bpftool has started."""
        with (open(LIBBPF.bpf_obj_get(bytes(self.appliance.bpffs / "slow_path")), "rb", buffering=0) as pinned,
              mmap.mmap(pinned.fileno(), mmap.PAGESIZE, prot=mmap.PROT_READ) as memory):
            return struct.unpack_from("I", memory, SLOW_PATH_OFFSETS[field])[0]

    def confine(self, pid, cores):
        for thread in self.threads(pid):
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(thread, cores)

    def restart(self):
        self.appliance.stop()
        self.appliance.uninstall()
        self.appliance.start()
        self.appliance.warm_up()

    def begin_flows(self, between=lambda: None):
        """Each flow sends three datagrams, which must arrive in their order."""
        with contextlib.ExitStack() as stack:
            server = stack.enter_context(self.appliance.internet.socket(socket.SOCK_DGRAM, (FAR, PORT)))
            clients = [stack.enter_context(self.appliance.client.socket(socket.SOCK_DGRAM)) for _ in range(FLOWS)]
            for client in clients:
                for number in b"123":
                    client.sendto(bytes([number]), (FAR, PORT))
            between()
            arrived = {}
            with contextlib.suppress(TimeoutError):
                for _ in range(3 * FLOWS):
                    payload, sender = server.recvfrom(10)
                    arrived[sender] = arrived.get(sender, b"") + payload
        if (payloads := collections.Counter(arrived.values())) != {b"123": FLOWS}:
            self.fail(f"{payloads}; verdicts: {+collections.Counter(self.appliance.counters())}")

    @staticmethod
    def wake_ups(thread):
        return int(Path(f"/proc/{thread}/schedstat").read_text().split()[2])

    def test_each_core_has_a_worker_that_begins_flows(self):
        workers = self.workers()
        self.assertEqual(len(workers), min(len(CORES), WORKER_LIMIT))
        eventually(lambda: self.slow_path("ring_workers") == len(workers), "the program uses the rings of all workers")
        before = [*map(self.wake_ups, workers)]
        self.begin_flows()
        self.assertEqual([self.wake_ups(each) > count for each, count in zip(workers, before, strict=True)], [True] * len(workers))

    def test_a_poller_that_loses_cores_uses_fewer_workers(self):
        pid = self.appliance.poller_pid()
        self.addCleanup(self.confine, pid, CORES)
        self.confine(pid, CORES[:1])
        eventually(lambda: self.slow_path("ring_workers") == 1, "one worker")
        self.begin_flows()

    def test_the_next_poller_serves_the_frames_in_all_rings(self):
        pid = self.appliance.poller_pid()
        suspend(pid)
        self.addCleanup(self.appliance.warm_up)
        before = self.appliance.dump("poller_verdicts")
        with self.appliance.client.socket(socket.SOCK_DGRAM) as client:
            for port in range(FLOWS):
                client.sendto(b"waits", ("198.51.100.201", 30_000 + port))
        os.kill(pid, signal.SIGKILL)
        # A frame that has waited for too long is counted as dropped.
        eventually(lambda: sum(now["value"]["packets"] - then["value"]["packets"] for now, then in
                               zip(self.appliance.dump("poller_verdicts"), before, strict=True)) >= FLOWS, "a verdict for each frame")
        eventually(lambda: self.appliance.poller_pid() not in (0, pid), "the next poller answers")

    @contextlib.contextmanager
    def steady_load(self):
        self.addCleanup(self.restart)
        self.appliance.client.run("ip", "address", "replace", "10.0.0.77/24", "dev", "eth0", check=True)
        with subprocess.Popen(self.appliance.client.command(sys.executable, "-c", STEADY)) as load:
            try:
                yield
            finally:
                load.kill()

    def test_workers_pause_under_load_and_are_woken_again_after_it(self):
        with self.steady_load():
            eventually(lambda: self.slow_path("pausing_workers"), "a worker pauses", 60)
        eventually(lambda: not self.slow_path("pausing_workers"), "no worker pauses")
        self.begin_flows()

    def test_the_successor_of_a_poller_that_was_killed_in_a_pause_is_woken(self):
        pid = self.appliance.poller_pid()

        def stopped_in_pause():
            if not self.slow_path("pausing_workers"):  # A stop would interrupt the measurement that leads to a pause.
                return None
            suspend(pid)
            return self.slow_path("pausing_workers") or os.kill(pid, signal.SIGCONT)
        with self.steady_load():
            eventually(stopped_in_pause, "a worker pauses", 60)
        os.kill(pid, signal.SIGKILL)
        eventually(lambda: self.appliance.poller_pid() not in (0, pid), "the next poller answers")
        self.appliance.warm_up()
        self.begin_flows()

    @unittest.skipIf(os.nice(0) == -20, "no niceness is lower")
    def test_only_the_workers_have_priority(self):
        workers = self.workers()
        niceness = {thread: os.getpriority(os.PRIO_PROCESS, thread) for thread in self.threads()}
        self.assertEqual(niceness, {thread: max(os.nice(0) - 10, -20) if thread in workers else os.nice(0) for thread in niceness})

    def test_the_poller_works_without_the_privilege_for_priority(self):
        self.addCleanup(self.restart)
        self.addCleanup(setattr, self.appliance, "gate", self.appliance.gate)
        self.appliance.gate = WithoutNice(self.appliance.gate.namespace)
        self.restart()
        self.assertEqual({os.getpriority(os.PRIO_PROCESS, thread) for thread in self.threads()}, {os.nice(0)})
        self.assertIn("the workers keep their niceness", self.appliance.log())
        self.begin_flows()

    def test_dns_and_the_api_answer_while_a_flood_saturates_their_core(self):
        appliance = self.appliance
        self.addCleanup(self.restart)
        upstream = self.enterContext(contextlib.closing(Upstream(appliance.internet)))
        upstream.add("calm.test", FAR, 300)
        appliance.client.run("ethtool", "-K", "eth0", "tx", "on", check=True)
        for pid in (appliance.daemon.pid, appliance.poller_pid()):
            self.confine(pid, CORES[:1])
        flood = self.enterContext(subprocess.Popen(appliance.client.command("taskset", "-c", CORES[-1], sys.executable, "-c", FLOOD)))
        self.addCleanup(flood.kill)
        eventually(lambda: len(CORES) == 1 or appliance.count("dropped_poller_busy") > 0,
                   "the poller cannot keep up", 60)
        begin = time.monotonic()
        for _ in range(10):
            self.assertIsNotNone(exchange(appliance.client, query("calm.test")))
            self.assertEqual(appliance.ctl("status")["mode"], "generic")
        measured(f"a query and a status request beside the flood: {(time.monotonic() - begin) * 100:.0f} ms")
        self.assertIsNone(flood.poll())


if __name__ == "__main__":
    main()
