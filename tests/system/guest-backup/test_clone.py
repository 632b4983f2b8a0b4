#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-copies
"""pvesm guest clone, with a real libvirtd. test_guest_kinds.py clones each kind of disk."""
import contextlib
import hashlib
import http.client
import os
import re
import unittest
from pathlib import Path

from tests.lib.base.harness import IS_ASAN, DaemonTest, MiB, main, needs_program
from tests.lib.guests.backups import UUID, WithBackups
from tests.lib.guests.libvirtd import PATIENCE, has_libvirt
from tests.lib.ha.halibvirt import LibvirtCase

MAC = "52:54:00:00:00:01"


@unittest.skipUnless(has_libvirt() and not IS_ASAN, "needs libvirtd, and no sanitizer")
class OneNode(WithBackups, DaemonTest):
    def setUp(self) -> None:
        super().setUp()
        self.virsh("destroy", "web")
        self.contents = [self.read(self.volid), self.second_data]

    def refusal(self, *words: str) -> str:
        done = self.d.pvesm("guest", "clone", *words, check=False)
        self.assertNotEqual(done.rc, 0, words)
        return done.out + done.err

    def redefine(self, old: str, new: str) -> None:
        xml = Path(self.tmp, "web.xml")
        xml.write_text(xml.read_text().replace(old, new, 1))
        self.virsh("define", xml)

    def state(self) -> tuple[str, dict[str, str]]:
        """The names of all guests, and the digests of all volumes."""
        volids = self.d.volids("one") + self.d.volids("two")
        return self.virsh("list", "--all", "--name"), {v: hashlib.sha1(Path(self.d.path(v)).read_bytes()).hexdigest() for v in volids}

    def has_data(self, volids: list[str]) -> None:
        for volid, data in zip(volids, self.contents, strict=True):
            self.same(self.read(volid), data)

    def make_templates(self) -> list[str]:
        return [self.d.pvesm("template", volid).out.strip() for volid in (self.volid, self.second)]

    def test_a_clone_has_the_data_and_its_own_identity(self) -> None:
        self.redefine("</devices>", f"<interface type='user'><mac address='{MAC}'/><model type='virtio'/><rom enabled='no'/></interface></devices>")
        self.virsh("autostart", "web")
        definition, (_, digests) = self.stored(), self.state()
        out = self.d.pvesm("guest", "clone", "web", "a <b> & c").out
        self.assertIn("created guest a <b> & c, which is stopped", out)
        volids = re.findall(r"copying vd. to '(.*)'", out)
        self.assertRegex(" ".join(volids), r"^one:101/vm-101-vda-[0-9a-f]{8}.raw two:101/vm-101-vdb-[0-9a-f]{8}.qcow2$")
        self.has_data(volids)
        clone = self.definition("a <b> & c")
        self.assertNotEqual(clone.findtext("uuid"), UUID)
        self.assertNotEqual(clone.find("devices/interface/mac").get("address"), MAC)
        self.assertEqual(self.virsh("list", "--all", "--name", "--autostart"), "web")
        self.virsh("start", "a <b> & c")
        self.assertTrue(all(self.is_leased(volid) for volid in volids))
        self.assertEqual(self.stored(), definition)
        self.assertLessEqual(digests.items(), self.state()[1].items())
        self.virsh("start", "web")
        self.domain_runs_on(self.volid, self.second)

    def test_storage_format_and_vmid_can_be_chosen(self) -> None:
        volids = self.clone(UUID, "copy", storage="two", format="raw", vmid=777)
        self.assertRegex(" ".join(volids), r"^two:777/vm-777-vda-\w+.raw two:777/vm-777-vdb-\w+.raw$")
        self.has_data(volids)

    @needs_program("swtpm")
    def test_uefi_variables_and_tpm_state_are_copied_to_files_of_its_own(self) -> None:
        def files(name: str) -> list[Path]:
            definition = self.definition(name)
            return [Path(self.root + definition.findtext("os/nvram")),
                    Path(self.root, "var/lib/libvirt/swtpm", definition.findtext("uuid"), "tpm2/tpm2-00.permall")]
        for name in "code", "blank":
            Path(self.tmp, name).write_bytes(bytes(1 << 17))
        self.redefine("</os>", f"""<loader readonly='yes' type='pflash'>{self.tmp}/code</loader>
            <nvram template='{self.tmp}/blank'>/var/lib/libvirt/qemu/nvram/web_VARS.fd</nvram></os><features><acpi/></features>""")
        self.redefine("</devices>", "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm></devices>")
        contents = [os.urandom(1 << 17), b"sealed keys"]
        for file, content in zip(files("web"), contents):
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
        self.clone("web", "copy")
        self.assertEqual(len({*files("web"), *files("copy")}), 4)
        self.assertEqual([file.read_bytes() for file in files("web") + files("copy")], contents * 2)

    def test_clones_at_the_same_time_get_different_vmids(self) -> None:
        upids = [self.begin_clone("web", f"copy{n}") for n in range(5)]
        vmids = set()
        for upid in upids:
            self.d.wait_task(upid, PATIENCE)
            volids = [disk["volid"] for disk in self.d.done(upid)["disks"]]
            self.has_data(volids)
            vmids.add(re.search(r"vm-(\d+)", volids[0])[1])
        self.assertEqual(len(vmids), 5)

    def test_the_original_neither_starts_nor_changes_during_the_copy(self) -> None:
        upid = self.wait_copying(self.begin_clone("web", "copy", bwlimit=1))
        self.assertIn("guest web is being cloned to copy", self.libvirtd.virsh("start", "web", check=False).err)
        for words in ("activate", self.second), ("resize", self.second, "+1M"), ("snapshot", "add", self.second, "early"):
            self.assertIn("is being cloned on node", self.d.pvesm(*words, check=False).err)
        self.assertEqual([(row["kind"], row["object"]) for row in self.d.get("/cluster/work")], [("guest-clone", "copy")])
        self.release(upid)
        self.d.wait_task(upid, PATIENCE)
        self.has_data([disk["volid"] for disk in self.d.done(upid)["disks"]])
        self.virsh("start", "web")
        self.guest.writes()

    def test_a_stopped_task_leaves_nothing_and_lets_an_original_on_no_storage_start(self) -> None:
        plain = Path(self.tmp, "plain.img")
        plain.write_bytes(os.urandom(8 * MiB))
        self.virsh("detach-disk", "web", "vda", "--config")
        self.virsh("detach-disk", "web", "vdb", "--config")
        self.virsh("attach-disk", "web", plain, "vda", "--config")
        before = self.state()
        self.assertIn("disk vda is on no storage: choose one with --storage", self.refusal("web", "copy"))
        upid = self.wait_copying(self.begin_clone("web", "copy", storage="one", bwlimit=1))
        self.assertIn("is being cloned", self.libvirtd.virsh("start", "web", check=False).err)
        self.d.delete(self.d.task(upid))
        self.assertNotEqual(self.failure(upid), "OK")
        self.wait_clean()
        self.assertEqual(self.state(), before)
        self.virsh("start", "web")

    def test_linked_clones_share_their_templates(self) -> None:
        self.assertIn("disk vda is not a template", self.refusal("web", "one", "--linked", "1"))
        templates = self.make_templates()
        _, digests = self.state()
        for vmid, name in (101, "first"), (102, "second"):
            volids = self.clone("web", name, linked=1)
            for volid, template in zip(volids, templates, strict=True):
                self.assertRegex(volid, rf"^{template}/{vmid}/vm-{vmid}-vd[ab]-\w+.qcow2$")
                self.assertLess(os.stat(self.d.path(volid)).st_blocks * 512, MiB)
            self.has_data(volids)
        upid = self.wait_copying(self.begin_clone("web", "full", bwlimit=1))
        self.virsh("start", "first")
        self.virsh("start", "second")
        self.release(upid)
        self.d.wait_task(upid, PATIENCE)
        volids = [disk["volid"] for disk in self.d.done(upid)["disks"]]
        self.assertNotIn("base-", " ".join(volids))
        self.has_data(volids)
        self.assertLessEqual(digests.items(), self.state()[1].items())
        self.assertEqual(sorted(os.listdir(self.d.get("/storage/one")["path"] + "/images")), ["100", "101", "102", "103"])

    def test_refusals_change_nothing(self) -> None:
        before = self.state()
        for text, *words in (("guest web exists on node", "web", "web"), ("invalid name", "web", "../x"), ("has a guest 'none'", "none", "copy"),
                             ("can't take new disks", "web", "copy", "--storage", "nas"), ("does not exist", "web", "copy", "--storage", "none"),
                             ("leave out --storage", "web", "copy", "--linked", "1", "--storage", "two")):
            self.assertIn(text, self.refusal(*words))
        self.assertEqual(self.d.post("/nodes/localhost/qemu/web/clone", name="copy", **{"dry-run": 1}), {"warnings": []})
        shared = Path(self.tmp, "shared.img")
        shared.write_bytes(bytes(MiB))
        self.virsh("attach-disk", "web", shared, "vdc", "--config", "--mode", "shareable")
        self.assertIn("its disk vdc is shared", self.refusal("web", "copy"))
        self.virsh("detach-disk", "web", "vdc", "--config")
        self.assertEqual(self.state(), before)
        self.virsh("start", "web")
        self.assertIn("shut it down first", self.refusal("web", "copy"))

    def crash(self, point: str, **params: object) -> None:
        self.d.kill()
        self.start_daemon(env={"STORAGED_FAULTS": point})
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.assertNotEqual(self.failure(self.begin_clone("web", "copy", **params)), "OK", point)
        self.d.kill()
        self.start_daemon()
        self.wait_clean()

    def test_a_clone_is_whole_or_gone(self) -> None:
        before = self.state()
        for point in "dir.import.written=kill", "restore.imported=kill@2", "clone.copied=kill":
            self.crash(point)
            self.assertEqual(self.state(), before, point)
        self.make_templates()
        before = self.state()
        for point in "clone.linked=kill", "clone.linked=kill@2", "clone.copied=kill":
            self.crash(point, linked=1)
            self.assertEqual(self.state(), before, point)
        self.crash("restore.defined=kill", linked=1)
        self.assertEqual(len(self.state()[1]), 4)
        self.virsh("start", "copy")


