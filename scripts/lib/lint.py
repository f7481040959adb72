"""Runs the linters over the files that .lintignore does not name: clang-tidy, shellcheck, ruff, mypy, tsc and Biome."""
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import clang_tidy
from clang_tidy import Finding

OLDER_FILES = ".lintignore"
FINDING = re.compile(r"^([^\s:]+):(\d+):(?:\d+:)? (.*)$", re.MULTILINE)
SHELLCHECK = ["shellcheck", "--format=gcc", "--shell=bash", "--external-sources"]
RUFF = ["build/python/bin/ruff", "check", "--no-cache", "--output-format=concise"]
MYPY = ["build/python/bin/mypy", "--strict", "--allow-untyped-calls", "--follow-imports=silent", "--scripts-are-modules",
        "--cache-dir=build/mypy"]
TSC = ["node_modules/.bin/tsc", "--project"]
BIOME = ["node_modules/.bin/biome", "ci", "--error-on-warnings", "--colors=off"]


def run(root: Path, linter: list[str], paths: list[Path]) -> list[Finding]:
    if not paths:
        return []
    name = Path(linter[0]).name
    done = subprocess.run([*linter, *paths], cwd=root, capture_output=True, text=True, check=False)
    if done.returncode == 0:
        return []
    found = [Finding(path, int(line), f"{name}: {what}") for path, line, what in FINDING.findall(done.stdout)]
    return found or [Finding(name, 0, f"failed: {(done.stderr or done.stdout).strip()}")]


def findings(root: Path, texts: dict[Path, list[str]], changed: set[Path] | None = None) -> Iterator[Finding]:
    """`texts`: the lines of every file of the tree. With `changed`, clang-tidy reads only those files."""
    older = {Path(line): number for number, line in enumerate(texts.get(Path(OLDER_FILES), []), 1)
             if line and not line.startswith("#")}
    for path in older.keys() - texts.keys():
        yield Finding(OLDER_FILES, older[path], f"{path} is gone: remove this line")
    new = [path for path, lines in texts.items() if lines and path not in older]

    def scripts(suffix: str, interpreter: str) -> list[Path]:
        return [path for path in new if path.suffix == suffix or re.match(rf"#!.*\b{interpreter}\b", texts[path][0])]

    python = scripts(".py", "python3")
    try:
        yield from run(root, SHELLCHECK, scripts(".sh", "(ba)?sh"))
        yield from run(root, RUFF, python)
        yield from run(root, MYPY, [path for path in python if path.parts[0] == "scripts"])
        if Path("console/tsconfig.json") in texts:
            yield from run(root / "console", TSC, [Path()])
            yield from run(root / "console", BIOME, [Path("src")])
        compiled = [path for path in new if path.suffix in {".cpp", ".h"} or path.match("bpf/*.c")]
        yield from clang_tidy.findings(root, texts, [path for path in compiled if changed is None or path in changed])
    except FileNotFoundError as missing:
        yield Finding(missing.filename, 0, "is missing: scripts/install-deps test")
