"""Finds the programs that the units and maintainer scripts of an unpacked Debian package call, and who provides them."""
import re
import shutil
import subprocess
from pathlib import Path

SCRIPTS = ("preinst", "postinst", "prerm", "postrm")
COMMENT_OR_STRING = re.compile(r"""(?m)(?:^|\s)#.*|'[^']*'|"[^"]*"|\d?>&\d""")
SEPARATOR = re.compile(r"[\n;&|`]|\$\(")
COMMAND = re.compile(r"\s*(?:(?:if|then|elif|else|do|while|until|exec|!|\{|\w+=\S*)(?:\s+|$))*+([\w/.-]+)(?:\s|\)|$)")


def output_of(*words: str) -> str:
    return subprocess.run(words, capture_output=True, text=True).stdout


def called_by_script(text: str) -> set[str]:
    built_in = output_of("bash", "-c", "compgen -b -k").split()
    matches = map(COMMAND.match, SEPARATOR.split(COMMENT_OR_STRING.sub("", text)))
    return {match[1] for match in matches if match and match[1] not in built_in}


def called_programs(root: Path) -> set[str]:
    """`root` comes from `dpkg-deb --raw-extract`."""
    called: set[str] = set()
    for unit in (root / "lib/systemd").rglob("*.*"):
        if unit.is_file():
            called.update(re.findall(r"(?m)^Exec\w+=[-@:+!]*(\S+)", unit.read_text()))
    for script in (root / "DEBIAN" / name for name in SCRIPTS):
        if script.exists():
            called |= called_by_script(script.read_text())
    return called


def package_of(program: str) -> str:
    """The installed package that has the program. dpkg knows some programs only by their path outside /usr."""
    path = shutil.which(program, path="/usr/sbin:/usr/bin")
    assert path, f"{program} is not installed on this machine"
    path = path.removeprefix("/usr")
    return output_of("dpkg-query", "--search", path, f"/usr{path}").partition(":")[0]


def is_essential(package: str) -> bool:
    return output_of("dpkg-query", "--show", "--showformat=${Essential}", package) == "yes"
