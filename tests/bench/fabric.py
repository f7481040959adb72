"""Compares the fabric with Debian's serf in the same namespaces, and measures revocations and idle traffic: scripts/bench fabric."""
import argparse
import base64
import os
import signal
import statistics
import sys
import threading
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
import chart  # noqa: E402

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
parser.add_argument("--members", default="10,30")
parser.add_argument("--events", type=int, default=100)
parser.add_argument("--kills", type=int, default=5, help="members that join, and then are killed")
parser.add_argument("--nodes", type=int, default=20, help="daemons that hear a revocation; 0: none")
parser.add_argument("--crowds", default="10,100,500", help="members whose idle traffic is counted")
chart.add_options(parser)
OPTIONS = parser.parse_args()
os.environ["NW_BIN_DIR"] = str(OPTIONS.build.resolve() / "bin")

from lab.appliance import BINARIES, eventually  # noqa: E402
from lab.fabric_daemons import Daemon, await_whole, browser_at, mint, seeded  # noqa: E402
from lab.fabric_members import PORT, SEED_COUNT, Agent, Lan, Member, address_of  # noqa: E402

EVENT_PAUSE_S, EVENT_TIMEOUT_S = 0.2, 5
SETTLING_S = 110  # until all handshakes are done and their streams have closed
IDLE_S = SPLIT_S = 60
DRAWN = ("idle traffic, B/s per member", "event latency, p99 ms", "killed: detected by all, p50 s", "recovery from a partition, s")


class Ours(Member):
    UP, DOWN, EVENT = "up ", "down ", "event "

    def emit(self, name: str) -> None:
        self.ask(f"emit token.revoked {name}")

    def suspects(self) -> bool:
        return self.status()["suspect"] > 0


class Serf(Agent):
    """With encryption and its settings for a LAN."""
    UP, DOWN, EVENT = "serf: EventMemberJoin", "serf: EventMemberFailed", "agent: Received event: user-event: "

    def __init__(self, lan: Lan, index: int):
        self._host = lan.hosts[index]
        seeds = [f"-retry-join={address_of(seed)}:{PORT}" for seed in range(SEED_COUNT) if seed != index]
        super().__init__(lan, index, ["serf", "agent", f"-node={index}", f"-bind={address_of(index)}:{PORT}", *seeds,
                                      "-retry-interval=1s", f"-encrypt={base64.b64encode(bytes.fromhex(Member.KEY)).decode()}"])

    def emit(self, name: str) -> None:
        self._host.run("serf", "event", "-coalesce=false", name, check=True)

    def suspects(self) -> bool:
        return bool(self.times_of("memberlist: Suspect"))


def last_time(agents: list[Agent], words: str, count: int) -> float:
    """Returns the time at which the last member had printed the words that many times."""
    eventually(lambda: all(len(each.times_of(words)) >= count for each in agents), f"{count} times {words}", 120)
    return max(each.times_of(words)[count - 1] for each in agents)


def sent_bytes(lan: Lan) -> int:
    ports = [line.split() for line in lan.switch.run("cat", "/proc/net/dev").stdout.splitlines()]
    return sum(int(port[1]) - 14 * int(port[2]) for port in ports if port[0].startswith("p"))  # without Ethernet


def cpu_ms(agents: list[Agent]) -> float:
    return sum(int(task.read_text().split()[0]) for each in agents
               for task in Path(f"/proc/{each.process.pid}/task").glob("*/schedstat")) / 1e6


def spread_ms(agents: list[Agent], kind: type) -> list[float]:
    """Measures the delay from the first member with an event to each other member. A missed event counts as five seconds."""
    names = [f"e{number}." for number in range(OPTIONS.events)]
    for number, name in enumerate(names):
        agents[number % len(agents)].emit(name)
        time.sleep(EVENT_PAUSE_S)
    time.sleep(EVENT_TIMEOUT_S)
    delays = []
    for name in names:
        first, *others = sorted(moment for each in agents for moment in each.times_of(kind.EVENT + name)[:1])
        delays += [moment - first for moment in others] + [EVENT_TIMEOUT_S] * (len(agents) - 1 - len(others))
    return [1000 * delay for delay in delays]


def join_s(lan: Lan, agents: list[Agent], kind: type) -> float:
    """Measures the time from the start of a process until all other members know it."""
    forget(agents)
    started = time.monotonic()
    agents.append(kind(lan, len(agents)))
    return last_time(agents[:-1], kind.UP, 1) - started


def kill_s(agents: list[Agent], kind: type) -> tuple[float, float]:
    """Measures the time until the first member suspects the killed one, and until all have declared it down."""
    forget(agents)
    agents.pop().kill()
    killed = time.monotonic()
    while not any(each.suspects() for each in agents):
        time.sleep(0.02)
    return time.monotonic() - killed, last_time(agents, kind.DOWN, 1) - killed


def heal_s(lan: Lan, agents: list[Agent], kind: type) -> float:
    """Measures the time from the end of a partition until each member sees the other half again."""
    half = len(agents) // 2
    for index in range(len(agents)):
        first, last = (half, len(agents) - 1) if index < half else (0, half - 1)
        lan.drop(index, f"ip saddr {address_of(first)}-{address_of(last)}")
    time.sleep(SPLIT_S)
    forget(agents)
    for index in range(len(agents)):
        lan.drop(index)
    healed = time.monotonic()
    return max(last_time(agents[:half], kind.UP, len(agents) - half), last_time(agents[half:], kind.UP, half)) - healed


