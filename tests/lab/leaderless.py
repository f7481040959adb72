"""Builds leaderless clusters from knot files, and queries the state of their members."""
import json
import secrets
from pathlib import Path
from typing import Any

from lab.appliance import eventually, policy_of, rule
from lab.cluster import Cluster, Node
from lab.fabric_daemons import API_PORT, PATIENCE_S, Daemon, Json, LanTest
from lab.fabric_members import address_of

KEY = secrets.token_hex(32)
PORT = 3100


def toml_of(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key} = {toml_of(each)}" for key, each in value.items()) + "}"
    return "[" + ", ".join(map(toml_of, value)) + "]" if isinstance(value, list) else json.dumps(value)


def knot_section(name: str, own: str, peers: list[str], key: str = KEY) -> Json:
    return {"name": name, "cluster": {"advertise_addr": own, "key": key, "peers": peers}}


def allowing(*ports: int) -> Json:
    return policy_of(rule("ping", "allow", proto="icmp", icmp_types=[0, 8]), *(rule(f"p{port}", "allow", proto="tcp", dst_ports=[port]) for port in ports))


def read(node: Node, path: str) -> Any:
    status, body, _ = node.api("GET", "/api/v1" + path)
    return body if status == 200 else None


def change(node: Node, method: str, path: str, body: Any = None, **headers: str) -> Any:
    status, answer, _ = node.api(method, "/api/v1" + path, body, {name.replace("_", "-"): value for name, value in headers.items()})
    assert 200 <= status < 300, (status, answer)
    return answer


def records_of(node: Node) -> Json:
    return read(node, "/cluster/records") or {"digest": None, "members": [], "warnings": []}


def ports_of(node: Node) -> list[int]:
    return [int(each["id"][1:]) for group in read(node, "/policy")["source_groups"] for each in group["rules"][1:]]


def accounts_of(node: Node) -> list[str]:
    return sorted(each["name"] for each in read(node, "/service-accounts") if each["status"] == "active")


def new_token(node: Node, account: str) -> tuple[str, str]:
    """Creates the account. Returns a token of it, and the token's path."""
    tokens = f"/service-accounts/{change(node, 'POST', '/service-accounts', {'name': account, 'role': 'admin'})['id']}/tokens"
    minted = change(node, "POST", tokens, {})
    return minted["token"], f"{tokens}/{minted['token_meta']['id']}"


def await_equal(nodes: list[Any]) -> None:
    def are_equal() -> bool:
        views = [records_of(node) for node in nodes]
        return all(view["digest"] == views[0]["digest"] and
                   sum(each["current"] and not each["fault"] for each in view["members"]) >= len(nodes) for view in views)
    eventually(are_equal, "the members have the same records", PATIENCE_S)


def await_records_warning(node: Node, words: str) -> None:
    eventually(lambda: words in " ".join(records_of(node)["warnings"]), f"a warning: {words}", PATIENCE_S)


def listen_for_clients(node: Node) -> None:
    node.config["http"] = {"bind": f"{node.address}:{API_PORT}"}


class KnotTest(LanTest):
    """Its nodes have no data ports."""

    def knots(self, count: int, key: str = KEY) -> list[Daemon]:
        addresses = [f"{address_of(index)}:{PORT}" for index in range(count)]
        return self.prepare(*({"server": knot_section(f"n{index}", own, addresses, key)} for index, own in enumerate(addresses)))

    def cluster(self, count: int) -> list[Daemon]:
        await_equal(nodes := [node.up() for node in self.knots(count)])
        return nodes


class Knots(Cluster):
    def __init__(self, name: str, address_format: str):
        super().__init__(name, 3, listen_for_clients)
        addresses = [address_format.format(node.address) for node in self.nodes]
        for node, own in zip(self.nodes, addresses, strict=True):
            del node.config["cluster"], node.config["integration"]
            node.config["server"] = knot_section(f"fw{node.number}", own, addresses)
            node.write_config = lambda node=node: self.write_toml(node)

    @staticmethod
    def write_toml(node: Node) -> Path:
        path = node.directory / "knot.toml"
        path.write_text("".join(f"{key} = {toml_of(value)}\n" for key, value in node.config.items()))
        return path

    def _form(self) -> None:
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            eventually(lambda node=node: node.api("GET", "/health")[0] == 200, f"the API of node {node.number}", PATIENCE_S)
