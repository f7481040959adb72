"""The cases of tests/service/test_tls_rules.py, with the appliance on Debian's kernel and virtio cards."""
import json
import os
import sys
import unittest
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1] / "service"))

import lab
import test_tls_rules
from guest import Guest
from site_of_guest import PATIENCE_S, POLICY, Site, scratch

from appliance import Appliance, eventually, main

ADDRESSES = """ip address add 203.0.113.1/24 dev eth0; ip address add 10.0.0.1/24 dev eth1
               ip link set eth0 up; ip link set eth1 up; ip route add default via 203.0.113.10
               echo 0 >/proc/sys/net/ipv6/conf/all/disable_ipv6
               ip address add 2001:db8:2::1/64 dev eth0 nodad; ip address add 2001:db8:1::1/64 dev eth1 nodad
               ip route add default via 2001:db8:2::10"""


class GuestAppliance:
    """Offers what the cases use of an Appliance."""
    prefix = "the guest"
    counters, flows, poller_pid = Appliance.counters, Appliance.flows, Appliance.poller_pid

    def __init__(self, guest, site):
        self.guest, self.client, self.internet = guest, site.client, site.internet

    def ctl(self, *words):
        return self.guest.json("neuwerkctl -o json " + " ".join(words))

    def apply(self, policy):
        self.guest.write("/tmp/policy.json", json.dumps(policy).encode())
        self.guest.run("neuwerkctl policy apply /tmp/policy.json")

    def log(self):
        return self.guest.run("tail -n 40 /tmp/log")


@unittest.skipUnless(os.environ.get("NW_SOAK"), "repeats the cases in QEMU: scripts/test soak-kernel")
class StockKernel(test_tls_rules.TlsRules):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(scratch())
        site = cls.enterClassContext(Site("tls", serve_web=None))
        guest = cls.guest = Guest(cls.folder / "guest", 1, [site.outside, site.inside])
        cls.addClassCleanup(guest.close)
        site.plug_in()
        for host, address in ((site.client, "2001:db8:1::2"), (site.internet, "2001:db8:2::10")):
            host.run("sh", "-ec", f"sysctl -w net.ipv6.conf.all.disable_ipv6=0; ip address add {address}/64 dev eth0 nodad", check=True)
        site.client.run("ip", "route", "add", "default", "via", "2001:db8:1::1", check=True)
        site.internet.run("sh", "-ec", f"ip address add {lab.FAR6}/128 dev lo; ip route add default via 2001:db8:2::1", check=True)
        cls.appliance, cls.client = GuestAppliance(guest, site), site.client
        cls.root, cls.ca = lab.certify(cls.folder, "root"), lab.certify(cls.folder, "interception")
        cls.leaf = lab.certify(cls.folder, "origin", cls.root, [lab.NAME, "*.origin.test"])
        cls.plain, cls.origin = cls.serve(lab.HTTP), cls.serve(lab.HTTPS, lab.server_context(cls.leaf))
        cls.origin12 = cls.serve(lab.HTTPS12, lab.server_context(cls.leaf, lab.ssl.TLSVersion.TLSv1_2))
        cls.add_servers()
        guest.run(f"{ADDRESSES}; mkdir -p /usr/lib/ssl")
        guest.write("/usr/lib/ssl/cert.pem", cls.root.path.read_bytes())
        guest.start_appliance("eth1", "eth0", POLICY, ipv6=True, mode="native")
        cls.appliance.apply(lab.document(default="allow"))
        for address in test_tls_rules.ADDRESSES:
            eventually(lambda address=address: lab.pings(cls.client, address), "a ping", PATIENCE_S)

    def readiness(self):
        return {"ok": self.guest.attempt("neuwerkctl ready")[0] == 0}

    def proxy_pid(self):
        return int(self.guest.run("pidof neuwerk-proxy"))

    def kill(self, pid, number):
        self.guest.run(f"kill -{number:d} {pid}")


if __name__ == "__main__":
    main()
