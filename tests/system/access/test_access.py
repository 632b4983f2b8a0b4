#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Users, tokens, groups, roles, ACLs and pools, and what they allow on storages, volumes and tasks."""
import concurrent.futures
import os
import re

from tests.lib.api import openapi
from tests.lib.api.accounts import PASSWORD, AccessTest, append
from tests.lib.api.https import Https
from tests.lib.base.harness import BUILD, REPO, main, run, wait_until

BACKUP = "st:backup/vzdump-qemu-{}-2020_01_0{}-10_00_00.vma"


def column(rows, key):
    return sorted(row[key] for row in rows)


class Objects(AccessTest):
    def pvesm(self, line, *more):
        return self.d.pvesm(*line.split(), *more)

    def populate(self):
        self.d.add_dir("fast")
        self.pvesm("group add ops --comment", "on call: 100% Zoë")
        self.pvesm("user add ann@pve --groups ops --firstname Ann --email ann@example.org --password", PASSWORD)
        self.pvesm("role add Look -privs", "Sys.Audit Datastore.Audit")
        self.pvesm("pool add lab")
        self.pvesm("pool add lab/inner")
        self.pvesm("pool modify lab --storage fast --vms 100,101")
        token = self.pvesm("user token add ann@pve ci --comment nightly").out.strip()
        self.pvesm("acl modify /storage/fast/ -user ann@pve -group ops -token ann@pve!ci -role Look")
        self.pvesm("acl modify /pool/lab --users ann@pve --roles PVEPoolUser --propagate 0")
        return token

    def test_commands_write_the_file_of_proxmox_ve(self):
        self.assertRegex(self.populate(), r"^ann@pve!ci=[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$")
        self.assertEqual(self.cluster_file(), "user:ann@pve:1:0:Ann::ann@example.org:::\ntoken:ann@pve!ci:0:1:nightly:\nuser:root@pam:1:0::::::\n\n"
                         "group:ops:ann@pve:on call%3A 100%25 Zo%C3%AB:\n\npool:lab::100,101:fast:\npool:lab/inner::::\n\n"
                         "role:Look:Datastore.Audit,Sys.Audit:\n\nacl:0:/pool/lab:ann@pve:PVEPoolUser:\n"
                         "acl:1:/storage/fast:@ops,ann@pve,ann@pve!ci:Look:\n")
        for command, row in {"user list --full": "ann@pve 1 never Ann ann@example.org ops", "token list ann@pve": "ci 1 never nightly",
                             "group list": "ops on call: 100% Zoë ann@pve", "role list": "Look 0 Datastore.Audit,Sys.Audit",
                             "acl list": "/storage/fast token ann@pve!ci Look 1", "pool list": "lab fast 100,101",
                             "user permissions ann@pve": "/vms/100 Pool.Audit 0",
                             "token permissions ann@pve ci": "/storage/fast Sys.Audit 1"}.items():
            self.assertIn(row.split(), map(str.split, self.pvesm(command).lines))

    def test_a_mistyped_date_loses_no_other_line(self):
        lines = ["user:ann@pve:1:2099-01-31::::::", "token:ann@pve!ci:0:1::", "acl:1:/storage:ann@pve!ci:PVEAuditor:",
                 "token:root@pam!ci:never:1::", "acl:1:/vms:root@pam!ci:PVEAuditor:"]
        append(self.d, "user.cfg", "\n".join(lines) + "\n")
        self.pvesm("group add ops")
        self.assertLessEqual(set(lines), set(self.cluster_file().splitlines()))
        self.assertEqual(self.token("root@pam", "ci").get("/access/permissions"), {})

    def test_only_root_sets_its_second_factor_keys(self):
        admin = self.account("admin", "/ Administrator")
        self.denied(admin, "PUT", "/access/users/root@pam", {"keys": "GEZDGNBVGY3TQOJQ"}, "only root@pam")
        admin.put("/access/users/root@pam", keys="x", comment="as a form sends it")

    def test_only_root_backs_up_and_restores(self):
        for client in self.account("admin", "/ Administrator"), self.token("root@pam", "all", privsep=0):
            for method in "GET", "POST":
                self.assertEqual(client.request(method, "/cluster/config-backup").status, 403)
        self.assertEqual(self.account("ann", "/ PVEAuditor").get("/cluster/work"), [])
        self.denied(self.account("bob", "/storage Administrator"), "GET", "/cluster/work")

    def test_answers_have_the_types_that_clients_expect(self):
        self.populate()
        os.makedirs(os.path.join(self.root, "etc/pve/nodes/n1/lxc"))
        append(self.d, "nodes/n1/lxc/101.conf", "")
        for path in ("/access", "/access/users?full=1", "/access/users/ann@pve", "/access/users/ann@pve/token", "/access/users/ann@pve/token/ci",
                     "/access/groups", "/access/groups/ops", "/access/roles", "/access/roles/Look", "/access/acl", "/access/permissions",
                     "/pools", "/pools?poolid=lab/inner", "/pools/lab"):
            reply = self.d.request("GET", path)
            openapi.check("GET", path, reply.json)
            self.assertNotRegex(reply.body, b"true|false|null")
        for method, params in ("POST", {}), ("PUT", {"regenerate": 1}), ("DELETE", None):
            openapi.check(method, "/access/users/ann@pve/token/t2", self.d.request(method, "/access/users/ann@pve/token/t2", params).json)
        self.assertEqual(column(self.d.get("/pools/lab")["members"], "id"), ["lxc/101", "storage/n1/fast"])
        self.assertEqual(self.d.get("/pools", poolid="lab", type="lxc"), [self.d.get("/pools/lab", type="lxc")])
        self.assertEqual(self.d.get("/access/users", enabled=0), [])

    def test_terraform_finds_its_user_and_the_privileges_for_guests(self):
        self.assertEqual(column(self.logged_in("plain").get("/access/users", full=1), "userid"), ["plain@pve"])
        has = self.logged_in("tf", "/ Administrator").get("/access/permissions", userid="tf@pve", path="/")["/"]
        self.assertEqual({has[p] for p in ("VM.Allocate", "VM.Config.Cloudinit", "VM.Migrate", "Pool.Allocate", "Sys.Modify", "SDN.Use")}, {1})

    def test_deleting_an_object_deletes_its_rights(self):
        self.populate()
        full = self.cluster_file()
        for commands, name in ((["token delete ann@pve ci"], "!ci"), (["group delete ops"], "ops"), (["role delete Look"], "Look"),
                               (["pool delete lab/inner", "pool modify lab --delete --vms 100,101 --storage fast", "pool delete lab"], "lab"),
                               (["acl delete /pool/lab --users ann@pve --roles PVEPoolUser"], "PVEPoolUser"),
                               (["remove fast"], "fast"), (["user delete ann@pve"], "ann")):
            os.unlink(os.path.join(self.root, "etc/pve/user.cfg"))
            append(self.d, "user.cfg", full)
            for command in commands:
                self.pvesm(command)
            self.assertNotIn(name, self.cluster_file())
        self.assertNotIn("ann", self.cluster_file("priv/shadow.cfg") + self.cluster_file("priv/token.cfg"))

    def test_modify_replaces_or_appends(self):
        self.populate()
        self.pvesm("group add dev")
        for options, groups in ("--groups dev --append", ["dev", "ops"]), ("--comment x", ["dev", "ops"]), ("--groups dev", ["dev"]):
            self.pvesm("user modify ann@pve " + options)
            self.assertEqual(self.d.get("/access/users/ann@pve")["groups"], groups)
        self.pvesm("role modify Look --privs Pool.Audit")
        self.pvesm("role modify Look --privs VM.Audit --append")
        self.assertEqual(self.d.get("/access/roles/Look"), {"Pool.Audit": 1, "VM.Audit": 1})
        self.pvesm("pool modify lab/inner --vms 100 --allow-move")
        self.assertEqual([row["vms"] for row in self.d.get("/pools")], ["101", "100"])
        comment = " x:\nacl:1:/:ann@pve:Administrator: "
        self.pvesm("group modify ops --comment", comment)
        self.assertEqual(self.d.get("/access/groups/ops")["comment"], comment)

    def test_invalid_input_changes_nothing(self):
        self.populate()
        before = self.state()
        for command, text in {
                "user add ann@pve": "already exists", "user add bob": "invalid user id", "user add a,ann@pve": "invalid user id",
                "user add a:b@pve": "invalid user id", f"user add {'x' * 61}@pve": "at most 64", "user add bob@none": "realm 'none'",
                "user add bob@pve --password short": "password", "user add bob@pve --password longenough --groups no": "group 'no' does not",
                "user modify ann@pve --email a:b@c": "invalid email", "user modify ann@pve --keys a:b": "invalid keys",
                "user modify ann@pve --expire=-1": "expire", "user delete bob@pve": "does not exist", "user delete root@pam": "can't be deleted",
                "token add ann@pve c": "invalid token name", "token add ann@pve ci": "already exists", "token add bob@pve ci": "does not exist",
                "group add a,b": "invalid group name", "role add pveMine": "'PVE'", "role add R --privs Sys.Nope": "invalid privilege",
                "role delete NoAccess": "built in", "role modify PVEAuditor --privs Sys.Modify": "built in",
                "acl modify /storages --roles Look --users ann@pve": "invalid ACL path", "acl modify / --roles Look": "at least one",
                "acl modify / --roles Look,No --users ann@pve": "role 'No' does not", "acl delete / --roles Look --users an@pve": "does not exist",
                "pool add a/b": "parent pool 'a'", "pool add lab/inner/c/d": "three levels", "pool delete lab": "not empty",
                "pool modify lab/inner --vms 100": "allow-move", "pool modify lab --storage no": "does not exist"}.items():
            with self.subTest(command):
                self.cli_refused(self.d.pvesm(*command.split(), check=False), text=text)
        self.assertEqual(self.state(), before)

    # Guarantee: access
    def test_unknown_lines_survive_a_change(self):
        kept = ["# ask Ann first", "role:Old:Sys.Audit,VM.Monitor:", "acl:1:/:@gone,gone@pve:PVEAdmin:", "quota:ann@pve:10:"]
        append(self.d, "user.cfg", "\r\n".join(kept))
        self.pvesm("group add ops")
        self.assertEqual([line for line in self.cluster_file().splitlines() if line in kept], kept)
        self.assertRegex(self.d.log, r"user.cfg:\d+: invalid or unknown line")
        self.pvesm("acl delete / --groups gone --roles PVEAdmin")
        append(self.d, "priv/shadow.cfg", "gone:$5$salt$hash:\n")
        self.pvesm("user add gone@pve")
        self.assertEqual(self.cluster_file("priv/shadow.cfg"), "")
        self.assertEqual(self.d.get("/access/acl"), [], "a namesake inherits nothing")

    def test_damaged_file_is_neither_used_nor_overwritten(self):
        ann = self.account("ann", "/ PVEAuditor")
        ann.get("/cluster/status")
        append(self.d, "user.cfg", "\0\0\0")
        ann.get("/cluster/status")
        self.cli_refused(self.d.pvesm("group", "add", "ops", check=False), text="NUL bytes")
        self.d.stop()
        self.start_daemon().add_dir("st")
        self.refused(self.d.request("GET", "/access/users"), 503)

    # Guarantee: access
    def test_changes_wait_for_the_lock_of_proxmox_ve(self):
        lock = os.path.join(self.root, "etc/pve/priv/lock/file-user_cfg")
        os.makedirs(lock)
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            changes = [pool.submit(self.d.post, "/access/groups", groupid=f"g{i}") for i in range(8)]
            wait_until(lambda: "file-user_cfg" in column(self.d.get("/nodes/n1/locks"), "name"), "a change waits")
            self.assertEqual(self.d.get("/access/groups"), [])
            append(self.d, "user.cfg", "group:theirs:::\n")
            os.rmdir(lock)
            for change in changes:
                change.result()
        self.assertEqual(len(self.d.get("/access/groups")), 9)

    def test_examples_of_the_manual(self):
        self.d.add_dir("fast")
        with open(os.path.join(REPO, "docs/howto/access.md"), encoding="utf-8") as f:
            scripts = re.findall(r"^```sh\n(.*?)^```", f.read().partition("## Use LDAP")[0], re.M | re.S)
        for script in scripts:
            run("sh", "-ec", script, env=dict(self.d.env, PATH=f"{BUILD}:{os.environ['PATH']}"), stdin=PASSWORD.encode())
        self.assertIn("Datastore.Allocate", Https(self.d).login("ann@pve", PASSWORD)["cap"]["storage"])


