#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The OpenAPI document is valid and complete, and real answers match it. Other tests check theirs with openapi.watch()."""
import contextlib
import json
import os
import pathlib
import random
import re
import unittest

from tests.lib.api import notation, openapi
from tests.lib.api.accounts import account
from tests.lib.api.https import HTTPS_ARGS
from tests.lib.base.harness import BUILD, REPO, DaemonTest, main, run

ANSWERS = pathlib.Path(REPO, "storaged")
VALIDATOR = os.path.join(REPO, "tests/clients/node_modules/.bin/validate-api")


class Document(DaemonTest):
    wants_daemon = False

    @unittest.skipUnless(os.path.exists(VALIDATOR), "run `npm ci` in tests/clients")
    def test_public_validator_accepts_it(self):
        self.assertTrue(run(VALIDATOR, openapi.DOCUMENT, timeout=300).json["valid"])

    def test_operation_ids_are_unique(self):
        self.assertEqual(len({op["operationId"] for op in openapi.routes().values()}), len(openapi.routes()))

    def test_every_route_has_a_described_answer(self):
        self.assertEqual(set(openapi.routes()), set(notation.read(ANSWERS).routes), "the route tables, and the *.answers files")

    def test_the_built_manual_has_every_route(self):
        page = pathlib.Path(BUILD, "docs/reference/api.md").read_text(encoding="utf-8")
        self.assertCountEqual(re.findall(r"^### `(\w+) (.+)`$", page, re.M), list(openapi.routes()))

    def test_it_needs_no_daemon(self):
        status, body = run(f"{BUILD}/storaged", "--root", self.root, "--once", "GET", "/openapi.json").out.split("\n", 1)
        self.assertEqual((status, json.loads(body)["openapi"]), ("200", "3.1.0"))

    def test_wrong_answers_are_noticed(self):
        row = {"name": "a", "waiting": 0}
        openapi.check("GET", "/cluster/locks", {"data": [row]})
        for wrong in (None, [{"name": "a"}], [{**row, "local": True}], [{**row, "waiting": "0"}], [{**row, "more": 1}]):
            self.assertRaises(AssertionError, openapi.check, "GET", "/cluster/locks", {"data": wrong})

    def parse(self, text):
        pathlib.Path(self.tmp, "a.answers").write_text(text)
        return notation.read(pathlib.Path(self.tmp))

    def test_mistakes_in_the_notation_name_their_line(self):
        for text in ("A = { a int }", "A = B", "A = int A = int", "A = {", "GET / -> int GET / -> int", "A = { ...A }", "A = int B = { ...A }"):
            self.assertRaisesRegex(notation.NotationError, "a.answers:2: ", self.parse, "\n" + text)

    def test_fuzzed_notation_fails_cleanly(self):
        words, dice = 'A = { a , b ? : ( int | "x" ) [] ; ... } B = { ...A c : map < A > } GET , PUT /a -> B + total'.split(), random.Random(1)
        self.parse(" ".join(words))
        for _ in range(500):
            with contextlib.suppress(notation.NotationError):
                self.parse(" ".join(dice.choice(["", *words]) if dice.random() < 0.05 else word for word in words))


