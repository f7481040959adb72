"""Provides helpers for tests with several clients behind one appliance."""
import contextlib
import socket
import subprocess

from lab.appliance import BINARIES, Appliance, eventually
from lab.hosts import FAR, TcpServer, UdpServer, answer_lines, ask, ask_udp

PORT = 7400
FORGED = "10.1.0.1"  # The client is the router of 10.1.0.0/16, in which no host exists.


def client_address(number):
    """The client's host has the addresses 2 to 40."""
    return f"10.0.0.{number}"


def policy_with(**groups):
    """Allows everything. Each keyword is a source group with its networks."""
    return {"default_policy": "allow", "source_groups": [
        {"id": name, "mode": "enforce", "sources": {"cidrs": cidrs}, "default_action": "allow", "rules": []}
        for name, cidrs in groups.items()]}


class Site(Appliance):
    """An appliance with many clients, and a server that answers TCP and UDP with the address that it sees."""

    def __enter__(self):
        self._servers = []
        super().__enter__()
        self.client.run("ip", "-batch", "-", check=True,
                        input="".join(f"address add {client_address(each)}/24 dev eth0\n" for each in range(3, 41)))
        self.gate.run("ip", "route", "add", "10.1.0.0/16", "via", client_address(2), check=True)
        self._servers = [TcpServer(self.internet, PORT, answer_lines), UdpServer(self.internet, PORT)]
        return self

    def __exit__(self, *_):
        for server in self._servers:
            server.close()
        self.down()

    def restart(self, **dataplane):
        self.stop()
        self.config["dataplane"].update(dataplane)
        self.start()

    def seen_by_udp(self, source, port=0):
        with self.client.socket(socket.SOCK_DGRAM, (source, port)) as client:
            return ask_udp(client, (FAR, PORT), "hello")

    def seen_by_tcp(self, source):
        with self.client.connect((FAR, PORT), (source, 0)) as client:
            return ask(client, "hello")

    def admission(self):
        return eventually(lambda: self.ctl("status")["dataplane"], "the poller answers")["admission"]

    def throttled(self, resource):
        return [each for each in self.admission()["throttled"] if each["resource"] == resource]

    @contextlib.contextmanager
    def flooding(self, protocol, source, source_count, *, server_every, rate, seconds, port=PORT):
        """Runs flood.cpp. The server's host drops the flood, so that only the appliance is under load."""
        self.internet.run("nft", "-f", "-", check=True, input="""flush ruleset
            table netdev sink { chain in { type filter hook ingress device eth0 priority 0; ip ttl < 5 drop; }; }""")
        words = self.client.command(BINARIES / "nw_flood", protocol, source, source_count, port, server_every, rate, seconds)
        with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as flood:
            try:
                yield flood
            finally:
                flood.kill()
