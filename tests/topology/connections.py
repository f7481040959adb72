"""Provides the connections and the policy that the topology tests share."""
import contextlib

from lab.appliance import eventually
from lab.hosts import CLIENT, FAR, TcpServer, answer_lines, ask
from lab.service import HTTPS, ServiceTest, document, intercept

LINES, FORWARDED = 7000, 2222
FORWARD = {"id": "forward", "from": ["any"], "proto": "tcp", "ports": [FORWARDED], "forward_to": CLIENT}
OPEN = document(intercept("web", ports=[HTTPS]), default="allow") | {"inbound": [FORWARD]}


def seen_as(host, address, port=LINES, source=None, timeout_s=1):
    """Returns the source address that the server sees, or None without a connection."""
    with contextlib.suppress(OSError), host.connect((address, port), source and (source, 0), timeout_s) as connection:
        return ask(connection, "who")[0]
    return None


class TopologyTest(ServiceTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.gate, cls.internet = cls.appliance.gate, cls.appliance.internet
        cls.addClassCleanup(TcpServer(cls.internet, LINES, answer_lines).close)
        cls.addClassCleanup(TcpServer(cls.client, FORWARDED, answer_lines).close)

    def setUp(self):
        super().setUp()
        self.appliance.apply(OPEN)

    def await_source(self, address, server=FAR):
        eventually(lambda: seen_as(self.client, server) == address, f"{server} sees {address}")

    def assert_reset(self, connection):
        """The client sends nothing, so the reset must come by itself."""
        with self.assertRaises(ConnectionResetError):
            connection.recv(1)
