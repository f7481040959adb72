"""Publishes lists with nginx, and provides the appliance that the tests of sets share."""
import contextlib
import itertools
import json
import os
import socket
import tempfile
from pathlib import Path
from typing import Any, Self

from lab.appliance import Appliance, Process, eventually
from lab.dns_proxy import NamesTest
from lab.hosts import APPLIANCE, CLIENT, Host, TcpServer

Json = dict[str, Any]
PORT, CUTTING_PORT = 8070, 8071
PUBLIC_NETWORKS = ("192.0.2.0/24", "198.51.100.0/24")  # The internet host has all of them.
NGINX = """daemon off; master_process off; user root; pid {folder}/nginx.pid; error_log stderr;
events {{}}
http {{ access_log {folder}/access.log; gzip on; gzip_types *; server {{
    listen {address}:{port}; root {folder}/lists;
    location = /page {{ try_files /page-$arg_next =404; }}
    location = /collections/1/objects/ {{ if ($arg_limit = "") {{ return 500; }} try_files /page-$arg_next =404; }}
    location = /dated {{ add_header X-TAXII-Date-Added-Last second; try_files /dated-$arg_added_after =404; }}
    location = /keyed {{ if ($http_auth_key != "open sesame") {{ return 401; }} }}
    location = /moved {{ return 301 /list; }}
    location / {{
        if (-f $request_filename.401) {{ return 401; }}
        if (-f $request_filename.410) {{ return 410; }}
        if (-f $request_filename.429) {{ add_header Retry-After 600 always; return 429; }}
        if (-f $request_filename.endless) {{ set $limit_rate 300; }}
        if (-f $request_filename.cut) {{ proxy_pass http://127.0.0.1:{cutting_port}; }}
    }}
    proxy_buffering off; gzip_min_length 100000;
}} }}
"""


def send_cut_reply(connection: socket.socket, _peer: object) -> None:
    connection.recv(65536)
    connection.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: 1000\r\n\r\n192.0.2.200\n192.0.2.20")


class Publisher(contextlib.ExitStack):
    def __init__(self, host: Host, address: str = "127.0.0.1") -> None:
        super().__init__()
        self.host, self.address, self.seconds = host, address, itertools.count(1_700_000_000)

    def __enter__(self) -> Self:
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        (self.folder / "lists").mkdir()
        config = self.folder / "nginx.conf"
        config.write_text(NGINX.format(folder=self.folder, address=self.address, port=PORT, cutting_port=CUTTING_PORT))
        self.callback(Process(self.host, ["nginx", "-e", "stderr", "-c", config], self.folder / "log").stop)
        self.callback(TcpServer(self.host, CUTTING_PORT, send_cut_reply).close)
        eventually((self.folder / "nginx.pid").exists, "nginx listens")
        return self

    def put(self, name: str, content: str | bytes, fault: str = "") -> str:
        """Returns the URL. `fault` is 401, 410, 429, cut or endless."""
        path = self.folder / "lists" / name
        for marker in path.parent.glob(f"{name}.*"):
            marker.unlink()
        draft = self.folder / "draft"
        draft.write_bytes(content if isinstance(content, bytes) else content.encode())
        os.utime(draft, (next(self.seconds),) * 2)  # The ETag has the time in seconds.
        draft.replace(path)
        if fault:
            path.with_name(f"{name}.{fault}").touch()
        return f"http://{self.address}:{PORT}/{name}"

    def requests(self, name: str) -> list[tuple[str, int]]:
        """Returns the client address and the status of each request for a list."""
        lines = [line.split() for line in (self.folder / "access.log").read_text().splitlines()]
        return [(words[0], int(words[8])) for words in lines if words[6].partition("?")[0] == f"/{name}"]


def with_sets(sets: list[Json], *rules: Json, default: str = "deny", **group: Any) -> Json:
    clients = {"id": "clients", "mode": "enforce", "sources": {"cidrs": ["10.0.0.0/24"]}, "rules": list(rules), **group}
    return {"default_policy": default, "sets": sets, "source_groups": [clients]}


def following(feed: str, action: str = "allow") -> Json:
    """Returns a policy whose only exception to its default is the content of a feed."""
    return with_sets([{"id": "listed", "feeds": [feed]}], {"id": "listed", "action": action, "match": {"dst_sets": ["listed"]}},
                     default="deny" if action == "allow" else "allow")


def guarding(feed: str) -> Json:
    """Returns a policy that allows connections to the feed, and closes a port forward to it."""
    return following(feed) | {"inbound": [{"id": "listed", "action": "deny", "from_sets": ["listed"]},
                                          {"id": "web", "from": ["any"], "proto": "tcp", "ports": [80], "forward_to": CLIENT}]}


def await_forward(node: Appliance, allowed: str, denied: str) -> None:
    def rule_for(source: str) -> str:
        return str(node.ctl("explain", "--from", source, "--to", APPLIANCE, "--proto", "tcp", "--dport", "80")["rule"])
    eventually(lambda: (rule_for(allowed), rule_for(denied)) == ("web", "listed"), f"the port forward is closed to {denied}")


def upload(appliance: Appliance, name: str, content: str, *words: str) -> Json:
    return appliance.ctl("feed", "add", name, "--replace", "--file", "-", *words, input=content)


def open_public_networks(appliance: Appliance) -> None:
    for network in PUBLIC_NETWORKS:
        appliance.internet.run("ip", "route", "add", "local", network, "dev", "lo", check=True)


def check_of(appliance: Appliance, name: str) -> Json:
    return next((each for each in json.loads(appliance.http("/ready")[1])["checks"] if each["name"] == name), {})


class SetsTest(NamesTest):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        open_public_networks(cls.appliance)

    def setUp(self) -> None:
        super().setUp()
        for feed in self.appliance.ctl("feed", "list"):
            self.appliance.ctl("feed", "delete", feed["name"])

    def assert_denied(self, address: str, **more: Any) -> None:
        self.assert_shut(address, verdict="denied_by_rule", **more)

    def assert_fails(self, words: str, *command: str, **more: Any) -> None:
        done = self.appliance.ctl_run(*command, **more)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(words, done.stderr)

    def reboot(self) -> None:
        self.appliance.daemon.kill()
        self.appliance.uninstall()
        for path in (self.appliance.directory / "run").glob("sets-*"):
            path.unlink()
        self.appliance.start()
