"""Reads and writes the fixtures under tests/compatibility, and compares answers with recorded ones."""
import json
import lzma
import os
import re
import tarfile
import time
from pathlib import Path
from typing import Any

from lab.appliance import ROOT, Appliance
from lab.surroundings import Surroundings

Json = Any
COMPATIBILITY = ROOT / "tests" / "compatibility"
# A folder counts by its name alone, so that a missing file fails a test.
RELEASES = sorted(path for path in COMPATIBILITY.iterdir() if re.fullmatch("[0-9a-f]{7}", path.name))
if not os.environ.get("NW_SOAK"):  # The first tier skips the releases between the oldest two and the newest.
    RELEASES = [path for path in RELEASES if path.name not in ("9715302", "33979a2", "1f78f23", "4046488", "9c8df25")]
# Only this one runs beside this tree, so only it has fixtures of its messages and output.
PREVIOUS_RELEASE, = (path for path in RELEASES if (path / "frames.txt").exists())
# The first release had no DNS proxy, fabric, distribution or change of a single rule.
LATER_RELEASES = [path for path in RELEASES if path.name != "1fcb565"]
# These also have fixtures of a gateway, its runtime files and a leaderless member.
COMPLETE_RELEASES = [path for path in LATER_RELEASES if path.name not in ("069d3c9", "9715302", "33979a2", "1f78f23")]
# The pair of 9c8df25 is the only one with a keepalived.conf of format 1, so every tier opens it.
PAIR_RELEASES = sorted({COMPATIBILITY / "9c8df25", *(path for path in COMPLETE_RELEASES if path.name != "4046488")})


def read_json(file: Path) -> Json:
    return json.loads(lzma.decompress(file.read_bytes()) if file.suffix == ".xz" else file.read_bytes())


def write_json(file: Path, content: Json) -> None:
    written = (json.dumps(content, indent=1) + "\n").encode()
    file.write_bytes(lzma.compress(written) if file.suffix == ".xz" else written)


def pack(file: Path, *entries: Path) -> None:
    with tarfile.open(file, "w:xz") as archive:
        for entry in sorted(entries):
            archive.add(entry, entry.name)


def unpack(file: Path, directory: Path) -> None:
    with tarfile.open(file) as archive:
        archive.extraction_filter = lambda member, _: member  # Debian 12's Python lacks the argument `filter`.
        archive.extractall(directory, filter="tar")


def state_of(node: Appliance) -> Path:
    return Path(node.config["paths"]["state"])


def set_clock(node: Appliance, unix_s: float) -> None:
    """Sets the wall clock of the node's neuwerkd, because certificates, blocks, grants and findings expire."""
    if not isinstance(node.gate, Surroundings):
        node.gate = Surroundings(node.gate.namespace)
    node.gate.turn_clock(int(unix_s - time.time()))


def lost(before: Json, now: Json, where: str = "") -> list[str]:
    """Lists where `now` differs from `before`. Additional fields in `now` are no difference."""
    if isinstance(before, dict) and isinstance(now, dict):
        return [each for key, value in before.items() for each in lost(value, now.get(key), f"{where}.{key}")]
    if isinstance(before, list) and isinstance(now, list) and len(before) == len(now):
        return [each for i, value in enumerate(before) for each in lost(value, now[i], f"{where}[{i}]")]
    return [] if before == now else [f"{where}: {before!r} became {now!r}"]


def field_names(answer: Json, where: str) -> set[str]:
    """Lists the path of every field in an answer, such as `/cluster/nodes[].node_id`."""
    if isinstance(answer, dict):
        return {where}.union(*(field_names(value, f"{where}.{key}") for key, value in answer.items()))
    if isinstance(answer, list):
        return {where}.union(*(field_names(value, f"{where}[]") for value in answer))
    return {where}
