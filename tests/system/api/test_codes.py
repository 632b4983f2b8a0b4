#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Fixed codes beside sentences."""
import glob
import json
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from harness import DaemonTest, main

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..")
LITERAL = r'"((?:[^"\\\n]|\\.)*)"'
# Sentences that the source puts together, by the parts of them that it has.
ASSEMBLED = {
    "STATE_INACTIVE": ["inactive"], "STATE_UNRESPONSIVE": ["unresponsive"],
    "ON_STORAGE": ["storage '%': %"], "ON_FILE_STORAGE": ['% storage "%": cannot % %: %'],
    "STORAGE_FULL": ["it is %%% full"], "STORAGE_PATHS_LOST": ["node % has %", " of %", " paths to LUN %"],
    "STORAGE_ID_INVALID": ["invalid storage id '%': "],
    "NOT_A_MOUNT_POINT": ["% is not a mount point%; mount it, or set is_mountpoint to no"],
    "CEPH_CONNECT_FAILED": ["can't %: %", "connect to the Ceph cluster as client.%"],
    "CEPH_READ_FAILED": ["can't %: %", "read pool '%'"], "CEPH_READ_TIMEOUT": ["could not % within % s: %", "read pool '%'"],
    "CLOCK_BEHIND": ["its clock is % s % that of '%' (to within % s)", "behind"], "CLOCK_AHEAD": ["ahead of"],
    "VOLUME_HELD": ["volume '%' is active on node '%'% since %: deactivate it there, or migrate it with `pvesm migrate`"],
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


def sentences_of_the_source():
    """All string literals, with % for each run of conversions; also without their first clause, which names an object."""
    found = {os.strerror(n) for n in range(1, 134)}
    for path in glob.glob(TOP + "/storaged/**/*.[ch]", recursive=True) + glob.glob(TOP + "/plugins/*/*.[ch]"):
        if path.endswith("message-codes-list.c"):
            continue
        with open(path, encoding="utf-8") as f:
            source = f.read()
            source += re.sub(r'"\s*PRI[ud]\d+\s*"', "u", source)
            for token in re.finditer(rf"/\*.*?\*/|'\\?.'|((?:{LITERAL}[\s\\]*)+)", source, re.S):
                text = "".join(re.findall(LITERAL, token[1] or "")).replace('\\"', '"')
                text = re.sub(r"(%[.\d*]*[lz]*[sudf])+", "%", text)
                found |= {text, text.partition(": ")[2], "node % " + text}
    return found


class Messages(DaemonTest):
    def test_the_list_follows_the_source(self):
        rows, source = self.d.get("/messages"), sentences_of_the_source()
        self.assertEqual(len({r["code"] for r in rows}), len(rows))
        lost = [r["code"] for r in rows if not source.issuperset(ASSEMBLED.get(r["code"], [re.sub(r"\{\w+\}", "%", r["text"])]))]
        self.assertEqual(lost, [], "these sentences were reworded: change them in storaged/wire/message-codes-list.c, too")

    def test_the_web_interface_follows_the_source(self):
        source, lost = sentences_of_the_source(), []
        for path in set(glob.glob(TOP + "/web/src/i18n/phrases/*.json")) - {TOP + "/web/src/i18n/phrases/assembled.json"}:
            with open(path, encoding="utf-8") as f:
                lost += [text for text, *_ in json.load(f) if re.sub(r"\{\d+\}", "%", text.replace("%", "%%")) not in source]
        self.assertEqual(lost, [], "these sentences were reworded: change them in web/src/i18n/phrases, too")

    def test_refusals(self):
        for path in "/storage/gone", "/nodes/n1/storage/gone/status", "/nodes/n1/storage?storage=gone":
            self.assertEqual(self.d.request("GET", path).json["msg"], {"code": "STORAGE_NOT_FOUND", "values": {"storage": "gone"}})
        reply = self.d.request("POST", "/storage", {"type": "dir", "storage": "st", "path": "a {b}"})
        self.assertEqual(reply.json["msg"], {"code": "VALUE_INVALID", "values": {
            "value": "a {b}", "property": "path", "reason": {"code": "EXPECTED_PATH", "values": {}}}})
        self.assertNotIn("msg", self.d.request("GET", "/nowhere").json)


if __name__ == "__main__":
    main()
