#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer
"""hooks/libvirt/qemu, called as libvirt calls it, on two nodes that share a cluster directory and a storage."""
import json
import os
import pathlib

from tests.lib.base.harness import Daemon, DaemonTest, REPO, main, needs_root, run, wait_until

XML = """<domain type='kvm' id='1'>
  <name>web</name>
  <uuid>9f0e0f5e-1111-4222-8333-444455556666</uuid>
  <memory unit='KiB'>2097152</memory>
  <os><type arch='x86_64' machine='pc-q35-7.2'>hvm</type></os>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='file' device='disk'>
      <driver name='qemu' type='raw' cache='none'/>
      <source file='{top}/images/100/vm-100-disk-0.raw' index='2'/>
      <target dev='vda' bus='virtio'/>
    </disk>
    <disk type='file' device='disk'>
      <source file='{top}/images/100/vm-100-disk-1.raw'/>
      <target dev='vdb' bus='virtio'/>
    </disk>
    <disk type='file' device='disk'>
      <source file='{top}/images/100/vm-100-disk-2.raw'/>
      <target dev='vdc' bus='virtio'/>
      <shareable/>
    </disk>
    <disk type='file' device='cdrom'><source file='{top}/template/iso/x.iso'/><target dev='sda'/><readonly/></disk>
    <disk type='file' device='cdrom'><target dev='sdb'/><readonly/></disk>
    <disk type='file' device='disk'><source file='/elsewhere/images/100/vm-100-disk-0.raw'/><target dev='vdd'/></disk>
    <disk type='network' device='disk'><source protocol='rbd' name='rbd/vm-100-disk-9'/><target dev='vde'/></disk>
    <interface type='bridge'><source bridge='br0'/></interface>
  </devices>
</domain>"""
ONE, TWO, SHARED = (f"sh:100/vm-100-disk-{i}.raw" for i in range(3))
VDA = "<target dev='vda'/>"


