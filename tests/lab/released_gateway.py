"""Records a standalone gateway with a policy file, a feed, a threat finding, rule hits, a staged CA and a login link.

`write` leaves gateway.tar.xz (the state directory), login-links.tar.xz and gateway.json (what neuwerkctl printed).
"""
import contextlib
import json
import socket
import time
from collections.abc import Iterator
from pathlib import Path

from lab.appliance import Appliance, eventually, policy_of, rule
from lab.released_files import Json, pack, state_of, write_json

LISTED, UNLISTED = "192.0.2.1", "192.0.2.2"
POLICY = {**policy_of(rule("listed", "allow", dst_sets=["listed"])), "sets": [{"id": "listed", "feeds": ["partners"]}]}


@contextlib.contextmanager
def gateway() -> Iterator[Appliance]:
    """Yields an appliance with a `policy.file`. It is not started yet."""
    with Appliance("released-gateway", start=False) as node, node._log_on_failure():
        file = node.directory / "first-policy.json"
        file.write_text(json.dumps(policy_of(rule("first", "allow", proto="udp"))))
        node.config["policy"]["file"] = str(file)
        yield node


def send_datagram(node: Appliance, address: str, port: int = 9) -> None:
    with node.client.socket(socket.SOCK_DGRAM) as client:
        client.sendto(b"hello", (address, port))


def answers_of(node: Appliance) -> Json:
    return {"feed": node.ctl("feed", "show", "partners")["enforced"], "threats": node.ctl("threat", "list")["items"],
            "hits": [each["hits"] for each in node.ctl("policy", "rule", "list")["items"]],
            "cas": node.ctl("intercept-ca", "show"), "history": node.ctl("policy", "history")}


def write(folder: Path) -> None:
    with gateway() as node:
        node.start()
        eventually((state_of(node) / "policy-file.digest").exists, "the digest of policy.file")
        node.ctl("feed", "add", "partners", "--file", "-", "--threat", "low", input=f"{LISTED}\nwww.partner.example\n")
        node.apply(POLICY)
        node.ctl("intercept-ca", "generate")
        node.ctl("intercept-ca", "generate", "--next")
        send_datagram(node, LISTED)
        eventually(lambda: (now := answers_of(node))["threats"] and any(now["hits"]), "a threat finding and a rule hit")
        link = node.ctl("console", "--user", "auditor", "--role", "readonly")["url"].partition("#link=")[2]
        write_json(folder / "gateway.json", {"time_s": int(time.time()), "link": link, "answers": answers_of(node)})
        assert node.stop() == 0
        pack(folder / "gateway.tar.xz", *state_of(node).iterdir())
        pack(folder / "login-links.tar.xz", node.directory / "run/login-links")
