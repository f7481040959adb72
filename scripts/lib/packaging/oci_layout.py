"""Writes an OCI image layout with one layer. Its manifest.json is for `docker load`.

    oci_layout.py LAYER.tar ARCHITECTURE VERSION DIRECTORY
"""
import gzip
import hashlib
import json
import os
import sys
import time
from pathlib import Path

NAME = "localhost/neuwerk:latest"  # With this host, no engine looks for the image in a public registry.
MEDIA_TYPE = "application/vnd.oci.image."


def digest_of(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def path_of(content: bytes) -> str:
    return "blobs/" + digest_of(content).replace(":", "/")


def write_layout(layer: bytes, architecture: str, version: str, folder: Path) -> None:
    def store(kind: str, content: bytes) -> dict[str, object]:
        (folder / path_of(content)).write_bytes(content)
        return {"mediaType": MEDIA_TYPE + kind, "digest": digest_of(content), "size": len(content)}

    (folder / "blobs/sha256").mkdir(parents=True)
    compressed = gzip.compress(layer, 6, mtime=0)
    config = json.dumps({
        "architecture": architecture, "os": "linux",
        "created": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(int(os.environ["SOURCE_DATE_EPOCH"]))),
        "rootfs": {"type": "layers", "diff_ids": [digest_of(layer)]},
        "config": {"Entrypoint": ["/entrypoint"], "Env": ["PATH=/opt/neuwerk/sbin:/opt/neuwerk/bin:/usr/sbin:/usr/bin:/sbin:/bin"],
                   "Labels": {"org.opencontainers.image.title": "Neuwerk", "org.opencontainers.image.version": version}},
    }).encode()
    manifest = store("manifest.v1+json", json.dumps({
        "schemaVersion": 2, "mediaType": MEDIA_TYPE + "manifest.v1+json",
        "config": store("config.v1+json", config), "layers": [store("layer.v1.tar+gzip", compressed)]}).encode())
    manifest["annotations"] = {"io.containerd.image.name": NAME, "org.opencontainers.image.ref.name": "latest"}
    for name, document in {"oci-layout": {"imageLayoutVersion": "1.0.0"}, "index.json": {"schemaVersion": 2, "manifests": [manifest]},
                           "manifest.json": [{"Config": path_of(config), "RepoTags": [NAME], "Layers": [path_of(compressed)]}]}.items():
        (folder / name).write_text(json.dumps(document))


if __name__ == "__main__":
    write_layout(Path(sys.argv[1]).read_bytes(), sys.argv[2], sys.argv[3], Path(sys.argv[4]))
