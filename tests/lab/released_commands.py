"""Runs every command of neuwerkctl with `-o json`, on a gateway, in a Raft cluster with a data plane, without a leader, and in a pair.

`write` leaves output-SCENARIO.txt for each scenario. Add a new command to a scenario, or to NOT_COVERED.
"""
import contextlib
import json
import secrets
import socket
from pathlib import Path

from lab.appliance import BINARIES, Appliance, eventually, policy_of, rule
from lab.certificates import certify
from lab.dns_proxy import Upstream, exchange, query
from lab.fabric_daemons import CACHE
from lab.fleet import OTHER, WEB, Fleet, Machine, opening
from lab.hosts import CLIENT, FAR
from lab.pair import Pair
from lab.released_fabric import APPLIANCE, GRANTED, fabric_entry
from lab.released_gateway import LISTED, send_datagram
from lab.released_leaderless import start_with_a_conflict, two_members
from lab.released_output import Session

NOT_COVERED = {
    **dict.fromkeys(("cluster restore", "cluster token create", "cluster token remove", "config check", "config explain",
                     "node reset-identity", "node take-over", "pair end", "pair setup", "setup"), "runs neuwerkd, which prints text"),
    "cache get": "prints the stored bytes",
    "cluster plan clear": "succeeds only with an unreadable plan, which no program writes",
    "run": "prints the output of another program",
    "completion": "prints a shell script",
}
NAME, OPEN_PORT, DENIED_PORT = "www.shop.example", 7000, 7001
CLOSED_URL = "https://127.0.0.1:1"  # in the namespace of the node
POLICY = {**policy_of(rule("ping", "allow", proto="icmp", icmp_types=[0, 8]), rule("open", "allow", proto="udp", dst_ports=[OPEN_PORT]),
                      rule("listed", "allow", dst_sets=["listed"]), rule("shop", "allow", hosts=[NAME], dst_ports=[443])),
          "sets": [{"id": "listed", "feeds": ["partners"]}],
          "tests": [{"name": "open", "from": CLIENT, "to": FAR, "proto": "udp", "dport": OPEN_PORT, "expect": "allow"}]}


def _feeds(run: Session) -> None:
    long_list = "".join(f"192.0.2.{2 * number + 1}\n" for number in range(20)) + "www.partner.example\nnot an entry\n"
    run("feed catalogue")
    run("feed preview", "-", stdin=long_list)
    run("feed add --dry-run", "partners", "--file", "-", stdin=long_list)
    for name in ("partners", "spare"):
        run("feed add", name, "--file", "-", "--threat", "high", stdin=long_list)
    run("feed edit", "spare", "--threat", "low")
    run("feed refresh", "spare", "--file", "-", stdin=long_list + "192.0.2.200\n")
    run.node.ctl_run("feed", "refresh", "spare", "--file", "-", input=LISTED)  # This version awaits approval.
    for verb in ("show", "approve", "delete"):
        run(f"feed {verb}", "spare")


def _history(run: Session) -> None:
    eventually(lambda: run("history") and run("client list"), "the history has records")
    run("client label", CLIENT, "printer")
    run("client show", CLIENT)
    run("changes")
    token = run.node.ctl("auth", "token", "mint", "--sub", "visitor")["token"]
    run.node.gate.run("curl", "-s", "--unix-socket", run.node.socket, "--json", json.dumps({"token": token}), "http://localhost/api/v1/auth/token-login")
    run("auth session end", run("auth session list")[0]["id"])
    run("auth session end-all", "visitor")


def _policies(run: Session) -> None:
    run("policy apply", "-", stdin=opening(WEB))
    for verb in ("validate", "test", "diff"):
        run(f"policy {verb}", "-", stdin=POLICY)
    run("policy apply", "--confirm", "1h", "-", stdin=POLICY)
    for verb in ("status", "confirm", "get", "history", "schema"):
        run(f"policy {verb}")
    # The schema of a key may accept more forms later. policy-keys.txt lists the keys themselves.
    run.shape -= {line for line in run.shape if line.startswith("policy schema:") and line.count(".") > 2}
    run("policy get --revision", 2)
    run("policy rule set", "clients", "open", "-", stdin={**run("policy rule get", "clients", "open"), "action": "deny"})
    run("policy diff", "-", stdin=POLICY)
    run("policy merge", "--revision", 2, "-", stdin=POLICY)
    run("policy rule delete", "clients", "open")
    run("policy rollback", 2)
    file = run.node.directory / "patterns.json"
    file.write_text(json.dumps(policy_of(rule("old", "allow", dns_hostname=r"^a\.example$"))))
    run("policy upgrade", file)


