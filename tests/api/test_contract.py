"""Checks that the OpenAPI schemas are as strict as the server. Each field of a valid body is removed, replaced or extended in turn.
The schema must allow the result exactly when the server accepts it."""
import copy
import json

from json_schema import Document
from lab.api_target import ApiTest, main, target

V1 = "/api/v1"
ODD = [None, True, 0, -1, 1.5, 256, 70000, 2**31, 2**32, 2**63, "", " ", "odd", "443", [], {}, ["odd"], [None], {"odd": 1}]
# Constraints between keys appear only in descriptions, because client generators cannot handle them as schemas.
BETWEEN_KEYS = ("E_SRC_EMPTY", "E_K8S_SELECTOR", "E_TLS_PROTO", "E_ICMP_PROTO", "E_ICMP_PORTS", "E_INTERCEPT_MIX",
                "E_INTERCEPT_HTTP", "E_HTTP_MODE", "E_HTTP_EMPTY", "E_ANY_SERVER", "E_NAME_EMPTY", "E_KEY: not a policy", "E_TEST: tests[0]: dport",
                "ttl and eternal are mutually exclusive", "exact threat silence requires indicator_type",
                "hostname_regex threat silence cannot target ip", "ca_key_pem or ca_key_der_b64 is required",
                "token role exceeds account role", "tests[0].proto: missing")
POLICY = {
    "default_policy": "deny", "match_dns_binding": "loose", "x-owner": {"any": [1]},
    "source_groups": [{
        "id": "clients", "priority": 1, "mode": "enforce", "default_action": "deny", "x-ticket": 7,
        "sources": {"cidrs": ["10.0.0.0/8"], "ips": ["10.0.0.1"], "kubernetes": [
            {"integration": "k", "pod_selector": {"namespace": "n", "match_labels": {"a": "b"}}},
            {"integration": "k", "node_selector": {"match_labels": {"a": "b"}}}]},
        "rules": [
            {"id": "web", "priority": 2, "action": "Allow", "mode": "audit", "match_dns_binding": "strict", "match": {
                "dst_cidrs": ["198.51.100.0/24"], "dst_ips": ["192.0.2.1"], "dns_hostname": "^a$", "proto": "tcp",
                "src_ports": [1], "dst_ports": ["8000-8999"]}},
            {"id": "ping", "action": "deny", "match": {"proto": 1, "icmp_types": [8], "icmp_codes": [0]}},
            {"id": "names", "action": "allow", "match": {"dst_cidrs": ["0.0.0.0/0"], "tls": {
                "mode": "metadata", "sni": "a", "server_dn": "CN=a", "server_san": ["a"],
                "server_cn": {"exact": ["a"], "regex": "b"}, "fingerprint_sha256": ["ab" * 32],
                "tls13_uninspectable": "deny"}}},
            {"id": "requests", "action": "allow", "match": {"tls": {"mode": "intercept", "http": {
                "request": {"host": {"exact": ["a"], "regex": "b"}, "methods": ["GET"],
                            "path": {"exact": ["/a"], "prefix": ["/b"], "regex": "c"},
                            "query": {"keys_present": ["a"], "key_values_exact": {"b": ["c"]}, "key_values_regex": {"d": "e"}},
                            "headers": {"require_present": ["a"], "deny_present": ["b"], "exact": {"c": ["d"]},
                                        "regex": {"e": "f"}}},
                "response": {"headers": {"deny_present": ["a"]}}}}}}]}],
    "tests": [{"name": "t", "from": "10.0.0.2", "to": "192.0.2.1", "proto": "tcp", "sport": 1, "dport": "443",
               "icmp_type": 8, "icmp_code": 0, "expect": "deny", "rule": "web"}]}
URL = "https://idp.example/x"
PROVIDER = {"name": "p", "enabled": True, "display_order": 1, "issuer_url": URL, "authorization_url": URL, "token_url": URL,
            "userinfo_url": URL, "client_id": "c", "pkce_required": True, "subject_claim": "sub", "email_claim": "email",
            "groups_claim": "groups", "default_role": "admin", "session_ttl_secs": 60, "scopes": ["a"],
            "admin_subjects": ["a"], "client_secret": "s", "token_endpoint_auth_method": "auto", "require_role_mapping": True,
            "trust_unverified_email": False, "logout_at_provider": False}
