"""Provides API calls and a policy for the tests of this folder."""
import contextlib
import json

from lab.appliance import UnixConnection

AUDITED = """# Build machines
default_policy: deny
source_groups:
  - id: build
    mode: audit
    sources: {cidrs: [10.0.0.0/25]}
    default_action: deny
    rules:
      # Is this still needed?
      - {id: old, action: allow, match: {dst_ips: [192.0.2.1]}}
"""
ENFORCED = AUDITED.replace("mode: audit", "mode: enforce")


def api(node, path, body=None, status=200):
    """Sends GET, or POST if there is a body. A string is sent as YAML."""
    is_json = isinstance(body, dict)
    with contextlib.closing(UnixConnection(node.socket, 300)) as connection:
        connection.request("GET" if body is None else "POST", f"/api/v1/{path}", json.dumps(body) if is_json else body,
                           {"Content-Type": "application/json" if is_json else "application/yaml"})
        response = connection.getresponse()
        answer = json.load(response)
    assert response.status == status, (response.status, answer)
    return answer


def rule_hits(node):
    return {each["rule"]: each["hits"] for each in api(node, "policy/rules")["items"]}
