"""Tests cards with several receive queues, in both forms: every queue is served, also one that comes later or is busy."""
import contextlib
import ctypes
import mmap
import os
import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.appliance import Appliance, LiveTest, eventually, main
from lab.hosts import FAR, Host, TcpServer, answer_lines, ask

PORT = 7500
MTU_MAX_BYTES = 3442
MORE_ADDRESSES = [f"198.51.100.{last}" for last in range(20, 36)]
AF_XDP, SOL_XDP, XDP_RX_RING, XDP_UMEM_REG, XDP_UMEM_FILL_RING, XDP_UMEM_COMPLETION_RING = 44, 283, 2, 4, 5, 6
XDP_COPY = 2


@contextlib.contextmanager
def held_queue(host, interface, queue):
    """Occupies the queue with a foreign AF_XDP socket."""
    libc = ctypes.CDLL(None, use_errno=True)
    memory = mmap.mmap(-1, 1 << 20)
    with host.entered():
        index = socket.if_nametoindex(interface)
        holder = socket.socket(AF_XDP, socket.SOCK_RAW, 0)
    with holder:
        start = ctypes.addressof(ctypes.c_char.from_buffer(memory))
        holder.setsockopt(SOL_XDP, XDP_UMEM_REG, struct.pack("QQIIII", start, 1 << 20, 4096, 0, 0, 0))
        for ring in (XDP_UMEM_FILL_RING, XDP_UMEM_COMPLETION_RING, XDP_RX_RING):
            holder.setsockopt(SOL_XDP, ring, struct.pack("I", 64))
        address = struct.pack("HHIII", AF_XDP, XDP_COPY, index, queue, 0)
        if libc.bind(holder.fileno(), address, len(address)):
            raise OSError(ctypes.get_errno(), f"bind to queue {queue} of {interface}")
        yield


class Queues:
    """The tests; the form comes from the subclass. The ports get their second queue while they are served."""
    form = None

    @classmethod
    def make(cls):
        # A fast machine sends fragments faster than the default rate limit admits them.
        return Appliance(f"queues-{cls.form}", cls.form, miss_rate={"per_second": 10_000_000, "burst": 1_000_000})

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        appliance = cls.appliance
        cls.ends = [(appliance.gate, interface) for interface in appliance.interfaces]
        cls.ends += [(appliance.client, "eth0"), (appliance.internet, "eth0")]
        if cls.form == "one-arm":
            switch = Host(f"{appliance.prefix}-switch")
            cls.ends += [(switch, interface) for interface in ("client", "appliance", "internet")]
        for address in MORE_ADDRESSES:
            appliance.internet.run("ip", "address", "add", f"{address}/32", "dev", "lo", check=True)
        before = appliance.poller_pid()
        for direction in ("rx", "tx"):  # a veth with XDP receives on no fewer queues than its peer sends on
            for host, interface in cls.ends:
                host.run("ethtool", "-L", interface, direction, 2, check=True)
        eventually(lambda: appliance.poller_pid() not in (0, before), "a poller that serves the new queues")
        appliance.warm_up()

    def received(self):
        """Frames that XDP saw on each queue of each port."""
        lines = [line.strip().split(": ") for interface in self.appliance.interfaces for line in
                 self.appliance.gate.run("ethtool", "-S", interface, check=True).stdout.split("\n")]
        return [int(line[1]) for line in lines if line[0] in ("rx_queue_0_xdp_packets", "rx_queue_1_xdp_packets")]

    def until_every_queue_received(self, begin_a_flow):
        before, lost = self.received(), self.appliance.count("dropped_no_poller")
        flows = []

        def is_everywhere():
            flows.append(begin_a_flow(len(flows)))
            return len(flows) >= 16 and all(now > then for now, then in zip(self.received(), before, strict=True))
        eventually(is_everywhere, "packets on every queue")
        self.assertEqual(self.appliance.count("dropped_no_poller"), lost)
        return flows

    def test_flows_begin_and_go_on_on_every_queue(self):
        web = TcpServer(self.appliance.internet, PORT, answer_lines)
        self.addCleanup(web.close)

        def connect(number):
            connection = self.appliance.client.connect((FAR, PORT), timeout_s=3)
            ask(connection, f"hello {number}")
            return connection
        for number, connection in enumerate(self.until_every_queue_received(connect)):
            with connection:
                ask(connection, f"still here, {number}")

    def test_what_the_poller_gets_from_outside_comes_on_every_queue_too(self):
        """Fragments: XDP leaves them to the poller."""
        def fetch(number):
            server = (MORE_ADDRESSES[number % len(MORE_ADDRESSES)], PORT + 1)
            with self.appliance.internet.socket(socket.SOCK_DGRAM, server) as outside, \
                    self.appliance.client.socket(socket.SOCK_DGRAM) as inside:
                inside.sendto(b"question", server)
                outside.sendto(bytes(4000), outside.recvfrom(100)[1])
                return len(inside.recv(5000))
        self.assertEqual(set(self.until_every_queue_received(fetch)), {4000})

    def restart_with_transmit_queues(self, count):
        appliance = self.appliance
        appliance.stop()
        appliance.uninstall()
        eventually(lambda: all(appliance.gate.run("ethtool", "-L", interface, "tx", count).returncode == 0 for interface in appliance.interfaces),
                   "queues that the poller has released")
        appliance.start()
        appliance.warm_up()

    def second_worker_cpu_ns(self):
        return sum(int((task / "schedstat").read_text().split()[0]) for task in Path(f"/proc/{self.appliance.poller_pid()}/task").iterdir()
                   if (task / "comm").read_text() == "nw-worker-1\n")

    def test_workers_give_distinct_ports_to_clients_that_use_the_same_ones(self):
        if len(os.sched_getaffinity(0)) < 2:
            self.skipTest("a second worker needs a second core")
        self.restart_with_transmit_queues(2)
        client, server = self.appliance.client, (FAR, PORT + 2)
        sources = [f"10.0.0.{last}" for last in range(40, 44)]
        for source in sources:
            client.run("ip", "address", "add", f"{source}/24", "dev", "eth0", check=True)
            client.run("ping", "-c", "1", "-w", "20", "-I", source, FAR, check=True)
        cpu_ns, external_ports = self.second_worker_cpu_ns(), set()
        with self.appliance.internet.socket(socket.SOCK_DGRAM, server) as outside, ThreadPoolExecutor(len(sources)) as pool:
            for first in range(10_000, 10_200, 20):
                with contextlib.ExitStack() as stack:
                    ends = [stack.enter_context(client.socket(socket.SOCK_DGRAM, (source, port)))
                            for port in range(first, first + 20) for source in sources]
                    for _ in pool.map(lambda end: end.sendto(repr(end.getsockname()).encode(), server), ends):
                        payload, sender = outside.recvfrom(100)
                        external_ports.add(sender[1])
                        outside.sendto(payload, sender)
                    self.assertEqual([end.recv(100).decode() for end in ends], [repr(end.getsockname()) for end in ends])
        self.assertEqual(len(external_ports), 200 * len(sources))
        self.assertGreater(self.second_worker_cpu_ns(), cpu_ns)


