#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tools/messages, on small trees of its own."""
import json
import tempfile
import unittest
from pathlib import Path

from tests.lib.base.harness import REPO, main, run

TAKEN = """error_set(err, -EEXIST, MSG(NAME_TAKEN, "the name '%s' is taken on '%s'"), name, storage);"""
GERMAN = "der Name '{1}' ist auf '{2}' vergeben"
OFFLINE = """PUBLIC_MSG(NODE_OFFLINE, "node '%s' is offline", node)"""


def tool(command, source, translations=None, assembled=""):
    """Each language gets the same translations."""
    files = {"storaged/sample.c": source, "storaged/wire/assembled-messages.txt": assembled}
    files |= {f"web/src/i18n/messages/{language}.json": json.dumps(translations or {}) for language in ("de", "zh", "uk")}
    with tempfile.TemporaryDirectory() as tree:
        for name, text in files.items():
            Path(tree, name).parent.mkdir(parents=True, exist_ok=True)
            Path(tree, name).write_text(text, "utf-8")
        return run(REPO + "/tools/messages", command, "--tree", tree, check=False)


def texts(source, translations=None):
    return [(entry["texts"]["en"], entry["texts"].get("de")) for entry in json.loads(tool("book", source, translations).out)]


class MessageTool(unittest.TestCase):
    def assert_reported(self, words, *tree, **more):
        report = tool("check", *tree, **more)
        self.assertIn(words, report.out)
        self.assertEqual(report.rc, 1)

    def test_a_reworded_message_keeps_its_translation(self):
        reworded = TAKEN.replace("is taken", "is in use")
        self.assertEqual(texts(reworded, {"NAME_TAKEN": GERMAN}), [("the name '{1}' is in use on '{2}'", GERMAN)])
        self.assertEqual(tool("check", reworded, {"NAME_TAKEN": GERMAN}).rc, 0)

    def test_a_new_message_stays_in_english(self):
        self.assertEqual(texts(TAKEN), [("the name '{1}' is taken on '{2}'", None)])
        self.assert_reported("storaged/sample.c:2: NAME_TAKEN has no translation in de, zh, uk", "\n" + TAKEN)

    def test_a_translation_with_other_values_is_not_used(self):
        for source in TAKEN.replace(" on '%s'", ""), TAKEN.replace("is taken", "is taken by %s"):
            self.assertIsNone(texts(source, {"NAME_TAKEN": GERMAN})[0][1])
            self.assert_reported("NAME_TAKEN has other values", source, {"NAME_TAKEN": GERMAN})
        self.assert_reported("NODE_OFFLINE has other values", OFFLINE, {"NODE_OFFLINE": "{name} ist offline"})

    def test_an_unused_translation_is_reported(self):
        self.assert_reported("de.json: no message has the code NAME_TAKEN", "", {"NAME_TAKEN": GERMAN})

    def test_an_error_without_a_code_is_reported(self):
        self.assert_reported("sample.c:1: this error has no code", 'error_set(err, -EIO, "the disk %s is on fire", name);')

    def test_a_code_with_two_wordings_is_reported(self):
        both = TAKEN + TAKEN.replace("is taken", "is in use")
        self.assertEqual([german for _, german in texts(both + TAKEN, {"NAME_TAKEN": GERMAN})], [GERMAN, GERMAN])
        self.assert_reported("NAME_TAKEN has another wording", both, {"NAME_TAKEN": GERMAN})

    def test_an_assembled_message_follows_its_parts(self):
        listed = dict(translations={"BEHIND": "sie geht {1} s nach"}, assembled='MSG(BEHIND, "it is %s s behind") FROM("it is %s s %s", "behind")')
        source = 'say("it is %d s %s", n, n < 0 ? "behind" : "ahead");'
        self.assertEqual(tool("check", source, **listed).rc, 0)
        self.assert_reported("no longer have the parts of BEHIND", source.replace("behind", "late"), **listed)

    def test_formats(self):
        source = r'''/* MSG(COMMENT, "no") */ char quote = '"', *text = "MSG(STRING, x)";
                     #define FULL MSG(FULL, "\"%.*s%s\" is %" PRIu64 "%% full; " \
                                            "see " LOG_FILE ": %m")'''
        self.assertEqual(texts(source), [('"{1}" is {2}% full; see {3}: {4}', None)])

    def test_the_daemon_gets_only_public_messages(self):
        listing = tool("list", TAKEN + OFFLINE).out
        self.assertIn("""{ "NODE_OFFLINE", "node '{node}' is offline" },""", listing)
        self.assertNotIn("NAME_TAKEN", listing)

    def test_an_invalid_public_message_stops_the_build(self):
        for source, words in ((OFFLINE.replace(", node", ""), "has 1 values, but 0 names"),
                              (OFFLINE + OFFLINE.replace(", node", ", name"), "NODE_OFFLINE is another message at"),
                              (OFFLINE.replace("is offline", "is {offline}"), "can't be public"),
                              ("PUBLIC_MSG(NODE_OFFLINE, format)", "invalid message")):
            result = tool("list", source)
            self.assertIn(words, result.err)
            self.assertEqual(result.rc, 1)


if __name__ == "__main__":
    main()