class Delegation(AccessTest):
    def test_separated_token_has_the_intersection(self):
        self.d.add_dir("st")
        ann = self.logged_in("ann", "/storage/st PVEDatastoreUser")
        token = Https(self.d, token="ann@pve!ci=" + ann.post("/access/users/ann@pve/token/ci")["value"])
        self.assertEqual(token.get("/storage"), [])
        self.denied(token, "PUT", "/access/users/ann@pve/token/ci", {"privsep": 0})
        self.denied(token, "GET", "/access/permissions", {"userid": "ann@pve"})
        self.d.put("/access/acl", path="/", roles="PVEAuditor", tokens="ann@pve!ci")
        self.assertEqual(ann.get("/access/permissions", userid="ann@pve!ci"), {"/storage/st": {"Datastore.Audit": 1}})
        self.assertEqual(column(token.get("/storage"), "storage"), ["st"])
        secret = ann.put("/access/users/ann@pve/token/ci", regenerate=1)["value"]
        self.assertEqual(self.cluster_file("priv/token.cfg"), f"ann@pve!ci {secret}\n")

    def test_token_cannot_lift_its_own_restrictions(self):
        self.account("ann", "/ Administrator")
        own, end = "/access/users/ann@pve/token/", 4000000000
        separated, expiring = self.token("ann@pve", "ci"), self.token("ann@pve", "short", privsep=0, expire=end)
        self.d.put("/access/acl", path="/access", roles="PVEUserAdmin", tokens="ann@pve!ci")
        before = self.state()
        for client, method, name, params in ((separated, "PUT", "ci", {"privsep": 0}), (separated, "POST", "new", {"privsep": 0}),
                                             (separated, "PUT", "all", {"regenerate": 1}), (expiring, "PUT", "short", {"expire": 0}),
                                             (expiring, "POST", "new", {}), (expiring, "POST", "new", {"expire": end + 1}),
                                             (expiring, "PUT", "all", {"regenerate": 1})):
            self.denied(client, method, own + name, params, "log in as the user")
        self.assertEqual(self.state(), before)
        separated.post(own + "new")
        expiring.post(own + "shorter", expire=end)
        separated.put(own + "ci", comment="mine", regenerate=1)

    def test_bind_password_does_not_follow_a_realm_to_another_server(self):
        self.d.pvesm(*"realm add office --type ldap --server1 127.0.0.1 --base_dn dc=a --user_attr uid --mode ldaps --verify".split(),
                     "--bind_dn", "cn=a", "--password", "hush")
        ann, realm = self.account("ann", "/ Administrator"), "/access/domains/office"
        before = self.state()
        for params in {"server1": "127.0.0.2"}, {"server2": "127.0.0.2"}, {"port": 1}, {"mode": "ldap"}, {"delete": "verify"}, {"capath": "/x"}:
            self.refused(ann.request("PUT", realm, params), 400, "password")
        self.assertEqual(self.state(), before)
        ann.put(realm, server1="127.0.0.1", verify=1, secure=0, comment="the same server")
        ann.put(realm, server1="127.0.0.2", delete="bind_dn")
        self.refused(ann.request("PUT", realm, {"bind_dn": "cn=a"}), 400, "password")
        self.assertEqual(ann.request("PUT", realm, {"bind_dn": "cn=a", "password": "mine"}).status, 200)

    def test_user_cannot_fill_the_file_with_tokens(self):
        ann = self.logged_in("ann")
        append(self.d, "user.cfg", "".join(f"token:ann@pve!t{i}:0:1::\n" for i in range(64)))
        self.refused(ann.request("POST", "/access/users/ann@pve/token/more"), 400, "tokenid")
        self.d.post("/access/users/ann@pve/token/more")

    def test_storage_administrator_passes_on_only_own_privileges(self):
        ann, bob = self.account("ann", "/storage/st PVEDatastoreAdmin"), self.account("bob", "/storage/b2 PVEDatastoreAdmin", propagate=0)
        ann.put("/access/acl", path="/storage/st", roles="PVEDatastoreUser", users="bob@pve")
        for client, path, role in ((ann, "/storage/st", "Administrator"), (ann, "/storage/st", "NoAccess"), (ann, "/storage", "PVEDatastoreUser"),
                                   (bob, "/storage/st", "PVEDatastoreUser"), (bob, "/storage/b2", "PVEDatastoreUser")):
            self.denied(client, "PUT", "/access/acl", {"path": path, "roles": role, "users": "bob@pve"})
        bob.put("/access/acl", path="/storage/b2", roles="PVEDatastoreUser", users="ann@pve", propagate=0)
        self.assertEqual(set(column(ann.get("/access/acl"), "path")), {"/storage/st"})

    def test_group_administrator_stays_within_the_group(self):
        append(self.d, "user.cfg", "group:ops:::\ngroup:admins:::\nuser:eve@pve:1:0::::::\n")
        ann = self.account("ann", "/access/groups/ops PVEUserAdmin", "/access/realm/pve PVEUserAdmin")
        ann.post("/access/users", userid="bob@pve", groups="ops")
        ann.put("/access/users/bob@pve", comment="new")
        self.assertEqual(column(ann.get("/access/users"), "userid"), ["bob@pve"])
        for params in {"userid": "c@pve"}, {"userid": "c@pve", "groups": "ops,admins"}, {"userid": "c@pam", "groups": "ops"}:
            self.denied(ann, "POST", "/access/users", params)
        self.denied(ann, "PUT", "/access/users/bob@pve", {"groups": "admins", "append": 1})
        self.denied(ann, "PUT", "/access/users/eve@pve", {"groups": "ops"})
        ann.delete("/access/users/bob@pve")

    def test_user_administrator_cannot_become_root(self):
        append(self.d, "user.cfg", "user:old@pve:1:0:::::JBSWY3DPEHPK3PXP:\n")
        ann = self.account("ann", "/ PVEUserAdmin")
        self.denied(ann, "POST", "/access/users", {"userid": "boss@pve", "role": "Administrator"})
        self.denied(ann, "POST", "/access/users/root@pam/token/mine", {"privsep": 0})
        self.denied(ann, "PUT", "/access/users/root@pam", {"enable": 0})
        self.denied(ann, "POST", "/access/users", {"userid": "no-such-account@pam", "password": PASSWORD})
        self.assertNotIn("JBSWY", str([ann.get("/access/users"), ann.get("/access/users/old@pve")]))

    def test_pool_administrator_cannot_add_foreign_members(self):
        self.d.add_dir("st")
        ann = self.account("ann", "/pool/lab PVEAdmin")
        ann.post("/pools", poolid="lab")
        self.denied(ann, "PUT", "/pools/lab", {"storage": "st"})
        self.denied(ann, "PUT", "/pools", {"poolid": "lab", "vms": 100})
        self.denied(ann, "GET", "/pools", {"poolid": "other"})
        self.d.put("/pools/lab", storage="st")
        ann.alloc("st")


