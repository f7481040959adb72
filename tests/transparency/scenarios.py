"""Lists what clients do. Each scenario returns what its client has seen."""
import socket
import subprocess
from collections.abc import Callable
from typing import NamedTuple

from lab.origins import CHUNK
from lab.proxy_lab import read_until
from lab.service import HTTP, HTTPS, NAME
from lab.squid import PORT
from servers import RESPONSES, address_of, digest

HOST = f"Host: {NAME}\r\n".encode()
GET = b"GET / HTTP/1.1\r\n" + HOST + b"\r\n"
UPGRADE = b"GET / HTTP/1.1\r\n" + HOST + b"Connection: Upgrade\r\nUpgrade: echo\r\n\r\n"


class Scenario(NamedTuple):
    run: Callable  # takes the test, the family and the port
    ports: tuple = (HTTP, HTTPS)
    reaches_server: bool = True


def name_of(roles):
    """A proxy finds the addresses of these roles under this name."""
    return f"{'-'.join(roles)}.origin.test"


def dial(test, address, port):
    if not test.explicit:
        return test.dial(port, address, test.patience_s)
    connection = test.dial(PORT, test.explicit, test.patience_s)
    connection.sendall(f"CONNECT {f'[{address}]' if ':' in address else address}:{port} HTTP/1.1\r\n\r\n".encode())
    if b" 200 " not in read_until(connection, b"\r\n\r\n"):
        raise ConnectionRefusedError
    return connection


def curl(path, *options, roles=("web",), upload=b""):
    def run(test, family, port):
        addresses = ",".join(address_of(role, 4) if family == 4 else f"[{address_of(role, 6)}]" for role in roles)
        words = test.client.command("env", "-i", "curl", "-q", "-s", "-m", test.patience_s, "--cacert", test.trusted, "--resolve",
                                    f"{NAME}:{port}:{addresses}", "-w", "%{stderr}%{http_code} %{num_connects} ", *options,
                                    *["-x", f"[{test.explicit}]:{PORT}" if family == 6 else f"{test.explicit}:{PORT}"] * bool(test.explicit),
                                    f"{'http' if port == HTTP else 'https'}://{name_of(roles) if test.explicit else NAME}/{path}")
        done = subprocess.run(words, input=upload, capture_output=True)
        return done.returncode, done.stderr, digest(done.stdout)
    return Scenario(run, reaches_server="web" in roles)


def dialogue(role, *steps):
    """A step is bytes to send, or a number of bytes to wait for. The client then closes its side and reads to the end."""
    def run(test, family, port):
        received = b""
        try:
            with dial(test, address_of(role, family), port) as connection, connection.makefile("rb") as stream:
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                for step in steps:
                    if isinstance(step, int):
                        received += stream.read(step)
                    else:
                        connection.sendall(step)
                connection.shutdown(socket.SHUT_WR)
                return "closed", digest(received + stream.read())
        except OSError as error:
            return type(error).__name__, digest(received)
    return Scenario(run, (HTTP,) if role == "web" else (HTTP, HTTPS), role != "refused")


def datagram_bursts(test, family, port):
    """Returns the source address and the order in which the first datagrams of each flow arrive."""
    target, kind = (address_of("web", family), port), socket.AF_INET if family == 4 else socket.AF_INET6
    seen = set()
    with test.appliance.internet.socket(socket.SOCK_DGRAM, target, kind) as server:
        server.settimeout(test.patience_s)
        for _ in range(20):
            with test.client.socket(socket.SOCK_DGRAM, family=kind) as client:
                for number in range(100):
                    client.sendto(bytes([number]), target)
                arrived = [server.recvfrom(9) for _ in range(100)]
                seen.add((arrived[0][1][0], b"".join(data for data, _ in arrived)))
    return seen


SCENARIOS = {
    "datagram bursts": Scenario(datagram_bursts, reaches_server=False),
    **{f"response {name}": curl(name) for name in RESPONSES},
    "keep-alive": curl("[1-100]"),
    "upload": curl("", "--data-binary", "@-", upload=32 * CHUNK),
    "chunked upload": curl("file", "-T", "-", upload=32 * CHUNK),
    "GET with a body": curl("[1-2]", "-X", "GET", "-d", '{"url": "http://ads.test/"}'),
    "unusual method": curl("", "-X", "BITS_POST"),
    "no Host": curl("", "--http1.0", "--no-alpn", "-H", "Host:"),
    "declined upgrade": curl("[1-2]", "--http2"),
    "large cookie": curl("", "-H", "Cookie: " + "a" * 70_000),
    "length twice": curl("", "-d", "a", *2 * ["-H", "Content-Length: 1"]),
    "blank in the target": curl("", "--request-target", "/a b"),
    "raw UTF-8": curl("?q=bücher", "-H", "X-Name: bücher"),
    "second address": curl("", roles=("refused", "web")),
    "silent server": curl("", "--connect-timeout", 0.3, "-m", 2, roles=("silent",)),
    "port check": dialogue("refused"),
    "no bytes": dialogue("echo"),
    "other protocol": dialogue("echo", CHUNK),
    "server first": dialogue("banner", 11, b"HELO client\r\n"),
    "pipelining": dialogue("web", 200 * GET),
    "byte by byte": dialogue("web", *(bytes([each]) for each in GET)),
    "untidy request": dialogue("web", "GET /?q=bücher HTTP/1.1\nX-Device : 1\n".encode() + HOST + b"\n", GET),
    "upgrade": dialogue("web", UPGRADE, 12, CHUNK),
    "upgrade with early data": dialogue("web", UPGRADE + CHUNK),
    "later upgrade": dialogue("web", GET, len(RESPONSES["tidy"]), UPGRADE, 12, CHUNK),
}
