"""Checks plain HTTP while DNS grants expire."""
import os
import unittest

from lab.appliance import eventually, rule
from lab.service import HTTP, TLS_RULE_ON_HTTP_PORT, request


class ExpiringGrants:
    first_rules = (TLS_RULE_ON_HTTP_PORT,)

    @classmethod
    def make(cls):
        made = super().make()
        made.config["dns"].update(grant_idle_secs=2, grant_sweep_secs=1)
        return made

    @unittest.skipUnless(os.environ.get("NW_SOAK"), "a grant lasts at least a minute: scripts/test soak-proxy")
    def test_a_connection_outlives_the_lifetime_of_its_grant(self):
        """The grant of a later answer, which no connection uses, shows when that time is over."""
        name, unused = names = ["brief.origin.test", "unused.origin.test"]
        address, unused_address = map(self.upstream.add, names)
        brief = rule("brief", "allow", hosts=names, dst_ports=[HTTP])
        self.enforce(*self.first_rules, brief)
        self.resolve(name)
        connection = self.dial(HTTP, address)
        self.assertEqual(request(connection, host=name)[0], 200)
        self.resolve(unused)
        for each in names:
            del self.upstream.zone[each]
        eventually(lambda: request(connection, host=name) and not self.appliance.explain(unused_address, "tcp", HTTP)["allowed"],
                   "the unused grant expires", 100 + self.patience_s)
        self.enforce(*self.first_rules, rule("mail", "deny", dst_ports=[25]), brief)
        self.assertEqual(request(connection, host=name)[0], 200)
