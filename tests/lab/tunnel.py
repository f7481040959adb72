"""Joins two hosts by tun devices, which have no Ethernet header."""
import contextlib
import fcntl
import os
import select
import struct
import threading

from lab.appliance import PORTS, Appliance
from lab.hosts import APPLIANCE, CLIENT, SERVER
from lab.ipv6 import ip
from lab.qemu import IFF_NO_PI, TUNSETIFF

IFF_TUN, MTU = 0x1, 1400


def open_tun(host, name):
    with host.entered():
        fd = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    ip(host, f"link set {name} mtu {MTU} txqueuelen 10000 up")
    return fd


class Tunnel:
    """Each end is (host, interface, address). close() deletes both devices."""

    def __init__(self, *ends):
        self._fds = [open_tun(host, name) for host, name, _ in ends] + [os.eventfd(0)]
        for host, name, address in ends:
            ip(host, f"address add {address} dev {name}")
        self._thread = threading.Thread(target=self._relay, daemon=True)
        self._thread.start()

    def _relay(self):
        one, other, stop = self._fds
        while stop not in (readable := select.select(self._fds, [], [])[0]):
            for fd in readable:
                with contextlib.suppress(OSError):
                    os.write(other if fd == one else one, os.read(fd, 65536))

    def close(self):
        if self._fds:
            os.eventfd_write(self._fds[-1], 1)
            self._thread.join()
        while self._fds:
            os.close(self._fds.pop())


class TunnelAppliance(Appliance):
    """The two-arm form, with a tun device in place of each port in `tunnelled`."""
    tunnelled = ("outside",)

    def __enter__(self):
        self.tunnels = {}
        super().__enter__()
        self.config["dataplane"]["ports"] = [port | {"mode": "auto"} for port in PORTS["two-arm"]]
        for port in self.tunnelled:
            ip(self.gate, f"link delete {port}")
        self.dial()
        if "inside" in self.tunnelled:
            self.tunnels["inside"] = Tunnel((self.gate, "inside", "10.0.0.1/24"), (self.client, "eth0", f"{CLIENT}/24"))
            ip(self.client, "route add default dev eth0")
        return self

    def dial(self, address=APPLIANCE):
        """The addresses have the form that pppd gives them."""
        self.tunnels["outside"] = Tunnel((self.gate, "outside", f"{address} peer {SERVER}"), (self.internet, "eth0", f"{SERVER}/24"))
        ip(self.gate, "route add default dev outside")

    def down(self):
        for tunnel in self.tunnels.values():
            tunnel.close()
        super().down()
