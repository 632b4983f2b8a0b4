#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixed codes beside sentences."""
import re
from pathlib import Path

from tests.lib.base.harness import BUILD, DaemonTest, main, run
from tests.lib.project.sentences import TOP, sources


class Messages(DaemonTest):
    def test_public_codes_stay(self):
        rows = self.d.get("/messages")
        self.assertEqual(len({row["code"] for row in rows}), len(rows))
        have = {" ".join([row["code"], *sorted(set(re.findall(r"\{(\w+)\}", row["text"])))]) for row in rows}
        promised = re.findall(r"^[A-Z].*", (TOP / "tests/data/public-messages.txt").read_text("utf-8"), re.M)
        self.assertGreater(len(promised), 300)
        self.assertEqual([line for line in promised if line not in have], [], "clients know these codes, with these names of values")

    def test_assembled_public_messages_follow_the_source(self):
        """Otherwise a sentence would lose its code. The tool's other findings matter only for a release."""
        report = run(TOP / "tools/messages", "check", check=False)
        self.assertEqual(report.err, "")
        reworded = set(re.findall(r"no longer have the parts of (\w+)", report.out))
        self.assertEqual(reworded & {row["code"] for row in self.d.get("/messages")}, set(),
                         "these sentences were reworded: change them in storaged/wire/assembled-messages.txt, too")

    def test_each_type_of_task_has_a_name(self):
        names = set(re.findall(r"^  '?([\w-]+)'?: \[", (TOP / "web/src/views/tasks/names.ts").read_text("utf-8"), re.M))
        code = "".join(source for path, source in sources().items() if "/example/" not in path)
        forms = (r'\{ (?:\.name = )?"([\w-]+)",[^{};]*(?:\.has_task = |STORAGED_ACTION_TASK)',
                 r'\[VOLUME_\w+\] = \{ "\w+", "(\w+)"', r'"(auth-realm[\w-]+)"')
        types = {name for form in forms for name in re.findall(form, code)}
        # The job of a route is a task if the route answers with a UPID. Its description finds the route in the manual.
        with_upid = re.findall(r"^### .*\n(.*)\n(?:.+\n)*?Answer: .*\[Upid\]", Path(BUILD, "docs/reference/api.md").read_text("utf-8"), re.M)
        rows = re.findall(r'"([^"\n]+)",\s*\.job = \{ "([\w-]+)"', code)
        types |= {name for text, name in rows if any(description.endswith(text) for description in with_upid)}
        self.assertGreater(len(types), 50)
        self.assertEqual(types - names, set(), "add these to web/src/views/tasks/names.ts")

    def test_refusals(self):
        for path in "/storage/gone", "/nodes/n1/storage/gone/status", "/nodes/n1/storage?storage=gone":
            self.assertEqual(self.d.request("GET", path).json["msg"], {"code": "STORAGE_NOT_FOUND", "values": {"storage": "gone"}})
        reply = self.d.request("POST", "/storage", {"type": "dir", "storage": "st", "path": "a {b}"})
        self.assertEqual(reply.json["msg"], {"code": "VALUE_INVALID", "values": {
            "value": "a {b}", "property": "path", "reason": {"code": "EXPECTED_PATH", "values": {}}}})
        self.assertNotIn("msg", self.d.request("GET", "/nowhere").json)


if __name__ == "__main__":
    main()