def forget(agents: list[Agent]) -> None:
    for each in agents:
        each.lines.clear()


def measure(kind: type, count: int) -> dict[str, float]:
    with Lan("bench-fabric", count + OPTIONS.kills) as lan:
        agents = [kind(lan, index) for index in range(count)]
        started = time.monotonic()
        figures = {"converged after last start, s": last_time(agents, kind.UP, count - 1 + (kind is Serf)) - started}
        time.sleep(SETTLING_S)
        sent, used = sent_bytes(lan), cpu_ms(agents)
        time.sleep(IDLE_S)
        figures["idle traffic, B/s per member"] = (sent_bytes(lan) - sent) / IDLE_S / count
        figures["idle, ms of CPU/s per member"] = (cpu_ms(agents) - used) / IDLE_S / count
        percentiles = statistics.quantiles(spread_ms(agents, kind), n=100)
        figures["event latency, p50 ms"], figures["event latency, p99 ms"] = percentiles[49], percentiles[98]
        figures["falsely declared down"] = sum(len(each.times_of(kind.DOWN)) for each in agents)
        figures["recovery from a partition, s"] = heal_s(lan, agents, kind)
        time.sleep(EVENT_TIMEOUT_S)
        figures["a joiner known to all, max s"] = max(join_s(lan, agents, kind) for _ in range(OPTIONS.kills))
        time.sleep(EVENT_TIMEOUT_S)
        suspicions, deaths = zip(*(kill_s(agents, kind) for _ in range(OPTIONS.kills)), strict=True)
        for name, times in (("suspected", suspicions), ("detected by all", deaths)):
            figures[f"killed: {name}, p50 s"], figures[f"killed: {name}, max s"] = statistics.median(times), max(times)
        return figures


def revocation_ms(count: int) -> tuple[list[float], list[float]]:
    """Measures the time from before the revocation to the first 401, for each node and for the slowest node of each round."""
    with Lan("bench-fabric", count) as lan:
        nodes = [Daemon(lan, index, clusters=[seeded()]) for index in range(count)]
        first = nodes[0].up()
        tokens = [mint(first) for _ in range(OPTIONS.events)]
        first.stop()
        for node in nodes[1:]:
            node.take_records_of(first)
        await_whole([node.up() for node in nodes])
        browsers = [lan.enter_context(browser_at(node)) for node in nodes]
        each_ms, last_ms = [], []
        for number, token in enumerate(tokens):
            assert all(browser.status(token) == 200 for browser in browsers)
            time.sleep(EVENT_PAUSE_S)
            emitter = threading.Thread(target=nodes[number % count].api, args=("POST", "/api/v1/events", {"topic": "token.revoked", "subject": token}))
            begin, waiting = time.monotonic(), list(browsers)
            emitter.start()
            while waiting:
                assert time.monotonic() - begin < EVENT_TIMEOUT_S, "a node still takes the token"
                if (browser := waiting.pop(0)).status(token) == 401:
                    each_ms.append(1000 * (time.monotonic() - begin))
                else:
                    waiting.append(browser)
            last_ms.append(each_ms[-1])
            emitter.join()
        return each_ms, last_ms


def idle_bytes(count: int) -> float:
    """Returns bytes per second and member. The members share the loopback of one namespace, and start ten at a time."""
    def received() -> int:
        return next(int(line.split()[1]) for line in lan.hosts[0].run("cat", "/proc/net/dev").stdout.splitlines() if "lo:" in line)
    with Lan("bench-fabric", 1) as lan:
        endpoints = [f"127.1.{index // 250}.{index % 250 + 1}:{PORT}" for index in range(count)]
        agents: list[Agent] = []
        for index, endpoint in enumerate(endpoints):
            agents.append(Agent(lan, 0, [BINARIES / "nw_fabric_member", lan.folder / f"{index}.key", Member.KEY, "udp", endpoint, *endpoints[:SEED_COUNT]]))
            if index % 10 == 9:
                last_time(agents[-10:], "up ", index)
        last_time(agents, "up ", count - 1)
        time.sleep(SETTLING_S)
        before = received()
        time.sleep(IDLE_S)
        return (received() - before) / IDLE_S / count


def main() -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    charts = []
    for count in map(int, filter(None, OPTIONS.members.split(","))):
        ours, serf = measure(Ours, count), measure(Serf, count)
        charts += [chart.Chart(*f"{count} members, {name}".rsplit(", ", 1), {"neuwerk": [ours[name]], "serf": [serf[name]]}) for name in DRAWN]
        print(f"\n{f'{count} members':32}{'ours':>10}{'serf':>10}{'ratio':>8}")
        for name, figure in ours.items():
            print(f"{name:32}{figure:10.2f}{serf[name]:10.2f}{f'{figure / serf[name]:.2f}' if serf[name] else '-':>8}", flush=True)
    if OPTIONS.nodes:
        for name, times in zip(("a node", "the last node"), revocation_ms(OPTIONS.nodes), strict=True):
            cuts = statistics.quantiles(times, n=100, method="inclusive")
            print(f"{OPTIONS.nodes} daemons, revocation to refusal by {name}: p50 {cuts[49]:.1f} ms, p99 {cuts[98]:.1f} ms", flush=True)
    for count in map(int, filter(None, OPTIONS.crowds.split(","))):
        print(f"{count} members, idle: {idle_bytes(count):.0f} B/s per member", flush=True)
    chart.write(OPTIONS, charts)


if __name__ == "__main__":
    main()
