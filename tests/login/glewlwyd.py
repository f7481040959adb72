"""Runs the OpenID Connect provider Glewlwyd on a node's loopback interface, with one user."""
import contextlib
import os
import sqlite3
from pathlib import Path

from lab.appliance import Process, eventually
from mock_provider import Key, openssl
from user_agent import SITE, Daemon, Json, UserAgent, add_provider

PACKAGE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "neuwerk/glewlwyd/usr"
URL = "http://localhost:4593"
ISSUER = f"{URL}/api/oidc"
SCOPES = ["openid", "email", "profile"]
USER = {"username": "operator", "password": "test-password"}


def call(agent: UserAgent, path: str, body: Json, method: str = "POST") -> None:
    reply = agent.request(f"{URL}/api{path}", method, body)
    assert reply.status == 200, (path, reply)


def write_config(folder: Path) -> Path:
    with contextlib.closing(sqlite3.connect(folder / "glewlwyd.db")) as database:
        database.executescript("PRAGMA synchronous=OFF;" + (PACKAGE / "share/dbconfig-common/data/glewlwyd/install/sqlite3").read_text())
    config = (PACKAGE / "share/glewlwyd/templates/glewlwyd-debian.conf.properties").read_text()
    for old, new in (("_G_EXTRNAL_URL_", URL), ('log_mode="file"', 'log_mode="console"'), ("/usr/lib", f"{PACKAGE}/lib"),
                     ('@include "/etc/glewlwyd/glewlwyd-db.conf"', f'database={{type="sqlite3"; path="{folder}/glewlwyd.db"}};')):
        config = config.replace(old, new)
    (folder / "glewlwyd.conf").write_text(f'bind_address="127.0.0.1"\n{config}')
    return folder / "glewlwyd.conf"


class Glewlwyd:
    def __init__(self, node: Daemon, cleanup: contextlib.ExitStack):
        assert PACKAGE.exists(), "run scripts/install-deps test"
        self.node, self.admin = node, UserAgent(node)
        cleanup.callback(Process(node.gate, [PACKAGE / "bin/glewlwyd", "-c", write_config(node.directory)], node.log_file).kill)
        eventually(self.is_up, "Glewlwyd listens", 60)
        call(self.admin, "/auth/", {"username": "admin", "password": "password"})
        for scope in SCOPES[1:]:
            call(self.admin, "/scope/", {"name": scope, "display_name": scope, "password_required": True, "scheme": {}})
        key = Key(node.directory / "glewlwyd.key").path
        call(self.admin, "/mod/plugin/", {"module": "oidc", "name": "oidc", "display_name": "OIDC", "parameters": {
            "iss": ISSUER, "jwt-type": "rsa", "jwt-key-size": "256", "key": key.read_text(),
            "cert": openssl("pkey", "-in", key, "-pubout").decode(), "auth-type-code-enabled": True,
            "pkce-allowed": True, "pkce-required": True, "email-claim": "mandatory",
            "access-token-duration": 600, "refresh-token-duration": 600, "code-duration": 600}})
        call(self.admin, "/user/", {**USER, "email": "operator@corp.example", "scope": [*SCOPES, "g_profile"], "enabled": True})

    def is_up(self) -> bool:
        with contextlib.suppress(OSError):
            return self.admin.request(f"{URL}/config").status == 200
        return False

    def register(self, client_id: str, auth_method: str, **settings: object) -> str:
        """Creates the provider in Neuwerk and its client in Glewlwyd."""
        provider_id = add_provider(self.node, issuer_url=ISSUER, client_id=client_id, client_secret="client-secret", **settings)
        call(self.admin, "/client/", {"client_id": client_id, "confidential": True, "password": "client-secret", "enabled": True,
                                      "redirect_uri": [f"{SITE}/api/v1/auth/sso/{provider_id}/callback"], "scope": [],
                                      "authorization_type": ["code"], "token_endpoint_auth_method": [auth_method]})
        return provider_id

    @staticmethod
    def authorize(agent: UserAgent, client_id: str, login_url: str) -> str:
        """Sends the requests of Glewlwyd's login page, and returns the address of the callback."""
        call(agent, "/auth/", USER)
        call(agent, f"/auth/grant/{client_id}", {"scope": " ".join(SCOPES)}, "PUT")
        return agent.redirect(login_url + "&g_continue")
