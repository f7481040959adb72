#!/usr/bin/env python3
"""Writes docs/reference/third-party.md from the pinned crates; scripts/tidy checks it with findings().

scripts/lib/third_party.py    needs cargo and the crates (scripts/install-deps)
"""
import re
import subprocess
import sys
import tomllib
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parent))
import fetch_crates  # noqa: E402

PAGE = "docs/reference/third-party.md"
PRODUCT = "cmake/rust"  # the crate that neuwerkd links
# Licences under which a crate may become a part of an Apache-2.0 product without more than its notice.
ALLOWED = {"Apache-2.0", "MIT", "BSD-2-Clause", "BSD-3-Clause", "ISC", "Zlib", "Unicode-3.0"}
ALLOWED_FOR = {"foca": "MPL-2.0"}  # it asks that changes to the crate's own files be published, and we make none
TARGETS = ["x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu"]
ROW = re.compile(r"\| `([\w-]+)` \| ([\w.+-]+) \| (\S.*?) \| (\w+) \|")
HEAD = """\
# Third-party code

<!-- Generated from the crates by scripts/lib/third_party.py; change `Cargo.lock`. -->

Neuwerk uses libraries from Debian, which provides their security updates. Their licences are in
`/usr/share/doc/PACKAGE/copyright`.

The packages, the archive and the images contain the libstdc++ of the GCC that built them. Its licence is the GPL 3 with the
GCC Runtime Library Exception.

The other exceptions are the Rust crates raft-rs and foca, and their dependencies. They come unmodified from crates.io.
`cmake/rust/Cargo.lock` pins each version and its SHA-256 checksum. Debian updates do not cover these crates. To update
one, change the lock file and rebuild.

The web console contains Preact, uPlot, CodeMirror and their dependencies, all under the MIT licence. Debian updates do not
cover them either. `console/package-lock.json` pins each version and its SHA-512 checksum. Every node serves the versions and
licence texts at `/licences.txt`.

## Licences

`scripts/tidy` checks that this page matches the lock file. It also checks that each crate can be used under the allowed
licences: {allowed}.
MPL-2.0 is allowed for foca only. The licence texts are in the crates.

## Known advisories

RUSTSEC-2024-0437 describes a stack overflow on deeply nested messages in the `protobuf` crate before 3.7.2. It does not
affect Neuwerk, because raft-rs uses only an error type from that crate. `prost` decodes the messages, and peers send them
in Neuwerk's own format.

## Crates

| Part | Meaning |
|---|---|
| linked | The crate is linked into `neuwerkd`. |
| build | The crate runs or generates code during the build. |
| unused | The crate is pinned but not compiled. It serves another operating system or a disabled feature. |

| Crate | Version | Licence | Part |
|---|---|---|---|
"""


def is_allowed(expression):
    """Whether an SPDX expression (AND binds tighter than OR; the old `/` is OR) can be met by ALLOWED alone."""
    tokens = re.findall(r"[()]|[^\s()]+", expression.replace("/", " OR "))

    def one():
        token = tokens.pop(0)
        if token == "(":
            met = alternatives()
            tokens.pop(0)
            return met
        if tokens[:1] == ["WITH"]:
            token = " ".join([token, tokens.pop(0), tokens.pop(0)])
        return token in ALLOWED

    def all_of():
        met = one()
        while tokens[:1] == ["AND"]:
            tokens.pop(0)
            met = one() and met
        return met

    def alternatives():
        met = all_of()
        while tokens[:1] == ["OR"]:
            tokens.pop(0)
            met = all_of() or met
        return met

    try:
        return alternatives() and not tokens
    except IndexError:
        return False


def findings(root):
    """Yields (path, line, what): rows that the lock file does not pin, crates without a row, licences that are not
    allowed or not the crate's own (where the crates are there)."""
    pinned = {(crate["name"], crate["version"]) for crate in fetch_crates.locked_crates(root)}
    page = root / PAGE
    for number, line in enumerate(page.read_text().splitlines() if page.exists() else [], 1):
        if not (row := ROW.fullmatch(line)):
            continue
        name, version, licence, _ = row.groups()
        if (name, version) not in pinned:
            yield PAGE, number, f"{name} {version} is not in {fetch_crates.LOCK_FILE}: scripts/lib/third_party.py"
        pinned.discard((name, version))
        if not is_allowed(licence) and ALLOWED_FOR.get(name) != licence:
            yield PAGE, number, f"{name}: the licence {licence} is not in the list of those that are allowed"
        manifest = root / "build" / "crates" / f"{name}-{version}" / "Cargo.toml"
        if manifest.exists() and licence_of(manifest) != licence:
            yield PAGE, number, f"{name} says that its licence is {licence_of(manifest)}: scripts/lib/third_party.py"
    for name, version in sorted(pinned):
        yield PAGE, 0, f"{name} {version} is missing: scripts/lib/third_party.py"


def licence_of(manifest):
    package = tomllib.loads(manifest.read_text())["package"]
    return package.get("license", f"see {package.get('license-file', 'nothing')}")


def tree(folder, *options):
    """Name and version of every crate that cargo's dependency tree has with these options."""
    source = ['source.crates-io.replace-with="fetched"', f'source.fetched.directory="{fetch_crates.CRATES}"']
    configs = [word for setting in source for word in ("--config", setting)]
    listing = subprocess.run(["cargo", *configs, "tree", "--locked", "--offline", "--prefix", "none", *options],
                             cwd=fetch_crates.ROOT / folder, capture_output=True, text=True, check=True).stdout
    return {tuple(line.split()[:2]) for line in listing.splitlines() if line}


def render():
    targets = [word for target in TARGETS for word in ("--target", target)]
    linked = tree(PRODUCT, "--edges", "normal,no-proc-macro", *targets)
    used = tree(PRODUCT, "--edges", "normal,build", *targets)
    page = HEAD.replace("{allowed}", ", ".join(sorted(ALLOWED)))
    for crate in fetch_crates.locked_crates():
        key = (crate["name"], f"v{crate['version']}")
        part = "linked" if key in linked else "build" if key in used else "unused"
        licence = licence_of(fetch_crates.directory_of(crate) / "Cargo.toml")
        page += f"| `{crate['name']}` | {crate['version']} | {licence} | {part} |\n"
    return page


def main():
    if fetch_crates.missing_crates():
        sys.exit("third_party: the crates are not in build/crates: run scripts/install-deps")
    (fetch_crates.ROOT / PAGE).write_text(render())


if __name__ == "__main__":
    main()
