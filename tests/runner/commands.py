# SPDX-License-Identifier: GPL-2.0-or-later
"""How each kind of part is built and started."""
import functools
import glob
import os
import shutil
import subprocess
import sys

from .jobs import Job
from .parts import COMMANDS, GATE, Part, selectors

PLAIN, SANITIZED, QUICK = "build", "build-asan", "build-quick"
# What a need makes. Images come first: they wait for the network while the compiler runs.
GOALS = {"lab": "lab-node", "ceph": "lab-ceph", "systemd": "lab-systemd", "debian": "other-debian-root", "web": "web web-types",
         "filers": "lab-filers", "virtinst": "lab-virtinst", "zfs": "lab-zfs", "nvme": "lab-nvme", "npm": "web-types",
         "previous": "release-previous", "too-old": "release-0.5.0", "site": "lab-site",
         "clients": "clients", "release": "release-first", "valgrind": "build/tests/pidfd.so", "libfuzzer": "fuzzers"}
PACKAGES = {"npm": ["web"], "web": ["web", "browser"], "clients": ["web", "clients"], "lintian": ["lintian"],
            "backup": ["backup"], "guestfish": ["guestfish"]}  # groups of tools/packages
VALGRIND = ["valgrind", "-q", "--leak-check=full", "--errors-for-leak-kinds=definite", "--error-exitcode=99", "--child-silent-after-fork=yes",
            "--fair-sched=yes"]  # else a spinning thread starves the others


def build_of(part: Part) -> str:
    return SANITIZED if part.is_sanitized else PLAIN


def packages(parts: list[Part]) -> list[str]:
    groups = {"unit", "lab", "test", *(group for part in parts for need in part.needs for group in PACKAGES.get(need, []))}
    if any(part.tier not in GATE for part in parts):
        groups.add("slices")
    return sorted(groups)


def make(parts: list[Part], lanes: int) -> bool:
    """Builds what these parts need."""
    needs = {need for part in parts for need in part.needs} | {"lab" for part in parts if part.is_lab}
    goals = [goal for need, words in GOALS.items() if need in needs for goal in words.split()]
    goals += ["all", "contract-binaries"] + ["test-binaries" for part in parts if part.name == "unit-optimized"]
    sanitized = ["all", "contract-binaries", *(f"{SANITIZED}/tests/{part.name}" for part in parts if part.is_c)]
    if any(part.is_sanitized for part in parts):
        goals += ["asan-programs", "ASAN_GOALS=" + " ".join(sanitized)]
    # The emulated machines of the Fibre Channel SAN have deadlines, and need both processors.
    stages = [goals, ["lab-fc"]] if "fc" in needs else [goals]
    return all(subprocess.run(["make", "-s", f"-j{lanes}", *stage], stdin=subprocess.DEVNULL, check=False).returncode == 0
               for stage in stages)


def make_quick(parts: list[Part], lanes: int) -> bool:
    """Builds all these parts in one unoptimized build."""
    goals = ["all", "contract-binaries", *(f"{QUICK}/tests/{part.name}" for part in parts if part.is_c)]
    return subprocess.run(["make", "-s", f"-j{lanes}", "SUFFIX=quick", *goals], stdin=subprocess.DEVNULL, check=False).returncode == 0


@functools.cache
def isolation() -> list[str]:
    """The beginning of a command that gets a process namespace. Unit tests also run where that is not allowed."""
    argv = ["tests/lib/base/isolate"]
    return argv if subprocess.run([*argv, "true"], stderr=subprocess.DEVNULL, check=False).returncode == 0 else []


def job(part: Part, build: str, table: list[Part], valgrind: bool = False) -> Job:
    env = {"STORAGED_BUILD": build}
    if "once" in part.needs or "COUNT_SCALE" in os.environ:  # a resumed run compares this environment
        env["COUNT_SCALE"] = os.environ.get("COUNT_SCALE", "0")
    if part.name in COMMANDS:
        argv = COMMANDS[part.name].split()
        if argv[0] == "make":
            setting = "SUFFIX=quick" if build == QUICK else f"ASAN={int(build == SANITIZED)}"
            argv[:1] = [*os.environ.get("STORAGED_MAKE", f"make {setting}").split(), "--no-print-directory"]
    elif part.name.startswith("fuzz/"):
        argv = [f"{build}/tests/{part.name}", *sorted(glob.glob(f"tests/fuzz/corpus/{part.name.removeprefix('fuzz/fuzz-')}/*"))]
    elif part.is_c:
        argv = [*isolation(), *(VALGRIND if valgrind else []), f"{build}/tests/{part.name}"]
        env |= {"LD_PRELOAD": os.path.abspath(f"{build}/tests/pidfd.so")} if valgrind else {}
    else:
        argv = [sys.executable, part.source, *selectors(part, table)]
    is_typical = "COUNT_SCALE" not in os.environ and not valgrind and build == build_of(part)
    return Job(part, argv, env, is_typical)


def libfuzzer_job(part: Part, seconds: int, temp: str) -> Job:
    """Explores from a copy of the corpus. With 0 seconds it only replays it."""
    name = part.name.removeprefix("fuzz/fuzz-")
    corpus = shutil.copytree(f"tests/fuzz/corpus/{name}", os.path.join(temp, name))
    os.makedirs("build/test-failures", exist_ok=True)
    options = [f"-dict={path}" for path in glob.glob(f"tests/fuzz/{name}.dict")]
    options += [f"-max_total_time={seconds}" if seconds else "-runs=0", "-timeout=20", "-rss_limit_mb=2048", "-print_final_stats=0",
                f"-artifact_prefix=build/test-failures/{name}-", "-error_exitcode=1"]  # the default, 77, would count a crash as a skip
    return Job(Part(part.name, seconds), [f"build-fuzz/fuzz-{name}", *options, corpus], is_typical=False)
