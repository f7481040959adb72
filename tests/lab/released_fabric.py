"""Records what a release stores and sends as a member of a fabric and as a DNS proxy.

An appliance and a peer without data ports form a fabric on the appliance's loopback interface. `write` leaves:

    member.tar.xz   the appliance's state directory after a key rotation, with `grants`, before any event
    events.tar.xz   its events.db after the peer has emitted blocks and revocations
    frames.txt      the datagrams that carried these events and a cache entry to it, in hexadecimal
    member.json     its configuration, the keys and tokens, and what its API answered

The store in member.tar.xz has no revocation, so a test sees the effect of events.db or of the frames alone.
"""
import base64
import contextlib
import itertools
import json
import re
import secrets
import subprocess
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

from lab.appliance import eventually, rule
from lab.cluster import Node
from lab.dns_proxy import Upstream, by_name, document, exchange, group, query
from lab.fabric_daemons import CACHE, await_value, await_whole, capture, datagrams_to, mint, plane_of, put, view_of
from lab.hosts import FAR
from lab.released_files import Json, field_names, pack, state_of, write_json
from lab.surroundings import Surroundings

APPLIANCE, PEER, PORT = "127.0.0.1", "127.0.0.2", 9450
BLOCKED, UNBLOCKED, GRANTED, NOT_GRANTED = "100.64.0.1", "100.64.0.2", "100.64.1.1", "100.64.1.2"
POLICY = document(group(rule("open", "allow", dst_cidrs=["100.64.0.0/24"]), by_name(r"\.allowed$", allow_private_answers=True)))
CACHED = {"short": "plain", "long": "compressed " * 50}
HELLO, KEY_ID_AT = 0x10, slice(1, 4)  # in the header of a frame


class FixedSessionKey(Surroundings):
    """The host of `node`. Its neuwerkd gets the session key of fixed_session_key.c; a peer only shares the clock."""

    def __init__(self, node: Node) -> None:
        super().__init__(node.gate.namespace)
        self._config, self._key_library = node.directory / "config.yaml", node.directory / "fixed_session_key.so"
        subprocess.run(["gcc", "-shared", "-fPIC", "-o", self._key_library, Path(__file__).with_name("fixed_session_key.c")],
                       check=True)

    def command(self, *words: object) -> list[str]:
        return [f"{word} {self._key_library}" if word.startswith("LD_PRELOAD=") and self._config in words else word
                for word in super().command(*words)]


def fabric_entry(address: str, key: str, **more: Json) -> Json:
    return {"name": "f", "addresses": {"membership": f"{address}:{PORT}"}, "encryption": {"psk": key}, "same_release": False, **more}


@contextlib.contextmanager
def appliance(name: str) -> Iterator[Node]:
    """Yields a standalone appliance that is not started yet."""
    with Node(name, 1) as node:
        del node.config["cluster"], node.config["integration"]
        node.gate = FixedSessionKey(node)
        yield node


@contextlib.contextmanager
def peer_of(node: Node, key: str) -> Iterator[Node]:
    """Yields a neuwerkd without data ports in the namespace of `node`, which is its seed. It is not started yet."""
    peer = Node("peer", 2)
    peer.gate, peer.directory = node.gate, node.directory / "peer"
    peer.log_file, peer.socket = peer.directory / "log", peer.directory / "run" / "neuwerkd.sock"
    peer.directory.mkdir()
    discovery = {"method": "static", "static": {"nodes": [{"endpoints": {"membership": f"{APPLIANCE}:{PORT}"}}]}}
    peer.config = {"paths": {part: str(peer.directory / part) for part in ("state", "run", "bpffs")},
                   "http": {"bind": f"{PEER}:8443"}, "metrics": {"bind": f"{PEER}:8080"}, "storage": node.config["storage"],
                   "server": {"name": "peer", "zone": "released"}, **CACHE,
                   "fabrics": [fabric_entry(PEER, key, discovery=discovery, event_acl="members")]}
    try:
        yield peer
    finally:
        if peer.daemon:
            peer.daemon.kill()


def blocks_of(node: Node) -> list[Json]:
    return node.api("GET", "/api/v1/blocks")[1]


def members_of(node: Node) -> dict[str, Json]:
    return {each["name"]: {key: each[key] for key in ("id", "zone", "uuid")} for each in view_of(node)["members"]}


