"""Derives the layout of the pinned BPF maps from the C headers. A later release must read the same layout, or convert it."""
import re
from collections.abc import Iterator

SIZES = {"__u8": 1, "__u16": 2, "__be16": 2, "__u32": 4, "__be32": 4, "__u64": 8}
# type, attributes that do not matter here, key, value, name
MAP = re.compile(r"struct \{ __uint\(type, BPF_MAP_TYPE_(\w+)\);(?:(?!SEC).)*?"
                 r"(?:__type\(key, (?:struct )?(\w+)\); __type\(value, (?:struct )?(\w+)\); )?\} (\w+) SEC", re.DOTALL)
STRUCT = re.compile(r"^struct (nw_\w+) \{\n(.*?)^\}(?: __attribute__\(\((?:aligned\((\d+)\)|may_alias)\)\))?;", re.DOTALL | re.MULTILINE)
MEMBER = re.compile(r"^\t(?:struct )?(\w+) ([\w, ]+)(?:\[(\w+)\])?;", re.MULTILINE)
# The lengths of arrays in version 1, and its last member of nw_config. neuwerkd converts its maps by appending zeros.
VERSION_1 = {"NW_PORT_LIMIT": 8, "NW_OWN_IPV6_LIMIT": 64, "NW_DNS_LISTENER_LIMIT": 32}
LAST_OF_CONFIG_1 = ("nw_port", "port", "NW_PORT_LIMIT")


def members_of(body: str) -> list[tuple[str, str, str]]:
    """Returns type, name and array length. One line may declare several members."""
    return [(kind, name, count) for kind, names, count in MEMBER.findall(body) for name in names.split(", ")]


class Layouts:
    def __init__(self, headers: str) -> None:
        self.numbers = {name: int(value) for name, value in re.findall(r"\b(NW_\w+) = (\d+)\b", headers)}
        self.structs = {name: (members_of(body), int(aligned or 1)) for name, body, aligned in STRUCT.findall(headers)}

    def members(self, name: str) -> Iterator[tuple[str, str, int, int]]:
        """Name, type, offset and bytes."""
        at = 0
        for kind, member, count in self.structs[name][0]:
            size, alignment = self.size(kind)
            at += -at % alignment
            size *= int(self.numbers.get(count, count or 1))
            yield member, kind, at, size
            at += size

    def size(self, kind: str) -> tuple[int, int]:
        """Bytes and alignment."""
        if kind in SIZES:
            return SIZES[kind], SIZES[kind]
        if kind not in self.structs:  # the kernel's own: bpf_devmap_val
            return 8, 4
        alignment = max([self.structs[kind][1], *(self.size(each)[1] for each, _, _ in self.structs[kind][0])])
        *_, (_, _, at, size) = self.members(kind)
        return at + size + -(at + size) % alignment, alignment

    def lines(self, kind: str) -> Iterator[str]:
        """`nw_flow_line.inside at 8, 16 bytes`. Zeroed padding may become a field if 0 keeps the old behaviour."""
        for member, inner, at, size in self.members(kind) if kind in self.structs else ():
            if not member.startswith("zero"):
                yield f"{kind}.{member} at {at}, {size} bytes"
            yield from self.lines(inner)


def pinned_maps(texts: dict[str, str]) -> Iterator[str]:
    """`flow_table ARRAY key 4 value 64`, and each member of the keys and values."""
    layouts = Layouts("\n".join(text for path, text in texts.items() if path.startswith("bpf/")))
    page = texts["docs/reference/pinned-maps.md"]
    yield from re.findall(r"`(\w+_<interface>)`", page)  # one for each port
    yield from maps_of(texts["bpf/maps.h"], page, layouts)
    layouts.numbers.update(VERSION_1)
    members = layouts.structs["nw_config"][0]
    del members[members.index(LAST_OF_CONFIG_1) + 1:]
    yield from maps_of(texts["bpf/maps.h"], page, layouts)


def maps_of(definitions: str, page: str, layouts: Layouts) -> Iterator[str]:
    for kind, key, value, name in MAP.findall(definitions):
        if f"`{name}`" not in page and name != "xsks_map":
            continue
        yield f"{name} {kind}" + (f" key {layouts.size(key)[0]} value {layouts.size(value)[0]}" if key else "")
        yield from layouts.lines(key)
        yield from layouts.lines(value)