class Hook(DaemonTest):
    wants_daemon = False

    def setUp(self):
        super().setUp()
        self.top = self.tmp + "/sh"
        os.makedirs(self.tmp + "/cluster")
        os.makedirs(self.top)
        self.nodes = {}
        for n in ("n1", "n2"):
            os.makedirs(f"{self.tmp}/{n}/etc")
            os.symlink(self.tmp + "/cluster", f"{self.tmp}/{n}/etc/pve")
            self.nodes[n] = Daemon(f"{self.tmp}/{n}", node=n)
            self.daemons.append(self.nodes[n])
        d = self.nodes["n1"]
        d.add_dir("sh", self.top, shared=1)
        wait_until(lambda: [s for s in self.nodes["n2"].get("/storage") if s["storage"] == "sh"], "both know the storage")
        for i in range(3):
            d.alloc("sh", 100, f"vm-100-disk-{i}.raw")

    def hook(self, node, *words, xml=None, check=True, before=()):
        env = dict(os.environ, STORAGED_ROOT=f"{self.tmp}/{node}", STORAGED_NODE=node)
        return run(*before, f"{REPO}/hooks/libvirt/qemu", "web", *words, env=env, check=check,
                   stdin=(XML.format(top=self.top) if xml is None else xml).encode())

    def holders(self, volid):
        d = self.nodes["n1"]
        return [r["node"] for r in d.get(d.at("sh", "/holders"), volume=volid) if r["what"] == "lease"]

    def held(self):
        return self.holders(ONE), self.holders(TWO)

    def migrate(self, op, **more):
        for v in (ONE, TWO):
            self.nodes["n1"].post("/cluster/migrate", op=op, volume=v, **more)

    def managed_save(self):
        for name, text in (("run/libvirt/qemu/web.xml", "<domstatus><job async='save'/></domstatus>"), ("var/lib/libvirt/qemu/save/web.save", "")):
            path = f"{self.tmp}/n1/{name}"
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "w", encoding="utf-8") as f:
                f.write(text)
        self.hook("n1", "stopped", "end", "-")

    def restore(self):
        """`restore` must not fail: libvirt 11.3 would delete the save."""
        self.hook("n1", "restore", "begin", "-")
        return self.hook("n1", "prepare", "begin", "-", check=False)

    def test_memory_that_was_saved_without_storaged_keeps_its_disks(self):
        self.hook("n1", "prepare", "begin", "-")
        self.nodes["n1"].stop()
        self.managed_save()
        self.nodes["n1"] = Daemon(f"{self.tmp}/n1", node="n1")
        self.daemons.append(self.nodes["n1"])
        self.assertEqual(self.restore().rc, 0)
        self.hook("n1", "release", "end", "failed")
        self.assertEqual(self.held(), (["n1"], ["n1"]))
        for verb in ("deactivate", "activate"):
            self.nodes["n1"].pvesm(verb, ONE)
            r = self.restore()
            self.assertEqual(r.rc, 1)
            self.assertIn("so it may have changed", r.err)

    def test_memory_that_0_3_0_saved_with_a_hot_plugged_disk_is_restored(self):
        self.hook("n1", "prepare", "begin", "-")
        self.managed_save()
        note, = pathlib.Path(self.tmp, "n1/var/lib/storaged/saved").iterdir()
        note.write_text(json.dumps({"leases": {**json.loads(note.read_text())["leases"], TWO: 0}, "has-run": False, "time": 0}))
        self.nodes["n1"].pvesm("deactivate", TWO)
        self.assertEqual(self.restore().err, "")

    def test_a_managed_save_without_a_note_keeps_its_disks(self):
        self.hook("n1", "prepare", "begin", "-")
        self.managed_save()
        run("rm", "-r", f"{self.tmp}/n1/var/lib/storaged/saved")
        self.hook("n1", "release", "end", "failed")
        self.assertEqual(self.held(), (["n1"], ["n1"]))

    def test_saved_memory_is_refused_after_the_guest_has_run(self):
        """`virsh create` boots it, and leaves the managed save in place."""
        self.hook("n1", "prepare", "begin", "-")
        self.managed_save()
        self.hook("n1", "started", "begin", "-")
        self.hook("n1", "release", "end", "-")
        r = self.restore()
        self.cli_refused(r, text="since its managed save")
        os.unlink(r.err.split()[-1])  # as it advises for a start that failed
        self.assertEqual(self.restore().rc, 0)
        self.hook("n1", "started", "begin", "-")  # a start counts without the note, too
        self.cli_refused(self.restore(), text="since its managed save")

    def test_a_restored_guest_may_save_the_same_bytes_again(self):
        self.hook("n1", "prepare", "begin", "-")
        for _ in range(2):
            self.managed_save()
            self.assertEqual(self.restore().rc, 0)
            self.hook("n1", "started", "begin", "-")

    def test_a_file_is_refused_after_a_boot(self):
        self.hook("n1", "prepare", "begin", "-")
        self.hook("n1", "release", "end", "saved")
        self.assertEqual(self.restore().rc, 0)
        self.hook("n1", "release", "end", "failed")
        self.hook("n1", "prepare", "begin", "-")
        self.hook("n1", "started", "begin", "-")
        self.hook("n1", "release", "end", "-")
        self.assertEqual(self.held(), ([], []))
        self.cli_refused(self.hook("n1", "restore", "begin", "-", check=False), text="has run since its memory was saved")
        self.hook("n1", "prepare", "begin", "-")
        self.hook("n1", "release", "end", "saved")
        self.assertEqual(self.restore().rc, 0)

    def test_a_full_run_directory_does_not_cost_the_saved_memory(self):
        self.hook("n1", "prepare", "begin", "-")
        self.managed_save()
        self.nodes["n1"].pvesm("deactivate", ONE)
        self.hook("n1", "restore", "begin", "-", before=("prlimit", "--fsize=0"))
        self.cli_refused(self.hook("n1", "prepare", "begin", "-", check=False), text="/run is too full")

    def test_saved_memory_is_restored_on_a_volume_that_takes_no_lease(self):
        self.nodes["n1"].pvesm("shared-volume", "add", ONE)
        self.hook("n1", "prepare", "begin", "-")
        self.managed_save()
        r = self.restore()
        self.assertEqual((r.rc, r.err), (0, ""))

    def test_saved_memory_is_restored_on_a_local_storage(self):
        self.top = self.tmp + "/own"
        os.makedirs(self.top)
        self.nodes["n1"].add_dir("own", self.top)
        for i in range(2):
            self.nodes["n1"].alloc("own", 100, f"vm-100-disk-{i}.raw")
        self.hook("n1", "prepare", "begin", "-")
        self.managed_save()
        self.hook("n1", "release", "end", "-")
        r = self.restore()
        self.assertEqual((r.rc, r.err), (0, ""))

    def test_a_guest_starts_on_one_node(self):
        self.hook("n1", "prepare", "begin", "-")
        self.assertEqual(self.held(), (["n1"], ["n1"]))
        self.assertEqual(self.holders(SHARED), [])
        r = self.hook("n2", "prepare", "begin", "-", check=False)
        self.assertEqual(r.rc, 1)
        self.assertIn("on node 'n1'", r.err)
        for words in (("start", "begin", "-"), ("started", "begin", "-"), ("migrate", "begin", "-"), ("stopped", "end", "-"),
                      ("reconnect", "begin", "-")):
            self.assertEqual(self.hook("n1", *words).out, "", words)
        self.hook("n1", "release", "end", "shutdown")
        self.assertEqual(self.held(), ([], []))
        self.hook("n2", "prepare", "begin", "-")
        self.assertEqual(self.held(), (["n2"], ["n2"]))

    def test_a_start_that_is_refused_leaves_nothing(self):
        d = self.nodes["n2"]
        d.post(d.at("sh", "/activate"), volume=TWO)
        self.assertEqual(self.hook("n1", "prepare", "begin", "-", check=False).rc, 1)
        self.assertEqual(self.held(), ([], ["n2"]))
        self.assertEqual(self.hook("n1", "reconnect", "begin", "-").rc, 0, "a running guest is not ended")

    def test_a_guest_that_an_error_has_paused_gets_no_new_lease(self):
        """Another node may have written meanwhile, and with a lease the guest would be resumed."""
        os.makedirs(f"{self.tmp}/n1/run/libvirt/qemu", exist_ok=True)
        for reason, holders in ("ioerror", []), ("user", ["n1"]):
            with open(f"{self.tmp}/n1/run/libvirt/qemu/web.xml", "w", encoding="utf-8") as f:
                f.write(f"<domstatus state='paused' reason='{reason}'>{XML.format(top=self.top)}</domstatus>")
            self.hook("n1", "reconnect", "begin", "-")
            self.assertEqual(self.held(), (holders, holders))

    def test_migration_that_goes_well(self):
        for reason in ("migrated", "-"):
            self.hook("n1", "prepare", "begin", "-")
            self.migrate("prepare", target="n2")
            self.hook("n2", "migrate", "begin", "-")
            self.hook("n2", "prepare", "begin", "-")
            self.assertEqual(self.held(), (["n1", "n2"], ["n1", "n2"]))
            self.hook("n1", "release", "end", reason)
            wait_until(lambda: not os.listdir(self.tmp + "/cluster/priv/storaged/tickets"), "the target's half follows")
            self.assertEqual(self.held(), (["n2"], ["n2"]))
            self.hook("n2", "release", "end", "shutdown")
            self.assertEqual(self.held(), ([], []))

    def test_migration_that_fails(self):
        for reason in ("failed", "-"):
            self.hook("n1", "prepare", "begin", "-")
            self.migrate("prepare", target="n2")
            self.hook("n2", "prepare", "begin", "-")
            self.hook("n2", "release", "end", reason)
            wait_until(lambda: not os.listdir(self.tmp + "/cluster/priv/storaged/tickets"), "the source's half follows")
            self.assertEqual(self.held(), (["n1"], ["n1"]))

    def test_no_start_on_the_source_while_the_target_has_joined(self):
        self.hook("n1", "prepare", "begin", "-")
        self.migrate("prepare", target="n2")
        self.hook("n2", "prepare", "begin", "-")
        self.assertIn("being migrated to node 'n2'", self.hook("n1", "prepare", "begin", "-", check=False).err)

    def test_no_start_on_the_source_while_only_the_first_disk_is_leaving(self):
        self.hook("n1", "prepare", "begin", "-")
        self.nodes["n1"].post("/cluster/migrate", op="prepare", volume=ONE, target="n2")
        self.nodes["n2"].post(self.nodes["n2"].at("sh", "/activate"), volume=ONE)
        self.assertIn("being migrated to node 'n2'", self.hook("n1", "prepare", "begin", "-", check=False).err)

    def test_a_guest_that_ends_before_the_target_came(self):
        self.hook("n1", "prepare", "begin", "-")
        self.migrate("prepare", target="n2")
        self.hook("n1", "release", "end", "shutdown")
        self.assertEqual(self.held(), ([], []))

    def volumes_of(self, disks):
        """Those that a start leases."""
        def leased():
            files = [*pathlib.Path(self.tmp).glob("cluster/priv/storaged/leases/*/*"), *pathlib.Path(self.tmp).glob("n1/var/lib/storaged/leases/*/*")]
            return sorted(json.loads(f.read_text())["volume"] for f in files)
        xml = f"<domain><devices>{disks}</devices></domain>"
        self.hook("n1", "prepare", "begin", "-", xml=xml)
        volumes = leased()
        self.hook("n1", "release", "end", "-", xml=xml)
        self.assertEqual(leased(), [])
        return volumes

    def test_rbd_images_and_devices_are_found(self):
        with open(self.tmp + "/cluster/storage.cfg", "a") as f:
            f.write("\nrbd: ceph\n\tdisable\n\nrbd: ns\n\tpool kube\n\tnamespace a\n\tdisable\n\nlvm: san\n\tvgname vg-one\n\tdisable\n")
        wait_until(lambda: "san" in [s["storage"] for s in self.nodes["n1"].get("/storage")], "n1 knows the storages")
        pool = pathlib.Path(self.tmp, "n1/etc/libvirt/storage/images.xml")
        pool.parent.mkdir(parents=True)
        pool.write_text("<pool type='rbd'><source><host name='mon'/><name>rbd</name></source></pool>")
        for source, storage in (("protocol='rbd' name='rbd/vm-100-disk-9'", "ceph"), ("protocol='rbd' name='kube/a/vm-100-disk-1'", "ns"),
                                ("protocol='rbd' name='kube/vm-100-disk-1'", None), ("protocol='iscsi' name='rbd/vm-100-disk-9'", None),
                                ("protocol='rbd' name='other/vm-100-disk-9'", None), ("pool='images' volume='vm-100-disk-9'", "ceph"),
                                ("dev='/dev/mapper/vg--one-vm--100--disk--0'", "san"), ("dev='/dev/vg-one/root'", None)):
            r = self.hook("n1", "prepare", "begin", "-", xml=f"<domain><devices><disk><source {source}/></disk></devices></domain>", check=False)
            self.assertRegex(r.err, f"storage '{storage}' is disabled" if storage else "^$", source)

    def test_a_definition_may_be_long(self):
        xml = XML.format(top=self.top).replace("<devices>", f"<description>{'<>'.replace('<', '&lt;') * 60000}</description><devices>")
        self.hook("n1", "prepare", "begin", "-", xml=xml)
        self.assertEqual(self.held(), (["n1"], ["n1"]))

    def test_a_refused_migration_leaves_no_ticket(self):
        self.hook("n1", "prepare", "begin", "-")
        self.migrate("prepare", target="n2")
        self.hook("n2", "release", "end", "failed")
        wait_until(lambda: not os.listdir(self.tmp + "/cluster/priv/storaged/tickets"), "the source's half follows")
        self.assertEqual(self.held(), (["n1"], ["n1"]))

    def test_an_event_that_was_kept_counts_once(self):
        """storaged may have handled it after the hook gave up."""
        self.hook("n1", "prepare", "begin", "-")
        self.nodes["n1"].stop()
        self.managed_save()
        kept, = pathlib.Path(self.tmp, "n1/var/lib/storaged/hook-events").iterdir()
        event = kept.read_text()
        self.nodes["n1"] = Daemon(f"{self.tmp}/n1", node="n1")
        self.daemons.append(self.nodes["n1"])
        self.hook("n1", "started", "begin", "-")
        kept.write_text(event)
        self.cli_refused(self.restore(), text="since its managed save")
        self.assertFalse(kept.exists())

    def test_pools_content_dirs_and_data_files_are_found(self):
        d = self.nodes["n1"]
        d.add_dir("own", self.tmp + "/own", content_dirs="images=vm")
        own = d.alloc("own")
        pool = pathlib.Path(self.tmp, "n1/run/libvirt/storage/vms.xml")
        pool.parent.mkdir(parents=True)
        pool.write_text(f"<poolstate><pool type='dir'><target><path>{self.top}/images/100</path></target></pool></poolstate>")
        pooled = "<disk type='volume'><source pool='{}' volume='vm-100-disk-0.raw'/><target dev='vdb'/></disk>"
        layered = f"<disk type='file'><source file='{d.path(own)}'><dataStore><source file='{d.path(TWO)}'/></dataStore></source>{VDA}</disk>"
        self.assertEqual(self.volumes_of(pooled.format("vms") + layered), [own, ONE, TWO])
        r = self.hook("n1", "prepare", "begin", "-", xml=f"<domain><devices>{pooled.format('lost')}</devices></domain>", check=False)
        self.assertEqual(r.rc, 1)
        self.assertIn("no definition of pool 'lost'", r.err)

    def test_the_base_of_an_external_snapshot_is_leased_and_released(self):
        base = self.nodes["n1"].path(ONE)
        disk = ("<domain><devices><disk type='file'><source file='{}'/><backingStore><source file='" + base + ".middle'/>"
                f"<backingStore><source file='{base}'/></backingStore></backingStore>{VDA}</disk></devices></domain>")
        beside, elsewhere = disk.format(base.replace(".raw", ".snap1")), disk.format(self.tmp + "/clone.qcow2")
        self.hook("n1", "prepare", "begin", "-", xml=beside)
        self.assertEqual((self.holders(ONE), self.hook("n2", "prepare", "begin", "-", xml=beside, check=False).rc), (["n1"], 1))
        self.hook("n1", "release", "end", "-", xml=beside)
        for node in "n1", "n2":  # guests may share it
            self.hook(node, "prepare", "begin", "-", xml=elsewhere)
        self.assertEqual(self.holders(ONE), [])
        self.nodes["n1"].pvesm("activate", ONE)  # the guest was started before its snapshot
        self.hook("n1", "release", "end", "-", xml=elsewhere)
        self.assertEqual(self.holders(ONE), [])

    def test_each_layer_stands_for_its_volume(self):
        d = self.nodes["n1"]
        volid = d.alloc("sh", 101, format="qcow2")
        top = d.path(volid)
        snapshot, overlay = top.replace("/vm-", "/snap-my-vm-old-vm-"), top.replace(".qcow2", ".nightly")
        run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", top, overlay)
        os.symlink(top, self.tmp + "/link")
        for files, volumes in (([self.tmp + "/link"], [volid]), ([snapshot], [volid]), ([overlay], [volid]),
                               ([snapshot.replace(".qcow2", ".nightly"), snapshot], [volid]), ([d.path(ONE), top], [ONE]),
                               ([self.tmp + "/clone.qcow2", snapshot], [])):
            layers = "<backingStore>".join(f"<source file='{file}'/>" for file in files) + "</backingStore>" * (len(files) - 1)
            self.assertEqual(self.volumes_of(f"<disk><driver type='qcow2'/>{layers}{VDA}</disk>"), volumes, files)

    @needs_root()
    def test_a_disk_is_found_through_a_bind_mount(self):
        os.mkdir(bound := self.tmp + "/bound")
        run("mount", "--bind", self.top + "/images/100", bound)
        self.addCleanup(run, "umount", bound)
        self.assertEqual(self.volumes_of(f"<disk><source file='{bound}/vm-100-disk-0.raw'/></disk>"), [ONE])

    def test_layers_that_a_snapshot_has_outdated(self):
        d, volid = self.nodes["n1"], "ch:100/vm-100-disk-0.qcow2"
        d.pvesm("add", "dir", "ch", "--path", self.tmp + "/ch", "--content", "images", "--snapshot-as-volume-chain", "1")
        d.alloc("ch", 100, "vm-100-disk-0.qcow2")
        d.pvesm("snapshot", "add", volid, "s1")
        top = d.path(volid)
        s1, gone = (top.replace("/vm-", f"/snap-{name}-vm-") for name in ("s1", "gone"))

        def domain(*files):
            layers = "".join(f"<source file='{file}'/><backingStore>" for file in files) + "</backingStore>" * len(files)
            return f"<domain><devices><disk type='file'>{layers}{VDA}</disk></devices></domain>"
        for above in ((), (self.tmp + "/overlay.qcow2",)):
            for xml in (domain(*above, top), domain(*above, top, gone), domain(*above, top, s1, gone)):
                self.assertIn("does not match its snapshots", self.hook("n1", "prepare", "begin", "-", xml=xml, check=False).err)
                self.assertRegex(self.hook("n1", "restore", "begin", "-", xml=xml).out, r"<disk[^<]*<source[^<]*<target[^<]*</disk>")
            for operation in ("restore", "prepare"):
                self.assertEqual(self.hook("n1", operation, "begin", "-", xml=domain(*above, top, s1)).out, "")

    def test_what_is_not_ours(self):
        self.assertEqual(self.hook("n1", "prepare", "begin", "-", xml="<domain><devices/></domain>").rc, 0)
        self.assertEqual(self.hook("n1", "prepare", "begin", "-", xml="<domain>", check=False).rc, 1)
        self.assertEqual(self.hook("n1", "release", "end", "-", xml="").rc, 0)
        self.nodes["n1"].stop()
        self.assertEqual(self.hook("n1", "prepare", "begin", "-", xml="<domain><devices/></domain>").rc, 0)
        r = self.hook("n1", "prepare", "begin", "-", check=False)
        self.assertEqual(r.rc, 1)
        self.assertIn("storaged can't be asked", r.err)


if __name__ == "__main__":
    main()
