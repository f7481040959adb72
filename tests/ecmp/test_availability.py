"""Applies planned work and faults to one node of a zone under load, with a policy that rejects.

Planned work must lose nothing, as on one gateway, which is the control. A drain and a fault may cost only the connections of their node.
The first tier runs a sample. With NW_SOAK, every event occurs with one, two and three nodes.
"""
import contextlib
import os
import shutil
import signal
import time
import unittest
from functools import partial

from lab.active_gateways import ActiveGateways, Gateway, policy
from lab.appliance import main, measured
from lab.network_daemons import ip
from lab.suspension import suspended_thread
from steady_load import DOWNLOADS, SteadyLoad

IS_SOAK = bool(os.environ.get("NW_SOAK"))
DOWNLOAD_COUNT, LOOKUPS_PER_SECOND = (100, 50) if IS_SOAK else (30, 15)
SETTLING_S, FAULT_S = 1, 3


def await_withdrawal(node: Gateway) -> None:
    node.site.await_routes(each for each in node.site.nodes if each is not node)


def pause(duration_s: float, count: int, node: Gateway) -> None:
    for _ in range(count):
        os.kill(node.daemon.pid, signal.SIGSTOP)
        time.sleep(duration_s)
        os.kill(node.daemon.pid, signal.SIGCONT)
        time.sleep(SETTLING_S)


def starve_grants(node: Gateway) -> None:
    with suspended_thread(node.daemon.pid, "nw-grants"):
        time.sleep(2)


def keep_cores_busy(node: Gateway) -> None:
    node.gate.run("bash", "-c", f"for _ in $(seq $(nproc)); do timeout {FAULT_S} sh -c 'while :; do :; done' & done; wait")


def drain(node: Gateway) -> None:
    node.ctl("drain")
    await_withdrawal(node)


def end_drain(node: Gateway) -> None:
    node.ctl("drain", "--undo")


def lose_link(side: str, node: Gateway) -> None:
    switch = node.site.router if side == "inside" else node.site.internet
    ip(switch, f"link set node{node.number} down")
    await_withdrawal(node)
    time.sleep(FAULT_S)
    ip(switch, f"link set node{node.number} up")
    switch.run("sh", "-c", f"ethtool -K node{node.number} gro off; ethtool -K node{node.number} gro on", check=True)


def replace_disk(node: Gateway) -> None:
    node.power_off()
    await_withdrawal(node)
    shutil.rmtree(node.directory / "state")
    node.boot()


def process_id(process: str, node: Gateway) -> int:
    return int(node.poller_pid() if process == "poller" else getattr(node, process).pid)


def hang(process: str, node: Gateway) -> None:
    """A hung announcer leaves the route as it is. neuwerkd replaces a hung poller."""
    os.kill(pid := process_id(process, node), signal.SIGSTOP)
    time.sleep(FAULT_S) if process == "announcer" else await_withdrawal(node)
    if process != "poller":
        os.kill(pid, signal.SIGCONT)


def kill(process: str, node: Gateway) -> None:
    if process == "announcer":
        node.announcer.end(signal.SIGKILL)
    else:
        os.kill(process_id(process, node), signal.SIGKILL)
    if process != "poller":
        getattr(node, process).kill()  # reaps it
        await_withdrawal(node)
        {"daemon": node.launch, "bird": node.start_bird, "announcer": node.start_announcer}[process]()


PLANNED = {"restart": Gateway.restart, "upgrade": Gateway.upgrade, "reload": lambda node: os.kill(node.daemon.pid, signal.SIGHUP),
           "short_pauses": partial(pause, 0.3, 5), "long_pause": partial(pause, 2, 1), "starved_grants": starve_grants,
           "busy_cores": keep_cores_busy, "drain_end": end_drain}
WITHDRAWING = {"drain": lambda node: (drain(node), end_drain(node)), **{f"lost_{side}_link": partial(lose_link, side) for side in ("inside", "outside")},
               **{f"{process}_{how.__name__}": partial(how, process) for how in (kill, hang) for process in ("daemon", "poller", "bird", "announcer")},
               "new_disk": replace_disk}


class Availability(unittest.TestCase):
    sites, node_count = contextlib.ExitStack(), 0

    @classmethod
    def tearDownClass(cls) -> None:
        cls.sites.close()
        cls.node_count = 0

    @classmethod
    def site_with(cls, node_count: int) -> ActiveGateways:
        if cls.node_count != node_count:
            cls.tearDownClass()
            cls.site = cls.sites.enter_context(ActiveGateways("zone", count=node_count))
            cls.site.start(policy("reject", DOWNLOADS))
            if node_count == 1:  # One gateway needs no routing protocol.
                ip(cls.site.router, f"route add default via {cls.site.nodes[0].address} metric 1")
            cls.node_count = node_count
        return cls.site

    def check(self, node_count: int, event: str) -> None:
        site = self.site_with(node_count)
        node = site.nodes[-1]
        if event == "drain_end" and node_count > 1:
            drain(node)
        with SteadyLoad(site, DOWNLOAD_COUNT, LOOKUPS_PER_SECOND) as load:
            time.sleep(SETTLING_S)
            (PLANNED | WITHDRAWING)[event](node)
            node.await_forwarding()
            site.await_routes(site.nodes)
            time.sleep(SETTLING_S)
            (attempts, attempt_count), downloads = load.lost_attempts(), load.lost_downloads()
        measured(f"{node_count} nodes, {event}: of {attempt_count} new connections {dict(attempts)}, downloads by node {dict(downloads)}")
        self.assertLessEqual(set(downloads), set() if event in PLANNED else {node.number}, site.logs())
        if event in PLANNED:
            self.assertEqual(attempts, {}, site.logs())
        with SteadyLoad(site, 0, LOOKUPS_PER_SECOND) as load:
            time.sleep(SETTLING_S)
            self.assertEqual(load.lost_attempts()[0], {}, "afterwards")


ALL = [(count, event) for count in (1, 2, 3) for event in (PLANNED if count == 1 else PLANNED | WITHDRAWING)]
for case in ALL if IS_SOAK else [(2, "restart"), (2, "long_pause"), (2, "starved_grants"), (2, "drain_end")]:
    setattr(Availability, "test_{}_{}".format(*case), lambda self, case=case: self.check(*case))

if __name__ == "__main__":
    main()
