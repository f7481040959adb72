"""Records both nodes of a failover pair, as `neuwerkctl pair setup` and neuwerkd leave them.

`write` leaves pair-1.tar.xz and pair-2.tar.xz (config.yaml, keepalived.conf, the key and the state directory), and pair.json.
"""
import time
from pathlib import Path

from lab.pair import Pair
from lab.pair_traffic import POLICY
from lab.released_files import pack, read_json, set_clock, unpack, write_json

NAME = "released-pair"  # keepalived.conf has the paths of this pair.
FILES = ("config.yaml", "keepalived.conf", "secrets", "state")


def restore(pair: Pair, folder: Path) -> None:
    """The nodes keep the recorded section `pair`. The other sections name paths, so they are written again."""
    for node in pair.nodes:
        unpack(folder / f"pair-{node.number}.tar.xz", node.directory)
        set_clock(node, read_json(folder / "pair.json")["time_s"] + 60)


def write(folder: Path) -> None:
    with Pair(NAME) as pair:
        pair.start(POLICY)
        write_json(folder / "pair.json", {"time_s": int(time.time()), "policy": pair.first.ctl("policy", "get")})
        for node in reversed(pair.nodes):
            assert node.stop() == 0
            pack(folder / f"pair-{node.number}.tar.xz", *(node.directory / name for name in FILES))
