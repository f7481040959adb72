"""Plays the browser in login tests: it keeps cookies by host and follows redirects only when asked."""
import contextlib
import http.client
import json
import ssl
from collections import defaultdict
from collections.abc import Callable
from urllib.parse import parse_qsl, urlsplit

from lab.api_target import Reply
from lab.fabric_daemons import Daemon, Json, fabric

ALONE = {"clusters": [fabric([])]}  # A node in a fabric needs no data ports.
SITE = "https://firewall.example:8443"
PROVIDERS = "/api/v1/settings/sso/providers"


def query_of(url: str) -> dict[str, str]:
    return dict(parse_qsl(urlsplit(url).query))


def add_provider(node: Daemon, **settings: object) -> str:
    status, body, _ = node.api("POST", PROVIDERS, {"name": "Corp", "kind": "generic-oidc", "client_id": "neuwerk", "default_role": "readonly", **settings})
    assert status == 200, body
    return body["id"]


class UserAgent:
    """Requests to names below .example go to `nodes` in turn, as through a load balancer."""

    def __init__(self, *nodes: Daemon, accept: str = "application/json"):
        self.nodes, self.accept = list(nodes), accept
        self.cookies: dict[str, dict[str, str]] = defaultdict(dict)

    def request(self, url: str, method: str = "GET", body: Json | None = None, site: str = "same-origin") -> Reply:
        target = urlsplit(SITE + url if url.startswith("/") else url)
        address, jar = target.hostname, self.cookies[target.hostname]
        if address.endswith(".example"):
            self.nodes.append(self.nodes.pop(0))
            address = self.nodes[-1].address
        connection = (http.client.HTTPSConnection(address, target.port, timeout=60, context=ssl._create_unverified_context())
                      if target.scheme == "https" else http.client.HTTPConnection(address, target.port, timeout=60))
        headers = {"Host": target.netloc, "Accept": self.accept, "Content-Type": "application/json", "Sec-Fetch-Site": site,
                   "Cookie": "; ".join(f"{name}={value}" for name, value in jar.items() if value)}
        with self.nodes[0].gate.entered(), contextlib.closing(connection):
            connection.request(method, f"{target.path}?{target.query}", None if body is None else json.dumps(body), headers)
            reply = Reply(connection.getresponse())
        jar.update(cookie.partition(";")[0].split("=", 1) for cookie in reply.headers.get_all("set-cookie", []))
        return reply

    def begin_request(self, path: str) -> Callable[[Json], Reply]:
        """Returns when the node has admitted the head of a POST. The result sends its body."""
        connection = http.client.HTTPSConnection(self.nodes[0].address, urlsplit(SITE).port, timeout=60, context=ssl._create_unverified_context())
        headers = {"Cookie": f"neuwerk_auth={self.cookies['firewall.example']['neuwerk_auth']}", "Content-Length": "100", "Expect": "100-continue"}
        with self.nodes[0].gate.entered():
            connection.request("POST", path, headers=headers)
        assert b" 100 " in connection.sock.recv(100)

        def finish(body: Json) -> Reply:
            with contextlib.closing(connection):
                connection.send(json.dumps(body).encode().ljust(100))
                return Reply(connection.getresponse())
        return finish

    def redirect(self, url: str) -> str:
        reply = self.request(url)
        assert reply.status == 302, reply
        return reply.headers["location"]

    def start(self, provider_id: str, query: str = "") -> str:
        """Returns the address of the provider's login page."""
        return self.redirect(f"/api/v1/auth/sso/{provider_id}/start?{query}")

    def log_in(self, provider_id: str, query: str = "") -> Reply:
        return self.request(self.redirect(self.start(provider_id, query)), site="cross-site")

    def open_link(self, url: str) -> Reply:
        return self.request("/api/v1/auth/link-login", "POST", {"secret": url.partition("#link=")[2]})

    def whoami(self) -> Json:
        return self.request("/api/v1/auth/whoami").json()

    def role(self) -> str | None:
        return self.whoami().get("roles", [None])[0]

    def log_out_keeping_cookie(self) -> None:
        kept = {host: dict(jar) for host, jar in self.cookies.items()}
        assert self.request("/api/v1/auth/logout", "POST").status == 204
        self.cookies.update(kept)
