"""Compares the proxy's engine with nginx, HAProxy and Squid, by the work that each does in one second of its CPU time.

    h2load ── [proxy with one thread] ── nginx, all on the loopback of one network namespace

Both sides use TLS 1.3, X25519, P-256 certificates and AES-128-GCM. The proxy verifies the server, resumes no session, and
has its certificate ready. Only the engine and Squid generate it. nginx speaks HTTP/1.1 to the server, and Squid has no
HTTP/2. Exit status 1: a goal was missed.
"""
import argparse
import contextlib
import dataclasses
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

import chart

ROOT = Path(__file__).resolve().parent.parent.parent

NAMESPACE = "nw-bench-proxy"
BEHIND_SQUID = "127.0.0.3"  # Squid learns the destination from NAT, so its clients connect to this address.
LARGE_MB = 10
DISTANT, DISTANT_MB, DISTANT_PORT = "HTTP/2 download, 100 ms away", 100, 8004
ROUND_TRIP_MS, PATH_MB_PER_S = 100, 125
PEER_SUCCESS_SHARE = 0.99  # Squid fails a rare connection. Such a request still counts for the peer.
CIPHER = "TLS_AES_128_GCM_SHA256"
NGINX_TLS = f"""ssl_ecdh_curve X25519; ssl_conf_command Ciphersuites {CIPHER}; ssl_session_tickets off; ssl_session_cache off;
    ssl_certificate {{0.certificate}}; ssl_certificate_key {{0.key}};"""
# HAProxy and Squid have no option for the key share that they send to a server. Another group would cost them a retry.
OPENSSL_CONF = "openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = tls\n[tls]\nGroups = X25519\n"


@dataclasses.dataclass
class Row:
    title: str
    unit: str
    path: str
    options: list[str]  # of h2load
    count: int          # of requests at --scale 1
    goals: dict[str, float]  # the least ratio to each peer that can run this row
    is_relayed: bool = False


ROWS = [
    Row("new connections", "connections", "/close", ["--h1", "-c", "8", "-H", "Connection: close"], 800,
        {"nginx": 0.9, "HAProxy": 1, "Squid": 2.5}),
    Row("HTTP/1.1 requests", "requests", "/small", ["--h1", "-c", "16"], 40_000, {"nginx": 1, "HAProxy": 1, "Squid": 3}),
    Row("HTTP/2 requests", "requests", "/small", ["-c", "8", "-m", "16"], 80_000, {"nginx": 2, "HAProxy": 1}),
    Row("HTTP/1.1 bytes", "MB", "/large", ["--h1", "-c", "4"], 100, {"nginx": 0.9, "HAProxy": 1, "Squid": 3.5}),
    Row("HTTP/2 bytes", "MB", "/large", ["-c", "4"], 100, {"nginx": 0.8, "HAProxy": 1}),
    Row("relayed bytes", "MB", "/large", ["--h1", "-c", "4"], 200, {"HAProxy": 1}, is_relayed=True),
]


def accepted_count() -> int:
    """Returns the number of TCP connections that all programs in this network namespace have accepted."""
    names, values = (line.split() for line in Path("/proc/net/snmp").read_text().splitlines() if line.startswith("Tcp:"))
    return int(values[names.index("PassiveOpens")])


