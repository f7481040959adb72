"""Runs the measurements of scripts/bench failover, each on a new pair."""
import contextlib
import functools
import re
import socket
import statistics
import struct
import time
from pathlib import Path

from lab.appliance import ALLOW_ALL, Process, eventually
from lab.dns_proxy import WORLD
from lab.hosts import CLIENT, FAR, TcpServer, answer_lines, ask
from lab.network_daemons import ip
from lab.pair import GATEWAY, PUBLIC, Gateway, Pair
from lab.pair_traffic import LINES, Repeater

BUSY_COUNT, CONNECTION_COUNT, CONNECTIONS_PER_S, FLOW_STEP = 100, 20_000, 2000, 10_000
HEALTHY_PRIORITY = 228  # as neuwerkd writes it, because the priority sets a part of VRRP's timeout
RULES = f"""table ip t {{
    chain out {{ type nat hook postrouting priority 100; ip saddr {CLIENT} snat to {PUBLIC} fully-random; }}
    chain own {{ type filter hook input priority 0; ip daddr {PUBLIC} drop; }}
}}"""
CONNTRACKD = """Sync {{
    Mode FTFW {{
        DisableExternalCache on
    }}
    UDP {{
        IPv4_address 10.0.0.25{own}
        IPv4_Destination_Address 10.0.0.25{peer}
        Port 3780
        Interface inside
    }}
}}
General {{
    Systemd off
    LockFile {folder}/conntrackd.lock
    UNIX {{
        Path {folder}/conntrackd.ctl
    }}
}}
"""


def start_conntrackd(pair: Pair) -> None:
    """keepalived has the same configuration, without the readiness checks."""
    pair.set_up()
    for node in pair.nodes:
        node.gate.run("nft", "-f", "-", input=RULES, check=True)
        node.gate.run("sysctl", "-w", "net.ipv4.ip_forward=1", "net.netfilter.nf_conntrack_tcp_loose=0", check=True)
        file = node.directory / "conntrackd.conf"
        file.write_text(CONNTRACKD.format(own=node.number, peer=3 - node.number, folder=node.directory))
        pair.callback(Process(node.gate, ["conntrackd", "-C", file], node.log_file).kill)
        config = re.sub(r'(?m)^    script ".*"', '    script "/bin/true"', node.keepalived_config.read_text())
        node.keepalived_config.write_text(config.replace("init_file -254", f"init_file {HEALTHY_PRIORITY - node.number}"))
        node.start_keepalived()
    pair.await_active(pair.first)


STARTS = {"neuwerk": lambda pair: pair.start(ALLOW_ALL), "conntrackd": start_conntrackd}


def pause_s(name: str) -> float:
    with Pair("bench") as pair, contextlib.closing(TcpServer(pair.internet, LINES, answer_lines)):
        STARTS[name](pair)
        time.sleep(3)  # Both nodes reach their full priority.
        connections = [pair.enter_context(pair.client.connect((FAR, LINES))) for _ in range(BUSY_COUNT)]
        busy = [Repeater(functools.partial(ask, each, "hello")) for each in connections]
        time.sleep(1)
        assert not pair.second.virtual_addresses(), "the addresses have moved too early"
        pair.connect(pair.first, False)
        time.sleep(3)
        for each in busy:
            each.close()
            assert not each.error, f"{name} has lost a connection: {each.error}"
        return statistics.mean(each.pause_s for each in busy)


def cpu_ns(node: Gateway) -> int:
    status = node.ctl("status")
    assert node.daemon
    return sum(int(task.read_text().split()[0]) for pid in (node.daemon.pid, status["dataplane"]["pid"])
               for task in Path(f"/proc/{pid}/task").glob("*/schedstat"))


def connection_cpu_us(shares: bool) -> float:
    with Pair("bench", flow_lines=1 << 20) as pair, pair.internet.socket(socket.SOCK_STREAM, (FAR, LINES)) as listener:
        listener.listen()
        if shares:
            pair.start(ALLOW_ALL)
        else:
            ip(pair.first.gate, f"address add {GATEWAY} dev inside")
            pair.first.start()
            pair.first.apply(ALLOW_ALL)
        before, start = cpu_ns(pair.first), time.monotonic()
        for number in range(CONNECTION_COUNT):
            time.sleep(max(0, start + number / CONNECTIONS_PER_S - time.monotonic()))
            with pair.client.connect((FAR, LINES), (CLIENT, 2000 + number)):
                listener.accept()[0].close()
        return (cpu_ns(pair.first) - before) / 1000 / CONNECTION_COUNT


def flow_count(node: Gateway) -> int:
    return int((node.ctl("status")["dataplane"] or {}).get("active_flows", 0))


def copy_s(count: int) -> float:
    """Returns the time from the opening of a rebooted node's API until it has all flows."""
    with Pair("bench", flow_lines=1 << 20, flow_lines_max=1 << 26, timeouts={"udp_secs": 3600}) as pair, pair.client.socket(socket.SOCK_DGRAM) as sender:
        ip(pair.internet, f"route add blackhole {WORLD}")
        pair.start(ALLOW_ALL)
        pair.second.power_off()
        for first in range(0, 2 * count, FLOW_STEP):
            if flow_count(pair.first) >= count:
                break
            for number in range(first, first + FLOW_STEP):
                sender.sendto(b"x", (socket.inet_ntoa(struct.pack("!I", 0x64800000 + number % 5000)), 2000 + number // 5000))
                if number % 100 == 0:
                    time.sleep(0.001)
        pair.boot(pair.second)
        eventually(pair.second.pair_status, "node 2 serves", 60)
        start = time.monotonic()
        eventually(lambda: flow_count(pair.second) >= count, "node 2 has all flows", 120)
        return time.monotonic() - start
