# SPDX-License-Identifier: GPL-2.0-or-later
"""Plays the stories of feature_table.py through each interface and with the plain tools, in turns, and reports their times."""
import collections
import json
import os
import statistics
import time
from typing import Any

from tests.bench.feature_page import Browser
from tests.bench.feature_table import Feature

PLAIN = "plain"
WAYS = (PLAIN, "command", "api", "plugin", "page", "program")


def fill_in(value: Any, names: dict[str, Any]) -> Any:
    """Replaces each {name} in a text, or in the texts of a dictionary."""
    if isinstance(value, dict):
        return {fill_in(key, names): fill_in(member, names) for key, member in value.items()}
    return value.format(**names) if isinstance(value, str) else value


def split_request(text: str) -> tuple[str, str, dict[str, str]]:
    method, path, *params = text.split()
    return method, path, dict(param.split("=", 1) for param in params)


class Site:
    """Where the features run. Each time_*() returns seconds, and fails if the work does."""
    size = ""  # the name of the input
    names: dict[str, Any]
    browser: Browser | None = None

    def time_plain(self, script: str) -> float:
        raise NotImplementedError

    def time_command(self, arguments: str) -> float:
        raise NotImplementedError

    def time_api(self, request: str) -> float:
        raise NotImplementedError

    def time_plugin(self, call: str) -> float:
        raise NotImplementedError

    def time_program(self, script: str) -> float:
        raise NotImplementedError

    def time_page(self, step: dict[str, Any]) -> float:
        assert self.browser
        return self.browser.time(step)

    def clean(self, is_plain: bool) -> None:
        """Removes what a story has left."""
        raise NotImplementedError

    def wait_for_write(self) -> None:
        """Returns when the guest has completed another write."""
        raise NotImplementedError

    def list_writes(self) -> list[float]:
        """Returns the times at which the guest has completed its writes, in order."""
        raise NotImplementedError

    def can_time(self, feature: Feature, way: str) -> bool:
        return bool(getattr(feature, way)) and (way != "page" or self.browser is not None)

    def time_step(self, feature: Feature, way: str) -> float:
        step = feature.page._asdict() if way == "page" and feature.page else getattr(feature, way)
        return float(getattr(self, "time_" + way)(fill_in(step, self.names)))

    def time_beside_guest(self, feature: Feature, way: str) -> tuple[float, float]:
        """Returns the seconds of the step, and the longest time between two writes of the guest."""
        self.wait_for_write()
        first = self.list_writes()[-1]
        seconds = self.time_step(feature, way)
        self.wait_for_write()
        writes = [at for at in self.list_writes() if at >= first]
        return seconds, max(later - earlier for earlier, later in zip(writes, writes[1:]))

    def play(self, story: list[Feature], way: str, figures: dict[tuple[str, str], list[float]]) -> None:
        """The API stands in for an interface that lacks a feature, because later features build on it."""
        for feature in story:
            if feature.prepare and (feature.api or self.can_time(feature, way)):
                getattr(self, feature.prepare)(way == PLAIN)
            if not self.can_time(feature, way):
                if way != PLAIN and feature.api:
                    self.time_step(feature, "api")
            elif feature.has_guest:
                seconds, wait = self.time_beside_guest(feature, way)
                figures[feature.name, way].append(seconds)
                figures[feature.name, f"{way}, the guest's longest wait"].append(wait)
            else:
                figures[feature.name, way].append(self.time_step(feature, way))
        self.clean(way == PLAIN)

    def measure(self, story: list[Feature], turns: int) -> None:
        """Prints a line of JSON for each figure. WAYS="plain api" in the environment limits the interfaces."""
        figures: dict[tuple[str, str], list[float]] = collections.defaultdict(list)
        ways = [way for way in os.environ.get("WAYS", " ".join(WAYS)).split() if any(self.can_time(feature, way) for feature in story)]
        begun = time.monotonic()
        try:
            for turn in range(turns):
                for way in ways:
                    if way != "page" or turn == 0:  # opening its forms takes longer than all the rest
                        self.play(story, way, figures)
        finally:
            for feature in story:
                self.report(feature, {way: values for (name, way), values in figures.items() if name == feature.name and values})
        print(f"      {turns} turns took {time.monotonic() - begun:.0f} s", flush=True)

    def report(self, feature: Feature, figures: dict[str, list[float]]) -> None:
        def record(name: str, unit: str, values: list[float]) -> None:
            print(json.dumps({"name": f"{feature.name}, {self.size}: {name}", "unit": unit, "values": values}), flush=True)
        for way, seconds in figures.items():
            record(way, "ms", [round(1000 * value, 1) for value in seconds])
        for way in "command", "program":
            if PLAIN in figures and way in figures:
                record(f"{way} / plain", "", [ours / statistics.median(figures[PLAIN]) for ours in figures[way]])
