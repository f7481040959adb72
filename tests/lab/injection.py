"""Provides a secret with its injection rule, and searches everything that an appliance emits for the value."""
import base64
import contextlib
import gzip
import http.client
import json
import ssl
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.appliance import UnixConnection
from lab.service import NAME

VALUE, PLACEHOLDER = "tok-4f9d2c71e0b3a865", "placeholder-of-api"
ROUTE = "/api/v1/secrets/api"
GZIP_MARK = b"\x1f\x8b"
ANSWER_TIMEOUT_S, STREAM_PAUSE_S, STREAM_PART_COUNT = 60, 0.5, 1000


def injection(name="api", placeholder=PLACEHOLDER, **more):
    return {"id": name, "secret": name, "placeholder": placeholder, "hosts": [NAME], "groups": ["apps"], **more}


def status_with_placeholder(connection, host=NAME):
    """Sends one request. The connection stays open."""
    connection.sendall(f"GET / HTTP/1.1\r\nHost: {host}\r\nAuthorization: Bearer {PLACEHOLDER}\r\n\r\n".encode())
    with contextlib.closing(http.client.HTTPResponse(connection)) as response:
        response.begin()
        response.read()
        return response.status


def has_value(content, value=VALUE):
    """Finds it also in a gzip file, in hex, and at any offset of base64."""
    content, plain = gzip.decompress(content) if content.startswith(GZIP_MARK) else content, value.encode()
    forms = [plain, plain.hex().encode(), *(base64.b64encode(bytes(shift) + plain)[4:-4] for shift in range(3))]
    return any(form in content for form in forms)


def files_with_value(folder, value=VALUE):
    found = []
    for path in Path(folder).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            if "bpffs" not in path.parts and path.is_file() and has_value(path.read_bytes(), value):
                found.append(path)
    return found


def read_routes(appliance, token=None):
    """Returns the answer of each GET route, through HTTPS if there is a token. A stream is read until it pauses."""
    def read(path):
        connection = (http.client.HTTPSConnection("127.0.0.1", 8443, timeout=ANSWER_TIMEOUT_S, context=unverified) if token
                      else UnixConnection(appliance.socket, ANSWER_TIMEOUT_S))
        content = b""
        with contextlib.closing(connection), appliance.gate.entered() if token else contextlib.nullcontext():
            connection.request("GET", path.replace("{name}", "api").replace("{", "").replace("}", ""), headers={"Authorization": f"Bearer {token}"})
            stream, response = connection.sock, connection.getresponse()
            if response.length is not None:
                return response.read()
            stream.settimeout(STREAM_PAUSE_S)
            with contextlib.suppress(TimeoutError):
                for _ in range(STREAM_PART_COUNT):
                    content += response.read1()
        return content

    unverified = ssl._create_unverified_context()
    paths = [path for path, methods in json.loads(read("/api/v1/openapi.json"))["paths"].items() if "get" in methods]
    with ThreadPoolExecutor(8) as readers:
        return dict(zip(paths, readers.map(read, paths), strict=True))
