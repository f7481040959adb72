"""Disks that fill up or slow down and clocks that jump, under one node of a real cluster: it says so, nobody else minds."""
import itertools
import threading
import time
import unittest
from datetime import UTC, datetime, timedelta

from lab.appliance import ALLOW_ALL, eventually, main, measured
from lab.cluster import Cluster, Pings
from lab.surroundings import Disk, Surroundings

FREE_MIN_MIB = 64
DISK_MIB = 400
HOUR_S, DAY_S = 3600, 86400

class PoliteWriter(threading.Thread):
    """Creates accounts one after the other through `nodes` in turn; what is refused is asked again a second later."""

    def __init__(self, family, nodes):
        super().__init__(daemon=True)
        self._family, self._nodes, self._enough = family, nodes, threading.Event()
        self.acknowledged, self.answers = [], []  # of each write: every status until 200
        self.start()

    def run(self):
        for number in range(4000):
            node, name = self._nodes[number % len(self._nodes)], f"{self._family}-{number}"
            answers = []
            while not answers or answers[-1] not in (200, 409):  # 409: it took effect although its answer was lost
                if answers and self._enough.wait(1):
                    return
                answers.append(node.api("POST", "/api/v1/service-accounts", {"name": name, "role": "readonly"})[0])
            self.acknowledged.append(name)
            self.answers.append(answers)
            if self._enough.wait(0.02):
                return

    def goes_on(self, count=10):
        before = len(self.acknowledged)
        eventually(lambda: len(self.acknowledged) >= before + count, "writes go on", 60)

    def end(self):
        self._enough.set()
        self.join(60)


