# SPDX-License-Identifier: GPL-2.0-or-later
"""The table tests/parts: what there is to run, what it costs, and when it runs. Paths are relative to the checkout."""
import dataclasses
import functools
import glob
import os
import re
from pathlib import Path

TABLE = Path("tests/parts")
WEB_BENCHMARKS = ("web/tests/speed.test.ts", "web/tests/features.test.ts")
ALWAYS, SOAK = "always", "soak"
GATE = {ALWAYS, "1"}  # the tiers that every commit must pass: one with sanitizers, one without
GATE_BUDGET, CHECK_BUDGET = 1900, 18500  # CPU seconds
IMAGES = {"lab", "ceph", "fc", "filers", "virtinst", "zfs", "nvme", "systemd", "site"}
MARKS = {"once", "quick", "wide"}  # they stand among the needs, but ask for nothing
NEEDS = IMAGES | MARKS | {"release", "previous", "too-old", "npm", "web", "clients", "valgrind", "libfuzzer", "debian",
                          "lintian", "backup", "guestfish", "alone", "idle"}
COMMANDS = {  # parts that are no file
    "abi": "make check-abi",
    "contract": "make check-contract",
    "debian-13-ceph": "make check-debian-13-ceph",
    "layers": "make check-layers",
    "libfuzzer": "make check-libfuzzer",
    "lint/c": "tools/lint c",
    "lint/scripts": "tools/lint scripts",
    "lint/unreleased": "tools/lint --unreleased c scripts",
    "lint/web": "tools/lint web",
    "other-debian": "make in-other-debian",
    "random/deaths": "tests/random/run --deaths --jobs 4",
    "random/deaths-sample": "tests/random/run --jobs 3 --deaths move.at=.*pivot;.split|merge.at=qm.switched-a;.power|qm.waiting;.power-cut;",
    "random/lab-deaths": "tests/random/run --deaths --lab",
    "random/known": "tests/random/run --known --mended --jobs 6",
    "random/mended": "tests/random/run --mended --jobs 2 --scale 5 --shrink-minutes 0",
    "random/lab": "tests/random/run --lab --seed 1 --operations 25",
    "random/lab-year": "tests/random/run --year --lab",
    "random/lab-model": "tests/random/run --model nfs nfs-chain thin lvmthin --tours",
    "random/model": "tests/random/run --model dir dir-chain rbd --tours --seed 1 --operations 60 --jobs 2",
    "random/pairs": "tests/random/run --pairs --sample 60 --jobs 3",
    "random/seeds": "tests/random/run --tours --seed 732 13899 --operations 10 --patient --jobs 2",
    "random/shapes": "tests/random/run --shapes --jobs 2",
    "random/lab-shapes": "tests/random/run --shapes --lab",
    "random/year": "tests/random/run --year 13",
    "table": "tests/run --verify",
    "translations": "make check-translations",
    "unit-optimized": "make check-unit",
}


@dataclasses.dataclass(frozen=True)
class Part:
    """A line of the table."""
    name: str  # `system/move/test_move`, or `system/move/test_move:WORD,WORD` for some of its tests
    seconds: float = 1
    is_estimate: bool = True
    tier: str = ALWAYS  # or the number of a slice, or SOAK
    needs: frozenset[str] = frozenset()
    covers: tuple[str, ...] = ()

    @property
    def key(self) -> str:
        return f"{self.name} {self.tier}"

    @property
    def file(self) -> str:
        return self.name.partition(":")[0]

    @property
    def words(self) -> list[str]:
        return [word for word in self.name.partition(":")[2].split(",") if word]

    @property
    def is_c(self) -> bool:
        return self.name.startswith(("unit/", "fuzz/"))

    @property
    def is_lab(self) -> bool:
        return self.name.startswith(("lab/", "random/lab"))

    @property
    def is_sanitized(self) -> bool:
        """The address space of User-Mode Linux is too small for the shadow memory of ASan."""
        return self.tier == ALWAYS and not self.is_lab

    @property
    def source(self) -> str:
        return "" if self.name in COMMANDS else f"tests/{self.file}.{'c' if self.is_c else 'py'}"

    def line(self) -> str:
        cost = f"~{self.seconds:g}" if self.is_estimate else f"{self.seconds:.{int(self.seconds < 10)}f}"
        return f"{self.name:<44} {cost:>5}  {self.tier:<6}  {','.join(sorted(self.needs)) or '-':<12}  {' '.join(self.covers)}".rstrip()


