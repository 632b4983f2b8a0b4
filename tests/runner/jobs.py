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
        return not self.part.source.endswith(".py") and not self.name.startswith("random/")

    @property
    def timeout(self) -> float:
        """Only against a hang: the tests have deadlines of their own."""
        return float(os.environ.get("TEST_TIMEOUT", "1200")) * (2 if "idle" in self.part.needs else 1) + 4 * self.part.seconds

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
            is_command = self.argv[0] != sys.executable  # a Python file without totals has not called main()
            self.passed, self.skipped = int(status == 0 and is_command), int(status == SKIPPED)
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
            suite = self.name
            for heading, name in re.findall(r"^(contract of \S+)$|^\[  SKIPPED \] ([a-z]\w*)$", self.output, re.M):
                suite = heading or suite
                told += [f"{suite}: {name}"] if name else []
        if self.skipped and not told:
            told.append(f"{self.name}: {(self.output.strip().splitlines() or ['no reason given'])[-1]}")
        return list(dict.fromkeys(told))


class Pool:
    """The jobs that are running."""

    def __init__(self, on_start: Callable[[Job], None], on_end: Callable[[Job], None]) -> None:
        self.on_start, self.on_end = on_start, on_end
        self.running: list[Job] = []
        self.ended: queue.SimpleQueue[Job] = queue.SimpleQueue()

    def start(self, job: Job) -> None:
        def run() -> None:
            try:
                job.run()
            except OSError as e:
                job.fail(str(e))
            finally:
                self.ended.put(job)

        self.on_start(job)
        self.running.append(job)
        threading.Thread(target=run, daemon=True).start()

    def wait(self, jobs: list[Job], left: int = 0) -> None:
        """Until at most `left` of these jobs are running."""
        while sum(job in jobs for job in self.running) > left:
            job = self.ended.get()
            self.running.remove(job)
            self.on_end(job)

    def run_all(self, jobs: list[Job], lanes: int) -> None:
        """The most expensive first, so that the lanes end together."""
        for job in sorted(jobs, key=lambda job: -job.part.seconds):
            self.wait(jobs, lanes - 1)
            self.start(job)
        self.wait(jobs)


def run_in_stages(jobs: list[Job], lanes: int, lab_lanes: int, on_start: Callable[[Job], None], on_end: Callable[[Job], None]) -> None:
    """Labs use the whole machine, so they begin when the others, some of which measure time, have ended. Idle jobs take no lane.
    Lint runs with the labs: a tier often has one long lab, which leaves a processor free."""
    pool = Pool(on_start, on_end)
    idle = [job for job in jobs if "idle" in job.part.needs]
    together = [job for job in jobs if not job.part.needs & {"alone", "idle"}]
    labs = [job for job in together if job.part.is_lab or job.name.startswith("lint/")]
    try:
        for job in idle:
            pool.start(job)
        pool.run_all([job for job in together if job not in labs], lanes)
        pool.run_all(labs, lab_lanes)
        pool.wait(idle)
        pool.run_all([job for job in jobs if job not in together + idle], 1)
    finally:
        for job in pool.running:
            job.kill()
        if any(job.part.is_lab for job in jobs):  # those of tests that were killed
            subprocess.run(["tests/lab/lab", "sweep"], check=False)
