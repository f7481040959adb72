"""Copies the libraries of the programs in a tree, except glibc, and the licences of everything in them into that tree.

    bundle_libraries.py TREE ARCHITECTURE
"""
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
COMPILED_IN = ("libdpdk-dev", "libcli11-dev")
CXX_LIBRARY = "libstdc++.so.6"  # It comes from the compiler, and is already in the tree.
LICENCE_NAMES = ("LICEN", "COPYING", "COPYRIGHT", "NOTICE", "UNLICENSE")


def output_of(*words: object) -> str:
    return subprocess.run([*map(str, words)], check=True, capture_output=True, text=True).stdout


def needed_libraries(programs: list[Path], architecture: str) -> set[Path]:
    """It reads the ELF headers, because ldd cannot run a program of another architecture."""
    folders = [Path(base, output_of("dpkg-architecture", "-a", architecture, "-q", "DEB_HOST_MULTIARCH").strip()) for base in ("/usr/lib", "/lib")]
    glibc = {Path(line).name for line in output_of("dpkg-query", "--listfiles", f"libc6:{architecture}").splitlines()}
    found: set[Path] = set()
    unread = list(programs)
    while unread:
        names = set(output_of("patchelf", "--print-needed", unread.pop()).split()) - glibc - {CXX_LIBRARY}
        new = {next(folder / name for folder in folders if (folder / name).exists()) for name in names} - found
        found |= new
        unread += new
    return found


def packages_of(libraries: set[Path]) -> set[str]:
    patterns = (f"*/{library.parent.name}/{library.name}" for library in libraries)
    return {line.partition(": ")[0] for line in output_of("dpkg-query", "--search", *patterns).splitlines() if not line.startswith("diversion")}


def copy_licences(packages: set[str], target: Path) -> None:
    shutil.copytree("/usr/share/common-licenses", target / "common-licenses")
    shutil.copyfile(ROOT / "userspace/packaging/debian/copyright", target / "neuwerk")
    for name in (package.partition(":")[0] for package in packages):
        shutil.copyfile(f"/usr/share/doc/{name}/copyright", target / name)
    sources = output_of("dpkg-query", "--show", "--showformat=${Package}: apt source ${source:Package}=${source:Version}\n", *packages)
    (target / "SOURCES").write_text(f"{CXX_LIBRARY} is part of GCC: https://gcc.gnu.org/releases.html has the source code.\n"
                                    f"The other libraries are unchanged files of these packages. Each command downloads the source code.\n\n{sources}")
    for file in (ROOT / "build/crates").glob("*/*"):
        if file.is_file() and file.name.upper().startswith(LICENCE_NAMES):
            folder = target / "crates" / file.parent.name
            folder.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(file, folder / file.name)


def bundle(tree: Path, architecture: str) -> None:
    programs = list(tree.glob("*bin/*"))
    libraries = needed_libraries([*programs, tree / "lib" / CXX_LIBRARY], architecture)
    for library in libraries:
        shutil.copyfile(library, tree / "lib" / library.name)
    # Unlike RUNPATH, RPATH also applies to the libraries' own dependencies.
    output_of("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib", *programs)
    copy_licences({*packages_of(libraries), *COMPILED_IN}, tree / "licences")


if __name__ == "__main__":
    bundle(Path(sys.argv[1]), sys.argv[2])
