# SPDX-License-Identifier: GPL-2.0-or-later
"""A client of GET /events."""
import json
import time
import urllib.parse

from tests.lib.base.harness import DEADLINE


class Listener:
    """`client` is a harness.Daemon or an https.Https. The stream is only read on request."""

    def __init__(self, client, last_id=None, **params):
        headers = dict(getattr(client, "headers", {}), **({"Last-Event-ID": last_id} if last_id else {}))
        self.connection = client.connection()
        self.connection.request("GET", "/api2/json/events?" + urllib.parse.urlencode(params), headers=headers)
        self.response = self.connection.getresponse()
        if self.response.status != 200:
            raise AssertionError(f"GET /events: {self.response.status} {self.response.read()!r}")
        self.last_id, self.seen, self.unclaimed = None, [], []
        self.hello = self.expect("hello")

    def read(self):
        """The next (type, data), or None at the end of the stream."""
        fields = {}
        for line in self.response:
            if line == b"\n":
                self.last_id = fields["id"]
                self.seen.append((fields["event"], json.loads(fields["data"])))
                return self.seen[-1]
            name, _, value = line.decode().removesuffix("\n").partition(": ")
            fields[name] = value
        return None

    def expect(self, kind, /, where=lambda data: True, **members):
        """The data of the first such event that no earlier call has returned."""
        end, index = time.monotonic() + 2 * DEADLINE, 0
        while True:
            if index == len(self.unclaimed):
                event = self.read() if time.monotonic() < end else None
                if not event:
                    raise AssertionError(f"no event {kind} {members}; the last ones: {self.seen[-10:]}")
                self.unclaimed.append(event)
            name, data = self.unclaimed[index]
            if name == kind and all(data.get(key) == value for key, value in members.items()) and where(data):
                return self.unclaimed.pop(index)[1]
            index += 1

    def close(self):
        self.response.close()
        self.connection.close()
