"""Tests machines without a clock battery. They first boot in the year 2000, and NTP sets their clocks minutes later."""
import subprocess
import time
from pathlib import Path

from lab.appliance import ALLOW_ALL, Appliance, LiveTest, eventually, main, measured
from lab.cluster import Cluster, ClusterTest, Writer
from lab.surroundings import Surroundings

BEGINNING_S = 946_684_860
DAY_S = 86_400


def lose_time(node):
    node.gate = Surroundings(node.gate.namespace)
    node.gate.turn_clock(BEGINNING_S - int(time.time()))


class Alone(LiveTest):
    @classmethod
    def make(cls):
        appliance = Appliance("battery", start=False)
        lose_time(appliance)
        return appliance

    def complaint(self):
        """Returns the certificate error of curl, whose clock is right, or "" if curl accepts the certificate."""
        return self.appliance.gate.run("curl", "-sS", "--max-time", "5", "--cacert", self.tls / "ca.crt", "-o", "/dev/null",
                                       "https://127.0.0.1:8443/health").stderr

    def lasts(self, days):
        return subprocess.run(["openssl", "x509", "-in", self.tls / "node.crt", "-noout", "-checkend", str(days * DAY_S)],
                              capture_output=True).returncode == 0

    def test_https_is_good_once_the_clock_is_right(self):
        self.tls = Path(self.appliance.config["paths"]["state"]) / "http-tls"
        self.appliance.start()
        ca = (self.tls / "ca.crt").read_text()
        self.appliance.gate.turn_clock(0)
        begin = time.monotonic()
        eventually(lambda: self.lasts(80) and not self.lasts(100), "renewed for 90 days", 30)
        eventually(lambda: not self.complaint(), "curl takes it")
        measured(f"HTTPS is good {time.monotonic() - begin:.1f} s after the clock is")
        self.assertEqual((self.tls / "ca.crt").read_text(), ca)


class Together(ClusterTest):
    @classmethod
    def make(cls):
        return Cluster("battery-c", prepare=lose_time)

    def await_ready(self):
        for node in self.nodes:
            eventually(lambda node=node: node.http("/ready")[0] == 200, "ready", 30)

    def test_a_cluster_created_in_2000_survives_its_clocks_being_set_one_by_one(self):
        self.cluster.leader().apply(ALLOW_ALL)
        for node in self.nodes:
            node.gate.turn_clock(0)
            time.sleep(1)
        begin = time.monotonic()
        self.await_ready()
        measured(f"all are ready {time.monotonic() - begin:.1f} s after the last clock is right")
        # New connections use the new certificates.
        for node in self.nodes:
            node.stop()
        for node in self.nodes:
            node.launch()
        self.await_ready()
        writer = Writer(self.nodes)
        eventually(lambda: len(writer.acknowledged) >= 5, "writes")
        writer.end()
        self.await_writes_of(writer)


if __name__ == "__main__":
    main()
