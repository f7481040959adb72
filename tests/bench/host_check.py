"""Measures transfers under a rule with hosts on port 80, where each Host is checked, and on port 443: scripts/bench host_check."""
import argparse
import contextlib
import os
import random
import socket
import statistics
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True
import chart  # noqa: E402
from commands import ROOT  # noqa: E402

NAME = "www.bench.example"
BLOCK = bytes(1 << 16)
PORTS = {"port 80": 80, "port 443": 443}
# The head of each request, and the part of its body that is repeated.
TRANSFERS = {
    "Download": ("GET / HTTP/1.1", b""),
    "Upload": (f"PUT / HTTP/1.1\r\nContent-Length: {1 << 50}", BLOCK),
    "Chunked upload": ("PUT / HTTP/1.1\r\nTransfer-Encoding: chunked", b"%x\r\n%b\r\n" % (len(BLOCK), BLOCK)),
}


def serve(connection: socket.socket, _peer: object) -> None:
    buffer, data = bytearray(1 << 20), 16 * BLOCK
    is_download = connection.recv(1024).startswith(b"GET")
    while connection.send(data) if is_download else connection.recv_into(buffer):
        pass


def transfer_mbit(connection: socket.socket, head: str, body: bytes, seconds: float) -> float:
    connection.sendall(f"{head}\r\nHost: {NAME}\r\n\r\n".encode())
    buffer, data, total, start = bytearray(1 << 20), 16 * body, 0, time.monotonic()
    while time.monotonic() < start + seconds:
        if data:
            connection.sendall(data)
        total += len(data) or connection.recv_into(buffer)
    if data:
        connection.shutdown(socket.SHUT_WR)
        connection.recv(1)
    return total * 8e-6 / (time.monotonic() - start)


def measure(rounds: int, seconds: float) -> dict[str, dict[str, list[float]]]:
    from lab import appliance, dns_proxy, hosts  # They read NW_BIN_DIR.
    samples: dict[str, dict[str, list[float]]] = {title: {name: [] for name in PORTS} for title in TRANSFERS}
    node = appliance.Appliance("bench-host", ports=[port | {"mode": "generic"} for port in appliance.PORTS["two-arm"]])
    node.config["dns"] = {"upstreams": [hosts.FAR]}
    with node, contextlib.closing(dns_proxy.Upstream(node.internet)) as upstream:
        for host, interface in ((node.client, "eth0"), (node.internet, "eth0"), (node.gate, "inside"), (node.gate, "outside")):
            host.run("ethtool", "-K", interface, "tx", "on", "gro", "off", check=True)  # the defaults of a veth
        upstream.add(NAME, hosts.FAR, 3600)
        node.apply(appliance.policy_of(appliance.rule("site", "allow", hosts=[NAME])))
        dns_proxy.exchange(node.client, dns_proxy.query(NAME))
        for port in PORTS.values():
            hosts.TcpServer(node.internet, port, serve)
        for title in list(TRANSFERS) * rounds:
            for name in random.sample(list(PORTS), len(PORTS)):
                with node.client.connect((hosts.FAR, PORTS[name])) as connection:
                    samples[title][name].append(transfer_mbit(connection, *TRANSFERS[title], seconds))
    return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=ROOT / "build" / "release")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=1)
    chart.add_options(parser)
    options = parser.parse_args()
    if os.geteuid():
        sys.exit("bench: needs root (network namespaces, BPF)")
    os.environ["NW_BIN_DIR"] = str(options.build.resolve() / "bin")
    samples = measure(options.rounds, options.seconds)
    print(f"{'Mbit/s':16}{'port 80':>10}{'port 443':>10}{'ratio':>8}")
    for title, values in samples.items():
        checked, control = map(statistics.median, values.values())
        print(f"{title:16}{checked:10,.0f}{control:10,.0f}{checked / control:8.2f}")
    chart.write(options, [chart.Chart(title, "Mbit/s", values, is_less_better=False) for title, values in samples.items()])


if __name__ == "__main__":
    main()
