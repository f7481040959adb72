"""Applies the Terraform module against moto, and runs gateways with the configuration and the rights that it renders."""
import json
import re
import shlex
import socket
import unittest
from pathlib import Path
from typing import Any

import yaml

from lab import iam
from lab.appliance import ROOT, eventually, main
from lab.ec2 import API, METADATA, Ec2, Instance, needs_moto
from lab.hosts import FAR, ask
from lab.moto import text_of
from lab.tofu import NODE_SUBNETS, Tofu, files_of, needs_tofu
from lab.vpc import CLIENTS, EVERYWHERE, LINES, POLICY, Gateway, Vpc

Json = dict[str, Any]
CONFIG, BOOT = "/etc/neuwerk/config.yaml", "/opt/neuwerk-boot"
NODE_INPUTS = {"api_endpoint": API, "metadata_endpoint": METADATA, "settings": {"policy": {"poll_secs": 1}, "dataplane": {"flow_lines": 4096}}}
GIVEN_ADDRESSES = ["203.0.113.101", "203.0.113.102"]
TIMEOUT_S = 90


def make_packages(directory: Path, *endings: str) -> str:
    """Each file contains its name."""
    directory.mkdir()
    for name in (f"{package}_0.1.0+1-1{ending}.deb" for package in ("neuwerk", "neuwerkctl") for ending in endings):
        (directory / name).write_text(name)
    return str(directory)


class ModuleTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.vpc = cls.enterClassContext(Vpc("module"))
        cls.ec2 = cls.vpc.enter_context(Ec2(cls.vpc))
        cls.tofu = Tofu(cls.ec2, cls.vpc.directory / "tofu")
        cls.packages = make_packages(cls.vpc.directory / "packages", "_amd64", "+trixie_arm64")