class Bench:
    """Starts the server and the proxies. `ways` has each proxy's process, and the address at which it takes a row."""

    def __init__(self, hold: contextlib.ExitStack, folder: Path) -> None:
        from lab import proxy_lab as lab
        from lab.certificates import Identity
        self.lab, self.hold, self.folder = lab, hold, folder
        (folder / "openssl.cnf").write_text(OPENSSL_CONF)
        os.environ["OPENSSL_CONF"] = str(folder / "openssl.cnf")
        self.ca, self.public = Identity(folder), Identity(folder)
        self.leaf = self.ca.issue(lab.NAME)
        (folder / "large").write_bytes(os.urandom(LARGE_MB * 1_000_000))
        (folder / "distant").write_bytes(bytes(DISTANT_MB * 1_000_000))
        lab.start(hold, sys.executable, Path(__file__).with_name("delayed_relay.py"), DISTANT_PORT, lab.SERVER, 443, ROUND_TRIP_MS, PATH_MB_PER_S)
        small = f'return 200 "{"x" * 100}";'
        lab.start_nginx(hold, folder, f"""server {{ listen 443 ssl http2 backlog=1024; root {folder};
            {NGINX_TLS.format(self.public.issue(lab.NAME))}
            location /small {{ {small} }} location /close {{ keepalive_timeout 0; {small} }} }}""")
        self.ways = {"neuwerk": self.start_engine(), "nginx": self.start_nginx(), "HAProxy": self.start_haproxy(),
                     "Squid": self.start_squid()}
        self.injecting = self.start_injecting_engine()
        for port in (443, 8001, 8002, 3128):
            lab.eventually(lambda port=port: lab.accepts("127.0.0.1", port), f"port {port} is open")
        lab.eventually(lambda: lab.accepts(lab.SERVER, DISTANT_PORT), "the relay listens")

    def start_engine(self):
        lab = self.lab
        host = lab.Host(self.hold, self.folder, 1, "quiet")
        host.configure(ca_chain=self.ca.certificate, ca_key=self.ca.key, upstream_ca=self.public.certificate)
        host.policy(lab.rule("relayed", dst_cidrs=["127.0.0.4/32"]), lab.intercept("private", "deny", path={"prefix": ["/private"]}),
                    lab.intercept(host={"exact": [lab.NAME]}))
        ports = {False: host.forward(443), True: host.ask("forward", "127.0.0.4:443")}
        self.distant_ways = {"neuwerk": f"127.0.0.1:{host.forward(DISTANT_PORT)}", "direct": f"{lab.SERVER}:{DISTANT_PORT}"}
        return host.process, lambda row: f"127.0.0.1:{ports[row.is_relayed]}"

    def start_injecting_engine(self):
        """It searches every response for the shortest secret that counts, which is the slowest case."""
        lab = self.lab
        host = lab.Host(self.hold, self.folder, 1, "quiet")
        host.configure(ca_chain=self.ca.certificate, ca_key=self.ca.key, upstream_ca=self.public.certificate)
        host.ask("secret", "tok-81c5e0a7", lab.NAME)
        host.policy(lab.intercept(host={"exact": [lab.NAME]}),
                    inject=[{"id": "api", "secret": "api", "placeholder": "placeholder-of-api", "hosts": [lab.NAME], "groups": ["g"]}])
        port = host.forward(443)
        return host.process, lambda row: f"127.0.0.1:{port}"

    def start_nginx(self):
        lab = self.lab
        process = lab.start_nginx(self.hold, self.folder, f"""
            upstream origin {{ server {lab.SERVER}:443; keepalive 256; keepalive_requests 100000000; }}
            server {{ listen 8001 ssl http2 backlog=1024; {NGINX_TLS.format(self.leaf)}
                proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $host; proxy_max_temp_file_size 0;
                proxy_buffers 8 16k; proxy_buffer_size 16k;
                proxy_ssl_protocols TLSv1.3; proxy_ssl_session_reuse off; proxy_ssl_server_name on; proxy_ssl_name $host;
                proxy_ssl_verify on; proxy_ssl_trusted_certificate {self.public.certificate};
                location /private {{ return 403; }} location / {{ proxy_pass https://origin; }}
                location /close {{ keepalive_timeout 0; proxy_pass https://{lab.SERVER}; }} }}""")
        return process, lambda row: "127.0.0.1:8001"

    def start_haproxy(self):
        both, path = self.folder / "haproxy.pem", self.folder / "haproxy.cfg"
        both.write_text(self.leaf.certificate.read_text() + self.leaf.key.read_text())
        server = f"{self.lab.SERVER}:443"
        upstream = f"{server} ssl verify required ca-file {self.public.certificate} sni ssl_fc_sni no-ssl-reuse"
        path.write_text(f"""global
            nbthread 1
            maxconn 1000
            tune.ssl.cachesize 0
            ssl-default-bind-ciphersuites {CIPHER}
            ssl-default-bind-curves X25519
            ssl-default-bind-options no-tls-tickets
        defaults
            mode http
            timeout connect 30s
            timeout client 60s
            timeout server 60s
        frontend intercepted
            bind :8002 ssl crt {both} alpn h2,http/1.1
            http-request deny if {{ path_beg /private }}
            use_backend http2 if {{ fc_http_major 2 }}
            use_backend closing if {{ path /close }}
            default_backend http1
        backend http1
            server origin {upstream}
        backend closing
            option httpclose
            server origin {upstream}
        backend http2
            server origin {upstream} alpn h2
        listen relayed
            mode tcp
            bind :8003
            server origin {server}\n""")
        return self.lab.start(self.hold, "haproxy", "-db", "-f", path), lambda row: f"127.0.0.1:{8003 if row.is_relayed else 8002}"

    def start_squid(self):
        hosts, path = self.folder / "hosts", self.folder / "squid.conf"
        hosts.write_text(f"{BEHIND_SQUID} {self.lab.NAME}\n")
        subprocess.run(["nft", "table ip nw { chain out { type nat hook output priority -100; "
                        f"meta skuid 0 ip daddr {BEHIND_SQUID} tcp dport 443 redirect to :3129; }}; }}"], check=True)
        path.write_text(f"""http_port 3128
            https_port 3129 intercept ssl-bump tls-cert={self.ca.certificate} tls-key={self.ca.key} options=NO_TICKET
            sslcrtd_program /usr/lib/squid/security_file_certgen
            sslproxy_session_cache_size 0
            tls_outgoing_options cafile={self.public.certificate} default-ca=off
            acl step1 at_step SslBump1
            acl private urlpath_regex ^/private
            ssl_bump peek step1
            ssl_bump bump all
            http_access deny private
            http_access allow all
            cache deny all
            access_log none
            cache_log /dev/null
            pid_filename none
            pinger_enable off
            dns_nameservers 127.0.0.1
            hosts_file {hosts}
            visible_hostname bench
            max_filedescriptors 4096
            shutdown_lifetime 0 seconds\n""")
        return self.lab.start(self.hold, "squid", "-N", "-n", "nwbench", "-f", path), lambda row: f"{BEHIND_SQUID}:443"

    def download_mb_per_s(self, way: str) -> float:
        words = ["curl", "-qsSf", "--noproxy", "*", "--cacert", (self.public if way == "direct" else self.ca).certificate, "-o", os.devnull,
                 "-w", "%{http_version} %{time_total}", "--connect-to", f"::{self.distant_ways[way]}", f"https://{self.lab.NAME}/distant"]
        version, seconds = subprocess.check_output(words, text=True).split()
        if version != "2":
            sys.exit(f"bench: the download used HTTP/{version}")
        return DISTANT_MB / float(seconds)

    def measure(self, name: str, row: Row, scale: float) -> float:
        process, address_for = self.injecting if name == "injecting" else self.ways[name]
        count = max(int(row.count * scale), 16)
        before_s, before_count = self.lab.cpu_s(process.pid), accepted_count()
        done = subprocess.run(["h2load", "-n", str(count), *row.options, "--groups=X25519", f"--tls13-ciphers={CIPHER}", "-N", "60",
                               f"--connect-to={address_for(row)}", f"https://{self.lab.NAME}{row.path}"],
                              capture_output=True, text=True, check=True)
        used_s = self.lab.cpu_s(process.pid) - before_s
        succeeded = min(int(re.findall(rf"(\d+) {word}", done.stdout)[-1]) for word in ("2xx", "succeeded"))
        if succeeded < count * (1 if name in ("neuwerk", "injecting") else PEER_SUCCESS_SHARE):
            sys.exit(f"bench: {name} failed in the row {row.title}:\n{done.stdout[-1000:]}{done.stderr[-1000:]}")
        if row.path == "/close" and (accepted := accepted_count() - before_count) < 2 * count * PEER_SUCCESS_SHARE:
            sys.exit(f"bench: {name} reused connections: it and the server accepted {accepted} for {count} requests")
        return count * (LARGE_MB if row.unit == "MB" else 1) / used_s


