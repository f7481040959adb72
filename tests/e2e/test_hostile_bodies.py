"""Every route that takes a body refuses hostile bodies of its largest size, within a budget of CPU time and memory.

The routes come from the daemon's openapi.json, so a new route is tested without a change here. Every route gets the
nested bodies and a huge value in its first field. A choice of the costly bodies goes to the policy, and one to each route
of another size. With NW_SOAK set, every route gets all of them.
"""
import contextlib
import functools
import http.client
import itertools
import json
import os
import re
import secrets
import socket
import statistics
import time
from pathlib import Path

import yaml
from hostile_bodies import COSTLY, COSTLY_POLICIES, JSON, NESTED, YAML_NODE_LIMIT, list_in_field
from lab.appliance import BINARIES, Appliance, LiveTest, eventually, main, measured, policy_of, rule

# The budget is a multiple of parser_cpu_s(). The other presets optimise less than the release.
CPU_LIMIT_RATIO = 3 if BINARIES.parent.name == "release" else 15
# A busy host can halve the speed of a virtual machine between two measurements. The cost of a body shows in all of them.
MEASUREMENT_COUNT = 3
MEMORY_LIMIT_MIB = 512
KEPT_LIMIT_MIB = 64
POLICY, DIFF = ("PUT", "/api/v1/policy"), ("POST", "/api/v1/policy/diff")
# One body for each limit of a policy.
QUICK_CHOICE = ["JSON with many values", "YAML with many keys in brackets", "YAML with many anchors",
                "YAML with many directives", "YAML with control characters", "billion laughs", "chain of merges",
                "chain of aliases", "many short rules", "many unknown keys at the top",
                "one inherited note many times", "YAML with many values at depth 31"]
PARAMETERS = {"group": "clients", "rule": "web", "verb": "add", "node_id": "1"}  # all others are NAME
NAME = "site"
# The daemon answers 404 for an unknown object before it reads the body, so the test creates one of each kind.
OBJECTS = {
    "/api/v1/service-accounts": {"name": NAME, "role": "readonly"},
    "/api/v1/settings/sso/providers": {"name": NAME, "kind": "google", "client_id": "id", "client_secret": "secret"},
}


@functools.lru_cache(maxsize=4)
def body_of(make, size):
    return make(size)


def parser_cpu_s():
    """The CPU time in which libyaml alone reads a flat list of the largest length, at the machine's current speed."""
    parser, begin = yaml.CSafeLoader(b"[" + b"0," * YAML_NODE_LIMIT + b"]"), time.thread_time()
    parser.raw_parse()
    return time.thread_time() - begin


