#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The rights on a libvirt guest and on its disks belong to its UUID."""
from pathlib import Path

from tests.lib.base.harness import main
from tests.lib.ha.halibvirt import LibvirtCase


class Rights(LibvirtCase):
    n_nodes, fencing, arguments = 2, "manual", ("--https-listen", "127.0.0.1:8006")

    def ann(self, method, path, *form):
        return self.n1.call_with_token(self.token, method, path, *form)

    def seen(self):
        return ([f"{g['id']}@{n.name}" for n in self.nodes for g in self.ann("GET", f"/nodes/{n.name}/guests")["data"]],
                [row["volid"] for row in self.ann("GET", "/nodes/n1/storage/shared/content")["data"]])

    def grant(self, path, user="ann@pve", role="PVEVMAdmin", check=True):
        return self.n1.d.pvesm("acl", "add", path, "--users", user, "--roles", role, check=check)

    def test_rights_stay_with_the_guest_that_they_were_given_for(self):
        n1, n2 = self.nodes
        for user in "ann@pve", "bob@pve":
            n1.d.pvesm("user", "add", user)
        self.token = n1.d.pvesm("token", "add", "ann@pve", "test", "--privsep", "0", "--output-format", "json").json
        self.grant("/storage/shared", role="PVEDatastoreUser")
        users = Path(n1.pve, "user.cfg")
        users.write_text(users.read_text() + "acl:1:/vms/web:ann@pve:PVEVMAdmin:\n")  # as 0.4.0 writes it
        self.wait(lambda: n1.virsh("domuuid", "web").out.strip() in users.read_text(), "the name is bound")

        other = n2.d.alloc("shared", 101, size="1M")
        self.define(n2, "web", n2.d.path(other))
        self.wait(lambda: n1.d.get("/cluster/nextid") == "102", "n2 has published its namesake")
        self.assertEqual(self.seen(), (["web@n1"], [self.volid]))
        self.assertIn("Permission check failed", self.ann("POST", "/nodes/n2/qemu/web/status/start")["message"])
        self.assertRegex(self.grant("/vms/web", "bob@pve", check=False).err, "nodes (n1 and n2|n2 and n1) both have a guest 'web': use its UUID")

        n1.virsh("domrename", "web", "shop")
        self.assertEqual(self.seen(), (["shop@n1"], [self.volid]))
        self.wait(lambda: "/vms/shop" in n1.d.pvesm("acl", "list").out, "the ACL has the new name")

        n1.virsh("undefine", "shop")
        self.define(n1, "shop", self.disk)
        self.assertEqual(self.seen(), ([], []))
        self.assertIn("Permissions.Modify", self.ann("PUT", "/access/acl", "path=/vms/shop", "users=ann@pve", "roles=PVEVMUser")["message"])
        self.grant("/vms/shop", "bob@pve")
        self.assertEqual(self.seen(), ([], []))

        self.grant("/vms/" + n2.virsh("domuuid", "web").out.strip())
        self.grant("/vms/shop")
        self.assertEqual(self.seen(), (["shop@n1", "web@n2"], [self.volid, other]))


if __name__ == "__main__":
    main(namespace=True)
