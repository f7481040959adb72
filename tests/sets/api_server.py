"""Runs a real kube-apiserver with etcd on the loopback interface of a namespace."""
import contextlib
import http.client
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, Self

from lab.appliance import ROOT, Process, eventually
from lab.hosts import Host
from publisher import Json

PROGRAMS = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "neuwerk/kubernetes/bin"
URL, ETCD = "https://127.0.0.1:6443", "http://127.0.0.1:2379"
START_TIMEOUT_S = 90
IDLE_LIMIT_S = 60  # kube-apiserver closes a connection that is idle for 90 s.


class ApiServer(contextlib.ExitStack):
    def __init__(self, host: Host) -> None:
        super().__init__()
        self.host, self.local = host, threading.local()

    def __enter__(self) -> Self:
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self.ca_file = self.folder / "certs/apiserver.crt"
        subprocess.run(["openssl", "genrsa", "-out", self.folder / "sa.key", "2048"], check=True, capture_output=True)
        (self.folder / "tokens.csv").write_text("admintoken,admin,1,system:masters\n")
        self.start_etcd()
        self.callback(lambda: self.etcd.kill())
        self.start()
        self.callback(lambda: self.server.kill())
        self.kubectl("apply", "-f", ROOT / "userspace/packaging/kubernetes-rbac.yaml")
        return self

    def start_etcd(self) -> None:
        self.etcd = Process(self.host, ["etcd", f"--data-dir={self.folder}/etcd", f"--listen-client-urls={ETCD}",
                                        f"--advertise-client-urls={ETCD}", "--listen-peer-urls=http://127.0.0.1:2380"], self.folder / "log")

    def start(self, *flags: str) -> None:
        key = self.folder / "sa.key"
        self.server = Process(self.host, [
            PROGRAMS / "kube-apiserver", f"--etcd-servers={ETCD}", f"--cert-dir={self.folder}/certs", "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24",
            "--service-account-issuer=https://k8s.example", f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
            f"--token-auth-file={self.folder}/tokens.csv", "--authorization-mode=RBAC", "--disable-admission-plugins=ServiceAccount",
            "--shutdown-watch-termination-grace-period=1s", *flags], self.folder / "log")
        eventually(self.is_ready, "kube-apiserver is ready", START_TIMEOUT_S)

    def is_ready(self) -> bool:
        try:
            return self.request("GET", "/readyz") == "ok"
        except (OSError, AssertionError, http.client.HTTPException):
            return False

    @contextlib.contextmanager
    def etcd_stopped(self) -> Any:
        self.server.kill()
        self.etcd.stop()
        yield self.folder / "etcd"
        self.start_etcd()
        self.start()

    def save_etcd(self) -> None:
        with self.etcd_stopped() as data:
            shutil.copytree(data, self.folder / "saved")

    def restore_etcd(self) -> None:
        with self.etcd_stopped() as data:
            shutil.rmtree(data)
            (self.folder / "saved").rename(data)

    def compact(self) -> None:
        revision = self.request("GET", "/api/v1/namespaces")["metadata"]["resourceVersion"]
        self.host.run("env", "ETCDCTL_API=3", "etcdctl", "--endpoints", ETCD, "compact", revision, check=True)

    def kubectl(self, *words: Any) -> str:
        return self.host.run(PROGRAMS / "kubectl", "--server", URL, "--certificate-authority", self.ca_file, "--token", "admintoken",
                             "--cache-dir", self.folder / "cache", *words, check=True).stdout

    def request(self, method: str, path: str, body: Json | None = None) -> Any:
        """Each thread keeps one connection to the running server."""
        if getattr(self.local, "server", None) is not self.server or time.monotonic() > self.local.used_at + IDLE_LIMIT_S:
            connection = http.client.HTTPSConnection("127.0.0.1", 6443, timeout=30, context=ssl.create_default_context(cafile=self.ca_file))
            with self.host.entered():
                connection.connect()
            self.callback(connection.close)
            self.local.server, self.local.connection = self.server, connection
        self.local.used_at = time.monotonic()
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        self.local.connection.request(method, path, body and json.dumps(body), {"Authorization": "Bearer admintoken", "Content-Type": kind})
        reply = self.local.connection.getresponse()
        content = reply.read().decode()
        assert reply.status < 300, content
        return json.loads(content) if content.startswith("{") else content

    def add_namespace(self, name: str) -> None:
        self.request("POST", "/api/v1/namespaces", {"metadata": {"name": name}})

    def add_pod(self, pod: str, *addresses: str, app: str = "web", **spec: Any) -> None:
        """`pod` is NAMESPACE/NAME."""
        namespace, name = pod.split("/")
        self.request("POST", f"/api/v1/namespaces/{namespace}/pods",
                     {"metadata": {"name": name, "labels": {"app": app}}, "spec": {"containers": [{"name": "main", "image": "none"}], **spec}})
        if addresses:
            self.set_addresses(pod, *addresses)

    def change_pod(self, pod: str, body: Json | None, part: str = "", method: str = "PATCH") -> None:
        self.request(method, "/api/v1/namespaces/{}/pods/{}".format(*pod.split("/")) + part, body)

    def set_addresses(self, pod: str, *addresses: str) -> None:
        self.change_pod(pod, {"status": {"phase": "Running", "podIP": addresses[0], "podIPs": [{"ip": each} for each in addresses]}}, "/status")

    def set_app(self, pod: str, app: str) -> None:
        self.change_pod(pod, {"metadata": {"labels": {"app": app}}})

    def delete_pod(self, pod: str, grace_s: int = 0) -> None:
        self.change_pod(pod, {"gracePeriodSeconds": grace_s}, method="DELETE")
