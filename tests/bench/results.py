# SPDX-License-Identifier: GPL-2.0-or-later
"""The spread of a benchmark's figure, and the comparison of two runs."""
import json
import statistics
from typing import Any, Sequence

Row = dict[str, Any]  # a figure in bench.json

RATIO_UNITS = ("", "x", "times")
TOLERANCE = 0.1


def spread(values: Sequence[float]) -> float | None:
    """Returns the interquartile range: the width of the middle half of the values. A single value has none."""
    if len(values) < 2:
        return None
    lower, _, upper = statistics.quantiles(values, n=4, method="inclusive")
    return round(upper - lower, 4)


def read_ratios(path: str) -> dict[str, float]:
    """Returns the medians of a run's ratios. A name that occurs again gets a number, so that no figure is hidden."""
    with open(path, encoding="utf-8") as file:
        rows: list[Row] = json.load(file)["figures"]
    ratios: dict[str, float] = {}
    for row in rows:
        if row["unit"] not in RATIO_UNITS:
            continue
        name, count = row["name"], 1
        while name in ratios:
            count += 1
            name = f"{row['name']} ({count})"
        ratios[name] = row["p50"]
    return ratios


def compare(first_path: str, second_path: str) -> bool:
    """Prints each ratio that differs between two runs. Returns whether the runs have common ratios, and these all agree."""
    first, second = read_ratios(first_path), read_ratios(second_path)
    for name in sorted(first.keys() ^ second.keys()):
        print(f"only in {first_path if name in first else second_path}: {name}")
    common = [name for name in first if name in second]
    differing = [name for name in common if round(abs(first[name] - second[name]), 4) > TOLERANCE]
    for name in differing:
        print(f"differs: {name}: {first[name]:.2f} and {second[name]:.2f}")
    print(f"{len(differing)} of {len(common)} common ratios differ by more than {TOLERANCE}")
    return bool(common) and not differing
