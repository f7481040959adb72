"""Runs an appliance whose clients send allowed, audited and denied traffic, for the console's tests and demo."""
import contextlib
import math
import random
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from lab.appliance import Appliance
from lab.dns_proxy import NEIGHBOUR, Upstream, exchange, open_world, query, with_proxy
from lab.hosts import CLIENT, FAR, TcpServer, echo, hello_for

POLICY = Path(__file__).with_name("office_policy.yaml")
API = ("127.0.0.1", 8443)  # in the appliance's namespace
TLS_PORTS = (443, 993)
SHARED = "198.18.0.1"
CONNECT_TIMEOUT_S = 0.05
WAVE_PERIOD_S = 70


class Visit(NamedTuple):
    client: str
    destination: str
    port: int
    weight: int = 1


VISITS = [
    Visit(CLIENT, "git.example.com", 443, 14), Visit("10.0.0.11", "deb.packages.example.org", 443, 10),
    Visit("10.0.0.12", "pip.packages.example.org", 443, 8), Visit(NEIGHBOUR, "payments.example.net", 443, 8),
    Visit("10.0.0.11", "registry.example.com", 443, 6), Visit("10.0.0.12", "telemetry.example.net", 443, 3),
    Visit(CLIENT, "git.example.com", 9418, 5), Visit("10.0.0.131", FAR, 25, 8), Visit(NEIGHBOUR, FAR, 5432, 4),
    Visit("10.0.0.200", "api.example.com", 443, 2)]


def publish(appliance: Appliance, upstream: Upstream, hostnames: list[str]) -> None:
    """Gives all names one address, as a CDN does. It is public, because a wildcard or a feed opens no private one."""
    appliance.internet.run("ip", "route", "add", "local", SHARED, "dev", "lo", check=True)
    for hostname in hostnames:
        upstream.add(hostname, SHARED, ttl_s=300)


def passes(appliance: Appliance, visit: Visit, timeout_s: float = CONNECT_TIMEOUT_S) -> bool:
    """Resolves the destination, connects and exchanges data. On a TLS port, the data shows the name."""
    is_tls = visit.port in TLS_PORTS and visit.destination != FAR
    with contextlib.suppress(OSError):
        addresses = [FAR] if visit.destination == FAR else exchange(appliance.client, query(visit.destination), visit.client).addresses
        for address in addresses:
            with appliance.client.connect((address, visit.port), (visit.client, 0), timeout_s) as connection:
                connection.sendall(hello_for(visit.destination) if is_tls else bytes(random.randint(200, 1400)))
                return bool(connection.recv(2048))
    return False


@contextlib.contextmanager
def traffic(appliance: Appliance, pause_s: float) -> Iterator[None]:
    """Repeats the visits in the background, at a rate that rises and falls."""
    stopped = threading.Event()

    def send() -> None:
        while not stopped.wait(pause_s * (1 + 0.6 * math.sin(math.tau * time.monotonic() / WAVE_PERIOD_S))):
            passes(appliance, random.choices(VISITS, [visit.weight for visit in VISITS])[0], min(pause_s, CONNECT_TIMEOUT_S))

    thread = threading.Thread(target=send, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


@contextlib.contextmanager
def office(name: str, flow_entries: int = 65536) -> Iterator[Appliance]:
    """Starts the appliance and the servers, applies the policy, and makes each visit once."""
    with with_proxy(name, dataplane={"flow_lines": flow_entries}) as appliance, contextlib.ExitStack() as servers:
        open_world(appliance)
        for client in {visit.client for visit in VISITS} - {CLIENT, NEIGHBOUR}:
            appliance.client.run("ip", "address", "add", f"{client}/24", "dev", "eth0", check=True)
        upstream = servers.enter_context(contextlib.closing(Upstream(appliance.internet)))
        publish(appliance, upstream, sorted({visit.destination for visit in VISITS} - {FAR}))
        for port in {visit.port for visit in VISITS}:
            servers.callback(TcpServer(appliance.internet, port, echo).close)
        appliance.ctl("policy", "apply", POLICY, "--message", "Restrict the build machines and web servers")
        for visit in VISITS:
            passes(appliance, visit)
        yield appliance
