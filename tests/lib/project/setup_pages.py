# SPDX-License-Identifier: GPL-2.0-or-later
"""What a reader of a setup page types after the installation."""
import re
from dataclasses import dataclass

from tests.lib.project.manual import Manual

FIRST_STEP, AFTER_LAST_STEP = "\n## 1. ", "\n## Next\n"


@dataclass(frozen=True)
class Command:
    section: str  # the nearest heading above it
    text: str


def steps_of(page: str) -> str:
    """The page's text from its first numbered step to the end of the last."""
    text = Manual().read(page)
    return text[text.index(FIRST_STEP):text.index(AFTER_LAST_STEP)]


def commands_in(steps: str) -> list[Command]:
    """The lines of the shell blocks, in their order."""
    found, section = [], ""
    for heading, language, block in re.findall(r"^#+ ([^\n]*)|^```(\w*)\n(.*?)^```", steps, re.M | re.S):
        section = heading or section
        if language:
            found += [Command(section, line) for line in block.splitlines()]
    return found
