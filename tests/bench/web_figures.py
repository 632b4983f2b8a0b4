#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The figures of the web interface: the first page, long lists, and uploads beside curl. Needs root and `make web`."""
from tests.bench.bench import record
from tests.lib.api.slowlink import SlowLink
from tests.lib.base.harness import main, needs_program
from tests.web import test_content


class Figures(test_content.Stage):
    do_record = staticmethod(record)

    @needs_program("curl")
    def test_speed(self):
        self.disk("files", "2G")
        self.link = SlowLink(self, 8006)
        self.play("speed", url=self.link.url)


if __name__ == "__main__":
    main(namespace=True)
