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
from .phases import Phases, idle_seconds

TOTALS = re.compile(r"^(?:\w+: )?(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.M)
CMOCKA = re.compile(r"^\[  (PASSED |FAILED |SKIPPED)\s*\] (\d+) test\(s\)", re.M)
METER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "meter.py")
SKIPPED = 77  # exit status
SAMPLE_SECONDS = 2
ROOM = 0.3  # idle processors that justify one more job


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

    def wait(self, jobs: list[Job], left: int = 0, spare: int = 0) -> None:
        """Until at most `left` of these jobs are running, or `spare` more while the processors have room."""
        while (count := sum(job in jobs for job in self.running)) > left:
            idle = idle_seconds()
            try:
                job = self.ended.get(timeout=SAMPLE_SECONDS)
            except queue.Empty:
                if count <= left + spare and idle_seconds() - idle > ROOM * SAMPLE_SECONDS:
                    return
                continue
            self.running.remove(job)
            self.on_end(job)

    def start_all(self, jobs: list[Job], rivals: list[Job], lanes: int, spare: int = 0) -> None:
        """Each job waits until the rivals leave it a lane. The most expensive go first, so that the lanes end together."""
        for job in sorted(jobs, key=lambda job: -job.part.seconds):
            self.wait(rivals, lanes - 1, spare)
            self.start(job)


def run_in_stages(jobs: list[Job], lanes: int, lab_lanes: int, pool: Pool, phases: Phases) -> None:
    """Labs need more of the machine than the others, so they come last, in fewer lanes. Idle jobs take no lane.
    Lint runs with the labs: a tier often has one long lab, which leaves a processor free."""
    idle = [job for job in jobs if "idle" in job.part.needs]
    together = [job for job in jobs if not job.part.needs & {"alone", "idle"}]
    labs = [job for job in together if job.part.is_lab or job.name.startswith("lint/")]
    try:
        for job in idle:
            pool.start(job)
        pool.start_all([job for job in together if job not in labs], together, lanes, spare=lanes - 1)
        if labs:
            pool.wait(together, lab_lanes - 1)
            phases.end("tests")
        pool.start_all(labs, together, lab_lanes)
        pool.start_all([job for job in jobs if job not in together + idle], jobs, 1)
        pool.wait(jobs)
        phases.end("labs, lint and the last tests" if labs else "tests")
    finally:
        for job in pool.running:
            job.kill()
        if any(job.part.is_lab for job in jobs):  # those of tests that were killed
            subprocess.run(["tests/lab/lab", "sweep"], check=False)
