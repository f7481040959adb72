"""Starts moto on the loopback of a namespace, and calls it as the administrator."""
import contextlib
import http.client
import re
import sys
import unittest
import urllib.parse
from pathlib import Path
from xml.etree import ElementTree

from lab.appliance import Process, eventually
from lab.hosts import Host
from lab.policy_server import REGION, Reply

PORT, ADMINISTRATOR_KEY, TIMEOUT_S = 5000, "administrator", 180
_VERSIONS = {"ec2": "2016-11-15", "iam": "2010-05-08", "sts": "2011-06-15"}
_HOP_HEADERS = {"server", "date", "connection", "transfer-encoding"}

needs_moto = unittest.skipUnless(Path(sys.prefix, ".installed-aws").exists(), "needs moto: scripts/install-deps aws")


def parse(body: bytes) -> ElementTree.Element:
    """Drops the XML namespace, so that searches need no prefix."""
    return ElementTree.fromstring(re.sub(rb' xmlns="[^"]*"', b"", body))


def text_of(element: ElementTree.Element, name: str) -> str:
    text = element.findtext(f".//{name}")
    assert text, f"no {name} in {ElementTree.tostring(element)[:500]!r}"
    return text


class Moto:
    def __init__(self, stack: contextlib.ExitStack, host: Host, log: Path):
        self._host = host
        # -P keeps tests/lab off the module path, where this file would hide the package moto.
        process = Process(host, ["env", "-i", f"NW_ADMINISTRATOR_KEY={ADMINISTRATOR_KEY}",
                                 "AWS_EC2_METADATA_DISABLED=true", sys.executable, "-P",
                                 Path(__file__).with_name("moto_launcher.py"), "-H", "127.0.0.1", "-p", PORT], log)
        stack.callback(process.kill)
        eventually(lambda: not process.is_running() or self._is_listening(), "moto listens", TIMEOUT_S)
        assert process.is_running(), log.read_text()

    def _is_listening(self) -> bool:
        with contextlib.suppress(OSError), self._host.connect(("127.0.0.1", PORT)):
            return True
        return False

    def send(self, method: str, path: str, headers: dict[str, str], body: bytes) -> Reply:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", PORT, timeout=TIMEOUT_S)) as connection:
            with self._host.entered():
                connection.connect()
            connection.request(method, path, body or None, {name: value for name, value in headers.items() if name.lower() != "content-length"}
                               | ({"Content-Length": str(len(body))} if body or method != "GET" else {}))
            reply = connection.getresponse()
            dropped = _HOP_HEADERS | (set() if method == "HEAD" else {"content-length"})
            return reply.status, {name: value for name, value in reply.getheaders() if name.lower() not in dropped}, reply.read()

    def administer(self, service: str, method: str, path: str, body: bytes = b"", content_type: str = "text/plain") -> bytes:
        authorization = f"AWS4-HMAC-SHA256 Credential={ADMINISTRATOR_KEY}/20270101/{REGION}/{service}/aws4_request, SignedHeaders=host, Signature=0"
        status, _, answer = self.send(method, path, {"Authorization": authorization, "Content-Type": content_type}, body)
        assert status == 200, f"{method} {path} {body[:200]!r}: {status} {answer[:500]!r}"
        return answer

    def call(self, action: str, service: str = "ec2", **parameters: object) -> ElementTree.Element:
        body = urllib.parse.urlencode({"Action": action, "Version": _VERSIONS[service], **parameters}).encode()
        return parse(self.administer(service, "POST", "/", body, "application/x-www-form-urlencoded"))