class RealAnswers(DaemonTest):
    daemon_args = HTTPS_ARGS

    def setUp(self):
        super().setUp()
        openapi.watch(self.d)
        self.store = self.d.add_dir("st", content="images,backup", prune_backups="keep-last=1")
        self.volume = self.d.alloc("st", format="qcow2")
        pathlib.Path(self.store, "dump/vzdump-qemu-100-2020_01_01-10_00_00.vma").touch()

    def test_served_document_has_the_routes_of_the_daemon(self):
        served = account(self.d, "ann").request("GET", "/openapi.json").json
        self.assertEqual({(method.upper(), path) for path, item in served["paths"].items() for method in item},
                         {(route["method"], route["path"]) for route in self.d.get("/schema")["routes"]})

    def test_everything_that_one_node_can_read(self):
        """Ceph, LUNs and the backups of libvirt guests have tests of their own."""
        self.d.put("/storage/st", content="images,backup,import")
        pathlib.Path(self.store, "import").mkdir(exist_ok=True)
        pathlib.Path(self.store, "import/a.ovf").write_text("<Envelope><VirtualSystem><VirtualHardwareSection/></VirtualSystem></Envelope>")
        admin = openapi.watch(account(self.d, "ann", "/ Administrator"))
        self.d.post("/access/groups", groupid="ops")
        self.d.post("/pools", poolid="lab")
        self.d.put("/pools", poolid="lab", storage="st")
        upid = admin.post(self.d.at("st", "/snapshot"), volume=self.volume, snapname="one")
        admin.done(upid)
        admin.post(self.d.at("st", "/activate"), volume=self.volume)
        values = {"node": "n1", "storage": "st", "volume": self.volume, "upid": upid, "userid": "ann@pve", "tokenid": "all", "groupid": "ops",
                  "roleid": "PVEAuditor", "poolid": "lab", "realm": "pve", "timeframe": "hour"}
        elsewhere = re.compile(r".*/ceph/.*|/cluster/config/join|.*/(layers|guests/restore|guests/backup-definition)")
        for (method, path), operation in openapi.routes().items():
            required = {p["name"]: p["in"] for p in operation["parameters"] if p["required"]}
            is_json = operation["responses"]["200"].get("content", {}).get("application/json")
            if (method, path) == ("GET", "/nodes/{node}/move"):
                pathlib.Path(file := self.tmp + "/disk.raw").write_bytes(bytes(1 << 20))
                self.assertTrue(self.d.get("/nodes/n1/move", file=file))
                self.assertEqual(admin.request("GET", "/nodes/n1/move", {"file": file}).status, 403)
            elif method == "GET" and is_json and not elsewhere.fullmatch(path) and required.keys() <= values.keys():
                values["volume"] = "st:import/a.ovf" if path.endswith("/import-metadata") else self.volume
                with self.subTest(path):
                    client = self.d if "root" in operation["x-permission"] or "nodes of" in operation["x-permission"] else admin
                    client.get(path.format(**values), **{name: values[name] for name, place in required.items() if place == "query"})

    def test_changes_of_volumes(self):
        def change(method, name, **params):
            return self.d.call(method, self.d.at("st", name), volume=self.volume, sync=1, **params)

        change("PUT", "/resize", size="2M")
        for method, name in (("POST", "/snapshot"), ("POST", "/rollback"), ("DELETE", "/snapshot")):
            change(method, name, snapname="one")
        for name in ("/activate", "/deactivate"):
            change("POST", name)
        self.d.post(self.d.at("st", f"/content/{self.volume}"), target="st", sync=1)
        for name, params in (("/rename", {"vmid": 101}), ("/template", {}), ("/clone", {"vmid": 102})):
            self.volume = change("POST", name, **params)
        self.d.put(self.d.at("st", "/content/" + self.d.volids("st", content="backup")[0]), notes="keep", protected=1)
        self.d.content("st")
        self.d.done(self.d.delete(self.d.at("st", "/prunebackups"), prune_backups="keep-last=1"))
        self.d.delete(self.d.at("st", f"/content/{self.volume}"), sync=1)

    def test_changes_of_storages(self):
        self.d.post("/nodes/n1/config/check", text="dir: a\n\tunknown 1\n")
        self.d.post("/nodes/n1/identity", storage="st")
        self.d.post("/nodes/n1/keys", action="check")
        self.d.post(self.d.at("st", "/repair"))
        self.d.put("/storage/st", disable=1)
        self.d.get("/nodes/n1/storage", format=1)
        self.d.delete("/storage/st")


if __name__ == "__main__":
    main(namespace=True)