INTEGRATION = {"api_server_url": "https://k", "ca_cert_pem": "x", "service_account_token": "t"}
NAMED = {"default_policy": "allow", "source_groups": [
    {"id": "g", "sources": {"ips": ["10.0.0.1"]}, "rules": [{"id": "r", "action": "deny", "match": {"proto": "udp"}}]}]}
# A good body of each route that takes one.
BODIES = {
    ("POST", f"{V1}/policy/validate"): POLICY,
    ("PUT", f"{V1}/policy"): {"default_policy": "deny", "source_groups": []},
    ("PUT", f"{V1}/policies/by-name/{{name}}"): {"mode": "enforce", "name": "made", "policy": NAMED},
    ("POST", f"{V1}/service-accounts"): {"name": "a", "description": "d", "role": "admin"},
    ("PUT", f"{V1}/service-accounts/{{id}}"): {"name": "a", "description": "d", "role": "readonly"},
    ("POST", f"{V1}/service-accounts/{{id}}/tokens"): {"name": "t", "ttl": "1h", "eternal": False, "role": "readonly"},
    ("POST", f"{V1}/integrations"): {"name": "contract", "kind": "kubernetes", **INTEGRATION},
    ("PUT", f"{V1}/integrations/{{name}}"): INTEGRATION,
    ("PUT", f"{V1}/settings/performance-mode"): {"enabled": True},
    ("PUT", f"{V1}/settings/threat-intel"): {"enabled": True, "alert_threshold": "high"},
    ("POST", f"{V1}/settings/sso/providers"): {"kind": "google", **PROVIDER},
    ("PUT", f"{V1}/settings/sso/providers/{{id}}"): PROVIDER,
    ("POST", f"{V1}/threats/silences"): {"kind": "exact", "indicator_type": "hostname", "value": "a", "reason": "r"},
}
# The bodies of these routes are tested elsewhere, or need a cluster or a dataplane.
WITHOUT = {
    ("PUT", f"{V1}/clients/{{address}}/label"),  # tests/history has it
    ("PUT", f"{V1}/policy/groups/{{group}}/rules/{{rule}}"),  # the rules of POLICY
    ("POST", f"{V1}/events"), ("POST", f"{V1}/fabrics/{{name}}/keys/{{verb}}"), ("PUT", f"{V1}/caches/{{name}}/{{key}}"),
    ("PUT", f"{V1}/secrets/{{name}}"),
    ("POST", f"{V1}/config"),
    ("PUT", f"{V1}/feeds/{{name}}"), ("PATCH", f"{V1}/feeds/{{name}}"),
    ("POST", f"{V1}/feeds/{{name}}/refresh"), ("POST", f"{V1}/feed-previews"),
    ("POST", f"{V1}/auth/link-login"),
    ("POST", f"{V1}/auth/token-login"), ("PUT", f"{V1}/service-accounts/"), ("PUT", f"{V1}/settings/tls-intercept-ca"),
    ("PUT", f"{V1}/settings/tls-intercept-ca/next"), ("POST", f"{V1}/policy/lint"), ("POST", f"{V1}/policy/propose"),
    ("POST", f"{V1}/policy/merge"), ("POST", f"{V1}/policy/test"), ("POST", f"{V1}/policy/diff"), ("POST", f"{V1}/policy/explain"),
    ("POST", f"{V1}/policy/replay"), ("POST", f"{V1}/policy/rollback"), ("PUT", f"{V1}/cluster/members/voters"), ("POST", f"{V1}/cluster/members/{{node_id}}/remove")}


def places(value, path=()):
    """Yields the path of each nested value, outermost first."""
    yield path
    for key, item in value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ():
        yield from places(item, (*path, key))


def changed(body, path, change):
    """Returns a copy of `body` with `change(container, key)` applied at `path`."""
    whole = [copy.deepcopy(body)]
    container, key = whole, 0
    for step in path:
        container, key = container[key], step
    change(container, key)
    return whole[0]


def put(value):
    return lambda container, key: container.__setitem__(key, value)


