#!/usr/bin/env python3
"""Downloads the crates that Cargo.lock pins, checks them and lays them out so that cargo builds without a network.

scripts/lib/fetch_crates.py            fetches what is missing into build/crates; without a network when nothing is
scripts/lib/fetch_crates.py --verify   fetches nothing; fails, naming what is missing

Many networks do not reach the index of crates.io; so the lock file is
read here and each crate comes from static.crates.io under the SHA-256 that the lock states. build/crates is a cargo
"directory source", shared by all presets. Safe to abort and to run twice at once: a crate appears there by a rename.
"""
import fcntl
import hashlib
import json
import shutil
import sys
import tarfile
import time
import tomllib
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LOCK_FILE = "cmake/rust/Cargo.lock"
CRATES = ROOT / "build" / "crates"
ADDRESS = "https://static.crates.io/crates/{name}/{name}-{version}.crate"
ATTEMPTS = 5  # per crate, 1, 2, 4 and 8 seconds apart
TIMEOUT_S = 30
DOWNLOADS_AT_ONCE = 6
CRATE_BYTES_MAX = 32 << 20
IMPORT_LIBRARIES = (".a", ".lib")  # of Windows: 200 MB that nobody here links
CHECKSUM_FILE = ".cargo-checksum.json"  # cargo wants it in every crate; here also the sign that one is complete


class Unusable(Exception):
    """A crate that cannot be had; the text says which and why."""


def locked_crates(root=ROOT):
    """The crates of the registry that the lock file pins: name, version and checksum of each. Ours have no source."""
    packages = tomllib.loads((root / LOCK_FILE).read_text())["package"]
    return [package for package in packages if package.get("source", "").startswith("registry+")]


def directory_of(crate):
    return CRATES / f"{crate['name']}-{crate['version']}"


def is_there(crate):
    try:
        return json.loads((directory_of(crate) / CHECKSUM_FILE).read_text())["package"] == crate["checksum"]
    except (OSError, ValueError, KeyError):
        return False


def download(crate):
    """The bytes of the archive, of the right checksum."""
    address = ADDRESS.format(**crate)
    request = urllib.request.Request(address, headers={"User-Agent": "neuwerk-fetch-crates"})
    for attempt in range(ATTEMPTS):
        if attempt:
            time.sleep(2 ** (attempt - 1))
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT_S) as answer:
                content = answer.read(CRATE_BYTES_MAX + 1)
        except (OSError, urllib.error.URLError) as error:
            trouble = str(error)
            continue
        if len(content) > CRATE_BYTES_MAX:
            raise Unusable(f"{address}: more than {CRATE_BYTES_MAX} bytes")
        found = hashlib.sha256(content).hexdigest()
        if found == crate["checksum"]:
            return content
        trouble = f"its SHA-256 is {found} and not {crate['checksum']}, which Cargo.lock states"
    raise Unusable(f"{address}: {trouble}; {ATTEMPTS} attempts")


def unpack(crate, archive, into):
    """Writes the files of the archive; refuses one that reaches out of its own directory."""
    inside = directory_of(crate).name
    with tarfile.open(archive, "r:gz") as files:
        for member in files.getmembers():
            parts = Path(member.name).parts
            if not parts or parts[0] != inside or ".." in parts or not (member.isfile() or member.isdir()):
                raise Unusable(f"{archive.name}: it holds {member.name}, which is no plain file of {inside}")
            if member.name.endswith(IMPORT_LIBRARIES):
                continue
            files.extract(member, into, set_attrs=False)


def fetch(crate):
    """Leaves the crate in its directory, whole or not at all."""
    scratch = CRATES / f".{directory_of(crate).name}"
    shutil.rmtree(scratch, ignore_errors=True)
    scratch.mkdir()
    archive = scratch / "archive.crate"
    archive.write_bytes(download(crate))
    unpack(crate, archive, scratch)
    unpacked = scratch / directory_of(crate).name
    # Without a list of files: cargo checks the checksum of the archive against the lock, we checked the archive.
    (unpacked / CHECKSUM_FILE).write_text(json.dumps({"files": {}, "package": crate["checksum"]}))
    shutil.rmtree(directory_of(crate), ignore_errors=True)
    unpacked.rename(directory_of(crate))
    shutil.rmtree(scratch)


def attempt_to_fetch(crate):
    """None, or what went wrong."""
    try:
        fetch(crate)
    except (Unusable, OSError, tarfile.TarError) as error:
        return f"{crate['name']} {crate['version']}: {error}"
    return None


def missing_crates():
    return [crate for crate in locked_crates() if not is_there(crate)]


def main():
    missing = missing_crates()
    if "--verify" in sys.argv[1:]:
        if missing:
            names = ", ".join(f"{crate['name']} {crate['version']}" for crate in missing[:3])
            print(f"crates: {len(missing)} are not in build/crates ({names}, …): run scripts/install-deps",
                  file=sys.stderr)
        return 1 if missing else 0
    if not missing:
        return 0
    CRATES.mkdir(parents=True, exist_ok=True)
    with open(CRATES / ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        missing = missing_crates()  # another run may have fetched them meanwhile
        print(f"crates: fetching {len(missing)} into build/crates")
        with ThreadPoolExecutor(DOWNLOADS_AT_ONCE) as pool:
            troubles = [trouble for trouble in pool.map(attempt_to_fetch, missing) if trouble]
    for trouble in troubles:
        print(f"crates: {trouble}", file=sys.stderr)
    return 1 if troubles else 0


if __name__ == "__main__":
    sys.exit(main())
