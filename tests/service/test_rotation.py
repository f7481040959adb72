"""Tests that connections which are younger than the last sweep keep their grants while the addresses of their name rotate."""
import datetime
import socket

from lab.appliance import eventually, main, rule
from lab.dns_proxy import AAAA, PROXY, address_record, fresh_address, record
from lab.hosts import FAR, TcpServer, UdpServer, answer_lines, ask, ask_udp
from lab.rotation import rotate
from lab.service import FAR6, HTTP, HTTPS, NAME, TLS_RULE_ON_HTTP_PORT, ServiceTest, document, request

LINES, PROXY_PORT = 7000, 3128
UNRELATED = rule("mail", "deny", dst_ports=[25])


class Rotation(ServiceTest):
    name = "rotation"
    has_ca = False
    rules = (rule("site", "allow", hosts=[NAME], dst_ports=[HTTP, HTTPS, LINES]),)
    proxy = {"port": PROXY_PORT}
    options = {}  # of the group

    def write(self, *more):
        written = document(*more, *self.rules)
        written["source_groups"][0] |= self.options
        self.appliance.apply(written)

    def answer(self, address=None):
        address = address or fresh_address()
        self.upstream.zone[NAME] = [address_record(NAME, address)]
        self.assertEqual(self.resolve().addresses, [address])
        return address

    def open_all(self):
        """Each kind of connection has an address of its own."""
        for server in (TcpServer(self.appliance.internet, LINES, answer_lines), UdpServer(self.appliance.internet, LINES)):
            self.addCleanup(server.close)
        self.upstream.zone[NAME] = [record(NAME, AAAA, socket.inet_pton(socket.AF_INET6, FAR6))]
        self.resolve(kind=AAAA)
        self.web = [self.dial(HTTP, FAR6), self.dial(HTTP, self.answer()), self.connect(address=self.answer(), trust=self.root)]
        self.lines = self.dial(LINES, self.answer())
        self.datagrams = self.enterContext(self.client.socket(socket.SOCK_DGRAM))
        self.used = {self.answer(FAR), *(each.getpeername()[0] for each in (*self.web, self.lines))}
        self.answer()
        self.web.append(tunnel := self.dial(PROXY_PORT, PROXY))
        tunnel.sendall(f"CONNECT {NAME}:{HTTP} HTTP/1.1\r\nHost: {NAME}:{HTTP}\r\n\r\n".encode())
        self.assertIn(b" 200 ", tunnel.recv(1024))
        self.use_all()

    def use_all(self):
        self.assertEqual([request(each)[0] for each in self.web], [200] * len(self.web))
        ask(self.lines, "hello")
        ask_udp(self.datagrams, (FAR, LINES), "hello")

    def rotate_and_check(self):
        """Evictions pause after a slow one, so the number of answers until the next varies."""
        first = rotate(self.client, self.upstream, NAME, 1100)[0]

        def has_evicted_first():
            last = rotate(self.client, self.upstream, NAME, 500)[-1]
            granted = {each["address"] for each in self.appliance.ctl("dns", "grants", NAME)}
            self.assertEqual({last, *self.used} - granted, set())
            return first not in granted
        eventually(has_evicted_first, "an unused address is evicted")
        self.use_all()

    def test_connections_outlive_the_rotation_and_a_policy_change(self):
        self.write()
        self.open_all()
        self.rotate_and_check()
        self.write(UNRELATED)
        self.use_all()


class SlowThroughTheProxy(Rotation):
    name = "rotation-proxy"
    rules = (TLS_RULE_ON_HTTP_PORT, *Rotation.rules)


class SlowWithAnyResolver(Rotation):
    name = "rotation-any"
    options = {"any_resolver": True}

    def setUp(self):
        super().setUp()
        self.upstream.zone[NAME] = []  # The node resolves the name ahead of time, and must not cache an answer.


class SlowRestarts(Rotation):
    name = "rotation-restart"

    def test_connections_outlive_the_rotation_and_a_policy_change(self):
        """The policy that ends audit mode, the process that lets a rule expire and the next neuwerkd each rebuild the grants."""
        self.enforce(*self.rules, mode="audit")
        self.open_all()
        self.rotate_and_check()
        rotate(self.client, self.upstream, NAME, 10_000)
        end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=6)
        self.write(UNRELATED | {"expires": end.strftime("%Y-%m-%dT%H:%M:%SZ")})
        self.use_all()
        self.web.pop()  # The explicit port needs neuwerkd.
        self.appliance.daemon.kill()
        eventually(lambda: "has expired" in self.appliance.log(), "the rule expires")
        self.use_all()
        self.appliance.start()
        self.use_all()
        self.rotate_and_check()


if __name__ == "__main__":
    main()