@needs_moto
@needs_tofu
class Forms(ModuleTest):
    """One root module has all forms, because each run of OpenTofu takes ten seconds to load the provider."""

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        ec2, tofu = cls.ec2, cls.tofu
        cls.old_table, cls.balancer_tables = ec2.create_table(), [ec2.create_table(), ec2.create_table()]
        nat_gateway = ec2.call("CreateNatGateway", SubnetId=ec2.subnets[NODE_SUBNETS[0]], AllocationId=ec2.allocate("203.0.113.99"))
        ec2.call("CreateRoute", RouteTableId=cls.old_table, DestinationCidrBlock=EVERYWHERE, NatGatewayId=text_of(nat_gateway, "natGatewayId"))
        tofu.blocks = {"import": [{"to": "module.pair.aws_route.pair[1]", "id": f"{cls.old_table}_{EVERYWHERE}"}]}
        tofu.add("pair", package_directory=cls.packages, route_table_ids=[ec2.table, cls.old_table], **NODE_INPUTS)
        tofu.add("balancer", form="balancer", architecture="arm64", package_directory=cls.packages, route_table_ids=cls.balancer_tables,
                 elastic_address_ids=[ec2.allocate(address) for address in GIVEN_ADDRESSES], **NODE_INPUTS)
        tofu.add("scaling", form="balancer", ami_id="ami-00000001", scaling={"max_node_count": 4}, route_table_ids=[ec2.create_table()], **NODE_INPUTS)
        tofu.add("private", package_directory=cls.packages, route_table_ids=[ec2.create_table()], admin_cidrs=["192.0.2.0/24"], resolvers=["10.0.0.53"],
                 s3_endpoint="https://s3.test", ec2_endpoint="https://ec2.test", **NODE_INPUTS)
        tofu.init()
        tofu.apply()

    def launch(self, name: str, node: Json, user_data: str) -> Instance:
        """Does what the user data does, apart from the installation of the packages."""
        files, gateway = files_of(user_data), self.vpc.gateway(name, node["private_address"])
        self.addCleanup(gateway.down)
        gateway.config = yaml.safe_load(files[CONFIG]) | {section: gateway.config[section] for section in ("paths", "secrets", "storage")}
        instance = self.ec2.launch(gateway)
        (gateway.directory / "download").write_text(files[f"{BOOT}/download"])
        done = gateway.gate.run("env", *shlex.split(files[f"{BOOT}/environment"]), "bash", "download", cwd=gateway.directory)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.enterContext(gateway.gate.socket(socket.SOCK_STREAM, ("0.0.0.0", 22))).listen()  # Every image runs sshd.
        return instance

    def start_pair_node(self, gateway: Gateway) -> None:
        gateway.put_secret("pair", (gateway.directory / "pair.key").read_text())
        keepalived = gateway.directory / "keepalived.conf"
        done = gateway.gate.run(*gateway.ctl_words("pair", "setup", "--replace", "--config", gateway.write_config(), "--keepalived-config", keepalived))
        self.assertEqual(done.returncode, 0, done.stderr)
        gateway.launch()
        gateway.spawn("keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp", "--use-file", keepalived,
                      "--pid", gateway.directory / "keepalived.pid", "--vrrp_pid", gateway.directory / "vrrp.pid",
                      "--bfd_pid", gateway.directory / "bfd.pid", "--checkers_pid", gateway.directory / "checkers.pid")

    def await_routes(self, instance: Instance) -> None:
        with instance.gateway._log_on_failure():
            eventually(lambda: self.ec2.target() == self.ec2.target(self.old_table) == instance.card, "the routes have moved", TIMEOUT_S)
            eventually(lambda: [self.vpc.visit()] == self.tofu.outputs("pair")["public_addresses"], "servers see the output's address", TIMEOUT_S)

    def assert_rights_equal_calls(self, *instances: Instance) -> None:
        calls = [call for call in self.ec2.calls if call.instance in instances]
        self.assertEqual([call for call in calls if call.status not in (200, 304, 412)], [])
        used = {("s3:GetObject", iam.s3_resource(call.parameters["Path"])) for call in calls if call.action == "GetObject"}
        used |= {(f"ec2:{call.action}", resource) for call in calls if call.action != "GetObject"
                 for resource in iam.ec2_resources(call.action, call.parameters)}
        self.assertEqual(used, {(action, resource) for statement in self.ec2.rights["Statement"]
                                for action in statement["Action"] for resource in statement["Resource"]})

    def assert_apply_changes(self, *addresses: str) -> None:
        self.assertEqual(self.tofu.apply() - {"module.scaling.aws_autoscaling_policy.load[0]"}, set(addresses))  # moto forgets that it is enabled.

    def test_a_pair_takes_over_with_its_rights_and_terraform_leaves_it_alone(self) -> None:
        first, second = nodes = [self.launch(f"pair{index}", node, self.tofu.user_data("pair")[index]) for index, node in enumerate(self.tofu.adopt("pair"))]
        self.assertEqual((self.ec2.target(), self.ec2.target(self.old_table)), (first.card, ""), "the imported route keeps its NAT gateway")
        self.assertEqual((first.gateway.directory / "neuwerk.deb").read_text(), "neuwerk_0.1.0+1-1_amd64.deb")
        for node in nodes:
            self.start_pair_node(node.gateway)
        self.await_routes(first)
        for node in nodes:
            eventually(lambda node=node: (status := json.loads(node.gateway.ctl_run("-o", "json", "pair", "status").stdout or "{}")).get("in_sync")
                       and status["peer"]["ready"], "the nodes are in sync", TIMEOUT_S)
        with self.vpc.client.connect((FAR, LINES)) as connection:
            source = ask(connection, "before")
            eventually(lambda: str(source[1]) in second.gateway.ctl_run("flow", "list").stdout, "the standby has the connection", TIMEOUT_S)
            self.ec2.terminate(first)
            self.await_routes(second)
            self.assertEqual(ask(connection, "after"), source)
        self.assert_apply_changes()
        self.tofu.modules["pair"]["policy"] = json.dumps(POLICY).replace(f"[{LINES}, ", "[")
        self.assert_apply_changes("module.pair.aws_s3_object.policy")
        eventually(lambda: not self.vpc.visit(), "the new policy closes the port", TIMEOUT_S)
        self.assertEqual(self.ec2.target(), second.card)
        self.assert_rights_equal_calls(*nodes)

    def test_a_node_behind_the_balancer_gets_ready_with_its_rights(self) -> None:
        node = self.tofu.adopt("balancer")[1]
        instance = self.launch("target", node, self.tofu.user_data("balancer")[1])
        instance.gateway.launch()
        probe = self.tofu.resources("balancer", "aws_lb_target_group.this")[0]["health_check"][0]
        url = f"http://{node['private_address']}:{probe['port']}{probe['path']}"
        with instance.gateway._log_on_failure():
            eventually(lambda: self.vpc.router.run("curl", "-q", "-sf", "-m", 2, "--noproxy", "*", url).returncode == 0, "the probe passes", TIMEOUT_S)
        self.assertEqual((instance.gateway.directory / "neuwerkctl.deb").read_text(), "neuwerkctl_0.1.0+1-1+trixie_arm64.deb")
        self.assert_rights_equal_calls(instance)

    def test_each_route_table_uses_the_endpoint_of_its_zone(self) -> None:
        subnets = {each["id"]: each["subnet_ids"] for each in self.tofu.resources("balancer", "aws_vpc_endpoint.this")}
        self.assertEqual({each["route_table_id"]: subnets[each["vpc_endpoint_id"]] for each in self.tofu.resources("balancer", "aws_route.balancer")},
                         {table: [self.ec2.subnets[network]] for table, network in zip(self.balancer_tables, NODE_SUBNETS, strict=True)})

    def test_the_image_and_the_instance_type_match_the_packages(self) -> None:
        found = {module: {(each["image_id"], each["instance_type"]) for each in self.tofu.resources(module, "aws_launch_template.node")}
                 for module in ("pair", "balancer")}
        self.assertEqual(found, {"pair": {("ami-00000001", "c6i.large")}, "balancer": {("ami-00000003", "c6g.large")}})

    def test_user_data_is_small_and_has_no_secret(self) -> None:
        key = self.tofu.resources("pair", "aws_s3_object.pair_key")[0]["content"]
        self.assertRegex(key, "^[0-9a-f]{64}$")
        for user_data in (each for module in self.tofu.modules for each in self.tofu.user_data(module)):
            self.assertLess(len(user_data), 16384)
            self.assertNotRegex("".join(user_data.split()), f"{key}|[0-9a-f]{{32}}|PRIVATEKEY|A[SK]IA")
            self.assertNotIn("source_groups", user_data)

    def test_the_nodes_get_their_resolvers_and_the_endpoint_of_each_service(self) -> None:
        for module, resolver, s3, ec2 in (("pair", "10.0.0.2", API, API), ("private", "10.0.0.53", "https://s3.test", "https://ec2.test")):
            files = files_of(self.tofu.user_data(module)[0])
            config, environment = yaml.safe_load(files[CONFIG]), dict(word.split("=", 1) for word in shlex.split(files[f"{BOOT}/environment"]))
            self.assertEqual((config["dns"]["upstreams"], environment["RESOLVERS"]), ([resolver], resolver))
            self.assertEqual((config["cloud"]["aws"]["s3_endpoint"], config["cloud"]["aws"]["ec2_endpoint"]), (s3, ec2))
            self.assertTrue(environment["BUCKET_URL"].startswith(s3 + "/"))

    def test_groups_keep_their_cards_and_never_refresh_their_instances(self) -> None:
        for module in ("pair", "balancer"):
            cards = [each["network_interfaces"][0] for each in self.tofu.resources(module, "aws_launch_template.node")]
            self.assertEqual([(card["network_interface_id"], card["delete_on_termination"], card["security_groups"] or []) for card in cards],
                             [(node["network_interface_id"], "false", []) for node in self.tofu.outputs(module)["nodes"].values()])
            self.assertEqual([(group["max_size"], group["instance_refresh"], group["availability_zones"])
                              for group in self.tofu.resources(module, "aws_autoscaling_group.node")], [(1, [], ["eu-west-1a"]), (1, [], ["eu-west-1b"])])
        self.assertEqual([card["source_dest_check"] for card in self.tofu.resources("pair", "aws_network_interface.node")], [False, False])
        self.assertEqual([(group["min_size"], group["max_size"]) for group in self.tofu.resources("scaling", "aws_autoscaling_group.node")], [(2, 4)])

    def test_the_outputs_name_the_public_addresses_and_the_way_to_the_console(self) -> None:
        pair, balancer, scaling = (self.tofu.outputs(module) for module in ("private", "balancer", "scaling"))
        self.assertEqual((balancer["public_addresses"], scaling["public_addresses"]), (GIVEN_ADDRESSES, []))
        for command, node in zip(pair["console"], pair["nodes"].values(), strict=True):
            self.assertIn(f"-L 8443:127.0.0.1:8443 admin@{node['public_address']} ", command)
        self.assertIn("admin_cidrs", balancer["console"][0])


