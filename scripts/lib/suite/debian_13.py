"""Runs the tests of everything that uses a system library or program in a Debian 13 root."""
import os
import platform

from . import first_tier
from .actions import Action
from .runner import Runner

TESTS = {
    "libcurl": ["client_test", "handling_test", "aws_test", "feeds_test", "kubernetes_test", "policy_source_test", "sso_test", "log_outputs_test",
                "aws_guides", "fabric_policy_source", "sets_feeds"],
    "OpenSSL": ["crypto_test", "tls_test", "http_test", "pki_test", "certificates_test", "inspection_test", "proxy_test", "interception_ca_test",
                "e2e_cluster_certificates", "names_upstreams", "docs_interception", "service_tls_rules", "sandbox_secrets"],
    "keepalived": ["pair_test", "pair_setup", "pair_lifecycle", "e2e_failover"],
    "BIRD": ["ecmp_modes"],
    "systemd": ["supervision_test", "e2e_packaging"],
    "nftables": ["service_host_conflicts", "names_bypass"],
}
PATHS = ("cmake/", "scripts/install-deps", "scripts/lib/platform.sh", "cli/client/", "cli/denials/destinations", "cli/sandbox/", *(
    f"userspace/{module}" for module in (
        "api/", "base/crypto/", "base/tls/", "controller/aws/", "controller/supervision/", "features/dns/redirect", "features/dns/sockets/",
        "features/host_conflicts/", "features/logs/outputs/", "features/pair/", "packaging/", "policy/certificate", "policy/inspection/", "proxy/")))


def system_parts(runner: Runner) -> None:
    """Runs TESTS on this system."""
    first_tier.install(runner)
    wanted = {name for names in TESTS.values() for name in names}
    programs = [each for each in runner.named("dev", sorted(wanted)) if each.name in wanted]
    runner.install("aws")
    runner.build("dev", "live_programs", *(each.name for each in programs if "doctest" in each.labels))
    for batch in first_tier.batches(programs):
        runner.test(batch)


def in_root(stage: str) -> Action:
    """The stage counts as one test."""
    def action(runner: Runner) -> None:
        if os.geteuid():
            runner.report.skip_program(stage, "needs root for a Debian 13 root")
        else:
            runner.check("scripts/lib/in_debian", "trixie", "arm64" if platform.machine() == "aarch64" else "amd64", "scripts/test", stage)
    return action
