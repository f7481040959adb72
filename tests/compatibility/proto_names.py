"""Lists the fields, enum values and calls of the .proto files: members of two releases must agree on them."""
import re
from collections.abc import Iterator

PART = re.compile(r"(message|enum|oneof|service) (\w+) \{|(\})|rpc (.*?);|((?:repeated |optional )?(?:map<.*?>|[\w.]+) )?(\w+) = (\d+)")


def names_in(proto: str) -> Iterator[str]:
    """`Flow.state 3 string`, `fabric.Entries.Reason.PUSH 0`, `Dataplane.Status(StatusRequest) returns (StatusReply)`."""
    proto = re.sub(r"//.*", "", proto)
    scopes = re.findall(r"^package neuwerk\.v1\.([\w.]+);", proto, re.MULTILINE)
    for keyword, name, end, call, kind, field, number in PART.findall(proto):
        if keyword:
            scopes.append("" if keyword == "oneof" else name)
        elif end:
            scopes.pop()
        else:
            yield ".".join([*filter(None, scopes), call or f"{field} {number} {kind}".strip()])


def messages(texts: dict[str, str]) -> Iterator[str]:
    for path, text in texts.items():
        if path.endswith(".proto"):
            yield from names_in(text)
