"""Provides an appliance with a service plane, between a client and web servers of both families.

    class Cases(ServiceTest):
        name = "mine"

        def test_it(self):
            self.enforce(intercept("api", request={"path": {"prefix": ["/ok"]}}))
            with self.connect() as connection:
                self.assertEqual(request(connection, "/ok"), (200, b"hello 203.0.113.1"))

The servers have certificates of `self.root`, which the proxy trusts. `self.ca` is the interception CA.
"""
import contextlib
import http.client
import json
import os
import socket
import ssl
import subprocess
from pathlib import Path

from lab.appliance import BINARIES, Appliance, LiveTest, eventually, rule
from lab.certificates import certify
from lab.dns_proxy import AAAA, A, Upstream, exchange, open_world, query, record
from lab.hosts import FAR
from lab.ipv6 import CLIENT as CLIENT6, FAR as FAR6, INSIDE as INSIDE6, add_ipv6, pings
from lab.origins import Origin, server_context
from lab.suspension import are_stopped, thread_stats

NAME, OTHER_NAME = "www.origin.test", "other.origin.test"  # The servers' certificate covers *.origin.test.
HTTP, HTTPS, HTTPS12 = 80, 443, 1443  # The last one speaks TLS 1.2 at most.
ADDRESSES = (FAR, FAR6)
CA_ROUTE = "/api/v1/settings/tls-intercept-ca"
RESET = (ConnectionError, ssl.SSLError, http.client.HTTPException)  # Python's exception depends on when the reset arrives.


def document(*rules, mode="enforce", default="deny"):
    return {"default_policy": default, "source_groups": [
        {"id": "apps", "mode": mode, "sources": {"cidrs": ["10.0.0.0/16", "2001:db8:1::/48"]}, "rules": list(rules)}]}


def tls_rule(name, action="allow", ports=(HTTPS, HTTPS12), **tls):
    servers = {"dst_cidrs": ["0.0.0.0/0", "::/0"]} if action == "allow" and "sni" in tls else {}
    return rule(name, action, proto="tcp", dst_ports=list(ports), tls=tls, **servers)


def intercept(name, action="allow", ports=(HTTPS,), **http):
    return tls_rule(name, action, ports, mode="intercept", http=http or {"request": {}})


# Before a rule with hosts, this sends plain HTTP through the proxy.
TLS_RULE_ON_HTTP_PORT = rule("ads", "deny", hosts=["ads.test"], dst_ports=[HTTP], tls={"mode": "metadata"})


def request(connection, target="/", host=NAME, method="GET", body=b""):
    """Returns the status and the body. The connection stays open."""
    length = f"Content-Length: {len(body)}\r\n" if body else ""
    connection.sendall(f"{method} {target} HTTP/1.1\r\nHost: {host}\r\n{length}\r\n".encode() + body)
    with contextlib.closing(http.client.HTTPResponse(connection)) as response:
        response.begin()
        return response.status, response.read()


