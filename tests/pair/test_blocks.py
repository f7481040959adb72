"""Tests that both nodes of a pair extend a block to the other addresses of the client."""
import unittest

from lab import ipv6
from lab.appliance import ALLOW_ALL, eventually, main
from lab.hosts import CLIENT, FAR
from lab.pair import Pair


class Blocks(unittest.TestCase):
    def test_a_block_on_the_standby_covers_the_client_on_both_nodes(self) -> None:
        pair = self.enterContext(Pair("pair-blocks"))
        pair.start(ALLOW_ALL)

        def passes(address: str) -> bool:
            return ipv6.pings(pair.client, address, "-W", 0.5)
        eventually(lambda: passes(FAR) and passes(ipv6.FAR), "the client passes")
        pair.second.ctl("block", CLIENT, "--for", "1h")
        eventually(lambda: not passes(ipv6.FAR), "the active node blocks IPv6")
        pair.connect(pair.first, False)
        pair.await_active(pair.second)
        eventually(lambda: not passes(ipv6.FAR) and ipv6.CLIENT in pair.second.ctl("blocks")[0]["also_covers"], "the other node blocks IPv6")
        self.assertEqual(pair.second.explain(ipv6.FAR, port=80, source=ipv6.CLIENT)["verdict"], "dropped_blocked")
        pair.second.ctl("unblock", CLIENT)
        eventually(lambda: passes(FAR) and passes(ipv6.FAR), "the client passes again")


if __name__ == "__main__":
    main()
