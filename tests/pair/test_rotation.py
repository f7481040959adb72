"""Tests that the standby of a pair keeps the grant of a connection while it receives newer addresses of the same name."""
import contextlib
import unittest

from lab.appliance import eventually, main, rule
from lab.dns_proxy import WORLD, Upstream, exchange, query
from lab.network_daemons import ip
from lab.origins import Origin
from lab.pair import Pair
from lab.rotation import rotate
from lab.service import HTTP, NAME, document, request

SITE = rule("site", "allow", hosts=[NAME], dst_ports=[HTTP])


class Rotation(unittest.TestCase):
    def test_a_connection_outlives_the_rotation_a_handover_and_a_policy_change(self):
        pair = self.enterContext(Pair("pair-rotation"))
        pair.start(document(SITE))
        ip(pair.internet, f"route add local {WORLD} dev lo")
        upstream = self.enterContext(contextlib.closing(Upstream(pair.internet)))
        self.addCleanup(Origin(pair.internet, HTTP).close)
        address = upstream.add(NAME)
        eventually(lambda: 'dns_grant_members{state="declined"} 1' in pair.first.http("/metrics")[1], "the active node knows the standby")
        exchange(pair.client, query(NAME))
        self.assertIn("\ndns_grant_waits_total 0\n", pair.first.http("/metrics")[1])
        connection = self.enterContext(pair.client.connect((address, HTTP)))
        self.assertEqual(request(connection)[0], 200)

        def granted():
            return {each["address"] for each in pair.second.ctl("dns", "grants", NAME)}
        for _ in range(2):  # The second round evicts the first.
            addresses = rotate(pair.client, upstream, NAME)
            eventually(lambda last=addresses[-1]: last in granted(), "the standby has the last answer")
        self.assertIn(address, granted())
        self.assertLess(len(granted()), 2 * len(addresses))
        pair.first.ctl("pair", "handover")
        pair.await_active(pair.second)
        eventually(lambda: 'dns_grant_members{state="awaited"} 1' in pair.first.http("/metrics")[1], "the standby waits for the active node")
        pair.second.apply(document(rule("mail", "deny", dst_ports=[25]), SITE))
        self.assertEqual(request(connection)[0], 200)


if __name__ == "__main__":
    main()