def _rotate_key(node: Node, peer: Node, key: str) -> None:
    old = view_of(peer)["keys"][0]["id"]
    new = peer.ctl("fabric", "key", "add", "-", input=key)["key_id"]
    for verb, key_id in (("use", new), ("remove", old)):
        eventually(lambda verb=verb, key_id=key_id: peer.ctl_run("fabric", "key", verb, key_id).returncode == 0, f"key {verb}")
    eventually(lambda: [each["id"] for each in view_of(node)["keys"]] == [new], "only the new key is left")


def _resolve_a_name(node: Node) -> None:
    with contextlib.closing(Upstream(node.internet)) as upstream:
        upstream.add("granted.allowed", GRANTED, ttl_s=3600)
        assert exchange(node.client, query("granted.allowed")).addresses == [GRANTED]


def _forget_boot_id(grants: Path) -> None:
    """With the id of the running boot, neuwerkd would read the times by the uptime, which no test can set."""
    content, count = re.subn(rb"^(neuwerk grants \d+) \S+", rb"\1 %s" % str(uuid.UUID(int=0)).encode(), grants.read_bytes())
    assert count == 1
    grants.write_bytes(content)


def _id_of(token: str) -> str:
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))["jti"]


def _record_frames(node: Node, peer: Node, tokens: dict[str, str]) -> list[bytes]:
    key_id = view_of(node)["keys"][0]["id"]
    with capture(node.gate, "lo") as captured:
        # The first hello travels inside TLS. A change of the key ring makes the peer send another as a datagram.
        peer.ctl("fabric", "key", "remove", peer.ctl("fabric", "key", "add", "-", input=secrets.token_hex(32))["key_id"])
        for address in (BLOCKED, UNBLOCKED):
            peer.ctl("block", address, "--for", "24h", "--reason", "of a release")
        peer.ctl("unblock", UNBLOCKED)
        peer.ctl("fabric", "emit", "token.revoked", _id_of(tokens["revoked"]))
        peer.ctl("fabric", "emit", "user.disabled", "disabled")
        for key, value in CACHED.items():
            put(peer, key, value)
            await_value([node], key, value)
        eventually(lambda: node.answer_to(tokens["disabled"]) == "401", "the last event has arrived")
    datagrams = dict.fromkeys(datagrams_to(captured, APPLIANCE, PORT))  # loopback shows each twice
    frames = (each for each in datagrams if each[KEY_ID_AT].hex() == key_id)
    return list(itertools.dropwhile(lambda frame: frame[0] != HELLO, frames))


def write(folder: Path) -> None:
    configured_key, rotated_key = secrets.token_hex(32), secrets.token_hex(32)
    with appliance("released-fabric") as node, peer_of(node, configured_key) as peer:
        peer.launch()
        signer = eventually(lambda: plane_of(peer).get("signer"), "the peer has a signer")
        config = {"server": {"name": "appliance"}, "dns": {"upstreams": [FAR]}, **CACHE,
                  "fabrics": [fabric_entry(APPLIANCE, "<secrets.released-key>", event_acl=[signer])]}
        node.config |= config
        node.start()
        node.ctl_run("secret", "set", "released-key", "-", input=configured_key, check=True)
        node.apply(POLICY)
        tokens = {name: mint(node, name) for name in ("good", "revoked", "disabled")}
        await_whole([node, peer])
        _rotate_key(node, peer, rotated_key)
        _resolve_a_name(node)
        grants = [{key: each[key] for key in ("address", "hostname", "source_group")} for each in node.ctl("dns", "grants")]
        assert node.stop() == 0
        _forget_boot_id(state_of(node) / "grants")
        pack(folder / "member.tar.xz", *state_of(node).iterdir())

        node.start()  # from the packed state, as in a test: the frames name this generation of the member
        await_whole([node, peer])
        frames = _record_frames(node, peer, tokens)
        (folder / "frames.txt").write_text("".join(f"{frame.hex()}\n" for frame in frames))
        write_json(folder / "member.json", {
            "time_s": int(time.time()), "config": config, "rotated_key": rotated_key, "tokens": tokens, "grants": grants,
            "blocks": blocks_of(node), "signer": plane_of(node)["signer"], "members": members_of(node),
            "fields": sorted(field_names(plane_of(node), "/fabrics"))})
        assert node.stop() == 0
        pack(folder / "events.tar.xz", *(state_of(node) / "fabric").glob("events.db*"))
