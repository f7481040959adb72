"""Runs everyday network tools through the appliance and through nftables masquerade, and prints what both let them see.

    client ── [appliance | kernel with masquerade] ── internet, a router here ── beyond

A tool that is not installed is named with its Debian package. Exit status 1: some tool saw less through the appliance.
"""
import argparse
import contextlib
import os
import re
import shutil
import socket
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from modes import masquerade

sys.dont_write_bytecode = True
ROOT = Path(__file__).resolve().parent.parent.parent

Reader = Callable[[str], str]  # extracts the relevant part of a tool's output

BEYOND, BEYOND_ROUTER = "192.0.2.2", "192.0.2.1"
CLIENTS = [f"10.0.0.{number}" for number in range(2, 7)]
PAGES = """daemon off; pid {pid}; events {{ worker_connections 1024; }}
http {{ access_log off; server {{ listen 80 backlog=1024; location / {{ return 200 ok; }} }} }}"""
FILE = bytes(range(256)) * 8192
ADDRESS = r"\b(?:\d{1,3}\.){3}\d{1,3}\b"


def hops(text: str) -> str:
    """Returns the address of each numbered hop, or that it did not answer."""
    lines = re.findall(r"^\s*\d+[:.?]\S*\s+(?:\|--\s+)?(\S+).*$|^\s*\d+\s+(\S+).*$", text, re.MULTILINE)
    seen = [first or second for first, second in lines]
    return " ".join(dict.fromkeys(hop if re.fullmatch(ADDRESS, hop) else "*" for hop in seen)) or "nothing"


def found(pattern: str) -> Reader:
    def read(text: str) -> str:
        match = re.search(pattern, text)
        return match[1] if match else "nothing"
    return read


def loss(text: str) -> str:
    """iperf3's last line, to whole per cent."""
    lost = re.findall(r"\(([\d.e-]+)%\)", text)
    return f"{float(lost[-1]):.0f} % lost" if lost else "nothing"


# name, program, Debian package, words, reader
TOOLS: list[tuple[str, str, str, list[str], Reader]] = [
    ("ping -s 4000", "ping", "iputils-ping", ["-c", "3", "-i", "0.2", "-W", "1", "-s", "4000", BEYOND],
     found(r"(\d+ received)")),
    ("traceroute, ICMP", "traceroute", "traceroute", ["-n", "-I", "-w", "1", "-m", "5", BEYOND], hops),
    ("traceroute, UDP", "traceroute", "traceroute", ["-n", "-w", "1", "-m", "5", BEYOND], hops),
    ("traceroute, TCP", "traceroute", "traceroute", ["-n", "-T", "-p", "80", "-w", "1", "-m", "5", BEYOND], hops),
    ("mtr", "mtr", "mtr-tiny", ["-n", "-r", "-c", "3", "-i", "0.2", BEYOND], hops),
    ("tracepath", "tracepath", "iputils-tracepath", ["-n", "-m", "5", BEYOND], found(r"(Resume: pmtu \d+ hops \d+)")),
    ("FTP, passive", "curl", "curl", ["-sS", "-m", "8", "-o", "/dev/null", "-w", "%{size_download} bytes",
                                      f"ftp://{BEYOND}/file"], found(r"(\d+ bytes)")),
    ("FTP, active", "curl", "curl", ["-sS", "-m", "8", "-P", "-", "-o", "/dev/null", "-w", "%{size_download} bytes",
                                     f"ftp://{BEYOND}/file"], found(r"(\d+ bytes)")),
    ("iperf3 -u", "iperf3", "iperf3", ["-u", "-b", "20M", "-t", "2", "-c", BEYOND], loss),
    ("dig, 4,000 bytes", "dig", "bind9-dnsutils", ["+bufsize=4096", "+ignore", "+tries=2", "+time=1", f"@{BEYOND}", "TXT",
                                                   "large.example"], found(r"MSG SIZE\s+rcvd: (\d+)")),
]


