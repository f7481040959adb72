"""Checks that an installed gateway enforces a rule for example.com, whose address other names share."""
from lab.appliance import eventually
from lab.hosts import FAR, SERVER

MANUAL_REQUEST = "curl --fail --silent --show-error --insecure --retry 20 --retry-connrefused https://127.0.0.1:8443/manual/"
POLICY = """default_policy: deny
source_groups:
  - {id: clients, mode: enforce, sources: {cidrs: [10.0.0.0/24]}, rules: [
      {id: web, action: allow, match: {hosts: [example.com], proto: tcp, dst_ports: [80]}}]}
"""
ONLY_HEAD = ", tls: {mode: intercept, http: {request: {methods: [HEAD]}}}"


def with_http_rule(policy):
    return policy.replace("proto: tcp", "proto: tcp" + ONLY_HEAD)


def resolve(client, gateway, name):
    return client.run("dig", "+short", "+tries=1", "+time=3", f"@{gateway}", name).stdout.strip()


def fetch(client, name, *options, address=FAR):
    return client.run("env", "-i", "curl", "-q", "-s", "-m", 3, "--resolve", f"{name}:80:{address}", *options, f"http://{name}/").stdout


def check_hostname_rule(client, gateway="10.0.0.1", timeout_s=60):
    eventually(lambda: resolve(client, gateway, "example.com") == FAR and "Hello" in fetch(client, "example.com"), "the allowed page", timeout_s)
    assert resolve(client, gateway, "example.net") == ""
    assert "Hello" not in fetch(client, "example.net"), "another name at the same address is open"
    assert "Hello" not in fetch(client, "example.com", address=SERVER), "another address is open"


def check_http_rule(client, gateway="10.0.0.1", timeout_s=60):
    def passes_only_head():
        return (resolve(client, gateway, "example.com") == FAR and "Hello" not in fetch(client, "example.com")
                and "200 OK" in fetch(client, "example.com", "--head"))
    eventually(passes_only_head, "the proxy applies the HTTP rule", timeout_s)