def parse_line(line: str) -> Part | None:
    """None for a comment."""
    if not line.strip() or line.startswith("#"):
        return None
    found = re.fullmatch(r"(\S+) +(~?)(\d+(?:\.\d+)?) +(always|soak|[1-9]\d*) +(\S+)(.*)", line)
    if not found:
        raise ValueError(f"{TABLE}: invalid line '{line}': write NAME SECONDS TIER NEEDS COVERS...")
    needs = frozenset(found[5].split(",")) - {"-"}
    if needs - NEEDS:
        raise ValueError(f"{TABLE}: {found[1]} has the unknown need '{min(needs - NEEDS)}': use {', '.join(sorted(NEEDS))}")
    return Part(found[1], float(found[3]), bool(found[2]), found[4], needs, tuple(found[6].split()))


def listed() -> list[Part]:
    return [part for part in map(parse_line, TABLE.read_text().splitlines()) if part]


def unlisted(parts: list[Part]) -> list[Part]:
    """Test files that have no line for the whole file."""
    patterns = ("unit/*/test-*.c", "fuzz/fuzz-*.c", "*/test_*.py", "system/*/test_*.py", "lab/scenarios/lab_*.py")
    names = {os.path.splitext(path)[0] for pattern in patterns for path in glob.glob(pattern, root_dir="tests")}
    return [Part(name) for name in sorted(names - {part.name for part in parts})]


def load() -> list[Part]:
    """A new unit test or fuzzer runs before it has a line."""
    parts = listed()
    return parts + [part for part in unlisted(parts) if part.is_c]


def unused_web_scenarios(parts: list[Part]) -> list[str]:
    text = "".join(Path(path).read_text() for part in parts if "web" in part.needs for path in sources(part))
    return [path for path in sorted(glob.glob("web/tests/*.test.ts"))
            if path not in WEB_BENCHMARKS and f'"{os.path.basename(path).removesuffix(".test.ts")}"' not in text]


def problems(parts: list[Part]) -> list[str]:
    found = [f"{part.source} has no line in {TABLE}: add one" for part in unlisted(parts) if not part.is_c]
    keys = [part.key for part in parts]
    found += [f"{TABLE} has two lines for {key}" for key in sorted(set(keys)) if keys.count(key) > 1]
    for part in parts:
        if part.source and not os.path.exists(part.source):
            found.append(f"{TABLE} names {part.source}, which does not exist")
            continue
        text = "".join(Path(path).read_text() for path in sources(part)) if part.words else ""
        tests, classes = " ".join(re.findall(r"\btest_\w+", text)), re.findall(r"^class (\w+)", text, re.M)
        found += [f"{TABLE}: {part.source} has no test '{word}'" for word in part.words if word not in tests and word not in classes]
    found += [f"no test runs {path}: pass its name to run_scenario() in a file with the need `web`" for path in unused_web_scenarios(parts)]
    numbers = slices(parts)
    return found + [f"{TABLE}: slice {n} is empty" for n in range(1, max(numbers, default=0)) if n not in numbers]


def slices(parts: list[Part]) -> list[int]:
    return sorted({int(part.tier) for part in parts if part.tier.isdigit()})


def selectors(part: Part, parts: list[Part]) -> list[str]:
    """The arguments of its file. The line without words runs what no other line names, so no test can be lost."""
    return part.words or [f"-{word}" for other in parts if other.file == part.file for word in other.words]


