"""Tests connections and hostname rules under a policy that compiles to several decision trees, which XDP and the poller share."""
from lab.appliance import Appliance, main, rule
from lab.dns_proxy import WEB, NamesTest, by_name, group, with_proxy
from lab.hosts import FAR, ask

# Each rule is wide in two of three fields, so the rules would multiply in a single decision diagram.
CROSSING = [rule(f"r{number}", "deny", proto="udp", **[{"dst_cidrs": [f"198.18.{number // 250}.{number % 250}/32"]},
                                                       {"dst_ports": [10_000 + number]}, {"src_ports": [10_000 + number]}][number % 3])
            for number in range(6000)]


class LargePolicy(NamesTest):
    @classmethod
    def make(cls) -> Appliance:
        return with_proxy("forest")

    def test_flows_and_grants_pass_from_a_small_policy_to_a_large_one(self) -> None:
        before = self.learn("before.allowed")
        with self.appliance.client.connect((before, WEB)) as connection:
            self.enforce(group(*CROSSING, by_name(r"\.allowed$")))
            ask(connection, "still")
        self.assert_open(before)
        self.assert_open(self.learn("after.allowed"))
        self.assert_shut(FAR)

    def test_the_earlier_of_a_rule_and_a_name_decides(self) -> None:
        address = self.learn("closed.allowed")
        named = by_name(r"\.allowed$", proto="tcp")
        closed, opened = rule("closed", "deny", dst_ips=[address]), rule("open", "allow", dst_ips=[FAR])
        self.enforce(group(*CROSSING, closed, named, opened))
        self.assert_shut(address, verdict="denied_by_rule")
        self.assert_open(FAR)
        self.enforce(group(*CROSSING, named, closed))
        self.assert_open(address)
        self.assertEqual(self.appliance.explain("198.51.100.9", "udp", 15_998)["rule"], "r5998")


if __name__ == "__main__":
    main()
