"""Reads LAYERS and finds the includes that break it."""
import graphlib
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

FILE = Path("LAYERS")
INCLUDE = re.compile(r'\s*#\s*include\s+"([^"]+)"')
TEST = re.compile(r"_test\.cpp$|_fixture\.h$|^fake_|^test_")
SOURCE_FOLDERS = ("userspace", "bpf", "tests", "cli", "proto")
PUBLIC_HEADERS_LIMIT = 6

Finding = tuple[Path, int, str]


@dataclass
class Layer:
    name: str
    purpose: str
    rank: int


@dataclass
class Module:
    name: str  # its folder, without userspace/
    layer: Layer
    uses: set[str] = field(default_factory=set)
    public: set[str] = field(default_factory=set)
    public_to: dict[str, set[str]] = field(default_factory=dict)

    def exports(self, header: Path, user: str) -> bool:
        headers = {f"{Path(self.name).name}.h", *self.public, *self.public_to.get(user, ())}
        return bool({"*", header.name} & headers)


def read_module(layer: Layer, name: str, clauses: str) -> Module:
    module = Module(str(Path(layer.name, name)), layer)
    for words in filter(None, map(str.split, clauses.split(";"))):
        if words[0] == "uses":
            module.uses |= {str(Path(layer.name, other)) for other in words[1:]}
        elif words[:2] == ["public", "to"] and words[3:]:
            module.public_to.setdefault(words[2], set()).update(words[3:])
        elif words[0] == "public":
            module.public |= set(words[1:])
        else:
            raise SystemExit(f"{FILE}: module {module.name}: expected `uses` or `public`, but found `{words[0]}`")
    return module


def read(root: Path) -> dict[str, Module]:
    """Returns the modules by name, in the order of the file. An indented line continues the line before it."""
    layers: list[Layer] = []
    modules = []
    for line in re.sub(r"\n[ \t]+", " ", (root / FILE).read_text()).splitlines():
        if match := re.fullmatch(r"layer (\w+): (.+)", line):
            layers.append(Layer(match[1], match[2], len(layers)))
        elif layers and (match := re.fullmatch(r"module (\S+)(.*)", line)):
            modules.append(read_module(layers[-1], match[1], match[2]))
        elif line and not line.startswith("#"):
            raise SystemExit(f"{FILE}: expected `layer NAME: PURPOSE` or `module NAME`, but found `{line}`")
    return {module.name: module for module in modules}


def module_name(path: Path) -> str:
    """All of tests/ and all of proto/ are one module each."""
    return path.parts[0] if path.parts[0] in {"tests", "proto"} else str(path.parent).removeprefix("userspace/")


def resolve(root: Path, including: Path, name: str) -> Path | None:
    """Returns the file that a quoted include names, relative to the root. Generated code counts as part of proto/."""
    for start in (including.parent, *map(Path, SOURCE_FOLDERS), Path()):
        candidate = root / start / name
        if candidate.is_file():
            return candidate.resolve().relative_to(root)
    return Path("proto", name) if name.endswith((".pb.h", ".skel.h")) else None


def declaration_errors(modules: Mapping[str, Module]) -> Iterator[str]:
    """A module uses only earlier ones, which rules out cycles between modules."""
    earlier: set[str] = set()
    for name, module in modules.items():
        for other in sorted(module.uses - earlier):
            yield f"module {name} uses {other}, which is not listed before it"
        if len(module.public) > PUBLIC_HEADERS_LIMIT:
            yield f"module {name} has {len(module.public)} public headers; the limit is {PUBLIC_HEADERS_LIMIT}"
        earlier.add(name)


def folder_cycles(modules: Mapping[str, Module]) -> Iterator[str]:
    """A folder includes its subfolders, so modules without a cycle can still form one between the children of a folder."""
    graphs: dict[str, dict[str, set[str]]] = {}
    for name, module in modules.items():
        for other in module.uses:
            parent = os.path.commonpath([name, other])
            user, used = ("/".join(each.split("/")[:parent.count("/") + 2]) for each in (name, other))
            graphs.setdefault(parent, {}).setdefault(user, set()).add(used)
    for graph in graphs.values():
        try:
            graphlib.TopologicalSorter({user: sorted(used) for user, used in graph.items()}).prepare()
        except graphlib.CycleError as error:
            yield f"a cycle between folders: {' uses '.join(reversed(error.args[1]))}"


def include_error(path: Path, module: Module, header: Path, other: Module) -> str | None:
    if other.layer.rank > module.layer.rank:
        return f"{module.name} may not include {other.name}: the layer {other.layer.name} comes later ({FILE})"
    if other is module or (TEST.search(path.name) and module.name != "tests"):
        return None
    if other.layer is module.layer and other.name not in module.uses:
        return f"{module.name} may not include {other.name} ({FILE})"
    return None if other.exports(header, module.name) else f"{header} is inside {other.name}; include a public header"


def violations(root: Path, texts: Mapping[Path, Sequence[str]]) -> Iterator[Finding]:
    """`texts` has the lines of every C and C++ file."""
    modules = read(root)
    yield from ((FILE, 0, error) for error in (*declaration_errors(modules), *folder_cycles(modules)))
    for path, lines in texts.items():
        if path.parts[0] not in SOURCE_FOLDERS:
            continue
        if not (module := modules.get(module_name(path))):
            yield path, 1, f"module {module_name(path)} has no line in {FILE}"
            continue
        for number, line in enumerate(lines, 1):
            if not (match := INCLUDE.match(line)):
                continue
            if not (header := resolve(root, path, match[1])):
                yield path, number, f'"{match[1]}" is no file of the tree; libraries go in <>'
            elif (other := modules.get(module_name(header))) and (error := include_error(path, module, header, other)):
                yield path, number, error
