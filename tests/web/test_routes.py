#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Each route that changes something is used by a page, or is listed here with its reason. Reads the sources; needs no browser."""
import json
import re
import unittest
from pathlib import Path

from tests.lib.base.harness import BUILD, REPO, main

STORAGE = "/nodes/{}/storage/{}"

WITHOUT_A_PAGE = {
    "hooks, units, the plugin for Proxmox VE and joining nodes call it, not people": [
        "POST /nodes/{}/ha-adopt", "POST /nodes/{}/ha-gate", "POST /nodes/{}/ha-shutdown", "POST /nodes/{}/migrate",
        f"POST {STORAGE}/chain", f"POST {STORAGE}/handoff", f"POST {STORAGE}/release",
        f"POST {STORAGE}/room", f"DELETE {STORAGE}/room", f"POST {STORAGE}/prepare-merge", f"POST {STORAGE}/prepare-rollback",
        f"POST {STORAGE}/announce-change", "POST /nodes/{}/guests/copy",
        "POST /cluster/config/admit/{}", "POST /cluster/config/nodes/{}", "POST /nodes/{}/guests/hook", "POST /storage/{}/announce"],
    "a page reaches the same end by another route": [
        "PUT /pools/{}", "DELETE /pools/{}", "POST /cluster/vgs", "POST /cluster/ha/resources/{}/stop", f"POST {STORAGE}/partial",
        f"POST {STORAGE}/upload", "DELETE /cluster/multipath/{}"],
    "it takes a socket or a file on the node, or SSH to another machine": [
        f"POST {STORAGE}/export", f"POST {STORAGE}/import", "POST /cluster/config/qdevice", "POST /cluster/config/qdevice/request",
        "POST /nodes/{}/qemu/{}/export", "POST /cluster/fence-logins/{}", "PUT /cluster/fence-logins/{}"],
    "it belongs to the commands of the setup pages": ["POST /cluster/readiness", "POST /cluster/ha/enable"],
    "it takes effect only when root restarts the daemon": ["PUT /nodes/{}/daemon-options"],
    "it follows the editing of a file by hand": [
        "POST /cluster/config/reload", "POST /nodes/{}/config/check", "POST /nodes/{}/monitor/check"],
    "it overrides a safeguard or repairs a disaster, with docs/howto/operate.md at hand": [
        "PUT /cluster/config/quorum", "POST /cluster/config-backup", "POST /cluster/config/certificates", "POST /cluster/vgs/{}/accept",
        f"POST {STORAGE}/share", f"POST {STORAGE}/unshare",
        f"POST {STORAGE}/finish-merge"],
    "it belongs to installing packages on the nodes": [
        "DELETE /cluster/config/qdevice", "POST /cluster/vgs/{}/protect"],
    "the copy is there for clients of Proxmox VE; pages move and clone": [f"POST {STORAGE}/content/{{}}"],
    "its answer is for virsh, as storaged does not create guests": ["POST /nodes/{}/guests/disk-xml"],
    "it is needed once, for a guest whose agent does harm, with docs/howto/backup.md at hand": ["PUT /nodes/{}/qemu/{}/options"],
    "pages set the bandwidth limit when they start a task": ["PUT /nodes/{}/tasks/{}"],
}

