# SPDX-License-Identifier: GPL-2.0-or-later
"""What a run has found: whether a failure counts, the file with the failed histories, and the run's last line."""
import os
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from tests.random.checks import ALIVE
from tests.random.history import History

if TYPE_CHECKING:
    from tests.random.stage import Outcome

REPLAYS_FOR_SAFETY = 3


def confirmed(suspect: "Outcome", play: Callable[[History], "Outcome"]) -> "Outcome | None":
    """The failure of the same history under `play`, which has the real timeouts.

    Short timeouts on a busy machine explain a late guest, but hardly a broken promise of safety. So that gets more tries.
    They never excuse a crash or a broken invariant."""
    if suspect.check == "no-crash":
        return suspect
    for _ in range(1 if suspect.check in (*ALIVE, "harness") else REPLAYS_FOR_SAFETY):
        if (outcome := play(suspect.played)).failure:
            return outcome
    return None


class Journal:
    """Each entry is on the disk at once, so a run that is stopped loses none. Lines without # are histories for --play."""

    def __init__(self, path: str) -> None:
        self.path, self.lock = Path(path), threading.Lock()

    def add(self, verdict: str, title: str, outcome: "Outcome") -> None:
        comments = [f"{time.strftime('%F %T')} {verdict}: {title}", *outcome.failure.splitlines(), f"logs and images: {outcome.folder}"]
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.lock, open(self.path, "a", encoding="utf-8") as f:
            f.write("".join(f"# {line}\n" for line in comments) + f"{outcome.played}\n\n")
            f.flush()
            os.fsync(f.fileno())


def summary(n_histories: int, minutes: float, n_faults: int, n_unconfirmed: int) -> str:
    line = f"{n_histories} histories in {minutes:.1f} minutes: {n_faults} faults, {1000 * n_faults / max(n_histories, 1):.1f} per thousand histories"
    return line + f"; {n_unconfirmed} more failed only with scaled timeouts" * (n_unconfirmed > 0)
