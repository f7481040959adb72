"""What a release has stored: one record of every kind, written through its API by an appliance that is a cluster of one.

    NW_BIN_DIR=<its programs> python3 tests/e2e/released_data.py tests/compatibility/<its commit>

writes into that folder data.tar.xz (the state directory), backup.tar.xz and answers.json (what its API said of them).
"""
import json
import os
import signal
import subprocess
import sys
import tarfile
from pathlib import Path
from typing import Any

from appliance import eventually
from cluster import Cluster, Node
from hosts import FAR, TcpServer, answer_lines, ask

Json = Any
API = "/api/v1"
AUDITED_PORT = 7700
URL = "https://idp.example/x"
# One group lets everything pass that it would deny, so that findings are written.
POLICY = {"default_policy": "allow", "source_groups": [
    {"id": "clients", "mode": "audit", "sources": {"cidrs": ["10.0.0.0/24"]}, "rules": [
        {"id": "web", "action": "allow", "match": {"proto": "tcp", "dst_ports": [443], "dst_cidrs": ["198.51.100.0/24"]}},
        {"id": "no-audited", "action": "deny", "match": {"proto": "tcp", "dst_ports": [AUDITED_PORT]}}]}]}
READ = ["/policy", "/policy/history", "/policy/history/1", "/service-accounts", "/integrations", "/settings/performance-mode",
        "/settings/threat-intel", "/settings/tls-intercept-ca", "/settings/sso/providers", "/threats/silences", "/local/keys"]


def ask_api(node: Node, method: str, path: str, body: Json = None) -> Json:
    status, answer, _ = node.api(method, API + path, body)
    assert status in (200, 204), f"{method} {path}: {status} {answer}"
    return answer


def answers_of(node: Node) -> dict[str, Json]:
    """What its API says of all that is stored."""
    answers = {path: ask_api(node, "GET", path) for path in READ}
    for account in answers["/service-accounts"]:
        path = f"/service-accounts/{account['id']}/tokens"
        answers[path] = ask_api(node, "GET", path)
    return answers


def findings_of(node: Node) -> list[Json]:
    return ask_api(node, "GET", "/audit/findings/local")["items"]


def lost(before: Json, now: Json, where: str = "") -> list[str]:
    """Where `now` says something else than `before`; what it says beside that is new."""
    if isinstance(before, dict) and isinstance(now, dict):
        return [each for key, value in before.items() for each in lost(value, now.get(key), f"{where}.{key}")]
    if isinstance(before, list) and isinstance(now, list) and len(before) == len(now):
        return [each for i, value in enumerate(before) for each in lost(value, now[i], f"{where}[{i}]")]
    return [] if before == now else [f"{where}: {before!r} became {now!r}"]


def unpack(file: Path, directory: Path) -> None:
    with tarfile.open(file) as archive:
        archive.extractall(directory, filter="fully_trusted")


def _fill(node: Node) -> dict[str, str]:
    """Writes one of each; the texts of two tokens, a good one and a revoked one."""
    ask_api(node, "PUT", "/policy", {"default_policy": "deny", "source_groups": []})
    ask_api(node, "PUT", "/policy", POLICY)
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


def _pack(file: Path, content: Path) -> None:
    entries = sorted(content.iterdir()) if content.is_dir() else [content]
    with tarfile.open(file, "w:xz") as archive:
        for entry in entries:
            archive.add(entry, entry.name)


def write(folder: Path) -> None:
    with Cluster("released", 1) as cluster:
        node, = cluster.nodes
        tokens = _fill(node)
        _make_finding(node)
        backup = node.directory / "backup.tar"
        subprocess.run(node.ctl_words("cluster", "backup", "--output", backup), check=True)
        stored = {"answers": answers_of(node), "findings": findings_of(node), "tokens": tokens}
        assert node.stop() == 0
        _pack(folder / "backup.tar.xz", backup)
        _pack(folder / "data.tar.xz", Path(node.config["paths"]["state"]))
        (folder / "answers.json").write_text(json.dumps(stored, indent=1) + "\n")


if __name__ == "__main__":
    if os.geteuid():
        sys.exit("needs root: network namespaces, BPF")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    write(Path(sys.argv[1]))
