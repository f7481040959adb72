"""Runs the configurations of the cloud guides, as printed, in an imitated cloud network. Their cloud commands are not run."""
import unittest

from lab import gwlb
from lab.appliance import ROOT, eventually, main
from lab.hosts import FAR
from lab.network_daemons import ip
from lab.pages import example
from lab.vpc import LINES, Vpc

BALANCER = "Several nodes behind a load balancer"


class CloudExamples(unittest.TestCase):
    def setUp(self) -> None:
        self.vpc = self.enterContext(Vpc("printed"))
        self.node = self.vpc.gateway("node", "10.0.0.4")
        self.vpc.route(self.node)

    def start(self, *examples: str) -> None:
        self.node.configure_as_printed(*examples)
        self.node.start()
        self.addCleanup(self.node.daemon.kill)  # A stop would drain.

    def check_forwarding(self) -> None:
        eventually(lambda: self.vpc.client.run("curl", "-qsf", "--noproxy", "*", "--max-time", "2", f"http://{FAR}/").returncode == 0, "a page")
        self.assertRaises(TimeoutError, self.vpc.client.connect, (FAR, LINES), timeout_s=0.3)

    def check_probe(self, source: str, destination: str) -> None:
        ip(self.vpc.router, f"address replace {source}/32 dev lo", f"route replace {destination} via {self.node.address} dev to-node onlink")
        words = ("curl", "-qsf", "--noproxy", "*", "--max-time", "2", "--interface", source, f"http://{destination}:8008/ready/dataplane")
        eventually(lambda: self.vpc.router.run(*words).returncode == 0, "the probe passes")

    def test_the_example_of_the_image_forwards(self) -> None:
        self.start()
        self.check_forwarding()

    def test_a_node_answers_the_probe_of_azure(self) -> None:
        self.start(example(ROOT / "docs/install/azure.md", BALANCER))
        self.check_probe("168.63.129.16", self.node.address)
        self.check_forwarding()

    def test_a_node_answers_the_probe_of_google_cloud_at_the_address_of_the_balancer(self) -> None:
        self.start(example(ROOT / "docs/install/gcp.md", BALANCER))
        self.check_probe("35.191.0.1", "10.0.0.100")
        self.check_forwarding()

    def test_a_node_serves_a_gateway_load_balancer(self) -> None:
        balancer = gwlb.Balancer(self.vpc, self.node)
        self.start(example(ROOT / "docs/network/geneve.md", "Configure a node"))
        self.check_probe(gwlb.ADDRESSES[0], self.node.address)
        self.check_forwarding()
        self.assertEqual(balancer.refused, {})


if __name__ == "__main__":
    main()
