#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Every way to put content on a storage, or to change a guest's disks, takes the same privileges."""
import errno
import os
import re
import subprocess
from pathlib import Path
from urllib.parse import quote

from tests.lib.api.accounts import AccessTest, append
from tests.lib.base.harness import main, wait_until
from tests.lib.guests.qemuguest import QEMU, write_conf

ISO, SNIPPET = "own:iso/a.iso", "own:snippets/hook.sh"
BACKUP = "own:backup/vzdump-qemu-100-2026_01_01-10_00_00.vma"


class Content(AccessTest):
    def setUp(self):
        super().setUp()
        for storage in "own", "other":
            self.d.add_dir(storage, content="images,iso,vztmpl,import,backup,snippets")

    def touch(self, *volids):
        for path in map(Path, map(self.d.path, volids)):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(b"data" * 256)

    def move(self, client, volid, method="POST"):
        return client.request(method, client.at("own", f"/content/{volid}/move"), {"target-storage": "other"})

    def test_a_move_takes_what_creating_the_content_takes(self):
        files = {ISO: "AllocateTemplate", "own:vztmpl/a.tar.gz": "AllocateTemplate", "own:import/a.raw": "AllocateTemplate",
                 SNIPPET: "Datastore.Allocate)", BACKUP: "VM.Backup"}
        self.touch(*files)
        disk = self.d.alloc("own")
        ann = self.account("ann", "/storage/own PVEDatastoreAdmin", "/storage/other PVEDatastoreUser")
        for volid, privilege in files.items():
            self.assertIn(privilege, self.refused(self.move(ann, volid), 403).message)
            self.assertEqual([(row["possible"], row["code"]) for row in self.move(ann, volid, "GET").data], [(0, "forbidden")])
        self.denied(ann, "POST", ann.at("own", f"/content/{disk}/move"), {"target-storage": "other", "with": ISO}, "AllocateTemplate")
        self.refused(ann.request("POST", ann.at("other", "/content"), {"vmid": 100, "size": "1M", "filename": "iso/b.iso"}), 400)
        self.assertEqual(self.d.volids("other"), [])
        ann.done(self.move(ann, disk).data)
        append(self.d, "user.cfg", "role:Upload:Datastore.AllocateTemplate:\nacl:1:/vms/100:ann@pve:PVEVMUser:\n")
        ann.done(self.move(ann, BACKUP).data)
        bob = self.account("bob", "/storage/own PVEDatastoreAdmin", "/storage/other Upload")
        bob.done(self.move(bob, ISO).data)
        for method in "GET", "POST":
            self.assertIn("only root", self.refused(self.move(ann, "own:file/web01.qcow2", method), 403).message)

    def test_a_drain_takes_the_same(self):
        self.touch(ISO)
        append(self.d, "user.cfg", "role:NoUpload:Datastore.Allocate,Datastore.AllocateSpace,Datastore.Audit:\n")
        ann = self.account("ann", "/storage NoUpload")
        [blocked] = ann.get(ann.at("own", "/drain"), to="other")["blocked"]
        self.assertEqual((blocked["volid"], blocked["code"]), (ISO, "forbidden"))
        self.assertNotEqual(ann.wait_task(ann.post(ann.at("own", "/drain"), to="other", partial=1))["exitstatus"], "OK")
        self.assertEqual(self.d.volids("other"), [])

    # Guarantee: access
    def test_a_guest_has_the_same_rights_by_its_name(self):
        for vmid, name in (100, "books"), (101, "wiki"), (102, "999"):
            write_conf(self.d, vmid, f"name: {name}\nscsi0: {self.d.alloc('own', vmid, format='qcow2')}\n")
            self.d.pvesm("guest", "snapshot", "add", str(vmid), "old")
        ann = self.account("ann", "/ PVEAuditor", "/vms PVEVMAdmin", "/vms/100 NoAccess", "/vms/102 NoAccess")
        bob = self.account("bob", "/vms PVEVMAdmin", "/vms/100 PVEAuditor")
        books = "/nodes/n1/qemu/books"
        for method, rest, params in (("POST", "/snapshot/old/rollback", {}), ("DELETE", "/snapshot/old", {}),
                                     ("POST", "/snapshot", {"snapname": "new"}), ("GET", "/migrate", {}), ("POST", "/migrate", {"target": "n2"})):
            for client in ann, bob:
                self.refused(client.request(method, books + rest, params), 403)
        for url in books + "/snapshot", "/cluster/qemu/books", "/cluster/migrate/check?guest=books&target=n1":
            self.refused(ann.request("GET", url), 403)
        for url in "/cluster/qemu/999", "/nodes/n1/qemu/999/migrate", "/nodes/n1/qemu/999/snapshot", "/nodes/n1/qemu/none/snapshot":
            self.assertEqual(ann.request("GET", url).json["code"], 404)
        self.assertEqual([row["name"] for row in bob.get(books + "/snapshot")], ["old"])
        self.assertEqual(ann.get("/cluster/qemu/wiki"), {"node": "n1"})
        ann.done(ann.post("/nodes/n1/qemu/wiki/snapshot/old/rollback"))

    def test_a_rollback_leaves_the_disk_of_another_guest_alone(self):
        disk = self.d.alloc("own", 100, format="qcow2")
        for vmid, name in (100, "books"), (101, "wiki"):
            write_conf(self.d, vmid, f"name: {name}\nscsi0: {disk}\n")
        self.d.pvesm("guest", "snapshot", "add", "101", "old")
        ann = self.account("ann", "/vms/101 PVEVMAdmin")
        status = self.d.wait_task(ann.post("/nodes/n1/qemu/101/snapshot/old/rollback"))["exitstatus"]
        self.assertIn("also a disk of another guest", status)
        self.assertNotIn("books", status)
        self.assertIn("also a disk of another guest", self.d.wait_task(ann.delete("/nodes/n1/qemu/101/snapshot/old"))["exitstatus"])

    def test_a_named_guest_hides_its_disks_whatever_their_vmid(self):
        disk, other = self.d.alloc("own", 100), self.d.alloc("own", 100)
        for folder in "etc", "run":
            os.makedirs(f"{self.root}/{folder}/libvirt/qemu")
        with open(self.root + "/etc/libvirt/qemu/payroll.xml", "w", encoding="utf-8") as f:
            f.write(f"<domain><name>payroll</name><devices><disk><source file='{self.d.path(disk)}'/><target dev='vda'/></disk></devices></domain>")
        ann = self.account("ann", "/vms PVEVMAdmin", "/storage PVEDatastoreUser", "/vms/payroll NoAccess")
        listed = [row["volid"] for row in ann.get("/nodes/n1/storage/own/content")]
        self.assertEqual((disk in listed, other in listed), (False, True))
        self.assertEqual([ann.request("GET", "/nodes/n1/storage/own/holders", {"volume": v}).status for v in (disk, other)], [403, 200])

    def test_an_error_has_its_objects_unless_one_is_hidden(self):
        disk = self.d.alloc("own", 100)
        for folder in "etc", "run":
            os.makedirs(f"{self.root}/{folder}/libvirt/qemu")
        with open(self.root + "/etc/libvirt/qemu/pay+roll.xml", "w", encoding="utf-8") as f:
            f.write(f"<domain><name>pay+roll</name><devices><disk><source file='{self.d.path(disk)}'/><target dev='vda'/></disk></devices></domain>")
        ann, bob = self.account("ann", "/ Administrator"), self.account("bob", "/storage PVEDatastoreAdmin", "/vms NoAccess", "/vms/pay PVEAuditor")
        url = ann.at("own", "/content/" + quote(disk, safe=""))
        body = ann.request("DELETE", url, {"sync": 1}).json
        self.assertEqual((body["objects"], body["errno"]), ({"guest": "pay+roll", "storage": "own", "volume": disk, "node": "n1"}, errno.EBUSY))
        self.assertEqual(ann.wait_task(ann.delete(url))["error-objects"]["guest"], "pay+roll")
        for shown in bob.request("DELETE", url, {"sync": 1}).json, bob.wait_task(bob.delete(url)):
            self.assertIn("that you may not see", str(shown))
            self.assertNotIn("roll", str(shown))

    # Guarantee: access
    def test_rights_on_one_guest_suffice_by_its_name(self):
        for vmid, name in (100, "books"), (101, "wiki"):
            write_conf(self.d, vmid, f"name: {name}\nscsi0: {self.d.alloc('own', vmid, format='qcow2')}\n")
        self.d.pvesm("guest", "snapshot", "add", "100", "old")
        self.d.pvesm("role", "add", "Undo", "--privs", "VM.Snapshot.Rollback")
        ann = self.account("ann", "/vms/100 Undo")
        ann.done(ann.post("/nodes/n1/qemu/books/snapshot/old/rollback"))
        self.refused(ann.request("DELETE", "/nodes/n1/qemu/books/snapshot/old"), 403)
        for name in "wiki", "none":
            self.denied(ann, "GET", f"/cluster/qemu/{name}", {}, f"(/vms/{name}, VM.Audit)")
        bob = self.account("bob", "/ PVEAuditor", "/vms/100 NoAccess")
        self.assertEqual([task for task in bob.get("/cluster/tasks") if task["type"].startswith("qm")], [])

    def test_a_named_guest_has_acls_and_a_pool(self):
        for name in "web", "db", "mail":
            qemu = subprocess.Popen([QEMU, "-name", name, "-M", "none", "-display", "none", "-qmp", f"unix:{self.root}/{name},server=on,wait=off"])
            self.addCleanup(qemu.wait)
            self.addCleanup(qemu.kill)
            wait_until(Path(self.root, name).exists, "QEMU listens")
        self.d.pvesm("pool", "add", "shop")
        self.d.pvesm("pool", "set", "shop", "--vms", "db")
        ann, bob = self.account("ann", "/pool/shop PVEAuditor"), self.account("bob", "/vms PVEAuditor", "/vms/mail NoAccess")
        self.d.pvesm("acl", "add", "/vms/web", "--users", "ann@pve", "--roles", "PVEAuditor")
        for client in ann, bob:
            self.assertCountEqual([guest["id"] for guest in client.get("/nodes/n1/guests")], ["web", "db"])
            self.assertEqual(client.get("/cluster/qemu/db"), {"node": "n1"})
            self.refused(client.request("GET", "/cluster/qemu/mail"), 403)

    def test_no_access_covers_the_ha_resource(self):
        Path(self.root, "etc/pve/ha").mkdir()
        append(self.d, "ha/resources.cfg", "vm: 100\n\tdomain books\n\tstate ignored\n\nvm: wiki\n\tstate ignored\n")
        self.d.stop()  # a plain directory reports no change in its subdirectories
        self.start_daemon()
        for user, path in ("ann", "/vms/100"), ("bob", "/vms/books"):
            client = self.account(user, "/ Administrator", path + " NoAccess")
            wait_until(lambda client=client: [row["sid"] for row in client.get("/cluster/ha/resources")] == ["vm:wiki"], "it is hidden")
            for url in "current", "manager_status":
                self.assertEqual(set(re.findall(r"vm:\w+", str(client.get("/cluster/ha/status/" + url)))), {"vm:wiki"})
            for sid in "100", "vm:100":
                self.refused(client.request("PUT", "/cluster/ha/resources/" + sid, {"state": "stopped"}), 403)
            for guest in "100", "books":
                self.refused(client.request("POST", f"/nodes/n1/qemu/{guest}/migrate", {"target": "n2"}), 403)
                self.refused(client.request("POST", "/nodes/n1/migrateall", {"target": "n2", "vms": guest}), 403)

    def test_a_guest_follows_only_with_a_privilege_on_it(self):
        disk, guests = self.d.alloc("own"), Path(self.root, "etc/pve/nodes/n1/qemu-server")
        self.touch(ISO)
        guests.mkdir(parents=True)
        (guests / "100.conf").write_text(f"scsi0: {disk}\n")
        for vmid in 101, 102:
            (guests / f"{vmid}.conf").write_text(f"ide2: {ISO},media=cdrom\n")
        ann = self.account("ann", "/storage PVEDatastoreAdmin", "/vms NoAccess", "/vms/101 PVEVMAdmin")
        before = self.state()
        for upid, vmid in ((self.move(ann, disk).data, 100), (self.move(ann, ISO).data, 102)):
            self.assertIn(f"(/vms/{vmid}, VM.Config.Disk)", ann.wait_task(upid)["exitstatus"])
        for rest, params in ("/rename", {"name": "vm-100-new.raw"}), ("/template", {}):
            self.denied(ann, "POST", ann.at("own", rest), {"volume": disk, "sync": 1, **params}, "(/vms/100, VM.Config.Disk)")
        self.assertEqual([row["code"] for row in ann.get(ann.at("own", "/drain"), to="other")["blocked"]], ["forbidden"] * 2)
        self.assertEqual(self.state(), before)
        append(self.d, "user.cfg", "acl:1:/vms/100:ann@pve:PVEVMAdmin:\n")
        ann.done(self.move(ann, disk).data)
        self.assertIn("other:100/", (guests / "100.conf").read_text())


if __name__ == "__main__":
    main()
