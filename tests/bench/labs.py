"""Builds two three-host topologies that measure CPU time per packet: one with the appliance, one with the plain kernel."""
import contextlib
import ctypes
import json
import mmap
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from commands import inside, run, shell
from modes import ALLOWED, DENIED, POLICY, UNMET, Mode

GENERATOR_CORE, DEVICE_CORE = 0, 1
SINK_PRIORITY, DEVICE_PRIORITY, GENERATOR_PRIORITY = 50, 40, 10  # real-time
GENTLE_FLOWS_PER_S = 10_000  # NW_BENCH_GENTLE_PAUSE_NS
STRAGGLER_POLLS = 100
REPLAY_PACKETS = 1_000_000
DEQUEUED_WORD, ENQUEUED_WORD = 2, 16  # of struct nw_slow_path
GATEWAY_MAC = "02:00:00:00:01:01"


def napi_threads() -> dict[str, str]:
    """Kernel threads that poll network interfaces: process id -> name, `napi/<interface>-<number>`."""
    found = {}
    for entry in Path("/proc").glob("[0-9]*/comm"):
        try:
            name = entry.read_text().strip()
        except OSError:
            continue  # it ended meanwhile
        if name.startswith("napi/"):
            found[entry.parent.name] = name
    return found


class Lab:
    """One copy of the topology, with a counting sink at the server."""

    def __init__(self, name: str, binaries: Path, folder: Path):
        self.prefix = f"nw-bench-{name}"
        self.appliance = f"{self.prefix}-appliance"
        self.binaries = binaries
        self.pins = folder / "bpffs" / name
        self.threads: dict[str, str] = {}  # per lab, because both labs use the same interface names
        shell(f"nw_topology_up {self.prefix} two-arm")
        self.pins.mkdir()
        run("bpftool", "prog", "loadall", binaries.parent / "bpf/bench_sink.bpf.o", self.pins, "type", "xdp",
            "pinmaps", self.pins)
        self.attach("sink", f"{self.prefix}-internet", "eth0")

    def attach(self, program: str, namespace: str, interface: str) -> None:
        run(*inside(namespace, "bpftool", "net", "attach", "xdpdrv", "pinned", self.pins / program, "dev", interface))

    def poll_in_threads(self, change: Callable[[], None] = lambda: None) -> None:
        """Makes the change, then gives each interface's polling a thread of its own that can be timed and pinned."""
        before = napi_threads()
        change()
        for host, interface in (("appliance", "inside"), ("appliance", "outside"), ("internet", "eth0")):
            # ip netns exec mounts the /sys of that namespace.
            run("ip", "netns", "exec", f"{self.prefix}-{host}", "sh", "-c",
                f"echo 1 > /sys/class/net/{interface}/threaded")
        now = napi_threads()
        self.threads = {thread: name for thread, name in now.items() if thread in self.threads or thread not in before}
        for thread, name in self.threads.items():
            at_sink = name.startswith("napi/eth0")
            run("taskset", "-pc", GENERATOR_CORE if at_sink else DEVICE_CORE, thread)
            # No other process may preempt these threads, and the sink must not wait for the generator.
            run("chrt", "-f", "-p", SINK_PRIORITY if at_sink else DEVICE_PRIORITY, thread)

    def device_tasks(self) -> list[str]:
        """The tasks whose time counts."""
        return [thread for thread, name in self.threads.items() if not name.startswith("napi/eth0")]

    def receiving_task(self) -> str:
        """The thread that polls the interface on which the generator's frames arrive."""
        return next(thread for thread, name in self.threads.items() if name.startswith("napi/inside"))

    def begin_flows(self, first: int, count: int, destination: str = ALLOWED) -> float:
        """Sends one packet per flow, with only a few in flight at a time. Returns the CPU time per flow in ns."""
        def meters() -> tuple[int, int]:
            cpu_ns = sum(int(Path(f"/proc/{task}/schedstat").read_text().split()[0]) for task in self.device_tasks())
            cores = json.loads(run("bpftool", "-j", "map", "dump", "pinned", self.pins / "arrived"))[0]["formatted"]["values"]
            return cpu_ns, sum(core["value"] for core in cores)
        sink = next(thread for thread, name in self.threads.items() if name.startswith("napi/eth0"))
        before = meters()
        _, trouble = self.generate(f"{first}+{count}", 10 + count / 20_000, destination, sink).communicate()
        for _ in range(STRAGGLER_POLLS):
            if meters()[1] - before[1] >= count:
                break
            time.sleep(0.02)
        cpu_ns, arrived = (now - then for now, then in zip(meters(), before, strict=True))
        if arrived != count:
            sys.exit(f"bench: {self.prefix}: {arrived} of {count} packets reached the server {trouble.strip()}")
        return cpu_ns / count

    def generate(self, flows: int | str, seconds: float, destination: str, task: int | str) -> subprocess.Popen[str]:
        words = inside(f"{self.prefix}-client", self.binaries / "nw_bench", "generate", self.binaries.parent / "bpf",
                       "eth0", flows, seconds, destination, GATEWAY_MAC, task)
        return subprocess.Popen(["chrt", "-f", str(GENERATOR_PRIORITY), "taskset", "-c", str(GENERATOR_CORE), *words],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def measure(self, destination: str, flows: int) -> dict[str, Any]:
        generator = self.generate(flows, 1.8, destination, self.receiving_task())
        time.sleep(0.7)
        meters: dict[str, Any] = json.loads(run(*inside(self.appliance, self.binaries / "nw_bench", "measure", 0.9,
                                        self.pins / "arrived", "inside", *self.device_tasks())))
        _, trouble = generator.communicate()
        if generator.returncode:
            sys.exit(f"bench: {trouble.strip()}")
        meters["ns"] = sum(meters["cpu_ns"]) / max(meters["received"], 1)
        return meters


class KernelLab(Lab):
    """The plain kernel as a router."""

    def __init__(self, binaries: Path, folder: Path):
        super().__init__("kernel", binaries, folder)
        run(*inside(self.appliance, "sysctl", "-qw", "net.ipv4.ip_forward=1"))
        outside = json.loads(run("ip", "-n", self.appliance, "-j", "link", "show", "outside"))[0]["ifindex"]
        run(*inside(self.appliance, "bpftool", "map", "update", "pinned", self.pins / "way_out",
                    "key", *bytes(4), "value", *outside.to_bytes(4, sys.byteorder)))

    def prepare(self, mode: Mode, flows: int) -> None:
        self.poll_in_threads(lambda: self.change_to(mode))

    def change_to(self, mode: Mode) -> None:
        run(*inside(self.appliance, "nft", "flush", "ruleset"))
        run(*inside(self.appliance, "ip", "link", "set", "inside", "xdpdrv", "off"))
        shell(f"nw_enable_redirect {self.appliance}:inside")
        if mode.ruleset:
            run(*inside(self.appliance, "nft", "-f", "-"), input=mode.ruleset)
        if mode.bare_program:
            self.attach(mode.bare_program, self.appliance, "inside")
        if mode.is_xdp_filter:
            # Its maps are pinned below LIBXDP_BPFFS. One program on the port needs no dispatcher.
            shutil.rmtree(self.pins.parent / "xdp-filter", ignore_errors=True)
            tool = inside(self.appliance, "env", f"LIBXDP_BPFFS={self.pins.parent}", "LIBXDP_SKIP_DISPATCHER=1", "xdp-filter")
            run(*tool, "load", "--mode", "native", "--features", "ipv4", "inside")
            run(*tool, "ip", "--mode", "dst", DENIED)


class NeuwerkLab(Lab):
    """The appliance: neuwerkd and its poller, with a policy that denies one half of the remote network."""

    def __init__(self, binaries: Path, folder: Path, flow_lines: int = 65536, idle_s: int = 3600):
        super().__init__("neuwerk", binaries, folder)
        self.folder = folder / "appliance"
        self.folder.mkdir()
        (self.folder / "policy.yaml").write_text(POLICY)
        shell(f"nw_appliance_configure {self.folder} two-arm 'flow_lines: {flow_lines}' 'flow_lines_max: {min(256 * flow_lines, 1 << 26)}' 'timeouts: {{udp_secs: {idle_s}}}' "
              f"'miss_rate: {{per_second: 10000000, burst: 1000000}}'; "
              f"nw_appliance_start {self.folder} {self.appliance} {binaries}")
        self.poll_in_threads()
        self.poller = self.poller_tasks()

    def device_tasks(self) -> list[str]:
        return super().device_tasks() + self.poller

    def poller_tasks(self) -> list[str]:
        for comm in Path("/proc").glob("[0-9]*/comm"):
            try:
                words = (comm.parent / "cmdline").read_bytes()
                if b"neuwerk-dataplane" in words and bytes(self.folder) in words:
                    tasks = [task.name for task in (comm.parent / "task").iterdir()]
                    for task in tasks:
                        run("taskset", "-pc", DEVICE_CORE, task)
                    return tasks
            except OSError:
                pass  # it ended meanwhile
        sys.exit("bench: the poller of the appliance is not running")

    def ask(self, *words: str) -> Any:
        return json.loads(run(self.binaries / "neuwerkctl", "--socket", self.folder / "run/neuwerkd.sock", "-o", "json", *words))

    def counters(self) -> dict[str, int]:
        rows = self.ask("counters", "--all")
        rows = rows.get("counters", rows) if isinstance(rows, dict) else rows
        return {row["verdict"]: int(row.get("packets", 0)) for row in rows if row["stage"] == "xdp"}

    def prepare(self, mode: Mode, flows: int) -> None:
        """Lets the first packet of each flow through the poller, slowly enough that none is lost on the way."""
        if not mode.forwards:
            return
        for _ in range(20):
            before = self.counters()
            self.generate(flows, 0.1 + flows / GENTLE_FLOWS_PER_S, ALLOWED, 0).communicate()
            after = self.counters()
            if after["handed_to_poller"] == before["handed_to_poller"]:
                return
        sys.exit(f"bench: {flows} flows were not established: {after}")

    def replays(self, flows: int) -> dict[str, tuple[Path, str, int]]:
        """What to time: name -> pin of the program, destination and flows of the frames."""
        pin = self.folder / "bpffs/neuwerk/link_inside"
        return {
            "bare XDP_DROP": (self.pins / "drop_all", ALLOWED, flows),
            "established NAT (hit)": (pin, ALLOWED, flows),
            "deny": (pin, DENIED, flows),
            "first packet (miss, to the poller)": (pin, UNMET, flows),
        }

    @contextlib.contextmanager
    def empty_queue(self) -> Iterator[None]:
        """Counts replayed packets as dequeued in advance. None reaches the poller, so XDP would refuse them as a backlog."""
        descriptor = ctypes.CDLL("libbpf.so.1").bpf_obj_get(bytes(self.folder / "bpffs/neuwerk/slow_path"))
        with contextlib.ExitStack() as stack:
            if descriptor >= 0:  # Earlier releases do not have the map.
                stack.callback(os.close, descriptor)
                os.kill(int(self.poller[0]), signal.SIGSTOP)
                stack.callback(os.kill, int(self.poller[0]), signal.SIGCONT)
                with mmap.mmap(descriptor, mmap.PAGESIZE) as memory, memoryview(memory).cast("I") as words:
                    words[DEQUEUED_WORD] = (words[ENQUEUED_WORD] + REPLAY_PACKETS) % 2**32
            yield

    def replay(self, pin: Path, destination: str, flows: int) -> int:
        """ns per run."""
        with self.empty_queue() if destination == UNMET else contextlib.nullcontext():
            nanoseconds, _ = run(*inside(self.appliance, "taskset", "-c", DEVICE_CORE, self.binaries / "nw_bench",
                                         "replay", self.binaries.parent / "bpf", pin, "inside", REPLAY_PACKETS, destination,
                                         GATEWAY_MAC, flows)).split()
        return int(nanoseconds)


def clean(folder: Path) -> None:
    shell(f"nw_appliance_stop {folder}/appliance nw-bench-neuwerk-appliance; nw_topology_down nw-bench-kernel; nw_topology_down nw-bench-neuwerk; "
          f"nw_bpffs_down {folder}/bpffs")
    shutil.rmtree(folder, ignore_errors=True)


@contextlib.contextmanager
def scratch() -> Iterator[Path]:
    """The folder of a run, with a BPF file system. Labs end with it."""
    if os.geteuid() or (os.cpu_count() or 1) < 2:
        sys.exit("bench: needs root (network namespaces, BPF) and two cores")
    folder = Path("/run/neuwerk-bench")
    clean(folder)  # removes the leftovers of an interrupted run
    folder.mkdir()
    try:
        shell(f"nw_bpffs_up {folder}/bpffs")
        yield folder
    finally:
        clean(folder)


def progress(line: str) -> None:
    if sys.stderr.isatty():
        print(f"\r\033[K{line}", end="", file=sys.stderr, flush=True)