class TwoArm(Queues, LiveTest):
    form = "two-arm"

    def test_no_worker_sends_on_a_queue_that_only_receives(self):
        self.addCleanup(self.restart_with_transmit_queues, 2)
        self.restart_with_transmit_queues(1)
        self.test_what_the_poller_gets_from_outside_comes_on_every_queue_too()

    def use_largest_mtu(self):
        for host, interface in self.ends:
            host.run("ip", "link", "set", interface, "mtu", MTU_MAX_BYTES, check=True)
            self.addCleanup(host.run, "ip", "link", "set", interface, "mtu", 1500)

    def test_every_buffer_of_every_worker_can_send_the_largest_frame(self):
        """Fragments all pass the poller. Each worker gets more of them than it has buffers."""
        self.use_largest_mtu()
        self.restart_with_transmit_queues(2)
        with self.appliance.internet.socket(socket.SOCK_DGRAM, ("0.0.0.0", PORT + 3)) as outside:
            for address in MORE_ADDRESSES * 2:
                with self.appliance.client.socket(socket.SOCK_DGRAM) as inside:
                    for _ in range(30):
                        inside.sendto(bytes(58_000), (address, PORT + 3))
                        self.assertEqual(len(outside.recv(65_536)), 58_000)

    def test_the_largest_mtu_passes_as_a_first_packet(self):
        self.use_largest_mtu()
        ping = ["ping", "-c", "1", "-W", "1", "-M", "do", "-s", MTU_MAX_BYTES - 28, FAR]
        eventually(lambda: self.appliance.client.run(*ping).returncode == 0, "an answer to a ping of this size")

    def test_a_queue_that_is_busy_at_the_start_is_waited_for(self):
        self.appliance.stop()
        self.appliance.uninstall()
        with held_queue(self.appliance.gate, "outside", 1):
            self.appliance.launch()
            eventually(lambda: self.appliance.attached() == ["inside", "outside"], "XDP on both ports")
            time.sleep(0.5)  # the poller tries it again and again
        self.appliance.warm_up()


class OneArm(Queues, LiveTest):
    form = "one-arm"


if __name__ == "__main__":
    main()
