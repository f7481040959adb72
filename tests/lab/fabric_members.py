"""Runs members of a fabric as processes, each in a namespace of its own, on one bridge."""
import contextlib
import queue
import secrets
import subprocess
import tempfile
import threading
import time
from pathlib import Path

from lab.appliance import BINARIES, eventually, shell
from lab.hosts import Host

PORT = 9450
SEED_COUNT = 3


def address_of(index: int) -> str:
    return f"10.94.0.{index + 1}"


class Lan(contextlib.ExitStack):
    """The bridge is `br0` of `switch`, and `pN` its port to `hosts[N]`."""

    def __init__(self, name: str, count: int):
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="nw-fabric-")))
        self.folder.chmod(0o755)  # neuwerkd then has only its usual capabilities.
        self.switch = self._namespace(f"nw-{name}-switch")
        self.hosts = [self._namespace(f"nw-{name}-{index}") for index in range(count)]
        switch = f"ip -n {self.switch.namespace}"
        shell(f"{switch} link add br0 type bridge; {switch} link set br0 up")
        for index, host in enumerate(self.hosts):
            own = f"ip -n {host.namespace}"
            shell(f"""{switch} link add p{index} type veth peer name eth0 address {self._mac_of(index)} netns {host.namespace}
                      {switch} link set p{index} master br0 up
                      {own} address add {address_of(index)}/24 dev eth0; {own} link set eth0 up""")
            # The entries are static, because all namespaces share a limit of 1,024 dynamic neighbour entries.
            host.run("ip", "-batch", "-", check=True, input="".join(
                f"neighbour add {address_of(other)} lladdr {self._mac_of(other)} dev eth0\n"
                for other in range(count) if other != index))

    @staticmethod
    def _mac_of(index: int) -> str:
        return f"02:94:00:00:00:{index:02x}"

    def _namespace(self, name: str) -> Host:
        shell(f"ip netns delete {name} 2>/dev/null || true; nw_namespace {name}")
        self.callback(shell, f"ip netns delete {name}")
        return Host(name)

    def drop(self, index: int, *matches: str) -> None:
        """Drops incoming packets that fit one of these nftables matches. Without matches, nothing is dropped."""
        rules = "".join(f"{match} drop;" for match in matches)
        self.hosts[index].run("nft", "-f", "-", check=True, input=(
            f"flush ruleset\ntable ip fault {{ chain in {{ type filter hook input priority 0; {rules} }}; }}\n"))


class Agent:
    """A process of a Lan, and the lines that it has printed, each with the time of its arrival."""

    def __init__(self, lan: Lan, index: int, words: list[object]):
        self.lines: list[tuple[float, str]] = []
        self.process = subprocess.Popen(lan.hosts[index].command("setpriv", "--pdeathsig", "KILL", *words), text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=1)
        lan.callback(self.kill)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        for line in self.process.stdout:
            self.on_line(line.strip())

    def on_line(self, line: str) -> None:
        self.lines.append((time.monotonic(), line))

    def times_of(self, words: str) -> list[float]:
        return [moment for moment, line in self.lines if words in line]

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        self._reader.join()
        for pipe in (self.process.stdin, self.process.stdout):
            pipe.close()


class Member(Agent):
    KEY = secrets.token_hex(32)

    def __init__(self, lan: Lan, index: int, ways: str = "udp", key: str = KEY):
        self._answers: queue.Queue[str] = queue.Queue()
        super().__init__(lan, index, [BINARIES / "nw_fabric_member", lan.folder / f"{index}.key", key, ways,
                                      *(f"{address_of(each)}:{PORT}" for each in (index, *range(SEED_COUNT)))])

    def on_line(self, line: str) -> None:
        if line.startswith("answer "):
            self._answers.put(line.removeprefix("answer "))
        else:
            super().on_line(line)

    def ask(self, command: str) -> str:
        print(command, file=self.process.stdin)
        return self._answers.get(timeout=60)

    def status(self) -> dict[str, int]:
        return {name: int(value) for name, value in (pair.split("=") for pair in self.ask("status").split())}


def await_whole(members: list[Member]) -> None:
    eventually(lambda: all(each.status()["up"] == len(members) - 1 for each in members), "all see each other", 90)
