# SPDX-License-Identifier: GPL-2.0-or-later
"""The timeouts of a world, in seconds. `run --scale` divides them by one factor."""
import dataclasses
import math
from typing import ClassVar

LEAST_WATCHDOG = 7  # storaged refuses less, because Corosync may need 3 s to drop a node, and the guard acts before the watchdog
LEAST_WATCHDOG_OF_SHAPES = {"growing": 8, "qdevice": 11}  # Corosync waits longer with a fourth node, or for a device's vote


@dataclasses.dataclass(frozen=True)
class Timeouts:
    scale: float = 1
    options: tuple[str, ...] = ()  # of the world
    # These two are not scaled, because their checks would then demand less of storaged.
    stall: ClassVar[int] = 15  # as long as multipath may need to change the path
    pause: ClassVar[int] = 20  # the silence after which a guest counts as paused

    @property
    def is_scaled(self) -> bool:
        """Such a world also takes shortcuts that save CPU time. A failure counts only if it repeats without them."""
        return self.scale > 1

    def scaled(self, seconds: float, least: int = 1) -> int:
        return max(math.ceil(seconds / self.scale), least)

    @property
    def lock_life(self) -> int:
        return self.scaled(120)

    @property
    def watchdog(self) -> int:
        return self.scaled(15, max([LEAST_WATCHDOG, *(LEAST_WATCHDOG_OF_SHAPES.get(word, 0) for word in self.options)]))

    @property
    def fence_delay(self) -> int:
        return self.scaled(3)

    @property
    def patience(self) -> int:
        """The limit for progress. It is longer than a dead node's cluster lock lives, by a time for work that does not scale."""
        return self.lock_life + 30
