"""Batches the source files of one target, so that the headers they share are parsed once for each batch.

unity.py FOLDER FILE…: writes FOLDER/N.cpp, which include the files, and prints their paths. cmake/unity.cmake calls it.

In a batch, unnamed namespaces are one: a file never shares it with another that uses a word declared in its own. A file
keeps its batch as others come and go, so that a new file costs the compilation of one batch and not of all.
"""
import hashlib
import os
import re
import sys
from pathlib import Path
from typing import NamedTuple

FILES_MEANT, FILES_MAX = 12, 16  # of one batch

UNNAMED = re.compile(r"^namespace \{$(.*?)^\} // namespace$", re.MULTILINE | re.DOTALL)
# At the left margin, behind a first word or before a sign.
DECLARED = re.compile(r"^(?![\s}/#)])(?:(?:struct|class|enum class|enum|union) (\w+)|.*?\b([A-Za-z_]\w*)\s*(?:[(={;\[]|$))",
                      re.MULTILINE)
NOT_CODE = re.compile(r"""R"(\w*)\(.*?\)\1"|//[^\n]*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\])'""", re.DOTALL)  # literals, comments
WORD = re.compile(r"(?<![\w.:>])[A-Za-z_]\w*")


class Source(NamedTuple):
    """The names that decide which files can share a batch."""
    own: set[str]  # names that it declares for itself
    words: set[str]  # that it uses, its own too


def read(text: str) -> Source:
    own = {first or second for inside in UNNAMED.findall(text) for first, second in DECLARED.findall(inside)}
    return Source(own, set(WORD.findall(NOT_CODE.sub(" ", text))) | own)


def batches_of(sources: dict[str, Source]) -> list[list[str]]:
    batches: list[list[str]] = [[] for _ in range(-(-len(sources) // FILES_MEANT))]
    for file in sorted(sources):
        source = sources[file]

        def fits(batch: list[str], source: Source = source) -> bool:
            return len(batch) < FILES_MAX and not any(
                source.own & sources[other].words or source.words & sources[other].own for other in batch)

        # The order in which this file tries the batches does not depend on the other files.
        ranks = [hashlib.sha256(f"{Path(file).name} {number}".encode()).digest() for number in range(len(batches))]
        order = sorted(range(len(batches)), key=ranks.__getitem__)
        fitting = [batches[number] for number in order if fits(batches[number])]
        if not fitting:
            batches.append([])
            fitting = [batches[-1]]
        fitting[0].append(file)
    return [batch for batch in batches if batch]


def main(folder: Path, files: list[str]) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    sources = {file: read(Path(file).read_text(encoding="utf-8")) for file in files}
    for number, batch in enumerate(batches_of(sources)):
        path = folder / f"{number}.cpp"
        # Relative, so that ccache knows them again in another checkout.
        content = "".join(f'#include "{os.path.relpath(file, folder)}"\n' for file in batch)
        if not path.exists() or path.read_text(encoding="utf-8") != content:
            path.write_text(content, encoding="utf-8")
        print(path)


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2:])
