"""Applies the same faults to one gateway and to a pair, and expects that the pair serves at least the same clients.

A case names each fault with the nodes that have it. The single gateway gets all of them. The first tier runs a sample. With
NW_SOAK, every fault occurs at each node and at both, and NW_SEED chooses the combinations of two faults.
"""
import contextlib
import itertools
import os
import random
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from faults import FAULTS
from lab.appliance import eventually, main, measured
from lab.hosts import FAR
from lab.pair_traffic import Repeater
from office_site import PORT, SERVICES, WITHDRAWN_PORT, Site, policy

IS_SOAK = bool(os.environ.get("NW_SOAK"))
TAKEOVER_S, IN_SYNC_S, SHARING_S, LONGEST_IMPORT_S = 5, 30, 1, 5.5
ROUND_COUNT = 1 if IS_SOAK else 6  # The first tier shares its cores with other tests, so a probe may be repeated.
REPEATABLE = {service for service in SERVICES if service[1] != "open"}
PLACES = {"first": (1,), "second": (2,), "both": (1, 2)}
SAMPLE = [[("guest_carrier", "both"), ("keepalived_killed", "second")], [("late_address", "second")], [("guest_address", "first")]]
# These replace the process that holds the addresses or the priority, so the addresses may move.
MOVING = ("neuwerkd_killed", "keepalived_stopped", "power", "late_address")


def combinations(count):
    placed = list(itertools.product(FAULTS, PLACES))
    pairs = [[one, other] for one, other in itertools.permutations(placed, 2)
             if len({FAULTS[one[0]].part, FAULTS[other[0]].part} - {"all"}) == 2]
    return random.Random(int(os.environ.get("NW_SEED", "1"))).sample(pairs, count)


def passes(host):
    with contextlib.suppress(OSError), host.connect((FAR, WITHDRAWN_PORT), timeout_s=0.2):
        return True
    return False


class Availability(unittest.TestCase):
    sites = None

    @classmethod
    def tearDownClass(cls):
        if cls.sites:
            cls.sites.close()
        cls.sites = None

    def setUp(self):
        cls = type(self)
        if not cls.sites:
            cls.sites = contextlib.ExitStack()
            cls.single, cls.pair = (cls.sites.enter_context(Site(name, name == "pair")) for name in ("single", "pair"))

    def on_both_sites(self, action):
        with ThreadPoolExecutor(2) as pool:
            return list(pool.map(action, (self.single, self.pair)))

    def inject(self, case, step):
        def on_site(site):
            for name, place in case:
                for number in PLACES[place] if site.is_pair else (1,):
                    getattr(FAULTS[name], step)(site, site.nodes[number - 1])
        self.on_both_sites(on_site)

    def compare(self, what, at_least=frozenset()):
        """Probes with the neighbour caches as they are, and again with empty ones."""
        for node in (*self.single.gateways, *self.pair.gateways):  # A busy machine loads the programs slowly.
            eventually(lambda node=node: not node.daemon.is_running() or node.http("/health")[0], "neuwerkd has started", 60)
        time.sleep(TAKEOVER_S)
        for _ in range(2):
            single, pair = self.on_both_sites(lambda site: site.working(SERVICES))
            missing = (single | at_least) - pair
            for _ in range(ROUND_COUNT - 1):
                missing -= self.pair.working(missing)
            self.assertEqual(missing, set(), f"{what}; active: {self.pair.active_nodes()}")
            self.on_both_sites(Site.forget_neighbours)
        measured(f"{what}: one gateway serves {len(single)} of {len(SERVICES)}, the pair {len(pair)}")

    def withdraw_port(self):
        """Returns a list that gets an entry for each connection that passes afterwards."""
        active = [node for node in self.pair.nodes if node.number in self.pair.active_nodes() and node.pair_status()]
        passed = []
        for node in active:
            node.apply(policy(PORT))
        for host in (self.pair.client, self.pair.guests) if active else ():
            self.enterContext(contextlib.closing(Repeater(lambda host=host: passes(host) and passed.append(time.monotonic()))))
        return passed

    def run_case(self, case):
        self.pair.first.apply(policy(PORT, WITHDRAWN_PORT))
        for site in (self.single, self.pair):
            eventually(lambda site=site: site.working(REPEATABLE) == REPEATABLE, "all works")
            site.open_connections(5 * ROUND_COUNT)
        time.sleep(SHARING_S)
        changes = self.pair.second.log().count("this node is active")

        self.inject(case, "apply")
        has_healthy_node = len({place for _, place in case}) == 1 and case[0][1] != "both"
        self.compare("with the fault", SERVICES if has_healthy_node else frozenset())
        if IS_SOAK and all(place == "both" and name not in MOVING for name, place in case):
            self.assertEqual(self.pair.second.log().count("this node is active"), changes, "a shared fault has moved the addresses")
        passed = self.withdraw_port()
        if has_healthy_node:  # The other node must get these connections before it takes the addresses back.
            self.pair.open_connections(2 * ROUND_COUNT + 1)
            time.sleep(LONGEST_IMPORT_S)

        self.inject(case[::-1], "heal")
        healed = time.monotonic()
        self.compare("after the healing", SERVICES if has_healthy_node else frozenset())
        for node in self.pair.nodes:
            eventually(lambda node=node: node.pair_status().get("in_sync"), f"node {node.number} is in sync", healed + IN_SYNC_S - time.monotonic())
        self.pair.await_healthy()
        if has_healthy_node:
            eventually(lambda: self.pair.working(REPEATABLE) == REPEATABLE, "the failback has ended")
            self.assertEqual(self.pair.working(SERVICES), SERVICES)
        self.assertEqual(passed, [], "a connection has passed that the current policy denies")

    def check(self, case):
        starts = [len(node.log()) for node in self.pair.nodes]
        try:
            self.run_case(case)
        except Exception as failure:
            for node, start in zip(self.pair.nodes, starts, strict=True):
                failure.add_note(f"node {node.number}: {node.pair_status()}\n{node.log()[start:][-5000:]}")
            self.doCleanups()
            self.tearDownClass()  # The next case gets new sites.
            raise


for each in [[placed] for placed in itertools.product(FAULTS, PLACES)] + combinations(24) if IS_SOAK else SAMPLE:
    setattr(Availability, "test_" + "_and_".join(f"{name}_at_{place}" for name, place in each), lambda self, case=each: self.check(case))

if __name__ == "__main__":
    main()
