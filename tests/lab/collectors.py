"""Runs real rsyslog, journald, nfcapd and tshark on the loopback interface of an appliance's namespace."""
import json
import subprocess
import unittest
from pathlib import Path

from lab.appliance import Appliance, eventually
from lab.certificates import self_signed
from lab.dns_proxy import Json
from lab.network_daemons import Daemon

SYSLOG_PORTS = {"udp": 5514, "tcp": 5515, "lines": 5516, "tls": 6514}
IPFIX_PORT = 4739
RSYSLOG = r"""
global(workDirectory="DIR" defaultNetstreamDriverCAFile="DIR/client.crt" defaultNetstreamDriverCertFile="DIR/server.crt"
       defaultNetstreamDriverKeyFile="DIR/server.key" net.enableDNS="off")
module(load="imudp") module(load="imptcp")
module(load="imtcp" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="x509/certvalid")
template(name="file" type="string" string="DIR/%inputname%.jsonl")
template(name="line" type="string" string="{\"header\":\"%hostname% %app-name% %msgid% %pri-text%\",\"record\":%msg%}\n")
ruleset(name="all") { action(type="omfile" dynaFile="file" template="line") }
*.* DIR/rsyslog.own
input(type="imudp" name="udp" address="127.0.0.1" port="5514" ruleset="all" rcvbufSize="8m")
input(type="imptcp" name="tcp" address="127.0.0.1" port="5515" ruleset="all")
input(type="imptcp" name="lines" address="127.0.0.1" port="5516" ruleset="all" supportOctetCountedFraming="off")
input(type="imtcp" name="tls" address="127.0.0.1" port="6514" ruleset="all")
"""
# A journal namespace does not read the kernel's log. The mounts keep its sockets and files in the test's directory.
JOURNALD = """mkdir "$0/log"; mount --bind "$0/log" /var/log
mount -t tmpfs none /etc; echo 0123456789abcdef0123456789abcdef >/etc/machine-id
mount --bind "$0" /run; exec /lib/systemd/systemd-journald nw"""


def output_of(*words: object) -> str:
    return subprocess.run(list(map(str, words)), capture_output=True, text=True, check=True).stdout


def json_lines(path: Path) -> list[Json]:
    return [json.loads(line) for line in path.read_text().split("\n")[:-1]] if path.exists() else []


class Collectors:
    def __init__(self, test: unittest.TestCase, appliance: Appliance) -> None:
        self._test, self._gate, self.directory = test, appliance.gate, appliance.directory
        self.journal_socket = self.directory / "j/systemd/journal.nw/socket"
        for name in ("server", "client"):
            self_signed(self.directory, name, f"{name}.example", subject=f"/CN={name}")

    def _start(self, *words: object, ports: tuple[int, ...] = ()) -> Daemon:
        daemon = Daemon(self._test, self._gate, self.directory / f"{words[0]}.log", *words)
        for port in ports:
            eventually(lambda port=port: f":{port} " in self._gate.run("ss", "-lntu").stdout, f"{words[0]} listens on {port}")
        return daemon

    def syslog_output(self, transport: str, **changes: object) -> Json:
        tls = {"server_name": "server.example", "ca_path": f"{self.directory}/server.crt",
               "cert_path": f"{self.directory}/client.crt", "key_path": f"{self.directory}/client.key"}
        return {"type": "syslog", "name": transport, "transport": transport, "address": f"127.0.0.1:{SYSLOG_PORTS[transport]}",
                **{"tls": tls, "lines": {"transport": "tcp", "framing": "newline"}}.get(transport, {}), **changes}

    def start_rsyslog(self) -> Daemon:
        (self.directory / "rsyslog.conf").write_text(RSYSLOG.replace("DIR", str(self.directory)))
        return self._start("rsyslogd", "-n", "-iNONE", "-f", self.directory / "rsyslog.conf", ports=tuple(SYSLOG_PORTS.values()))

    def syslog(self, transport: str, part: str = "record") -> list[Json]:
        return [line[part] for line in json_lines(self.directory / f"{transport}.jsonl")]

    def start_journald(self) -> None:
        (self.directory / "j").mkdir()
        self._start("unshare", "--mount", "sh", "-ec", JOURNALD, self.directory / "j")
        eventually(self.journal_socket.exists, "journald listens")

    def journal(self) -> list[Json]:
        lines = output_of("journalctl", f"--file={self.directory}/j/log/journal/*/*.journal", "-t", "neuwerk", "-o", "cat")
        return [json.loads(line) for line in lines.splitlines()]

    def start_nfcapd(self) -> Daemon:
        (self.directory / "nf").mkdir()
        tcpdump = self._start("tcpdump", "-Z", "root", "-Ui", "lo", "-w", self.directory / "ipfix.pcap", f"udp port {IPFIX_PORT}")
        eventually(lambda: "listening" in tcpdump.said(), "tcpdump listens")
        return self._start("nfcapd", "-w", self.directory / "nf", "-b", "127.0.0.1", "-p", IPFIX_PORT, ports=(IPFIX_PORT,))

    def nfdump(self) -> list[Json]:
        """Its versions print a translated port as a string or as a number."""
        flows = json.loads(output_of("nfdump", "-R", self.directory / "nf", "-o", "json"))
        return [{key: str(value) if key.endswith("xlt_port") else value for key, value in flow.items()} for flow in flows]

    def tshark(self, *fields: str) -> dict[str, list[str]]:
        """All values of each field."""
        table = output_of("tshark", "-nr", self.directory / "ipfix.pcap", "-T", "fields", *(f"-e{field}" for field in fields))
        rows = [line.split("\t") for line in table.splitlines()]
        return {field: [value for row in rows for value in row[index].split(",") if value] for index, field in enumerate(fields)}
