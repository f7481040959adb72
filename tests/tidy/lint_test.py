"""Gives each linter something to find, in a small tree of its own."""
import contextlib
import io
import os
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
import lint  # noqa: E402

HALF = "inline double half(int count) { return 1.0 * (count / 2); }\n"
FAULTS = {"userspace/a.cpp": (HALF, "bugprone-integer-division"),
          "cli/alone.h": (HALF, "bugprone-integer-division"),
          "tests/broken_test.cpp": ("int broken(\n", "clang-tidy cannot read it"),
          "scripts/remove": ("#!/bin/bash\nrm $1\n", "SC2086"),
          "tests/test_a.py": ("import os\n", "F401"),
          "scripts/lib/a.py": ("count: int = ''\n", "[assignment]")}


class Lint(unittest.TestCase):
    def setUp(self) -> None:
        self.tree = Path(self.enterContext(tempfile.TemporaryDirectory()))
        os.environ["XDG_CACHE_HOME"] = str(self.tree / "cache")
        (self.tree / "build").mkdir()
        (self.tree / "build/python").symlink_to(ROOT / "build/python")
        self.files = {name: (ROOT / name).read_text() for name in (".clang-tidy", "ruff.toml")}

    def lint(self, changes: dict[str, str], only: set[Path] | None = None) -> dict[str, str]:
        self.files |= changes
        for name, text in self.files.items():
            (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
            (self.tree / name).write_text(text)
        texts = {Path(name): text.splitlines() for name, text in self.files.items()}
        with contextlib.redirect_stdout(io.StringIO()) as self.said:
            return {path: what for path, _, what in lint.findings(self.tree, texts, only)}

    def test_a_fault_is_found_every_time_unless_its_file_is_an_older_one(self) -> None:
        for _ in range(2):
            found = self.lint({name: text for name, (text, _) in FAULTS.items()})
            for name, (_, what) in FAULTS.items():
                self.assertIn(what, found.get(name, ""), found)
        self.assertEqual(self.lint({".lintignore": "\n".join(FAULTS)}), {})

    def test_a_clean_file_is_read_again_only_when_something_that_it_includes_changes(self) -> None:
        self.assertEqual(self.lint({"userspace/a.h": '#include "b.h"\n', "userspace/b.h": "using Count = double;\n",
                                    "userspace/a.cpp": '#include "a.h"\n' + HALF.replace("int ", "Count ")}), {})
        self.assertEqual((self.lint({}), self.said.getvalue()), ({}, ""))
        self.assertEqual(list(self.lint({"userspace/b.h": "using Count = int;\n"})), ["userspace/a.cpp"])

    def test_clang_tidy_can_be_limited_to_the_changed_files_and_the_other_linters_still_read_all(self) -> None:
        found = self.lint({name: text for name, (text, _) in FAULTS.items()}, only={Path("cli/alone.h")})
        self.assertEqual(sorted(found), ["cli/alone.h", "scripts/lib/a.py", "scripts/remove", "tests/test_a.py"])

    def test_files_whose_names_clash_are_read_apart(self) -> None:
        self.assertEqual(self.lint({"cli/a.cpp": "int main() {}\n", "cli/b.cpp": "int main() {}\n"}), {})

    def test_a_file_that_relies_on_the_precompiled_headers_is_linted_alone(self) -> None:
        text = "inline double half(int count) { return 1.0 * (std::max(count, 1) / 2); }\n"
        found = self.lint({"build/dev/CMakeFiles/nw_headers.dir/headers.hxx": "#include <algorithm>\n", "cli/a.cpp": text})
        self.assertIn("bugprone-integer-division", found["cli/a.cpp"])

    def test_an_older_file_that_is_gone_leaves_the_list(self) -> None:
        self.assertEqual(self.lint({".lintignore": "cli/a.cpp"}), {".lintignore": "cli/a.cpp is gone: remove this line"})

    def test_a_type_error_and_a_lint_error_in_the_console_are_findings(self) -> None:
        (self.tree / "console").mkdir()
        (self.tree / "console/node_modules").symlink_to(ROOT / "console/node_modules")
        settings = {name: (ROOT / name).read_text() for name in ("console/tsconfig.json", "console/biome.json")}
        self.assertEqual(self.lint(settings | {"console/src/a.tsx": "export const count = 1;\n"}), {})
        found = self.lint({"console/src/a.tsx": 'export const count: number = <p dangerouslySetInnerHTML={{ __html: "" }} />;\n'})
        self.assertIn("TS2322", found["tsc"])
        self.assertIn("noDangerouslySetInnerHtml", found["biome"])

    def test_a_linter_that_is_missing_is_a_finding(self) -> None:
        (self.tree / "build/python").unlink()
        self.assertEqual(list(self.lint({"a.py": "pass\n"}).values()), ["is missing: scripts/install-deps test"])


if __name__ == "__main__":
    unittest.main()
