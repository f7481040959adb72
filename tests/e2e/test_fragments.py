"""Tests IP fragments between real stacks, under policy and in any order, and that ARP reveals no inside address to the outside."""
import contextlib
import itertools
import socket
import struct
import threading
import time

from lab.appliance import Appliance, LiveTest, eventually, main, measured, policy_of, rule, shell
from lab.hosts import APPLIANCE, CLIENT, FAR, SERVER, Host, UdpServer, ask_udp

INSIDE = "10.0.0.1"
OTHER_CLIENT = "10.0.0.3"
LONG = 4000
# The flood's destination. A host with this address would keep incomplete datagrams for 30 s, and at 4 MiB of them
# would stop reassembling others.
NOBODY = "198.51.100.99"
POLICY = policy_of(rule("ping", "allow", proto="icmp", icmp_types=[8], icmp_codes=[0]),
                   rule("dns", "allow", proto="udp", dst_ports=[53]))
REMEMBERED_DATAGRAMS = 1024  # by the poller: docs/reference/limits.md
ETHERTYPE_ARP, ETHERTYPE_IP = 0x0806, 0x0800


def fragments_of(source: str, identification: int, payload: bytes, destination: str = FAR) -> list[bytes]:
    """A UDP datagram to port 53 in two fragments, as raw IPv4 packets; the kernel adds length and checksum."""
    datagram = struct.pack("!HHHH", 5353, 53, 8 + len(payload), 0) + payload
    header = (0x45, 0, 0, identification)
    addresses = (64, socket.IPPROTO_UDP, 0, socket.inet_aton(source), socket.inet_aton(destination))
    return [struct.pack("!BBHHHBBH4s4s", *header, place, *addresses) + part
            for place, part in ((0x2000, datagram[:1480]), (1480 // 8, datagram[1480:]))]


def wire(host: Host, ethertype: int) -> socket.socket:
    with host.entered():
        made = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ethertype))
        made.bind(("eth0", ethertype))
    made.settimeout(1)
    return made


def answers_arp(host: Host, address: str) -> bool:
    """Returns whether a broadcast ARP request for `address` is answered within a second."""
    with wire(host, ETHERTYPE_ARP) as line:
        mac = line.getsockname()[4]
        question = struct.pack("!HHBBH6s4s6s4s", 1, ETHERTYPE_IP, 6, 4, 1, mac, socket.inet_aton(SERVER), bytes(6),
                               socket.inet_aton(address))
        line.send(b"\xff" * 6 + mac + struct.pack("!H", ETHERTYPE_ARP) + question)
        give_up = time.monotonic() + 1
        while time.monotonic() < give_up:  # other ARP traffic arrives meanwhile
            with contextlib.suppress(TimeoutError):
                frame = line.recv(100)
                if frame[20:22] == b"\x00\x02" and frame[28:32] == socket.inet_aton(address):
                    return True
        return False


class Fragments(LiveTest):
    @classmethod
    def make(cls) -> Appliance:
        return Appliance("fragments", policy=POLICY)

    def server(self) -> socket.socket:
        made = self.appliance.internet.socket(socket.SOCK_DGRAM, (FAR, 53))
        self.addCleanup(made.close)
        return made

    def raw(self) -> socket.socket:
        with self.appliance.client.entered():
            return socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)

    def test_a_ping_of_4000_bytes_comes_back(self) -> None:
        done = self.appliance.client.run("ping", "-s", LONG, "-c", "5", "-i", "0.05", "-W", "2", FAR)
        self.assertIn("5 received", done.stdout)

    def test_a_long_question_and_a_long_answer_arrive(self) -> None:
        server, question, answer = self.server(), bytes(range(250)) * 16, b"answer" * 700

        def serve() -> None:
            for _ in range(2):
                asked, peer = server.recvfrom(65536)
                server.sendto(answer[:LONG] + asked[-6:], peer)

        threading.Thread(target=serve, daemon=True).start()
        client = self.appliance.client.socket(socket.SOCK_DGRAM)
        with client:
            for asked in (b"short!", question):
                client.sendto(asked, (FAR, 53))
                self.assertEqual(client.recv(65536), answer[:LONG] + asked[-6:])

    def test_of_a_denied_datagram_no_fragment_leaves(self) -> None:
        with wire(self.appliance.internet, ETHERTYPE_IP) as line, \
                self.appliance.client.socket(socket.SOCK_DGRAM) as client:
            client.sendto(b"forbidden" * 444, (FAR, 69))
            client.sendto(b"the end", (FAR, 53))
            seen = b""
            while b"the end" not in seen:
                seen = line.recv(2000)
                self.assertNotIn(b"forbidden", seen)

    def test_reordered_fragments_of_two_clients_with_one_identification_are_reassembled(self) -> None:
        shell(f"ip -n {self.appliance.client.namespace} address add {OTHER_CLIENT}/24 dev eth0")
        server = self.server()
        sent = {b"a" * 2000, b"b" * 2000}
        (first, second), (other_first, other_second) = (
            fragments_of(source, 4711, payload) for source, payload in zip((CLIENT, OTHER_CLIENT), sorted(sent), strict=True))
        with self.raw() as raw:
            for fragment in (second, other_second, other_first, first):
                raw.sendto(fragment, (FAR, 0))
        self.assertEqual({server.recv(65536) for _ in sent}, sent)

    def test_a_flood_of_fragments_keeps_no_new_flow_out(self) -> None:
        server, over = UdpServer(self.appliance.internet, 53), threading.Event()
        self.addCleanup(server.close)

        def orphans() -> int:
            """Counts the fragments that the poller dropped for lack of a first one. Only the flood has such."""
            return int(self.appliance.count("dropped_fragment", "poller"))

        def flood() -> None:
            with self.raw() as raw:
                for number in itertools.cycle(range(1, 65536)):
                    if over.is_set():
                        return
                    for fragment in fragments_of(CLIENT, number, bytes(1500), NOBODY)[number % 2:]:  # half lack the first
                        raw.sendto(fragment, (NOBODY, 0))

        full = orphans() + REMEMBERED_DATAGRAMS
        sender = threading.Thread(target=flood)
        sender.start()
        try:
            eventually(lambda: orphans() > full, "the flood reaches the poller and fills its tables")
            before = orphans()
            begin = time.monotonic()
            for number in range(50):
                with self.appliance.client.socket(socket.SOCK_DGRAM) as client:
                    ask_udp(client, (FAR, 53), f"question {number}")
            seconds = time.monotonic() - begin
            dropped = orphans() - before
        finally:
            over.set()
            sender.join()
        self.assertGreater(dropped, 0, "the flood stopped before the new flows began")
        measured(f"50 new flows in {seconds:.2f} s beside {dropped} dropped fragments")

    def test_arp_for_an_inside_address_is_not_answered_outside(self) -> None:
        internet = self.appliance.internet
        eventually(lambda: answers_arp(internet, APPLIANCE), "an answer for the outside address")
        self.assertFalse(answers_arp(internet, INSIDE))


if __name__ == "__main__":
    main()
