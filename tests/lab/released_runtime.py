"""Records the runtime files that outlast an upgrade without a reboot.

These files describe entries of the pinned maps, so a test first repeats the same traffic from the same ports.
`write` leaves tls-flows.tar.xz and runtime.json (the reproducible bytes of the other files).
"""
import contextlib
import http.client
import socket
import ssl
import struct
from collections.abc import Iterator
from pathlib import Path

from lab.appliance import Appliance, eventually, policy_of, rule
from lab.certificates import certify
from lab.hosts import APPLIANCE, CLIENT, FAR
from lab.origins import Origin, server_context
from lab.released_files import Json, pack, write_json

RECORDED_NAME, HTTPS = "recorded.origin.test", 443
TLS_SOURCE_PORT, UDP_SOURCE_PORT, UDP_PORT, DATAGRAM_COUNT = 20001, 20002, 20003, 3
# In an entry of ipfix-flows. The time and the scan count follow the totals.
FLOW_BYTES, PORTS_AT, TOTALS_END = 88, 32, 72
# In sets-1.
SEED_AT, BANKS_AT, BANK_BYTES, COMPARED_BYTES = 24, 1 << 16, 8 << 22, 1 << 20


@contextlib.contextmanager
def running_gateway(set_seed: bytes = bytes(8)) -> Iterator[Appliance]:
    """Yields an appliance that hashes the names of sets with `set_seed`. By default it chooses a seed."""
    with Appliance("released-runtime", start=False, snat="none") as node, node._log_on_failure():
        node.internet.run("ip", "route", "replace", f"{CLIENT}/32", "via", APPLIANCE, check=True)
        node.config["dns"] = {"upstreams": [FAR]}
        node.config["log_export"] = {"active_timeout_s": 1, "outputs": [{"type": "ipfix", "address": "127.0.0.1"}]}
        (node.directory / "run").mkdir()
        (node.directory / "run/sets-1").write_bytes(bytes(SEED_AT) + set_seed)
        node.start()
        node.ctl("feed", "add", "partners", "--file", "-", input="192.0.2.0/24\n.partner.example\n")
        node.apply({**policy_of(rule("ping", "allow", proto="icmp", icmp_types=[0, 8]), rule("udp", "allow", proto="udp", dst_ports=[UDP_PORT]),
                                rule("listed", "allow", dst_sets=["listed"])),
                    "sets": [{"id": "listed", "feeds": ["partners"]}]})
        node.warm_up()
        yield node


def server_rule(action: str, name: str, root_pem: str) -> Json:
    return rule("named", action, dst_ips=[FAR], proto="tcp", dst_ports=[HTTPS],
                tls={"sni": [name], "server_san": [name], "trust_anchors_pem": [root_pem]})


def is_served(connection: ssl.SSLSocket) -> bool:
    connection.sendall(b"GET / HTTP/1.1\r\nHost: origin.test\r\n\r\n")
    with contextlib.closing(http.client.HTTPResponse(connection)) as response:
        response.begin()
        return bool(response.read())


@contextlib.contextmanager
def inspected_connection(node: Appliance, name: str) -> Iterator[str]:
    """Opens a connection whose server name and certificate the appliance has checked. Yields the root certificate."""
    root = certify(node.directory, "root")
    leaf = certify(node.directory, "origin", root, [name])
    node.apply(policy_of(server_rule("allow", name, root.path.read_text())))
    eventually(lambda: "\nproxy_up 1" in node.http("/metrics")[1], "the proxy runs")
    with (contextlib.closing(Origin(node.internet, HTTPS, server_context(leaf, ssl.TLSVersion.TLSv1_2))),
          node.client.connect((FAR, HTTPS), (CLIENT, TLS_SOURCE_PORT), timeout_s=20) as plain,
          ssl.create_default_context(cafile=root.path).wrap_socket(plain, server_hostname=name) as connection):
        assert is_served(connection)
        yield root.path.read_text()


def _reported_flow(file: Path) -> str | None:
    header, _, entries = (file.read_bytes() if file.exists() else b"").partition(b"\n")
    for at in range(0, len(entries), FLOW_BYTES):
        if struct.unpack_from("H6xQ", entries, at + PORTS_AT) == (UDP_SOURCE_PORT, DATAGRAM_COUNT):
            return f"{header.decode()} {entries[at:at + TOTALS_END].hex()}"
    return None


def _set_tables(file: Path) -> Json:
    with file.open("rb") as tables:
        def used_words(start: int) -> str:
            tables.seek(start)
            return " ".join(f"{index}:{word:x}" for index, (word,) in enumerate(struct.iter_unpack("Q", tables.read(COMPARED_BYTES))) if word)
        roots, slot_bits, rebuilds, seed = struct.unpack("Q8xII8s", tables.read(SEED_AT + 8))
        return {"bytes": file.stat().st_size, "roots": roots, "slot_bits": slot_bits, "seed": seed.hex(),
                "names": used_words(BANKS_AT + rebuilds % 2 * BANK_BYTES), "nodes": used_words(BANKS_AT + 2 * BANK_BYTES)}


def files_after_a_udp_flow(node: Appliance) -> Json:
    run = node.directory / "run"
    with node.internet.socket(socket.SOCK_DGRAM, (FAR, UDP_PORT)), node.client.socket(socket.SOCK_DGRAM, (CLIENT, UDP_SOURCE_PORT)) as client:
        for _ in range(DATAGRAM_COUNT):
            client.sendto(b"hello", (FAR, UDP_PORT))
        flow = eventually(lambda: _reported_flow(run / "ipfix-flows"), "ipfix-flows has the flow in the released layout")
    return {"ipfix-flows": flow, "sets-1": _set_tables(run / "sets-1"),
            "position_bytes": (run / "dataplane.sock.position-1").stat().st_size}


def write(folder: Path) -> None:
    with running_gateway() as node:
        files = files_after_a_udp_flow(node)
        assert all(files["sets-1"].values()), f"a table is empty: {files}"
        with inspected_connection(node, RECORDED_NAME) as root_pem:
            pack(folder / "tls-flows.tar.xz", node.directory / "run/tls-flows")
        write_json(folder / "runtime.json", {"files": files, "root_pem": root_pem})
