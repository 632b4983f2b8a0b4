#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The figures of the web interface: the first page, long lists, and uploads beside curl. Needs root and `make web`."""
import os
import sys

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", folder) for folder in ("lib", "web")]
import test_content
from bench import record
from harness import main, needs_program
from slowlink import SlowLink


class Figures(test_content.Stage):
    do_record = staticmethod(record)

    @needs_program("curl")
    def test_speed(self):
        self.disk("files", "2G")
        self.link = SlowLink(self, 8006)
        self.play("speed", url=self.link.url)


if __name__ == "__main__":
    main(namespace=True)
