"""Configures the DNS servers of test_real_clients.py. Each function writes files to `folder` and returns a command."""
import os
from pathlib import Path

from lab.real_programs import tool

LOCAL, RESOLVED_STUB = "127.0.0.1", "127.0.0.53"
RESOLVED = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "neuwerk" / "systemd-resolved"
PARENTS = {".": None, "test.": ".", "shop.test.": "test.", "cdn.test.": "test."}
UNBOUND = """server:
    chroot: ""
    directory: ""
    pidfile: ""
    username: ""
    use-syslog: no
    val-log-level: 2
    local-zone: test. nodefault
    access-control: 0.0.0.0/0 allow
"""


class SignedTree:
    """A signed root with delegated signed zones."""

    def __init__(self, folder):
        self.folder = folder
        self.keys = {zone: tool(folder, f"ldns-keygen -k -a ECDSAP256SHA256 {zone}") for zone in PARENTS}

    def ds(self, zone="."):
        """The data of the zone's DS record."""
        return " ".join((self.folder / f"{self.keys[zone]}.ds").read_text().split()[-4:])

    def upstream(self, address, records):
        """A recursive resolver that has all zones in files. `records` maps a zone to its lines."""
        config = f"{UNBOUND}    interface: {address}\n    module-config: iterator\n    do-not-query-address: 0.0.0.0/0\n    do-ip6: no\n"
        for zone, key in self.keys.items():
            lines = ["$TTL 600", f"{zone} SOA ns.test. admin.test. 1 600 600 600 600", f"{zone} NS ns.test.", *records.get(zone, [])]
            lines += [f"{child} NS ns.test.\n{child} DS {self.ds(child)}" for child in PARENTS if PARENTS[child] == zone]
            lines += [f"ns.test. A {address}"] if zone in PARENTS.values() else []
            (self.folder / f"{zone}zone").write_text("\n".join(lines) + "\n")
            tool(self.folder, f"ldns-signzone -i 20200101 -o {zone} {zone}zone {key}")
            config += f"auth-zone:\n    name: {zone}\n    zonefile: {zone}zone.signed\n    for-downstream: no\n"
        (self.folder / "upstream.conf").write_text(config)
        return ["unbound", "-d", "-c", "upstream.conf"]


def unbound(folder, proxy, root_ds=None):
    validation = f'trust-anchor: ". DS {root_ds}"' if root_ds else "module-config: iterator"
    (folder / "unbound.conf").write_text(
        f"{UNBOUND}    interface: {LOCAL}\n    {validation}\nforward-zone:\n    name: .\n    forward-addr: {proxy}\n")
    return ["unbound", "-d", "-c", "unbound.conf"]


def bind(folder, proxy, root_ds=None):
    parameters, _, digest = (root_ds or "").rpartition(" ")
    anchor = f'trust-anchors {{ . static-ds {parameters} "{digest}"; }};' if root_ds else ""
    (folder / "hints").write_text(f". 600 NS ns.test.\nns.test. 600 {'AAAA' if ':' in proxy else 'A'} {proxy}\n")
    (folder / "named.conf").write_text(f"""options {{
    listen-on {{ {LOCAL}; }};
    listen-on-v6 {{ none; }};
    forward only;
    forwarders {{ {proxy}; }};
    dnssec-validation {"yes" if root_ds else "no"};
    max-cache-size 16m;
}};
controls {{ }};
zone "." {{ type hint; file "hints"; }};
{anchor}
""")
    return ["named", "-g", "-n", "1", "-c", folder / "named.conf"]


def dnsmasq(folder, proxy):
    (folder / "dnsmasq.conf").write_text(f"no-resolv\nno-hosts\nbind-interfaces\nlisten-address={LOCAL}\nserver={proxy}\n")
    return ["dnsmasq", "--no-daemon", "--conf-file=dnsmasq.conf"]


def resolved(folder, proxy):
    """The command must run confined. Its mounts replace the machine's settings and add the user that the program needs."""
    (folder / "systemd").mkdir(exist_ok=True)
    (folder / "systemd" / "resolved.conf").write_text(f"[Resolve]\nDNS={proxy}\nFallbackDNS=\nDNSSEC=no\nMulticastDNS=no\nLLMNR=no\n")
    (folder / "passwd").write_text("systemd-resolve:x:65000:65000::/:/usr/sbin/nologin\n")
    script = 'mount -n --bind systemd /etc/systemd; mount -n --bind passwd /etc/passwd; mkdir -p /run/systemd; exec "$0"'
    return ["env", "SYSTEMD_LOG_TARGET=console", "sh", "-ec", script, RESOLVED]