class Surrounded(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.disks = {}

        def prepare(node):
            cls.disks[node] = disk = Disk(node.prefix, DISK_MIB)
            cls.addClassCleanup(disk.close)
            node.gate = Surroundings(node.gate.namespace)
            node.config["paths"]["state"] = str(disk.path / "state")
            node.config["storage"]["free_space_min_mib"] = FREE_MIN_MIB
            node.config["cluster"]["profile"] = "reference"

        cls.cluster = cls.enterClassContext(Cluster("dk", prepare=prepare))
        cls.nodes = cls.cluster.nodes
        cls.cluster.leader().apply(ALLOW_ALL)
        for node in cls.nodes:
            node.warm_up()

    def setUp(self):
        for node in self.nodes:
            self.disks[node].make_room()
            node.gate.slow_disk(0)
            node.gate.turn_clock(0)
            if not node.is_running():
                node.start()
        for node in self.nodes:
            eventually(lambda node=node: node.http("/ready")[0] == 200, "ready", 60)

    def tearDown(self):
        result = self._outcome.result
        if any(test is self for test, _ in result.failures + result.errors):
            for node in self.nodes:
                print(f"--- log of {node.prefix}\n{node.http('/ready')}\n{node.log()[-4000:]}---", flush=True)

    def accounts(self, node):
        status, body, _ = node.api("GET", "/api/v1/service-accounts?consistency=local")
        return {each["name"] for each in body} if status == 200 else set()

    def await_writes_of(self, writer):
        for node in self.nodes:
            eventually(lambda node=node: set(writer.acknowledged) <= self.accounts(node),
                       f"every acknowledged write on node {node.number}", 60)

    def raft_id(self, node):
        return next(each["raft_id"] for each in node.info()["nodes"] if each["is_self"])

    def metric(self, node, name):
        _, page = node.http("/metrics")
        return next(float(line.split()[-1]) for line in page.splitlines() if line.startswith(name + " "))

    def offset_s(self, observer, node):
        return next(each["clock_offset_ms"] for each in observer.info()["nodes"]
                    if each["endpoint"] == f"{node.address}:9600") / 1000

    def failing(self, node, name, patience_s=40):
        """The detail of a check that fails; packets do not depend on it."""
        detail = eventually(lambda: not (check := node.check(name))[0] and check[1], f"check {name} fails", patience_s)
        self.assertEqual(node.http("/ready")[0], 503)
        eventually(lambda: node.api("GET", "/ready/dataplane")[0] == 200, "the dataplane is ready")
        return detail

    def test_a_follower_with_a_full_disk_holds_up_nobody_and_catches_up_by_itself(self):
        follower = self.cluster.followers()[0]
        pid, pings = follower.daemon.pid, Pings(follower)
        self.disks[follower].fill()
        self.assertRegex(self.failing(follower, "storage"), r"storage full: \d+ bytes")
        writer = PoliteWriter("follower", [node for node in self.nodes if node is not follower])
        writer.goes_on(50)
        status, body, _ = follower.api("POST", "/api/v1/service-accounts", {"name": "its-own", "role": "readonly"})
        self.assertIn(status, (200, 507), body)
        writer.end()
        lacks = len(set(writer.acknowledged) - self.accounts(follower))
        self.disks[follower].make_room()
        begin = time.monotonic()
        self.await_writes_of(writer)
        measured(f"its own write was answered {status}; it lacked {lacks} of {len(writer.acknowledged)} writes and had "
                 f"them {time.monotonic() - begin:.2f} s after there was room")
        self.assertEqual((follower.daemon.pid, follower.is_running()), (pid, True))
        self.assertEqual(pings.end()[1], 0, "lost pings")

    def test_a_leader_with_a_full_disk_hands_over_and_nothing_is_lost(self):
        leader = self.cluster.leader()
        raft_id = self.raft_id(leader)
        writer = PoliteWriter("leader", self.nodes)
        writer.goes_on()
        begin = time.monotonic()
        self.disks[leader].fill()
        eventually(lambda: not (info := leader.info())["is_leader"] and info["leader"], "another one leads")
        took = time.monotonic() - begin
        writer.goes_on(50)
        self.failing(leader, "storage")
        self.assertTrue(leader.is_running(), "it did not die of it")
        writer.end()
        measured(f"another one led {took:.2f} s after the disk was full; of {len(writer.answers)} writes these were "
                 f"asked again: {[answers for answers in writer.answers if len(answers) > 1]}")
        self.assertLessEqual(max(map(len, writer.answers)), 2, "a write fails once at most")
        self.disks[leader].make_room()
        self.await_writes_of(writer)
        leader.daemon.kill()
        leader.start()
        self.assertEqual(self.raft_id(leader), raft_id, "its records are as good as they were")
        self.await_writes_of(writer)

    def test_a_node_that_is_killed_on_a_full_disk_starts_on_it_again(self):
        follower = self.cluster.followers()[0]
        raft_id = self.raft_id(follower)
        self.disks[follower].fill()
        self.failing(follower, "storage")
        follower.daemon.kill()
        follower.launch()
        eventually(lambda: follower.check("cluster") and follower.check("cluster")[0], "it follows", 40)
        self.assertEqual(self.raft_id(follower), raft_id)

    def test_a_leader_with_a_slow_disk_hands_over(self):
        leader = self.cluster.leader()
        # Several through each node, so that some are always under way when leadership changes hands.
        writers = [PoliteWriter(f"slow-{n}", [self.nodes[n % 3]]) for n in range(9)]
        for writer in writers:
            writer.goes_on()
        leader.gate.slow_disk(800)
        begin = time.monotonic()
        is_ok, detail = eventually(lambda: (check := leader.check("storage"))[1] and check, "it says so", 60)
        self.assertEqual((is_ok, detail[:9]), (True, "slow disk"), "a warning")
        eventually(lambda: not leader.info()["is_leader"], "another one leads", 120)
        measured(f"another one led {time.monotonic() - begin:.1f} s after the disk had become slow")
        for writer in writers:
            writer.goes_on()
        for writer in writers:
            writer.end()
        leader.gate.slow_disk(0)
        refused = [answers for writer in writers for answers in writer.answers if len(answers) > 1]
        self.assertEqual(refused, [], "slow, but none refused")
        for writer in writers:
            self.await_writes_of(writer)

    def mint_and_use(self, minutes):
        """A token that the leader makes counts on every node, whatever one clock says: none is over, none comes from the future."""
        status, account, _ = self.nodes[0].api("POST", "/api/v1/service-accounts",
                                               {"name": f"minted-{time.monotonic_ns()}", "role": "readonly"})
        self.assertEqual(status, 200, account)
        status, minted, _ = self.nodes[0].api("POST", f"/api/v1/service-accounts/{account['id']}/tokens",
                                              {"ttl": f"{minutes}m"})
        self.assertEqual(status, 200, minted)
        for each in self.nodes:
            eventually(lambda each=each: each.answer_to(minted["token"]) == "200", f"node {each.number} takes the token")

    def live_with(self, node, jump_s):
        """The clock of `node` jumps, and back again; nobody but `node` notices."""
        leader, terms = self.cluster.leader(), [each.info()["term"] for each in self.nodes]
        pings = [Pings(each) for each in self.nodes]
        writer = PoliteWriter(f"clock{jump_s}", self.nodes)
        writer.goes_on()
        node.gate.turn_clock(jump_s)
        detail = self.failing(node, "clock")
        self.assertAlmostEqual(self.metric(node, "clock_offset_seconds"), jump_s, delta=5)
        for other in (each for each in self.nodes if each is not node):
            self.assertTrue(other.check("clock")[0], "the majority is right")
            eventually(lambda other=other: abs(self.offset_s(other, node) - jump_s) < 5, "others see how wrong it is")
        self.mint_and_use(minutes=30)
        writer.goes_on(50)
        self.assertEqual([each.info()["term"] for each in self.nodes], terms, "no election")
        self.assertIs(self.cluster.leader(), leader)
        node.gate.turn_clock(0)
        begin = time.monotonic()
        eventually(lambda: node.check("clock")[0], "the clock is right again", 40)
        measured(f"'{detail}'; terms {terms} throughout; right again after {time.monotonic() - begin:.1f} s")
        writer.end()
        self.await_writes_of(writer)
        self.assertEqual([answers for answers in writer.answers if len(answers) > 1], [], "refused writes")
        self.assertEqual([ping.end()[1] for ping in pings], [0, 0, 0], "lost pings")

    def test_a_clock_that_is_an_hour_ahead_costs_no_term_and_no_packet(self):
        self.live_with(self.cluster.followers()[0], HOUR_S)

    def test_a_leader_whose_clock_is_a_day_behind_goes_on_leading(self):
        self.live_with(self.cluster.leader(), -DAY_S)

    def test_an_answer_is_remembered_by_the_time_of_the_majority(self):
        leader = self.cluster.leader()
        for node in self.cluster.followers():
            node.gate.turn_clock(HOUR_S)

        def create(name):
            status, account, _ = leader.api("POST", "/api/v1/service-accounts", {"name": name, "role": "readonly"},
                                            {"Idempotency-Key": name})
            self.assertEqual(status, 200, account)
            return account

        later = datetime.now(UTC) + timedelta(seconds=HOUR_S / 2)
        names = (f"once-{number}" for number in itertools.count())
        first = eventually(lambda: datetime.fromisoformat((account := create(next(names)))["created_at"]) > later
                           and account, "the leader takes the others' time")
        # Dated by the leader's own clock, the first answer would be an hour old at once.
        self.assertEqual(create(first["name"]), first)
        for node in self.cluster.followers():
            node.gate.turn_clock(0)
        eventually(lambda: leader.check("clock")[0], "the clocks agree again", 40)


if __name__ == "__main__":
    main()
