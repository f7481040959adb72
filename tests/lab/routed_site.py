"""Adds the lines and networks to an appliance between which routing rules can choose.

    client eth0 10.0.0.2, .200 ── inside [gate] outside ── eth0 internet    two networks: a modem's and the provider's
           eth1 10.0.1.2       ── guest         backup  ── eth1
                                                vpn     ── eth2             no data port

Table 201 has the default routes of `backup`, 202 those of `vpn`, and 203 one through the modem.
"""
import contextlib
import socket
import struct
import threading

from lab.appliance import PORTS, Appliance, shell
from lab.hosts import APPLIANCE, CLIENT, FAR, SERVER, Host
from lab.ipv6 import FAR as FAR6, ip

FAR_CLIENT, GUEST, GUEST6 = "10.0.0.200", "10.0.1.2", "2001:db8:1:1::2"
MODEM, MODEM_ROUTER = "192.168.100.2", "192.168.100.1"
BACKUP, BACKUP_ROUTER, BACKUP6 = "198.18.2.1", "198.18.2.10", "2001:db8:3::1"
VPN_ROUTER = "198.18.3.10"
LINE_PORT = 7001
DATA_PORTS = [*PORTS["two-arm"], {**PORTS["two-arm"][0], "interface": "guest"}, {**PORTS["two-arm"][1], "interface": "backup"}]
IP_PKTINFO = 8

GATE = f"""address delete {APPLIANCE}/24 dev outside
address add {MODEM}/24 dev outside
address add {APPLIANCE}/24 dev outside
route replace default via {SERVER}
address add 10.0.1.1/24 dev guest
address add 2001:db8:1:1::1/64 dev guest nodad
address add {BACKUP}/24 dev backup
address add {BACKUP6}/64 dev backup nodad
address add 198.18.3.1/24 dev vpn
address add 2001:db8:4::1/64 dev vpn nodad
route add default via {BACKUP_ROUTER} table 201
route add ::/0 via 2001:db8:3::10 table 201
route add default via {VPN_ROUTER} table 202
route add ::/0 via 2001:db8:4::10 table 202
route add default via {MODEM_ROUTER} table 203"""
INTERNET = f"""address add {MODEM_ROUTER}/24 dev eth0
address add {BACKUP_ROUTER}/24 dev eth1
address add 2001:db8:3::10/64 dev eth1 nodad
address add {VPN_ROUTER}/24 dev eth2
address add 2001:db8:4::10/64 dev eth2 nodad
route add 2001:db8:1:1::/64 via 2001:db8:2::1"""
CLIENTS = f"""address add {FAR_CLIENT}/24 dev eth0
address add {GUEST}/24 dev eth1
address add {GUEST6}/64 dev eth1 nodad
route add default via 10.0.1.1 table 5
route add ::/0 via 2001:db8:1:1::1 table 5"""


def add_lines(appliance: Appliance) -> None:
    """The hosts must have IPv6 already."""
    client, gate, internet = appliance.client, appliance.gate, appliance.internet
    for port, peer, end in (("guest", client, "eth1"), ("backup", internet, "eth1"), ("vpn", internet, "eth2")):
        shell(f"nw_cable {gate.namespace} {port} - {peer.namespace} {end} -; nw_enable_redirect {peer.namespace}:{end} {gate.namespace}:{port}")
    for host, commands in ((gate, GATE), (internet, INTERNET), (client, CLIENTS)):
        host.run("ip", "-batch", "-", input=commands, check=True)
        host.run("sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2", check=True)
    ip(client, f"rule add from {GUEST} table 5")
    ip(client, f"-6 rule add from {GUEST6} table 5")


class LineServer:
    """Answers each datagram with the interface on which it arrived, and with its source."""

    def __init__(self, host: Host):
        with host.entered():
            self._names = dict(socket.if_nameindex())
        self._sockets = [host.socket(socket.SOCK_DGRAM, (FAR, LINE_PORT)), host.socket(socket.SOCK_DGRAM, (FAR6, LINE_PORT), socket.AF_INET6)]
        self._sockets[0].setsockopt(socket.IPPROTO_IP, IP_PKTINFO, 1)
        self._sockets[1].setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
        for each, offset in zip(self._sockets, (0, 16), strict=True):
            each.settimeout(None)
            threading.Thread(target=self._answer, args=(each, offset), daemon=True).start()

    def _answer(self, listener: socket.socket, index_offset: int) -> None:
        with listener:
            while (received := listener.recvmsg(100, 100))[3]:
                _, notes, _, peer = received
                with contextlib.suppress(OSError):
                    listener.sendto(f"{self._names[struct.unpack_from('i', notes[0][2], index_offset)[0]]} {peer[0]}".encode(), peer)

    def close(self) -> None:
        for each in self._sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)


def open_socket(host: Host, kind: int, source: str, timeout_s: float) -> socket.socket:
    made: socket.socket = host.socket(kind, (source, 0), socket.AF_INET6 if ":" in source else socket.AF_INET)
    made.settimeout(timeout_s)
    return made


def far_of(source: str) -> str:
    return FAR6 if ":" in source else FAR


def line_of(host: Host, source: str = CLIENT, timeout_s: float = 1, flow: socket.socket | None = None) -> str | None:
    """Returns the LineServer's answer, such as "eth0 203.0.113.1", or None."""
    with contextlib.suppress(OSError), open_socket(host, socket.SOCK_DGRAM, source, timeout_s) as new:
        (flow or new).sendto(b"?", (far_of(source), LINE_PORT))
        return (flow or new).recv(100).decode()
    return None
