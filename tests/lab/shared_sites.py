"""Provides an appliance with default DNS and policy settings, and web sites that share their address with another name."""
import contextlib
import http.client
import ipaddress
import itertools
import socket
import ssl
import struct
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from lab import ipv6
from lab.appliance import eventually
from lab.dns_proxy import AAAA, SHUT_S, A, exchange, query, record
from lab.hosts import FAR, PATIENCE_S
from lab.service import HTTPS, ServiceTest

PUBLIC, PRIVATE = ("192.0.2.0/24", "2001:db8:e::/64"), ("172.16.5.0/24", "100.64.0.0/24", "fd00:5::/64")
PROXY_PORT, IP, IP6, SYN = 3128, 0x0800, 0x86dd, 2
_numbers = itertools.count(1)
_addresses = {network: ipaddress.ip_network(network).hosts() for network in PUBLIC + PRIVATE}


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def bracketed(address):
    return f"[{address}]" if ":" in address else address


def publish(upstream, name, address):
    upstream.zone[name] = [record(name, AAAA if ":" in address else A, socket.inet_pton(family_of(address), address), 300)]


def resolves(client, name, address):
    """Asks the DNS proxy, and says whether the answer has the address."""
    reply = exchange(client, query(name, AAAA if ":" in address else A))
    return socket.inet_pton(family_of(address), address) in [data for _, data in reply.records]


def with_tls(connection, name):
    """Accepts any certificate. Without a name, the ClientHello has no server name."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context.wrap_socket(connection, server_hostname=name)


def is_served(connection, host, headers="", start="GET /"):
    with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(http.client.HTTPResponse(connection)) as response:
        connection.sendall(f"{start} HTTP/1.1\r\nHost: {host}\r\n{headers}\r\n".encode())
        response.begin()
        if start.startswith("GET"):
            response.read()
        return response.status == 200
    return False


class Visit(NamedTuple):
    """One request. `name` is its server name, and its Host unless `host` is given."""
    address: str
    name: str | None = None
    port: int = HTTPS
    has_tls: bool = True
    host: str = ""
    headers: str = ""

    def succeeds(self, client, connect_timeout_s=PATIENCE_S):
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            connection = stack.enter_context(client.socket(socket.SOCK_STREAM, family=family_of(self.address)))
            connection.settimeout(connect_timeout_s)
            connection.connect((self.address, self.port))
            connection.settimeout(PATIENCE_S)
            if self.has_tls:
                connection = stack.enter_context(with_tls(connection, self.name))
            return is_served(connection, self.host or self.name or bracketed(self.address), self.headers)
        return False


def succeeding(client, visits, connect_timeout_s=PATIENCE_S):
    with ThreadPoolExecutor(16) as pool:
        return list(itertools.compress(visits, pool.map(lambda visit: visit.succeeds(client, connect_timeout_s), visits)))


class Site(NamedTuple):
    name: str
    neighbour: str  # another name of the address
    address: str

    def visit(self, port=HTTPS):
        return Visit(self.address, self.name, port, has_tls=port != 80)

    def nameless(self, port=HTTPS):
        """What `curl https://ADDRESS -H 'Host: NEIGHBOUR'` sends."""
        return Visit(self.address, None, port, host=self.neighbour)


class SharedSitesTest(ServiceTest):
    """Every site has a new address and new names, so no case can use the grants or findings of another."""
    proxy = {"port": PROXY_PORT}
    dns = {}

    @classmethod
    def make(cls):
        made = super().make()
        made.config["policy"] = {"internal_cidr": made.config["policy"]["internal_cidr"]}
        made.config["dns"] = {"upstreams": [FAR], **cls.dns}
        return made

    @classmethod
    def prepare_site(cls):
        for network in PUBLIC + PRIVATE:
            ipv6.ip(cls.appliance.internet, f"route add local {network} dev lo")
        cls.appliance.internet.run("sysctl", "-w", "net.ipv6.ip_nonlocal_bind=1", check=True)

    def setUp(self):
        super().setUp()
        with self.appliance.internet.entered():
            self._wire = self.enterContext(socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK, socket.htons(3)))
        self._wire.setsockopt(socket.SOL_SOCKET, 33, 16 << 20)  # SO_RCVBUFFORCE
        self._syns = set()

    def sites(self, networks=PUBLIC, domain="origin.test"):
        """Returns a site in each network. Its name matches `www-*.DOMAIN`, and its neighbour's does not."""
        made = [Site(f"www-{(number := next(_numbers))}.{domain}", f"other-{number}.{domain}", str(next(_addresses[network])))
                for network in networks]
        for site in made:
            publish(self.upstream, site.name, site.address)
            publish(self.upstream, site.neighbour, site.address)
        return made

    def resolving(self, sites):
        return [site for site in sites if resolves(self.client, site.name, site.address)]

    def learn(self, sites):
        self.assertEqual(self.resolving(sites), sites)

    def syns(self):
        """Returns the (address, port) of every SYN that has arrived at the servers' host."""
        with contextlib.suppress(BlockingIOError):
            while True:
                packet, (_, protocol, *_) = self._wire.recvfrom(128)
                if protocol == IP and packet[9] == socket.IPPROTO_TCP:
                    address, segment = packet[16:20], packet[(packet[0] & 15) * 4:]
                elif protocol == IP6 and packet[6] == socket.IPPROTO_TCP:
                    address, segment = packet[24:40], packet[40:]
                else:
                    continue
                if segment[13] & SYN:
                    self._syns.add((str(ipaddress.ip_address(address)), struct.unpack_from("!H", segment, 2)[0]))
        return self._syns

    def assert_served(self, visits):
        self.assertEqual(succeeding(self.client, visits), visits)
        self.assertLessEqual({(visit.address, visit.port) for visit in visits}, self.syns())

    def assert_refused(self, visits):
        """The address is open, but no request reaches the server."""
        self.origin.forget()
        self.assertEqual((succeeding(self.client, visits), self.origin.visits), ([], []))

    def assert_closed(self, visits):
        """Not even a SYN reaches the server."""
        self.syns().clear()
        self.assertEqual(succeeding(self.client, visits, SHUT_S), [])
        self.assertEqual({(visit.address, visit.port) for visit in visits} & self.syns(), set())

    def tunnel_to(self, target, address):
        """Sends CONNECT to the explicit port, in the family of `address`. Returns None if it is refused."""
        tunnel = self.dial(PROXY_PORT, ipv6.INSIDE if ":" in address else "10.0.0.1")
        return tunnel if is_served(tunnel, target, start=f"CONNECT {bracketed(target)}:{HTTPS}") else None

    def tunnels(self, target, name, address):
        """Says whether a request with this server name passes through the tunnel."""
        if tunnel := self.tunnel_to(target, address):
            with contextlib.suppress(OSError), with_tls(tunnel, name) as secured:
                return is_served(secured, name or bracketed(target))
        return False

    def explain_url(self, target, address):
        return self.appliance.ctl("explain", "--from", ipv6.CLIENT if ":" in address else "10.0.0.2", "--to", f"https://{bracketed(target)}/")

    def denial_in_history(self, address):
        return eventually(lambda: self.appliance.ctl("history", "--address", address, "--verdict", "denied"), "a denial in the history")[0]

    def apply_proposal(self):
        self.appliance.apply(self.appliance.ctl_run("policy", "suggest", "--denied", "--document", check=True).stdout)
