"""Runs clang-tidy over the files that it has not found clean as they are now, with all that they include.

Most of what a file costs is its headers, so files are read in batches, as a release compiles them. What was clean is
remembered outside the checkout, as ccache does: a clone or a worktree has nothing to do.
"""
import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

import unity

PROGRAM = "clang-tidy-22" if shutil.which("clang-tidy-22") else "clang-tidy-19"  # Ubuntu's is slower: it reads the system headers too.
CONFIG = Path(".clang-tidy")
REMEMBERED_LIMIT = 20_000  # versions of files, the newest
INCLUDE_FOLDERS = [Path(name) for name in ("userspace", "bpf", "cli", "tests", ".")]
# Lists the precompiled headers, which the build includes in every C++ file. cmake/headers.cmake writes it.
PRECOMPILED_HEADERS = Path("build/dev/CMakeFiles/nw_headers.dir/headers.hxx")
# The headers directly in bpf/ need the environment of a program, and this program includes them all.
BPF_PROGRAM = Path("bpf/generic.bpf.c")
BPF_FLAGS = ["-target", "bpf", "-xc", "-std=gnu23", "-w", "-DNW_CAPTURES", "-D__TARGET_ARCH_x86", f"-I/usr/include/{os.uname().machine}-linux-gnu"]
INCLUDE = re.compile(r'#include "(.+?)"')
DIAGNOSTIC = re.compile(r"^(/.+?):(\d+):\d+: (warning|error): (.*)$", re.MULTILINE)


class Finding(NamedTuple):
    path: str
    line: int
    what: str


class Sources:
    """The files of the tree, and which of them each includes."""

    def __init__(self, texts: dict[Path, list[str]]) -> None:
        self.texts = {path: "\n".join(lines) for path, lines in texts.items()}
        self._includes = functools.cache(self._read_includes)

    def _read_includes(self, path: Path) -> set[Path]:
        return {folder / name for name in INCLUDE.findall(self.texts[path])
                for folder in (path.parent, *INCLUDE_FOLDERS) if folder / name in self.texts}

    def closure(self, *paths: Path) -> set[Path]:
        found, waiting = set(paths), list(paths)
        while waiting:
            more = self._includes(waiting.pop()) - found
            found |= more
            waiting += more
        return found

    def digest(self, path: Path) -> str:
        parts = [PROGRAM, str(path), *(self.texts[each] for each in sorted(self.closure(path, CONFIG)))]
        return hashlib.sha256("\0".join(parts).encode()).hexdigest()


def flags_of(root: Path) -> list[str]:
    """The include paths and our own definitions of every file of the preset dev, whose headers are generated first."""
    flags = {"std": "-std=gnu++23", "quiet": "-w"} | {f"-I{root / each}": f"-I{root / each}" for each in INCLUDE_FOLDERS}
    if (root / "CMakePresets.json").exists():
        subprocess.run(["bash", "-c", ". scripts/lib/build.sh; nw_build dev nw_proto_sources nw_fabric_proto neuwerk_skeleton"],
                       cwd=root, stdout=subprocess.DEVNULL, check=True)
        for entry in json.loads((root / "build/dev/compile_commands.json").read_text()):
            for word in shlex.split(entry["command"].replace("-isystem ", "-isystem")):
                if word.startswith(("-I", "-isystem", "-D", "--gcc-install-dir")):
                    flags.setdefault(word.partition("=")[0], word)
    return list(flags.values())


def batches_of(sources: Sources, paths: list[Path]) -> Iterator[list[Path]]:
    """A header that one of the other files includes is read with that."""
    included = sources.closure(*(path for path in paths if path.suffix == ".cpp"))
    groups: dict[str, dict[str, unity.Source]] = {}
    yield from ([program] for program in sorted({path if path.suffix == ".c" else BPF_PROGRAM for path in paths
                                                 if path.parent == BPF_PROGRAM.parent}))
    for path in paths:
        if path.parent != BPF_PROGRAM.parent and (path.suffix == ".cpp" or path not in included):
            group = f"tests of {path.parent}" if path.stem.endswith("_test") else "/".join(path.parent.parts[:2])
            groups.setdefault(group, {})[str(path)] = unity.read(sources.texts[path])
    for files in groups.values():
        yield from ([Path(name) for name in batch] for batch in unity.batches_of(files))


def check(root: Path, flags: list[str], linted: set[Path], batch: list[Path]) -> set[Finding]:
    with tempfile.NamedTemporaryFile("w", suffix=".cpp") as file:
        file.writelines(f'#include "{root / path}"\n' for path in batch)
        file.flush()
        done = subprocess.run([PROGRAM, "--quiet", f"--config-file={root / CONFIG}", "--header-filter=.*", file.name,
                               "--", *([*BPF_FLAGS, f"-I{root / 'bpf'}"] if batch[0].suffix == ".c" else flags)], capture_output=True, text=True, check=False)
    said = [(Path(os.path.relpath(name, root)), int(line), level, what)
            for name, line, level, what in DIAGNOSTIC.findall(done.stdout)]
    if done.returncode == 0:
        return {Finding(str(path), line, what) for path, line, _, what in said if path in linted}
    if half := len(batch) // 2:  # their names may clash
        return check(root, flags, linted, batch[:half]) | check(root, flags, linted, batch[half:])
    precompiled = root / PRECOMPILED_HEADERS  # They are slow to parse, so only a file that fails without them gets them.
    if precompiled.exists() and str(precompiled) not in flags:
        return check(root, [*flags, "-include", str(precompiled)], linted, batch)
    errors = (f"{path}:{line}: {what}" for path, line, level, what in said if level == "error")
    return {Finding(str(batch[0]), 0, f"clang-tidy cannot read it: {next(errors, done.stderr.strip())}")}


def findings(root: Path, texts: dict[Path, list[str]], paths: list[Path]) -> set[Finding]:
    sources = Sources(texts)
    memory = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "neuwerk" / "clang-tidy"
    remembered = dict.fromkeys(memory.read_text().split() if memory.exists() else [])
    unknown = [path for path in paths if sources.digest(path) not in remembered]
    if not unknown:
        return set()
    print(f"tidy: clang-tidy reads {len(unknown)} files", flush=True)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        checked = pool.map(functools.partial(check, root, flags_of(root), set(paths)), batches_of(sources, unknown))
        found = {finding for each in checked for finding in each}
    unread = sources.closure(*(Path(finding.path) for finding in found if not finding.line))
    wrong = unread | {Path(finding.path) for finding in found}
    memory.parent.mkdir(parents=True, exist_ok=True)
    clean = [*remembered, *(sources.digest(path) for path in unknown if path not in wrong)]
    memory.write_text("\n".join(clean[-REMEMBERED_LIMIT:]))
    return found