class Cluster(LibvirtCase):
    n_nodes, fencing, arguments = 3, "manual", ("--https-listen", "127.0.0.1:8006")

    # Guarantee: availability
    def test_no_node_starts_the_original_until_the_cloning_node_dies(self) -> None:
        n1, n2, _ = self.nodes
        Path(self.disk).write_bytes(os.urandom(MiB))
        before = n2.d.volids("shared")
        upid = n2.d.post("/nodes/n1/qemu/web/clone", name="copy", bwlimit=1)
        self.wait(lambda: n1.d.get(n1.d.task(upid) + "/status").get("progress"), "the copy begins")
        n2.d.pvesm("guest", "migrate", "web", "n2")
        self.assertIn("is being cloned on node 'n1'", n2.virsh("start", "web", check=False).err)
        n1.lose_power()
        self.wait(lambda: n2.virsh("start", "web", check=False).rc == 0, "the original starts without the node")
        n1.power_on()
        self.wait(lambda: not n1.d.get("/cluster/work"), "the node has removed what it had copied")
        self.assertEqual((n2.d.volids("shared"), n1.has("copy")), (before, False))

    # Guarantee: access
    def test_a_user_needs_rights_on_both_guests_and_on_the_storage(self) -> None:
        def clone(*form: str) -> str:
            answer = n1.call_with_token(token, "POST", "/nodes/n1/qemu/web/clone", *form)
            if not answer["data"]:
                return answer["message"]
            self.wait(lambda: n1.d.get(n1.d.task(answer["data"]) + "/status")["status"] == "stopped", "the task ends")
            return n1.d.get(n1.d.task(answer["data"]) + "/status")["exitstatus"]

        n1 = self.n1
        n1.d.pvesm("user", "add", "ann@pve")
        token = n1.d.pvesm("token", "add", "ann@pve", "test", "--privsep", "0", "--output-format", "json").json
        for lacking, path, role in (("(/vms/copy, VM.Allocate)", "/vms", "PVEVMAdmin"), ("(/vms/web, VM.Clone)", "/vms/web", "PVETemplateUser"),
                                    ("(/storage/shared, Datastore.AllocateSpace)", "/storage/shared", "PVEDatastoreUser")):
            self.assertIn(lacking, clone("name=copy"))
            n1.d.pvesm("acl", "add", path, "--users", "ann@pve", "--roles", role)
            if path == "/vms":
                n1.d.pvesm("acl", "add", "/vms/web", "--users", "ann@pve", "--roles", "PVEVMUser")
        n1.d.pvesm("acl", "add", "/vms/555", "--users", "ann@pve", "--roles", "PVEAuditor")
        self.assertIn("(/vms/555, VM.Allocate)", clone("name=copy", "vmid=555"))
        self.assertEqual(clone("name=copy"), "OK")

        xml = Path(self.tmp, "web.xml")
        xml.write_text(n1.virsh("dumpxml", "web").out.replace(
            "</devices>", f"<filesystem type='mount'><source dir='{self.tmp}'/><target dir='data'/></filesystem></devices>"))
        n1.virsh("define", xml)
        self.assertIn("only root@pam may clone guest web", clone("name=other"))
        self.assertIn("has the same <filesystem>", self.nodes[1].d.pvesm("guest", "clone", "web", "other").out)


if __name__ == "__main__":
    main(namespace=True)