@functools.cache
def imports(path: str) -> frozenset[str]:
    """The files that it imports from the package `tests`. An imported name may be a module, too."""
    modules = []
    for module, names in re.findall(r"^from (tests\.[\w.]+) import (\([^)]*|.*)", Path(path).read_text(), re.M):
        modules += [module, *(f"{module}.{name}" for name in re.findall(r"\w+", names))]
    return frozenset(filter(os.path.exists, (module.replace(".", "/") + ".py" for module in modules)))


def sources(part: Part) -> set[str]:
    """Its file, and the modules that it imports from the tests' libraries."""
    found, todo = set(), {part.source} if os.path.exists(part.source) else set()
    while todo:
        found |= todo
        todo = {module for path in todo if path.endswith(".py") for module in imports(path)} - found
    return found


@functools.cache
def helpers_by_name() -> dict[str, list[str]]:
    """The files in the folders of tests/lib."""
    found: dict[str, list[str]] = {}
    for path in glob.glob("tests/lib/*/*"):
        found.setdefault(os.path.basename(path), []).append(path)
    return found


@functools.cache
def files_used_by(path: str) -> frozenset[str]:
    """The headers of tests that it includes, and the programs of tests/lib that it names."""
    text = Path(path).read_text()
    paths = [f"{folder}/{name}" for name in re.findall(r'^#include "(.*)"', text, re.M) for folder in (".", os.path.dirname(path))]
    paths += [helper for name in set(re.findall(r'["/]([\w.-]+)(?=[" ])', text)) for helper in helpers_by_name().get(name, [])]
    return frozenset(path for path in (os.path.normpath(p) for p in paths) if path.startswith("tests/") and os.path.isfile(path))


def inputs(part: Part) -> tuple[str, ...]:
    """Beginnings of the paths below tests/ that it depends on."""
    found, todo = set(), sources(part)
    while todo:
        found |= todo
        todo = {used for path in todo for used in files_used_by(path)} - found
    if part.name.startswith("fuzz/"):
        found.add(f"tests/fuzz/corpus/{part.name.removeprefix('fuzz/fuzz-')}/")
    return (*found, *(f"tests/lab/{need}" for need in part.needs & IMAGES))


def closeness(part: Part, changed: list[str]) -> int:
    """0 if the part covers none of these files. The more narrowly it names one, the higher."""
    if part.source in changed:
        return 100
    depths = [cover.strip("/").count("/") + 1 + (not path.startswith(cover)) for cover in part.covers for path in changed
              if path.startswith((cover, "storaged/" + cover))]
    used = inputs(part)
    return max(depths, default=int(any(path.startswith(used) for path in changed)))


def tier_title(tier: str) -> str:
    return f"slice {tier}" if tier.isdigit() else f"the {tier} tier"


def overruns(seconds: dict[str, float]) -> list[str]:
    """A sentence for each budget that these CPU seconds, by tier, exceed."""
    totals = (("the gate", sum(seconds.get(tier, 0) for tier in GATE), GATE_BUDGET),
              ("make check", sum(seconds.values()) - seconds.get(SOAK, 0), CHECK_BUDGET))
    return [f"over budget: {name} takes {total:.0f} CPU seconds, its budget is {budget}: move a part in {TABLE}"
            for name, total, budget in totals if total > budget]


def record(measured: dict[str, float]) -> int:
    """Writes CPU seconds by key into the table. Returns the number of parts."""
    lines = TABLE.read_text().splitlines()
    for new in unlisted(listed()):
        if new.is_c and new.key in measured:
            kind = new.name.partition("/")[0] + "/"
            at = max((i + 1 for i, line in enumerate(lines) if line.startswith(kind)), default=len(lines))
            lines.insert(at, dataclasses.replace(new, covers=("storaged/",)).line())
    count = 0
    for i, line in enumerate(lines):
        part = parse_line(line)
        if part and part.key in measured:
            lines[i] = dataclasses.replace(part, seconds=measured[part.key], is_estimate=False).line()
            count += 1
    TABLE.write_text("\n".join(lines) + "\n")
    return count
