"""Runs 30 members as processes in namespaces, to confirm the simulator's results over UDP, TCP and TLS."""
import secrets
import socket
import unittest

from lab.appliance import eventually, main
from lab.fabric_members import PORT, Lan, Member, address_of, await_whole

COUNT = 30
ETH_P_ALL = 3
HEADERS_BYTES = 14 + 20 + 8


class Processes(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.lan = cls.enterClassContext(Lan("fabric", COUNT + 1))
        cls.lan.drop(COUNT - 1, "meta l4proto udp")
        cls.members = [Member(cls.lan, index, "tcp" if index == COUNT - 2 else "udp") for index in range(COUNT)]

    def setUp(self) -> None:
        await_whole(self.members)

    def await_value(self, key: str, value: str) -> None:
        eventually(lambda: all(each.ask(f"get {key}") == value for each in self.members), f"all read {key}", 60)

    def test_events_and_entries_reach_all_also_from_members_without_udp(self) -> None:
        for index in (0, COUNT - 2, COUNT - 1):
            value = secrets.token_hex(4000)
            self.assertEqual(self.members[index].ask(f"put large {value}"), "done")
            self.assertEqual(self.members[index].ask(f"emit token.revoked of-{index}"), "done")
            self.await_value("large", value)
            eventually(lambda index=index: all(each.times_of(f"event of-{index}") for each in self.members), "all hear it", 60)
        self.assertEqual(self.lan.hosts[COUNT - 2].run("ss", "-Huan").stdout, "")

    def test_a_capture_shows_nothing_and_its_replay_is_counted(self) -> None:
        with self.lan.switch.entered():
            tap = self.enterContext(socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)))
        tap.bind(("p5", ETH_P_ALL))
        tap.settimeout(30)
        self.members[0].ask("put secret a-marked-value")
        packets: list[bytes] = []
        datagrams: list[bytes] = []
        while len(datagrams) < 10 or self.members[5].ask("get secret") != "a-marked-value":
            packets.append(packet := tap.recv(1 << 16))
            if packet[23] == socket.IPPROTO_UDP and packet[30:34] == socket.inet_aton(address_of(5)):
                datagrams.append(packet[HEADERS_BYTES:])
        for secret in (b"marked", Member.KEY.encode(), bytes.fromhex(Member.KEY)):
            self.assertNotIn(secret, b"".join(packets))
        before = self.members[5].status()["replayed"]
        with self.lan.hosts[COUNT].socket(socket.SOCK_DGRAM) as outsider:
            for datagram in datagrams:
                outsider.sendto(datagram, (address_of(5), PORT))
        eventually(lambda: self.members[5].status()["replayed"] > before, "the replay is refused")

    def test_another_key_opens_no_stream(self) -> None:
        def was_sent_away() -> bool:
            return "TIME-WAIT" in self.lan.hosts[0].run("ss", "-Htan", "dst", address_of(COUNT)).stdout + \
                self.lan.hosts[COUNT].run("ss", "-Htan").stdout
        outsider = Member(self.lan, COUNT, key=secrets.token_hex(32))
        self.addCleanup(outsider.kill)
        eventually(was_sent_away, "its stream has ended")
        self.assertEqual(outsider.status()["up"], 0)
        self.assertEqual([each.status()["foreign"] for each in self.members[:3]], [0] * 3)

    def test_one_that_is_killed_is_missed_and_catches_up_before_it_says_so(self) -> None:
        self.members.pop(1).kill()
        await_whole(self.members)
        self.members[0].ask("emit token.revoked meanwhile")
        eventually(lambda: all(each.times_of("event meanwhile") for each in self.members), "all hear it", 60)
        self.members.insert(1, back := Member(self.lan, 1))
        eventually(lambda: back.status()["caught_up"], "it is caught up", 60)
        self.assertEqual(len(back.times_of("event meanwhile")), 1)


if __name__ == "__main__":
    main()
