# SPDX-License-Identifier: GPL-2.0-or-later
"""Times steps in the web interface, for the benchmark of all features. web/tests/features.test.ts carries them out in Chromium."""
import queue
import threading
from collections.abc import Sequence
from typing import Any

from tests.lib.web.browser import run_scenario

PATIENCE_S = 300

Step = dict[str, Any]


class Browser:
    """A browser that stays logged in until close(). Between two steps it shows a blank page."""

    def __init__(self, url: str, user: str, password: str, wrapper: Sequence[str] = ()) -> None:
        self.steps: queue.Queue[Step | None] = queue.Queue()
        self.outcomes: queue.Queue[float | str | None] = queue.Queue()
        self.thread = threading.Thread(target=run_scenario, args=("features", url, user, password, {"next_step": self.exchange}, wrapper))
        self.thread.start()
        self.outcomes.get(timeout=PATIENCE_S)

    def exchange(self, outcome: float | str | None) -> Step | None:
        """The scenario reports the milliseconds or the error of its last step, and waits for the next one."""
        self.outcomes.put(outcome)
        return self.steps.get()

    def time(self, step: Step) -> float:
        self.steps.put(step)
        outcome = self.outcomes.get(timeout=PATIENCE_S)
        assert isinstance(outcome, (int, float)), f"{step}: {outcome}"
        return outcome / 1000

    def close(self) -> None:
        self.steps.put(None)
        self.thread.join()
