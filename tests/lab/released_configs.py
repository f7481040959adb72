"""Records how a release reads the sample files in tests/compatibility/configurations, one for each dialect.

`write` leaves configurations.json: the text of each sample, and the settings that `neuwerkd config explain` took from it.
"""
import json
import re
import subprocess
import tempfile
from pathlib import Path

from lab.appliance import BINARIES
from lab.released_files import COMPATIBILITY, Json, write_json


def _parse_flow_value(value: str) -> Json:
    """Reads YAML in flow style, such as `[{port: 53}]`. Every scalar becomes a string."""
    return json.loads(re.sub(r'"[^"]*"|[^][{},:\s]+', lambda word: json.dumps(word[0].strip('"')), value))


def _parse_explanation(page: str) -> dict[str, Json]:
    """Returns the values by dotted key. A value ends at the comment that gives its origin."""
    settings: dict[str, Json] = {}
    path: list[str] = []
    for indent, key, value, origin in re.findall(r"^( *)(\w+):(?:$| (.*?) # (\w+))", page, re.MULTILINE | re.DOTALL):
        path[len(indent) // 2:] = [key]
        if origin == "file":
            settings[".".join(path)] = _parse_flow_value(value)
    return settings


def settings_of(name: str, text: str) -> Json:
    """Returns the settings that the file makes, by their canonical keys and without the defaults."""
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory) / name
        file.write_text(text)
        done = subprocess.run([BINARIES / "neuwerkd", "--config", file, "config", "explain"], capture_output=True, text=True)
    assert done.returncode == 0, f"{name}: {done.stderr}"
    return _parse_explanation(done.stdout)


def write(folder: Path) -> None:
    texts = {file.name: file.read_text() for file in sorted((COMPATIBILITY / "configurations").iterdir())}
    write_json(folder / "configurations.json", {name: {"text": text, "settings": settings_of(name, text)} for name, text in texts.items()})
