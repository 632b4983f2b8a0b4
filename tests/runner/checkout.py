# SPDX-License-Identifier: GPL-2.0-or-later
"""What git says about the checkout, and what earlier runs have left in it."""
import hashlib
import json
import os
import subprocess
from pathlib import Path
from typing import Any


def git(*words: str) -> str:
    """Empty where there is no git or no history, as in the source tarball."""
    try:
        done = subprocess.run(["git", *words], capture_output=True, text=True, errors="surrogateescape", check=False)
    except FileNotFoundError:
        return ""
    return done.stdout if done.returncode == 0 else ""


def differing(base: str) -> list[str]:
    return (git("diff", "-z", "--name-only", "--no-renames", base, "--") + git("ls-files", "-z", "-o", "--exclude-standard")).split("\0")[:-1]


def change(base: str | None) -> tuple[str, list[str]]:
    """(base, the files that differ from it). By default what is not committed; if all is, the last commit."""
    base = base or ("HEAD" if differing("HEAD") else "HEAD~")
    if not git("rev-parse", "--verify", base + "^{commit}"):
        raise ValueError(f"there is no commit '{base}' to compare with: name one with BASE=")
    return base, differing(base)


def fingerprint() -> str:
    """Of all sources, committed or not, and of the counts."""
    digest = hashlib.sha256(os.environ.get("COUNT_SCALE", "").encode())
    for name in sorted(git("ls-files", "-z", "-co", "--exclude-standard").split("\0")) if git("rev-parse", "HEAD") else unpacked_files():
        if os.path.isfile(name) and name != "tests/parts":
            digest.update(os.fsencode(name) + b"\0" + Path(name).read_bytes())
    return digest.hexdigest()


def unpacked_files() -> list[str]:
    found = []
    for folder, folders, files in os.walk("."):
        folders[:] = [name for name in folders if not name.startswith("build") and name not in ("node_modules", "__pycache__")]
        found += [os.path.join(folder, name) for name in files]
    return sorted(found)


class Notes:
    """Values by key in build/, appended one at a time: a run may be killed at any moment, or have another beside it."""

    def __init__(self, name: str) -> None:
        self.path = Path("build", name)

    def read(self) -> dict[str, Any]:
        lines = self.path.read_text().splitlines() if self.path.exists() else []
        return dict(json.loads(line) for line in lines)

    def add(self, key: str, value: Any) -> None:
        self.path.parent.mkdir(exist_ok=True)
        with self.path.open("a") as f:
            f.write(json.dumps([key, value]) + "\n")

    def clear(self) -> None:
        self.path.unlink(missing_ok=True)
