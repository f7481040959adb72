"""Provides a failover pair with a route takeover in the imitated cloud network."""
import contextlib
import json
from typing import Any, Self

from lab.appliance import eventually, rule
from lab.ec2 import Ec2, Instance
from lab.vpc import CLIENTS, LINES, NAME, Gateway, Vpc

ELASTIC = "203.0.113.100"
TIMEOUT_S, NAMED_PORT = 60, 8000
POLICY = {"default_policy": "deny", "source_groups": [{"id": "clients", "mode": "enforce", "sources": {"cidrs": [CLIENTS]}, "rules": [
    rule("named", "allow", proto="tcp", hosts=[NAME], dst_ports=[NAMED_PORT]), rule("echo", "allow", proto=["tcp", "udp"], dst_ports=[LINES])]}]}
_KEY = "5a" * 32


def pair_status(node: Gateway) -> dict[str, Any]:
    return dict(json.loads(node.ctl_run("-o", "json", "pair", "status").stdout or "{}"))


class CloudPair(contextlib.ExitStack):
    """A subclass adds the cloud's part. Node 1 runs in native mode, and node 2 in generic mode."""

    addresses = ("10.0.0.11", "10.0.2.12")

    def __init__(self, name: str):
        super().__init__()
        self.vpc, self.nodes = Vpc(name, mtu=1500), dict[int, Gateway]()  # A veth has no native XDP for jumbo frames.

    def __enter__(self) -> Self:
        try:
            self.enter_context(self.vpc)
            self.prepare()
            for number in (1, 2):
                self.launch(number)
            for number in (1, 2):
                self.boot(number)
            eventually(lambda: pair_status(self.nodes[1]).get("in_sync"), "the nodes meet", TIMEOUT_S)
            self.nodes[1].apply(POLICY)
            self.await_healthy()
        except BaseException:
            self.close()
            raise
        return self

    def prepare(self) -> None:
        raise NotImplementedError

    def configure(self, number: int, node: Gateway) -> None:
        raise NotImplementedError

    def launch(self, number: int) -> None:
        """Makes an instance with an empty disk."""
        node = self.nodes[number] = self.vpc.gateway(f"gate{number}", self.addresses[number - 1], "native" if number == 1 else "generic")
        node.config["pair"] = {"node": number, "peer": self.addresses[2 - number]}
        node.put_secret("pair", _KEY)
        self.configure(number, node)

    def boot(self, number: int) -> None:
        node = self.nodes[number]
        file = node.directory / "keepalived.conf"
        done = node.gate.run(*node.ctl_words("pair", "setup", "--config", node.write_config(), "--keepalived-config", file))
        assert done.returncode == 0 and "warning" not in done.stdout, done.stdout + done.stderr
        node.launch()
        node.spawn("keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp", "--use-file", file,
                   "--pid", node.directory / "keepalived.pid", "--vrrp_pid", node.directory / "vrrp.pid",
                   "--bfd_pid", node.directory / "bfd.pid", "--checkers_pid", node.directory / "checkers.pid")

    def routed_to(self) -> list[int]:
        return [self.addresses.index(address) + 1 for address in self.vpc.routes.get("0.0.0.0/0", [])]

    def await_healthy(self) -> None:
        """Node 1 is active and has the routes, and node 2 can take over."""
        def is_healthy() -> bool:
            status = pair_status(self.nodes[1])
            return (status.get("warnings") == [] and status["self"]["role"] == "active" and pair_status(self.nodes[2]).get("warnings") == []
                    and {each["state"] for each in status["takeover"]["resources"]} == {"here"})
        try:
            eventually(is_healthy, "a healthy pair", TIMEOUT_S)
            eventually(lambda: self.vpc.visit() == ELASTIC, "a connection from the public address")
        except AssertionError as failure:
            failure.add_note(self.describe())
            raise

    def describe(self) -> str:
        return "\n".join(f"node {number}: {pair_status(node)}\n{node.log()[-2000:]}" for number, node in self.nodes.items())


class AwsPair(CloudPair):
    """Has its nodes in two zones. The elastic address moves between a secondary address of each."""

    def prepare(self) -> None:
        self.ec2, self.instances = self.enter_context(Ec2(self.vpc)), dict[int, Instance]()
        self.allocation = self.ec2.allocate(ELASTIC)
        self.ec2.allow(*self.rights())

    def rights(self) -> list[str]:
        return ["ec2:DescribeRouteTables", "ec2:ReplaceRoute", "ec2:DescribeAddresses", "ec2:AssociateAddress"]

    def configure(self, number: int, node: Gateway) -> None:
        is_new = number not in self.instances
        self.instances[number] = self.ec2.launch(node)
        node.config["cloud"]["aws"]["route_tables"] = [self.ec2.table]
        self.configure_addresses(self.instances[number], is_new)
        if not self.vpc.routes:
            self.ec2.route_to(self.instances[number])

    def configure_addresses(self, instance: Instance, is_new: bool) -> None:
        secondary = f"{instance.gateway.address}0"
        instance.gateway.config["cloud"]["aws"]["elastic_address"] = self.allocation
        instance.gateway.config["dataplane"]["snat"] = secondary
        if is_new:
            self.ec2.assign(instance, secondary)


class AwsSubnetPair(AwsPair):
    """Has its nodes in one subnet. The elastic address follows a floating secondary address."""

    addresses = ("10.0.0.11", "10.0.0.12")
    INSIDE, OUTSIDE = "10.0.0.50", "10.0.0.51"

    def rights(self) -> list[str]:
        return ["ec2:DescribeRouteTables", "ec2:ReplaceRoute", "ec2:AssignPrivateIpAddresses"]

    def configure_addresses(self, instance: Instance, is_new: bool) -> None:
        instance.gateway.config["pair"] |= {"inside_addresses": [self.INSIDE], "outside_addresses": [self.OUTSIDE]}
        if not self.vpc.secondaries:
            self.ec2.assign(instance, self.INSIDE, self.OUTSIDE)
            self.ec2.associate(self.allocation, instance, self.OUTSIDE)