class Guide(unittest.TestCase):
    guide = (ROOT / "docs/install/aws.md").read_text()

    def test_its_policy_is_accepted_without_a_warning(self) -> None:
        with Vpc("guide") as vpc:
            gateway = vpc.gateway("gate", "10.0.0.11", flow_lines=4096)
            gateway.start()
            verdict = gateway.ctl("policy", "validate", "-", input=self.guide.partition("```yaml\n")[2].partition("```")[0])
        self.assertEqual((verdict["warnings"], verdict["not_enforceable"]), ([], []))

    def test_it_lists_every_input_and_output(self) -> None:
        for file, heading in (("variables.tf", "## Inputs"), ("outputs.tf", "## Outputs")):
            names = re.findall(r'^(?:variable|output) "(\w+)"', (ROOT / "terraform/aws" / file).read_text(), re.MULTILINE)
            table = self.guide.partition(heading)[2].partition("\n## ")[0]
            self.assertTrue(names)
            self.assertEqual([name for name in names if f"`{name}`" not in table], [])


@needs_moto
@needs_tofu
class Refusals(ModuleTest):
    def test_bad_input_is_refused_before_anything_is_created(self) -> None:
        subnets = [self.ec2.subnets[network] for network in NODE_SUBNETS]
        public_table, other_vpc = self.ec2.create_table(), text_of(self.ec2.call("CreateVpc", CidrBlock="10.9.0.0/16"), "vpcId")
        self.ec2.call("AssociateRouteTable", RouteTableId=public_table, SubnetId=subnets[0])
        cases: dict[str, Json] = {
            "overlaps a subnet of the nodes: 10.0.0.0/16": {"client_cidrs": ["10.0.0.0/16"]},
            "overlaps a subnet of the nodes: 10.0.2.0/25": {"client_cidrs": ["10.0.0.0/16", "10.0.2.0/25"], "form": "balancer"},
            "would send their traffic to themselves": {"route_table_ids": [public_table]},
            "is not in the VPC": {"vpc_id": other_vpc},
            "only one subnet in each zone": {"form": "balancer", "subnet_ids": [subnets[0], self.ec2.subnets[CLIENTS]], "client_cidrs": ["10.0.9.0/24"]},
            "must have exactly one neuwerk_*_amd64.deb": {"package_directory": str(self.vpc.directory)},
            "is for x86_64, but the architecture is arm64": {"ami_id": "ami-00000001", "architecture": "arm64"},
            "Set package_directory": {"package_directory": None},
            'Scaling needs the form "balancer"': {"scaling": {"max_node_count": 3}},
            "Set either subnet_ids or subnet_id": {"subnet_id": subnets[0]}}
        static_cases: dict[str, Json] = {
            'must be "pair" or "balancer"': {"form": "pairs"},
            "networks without host bits": {"client_cidrs": ["10.0.1.5/24"]},
            'write file("policy.yaml")': {"policy": "policy.yaml"}}
        for index, group in enumerate((cases, static_cases)):  # After an error of the second group, OpenTofu reads no data source.
            self.tofu.modules.clear()
            for number, inputs in enumerate(group.values()):
                self.tofu.add(f"case{number}", **{"package_directory": self.packages, **NODE_INPUTS, **inputs})
            if index == 0:
                self.tofu.init()
            done = self.tofu.attempt("apply", "-auto-approve")
            self.assertEqual([message for message in group if message not in " ".join(done.stderr.split())], [], done.stderr)
        self.assertIsNone(self.ec2.call("DescribeNetworkInterfaces").find("networkInterfaceSet/item"))


if __name__ == "__main__":
    main()