def run(options: argparse.Namespace) -> int:
    rows = [dataclasses.replace(row, goals={}) if options.no_peers else row for row in ROWS if options.only in row.title]
    samples = {row.title: {name: [] for name in ("neuwerk", *row.goals)} for row in rows}
    injecting = {row.title: [] for row in rows if row.unit == "MB" and not row.is_relayed}
    with contextlib.ExitStack() as hold:
        folder = Path(hold.enter_context(tempfile.TemporaryDirectory()))
        folder.chmod(0o755)  # Squid reads its files as another user.
        bench = Bench(hold, folder)
        for name in bench.ways:
            bench.measure(name, ROWS[0], 0)  # The certificate is generated here.
        for number in range(options.rounds):
            for row in rows:
                names = list(samples[row.title])
                for name in names[number % len(names):] + names[:number % len(names)]:
                    samples[row.title][name].append(bench.measure(name, row, options.scale))
                if row.title in injecting:
                    injecting[row.title].append(bench.measure("injecting", row, options.scale))
        distant = {way: [bench.download_mb_per_s(way) for _ in range(options.rounds)] for way in bench.distant_ways if options.only in DISTANT}
    print(f"{'per CPU-second':22}" + "".join(f"{name:>10}" for name in bench.ways))
    for row in rows:
        medians = {name: chart.figure(statistics.median(values)) for name, values in samples[row.title].items()}
        print(f"{row.title.replace('bytes', 'MB'):22}" + "".join(f"{medians.get(name, '-'):>10}" for name in bench.ways))
    holds = True
    for row in rows:
        for peer, goal in row.goals.items():
            ratios = [ours / theirs for ours, theirs in zip(samples[row.title]["neuwerk"], samples[row.title][peer], strict=True)]
            holds &= chart.say_goal(f"{row.title}, neuwerk / {peer}", statistics.median(ratios), at_least=goal)
    for title, values in injecting.items():
        ratios = [ours / plain for ours, plain in zip(values, samples[title]["neuwerk"], strict=True)]
        holds &= chart.say_goal(f"{title}, with injection / without", statistics.median(ratios), at_least=0.7)
    charts = [chart.Chart(row.title, f"{row.unit} per CPU-second", samples[row.title], False) for row in rows]
    if distant:
        ours, direct = map(statistics.median, distant.values())
        holds &= chart.say_goal(f"{DISTANT}, neuwerk / direct ({direct:.0f} MB/s)", ours / direct, at_least=0.8)
        charts.append(chart.Chart(DISTANT, "MB per second", distant, False))
    chart.write(options, charts)
    return 0 if holds else 1


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=str(ROOT / "build/release"), help="the build folder")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--scale", type=float, default=1, help="multiplies the number of requests")
    parser.add_argument("--only", default="", help="run the rows whose title contains this text")
    parser.add_argument("--no-peers", action="store_true", help="measure only Neuwerk")
    chart.add_options(parser)
    options = parser.parse_args()
    if os.environ.get("NW_BENCH_NAMESPACE") == NAMESPACE:
        return run(options)
    if os.geteuid():
        sys.exit("bench: needs root: a network namespace")
    if missing := [program for program in ("h2load", "nginx", "haproxy", "squid", "nft") if not shutil.which(program)]:
        sys.exit(f"bench: not installed: {', '.join(missing)}; run scripts/install-deps bench")
    subprocess.run(["ip", "netns", "add", NAMESPACE], check=True)
    try:
        subprocess.run(["ip", "-n", NAMESPACE, "link", "set", "lo", "up"], check=True)
        environment = {**os.environ, "NW_BENCH_NAMESPACE": NAMESPACE, "NW_BIN_DIR": str(Path(options.build).resolve() / "bin")}
        return subprocess.run(["ip", "netns", "exec", NAMESPACE, sys.executable, "-B", *sys.argv], env=environment, check=False).returncode
    finally:
        subprocess.run(["ip", "netns", "delete", NAMESPACE], check=True)


if __name__ == "__main__":
    sys.exit(main())
