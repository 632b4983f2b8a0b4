#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: access
"""Every route of GET /schema with every role, over HTTPS. New routes are included automatically."""
import itertools
import json
import os
import re
import urllib.parse
from pathlib import Path

from tests.lib.api.accounts import SECRET, AccessTest, append
from tests.lib.api.https import Https
from tests.lib.api.monitoring import run_round
from tests.lib.api.sse import Listener
from tests.lib.base.harness import main, wait_until

VALUES = {"node": "n1", "storage": "st", "volume": "st:100/vm-100-disk-0.raw", "userid": "other@pve", "realm": "pve", "path": "/",
          "upid": "UPID:n1:00000001:00000001:00000001:imgdel:st:other@pve:", "password": "long enough"}
STORAGE = "/nodes/{node}/storage/{storage}"
SEE = "/storage/{storage}: Datastore.Audit or Datastore.AllocateSpace"
# The other tests take the table's word. These are from the API of Proxmox VE.
EXPECTED = {
    "any user, result filtered": ["GET /storage", "GET /nodes/{node}/storage", "GET /nodes/{node}/tasks", "GET /pools"],
    "any user": ["GET /version", "GET /nodes", "GET /nodes/{node}/scan"],
    "/storage: Datastore.Allocate": ["POST /storage", "PUT /storage/{storage}", "DELETE /storage/{storage}", "GET /nodes/{node}/scan/{kind}"],
    "/storage/{storage}: Datastore.Allocate": ["GET /storage/{storage}"],
    SEE: [f"GET {STORAGE}{rest}" for rest in ("", "/status", "/content", "/prunebackups")],
    "/storage/{storage}: Datastore.AllocateSpace": [f"POST {STORAGE}/content"],
    "/storage/{storage}: Datastore.AllocateTemplate": [f"POST {STORAGE}/upload"],
    "root only": [f"POST {STORAGE}/content/{{volume}}"],
    "/: Sys.Audit": ["GET /cluster/status"],
    "/: Sys.Modify": ["POST /nodes/{node}/ceph/pool"],
}


def value(route, name):
    spec = route["params"][name]
    if "enum" in spec:
        return spec["enum"][0]
    return VALUES.get(name, "x1") if spec["type"] == "string" else str(max(spec.get("minimum", 1), 1))


def fill(route, template):
    return re.sub(r"{(.*?)}", lambda m: value(route, m[1]), template)


def required(route):
    return {name: value(route, name) for name, spec in route["params"].items() if not spec["optional"] and f"{{{name}}}" not in route["path"]}


def title(route):
    return f"{route['method']} {route['path']}"


