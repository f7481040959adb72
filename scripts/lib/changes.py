"""Asks git which files of a checkout have changed."""
import os
import subprocess
from pathlib import Path

RECENT_HOURS = 4  # CI gets a clone without the previous tip, so the commits of these last hours count as the change.


def git(root: Path, *words: str) -> str:
    """Returns the output, or nothing where git fails, as in a source archive."""
    done = subprocess.run(["git", "-c", "safe.directory=*", *words], cwd=root, capture_output=True, text=True, check=False)
    return done.stdout.strip("\n") if done.returncode == 0 else ""


def changed_since(root: Path, commit: str) -> set[Path]:
    """Uncommitted and untracked files are included."""
    names = git(root, "diff", "--name-only", "-z", commit) + git(root, "ls-files", "-o", "--exclude-standard", "-z")
    return {Path(name) for name in names.split("\0") if name}


def unpushed(root: Path) -> set[Path]:
    """The files that differ from the upstream branch. A fresh clone has none."""
    bases = (git(root, "merge-base", "HEAD", upstream) for upstream in ("@{upstream}", "origin/HEAD", "main"))
    return changed_since(root, next(filter(None, bases), "HEAD"))


def recent(root: Path) -> set[Path]:
    """The files that changed since $NW_BASE_COMMIT, or else within RECENT_HOURS before the last commit."""
    before = int(git(root, "log", "-1", "--format=%ct") or 0) - RECENT_HOURS * 3600
    base = os.environ.get("NW_BASE_COMMIT") or git(root, "rev-list", "-1", "--first-parent", f"--before=@{before}", "HEAD")
    return changed_since(root, base or "HEAD")


def commit_count(root: Path) -> int:
    return int(git(root, "rev-list", "--count", "HEAD") or 0)
