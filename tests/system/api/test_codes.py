#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixed codes beside sentences."""
import json
import os
import re

from tests.lib.base.harness import DaemonTest, main
from tests.lib.project.sentences import TOP, join_formats, literals, sources

# Sentences that the source puts together, by the parts of them that it has.
ASSEMBLED = {
    "STATE_INACTIVE": ["inactive"], "STATE_UNRESPONSIVE": ["unresponsive"],
    "ON_STORAGE": ["storage '%': %"], "ON_FILE_STORAGE": ['% storage "%": cannot % %: %'],
    "STORAGE_FULL": ["it is %%% full"], "STORAGE_PATHS_LOST": ["node % has %", " of %", " paths to LUN %"],
    "STORAGE_ID_INVALID": ["invalid storage id '%': "],
    "NOT_A_MOUNT_POINT": ["% is not a mount point%; mount it, or set is_mountpoint to no"],
    "NFS_PORT_SILENT": ["% server '%' (%) does not answer on port % (%) within % s: check that it is running, "
                        "and the network and firewalls in between"],
    "NFS_PORT_CLOSED": ["% server '%' (%) refuses connections on port % (%): check that its % service is running"],
    "NFS_UNREACHABLE": ["cannot connect to % server '%' (%), port % (%): %"], "NFS_UNRESOLVED": ["cannot resolve % server '%': %"],
    "CEPH_CONNECT_FAILED": ["can't %: %", "connect to the Ceph cluster as client.%"],
    "CEPH_READ_FAILED": ["can't %: %", "read pool '%'"], "CEPH_READ_TIMEOUT": ["could not % within % s: %", "read pool '%'"],
    "CLOCK_BEHIND": ["its clock is % s % that of '%' (to within % s)", "behind"], "CLOCK_AHEAD": ["ahead of"],
    "VOLUME_HELD": ["volume '%' is active on node '%'% since %: to change it, run the command there; otherwise deactivate it there, "
                    "or migrate it with `pvesm migrate`; if that node is dead, fence it and use `pvesm activate --force`"],
    "UPLOAD_NO_SPACE": ["No space for % on storage '%', which is %", " MiB short: the file needs %"],
    "NODE_FENCED": ["node '%' % fenced: the shared storages refuse it"],
    "NODE_STILL_FENCED": ["node '%' % fenced: the shared storages refuse it", "has rebooted and rejoined, but is still"],
    "ON_HA_GUEST": ["%: %"],
    "HA_LACKS_PROOF": [": if the node is off, run ha-manager confirm-off"],
    "ALARM_PATH_LOST": ["node '%' has lost paths to % LUN(s): % has %"],
    "CERTIFICATE_EXPIRES": ["the % certificate of node '%' % on %", "expires"],
    "CERTIFICATE_EXPIRED": ["the % certificate of node '%' % on %", "expired"],
    "ALARM_FULL_SOON": ["storage '%' is %%% full; at its recent growth it will be full on %"],
    "ALARM_FULL": ["storage '%' is %%% full; %"],
    "ALARM_UNRESPONSIVE": ["storage '%' does not answer node '%'%"],
    "NODE_SILENT": ["node '%' does not answer: check that storaged runs there and that its port % is reachable%"],
}
# Their errors never reach a page.
UNSEEN = re.compile("|".join((
    r"plugins/example/|host/worker/plugin\.c",  # for the authors of plugins
    r"storaged/(main\.c|core/daemon\.c|helpers/guard/)",  # the start of a daemon
    r"storaged/api/(http/|[\w-]+\.c)|guest-permission\.c",  # malformed requests
    r"access/login/(attempt|auth\w*)\.c",  # why a login was refused is only logged
    r"modules/(backup/|libvirt/hook/|members/qdevice|guest/claim/claim|proxmox/claim|thin/temp-extension)",  # routes without a page
)))


def sentences_of_the_source():
    """All string literals; also without their first clauses, which name an object."""
    found = {os.strerror(n) for n in range(1, 134)}
    for source in sources().values():
        for _, text in literals(source) | literals(join_formats(source)):
            found |= {"node % " + text, *endings(text)}
    return found


def endings(text):
    clauses = text.split(": ")
    return [": ".join(clauses[first:]) for first in range(len(clauses))]


def pattern(text):
    return re.sub(r"(\{\w+\})+", "%", text.replace("%", "%%"))


def phrases():
    return {path.stem: [pattern(english) for english, *_ in json.loads(path.read_text("utf-8"))]
            for path in TOP.glob("web/src/i18n/phrases/*.json")}


class Messages(DaemonTest):
    def test_the_list_follows_the_source(self):
        rows, source = self.d.get("/messages"), sentences_of_the_source()
        self.assertEqual(len({r["code"] for r in rows}), len(rows))
        lost = [r["code"] for r in rows if not source.issuperset(ASSEMBLED.get(r["code"], [re.sub(r"\{\w+\}", "%", r["text"])]))]
        self.assertEqual(lost, [], "these sentences were reworded: change them in storaged/wire/message-codes-list.c, too")

    def test_the_web_interface_follows_the_source(self):
        source, book = sentences_of_the_source(), phrases()
        del book["assembled"]
        whole = "\n".join(source)
        lost = [text for text in book.pop("actions") if text.partition(" %")[0] not in whole]
        # A macro, or the sentence that it is appended to, is a value, too.
        lost += [text for texts in book.values() for text in texts if source.isdisjoint({text, text.removeprefix("%"), text.removesuffix("%")})]
        self.assertEqual(lost, [], "these sentences were reworded: change them in web/src/i18n/phrases, too")

    def test_each_error_has_a_translation(self):
        book = phrases()
        known = [pattern(row["text"]) for row in self.d.get("/messages")] + [text for texts in book.values() for text in texts]
        known += [f"{verb} {action}: %" for verb in ("can't", "cannot") for action in book["actions"]]
        words = "\n".join(known)
        errors = {(text, path) for path, source in sources().items() if not UNSEEN.search(path)
                  for call, text in literals(join_formats(source)) if call.startswith("error_set") and "fault point" not in text}
        # Sentences are put together in many ways, so this looks for each run of three or more words.
        missing = [f"{path}: {text}" for text, path in sorted(errors)
                   if any(run not in words for run in re.findall(r"\b[a-z]+(?:'[st])?(?: [a-z]+(?:'[st])?){2,}\b(?![-.]\w)", text))]
        if missing:
            self.fail("add these to web/src/i18n/phrases:\n" + "\n".join(missing))

    def test_each_type_of_task_has_a_name(self):
        names = set(re.findall(r"^  '?([\w-]+)'?: \[", (TOP / "web/src/views/tasks/names.ts").read_text("utf-8"), re.M))
        code = "".join(source for path, source in sources().items() if "/example/" not in path)
        forms = (r'\{ (?:\.name = )?"([\w-]+)",[^{};]*(?:\.has_task = |STORAGED_ACTION_TASK)',
                 r'\[VOLUME_\w+\] = \{ "\w+", "(\w+)"', r'"(auth-realm[\w-]+)"')
        types = {name for form in forms for name in re.findall(form, code)}
        self.assertGreater(len(types), 30)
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