def variants(body):
    for path in places(body):
        if path:
            yield changed(body, path, lambda container, key: container.pop(key))
        for odd in ODD:
            yield changed(body, path, put(odd))
        if isinstance(value := changed_value(body, path), dict):
            for key in ("odd", "x-odd", "mode"):
                yield changed(body, path, put({**value, key: None}))


def changed_value(body, path):
    for step in path:
        body = body[step]
    return body


class Contract(ApiTest):
    @classmethod
    def setUpClass(cls):
        client = target().client()
        cls.document = Document(client.get(f"{V1}/openapi.json").json())
        client.close()
        for method, path, about in cls.document.operations():  # all settings with a TTL have the same shape
            schema = Document.body_of(about) or {}
            if path.startswith(f"{V1}/settings/") and "ttl_secs" in schema.get("properties", {}):
                (field,) = schema["required"]
                BODIES[method, path] = {field: schema["properties"][field]["enum"][-1], "ttl_secs": 60}

    def test_every_body_is_looked_at(self):
        described = {(method, path) for method, path, about in self.document.operations() if Document.body_of(about)}
        described = {each for each in described if "/cluster/administer/" not in each[1]}
        self.assertEqual(described, set(BODIES) | WITHOUT)

    def test_the_limit_of_tests_is_the_one_that_the_schema_says(self) -> None:
        schemas = self.document.tree["components"]["schemas"].values()
        lists = [each.get("properties", {}).get("tests", {}) for each in schemas]
        (limit,) = {each["maxItems"] for each in lists if each.get("items", {}).get("$ref", "").endswith("/PolicyTest")}
        test = {"from": "10.0.0.1", "to": "192.0.2.1", "proto": "icmp", "expect": "deny"}
        for count, status in ((limit, 200), (limit + 1, 400)):
            reply = self.admin.post(f"{V1}/policy/validate", {"source_groups": [], "tests": [test] * count})
            self.assertEqual(reply.status, status)

    def made(self, path, body):
        """Creates an object for the duration of the test, and returns its path."""
        view = self.admin.post(path, body).json()
        one = f"{path}/{view['name'] if path.endswith('integrations') else view['id']}"
        self.addCleanup(lambda: self.admin.delete(one))
        return one

    def filled(self, path):
        """Returns the path with its parameters filled in."""
        if "/service-accounts/{id}" in path:
            return path.replace(f"{V1}/service-accounts/{{id}}", self.made(f"{V1}/service-accounts", {"name": "c", "role": "admin"}))
        if path.endswith("providers/{id}"):
            return self.made(f"{V1}/settings/sso/providers", {"kind": "google", **PROVIDER})
        if path.endswith("integrations/{name}"):
            return self.made(f"{V1}/integrations", {"name": "made", "kind": "kubernetes", **INTEGRATION})
        return path.replace("{name}", "made")

    def undo(self, method, path, reply):
        if method == "POST" and reply.status == 200 and path != f"{V1}/policy/validate" and "token" not in path:
            view = reply.json()
            self.admin.delete(f"{path}/{'contract' if path.endswith('integrations') else view['id']}")

    def test_the_server_takes_what_the_schemas_allow_and_refuses_what_they_forbid(self):
        for (method, template), good in BODIES.items():
            schema = Document.body_of(self.document.tree["paths"][template][method.lower()])
            path = self.filled(template)
            self.admin.put(f"{V1}/policy", {"source_groups": []})  # frees all names
            self.assertEqual(list(self.document.misfits(good, schema)), [])
            reply = self.admin.request(method, path, good)
            self.assertEqual(reply.status, 200, f"{method} {path}: {reply}")
            self.undo(method, path, reply)
            drifts = {}
            for body in variants(good):
                reply = self.admin.request(method, path, json.dumps(body))
                self.undo(method, path, reply)
                misfits = list(self.document.misfits(body, schema))
                is_refused = reply.status == 400
                if is_refused != bool(misfits) and not (is_refused and any(each in reply.error for each in BETWEEN_KEYS)):
                    drifts.setdefault(misfits[0] if misfits else reply.error, json.dumps(body)[:300])
            with self.subTest(method=method, path=template):
                self.assertEqual(drifts, {})


if __name__ == "__main__":
    main()