class ServiceTest(LiveTest):
    name = "service"
    form = "two-arm"
    dataplane = {}  # further keys of these two sections of config.yaml
    proxy = {}
    has_ca = True
    # tests/qemu/guest_appliance.py replaces these. A case that also runs there reaches the machine through `appliance.gate.run`.
    appliance_class, binaries, kill = Appliance, BINARIES, staticmethod(os.kill)
    patience_s = 20
    deny_within_s = 1  # from the answer to a policy write until the connections that it denies have ended

    @classmethod
    def make(cls):
        made = cls.appliance_class(cls.name, cls.form, start=False, ipv6=True, **cls.dataplane)
        made.config["policy"]["internal_cidr"] = ["10.0.0.0/8", "2001:db8:1::/48"]
        made.config["dns"] = {"upstreams": [FAR]}
        made.config["proxy"] = {"upstream_ca": str(made.directory / "root.crt"), "threads": 2, **cls.proxy}
        return made

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        appliance = cls.appliance
        cls.client, cls.folder = appliance.client, appliance.directory
        cls.root, cls.ca = certify(cls.folder, "root"), certify(cls.folder, "interception")
        cls.leaf = certify(cls.folder, "origin", cls.root, [NAME, "*.origin.test"])
        add_ipv6(appliance)
        cls.prepare_site()
        open_world(appliance)
        cls.upstream = cls.enterClassContext(contextlib.closing(Upstream(appliance.internet)))
        for name in (NAME, OTHER_NAME):
            cls.upstream.add(name, FAR, 300)
        cls.upstream.zone["six.origin.test"] = [record("six.origin.test", AAAA, socket.inet_pton(socket.AF_INET6, FAR6), 300)]
        cls.plain, cls.origin = cls.serve(HTTP), cls.serve(HTTPS, server_context(cls.leaf))
        cls.origin12 = cls.serve(HTTPS12, server_context(cls.leaf, ssl.TLSVersion.TLSv1_2))
        appliance.start()
        appliance.apply(document(default="allow"))
        appliance.warm_up()
        eventually(lambda: pings(cls.client, FAR6), "a ping over IPv6", cls.patience_s)
        cls.await_own_address()
        if cls.has_ca:
            cls.install_ca()

    @classmethod
    def prepare_site(cls):
        """Adds interfaces and routes before the first start."""

    @classmethod
    def await_own_address(cls):
        eventually(lambda: cls.appliance.explain(INSIDE6, "tcp", 1, CLIENT6)["verdict"] == "dropped_own_address", "its address is known")

    @classmethod
    def serve(cls, port, tls=None):
        return cls.enterClassContext(contextlib.closing(Origin(cls.appliance.internet, port, tls)))

    @classmethod
    def api(cls, method, path, body=None):
        words = ["curl", "-sS", "--fail-with-body", "--unix-socket", cls.appliance.socket, "-X", method, f"http://neuwerk{path}"]
        if body is not None:
            words += ["--json", json.dumps(body)]
        done = cls.appliance.gate.run(*words)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    @classmethod
    def install_ca(cls):
        cls.api("PUT", CA_ROUTE, {"ca_cert_pem": cls.ca.path.read_text(), "ca_key_pem": cls.ca.key.read_text()})

    def setUp(self):
        for origin in (self.plain, self.origin, self.origin12):
            origin.forget()

    def start_server(self, port, *words):
        server = self.enterContext(subprocess.Popen(self.appliance.internet.command(*words)))
        self.addCleanup(server.kill)
        eventually(lambda: f":{port} " in self.appliance.internet.run("ss", "-Hltn").stdout, "the server listens", 60)

    def enforce(self, *rules, **more):
        return self.appliance.apply(document(*rules, **more))

    def resolve(self, name=NAME, kind=A):
        """Asks the DNS proxy, which grants the answer's addresses."""
        return exchange(self.client, query(name, kind))

    def dial(self, port=HTTPS, address=FAR, timeout_s=None, source=None):
        made = self.client.socket(socket.SOCK_STREAM, source, socket.AF_INET6 if ":" in address else socket.AF_INET)
        self.addCleanup(made.close)
        made.settimeout(timeout_s or self.patience_s)
        made.connect((address, port))
        return made

    def connect(self, name=NAME, address=FAR, port=HTTPS, trust=None, source=None):
        """A TLS connection that accepts only `trust`, by default the interception CA."""
        context = ssl.create_default_context(cafile=(trust or self.ca).path)
        return self.enterContext(context.wrap_socket(self.dial(port, address, source=source), server_hostname=name))

    def curl(self, url, *options, address=FAR, trust=None):
        """Connects to `address`, or to the proxy in `options` if that is None."""
        route = ["--connect-to", f"::[{address}]:" if ":" in address else f"::{address}:"] if address else []
        return self.client.run("env", "-i", "curl", "-q", "-sS", "-m", 60, "--cacert", (trust or self.ca).path, *route, *options, url)

    def findings(self, wanted):
        """Waits for a finding with the fields of each dict, and returns them in that order."""
        listed = []

        def matches():
            return [next((each for each in listed if fields.items() <= each.items()), None) for fields in wanted]

        def has_all():
            listed[:] = self.appliance.ctl("audit", "list")["items"]
            return all(matches())
        try:
            eventually(has_all, "the findings", self.patience_s)
        except AssertionError:
            missing = [fields for fields, found in zip(wanted, matches(), strict=True) if not found]
            raise AssertionError(f"no finding {missing}; all: {listed}") from None
        return matches()

    def finding(self, **wanted):
        return self.findings([wanted])[0]

    def metric(self, name, **labels):
        return sum(float(line.rpartition(" ")[2]) for line in self.appliance.http("/metrics")[1].splitlines()
                   if line.startswith((name + "{", name + " ")) and all(f'{key}="{value}"' in line for key, value in labels.items()))

    def count_proxied_packets(self):
        """Waits until the proxy's connections of earlier cases have closed, because their last segments count too."""
        eventually(lambda: not self.appliance.gate.run("ss", "-Htn", "not", "dst", "127.0.0.0/8", check=True).stdout,
                   "the proxy has no connection", self.patience_s)
        return self.appliance.count("passed_to_proxy")

    def readiness(self):
        return next(each for each in json.loads(self.appliance.http("/ready")[1])["checks"] if each["name"] == "service_plane")

    def listed_table_flows(self):
        """The output of `flow list` without the connections of the proxy."""
        return "\n".join(line for line in self.appliance.ctl_run("flow", "list", check=True).stdout.splitlines() if " proxied " not in line)

    def thread_stats(self, pid):
        return thread_stats(pid)

    def is_suspended(self, pid):
        return are_stopped(self.thread_stats(pid))

    def proxy_pid(self):
        """0 while none runs."""
        for pid in subprocess.check_output(["ip", "netns", "pids", self.appliance.gate.namespace], text=True).split():
            with contextlib.suppress(OSError):
                if Path(f"/proc/{pid}/comm").read_text().strip() == "neuwerk-proxy":
                    return int(pid)
        return 0
