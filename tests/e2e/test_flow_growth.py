"""The flow table grows under traffic, and stays as large through restarts. The poller fills in its tags."""
import json
import os
import re
import signal
import socket
import struct
import subprocess
import time

from lab.appliance import Appliance, LiveTest, eventually, main, measured
from lab.hosts import FAR
from lab.traffic import Download, checksum

INITIAL_ENTRIES, MAX_ENTRIES = 1024, 16384
BURST_COUNT = 32


class Growth(LiveTest):
    appliance: Appliance

    @classmethod
    def make(cls) -> Appliance:
        return Appliance("growth", flow_lines=INITIAL_ENTRIES, flow_lines_max=MAX_ENTRIES, timeouts={"icmp_secs": 600})

    def setUp(self) -> None:
        with self.appliance.client.entered():
            self.pings = self.enterContext(socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP))
        self.pings.settimeout(10)
        self.flow_count = self.packet_count = 0

    def metric(self, name: str) -> int:
        found = re.search(rf"^{name}(?:{{[^}}]*}})? (\S+)$", self.appliance.http("/metrics")[1], re.MULTILINE)
        return int(float(found[1])) if found else 0

    def ping(self, flows: range) -> None:
        """Each identifier is a flow; a request without its answer ends the test."""
        for first in flows[::BURST_COUNT]:
            burst = range(first, min(first + BURST_COUNT, flows.stop))
            for identifier in burst:
                packet = struct.pack("!BBHHH", 8, 0, 0, identifier, 0)
                self.pings.sendto(packet[:2] + struct.pack("!H", checksum(packet)) + packet[4:], (FAR, 0))
            self.assertEqual(sorted(struct.unpack("!H", self.pings.recv(256)[24:26])[0] for _ in burst), list(burst))
        self.packet_count += len(flows)

    def fill_until(self, lines: int) -> None:
        """Adds flows up to 51 % of each size, and keeps all of them busy until the entries have moved."""
        while (size := self.metric("dp_flow_table_capacity")) < lines:
            self.flow_count = size * 51 // 200
            give_up = time.monotonic() + 20
            while self.metric("dp_flow_table_capacity") == size or self.appliance.dump("config")[0]["value"]["flows_move"]:
                self.assertLess(time.monotonic(), give_up, f"it stays at {size} lines")
                for _ in range(1 + 4000 // self.flow_count):
                    self.ping(range(self.flow_count))

    def check_no_flow_restarted(self) -> None:
        before = self.appliance.count("forwarded_in_xdp")
        self.ping(range(self.flow_count))
        self.assertGreaterEqual(self.appliance.count("forwarded_in_xdp") - before, 2 * self.flow_count)
        self.assertAlmostEqual(self.appliance.ctl("status")["dataplane"]["active_flows"], self.flow_count + 2, delta=2)

    def test_no_flow_notices(self) -> None:
        appliance = self.appliance
        download = Download(appliance.client, appliance.internet)
        self.addCleanup(download.end)
        self.fill_until(4 * INITIAL_ENTRIES)
        self.check_no_flow_restarted()
        self.assertTrue(any(line["value"]["sequence"] for line in appliance.dump("flow_table_3")))

        appliance.stop()
        appliance.start()
        self.fill_until(8 * INITIAL_ENTRIES)
        poller = appliance.poller_pid()
        os.kill(poller, signal.SIGKILL)
        eventually(lambda: appliance.poller_pid() not in (0, poller), "another poller")
        self.check_no_flow_restarted()
        self.fill_until(MAX_ENTRIES)
        self.flow_count = MAX_ENTRIES * 51 // 200
        self.ping(range(self.flow_count))
        self.check_no_flow_restarted()
        download.expect_progress()
        self.assertEqual(appliance.dump("config")[0]["value"]["flow_bits_wanted"], MAX_ENTRIES.bit_length())
        self.assertEqual(self.metric("dp_flow_table_capacity"), MAX_ENTRIES)
        measured(f"{self.packet_count} requests of up to {self.flow_count} flows were answered over four doublings")

        appliance.stop()
        self.assertEqual(appliance.uninstall().returncode, 0)
        self.assertEqual(appliance.pins(), [])


class Tags(LiveTest):
    @classmethod
    def make(cls) -> Appliance:
        return Appliance("tags")

    def last_tags(self) -> int:
        """The eight tags at the end of the table. 0 means that they are unknown."""
        key = struct.pack("<I", self.appliance.dump("config")[0]["value"]["flow_line_mask"] // 8 + 1)
        words = ["bpftool", "-j", "map", "lookup", "pinned", self.appliance.bpffs / "flow_tags", "key", *map(str, key)]
        return json.loads(subprocess.check_output(words))["formatted"]["value"]

    def test_tags_are_filled_in_and_a_stopped_poller_clears_them(self) -> None:
        eventually(self.last_tags, "the tags are known")
        poller = self.appliance.poller_pid()
        self.appliance.daemon.kill()
        os.kill(poller, signal.SIGTERM)
        eventually(lambda: not self.last_tags(), "the tags are unknown")
        self.appliance.start()
        eventually(self.last_tags, "the tags are known again")


if __name__ == "__main__":
    main()
