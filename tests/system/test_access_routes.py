#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Every route of GET /schema with every role, over HTTPS. New routes are included automatically."""
import json
import os
import re
import sys
import urllib.parse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
from accounts import AccessTest, append
from harness import main
from https import Https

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
        self.assertEqual([title(r) for r in self.of_kind("user", "filtered") if r["method"] != "GET" and not r["access"]["conditional"]], [])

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


if __name__ == "__main__":
    main()
