"""Runs moto's server with the checks of AWS that moto lacks. lab/ec2.py starts it, with moto on PYTHONPATH.

The access key of the administrator needs no valid signature. Every other call is verified by moto.
"""
import ipaddress
import itertools
import os
import re
from collections.abc import Iterator
from typing import Any

import botocore.session
from moto import server, settings
from moto.core.authorization import ActionAuthenticatorMixin
from moto.ec2.models import amis, elastic_ip_addresses, elastic_network_interfaces
from werkzeug.exceptions import HTTPException

EC2 = botocore.session.get_session().get_service_model("ec2")
ADMINISTRATOR = f"Credential={os.environ['NW_ADMINISTRATOR_KEY']}/"
HOST_NUMBERS = itertools.count(160)
verify = ActionAuthenticatorMixin._authenticate_and_authorize_action


class Refusal(HTTPException):
    def __init__(self, status: int, code: str, message: str):
        super().__init__(f"<Response><Errors><Error><Code>{code}</Code><Message>{message}</Message></Error></Errors></Response>")
        self.code = status


def parameter_names(shape: Any, prefix: str = "") -> Iterator[str]:
    """Lists the names that the API reference has, with N for a list index."""
    if shape.type_name == "structure":
        for key, member in shape.members.items():
            name = member.serialization.get("queryName") or member.serialization.get("name", key)
            yield from parameter_names(member, f"{prefix}.{name[0].upper()}{name[1:]}")
    elif shape.type_name == "list":
        yield from parameter_names(shape.member, f"{prefix}.N")
    else:
        yield prefix.removeprefix(".")


def check_parameters(parameters: dict[str, str]) -> None:
    known = {"Action", "Version", *parameter_names(EC2.operation_model(parameters["Action"]).input_shape)}
    for name in parameters:
        if re.sub(r"\.[1-9]\d*", ".N", name) not in known:
            raise Refusal(400, "UnknownParameter", f"The parameter {name} is not recognized")
    if parameters.get("Version") != EC2.api_version:
        raise Refusal(400, "NoSuchVersion", "The requested version of service AmazonEC2 does not exist")
    if parameters.get("DryRun") == "true":  # moto would carry out a ReplaceRoute.
        raise Refusal(412, "DryRunOperation", "Request would have succeeded, but DryRun flag is set.")


def check_call(response: Any, *arguments: Any) -> None:
    authorization = response.headers.get("Authorization", "")
    if ADMINISTRATOR in authorization:
        return
    verify(response, *arguments)
    if "/ec2/aws4_request" in authorization:
        check_parameters({name: values[0] for name, values in response.querystring.items()})


def next_address(network: str) -> str:
    """moto chooses at random, also addresses that are reserved or in use."""
    return str(ipaddress.ip_network(network)[next(HOST_NUMBERS)])


def debian_image(number: int, release: int, name: str, architecture: str) -> dict[str, Any]:
    return {"ami_id": f"ami-{number:08}", "name": f"debian-{release}-{name}-20270101-1", "architecture": architecture,
            "owner_id": "136693071363", "public": True, "root_device_name": "/dev/xvda"}


os.environ["MOTO_AMIS_PATH"] = ""  # moto then offers only the images below.
amis.AMIS[:] = [debian_image(1, 12, "amd64", "x86_64"), debian_image(2, 12, "arm64", "arm64"), debian_image(3, 13, "arm64", "arm64"),
                debian_image(4, 13, "amd64", "x86_64")]
elastic_ip_addresses.random_ip = lambda: next_address("203.0.113.0/24")
elastic_network_interfaces.random_private_ip = next_address
settings.INITIAL_NO_AUTH_ACTION_COUNT = 0
ActionAuthenticatorMixin._authenticate_and_authorize_action = check_call
server.main()
