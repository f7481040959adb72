"""Finds or builds h2spec, the HTTP/2 conformance tool."""
import os
import shutil
import subprocess
import unittest
from pathlib import Path

H2SPEC = "github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible"


def h2spec_program(folder: Path) -> str:
    if found := shutil.which("h2spec"):
        return found
    done = subprocess.run(["go", "install", H2SPEC], env={**os.environ, "GOBIN": str(folder)}, capture_output=True, text=True,
                          check=False)
    if done.returncode:  # Its module pins no dependency, and the newest ones need a recent Go.
        raise unittest.SkipTest(f"needs h2spec, which Go could not build: {done.stderr[-200:]}")
    return str(folder / "h2spec")