class HostileBodies(LiveTest):
    @classmethod
    def make(cls):
        appliance = Appliance("hostile", policy={**policy_of(rule("web", "allow")), "x-note": "inherited"})
        appliance.config.update({  # these parts have routes of their own
            "cluster": {"role": "control_plane", "bind": "127.0.0.1:9600", "advertise": "127.0.0.1:9600",
                        "control_plane": {"address": "127.0.0.1:9443", "tls": {"enabled": True}}},
            "fabrics": [{"name": NAME, "addresses": {"membership": "127.0.0.1:9450"},
                         "encryption": {"psk": secrets.token_hex(32)}}],
            "caches": [{"name": NAME, "type": "cluster", "cluster": {"name": NAME}}]})
        return appliance

    def call(self, method, path, body=None, headers=None):
        """Returns the status and the body of the answer, over the Unix socket."""
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(120)
            connection.sock.connect(str(self.appliance.socket))
            connection.request(method, path, body, {"Content-Type": JSON, **(headers or {})})
            reply = connection.getresponse()
            return reply.status, reply.read().decode()

    def memory_mib(self, name):
        status = Path(f"/proc/{self.appliance.daemon.pid}/status").read_text()
        return int(status.partition(f"{name}:")[2].split()[0]) // 1024

    def cpu_s(self):
        fields = Path(f"/proc/{self.appliance.daemon.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def routes(self):
        """Yields the method, a concrete path and the first field of each route that takes a body."""
        ids = {}
        for path, fields in OBJECTS.items():
            status, answer = self.call("POST", path, json.dumps(fields))
            self.assertLess(status, 300, answer)
            ids[path + "/{id}"] = f"{path}/{json.loads(answer)['id']}"
        description = json.loads(self.call("GET", "/api/v1/openapi.json")[1])
        for template, operations in description["paths"].items():
            path = next((template.replace(old, new) for old, new in ids.items() if old in template), template)
            path = re.sub(r"\{(\w+)\}", lambda found: PARAMETERS.get(found[1], NAME), path)
            for method, operation in operations.items():
                if "requestBody" in operation:
                    schema = operation["requestBody"]["content"][JSON]["schema"]
                    if "$ref" in schema:
                        schema = description["components"]["schemas"][schema["$ref"].rpartition("/")[2]]
                    yield method.upper(), path, next(iter(schema.get("properties", {})), None)

    def largest_size(self, method, path):
        """The daemon names the limit when it refuses a larger body: at once, or in the route's handler."""
        status, answer = self.call(method, path, headers={"Content-Length": str(1 << 30)})
        self.assertEqual(status, 413, f"{method} {path}: {answer}")
        size = int(re.search(r"the limit is (\d+)", answer)[1])
        status, answer = self.call(method, path, body_of(NESTED["nested JSON"][1], size))
        smaller = re.search(r"the limit is (\d+)", answer) if status == 413 else None
        return int(smaller[1]) if smaller else size

    def requests(self):
        """Returns the size, the name, the content type and the maker of each body, and its route."""
        by_size, requests = {}, []
        for method, path, field in self.routes():
            size = self.largest_size(method, path)
            by_size.setdefault(size, []).append((method, path))
            shapes = dict(NESTED)
            if field:
                shapes[f"a list in {field}"] = (JSON, functools.partial(list_in_field, field))
            requests += [(size, name, *shape, method, path) for name, shape in shapes.items()]
        for size, routes in by_size.items():
            costly = {**COSTLY, **(COSTLY_POLICIES if POLICY in routes else {})}
            if os.environ.get("NW_SOAK"):
                pairs = [(name, route) for name in costly for route in routes]
            elif POLICY in routes:
                pairs = [*((name, POLICY) for name in QUICK_CHOICE), ("many unknown keys to compare", DIFF)]
            else:
                pairs = zip(itertools.cycle(costly), routes)
            requests += [(size, name, *costly[name], *route) for name, route in pairs]
        self.assertIn(POLICY, by_size[max(by_size)])
        measured(", ".join(f"{len(routes)} routes take {size} bytes" for size, routes in sorted(by_size.items())))
        return sorted(requests, key=lambda request: request[:2])  # each body is made once

    def cost_of(self, size, name, content_type, make, method, path):
        """Sends one body, and checks the answer and the memory."""
        body, what = body_of(make, size), f"{name} to {method} {path}"
        Path(f"/proc/{self.appliance.daemon.pid}/clear_refs").write_text("5")  # resets VmHWM
        cpu_s, begin = self.cpu_s(), time.monotonic()
        status, answer = self.call(method, path, body, {"Content-Type": content_type})
        wall_s, cpu_s, peak_mib = time.monotonic() - begin, self.cpu_s() - cpu_s, self.memory_mib("VmHWM")
        with self.subTest(what):
            if path == "/api/v1/policy/lint":  # It reports errors as diagnostics.
                self.assertEqual((status, json.loads(answer)["valid"]), (200, False))
            else:
                self.assertIn(status, range(400, 500), answer[:200])
            self.assertLess(len(answer), 4096, "the answer repeats the body")
            self.assertLess(peak_mib, MEMORY_LIMIT_MIB)
        return {"CPU s": cpu_s, "wall s": wall_s, "peak MiB": peak_mib, "what": what}

    def exceeds_budget(self, request):
        """Measures the parser right before and after the request."""
        before_s, cost, after_s = parser_cpu_s(), self.cost_of(*request), parser_cpu_s()
        ratio = cost["CPU s"] / statistics.mean((before_s, after_s))
        measured(f"{ratio:.2f} times the parser's CPU time: {cost['what']}")
        return ratio >= CPU_LIMIT_RATIO

    def test_every_route_refuses_hostile_bodies_within_the_budget(self):
        before_mib, revision = self.memory_mib("VmRSS"), self.appliance.ctl("policy", "history")
        requests = self.requests()
        before_s, costs, after_s = parser_cpu_s(), [self.cost_of(*request) for request in requests], parser_cpu_s()
        measured(f"the parser alone took {before_s:.2f} and {after_s:.2f} s of CPU")
        for request, cost in zip(requests, costs, strict=True):
            if cost["CPU s"] >= CPU_LIMIT_RATIO * min(before_s, after_s):
                self.assertFalse(all(self.exceeds_budget(request) for _ in range(MEASUREMENT_COUNT)), cost["what"])
        for unit in ("CPU s", "wall s", "peak MiB"):
            worst = max(costs, key=lambda cost, unit=unit: cost[unit])
            measured(f"most {unit}: {worst[unit]:.2f}, {worst['what']}")
        measured(f"{len(costs)} bodies took {sum(cost['CPU s'] for cost in costs):.1f} s of CPU")
        eventually(lambda: self.memory_mib("VmRSS") < before_mib + KEPT_LIMIT_MIB, "the memory is given back")
        self.assertEqual(self.appliance.ctl("policy", "history"), revision)
        self.appliance.apply(policy_of(rule("web", "allow"), rule("rest", "deny")))
        self.appliance.await_ready()


if __name__ == "__main__":
    main()
