"""Runs `cmake --install` into a scratch directory, and checks that each path in an installed file exists."""
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from lab.appliance import BINARIES

BUILD = BINARIES.parent
PROGRAMS = ["sbin/neuwerkd", "sbin/neuwerk-dataplane", "sbin/neuwerk-proxy", "bin/neuwerkctl"]
UNIT_DIRECTORY = "lib/systemd/system"
# These paths exist only on a running appliance, or after its administrator has created them.
OF_A_RUNNING_HOST = re.compile(r"/(dev|proc|sys|run|etc/neuwerk|etc/keepalived|var/log|var/lib/neuwerk|tmp|api|ready)(/|$)")
A_PATH = re.compile(r"(?<![\w./:~$}>@-])/(?:[\w.@+-]+/)+[\w.@+-]+")


def files_below(directory: Path) -> set[str]:
    return {str(path.relative_to(directory)) for path in directory.rglob("*") if path.is_file()}


def text_of_manual(page: Path) -> str:
    """Renders the manual page without line wrapping."""
    done = subprocess.run(["groff", "-t", "-man", "-Tutf8", "-P-cbou", "-ww", "-rLL=5000n", "-rHY=0", page],
                          capture_output=True, text=True, check=True)
    return done.stdout


class Installation(unittest.TestCase):
    def setUp(self) -> None:
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.scratch = Path(scratch.name)

    def install(self, prefix: str | None = None, destdir: Path | None = None) -> None:
        words = ["cmake", "--install", str(BUILD), *(["--prefix", prefix] if prefix else [])]
        environment = {**os.environ, **({"DESTDIR": str(destdir)} if destdir else {})}
        done = subprocess.run(words, env=environment, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def check_paths(self, root: Path, prefix: str) -> None:
        """Every path in units and manual pages must exist. Neuwerk's own paths are looked up below `root`."""
        tree = root / prefix.strip("/")
        units = sorted(path for path in (tree / UNIT_DIRECTORY).rglob("*") if path.is_file())
        manuals = sorted((tree / "share/man").rglob("*.[158]"))
        self.assertGreaterEqual(len(units), 2)
        self.assertGreaterEqual(len(manuals), 13)
        named = set()
        for file in [*units, *manuals]:
            text = file.read_text() if file in units else text_of_manual(file)
            for path in (each.rstrip(".") for each in A_PATH.findall(text)):
                is_ours = path.startswith(prefix + "/")
                if not is_ours and OF_A_RUNNING_HOST.match(path):
                    continue
                is_there = (root / path.strip("/")).exists() if is_ours or "neuwerk" in path else Path(path).exists()
                self.assertTrue(is_there, f"{file.name} names {path}")
                named.add(path)
        self.assertIn(f"{prefix}/sbin/neuwerkd", named)
        self.assertIn(f"{prefix}/share/doc/neuwerk/examples/config.yaml", named)

    def check_links(self, documentation: Path) -> None:
        """The links of the README must resolve, and so must those of the linked pages."""
        seen, ahead = set(), [documentation / "README.md"]
        while ahead:
            page = ahead.pop()
            self.assertTrue(page.exists(), f"{page} is linked to, and missing")
            if page in seen or page.suffix != ".md":
                continue
            seen.add(page)
            ahead += [(page.parent / link).resolve() for link in re.findall(r"\]\(([^)#:\s]+)(?:#[^)]*)?\)", page.read_text())]
        self.assertGreater(len(seen), 20)

    def test_every_path_is_right_under_each_prefix(self) -> None:
        for prefix in ("/usr", "/usr/local", "/opt/neuwerk"):
            with self.subTest(prefix):
                root = self.scratch / prefix.replace("/", "_")
                self.install(prefix, root)
                self.check_paths(root, prefix)
                self.check_links(root / prefix.strip("/") / "share/doc/neuwerk")
                self.assertEqual([path for path in PROGRAMS if not os.access(root / prefix.strip("/") / path, os.X_OK)], [])

    def test_a_prefix_without_a_staging_directory(self) -> None:
        prefix = self.scratch / "neuwerk"
        self.install(f"{prefix}/")
        self.check_paths(Path("/"), str(prefix))

    def test_the_configured_prefix_counts_without_another_and_a_second_installation_changes_nothing(self) -> None:
        self.install(destdir=self.scratch)
        cache = (BUILD / "CMakeCache.txt").read_text()
        prefix = re.search(r"^CMAKE_INSTALL_PREFIX:PATH=(.*)$", cache, re.MULTILINE)[1]
        before = files_below(self.scratch)
        self.check_paths(self.scratch, prefix)
        self.install(destdir=self.scratch)
        self.assertEqual(files_below(self.scratch), before)

    def test_a_tree_that_is_not_built_yet_says_what_to_build(self) -> None:
        page = BUILD / "man" / "neuwerkctl.1"
        aside = page.rename(page.with_suffix(".aside"))
        try:
            done = subprocess.run(["cmake", "--install", BUILD, "--prefix", self.scratch], capture_output=True, text=True)
        finally:
            aside.rename(page)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("--target product", " ".join(done.stderr.split()))
        self.assertEqual(files_below(self.scratch), set())

    def test_installed_programs_run_and_complete(self) -> None:
        self.install("/usr", self.scratch)
        for path in PROGRAMS:
            done = subprocess.run([self.scratch / "usr" / path, "--help"], capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, f"{path}: {done.stderr}")
        completion = self.scratch / "usr/share/bash-completion/completions/neuwerkctl"
        self.assertIn("complete", completion.read_text())


if __name__ == "__main__":
    unittest.main(verbosity=2)