# Calls whose method or path is an argument: the file below web/src/views, and the text there that makes the call.
COMPUTED = {
    "DELETE /access/tfa/{}/{}": ("access/factors.tsx", "method: 'DELETE'"),
    "POST /cluster/lun-setups/{}": ("lun-wizard/unfinished.tsx", "mutate('POST')"),
    "POST /cluster/separate/{}/plan": ("separate/begin.tsx", "/plan`"),
    "POST /nodes/{}/scan/{}": ("add/scan-field.tsx", "/scan/${scan.kind}`"),
    f"POST {STORAGE}/content/{{}}/move": ("move/move.tsx", "/move`"),
    f"POST {STORAGE}/download-url": ("storage/upload-dialog.tsx", "/download-url`"),
    f"DELETE {STORAGE}/content/{{}}": ("storage/remove-volume.tsx", "'DELETE'"),
    f"PUT {STORAGE}/partial": ("storage/uploads.ts", "method: 'PUT'"),
    f"POST {STORAGE}/partial-rest": ("storage/uploads.ts", "/partial-rest`"),
    **{f"{method} /cluster/fence/{{}}": ("node/fencing.tsx", f"'{method}'") for method in ("POST", "DELETE")},
    **{f"{method} /cluster/luns/{{}}": ("san/lun-actions.tsx", f"startJob('{method}'") for method in ("PUT", "DELETE")},
    **{f"POST /cluster/separate/{{}}/{step}": ("separate/next-step.tsx", "/${command}`") for step in ("move", "detach", "verify")},
    **{f"POST /cluster/separate/{{}}/{step}": ("separate/endings.tsx", f"'{step}'") for step in ("abort", "isolate")},
}

SOURCES = {path: path.read_text() for path in Path(REPO, "web/src").rglob("*.ts*") if not path.name.endswith((".test.ts", "openapi.ts"))}
TERM = r"(?:path)?`[^`]*`|'[^']*'|[\w.]+(?:\([^()]*\))?"
SUM = rf"(?:{TERM})(?:\s+\+\s+(?:{TERM}))*"
CALL = rf"\brequest(?:<[^(]*>)?\(\s*'(POST|PUT|DELETE)',\s*({SUM})"
VOLUME_TASK = r"\bvolumeTask\([^;]*?'(POST|PUT|DELETE)',\s*'([\w-]+)'"


def evaluate(expression, source):
    """The path that strings and constants add up to, with {} for each encoded value and ? for what is unknown."""
    def value(term):
        if term.startswith("path`"):
            return re.sub(r"\$\{.*?\}", "{}", term[5:-1])
        if term[0] in "`'":
            return re.sub(r"\$\{(.*?)\}", lambda inner: evaluate(inner[1], source), term[1:-1])
        if term.endswith(".route"):  # of a storage's page
            return STORAGE
        definition = rf"const {re.escape(term.partition('(')[0])} =\s+(?:\([^()]*\) =>\s+)?({SUM});"
        found = re.findall(definition, source) or [one for text in SOURCES.values() for one in re.findall("export " + definition, text)]
        return evaluate(found[0], source) if len(set(found)) == 1 else "?"
    return "".join(map(value, re.findall(TERM, expression))).replace("/nodes/localhost/", "/nodes/{}/")


def changing_routes():
    """Without those that only other nodes may call."""
    paths = json.loads(Path(BUILD, "openapi.json").read_text())["paths"]
    return {f"{method.upper()} {re.sub('{.*?}', '{}', path)}" for path, methods in paths.items() for method, route in methods.items()
            if method != "get" and route["x-permission"] != "nodes of the cluster"}


class Routes(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.routes = changing_routes()
        self.listed = {route for routes in WITHOUT_A_PAGE.values() for route in routes}
        self.used = {f"{method} {evaluate(path, source)}" for source in SOURCES.values() for method, path in re.findall(CALL, source)}
        self.used |= {f"{method} {STORAGE}/{name}" for source in SOURCES.values() for method, name in re.findall(VOLUME_TASK, source)}
        self.used |= {route for route, (file, text) in COMPUTED.items() if text in SOURCES[Path(REPO, "web/src/views", file)]}

    def test_each_has_a_page_or_a_reason(self):
        self.assertEqual(sorted(self.routes - self.used - self.listed), [])

    def test_no_reason_is_outdated(self):
        self.assertEqual(sorted(self.listed - (self.routes - self.used)), [])

    def test_pages_call_only_routes_that_exist(self):
        self.assertEqual(sorted(route for route in self.used - self.routes if "?" not in route), [])


if __name__ == "__main__":
    main()
