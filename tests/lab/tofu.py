"""Runs OpenTofu with the module terraform/aws against moto, in the router's namespace."""
import base64
import json
import os
import re
import subprocess
import unittest
import urllib.parse
from pathlib import Path
from typing import Any

import yaml

from lab.appliance import ROOT
from lab.ec2 import Ec2
from lab.moto import ADMINISTRATOR_KEY
from lab.policy_server import REGION, Reply, Request, serve
from lab.vpc import CLIENTS, POLICY, ZONES

Json = dict[str, Any]
OPENTOFU = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "neuwerk/opentofu"
NODE_SUBNETS = [network for network in ZONES if network != CLIENTS]

needs_tofu = unittest.skipUnless((OPENTOFU / "versions").exists(), "needs OpenTofu: install micromamba, then scripts/install-deps aws")


def files_of(user_data: str) -> dict[str, str]:
    return {each["path"]: each["content"] for each in yaml.safe_load(user_data)["write_files"]}


class Tofu:
    """A root module. `modules` has the inputs of each call of terraform/aws, and `blocks` has further top-level blocks."""

    def __init__(self, ec2: Ec2, directory: Path):
        self.modules: dict[str, Json] = {}
        self.blocks: Json = {}
        self._ec2, self._directory = ec2, directory
        directory.mkdir()
        # The provider puts the account before the host name of S3 Control. With a proxy, no name has to resolve.
        self._environment = {"PATH": os.environ["PATH"], "HOME": str(directory), "HTTP_PROXY": serve(ec2, ec2.vpc.router, self._relay),
                             "AWS_ENDPOINT_URL": "http://aws.test", "AWS_EC2_METADATA_DISABLED": "true"}

    def _relay(self, request: Request) -> Reply:
        body = request.body
        if body.startswith(b"Action=CreateListener&"):  # moto's ARN of the balancer lacks "gwy", so the provider adds a protocol.
            body = re.sub(rb"&Protocol=\w+", b"", body)
        path = urllib.parse.urlsplit(request.path)._replace(scheme="", netloc="").geturl()
        return self._ec2.moto.send(request.method, path, {name: value for name, value in request.headers.items() if name != "Host"}, body)

    def add(self, name: str, **inputs: Any) -> None:
        """The default has both zones, and the clients' table."""
        self.modules[name] = {"name": name, "vpc_id": self._ec2.vpc_id, "subnet_ids": [self._ec2.subnets[each] for each in NODE_SUBNETS],
                              "route_table_ids": [self._ec2.table], "client_cidrs": [CLIENTS], "policy": json.dumps(POLICY), **inputs}

    def attempt(self, *words: str) -> subprocess.CompletedProcess[str]:
        source = os.path.relpath(ROOT / "terraform" / "aws", self._directory)
        (self._directory / "main.tf.json").write_text(json.dumps({
            "terraform": {"required_providers": {"aws": {"source": "registry.terraform.io/hashicorp/aws"}}},
            "provider": {"aws": {"region": REGION, "access_key": ADMINISTRATOR_KEY, "secret_key": "unused", "max_retries": 1, "s3_use_path_style": True}},
            "module": {name: {"source": source, **inputs} for name, inputs in self.modules.items()},
            "output": {name: {"value": f"${{module.{name}}}"} for name in self.modules}, **self.blocks}))
        return self._ec2.vpc.router.run(OPENTOFU / "bin" / "tofu", *words, "-no-color", cwd=self._directory, env=self._environment)

    def run(self, *words: str) -> str:
        done = self.attempt(*words)
        assert done.returncode == 0, f"tofu {' '.join(words)}: {done.stdout[-6000:]}\n{done.stderr}"
        return done.stdout

    def init(self) -> None:
        self.run("init", f"-plugin-dir={OPENTOFU / 'plugins'}")

    def apply(self) -> set[str]:
        """Returns the addresses of the resources that it changed."""
        done = self.attempt("apply", "-auto-approve", "-json")
        lines = [json.loads(line) for line in done.stdout.splitlines()]
        assert done.returncode == 0, [line["diagnostic"] for line in lines if line["type"] == "diagnostic"] or done.stderr
        return {line["change"]["resource"]["addr"] for line in lines if line["type"] == "planned_change" and line["change"]["action"] != "read"}

    def _state(self) -> Json:
        return dict(json.loads((self._directory / "terraform.tfstate").read_text()))

    def outputs(self, module: str) -> Json:
        return dict(self._state()["outputs"][module]["value"])

    def resources(self, module: str, address: str) -> list[Json]:
        """`address` is TYPE.NAME."""
        return [instance["attributes"] for each in self._state()["resources"] for instance in each["instances"]
                if (each.get("module"), each["mode"], f"{each['type']}.{each['name']}") == (f"module.{module}", "managed", address)]

    def user_data(self, module: str) -> list[str]:
        return [base64.b64decode(template["user_data"]).decode() for template in self.resources(module, "aws_launch_template.node")]

    def adopt(self, module: str) -> list[Json]:
        """Gives the Ec2 the module's cards, shared address and rights. Returns the output `nodes` as a list."""
        nodes = list(self.outputs(module)["nodes"].values())
        self._ec2.cards |= {node["private_address"]: node["network_interface_id"] for node in nodes}
        self._ec2.allocations |= {each["id"]: each["public_ip"] for each in self.resources(module, "aws_eip.shared")}
        self._ec2.rights = json.loads(self.resources(module, "aws_iam_role_policy.node")[0]["policy"])
        for card in self.resources(module, "aws_network_interface.node"):
            self._ec2.vpc.secondaries |= dict.fromkeys(set(card["private_ips"]) - {card["private_ip"]}, card["private_ip"])
        return nodes
