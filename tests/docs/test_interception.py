"""Follows the guide to TLS interception, with a server whose CA only the appliance trusts."""
import contextlib
import shutil
import socket
import ssl
import unittest

from lab.appliance import eventually, main
from lab.certificates import self_signed
from lab.hosts import Host, TcpServer
from lab.neighbourhood import Neighbourhood, serve_page
from lab.reader import Reader

TIMEOUT_S = 120


class Interception(unittest.TestCase):
    def run_command(self, words: str) -> str:
        answer = self.machine.type(words, None, TIMEOUT_S)
        self.assertEqual(answer.code, 0, answer.text)
        return answer.text

    def serve(self, connection: socket.socket, peer: tuple[str, int]) -> None:
        with contextlib.suppress(OSError), self.tls.wrap_socket(connection, server_side=True) as secured:
            serve_page(secured, peer)

    def copy_certificate(self, name: str = "neuwerk.crt") -> None:
        shutil.copy(self.machine.path(name), self.client.path("."))

    def await_proxy(self) -> None:
        eventually(lambda: "proxy_up 1" in self.machine.type("curl -s 127.0.0.1:8080/metrics | grep ^proxy_up").text, "the proxy", TIMEOUT_S)

    def await_finding(self) -> None:
        eventually(lambda: "tls_deny" in self.run_command("neuwerkctl -o json audit list"), "a finding", TIMEOUT_S)

    def test_the_guide(self) -> None:
        around = self.enterContext(Neighbourhood("tls"))
        self.machine, self.client = around.machine, around.client
        self_signed(self.machine.path("."), "server", "api.example.com")
        self.run_command("cat server.crt >>/etc/ssl/certs/ca-certificates.crt")
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(self.machine.path("server.crt"), self.machine.path("server.key"))
        self.addCleanup(TcpServer(Host(f"{around.prefix}-internet"), 443, self.serve).close)
        self.run_command("systemctl start neuwerkd")
        eventually(lambda: self.machine.type("neuwerkctl policy apply --yes policy.yaml").code == 0, "a policy", TIMEOUT_S)
        Reader("docs/policy/interception.md", {"": self.machine, "client": self.client}, before={
            "2. Make the clients trust it": self.copy_certificate, "5. Try it": self.await_proxy,
            "neuwerkctl audit list": self.await_finding,
            "HTTPS_PROXY=http://10.0.0.1:3128 curl -sS https://api.example.com/docs/intro": self.await_proxy,
            "cp neuwerk-2.crt /usr/local/share/ca-certificates/ && update-ca-certificates": lambda: self.copy_certificate("neuwerk-2.crt")}).follow()


if __name__ == "__main__":
    main()
