"""Tests port and neighbour faults under a download and 100 pings a second. Packets must pass again within a second, and /ready must be
accurate. Each fault occurs once, and NW_SOAK adds 200 random ones. NW_SEED repeats a run."""
import os
import time

from lab.appliance import Appliance, LiveTest, main, measured
from lab.traffic import Download, Pings, ReadyWatch
from links import Links

BACK_S = 1.0
SOAK_COUNT = 200 if os.environ.get("NW_SOAK") else 0
SEED = int(os.environ.get("NW_SEED", "14"))


class EveryLink:
    """The test; the form comes from the subclass."""
    form = ""
    appliance: Appliance

    @classmethod
    def make(cls) -> Appliance:
        return Appliance(f"links-{cls.form}", cls.form, flow_lines=1 << 16, timeouts={"icmp_secs": 2})

    def settle(self, what: str) -> float:
        """Measures how long old and new flows take to pass again, and how long /ready takes to report it."""
        since = time.monotonic()
        back = ready = None
        while (back is None or ready is None) and time.monotonic() < since + 10 * BACK_S:
            time.sleep(0.01)
            back, ready = back or self.pings.passes_since(since), ready or self.ready.ready_since(since)
        took = (back or time.monotonic()) - since
        said = (ready or time.monotonic()) - max(since, back or 0)
        if took > BACK_S or said > BACK_S:
            self.faults.append(f"{what}: packets after {took:.2f} s, /ready {said:.2f} s after them: "
                               f"{self.ready.answers[-1][2] if ready is None else ''}")
        return took

    def test_packets_pass_again_within_a_second_of_every_mishap(self) -> None:
        links = Links(self.appliance, SEED)
        self.faults: list[str] = []
        self.ready = ReadyWatch(self.appliance)
        self.pings = Pings(self.appliance.client)
        download = Download(self.appliance.client, self.appliance.internet)
        self.settle("the start")
        names = list(links.all)
        took: dict[str, float] = {}
        for name in names:
            links.all[name]()
            took[name] = self.settle(name)
        measured(", ".join(f"{name} {seconds:.2f} s" for name, seconds in took.items()))
        longest = 0.0
        for number in range(SOAK_COUNT):
            name = links.random.choice(names)
            links.all[name]()
            if links.random.random() < 0.7 or number == SOAK_COUNT - 1:  # the next may come before packets pass
                longest = max(longest, self.settle(f"{number}: {name}"))
        download.expect_progress()
        for each in (self.pings, self.ready, download):
            each.end()
        deceived = self.ready.deceived_s(self.pings.silences(0.3))
        measured(f"{self.form}: {SOAK_COUNT} more at random: back after {longest:.2f} s at most; /ready said yes for "
                 f"{deceived:.2f} s at most while nothing passed; {8 * download.received >> 20} MiB over "
                 f"{download.connections} connections")
        self.assertEqual(self.faults, [])
        self.assertEqual(download.fault, "")
        self.assertLessEqual(deceived, BACK_S)


class TwoArm(EveryLink, LiveTest):
    form = "two-arm"


class OneArm(EveryLink, LiveTest):
    form = "one-arm"


if __name__ == "__main__":
    main()
