"""Lists the keys of the configuration file with their full paths, in every dialect that neuwerkd reads."""
import re
from collections.abc import Iterator

from reference_pages import REFERENCE, Texts, codes, spelled, table

PAGE = f"{REFERENCE}/config.md"
# Sections that have a second name in the text of the page. The released lists also have `membership` without its section.
SECTION_NAMES = {"cluster.control_plane": "cluster.distribution", "cluster.data_plane": "cluster.distribution", "fabrics": "clusters",
                 "integration.membership": "membership"}
# This key was always required, but the released pages did not say so.
ALWAYS_REQUIRED = {"caches[].name"}


def names_of(key: str) -> set[str]:
    return {key, *(other + key.removeprefix(section) for section, other in SECTION_NAMES.items() if key.startswith(section))}


def config_keys(texts: Texts) -> Iterator[str]:
    """Every key of the tables, and the mappings around it, with and without `[]`. The source must spell each part."""
    read = {part for mark in ("ConfigReader &", "setting::") for word in spelled(texts, mark) for part in re.findall(r"\w+", word)}
    for heading in ("Key", "Other name", "Ignored key"):
        for key in (name for cells in table(texts[PAGE], heading) for name in names_of(codes(cells[0])[0])):
            around = (key[:end.start()] for end in re.finditer(r"\.|$", key))
            yield from (each for path in around if read.issuperset(re.findall(r"\w+", path)) for each in (path, path.replace("[]", "")))


def required_keys(texts: Texts) -> Iterator[str]:
    required = {codes(cells[0])[0] for cells in table(texts[PAGE], "Key") if cells[1] == "required"}
    yield from (name for key in required - ALWAYS_REQUIRED for name in names_of(key))