class Storages(AccessTest):
    def setUp(self):
        super().setUp()
        self.d.add_dir("st", content="images,iso,backup,snippets", shared=1)
        self.own, self.other = self.d.alloc("st", 100), self.d.alloc("st", 200)

    def touch(self, *volids):
        for path in map(self.d.path, volids):
            os.makedirs(os.path.dirname(path), exist_ok=True)
            open(path, "wb").close()

    def test_lists_show_only_permitted_storages(self):
        ann = self.account("ann", "/ PVEAuditor", "/storage/local NoAccess")
        for path in "/storage", "/nodes/n1/storage", "/cluster/storages":
            self.assertEqual(column(ann.get(path), "storage"), ["st"])
        self.denied(ann, "GET", "/storage/st", text="(/storage/st, Datastore.Allocate)")
        append(self.d, "user.cfg", "acl:1:/storage/st:ann@pve:NoAccess:\n")
        self.assertEqual(ann.get("/storage"), [], "an edit counts for the next request")

    def test_localhost_has_the_acls_of_the_node(self):
        self.account("ann", "/nodes/n1 PVEAuditor").get("/nodes/localhost/workers")
        self.denied(self.account("bob", "/ PVEAuditor", "/nodes/n1 NoAccess"), "GET", "/nodes/localhost/workers")

    # Guarantee: access
    def test_volumes_need_a_privilege_on_their_guest(self):
        self.touch("st:iso/a.iso", "st:snippets/a.yaml", BACKUP.format(100, 1), BACKUP.format(200, 1))
        everything = self.d.volids("st")
        for name, acls, visible in (("auditor", ["/ PVEAuditor"], ["st:iso/a.iso"]), ("admin", ["/storage/st PVEDatastoreAdmin"], everything),
                                    ("owner", ["/storage PVEDatastoreUser", "/vms/100 PVEVMAdmin"],
                                     ["st:iso/a.iso", self.own, BACKUP.format(100, 1)])):
            client = self.account(name, *acls)
            self.assertCountEqual(client.volids("st"), visible)
            for volid in everything:
                for rest in "/content/", "/path?volume=", "/holders?volume=", "/snapshot?volume=":
                    self.assertEqual(client.request("GET", client.at("st", rest + volid)).status == 403, volid not in visible, (name, rest, volid))
        self.denied(client, "PUT", client.at("st", "/content/" + BACKUP.format(200, 1)), {"protected": 1}, "(/vms/200, VM.Backup)")
        self.refused(client.request("GET", client.at("st", "/path"), {"volume": "100/../200/vm-200-disk-0.raw"}), 400)
        self.refused(client.request("GET", client.at("local", "/path"), {"volume": self.own}), 400)

    def test_owner_removes_only_own_backups(self):
        self.touch("st:iso/a.iso", *(BACKUP.format(vmid, day) for vmid in (100, 200) for day in (1, 2)))
        ann = self.account("ann", "/storage/st PVEDatastoreUser", "/vms/100 PVEVMAdmin")
        prune, rule = ann.at("st", "/prunebackups"), {"prune-backups": "keep-last=1"}
        for volid in self.own, "st:iso/a.iso", BACKUP.format(200, 1):
            self.denied(ann, "DELETE", ann.at("st", "/content/" + volid))
        self.denied(ann, "DELETE", prune, rule)
        self.denied(ann, "DELETE", prune, {**rule, "vmid": 200})
        self.assertEqual(column(ann.get(prune, **rule), "vmid"), [100, 100])
        ann.done(ann.delete(prune, vmid=100, **rule))
        ann.done(ann.delete(ann.at("st", "/content/" + BACKUP.format(100, 2))))
        self.assertEqual(column(self.d.content("st", content="backup"), "vmid"), [200, 200])

    # Guarantee: access
    def test_tasks_belong_to_their_user_or_token(self):
        ann = self.logged_in("ann", "/storage PVEDatastoreAdmin")
        token, auditor = self.token("ann@pve", "ci", privsep=0), self.account("audit", "/ PVEAuditor")
        by_user, by_token = ann.delete(ann.at("st", "/content/" + self.own)), token.delete(ann.at("st", "/content/" + self.other))
        self.assertRegex(by_token, ":ann@pve!ci:$")
        self.assertNotIn("tokenid", auditor.wait_task(by_user))
        self.assertEqual([ann.wait_task(by_token)[key] for key in ("user", "tokenid")], ["ann@pve", "ci"])
        self.assertCountEqual(column(ann.get("/nodes/n1/tasks"), "upid"), [by_user, by_token])
        reply = token.request("GET", "/nodes/n1/tasks")
        self.assertEqual((column(reply.data, "upid"), reply.json["total"]), ([by_token], 1))
        self.denied(token, "GET", token.task(by_user) + "/log")
        self.denied(auditor, "DELETE", token.task(by_user), text="Sys.Modify")
        self.assertIn("ann@pve!ci: DELETE /api2/json/nodes/n1/storage/st/content/", self.d.log)
        self.assertRegex(self.d.log, "audit@pve!all: DELETE .*Permission check failed")

    def test_any_valid_name_can_own_a_task(self):
        name = "_o'brien$".ljust(60, "x")
        self.account(name, "/ Administrator")
        client = self.token(name + "@pve", "t" * 64, privsep=0)
        upid = client.delete(client.at("st", "/content/" + self.own))
        client.done(upid)
        self.d.stop()
        self.assertEqual(self.start_daemon().wait_task(upid)["user"], name + "@pve")

    def test_migration_needs_all_storages_of_the_guest(self):
        self.d.add_dir("b2", shared=1)
        foreign = self.d.alloc("b2", 100)
        os.makedirs(os.path.join(self.root, "etc/pve/nodes/n1/qemu-server"))
        append(self.d, "nodes/n1/qemu-server/100.conf", f"scsi0: {self.own}\nscsi1: {foreign}\n")
        ann = self.account("ann", "/storage/st PVEDatastoreAdmin", "/vms/100 PVEVMUser")
        for what in {"vmid": 100}, {"volume": foreign}:
            self.denied(ann, "POST", "/cluster/migrate", {"op": "abort", **what}, "/storage/b2")
        ann.post("/cluster/migrate", op="abort", volume=self.own)

    # Guarantee: access
    def test_host_paths_are_for_root_alone(self):
        admin = self.account("admin", "/ Administrator")
        for path in "", "/etc/pve/priv", "//etc/./pve/", "/stores/../etc", "/var/lib":
            self.denied(admin, "POST", "/storage", {"type": "dir", "storage": "xx", "path": self.root + path, "disable": 1}, "system directory")
        for path, status in ("/usr/x", 403), ("/var/lib", 403), ("/var/lib/x", 403), ("/var/lib/vz/x", 400), ("/var/lib/libvirt/images", 400):
            self.refused(admin.request("POST", "/storage", {"type": "none", "storage": "xx", "path": path}), status)
        admin.post("/storage", type="dir", storage="fine", path=self.root + "/etcetera")
        self.refused(admin.request("PUT", "/storage/fine", {"content-dirs": "snippets=../etc/pve/priv"}), 400)
        self.d.post("/storage", type="dir", storage="top", path=self.root, disable=1)
        self.denied(admin, "PUT", "/storage/top", {"content-dirs": "snippets=etc/pve/priv"}, "system directory")
        for path in "/nodes/n1/ceph/status", "/nodes/n1/scan/cephfs":
            self.denied(admin, "GET", path, {"keyring": self.tmp + "/key"}, "only root@pam")
        self.denied(admin, "GET", "/nodes/n1/actions/dir/none")
        self.denied(admin, "POST", "/nodes/n1/identity", {"storage": "st"})

    def test_links_do_not_lead_into_system_directories(self):
        admin, base = self.account("admin", "/ Administrator"), self.root + "/srv"
        os.makedirs(base + "/data")
        for name, target in ("keys", "../etc/pve"), ("dangling", "../etc/pve/none"), ("fine", "data"):
            os.symlink(target, f"{base}/{name}")
        new = {"type": "dir", "storage": "xx"}
        for more in {"path": base + "/keys"}, {"path": base + "/keys/new/er/", "dry-run": 1}, {"path": base, "content-dirs": "snippets=keys/priv"}:
            self.denied(admin, "POST", "/storage", {**new, **more}, "system directory")
        self.refused(admin.request("POST", "/storage", {**new, "path": base + "/dangling"}), 400, "path")
        admin.post("/storage", **new, path=base + "/fine/new")
        self.d.post("/storage", type="dir", storage="linked", path=base + "/keys", disable=1)
        self.denied(admin, "PUT", "/storage/linked", {"content-dirs": "snippets=priv"}, "system directory")

    def test_new_ceph_pool_does_not_bypass_the_right_to_add_storages(self):
        ann = self.account("ann", "/ Administrator", "/storage PVEAuditor")
        self.denied(ann, "POST", "/nodes/n1/ceph/pool", {"name": "p1", "add_storages": 1, "storage": "st"}, "Datastore.Allocate")

    def test_auditor_sees_no_secrets_in_storage_cfg(self):
        append(self.d, "storage.cfg", "\nvendor: array\n\tapi_key hunter2\n\tcontent images\n")
        ann = self.account("ann", "/ PVEAuditor")
        self.assertIn("hunter2", str(self.d.get("/storage")))
        self.assertIn("array", column(ann.get("/storage"), "storage"))
        self.assertNotIn("hunter2", str([ann.get("/storage"), ann.post("/nodes/n1/config/check", text="")]))
        self.denied(ann, "POST", "/nodes/n1/config/check")


if __name__ == "__main__":
    main()
