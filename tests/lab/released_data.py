"""Records the store of a release: one record of every kind, written through the API of a cluster of one.

`write` leaves data.tar.xz (the state directory), backup.tar.xz and answers.json.xz (what the API answered about them).
"""
import contextlib
import sqlite3
import subprocess
from pathlib import Path

from lab.appliance import eventually
from lab.cluster import Cluster, Node
from lab.hosts import FAR, TcpServer, answer_lines, ask
from lab.released_files import Json, pack, state_of, write_json

API = "/api/v1"
AUDITED_PORT, EDITED_PORT = 7700, 7701
EDITED_RULE, EDITED_REVISION = "edited", 3  # the next revision deletes the rule "web"
URL = "https://idp.example/x"
# Only a policy that compiles to a forest is stored as changes of one rule. These rules multiply into too large a diagram.
FILLER = [{"id": f"{field}-{number}", "action": "allow", "match": {"proto": "udp", field: [value]}} for number in range(1, 41)
          for field, value in (("dst_ips", f"192.0.2.{2 * number}"), ("dst_ports", 2 * number), ("src_ports", 2 * number))]
# One group lets everything pass that it would deny, so that findings are written.
POLICY = {"default_policy": "allow", "sets": [], "inbound": [], "source_groups": [
    {"id": "clients", "mode": "audit", "sources": {"cidrs": ["10.0.0.0/24"]}, "rules": [
        {"id": "web", "action": "allow", "match": {"proto": "tcp", "dst_ports": [443], "dst_cidrs": ["198.51.100.0/24"]}},
        {"id": "no-audited", "action": "deny", "match": {"proto": "tcp", "dst_ports": [AUDITED_PORT]}}, *FILLER]}]}
HOSTS_POLICY = """# The first revision keeps this comment.
source_groups:
  - id: clients
    mode: enforce
    sources: {cidrs: [10.0.0.0/24]}
    rules: [{id: shop, description: A shop, action: allow, match: {hosts: [.Shop.example], proto: [tcp, udp]}}]
  - id: site
    mode: enforce
    sources: {cidrs: [10.0.0.9/32]}
    rules:
      - {id: mail, action: reject, match: {proto: tcp, dst_ports: [25], dst_sets: [relays]}}
      - {id: vpn, action: allow, match: {proto: esp}}
      - {id: print, action: allow, match: {internal: true, proto: tcp, dst_ports: [631]}}
sets: [{id: relays, entries: [198.51.100.0/24]}]
inbound: [{id: portal, from: [any], proto: tcp, ports: [4443], forward_to: "10.0.0.9:443"}]
"""
READ = ["/policy", "/policy/history", "/service-accounts", "/integrations", "/settings/performance-mode",
        "/settings/threat-intel", "/settings/tls-intercept-ca", "/settings/sso/providers", "/threats/silences", "/local/keys",
        "/secrets"]


def ask_api(node: Node, method: str, path: str, body: Json = None) -> Json:
    status, answer, _ = node.api(method, API + path, body)
    assert status in (200, 204), f"{method} {path}: {status} {answer}"
    return answer


def answers_of(node: Node) -> dict[str, Json]:
    """Returns the API responses for all stored records."""
    answers = {path: ask_api(node, "GET", path) for path in READ}
    for entry in answers["/policy/history"]:
        path = f"/policy/history/{entry['revision']}"
        answers[path] = ask_api(node, "GET", path)
    for account in answers["/service-accounts"]:
        path = f"/service-accounts/{account['id']}/tokens"
        answers[path] = ask_api(node, "GET", path)
    return answers


def findings_of(node: Node) -> list[Json]:
    return ask_api(node, "GET", "/audit/findings/local")["items"]


def _fill(node: Node) -> dict[str, str]:
    """Writes one record of each kind. Returns a valid token and a revoked one."""
    node.apply(HOSTS_POLICY)
    ask_api(node, "PUT", "/policy", POLICY)
    ask_api(node, "PUT", f"/policy/groups/clients/rules/{EDITED_RULE}",
            {"action": "deny", "match": {"proto": "tcp", "dst_ports": [EDITED_PORT]}})
    ask_api(node, "DELETE", "/policy/groups/clients/rules/web")
    node.ctl_run("secret", "set", "released", "-", input="a secret", check=True)
    tokens = {}
    for name, role in (("terraform", "admin"), ("watcher", "readonly")):
        account = ask_api(node, "POST", "/service-accounts", {"name": name, "description": "of a release", "role": role})["id"]
        for kind in ("good", "revoked"):
            token = ask_api(node, "POST", f"/service-accounts/{account}/tokens", {"name": kind, "eternal": True})
            tokens[kind] = token["token"]
            if kind == "revoked":
                ask_api(node, "DELETE", f"/service-accounts/{account}/tokens/{token['token_meta']['id']}")
    ask_api(node, "POST", "/integrations", {
        "name": "prod", "kind": "kubernetes", "api_server_url": "https://10.0.0.10:6443", "service_account_token": "secret",
        "ca_cert_pem": "-----BEGIN CERTIFICATE-----\nx\n-----END CERTIFICATE-----\n"})
    ask_api(node, "POST", "/settings/sso/providers", {
        "kind": "generic-oidc", "name": "idp", "issuer_url": URL, "authorization_url": URL, "token_url": URL, "userinfo_url": URL,
        "client_id": "c", "client_secret": "s"})
    ask_api(node, "PUT", "/settings/performance-mode", {"enabled": True})
    ask_api(node, "PUT", "/settings/threat-intel", {"enabled": True, "alert_threshold": "high"})
    ask_api(node, "POST", "/settings/tls-intercept-ca/generate")
    ask_api(node, "POST", "/threats/silences", {"kind": "exact", "indicator_type": "hostname", "value": "a.example", "reason": "r"})
    return tokens


def _make_finding(node: Node) -> None:
    server = TcpServer(node.internet, AUDITED_PORT, answer_lines)
    with node.client.connect((FAR, AUDITED_PORT)) as connection:
        ask(connection, "hello")
    server.close()
    eventually(lambda: findings_of(node), "a finding")


def _count_rule_changes(state: Path) -> int:
    with contextlib.closing(sqlite3.connect(f"file:{state}/store/state.db?mode=ro", uri=True)) as database:
        return sum(key.startswith(b"policy/edit/") for key, in database.execute("SELECT CAST(key AS BLOB) FROM kv"))


def write(folder: Path) -> None:
    with Cluster("released", 1) as cluster:
        node, = cluster.nodes
        tokens = _fill(node)
        _make_finding(node)
        backup = node.directory / "backup.tar"
        subprocess.run(node.ctl_words("cluster", "backup", "--output", backup), check=True)
        stored = {"answers": answers_of(node), "findings": findings_of(node), "tokens": tokens,
                  "first_yaml": node.ctl_run("policy", "get", "--revision", 1).stdout}
        assert node.stop() == 0
        pack(folder / "backup.tar.xz", backup)
        pack(folder / "data.tar.xz", *state_of(node).iterdir())
        assert _count_rule_changes(state_of(node)) == 2, "the changes of one rule were stored as whole documents"
        write_json(folder / "answers.json.xz", stored)
