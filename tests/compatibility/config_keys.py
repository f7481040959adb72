"""Lists the keys of the configuration file with their full paths, in every dialect that neuwerkd reads."""
import re
from collections.abc import Iterator

from reference_pages import REFERENCE, Texts, codes, spelled, table

KEY = re.compile(r"\w+(\[\])?(\.\w+(\[\])?)*")
# Page, heading of a table's first column, and the sections in which the keys of that table may appear.
TABLES = [
    ("config.md", "Key", [""]),
    ("dns.md", "Key", [""]),
    ("feeds.md", "Key", [""]),
    ("fabric.md", "Key of an entry", ["fabrics[].", "clusters[]."]),
    ("fabric.md", "Other key", [""]),
    ("distribution.md", "Key of a control plane", ["cluster.control_plane.", "cluster.distribution."]),
    ("distribution.md", "Key of a data plane", ["cluster.data_plane.", "cluster.distribution."]),
    ("distribution.md", "Key", [""]),
]
# Keys that select a fabric. The table names their `type` and `cluster.name` only in its last column.
FABRIC_USERS = ("caches[]", "session.store", "http.routing", "api.routing")


def keys_in(cell: str) -> Iterator[str]:
    """`.b` after `a.x` stands for `a.b`."""
    section = ""
    for code in codes(cell):
        key = section + code if code.startswith(".") else code.replace('"', "")
        section = key.rpartition(".")[0]
        yield key


def documented(texts: Texts) -> Iterator[tuple[str, list[str]]]:
    """Every key of the tables, with the cells of its row."""
    for page, heading, sections in TABLES:
        for cells in table(texts[f"{REFERENCE}/{page}"], heading):
            yield from ((section + key, cells) for section in sections for key in keys_in(cells[0]))


def knot_keys(texts: Texts) -> Iterator[str]:
    """The keys of `[server.cluster]`: those of its paragraph, and those of a fabric from `event_acl` on."""
    page = texts[f"{REFERENCE}/fabric.md"]
    sentence = page.replace("\n", " ").partition("`[server.cluster]`")[2].partition(": ")[2].partition(". ")[0]
    entry = [key for cells in table(page, "Key of an entry") for key in keys_in(cells[0])]
    yield from (f"server.cluster.{key}" for key in (*codes(sentence), *entry[entry.index("event_acl"):]))


def config_keys(texts: Texts) -> Iterator[str]:
    """`dataplane.snat`, and `dataplane.snat.mode` where its row shows `{mode: …}`. The source must spell each part."""
    page, read = texts[f"{REFERENCE}/config.md"], spelled(texts, "ConfigReader &")
    keys = set(knot_keys(texts))
    for key, cells in documented(texts):
        inner = {each for braces in re.findall(r"`\{([^}`]+)\}`", cells[-1]) for each in re.findall(r"(\w+): ", braces)}
        if key in FABRIC_USERS:
            inner |= {"type", "cluster.name", *(["name"] if key == "caches[]" else [])}
        keys |= {key, *(f"{key}.{each}" for each in inner)}
    # Keys of the earlier Rust implementation appear in two paragraphs, or only in the source.
    keys |= {key for paragraph in page.split("\n\n")
             if re.match(r"[A-Z].*`runtime\.\*`|The keys of `cluster\.store`", paragraph, re.DOTALL)
             for key in codes(paragraph) if "." in key}
    sections = {key.partition(".")[0] for key in keys}
    keys |= {word for word in read if "." in word and word.partition(".")[0] in sections}
    if "cluster.bind" in keys:  # both places of the same keys
        keys |= {key.replace("cluster.store.", "cluster.") for key in keys}
    yield from (key for key in keys if KEY.fullmatch(key) and read.issuperset(re.findall(r"\w+", key)))


def required_keys(texts: Texts) -> Iterator[str]:
    yield from (key for key, cells in documented(texts) if cells[1] == "required")