def _traffic(run: Session) -> None:
    node = run.node
    node.warm_up()
    with contextlib.closing(Upstream(node.internet)) as upstream:
        upstream.add(NAME, GRANTED, ttl_s=3600)
        assert exchange(node.client, query(NAME)).addresses == [GRANTED]
    run("dns explain", "--from", CLIENT, NAME)
    for command in ("explain", "policy explain"):
        for destination in (FAR, GRANTED, LISTED, NAME):
            run(command, "--from", CLIENT, "--to", destination, "--proto", "tcp", "--dport", 443)
        run(command, "--from", CLIENT, "--to", f"https://{NAME}/")
    with node.internet.socket(socket.SOCK_DGRAM, (FAR, OPEN_PORT)):
        for words in (["flow watch"], ["wiretap"], ["events", "--port", OPEN_PORT], ["capture", "--count", 1, "--write", node.directory / "packets"]):
            run.stream(*words, cause=lambda: send_datagram(node, FAR, OPEN_PORT))
    run.stream("events --denied", cause=lambda: send_datagram(node, FAR, DENIED_PORT))
    send_datagram(node, LISTED)
    for command in ("audit list", "threat list"):
        run(command, until=lambda output: output["items"])
    run("policy suggest", "--denied", until=lambda output: output["rules"])
    run("nat show", until=lambda output: output["admission"]["sources"])
    run("policy diff", "-", stdin=opening(WEB), until=lambda output: output["ending_flows"])
    for command in ("dns cache", "dns grants", "flow list", "counters", "policy rule list", "policy presets", "feed list", "log-export status"):
        run(command)
    silence = run("threat silence", "--reason", "known", LISTED)
    run("threat silences")
    run("threat unsilence", silence["id"])


def _accounts(run: Session) -> None:
    run("auth token revoke", run("auth token mint", "--sub", "alice")["token"])
    old_key = run("auth key list")[0]["kid"]
    run("auth key rotate")
    run("auth key retire", old_key)
    run("console")
    run("service-account create", "ci", "--role", "admin", "--description", "builds")
    run("service-account update", "ci", "--description", "deploys")
    run("token revoke", "ci", run("token mint", "ci", "--name", "nightly")["token_meta"]["id"])
    run("token list", "ci")
    run("service-account list")
    run("service-account disable", "ci")
    provider = {"kind": "generic-oidc", "name": "idp", "issuer_url": CLOSED_URL, "client_id": "c", "client_secret": "s",
                **dict.fromkeys(("authorization_url", "token_url", "userinfo_url"), CLOSED_URL),
                "scopes": ["openid"], "groups_claim": "groups", "admin_groups": ["operators"]}
    provider_id = run("sso provider create", "-", stdin=provider)["id"]
    run("sso provider update", provider_id, "-", stdin={"name": "renamed"})
    run("sso provider list")
    run("sso provider test", provider_id, exit_code=8)
    for verb in ("get", "delete"):
        run(f"sso provider {verb}", provider_id)


def _settings(run: Session) -> None:
    run("drain")
    run("drain --undo")
    run("settings set performance-mode", "on")
    run("settings set threat-intel", "--enabled", "on", "--alert-threshold", "high")
    run("settings log-format", "plain", "--for", "1h")
    run("settings log-level", "info", "--for", "1h")
    for setting in ("log-format", "log-level", "performance-mode", "threat-intel", "tls-intercept-ca"):
        run(f"settings get {setting}")
    run("secret set", "name", "-", stdin="a secret")
    run("secret list")
    run("secret delete", "name")
    run("context set", "local")
    run("context use", "local")
    run("context list")
    run("context remove", "local")


def _certificates_and_integrations(run: Session) -> None:
    ca = certify(run.node.directory, "ca")
    run("intercept-ca import", ca.path, "--key", ca.key)
    for verb in ("generate --next", "show", "export", "activate", "show", "rollback", "cancel", "generate --next", "activate", "retire", "delete"):
        run(f"intercept-ca {verb}")
    for verb in ("create", "update"):
        run(f"integration {verb}", "prod", "--api-server-url", CLOSED_URL, "--ca-file", ca.path, "--token-file", "-", stdin="token")
    run.node.apply({"source_groups": [{"id": "pods", "mode": "enforce", "rules": [], "sources": {
        "kubernetes": [{"integration": "prod", "pod_selector": {"namespace": "apps", "match_labels": {"app": "web"}}}]}}]})
    run("integration status", until=bool)
    run.node.apply(POLICY)
    run("integration list")
    for verb in ("get", "delete"):
        run(f"integration {verb}", "prod")


