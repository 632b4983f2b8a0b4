# SPDX-License-Identifier: GPL-2.0-or-later
"""Support reports, as their reader sees them."""
import os
import tarfile
import tempfile

from tests.lib.base.harness import Daemon


class Report:
    """Runs `pvesm report`. `files` has the texts by their name below the archive's top folder."""

    def __init__(self, daemon: Daemon, *options: str) -> None:
        self.path = os.path.join(tempfile.mkdtemp(dir=daemon.root), "report.tar.gz")
        self.out = daemon.pvesm("report", self.path, *options, timeout=200).out
        self.files: dict[str, str] = {}
        with tarfile.open(self.path, "r:gz") as archive:
            for member in archive:
                content = archive.extractfile(member)
                assert content, f"{member.name} is no file"
                self.files[member.name.split("/", 1)[1]] = content.read().decode()

    @property
    def gaps(self) -> dict[str, str]:
        """{name: reason} for what README.txt calls missing or incomplete."""
        lines = self.files["README.txt"].split("\n\n")[1].splitlines()
        return {name.strip(): reason for name, _, reason in (line.partition(": ") for line in lines if line.startswith("  "))}


def journal_stand_in(folder: str, command: str) -> dict[str, str]:
    """The environment for a storaged whose journalctl is this shell command: a test's daemon does not log to a journal."""
    path = os.path.join(folder, "bin/journalctl")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as f:
        f.write(f"#!/bin/sh\n{command}\n")
    os.chmod(path, 0o755)
    return {"PATH": f"{os.path.dirname(path)}:{os.environ['PATH']}"}
