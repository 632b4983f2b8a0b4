# SPDX-License-Identifier: GPL-2.0-or-later
"""A part while it runs, and the order in which parts run."""
import contextlib
import dataclasses
import os
import queue
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable

from .parts import Part

TOTALS = re.compile(r"^(?:\w+: )?(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.M)
CMOCKA = re.compile(r"^\[  (PASSED |FAILED |SKIPPED)\s*\] (\d+) test\(s\)", re.M)
METER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "meter.py")
SKIPPED = 77  # exit status


@dataclasses.dataclass(eq=False)
class Job:
    part: Part
    argv: list[str]
    env: dict[str, str] = dataclasses.field(default_factory=dict)
    is_typical: bool = True  # it runs as its line says, so its cost may be recorded
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    output: str = ""
    seconds: float = 0
    cpu_seconds: float = 0
    process: subprocess.Popen[bytes] | None = None

    @property
    def name(self) -> str:
        return self.part.name

    @property
    def is_brief(self) -> bool:
        """One line of output, unless it failed."""
        return not self.part.source.endswith(".py")

    @property
    def timeout(self) -> float:
        """Only against a hang: the tests have deadlines of their own."""
        return float(os.environ.get("TEST_TIMEOUT", "1200")) + 4 * self.part.seconds

    def run(self) -> None:
        begun, note = time.monotonic(), ""
        with tempfile.TemporaryFile() as out, tempfile.NamedTemporaryFile() as used:
            self.process = subprocess.Popen([sys.executable, "-I", METER, used.name, *self.argv], stdin=subprocess.DEVNULL, stdout=out,
                                            stderr=subprocess.STDOUT, env=dict(os.environ, **self.env), start_new_session=True)
            try:
                status = self.process.wait(self.timeout)
            except subprocess.TimeoutExpired:
                self.kill()
                status, note = 1, f"\nFAIL  {self.name}: not done after {self.timeout:.0f} s\n"
            out.seek(0)
            self.output = out.read().decode(errors="replace") + note
            self.cpu_seconds = float(used.read() or 0)
        self.seconds = time.monotonic() - begun
        self.count(status)

    def kill(self) -> None:
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def count(self, status: int) -> None:
        totals, cmocka = TOTALS.findall(self.output), CMOCKA.findall(self.output)
        if totals:
            self.passed, self.failed, self.skipped = (int(n or 0) for n in totals[-1])
        elif cmocka:
            self.passed, self.failed, self.skipped = (sum(int(n) for word, n in cmocka if word.strip() == kind)
                                                      for kind in ("PASSED", "FAILED", "SKIPPED"))
        else:
            self.passed, self.skipped = int(status == 0), int(status == SKIPPED)
        if status not in (0, SKIPPED) and not self.failed:
            self.fail(f"exit status {status}")
        if not self.passed + self.failed + self.skipped:
            self.fail("it ran no test")

    def fail(self, why: str) -> None:
        self.failed += 1
        self.output += f"\nFAIL  {self.name}: {why}\n"

    def skips(self) -> list[str]:
        """A line `NAME: REASON` for each."""
        told = re.findall(r"^skip  (.*)$", self.output, re.M)
        if self.is_brief:
            told += [f"{self.name}: {name}" for name in re.findall(r"^\[  SKIPPED \] ([a-z]\w*)$", self.output, re.M)]
        if self.skipped and not told:
            told.append(f"{self.name}: {(self.output.strip().splitlines() or ['no reason given'])[-1]}")
        return list(dict.fromkeys(told))


def run_all(jobs: list[Job], lanes: int, on_end: Callable[[Job], None]) -> None:
    """The most expensive first, so that the lanes end together."""
    todo = sorted(jobs, key=lambda job: -job.part.seconds)
    running: list[Job] = []
    ended: queue.SimpleQueue[Job] = queue.SimpleQueue()

    def run(job: Job) -> None:
        try:
            job.run()
        except OSError as e:
            job.fail(str(e))
        finally:
            ended.put(job)

    try:
        while todo or running:
            while todo and len(running) < lanes:
                running.append(todo.pop(0))
                threading.Thread(target=run, args=(running[-1],), daemon=True).start()
            job = ended.get()
            running.remove(job)
            on_end(job)
    finally:
        for job in running:
            job.kill()


def run_in_stages(jobs: list[Job], lanes: int, lab_lanes: int, on_end: Callable[[Job], None]) -> None:
    """Labs use the whole machine, so they begin when the others, some of which measure time, have ended."""
    labs = [job for job in jobs if job.part.is_lab]
    together = [job for job in jobs if "alone" not in job.part.needs]
    run_all([job for job in together if job not in labs], lanes, on_end)
    try:
        run_all([job for job in together if job in labs], lab_lanes, on_end)
        run_all([job for job in jobs if job not in together], 1, on_end)
    finally:
        if labs:  # those of tests that were killed
            subprocess.run(["tests/lab/lab", "sweep"], check=False)
