"""Tests a leader that is disconnected, frozen or out of disk space. No client waits long for it, and an abandoned write is not applied
later."""
import os
import secrets
import shutil
import signal
import threading
import time

from lab.appliance import eventually, main, measured
from lab.cluster import Cluster, ClusterTest
from lab.surroundings import Disk
from lab.suspension import suspend

PATIENCE_S = 1.5  # the longest time between two acknowledged writes of a client
DISK_MIB = 300
PAUSE_S = 0.05  # between writes: there are at most 4096 accounts


class Client(threading.Thread):
    """Creates accounts at one node. With a key it repeats each until it is done, without one it sends each once."""

    def __init__(self, node, has_key):
        super().__init__(daemon=True)
        self._node, self._has_key, self._enough = node, has_key, threading.Event()
        self._family = secrets.token_hex(4)
        self.acknowledged, self.refusals, self.gap_s = [], [], 0.0
        self.start()

    def run(self):
        number, last = 0, time.monotonic()
        while not self._enough.wait(PAUSE_S):
            name = f"{self._family}-{number}"
            headers = {"Idempotency-Key": name} if self._has_key else None
            status, body, _ = self._node.api("POST", "/api/v1/service-accounts", {"name": name, "role": "readonly"}, headers)
            if status == 200:
                self.acknowledged.append(name)
                now = time.monotonic()
                last, self.gap_s = now, max(self.gap_s, now - last)
            else:
                self.refusals.append((status, body))
            number += status == 200 or not self._has_key

    def end(self):
        self._enough.set()
        self.join(40)


class Silence(ClusterTest):
    @classmethod
    def make(cls):
        cls.disks = {}

        def prepare(node):
            cls.disks[node] = disk = Disk(node.prefix, DISK_MIB)
            cls.addClassCleanup(disk.close)
            node.config["paths"]["state"] = str(disk.path / "state")
            node.config["storage"]["free_space_min_mib"] = DISK_MIB // 4

        return Cluster("cz", prepare=prepare)

    def setUp(self):
        self.leader = self.cluster.leader()
        self.others = [node for node in self.nodes if node is not self.leader]

    def go_on(self, clients, count=5):
        wanted = [(client, len(client.acknowledged) + count) for client in clients]
        eventually(lambda: all(len(client.acknowledged) >= enough for client, enough in wanted), "every client writes")

    def live_through(self, what, fall_silent, speak, nodes):
        clients = [Client(node, has_key) for node in nodes for has_key in (False, True) for _ in range(2)]
        self.go_on(clients)
        fall_silent()
        eventually(lambda: any((info := node.info()) and info["is_leader"] for node in self.others), "another one leads")
        self.go_on(clients)
        speak()
        self.cluster.leader()
        self.go_on(clients)
        for client in clients:
            client.end()
        measured(f"{what}: a client waited {max(client.gap_s for client in clients):.2f} s at most; "
                 f"refused {[refusal for client in clients for refusal in client.refusals]}")
        self.assertLess(max(client.gap_s for client in clients), PATIENCE_S)
        for client in clients:
            self.await_writes_of(client)
        status, accounts, _ = self.leader.api("GET", "/api/v1/service-accounts")
        self.assertEqual(status, 200)
        names = [each["name"] for each in accounts]
        self.assertEqual(len(names), len(set(names)), "none twice")

    def test_a_leader_that_is_cut_off(self):
        self.live_through("cut off", lambda: self.cluster.cut(self.leader), lambda: self.cluster.heal(self.leader), self.others)

    def test_a_leader_that_is_frozen_and_thaws_with_requests_in_its_queue(self):
        pid, late = self.leader.daemon.pid, []

        def ask():
            name = secrets.token_hex(4)
            late.append((name, self.leader.api("POST", "/api/v1/service-accounts", {"name": name, "role": "readonly"})[0]))

        asking = [threading.Thread(target=ask, daemon=True) for _ in range(4)]

        def freeze():
            suspend(pid)
            for each in asking:
                each.start()

        def thaw():
            os.kill(pid, signal.SIGCONT)
            begin = time.monotonic()
            for each in asking:
                each.join(40)
            self.assertLess(time.monotonic() - begin, PATIENCE_S, "who asked the frozen one itself has an answer")

        self.live_through("frozen", freeze, thaw, self.others)
        names = self.accounts(self.leader)
        self.assertEqual([name for name, status in late if status == 200 and name not in names], [])

    def test_a_leader_whose_disk_is_full_transfers_leadership_before_it_answers(self):
        disk = self.disks[self.leader]
        self.assertGreater(shutil.disk_usage(disk.path).free >> 20, DISK_MIB // 4)
        self.live_through("full disk", disk.fill, disk.make_room, self.nodes)


if __name__ == "__main__":
    main()