def _fabric(run: Session) -> None:
    run("genkey")
    run("block", "192.0.2.99", "--for", "1h", "--reason", "a scan")
    run("blocks")
    run("unblock", "192.0.2.99")
    run.stream("fabric events", cause=lambda: run("fabric emit", "user.disabled", "mallory"))
    old_key = run("fabric list")["fabrics"][0]["keys"][0]["id"]
    run("fabric key use", run("fabric key add", "-", stdin=secrets.token_hex(32))["key_id"])
    run("fabric key remove", old_key)
    run("cache put", "data", "key", "-", stdin="value")
    run("cache delete", "data", "key")


def gateway() -> set[str]:
    with Appliance("released-commands", start=False) as node, node._log_on_failure():
        node.config |= {"dns": {"upstreams": [FAR]}, "fabrics": [fabric_entry(APPLIANCE, secrets.token_hex(32))], **CACHE,
                        "log_export": {"outputs": [{"type": "file", "path": str(node.directory / "events.jsonl")}]}}
        node.start()
        run = Session(node)
        for part in (_settings, _feeds, _policies, _traffic, _history):
            part(run)
        node.await_ready()
        run("ready")
        run("status", until=lambda status: status["dataplane"])
        run("debug limits")
        run("sysdump", "--output", node.directory / "sysdump")
        for part in (_accounts, _certificates_and_integrations, _fabric):
            part(run)
        return run.shape


def _distribution(run: Session, fleet: Fleet) -> None:
    plane = fleet.data_plane(run.node).up()
    node_id = plane.await_version(run.node.push(opening(WEB)))["node_id"]
    run("config push", "-", stdin=opening(OTHER))
    run("nodes list", until=lambda nodes: nodes[0]["node_status"])
    for command in ("config hash", "config rollback", "nodes adopt"):
        run(command)
    run.stream("nodes watch")
    run("config push --no-wait", "--canary", node_id, "--soak", "1h", "-", stdin=opening(WEB, OTHER))
    run("config progress", until=lambda progress: progress["rollout"] and progress["nodes"]["applied"])
    run("config promote")
    run("config rollback --no-wait", 1)
    run("config rollback --overrule")
    run("nodes drain", node_id)
    plane.stop()
    run.node.push(opening(OTHER))
    run("config progress", until=lambda progress: progress["nodes"]["stale"])
    run("nodes forget", node_id)
    run("nodes revoke", node_id)


def _await_membership(node: Machine) -> None:
    eventually(lambda: not node.info()["plan"], "the membership change has ended")


def raft() -> set[str]:
    with Fleet("released-commands") as fleet:
        seed = fleet.member()
        seed.config["integration"]["membership"]["min_voters"] = 1
        run = Session(seed.up())
        _distribution(run, fleet)
        other = fleet.member(seed).up()
        run("cluster info", until=lambda info: len(info["nodes"]) == 2 and not info["plan"])
        for verb in ("preflight", "members list", "ca show", "cert renew"):
            run(f"cluster {verb}")
        run("cluster backup", "--output", seed.directory / "backup")
        run("cluster voters set", "--ids", f"{seed.identity()},{other.identity()}", "--force")
        _await_membership(seed)
        run("cluster members remove", other.identity(), "--force")
        _await_membership(seed)
        seed.gate.run(BINARIES / "neuwerkd", "--config", seed.write_config(), "token", "create", "--kid", "k2", check=True)
        for verb in ("token reseal", "token list"):
            run(f"cluster {verb}")
        run("cluster token drop", "k1")
        run("status")
        for key in ("root-key", "bundle-key", "api-ca"):
            run(f"rotate {key}")
        run("cluster ca rotate")
        return run.shape


def leaderless() -> set[str]:
    with two_members() as (first, second):
        start_with_a_conflict(first, second)
        run = Session(first)
        for command in ("cluster info", "fabric members", "status", "cluster acknowledge", "cluster merge"):
            run(command)
        second.stop()
        run("fabric list", until=lambda output: output["fabrics"][0]["members_up"] == 1)
        eventually(lambda: sum(each["up"] for each in first.info()["records"]["members"]) == 1, "the second member is down")
        run("cluster forget", "n1")
        return run.shape


def pair() -> set[str]:
    with Pair("commands-pair") as both:
        both.start(opening(WEB))
        run = Session(both.first)
        for verb in ("status", "handover", "resume"):
            run(f"pair {verb}")
        run("cluster member-config", "10.0.0.253")
        both.second.power_off()
        eventually(lambda: not any(each["up"] for each in both.first.ctl("cluster", "info")["records"]["members"] if not each["self"]), "node 2 is down", 60)
        run("pair replace")
        return run.shape


SCENARIOS = (gateway, raft, leaderless, pair)


def write(folder: Path) -> None:
    for scenario in SCENARIOS:
        (folder / f"output-{scenario.__name__}.txt").write_text("".join(f"{line}\n" for line in sorted(scenario())))