class Routes(AccessTest):
    def setUp(self):
        super().setUp()
        self.routes = self.d.get("/schema")["routes"]
        self.roles = {row["roleid"]: set(filter(None, row["privs"].split(","))) for row in self.d.get("/access/roles")}
        self.connections = {}
        self.d.post("/access/users", userid="other@pve")
        self.assertGreater(len(self.routes), 130)

    def of_kind(self, *kinds):
        return [route for route in self.routes if route["access"]["kind"] in kinds]

    def admits(self, client, route):
        """The query is invalid, so that no handler runs. It is parsed right after the caller has been admitted."""
        if client not in self.connections:
            self.connections[client] = client.connection()
            self.addCleanup(self.connections[client].close)
        # With /api2/json each error would end the connection.
        self.connections[client].request(route["method"], f"/api2/extjs{fill(route, route['path'])}?x=%ff", headers=client.headers)
        reply = self.connections[client].getresponse()
        body = json.load(reply)
        if body.get("status", reply.status) in (401, 403):
            return False
        self.assertIn("percent-encoded", str(body), title(route))
        return True

    def read(self, client, route):
        """The body of a GET; of an event stream, nothing."""
        connection = client.connection()
        self.addCleanup(connection.close)
        connection.request("GET", f"/api2/json{fill(route, route['path'])}?{urllib.parse.urlencode(required(route))}", headers=client.headers)
        with connection.getresponse() as reply:
            if route["access"]["kind"] == "filtered":
                self.assertEqual(reply.status, 200, title(route))
            text = "" if "event-stream" in reply.headers["Content-Type"] else reply.read().decode()
        connection.close()
        return text

    def test_privileges_are_those_of_proxmox_ve(self):
        declared = {title(route): route["permission"].split(";")[0] for route in self.routes}
        for text, names in EXPECTED.items():
            self.assertEqual({name: declared[name] for name in names}, dict.fromkeys(names, text))

    def test_no_change_is_open_to_all_users(self):
        changes = [title(r) for r in self.of_kind("user", "filtered") if r["method"] != "GET" and not r["access"]["conditional"]]
        self.assertEqual(changes, ["DELETE /access/ticket"], "only logging out needs no privilege")

    def test_every_route_with_every_role(self):
        wrong = []
        for role, privileges in self.roles.items():
            client = self.logged_in(role, f"/ {role}")
            for route in self.routes:
                access = route["access"]
                allowed = access["kind"] in ("public", "user", "filtered") or bool(privileges & set(access["any"]))
                if self.admits(client, route) != allowed:
                    wrong.append(f"{title(route)} must be {'allowed' if allowed else 'refused'} for {role}")
        self.assertEqual(wrong, [])
        print(f"      {len(self.routes)} routes, {len(self.roles)} roles")

    def test_every_route_without_a_login(self):
        client = Https(self.d)
        self.assertEqual([title(r) for r in self.routes if self.admits(client, r)], [title(r) for r in self.of_kind("public")])

    def test_every_route_with_a_token_of_root(self):
        client = self.token("root@pam", "all", privsep=0)
        self.assertEqual([title(r) for r in self.routes if not self.admits(client, r)],
                         [title(r) for r in self.routes if r["access"]["kind"] in ("root", "nodes") or not r["access"]["tokens"]])

    def test_declared_privilege_is_necessary_and_sufficient(self):
        groups = {}
        for route in self.of_kind("privilege"):
            if route["access"]["tokens"]:
                groups.setdefault((fill(route, route["access"]["path"]), *route["access"]["any"]), []).append(route)
        for i, ((path, *privileges), routes) in enumerate(groups.items()):
            append(self.d, "user.cfg", f"role:Rest{i}:{','.join(self.roles['Administrator'] - set(privileges))}:\n")
            client = self.account(f"rest{i}", f"{path} Rest{i}", *["/ Administrator"] * (path != "/"))
            self.assertEqual([title(r) for r in routes if self.admits(client, r)], [])
            for privilege in privileges:
                append(self.d, "user.cfg", f"role:{privilege}:{privilege}:\n")
                client = self.account(f"{privilege}{i}", f"{path} {privilege}", propagate=0)
                self.assertEqual([title(r) for r in routes if not self.admits(client, r)], [], privilege)

    def test_conditions_refuse_users_without_privileges(self):
        self.d.add_dir("st")
        client = self.logged_in("nobody")
        before = self.state()
        for route in self.of_kind("user"):
            if route["access"]["conditional"]:
                params = required(route)
                if "userid" in route["params"] and "{userid}" not in route["path"]:
                    params["userid"] = VALUES["userid"]
                with self.subTest(title(route)):
                    self.refused(client.request(route["method"], fill(route, route["path"]), params), 403)
        self.assertEqual(self.state(), before)

    def test_conditions_with_every_role(self):
        """The objects don't exist, so an allowed request fails later, with another status."""
        task, users, volume = "/nodes/n1/tasks/" + VALUES["upid"], "/access/users/none@pve", "/nodes/n1/storage/local/content/100/vm-100-a.raw"
        needs = {f"GET {task}/log": "Sys.Audit", f"DELETE {task}": "Sys.Modify", f"GET {users}": "Sys.Audit User.Modify",
                 f"PUT {users}": "User.Modify", f"DELETE {users}": "User.Modify", f"POST {users}/token/ci": "User.Modify",
                 "POST /access/users?userid=a@none": "User.Modify", "GET /access/permissions?userid=none@pve": "Sys.Audit",
                 "PUT /access/acl?path=/&roles=NoAccess": "Permissions.Modify", "DELETE /pools?poolid=none": "Pool.Allocate",
                 "POST /cluster/migrate?op=abort&volume=none:a": "Datastore.Allocate", "POST /nodes/n1/config/check": "Datastore.Allocate",
                 f"GET {volume}": "Datastore.Allocate", f"DELETE {volume}": "Datastore.Allocate"}
        for role, privileges in self.roles.items():
            client = self.account(role, f"/ {role}")
            self.assertEqual([call for call in needs if client.request(*call.split()).status != 403],
                             [call for call, names in needs.items() if privileges & set(names.split())], role)

    def test_every_list_is_filtered_for_every_role(self):
        self.d.add_dir("private-storage")
        self.d.done(self.d.delete(self.d.at("private-storage", "/content/" + self.d.alloc("private-storage", name="vm-100-private-task.raw"))))
        append(self.d, "user.cfg", "user:private-user@pve:1:0::::::\ngroup:private-group:::\npool:private-pool::::\n"
                                   "acl:1:/nodes/private-acl:other@pve:PVEAuditor:\n")
        shown_by = {"storage": {"Datastore.Audit", "Datastore.AllocateSpace", "Sys.Audit"}, "task": {"Sys.Audit"}, "pool": {"Pool.Audit"},
                    "user": {"User.Modify", "Sys.Audit"}, "group": {"User.Modify", "Sys.Audit", "Group.Allocate"},
                    "acl": {"Sys.Audit", "Permissions.Modify"}}
        for role, privileges in self.roles.items():
            client = self.account(role, f"/ {role}")
            routes = self.of_kind("filtered") if privileges else self.of_kind("filtered", "user", "public")
            seen = {kind: title(route) for route in routes if route["method"] == "GET"
                    for kind in re.findall(rf"private-({'|'.join(shown_by)})", self.read(client, route))}
            expected = {kind for kind, needed in shown_by.items() if needed & privileges}
            optional = {"storage"} & expected if "Datastore.Audit" not in privileges else set()  # a task may name its storage
            self.assertEqual(set(seen) | optional, expected, f"{role}: {seen}")


