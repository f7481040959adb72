"""Runs the configurations of the guides to discovery and route takeover, as printed. Only ids and endpoints differ."""
import secrets
import unittest

from lab.appliance import ROOT, eventually, main
from lab.cloud_pair import ELASTIC, TIMEOUT_S, AwsPair
from lab.ec2 import Ec2, needs_moto
from lab.pages import example
from lab.vpc import Gateway, Vpc


class PrintedPair(AwsPair):
    def configure(self, number: int, node: Gateway) -> None:
        pair, text = node.config["pair"], example(ROOT / "docs/cluster/route-takeover.md", "Two zones")
        for printed, ours in (("rtb-0a1b2c3d, rtb-0e4f5a6b", self.ec2.table), ("eipalloc-0c7d8e9f", self.allocation), ("10.0.0.110", f"{node.address}0")):
            text = text.replace(printed, ours)
        node.configure_as_printed(text)
        node.config["pair"] = pair
        del node.config["policy"]["file"]
        instance = self.instances[number] = self.ec2.launch(node)
        self.ec2.assign(instance, f"{node.address}0")
        if not self.vpc.routes:
            self.ec2.route_to(instance)


@needs_moto
class Guides(unittest.TestCase):
    def test_the_standby_of_a_pair_in_two_zones_takes_over(self) -> None:
        with PrintedPair("printed") as pair:
            pair.ec2.terminate(pair.instances[1])
            eventually(lambda: pair.vpc.visit() == ELASTIC, "a connection from the elastic address", TIMEOUT_S)
            self.assertEqual(pair.routed_to(), [2])

    def test_tagged_instances_form_a_cluster(self) -> None:
        vpc, key = self.enterContext(Vpc("printed")), secrets.token_hex(32)
        ec2 = vpc.enter_context(Ec2(vpc))
        ec2.allow("ec2:DescribeInstances")
        nodes = [vpc.gateway(f"gate{number}", f"10.0.0.{number}") for number in (11, 12)]
        for node in nodes:
            node.configure_as_printed(example(ROOT / "docs/cluster/discovery.md", "Fabrics"))
            node.put_secret("site", key)
            ec2.launch(node, {"group": "gateways"})
        for node in nodes:
            node.launch()
        for node in nodes:
            with node._log_on_failure():
                eventually(lambda node=node: "2 of 2 members" in node.ctl_run("cluster", "info").stdout, "a cluster", TIMEOUT_S)
                node.await_ready()


if __name__ == "__main__":
    main()
