# SPDX-License-Identifier: GPL-2.0-or-later
"""A lab that follows a setup page: it types each of the page's commands in their order, with the lab's values for the examples."""
import re
import shlex
from typing import ClassVar

from tests.lab.labkit import net, san
from tests.lib.base.harness import wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labdomain import PATIENCE
from tests.lib.lab.labha import Witness
from tests.lib.project.setup_pages import commands_in, steps_of

CHAP_SECRET = "cluster-secret"
SAN_VALUES = {
    r"10\.0\.0\.201": net.PORTALS[0],
    r"iqn\.\S+": f"{san.TARGET} --portals {net.PORTALS[2]}",  # this array does not announce its other portals
    r"\b3[0-9a-f]{32}\b": san.wwid(1),
}


class PageCase(LabCase):
    PAGE = ""
    OTHER_ALTERNATIVE = ""  # the section that this reader skips
    VALUES: ClassVar[dict[str, str]] = {}  # a regular expression for each example, and the lab's value

    def setUp(self) -> None:
        self.ahead = [command.text for command in commands_in(steps_of(self.PAGE)) if command.section != self.OTHER_ALTERNATIVE]
        self.witness = Witness()
        self.witness.listen(self.lab)

    def take(self, words: str) -> str:
        """Removes the page's next command, which must contain these words, and returns it with the lab's values."""
        command = self.ahead.pop(0)
        self.assertIn(words, command)
        for example, value in self.VALUES.items():
            command = re.sub(example, value, command)
        return command

    def attempt(self, n: int, command: str, answers: str = "") -> tuple[int, str]:
        return self.on(n, f"setsid -w sh -c {shlex.quote(command)} 2>&1", stdin=answers.encode(), timeout=PATIENCE)

    def enter(self, n: int, command: str, answers: str = "") -> str:
        """Runs a command that must succeed. Its output is shown, for comparison with the page."""
        status, output = self.attempt(n, command, answers)
        self.tell(f"n{n}#", f"{command}\n{output}")
        self.assertEqual(status, 0, f"{command}: {output}")
        return output

    def follow(self, n: int, words: str, answers: str = "") -> str:
        return self.enter(n, self.take(words), answers)

    def repeat(self, n: int, words: str, expected: str) -> re.Match[str]:
        """Repeats the page's next command until its output matches."""
        command, outputs = self.take(words), [""]

        def matches() -> re.Match[str] | None:
            outputs[0] = self.attempt(n, command)[1]
            return re.search(expected, outputs[0])
        try:
            return wait_until(matches, f"`{command}` prints {expected}", PATIENCE, 5)
        finally:
            self.tell(f"n{n}#", f"{command}\n{outputs[0]}")

    def connect_array(self) -> None:
        san.add_account(self.lab, "cluster", CHAP_SECRET)
        self.follow(1, "add iscsi", CHAP_SECRET + "\n")

    def assert_page_is_done(self) -> None:
        self.assertEqual(self.ahead, [])