def is_about_the_cluster(route):
    """Not the ACLs, which name what they hide, nor what asks other hosts. The events are read apart."""
    return (route["method"] == "GET" and not re.search("^/access|^/events$|/scan/", route["path"])
            and not {"hostname", "url"} & set(route["params"]))


class Hidden(AccessTest):
    """Calls the handler of each GET route, with each value that the scene has for its parameters."""
    STORAGE, GUEST = r"vault|55555", r"payroll|\b47110\b"  # 55555 has its only disk on the storage

    def setUp(self):
        super().setUp()
        self.routes = [r for r in self.d.get("/schema")["routes"] if is_about_the_cluster(r)]
        self.clients = {"auditor": self.account("auditor", "/ PVEAuditor,PVEVMAdmin,PVESysAdmin", "/storage/vault NoAccess", "/vms/47110 NoAccess"),
                        "admin": self.account("admin", "/ Administrator", "/storage/vault NoAccess", "/vms/47110 NoAccess"),
                        "nobody": self.account("nobody")}
        self.connections = {}
        self.events = {name: Listener(client) for name, client in self.clients.items()}
        self.addCleanup(lambda: [events.close() for events in self.events.values()])
        self.build_scene()

    def move(self, volid, target):
        upid = self.d.post(self.d.at(volid.split(":")[0], f"/content/{volid}/move"), **{"target-storage": target})
        self.d.done(upid)
        return upid

    def build_scene(self):
        for storage in "st", "vault":
            self.d.add_dir(storage, content="images,iso,backup", shared=1)
        own, foreign, stray = self.d.alloc("st", 100), self.d.alloc("st", 47110), self.d.alloc("vault", 55555)
        guests = Path(self.root, "etc/pve/nodes/n1/qemu-server")
        guests.mkdir(parents=True)
        (guests / "100.conf").write_text(f"name: web\nscsi0: {own}\nscsi1: {self.d.alloc('vault', 100)}\nscsi2: vault:100/vm-100-gone.raw\n")
        (guests / "47110.conf").write_text(f"name: payroll\nscsi0: {foreign}\nscsi1: st:47110/vm-47110-gone.raw\nscsi2: {own}x\n")
        for storage, vmid in ("st", 47110), ("vault", 55555):
            Path(self.d.path(f"{storage}:backup/vzdump-qemu-{vmid}-2026_01_01-10_00_00.vma")).touch()
            Path(self.d.path(f"{storage}:{vmid}/vm-{vmid}-damaged.qcow2")).write_text("damaged")
        tasks = [self.move(self.d.alloc(source, vmid), target) for source, vmid, target in (("st", 101, "vault"), ("vault", 102, "st"))]
        tasks += [self.d.delete(self.d.at(s, "/content/" + self.d.alloc(s, vmid))) for s, vmid in (("st", 100), ("st", 47110), ("vault", 55555))]
        for upid in tasks:
            self.d.done(upid)
        self.d.post(self.d.at("st", "/share"), volume=foreign)
        self.d.post(self.d.at("vault", "/activate"), volume=stray)
        self.d.post("/pools", poolid="lab")
        self.d.put("/pools/lab", storage="st,vault", vms="100,47110")
        self.d.put("/cluster/guests/policy", order="100,47110")
        self.lock = self.root + "/etc/pve/priv/lock/storage-vault"
        os.makedirs(self.lock)
        self.d.put("/cluster/monitor", always=1, delay=0)
        run_round(self.d)
        volumes = [own, foreign, stray]
        self.values = {"storage": ["st", "vault"], "volume": volumes, "file": list(map(self.d.path, volumes)), "upid": tasks, "poolid": ["lab"],
                       "guest": ["100", "47110"], "vmid": ["47110"], "target": ["n1"], "to": ["local"], "source": ["all"], "limit": ["500"],
                       "details": ["guest,holders,snapshots"], "prune-backups": ["keep-last=1"]}

    def calls(self, route):
        """Each combination of the required parameters, alone and with each optional one."""
        def choices(name):
            return self.values.get(name) or (["1"] if route["params"][name]["type"] == "boolean" else [value(route, name)])
        needed = [name for name, spec in route["params"].items() if not spec["optional"]]
        optional = [name for name, spec in route["params"].items() if spec["optional"] and (name in self.values or spec["type"] == "boolean")]
        for names in needed, *([*needed, name] for name in optional):
            for values in itertools.product(*map(choices, names)):
                yield dict(zip(names, values))

    def ask(self, client, route, params):
        """The body; that of an error without what the caller has sent itself."""
        path = re.sub(r"{(.*?)}", lambda m: urllib.parse.quote(params[m[1]], safe=""), route["path"])
        query = {name: text for name, text in params.items() if f"{{{name}}}" not in route["path"]}
        if client not in self.connections:
            self.connections[client] = client.connection()
            self.addCleanup(self.connections[client].close)
        # With /api2/json each error would end the connection.
        self.connections[client].request("GET", f"/api2/extjs{path}?{urllib.parse.urlencode(query)}", headers=getattr(client, "headers", {}))
        text = self.connections[client].getresponse().read().decode(errors="replace")
        for word in re.findall(f"{self.STORAGE}|{self.GUEST}", " ".join(params.values())) if text.startswith('{"success":0') else ():
            text = text.replace(word, "")
        return text

    def shown(self, client, pattern):
        found = {}
        for route in self.routes:
            if route["path"].endswith("/download"):  # it would wait for the lock
                os.rmdir(self.lock)
            for params in self.calls(route):
                if match := re.search(f".{{0,60}}({pattern}).{{0,60}}", self.ask(client, route, params)):
                    found[title(route)] = match[0]
            os.makedirs(self.lock, exist_ok=True)
        return found

    def test_no_answer_names_a_hidden_storage_or_guest(self):
        self.maxDiff, both = None, f"{self.STORAGE}|{self.GUEST}"
        self.assertGreater(len(self.shown(self.d, both)), 25, "the scene has them in many answers")
        self.assertEqual(self.shown(self.clients["auditor"], both), {})
        self.assertEqual(self.shown(self.clients["nobody"], both), {})
        self.assertEqual(self.shown(self.clients["admin"], self.STORAGE + "|payroll"), {})  # Datastore.Allocate covers all volumes

        self.d.add_dir("last")
        for name in "auditor", "admin":
            self.events[name].expect("storage", storage="last")
            self.assertIn("task", dict(self.events[name].seen))
            pattern = both if name == "auditor" else self.STORAGE
            self.assertFalse([e for e in self.events[name].seen if re.search(pattern, json.dumps(e))], name)

        self.d.stop()
        self.start_daemon()
        self.assertNotRegex(str(Https(self.d, token="auditor@pve!all=" + SECRET).get("/nodes/n1/tasks")), both)

    def test_a_running_task_does_not_name_a_hidden_storage(self):
        volid = self.d.alloc("st", 103)
        upid = self.d.post(self.d.at("st", f"/content/{volid}/move"), **{"target-storage": "vault"})
        status = self.d.task(upid) + "/status"
        wait_until(lambda: "'alloc' on vault" in self.d.get(status).get("step", ""), "the move waits for its target")
        auditor = Https(self.d, token="auditor@pve!all=" + SECRET)
        self.assertEqual(auditor.get(status)["status"], "running")
        self.connections.clear()
        self.routes = [r for r in self.routes if "{storage}" not in r["path"] and re.search("tasks|status|work", r["path"])]
        self.values["upid"] = [upid]
        self.assertEqual(self.shown(auditor, self.STORAGE), {})

    def test_the_rest_is_still_shown(self):
        auditor, admin = self.clients["auditor"], self.clients["admin"]
        self.assertEqual([(g["id"], g["volumes"]) for g in auditor.get("/nodes/n1/guests")], [("100", self.values["volume"][:1])])
        self.assertEqual([(m["volume"], "to" in m) for m in auditor.get("/nodes/n1/moves")], [("st:101/vm-101-disk-0.raw", False)])
        tasks = auditor.request("GET", "/nodes/n1/tasks").json
        self.assertEqual(([t["upid"] for t in tasks["data"]], tasks["total"]), (self.values["upid"][2::-2], 2))
        self.assertEqual([(p["storage"], p["vms"]) for p in auditor.get("/pools")], [("st", "100")])
        self.assertEqual(admin.content("st"), self.d.content("st"))
        bob = self.account("bob", "/storage/st PVEDatastoreAdmin", "/storage/vault PVEDatastoreAdmin", "/vms/100 PVEVMUser")
        self.assertEqual(bob.get("/nodes/n1/moves"), self.d.get("/nodes/n1/moves"))
        self.assertEqual([g["name"] for g in bob.get("/nodes/n1/guests")], ["web"])

    def test_storages_that_only_resemble_something_hidden_are_shown(self):
        append(self.d, "user.cfg", "acl:1:/vms/47110:admin@pve:NoAccess:\n")
        admin, names = self.clients["admin"], ["below", "beside", "storage-vault", "vm-47110-pool"]
        for name, path in zip(names, ("srv/storage/vault/fast", "mnt/pve/vault/sub", "third", "fourth")):
            self.d.add_dir(name, f"{self.tmp}/{path}")
        with open(self.d.config, "a", encoding="ascii") as f:
            f.write(f"\nnfs: filer\n\tserver 127.0.0.1\n\texport /storage/vault\n\tpath {self.tmp}/filer\n\tdisable\n")
        wait_until(lambda: "filer" in str(self.d.get("/storage")), "it is defined")
        for path in "/storage", "/nodes/n1/storage", "/cluster/storages":
            self.assertEqual({row["storage"] for row in self.d.get(path)} - {row["storage"] for row in admin.get(path)}, {"vault"}, path)
        self.assertEqual(admin.get("/storage/filer"), self.d.get("/storage/filer"))
        for name in names:
            volid = self.d.alloc(name)
            self.assertEqual(admin.get(admin.at(name, "/path"), volume=volid)["path"], self.d.path(volid))
            self.assertEqual(admin.get(admin.at(name, "/content/" + volid))["path"], self.d.path(volid))

    def test_long_answers_and_names_that_are_not_utf8(self):
        guests = Path(self.root, "etc/pve/nodes/n1/qemu-server")
        for vmid in range(1000, 1900):
            (guests / f"{vmid}.conf").write_bytes(b"name: caf\xe9\nscsi0: st:%d/vm-%d-disk-0.raw\nargs: -kernel /caf\xe9\n" % (vmid, vmid))
        whole, shown = (client.request("DELETE", "/storage/st", {"dry-run": 1}) for client in (self.d, self.clients["admin"]))
        self.assertGreater(len(shown.body), 65536)
        whole = json.loads(whole.body.decode(errors="replace"))["data"]
        self.assertEqual(shown.data, {**whole, "guests": [g for g in whole["guests"] if g["vmid"] != 47110]})
        self.assertEqual([len(client.get("/nodes/n1/guests", layers=0)) for client in (self.d, self.clients["auditor"])], [902, 901])

    def test_affects_needs_the_right_to_see_the_guest(self):
        append(self.d, "user.cfg", "role:Look:Sys.Audit,Datastore.Audit:\n")
        client = self.account("look", "/ Look", "/vms/100 PVEAuditor")
        for path in "/nodes/n1/doctor", "/cluster/problems":
            self.assertEqual([{g["vmid"] for row in c.get(path, affects=1) for g in row.get("affects", ())} for c in (self.d, client)],
                             [{100, 47110}, {100}], path)

    def test_a_hidden_storage_looks_like_none(self):
        append(self.d, "user.cfg", "acl:1:/storage/absent:auditor@pve:NoAccess:\n")
        differing = []
        for route, name in itertools.product(self.routes, ("nobody", "auditor")):
            for params in (p for p in self.calls(route) if "vault" in p.get("storage", "") + p.get("volume", "")):
                text = self.ask(self.clients[name], route, {key: text.replace("vault", "absent") for key, text in params.items()})
                if text.replace("absent", "") != self.ask(self.clients[name], route, params):
                    differing.append((name, title(route), text))
        self.assertEqual(differing, [])


if __name__ == "__main__":
    main()