class Way:
    """A gateway with the hosts on both sides."""

    def __init__(self, name: str, prefix: str, folder: Path, hold: contextlib.ExitStack) -> None:
        from lab.appliance import shell
        from lab.hosts import Host
        from small_servers import DnsServer, FtpServer
        self.name = name
        self.client, router, self.beyond = (Host(f"{prefix}-{host}") for host in ("client", "internet", "beyond"))
        here, there = router.namespace, self.beyond.namespace
        remove = f"nw_end_processes {there}; ip netns delete {there} 2>/dev/null || true"
        shell(remove)
        hold.callback(shell, remove)
        shell(f"""
            nw_namespace {there}
            nw_cable {here} beyond - {there} eth0 -
            nw_in {here} sysctl -qw net.ipv4.ip_forward=1 net.ipv4.icmp_ratelimit=0  # it answers every traceroute
            ip -n {here} route del 10.0.0.0/24  # the internet knows no private address
            ip -n {here} address add {BEYOND_ROUTER}/24 dev beyond
            ip -n {there} address add {BEYOND}/24 dev eth0
            ip -n {there} route add default via {BEYOND_ROUTER}
        """)
        for address in CLIENTS[1:]:
            self.client.run("ip", "address", "add", f"{address}/24", "dev", "eth0", check=True)
        FtpServer(self.beyond, BEYOND, FILE)
        DnsServer(self.beyond, BEYOND, 4000)
        pages = folder / f"{name}.conf"
        pages.write_text(PAGES.format(pid=folder / f"{name}.pid"))
        for words in (["iperf3", "-s"], ["nginx", "-e", "stderr", "-c", pages]):
            server = subprocess.Popen(self.beyond.command(*words), stdout=subprocess.DEVNULL,
                                      stderr=subprocess.DEVNULL)
            hold.callback(server.wait)
            hold.callback(server.terminate)

    def see(self, program: str, words: list[str], what: Reader) -> str:
        done = self.client.run(program, *words)
        return what(done.stdout + done.stderr)

    def ask_for_much(self) -> str:
        """Requests a large DNS answer as dig does, with a plain socket."""
        question = b"\0\7\1\0\0\1\0\0\0\0\0\0\5large\7example\0\0\x10\0\1"
        with self.client.socket(socket.SOCK_DGRAM) as asking, contextlib.suppress(TimeoutError):
            asking.settimeout(2)
            asking.sendto(question, (BEYOND, 53))
            return f"{len(asking.recv(65536))} bytes"
        return "nothing"

    def short_connections(self, count: int) -> str:
        """Runs ab on all clients at once, and reports how many requests were answered."""
        started = [subprocess.Popen(self.client.command("ab", "-q", "-n", count // len(CLIENTS), "-c", 10, "-B", client,
                                                        f"http://{BEYOND}/"),
                                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for client in CLIENTS]
        answered = sum(int(found(r"Complete requests:\s+(\d+)")(each.communicate()[0]).replace("nothing", "0"))
                       for each in started)
        return f"{answered} answered"


def compare(ways: list[Way], count: int) -> list[str]:
    """Prints the table. Returns the tools whose result differs between the appliance and masquerade."""
    print(f"{'':20}{'neuwerk':44}masquerade")
    different = []
    rows = [(title, program, package, lambda way, p=program, w=words, f=what: way.see(p, w, f))
            for title, program, package, words, what in TOOLS]
    rows.append(("4,000 bytes by UDP", "", "", Way.ask_for_much))
    rows.append((f"ab -n {count}", "ab", "apache2-utils", lambda way: way.short_connections(count)))
    for title, program, package, look in rows:
        if program and not shutil.which(program):
            print(f"{title:20}not installed: Debian package {package}")
            continue
        ours, theirs = (look(way) for way in ways)
        print(f"{title:20}{ours:44}{theirs}{'' if ours == theirs else '   <- differs'}", flush=True)
        if ours != theirs:
            different.append(title)
    return different


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=str(ROOT / "build/release"), help="the build folder")
    parser.add_argument("--count", type=int, default=100_000, help="requests of ab")
    arguments = parser.parse_args()
    if os.geteuid():
        sys.exit("bench: needs root: network namespaces, BPF")
    os.environ["NW_BIN_DIR"] = str(Path(arguments.build).resolve() / "bin")
    from lab.appliance import Appliance, shell
    with contextlib.ExitStack() as hold:
        ours = hold.enter_context(Appliance("tools", flow_lines=1 << 18))
        theirs = "nw-e2e-tools-masquerade"
        hold.callback(shell, f"nw_topology_down {theirs}")
        shell(f"nw_topology_up {theirs} two-arm; nw_in {theirs}-appliance sysctl -qw net.ipv4.ip_forward=1 "
              f"net.ipv4.icmp_ratelimit=0; nw_in {theirs}-appliance nft '{masquerade()}'")
        ways = [Way("neuwerk", ours.prefix, ours.directory, hold), Way("masquerade", theirs, ours.directory, hold)]
        return 1 if compare(ways, arguments.count) else 0


if __name__ == "__main__":
    sys.exit(main())
