#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""LUNs from a recorded tree of /sys, and the cluster's multipath configuration on a node, below --root.

The real things are lab_lun, lab_lun_many and lab_lun_fc; here is what no lab is needed for.
"""
import contextlib
import json
import os
import re
import shutil
import time

from tests.lib.api import openapi
from tests.lib.base.harness import DaemonTest, main, wait_until
from tests.lib.guests.qemuguest import write_conf
from tests.lib.storage.recorded import DATA, FIRST, plant


class Recorded(DaemonTest):
    """Two LUNs over four iSCSI paths each, as a node of the lab had them."""
    wants_daemon = False

    def put(self, place, text):
        """An attribute of the recorded /sys."""
        path = os.path.join(self.root, "sys", place)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="ascii") as f:
            f.write(text)

    def put_map(self, dm, uuid, name, below):
        """A device of device-mapper that lies on another."""
        for key, value in (("dm/uuid", uuid), ("dm/name", name), ("dev", f"254:{dm[3:]}"), ("size", "2048")):
            self.put(f"block/{dm}/{key}", value + "\n")
        self.put(f"block/{dm}/holders/.keep", "")
        self.put(f"block/{below}/holders/{dm}", "")

    def removal(self, wwid=FIRST):
        """What a removal says that is refused."""
        task = self.d.wait_task(self.d.delete(f"/cluster/luns/{wwid}"))
        self.assertNotEqual(task["exitstatus"], "OK")
        self.assertFalse(os.path.exists(os.path.join(self.root, "etc/pve/priv/storaged/luns", wwid)), "a journal was begun")
        return task["exitstatus"]

    def begin(self, change=lambda maps: None):
        plant(self.root)
        with open(os.path.join(DATA, "iscsi.json"), encoding="ascii") as f:
            maps = json.load(f)
        change(maps)
        with open(os.path.join(self.root, "run", "multipath-maps.json"), "w", encoding="ascii") as f:
            json.dump(maps, f)
        openapi.watch(self.start_daemon())

    def lun(self, wwid=FIRST):
        return self.d.get(f"/nodes/localhost/luns/{wwid}")

    def test_the_summary_has_only_lost_paths(self):
        self.begin()
        openapi.watch(self.d)
        dev = self.lun()["paths"][0]["dev"]
        self.put(f"block/{dev}/device/state", "transport-offline\n")
        first, second = (row["nodes"]["n1"] for row in self.d.get("/cluster/luns", summary=1, fresh=1)["luns"])
        self.assertEqual(([p["dev"] for p in first["lost"]], first["n_active"], first["reason_msg"]["code"]), ([dev], 3, "LUN_PATHS_LOST"))
        self.assertEqual(set(second), {"state", "size", "n_paths", "n_active"})
        wait_until(lambda: time.time() > first["since"] + 1.1, "the next second")
        links = self.d.get("/cluster/ports", fresh=1)[0]["links"]
        self.assertEqual(sorted((k["n_active"], k["n_paths"], k.get("since", 0)) for k in links), [(1, 2, first["since"])] + [(2, 2, 0)] * 3)

    def test_a_refused_setup_leaves_nothing(self):
        self.begin()
        openapi.watch(self.d)
        verdict = self.d.post("/cluster/lun-setups", wwid=FIRST, vgname="-", storage="local", content="iso", dry_run=1)
        self.assertEqual((set(verdict["errors"]), verdict["locking"]), ({"vgname", "storage", "content"}, "none"))
        self.refused(self.d.request("POST", "/cluster/lun-setups", {"wwid": FIRST, "vgname": "a b", "storage": "ibm"}), 400, "vgname")
        self.refused(self.d.request("POST", "/cluster/lun-setups", {"wwid": FIRST, "vgname": "ibm", "force": 1}), 400, "wipe-signature")
        self.assertEqual(self.d.get("/cluster/lun-setups"), [])

    def test_a_stopped_guest_keeps_its_lun(self):
        self.begin()
        lun, refusal = self.lun(), "is scsi0 of guest 140"
        for disk in (f"/dev/disk/by-id/wwn-0x{FIRST[1:]}", f"/dev/disk/by-id/dm-uuid-mpath-{FIRST}", f"/dev/disk/by-id/scsi-{FIRST}-part1",
                     f"/dev/{lun['paths'][0]['dev']}", f"san:0.0.1.scsi-{FIRST}", lun["device"]):
            write_conf(self.d, 140, f"scsi0: {disk}\n")
            self.assertIn(refusal, self.removal(), disk)
        self.assertIn(refusal, self.d.pvesm("lun", "allow", FIRST, "--alias", "other", check=False).err)
        self.assertIn(refusal, str(self.d.post("/cluster/lun-setups", wwid=FIRST, vgname="ibm", dry_run=1)))

    def test_a_guest_keeps_a_lun_that_it_has_by_a_link(self):
        self.begin()
        lun = self.lun()
        disk = lun["paths"][0]["dev"]
        for folder in "dev/disk/by-uuid", "sys/class/block":
            os.makedirs(f"{self.root}/{folder}", exist_ok=True)
        self.put(f"block/{disk}/{disk}1/partition", "1\n")
        os.symlink(f"../../block/{disk}/{disk}1", f"{self.root}/sys/class/block/{disk}1")
        self.put(f"block/dm-9/slaves/{lun['dm']}", "")
        for i, device in enumerate((disk, disk + "1", lun["dm"], "dm-9", "sdzz")):
            self.put(f"../dev/{device}", "")
            os.symlink(f"../../{device}", f"{self.root}/dev/disk/by-uuid/{i}")
            write_conf(self.d, 140, f"scsi0: /dev/disk/by-uuid/{i}\n")
            verdict = str(self.d.post("/cluster/lun-setups", wwid=FIRST, vgname="ibm", dry_run=1))
            self.assertEqual("is scsi0 of guest 140" in verdict, device != "sdzz", device)

    def test_recorded_inventory_is_reported(self):
        self.begin()
        luns = self.d.get("/nodes/localhost/luns")
        self.assertEqual([lun["wwid"] for lun in luns], [FIRST, FIRST[:-1] + "2"])
        lun = luns[0]
        self.assertEqual((lun["state"], lun["size"], lun["n_paths"], lun["n_active"]), ("ok", 1 << 30, 4, 4))
        self.assertEqual((lun["vendor"], lun["product"], lun["serial"], lun["transport"]), ("LABARRAY", "LUN", "SN00000001", "iscsi"))
        self.assertEqual({p["hctl"] for p in lun["paths"]}, {f"{h}:0:0:1" for h in range(4)})
        self.assertEqual({p["target"] for p in lun["paths"]}, {"iqn.2026-01.lab:array"})
        self.assertEqual(len({p["portal"] for p in lun["paths"]}), 4)
        self.assertEqual(len(self.d.get("/nodes/localhost/ports")), 4)
        self.assertIn(FIRST, self.d.pvesm("lun", "list").out)
        shown = self.d.pvesm("lun", "show", FIRST).out
        self.assertIn("2:0:0:1", shown)
        self.assertEqual(len(set(re.findall(r"iqn.2026-01.lab:array (\S+:3260)$", shown, re.M))), 4, shown)

    def test_a_single_path_gets_a_remark(self):
        self.begin()
        self.assertNotIn("redundancy", self.d.pvesm("lun", "list").out)
        for path in self.lun()["paths"][1:]:
            os.unlink(f"{self.root}/sys/block/{path['dev']}")
        with open(f"{self.root}/run/multipath-maps.json", "r+", encoding="ascii") as f:
            maps = json.load(f)
            for group in maps["maps"][0]["path_groups"]:
                group["paths"] = [p for p in group["paths"] if os.path.lexists(f"{self.root}/sys/block/{p['dev']}")]
            f.seek(0)
            f.truncate()
            json.dump(maps, f)
        self.assertRegex(self.d.pvesm("lun", "list", "--fresh").out, f"{FIRST}: it has only one path.*--portals")
        self.assertIn("no redundancy", self.d.pvesm("lun", "show", FIRST).out)
        rows = self.d.get("/nodes/localhost/actions/multipath/doctor")
        self.assertEqual([r["object"] for r in rows if r["code"] == "LUN_SINGLE_PATH"], [FIRST])

    def test_a_failed_path_degrades(self):
        def fail(maps):
            maps["maps"][0]["path_groups"][0]["paths"][0].update(dm_st="failed", chk_st="faulty")
        self.begin(fail)
        self.assertEqual((self.lun()["state"], self.lun()["n_active"]), ("degraded", 3))
        self.assertIn("3 of 4", self.lun()["reason"])

    # Guarantee: no-lost-write
    def test_a_path_that_is_another_lun_is_never_ok(self):
        def confuse(maps):
            one, two = (m["path_groups"][0]["paths"] for m in maps["maps"])
            one[0], two[0] = two[0], one[0]
        self.begin(confuse)
        self.assertEqual(self.lun()["state"], "changed")
        self.assertIn("reassigned the LUN number", self.lun()["reason"])
        rows = self.d.get("/nodes/localhost/actions/multipath/doctor")
        self.assertEqual({r["code"] for r in rows if r["severity"] == "error"}, {"LUN_BROKEN"})

    def test_maps_are_there_without_an_answer_of_multipathd(self):
        plant(self.root)
        self.put_map("dm-7", "LVM-x", "ibm-vm--100--disk--0", "dm-0")
        for answer, why in ((None, "is not running"), ("timeout\n", "is busy")):
            if answer:
                with open(os.path.join(self.root, "run", "multipath-maps.json"), "w", encoding="ascii") as f:
                    f.write(answer)
            self.start_daemon()
            lun = self.lun()
            self.assertEqual((lun["dm"], lun["name"], lun["n_paths"], lun["holders"]), ("dm-0", FIRST, 4, ["ibm-vm--100--disk--0"]))
            self.assertIn("in use on node n1 by ibm-vm--100--disk--0", self.removal())
            self.assertIn(why, self.d.get("/cluster/luns")["nodes"][0]["error"])
            self.d.stop()

    def test_a_map_is_not_removed_without_multipathd(self):
        plant(self.root)
        self.start_daemon()
        self.assertEqual(self.lun()["holders"], [])
        self.assertIn(f"node n1 can't remove the map of LUN {FIRST}: multipathd is not running", self.removal())

    # Guarantee: true-copies
    def test_partitions_are_looked_through(self):
        plant(self.root)
        self.put_map("dm-7", f"part1-mpath-{FIRST}", f"{FIRST}-part1", "dm-0")
        self.begin_again()
        self.assertEqual(self.lun()["holders"], [])
        self.put_map("dm-8", "LVM-x", "vg-lv", "dm-7")
        with open(os.path.join(self.root, "run", "mountinfo"), "w", encoding="ascii") as f:
            f.write("30 1 254:7 / /srv rw - ext4 /dev/dm-7 rw\n")
        lun = self.d.get(f"/nodes/localhost/luns/{FIRST}", fresh=1)
        self.assertEqual((lun["holders"], lun["mounts"]), (["vg-lv"], ["/srv"]))

    def test_a_recording_is_never_acted_on(self):
        self.begin()
        self.assertIn("are a recording", self.removal())
        self.assertIn("are a recording", self.d.wait_task(self.d.post("/cluster/luns"))["exitstatus"])

    def test_allowing_says_who_sees_the_lun(self):
        self.begin()
        os.makedirs(os.path.join(self.root, "etc/pve"), exist_ok=True)
        self.assertEqual(self.d.put(f"/cluster/multipath/{FIRST}"), {"wwid": FIRST, "seen": [self.d.get("/cluster/luns")["nodes"][0]["node"]]})
        other = self.d.put("/cluster/multipath/3600a")
        self.assertEqual((other["seen"], len(other["warnings"])), ([], 1))
        self.assertIn("no node sees a LUN 3600a now", other["warnings"][0])

    def test_a_lun_is_found_in_every_spelling(self):
        self.begin()
        for name in (FIRST.upper(), FIRST[1:], f"naa.{FIRST[1:]}", f"scsi-{FIRST}", f"%2Fdev%2Fdisk%2Fby-id%2Fwwn-0x{FIRST[1:]}"):
            self.assertEqual(self.lun(name)["wwid"], FIRST)
            self.assertEqual(self.d.get(f"/cluster/luns/{name}")["wwid"], FIRST)
            self.assertIn("are a recording", self.removal(name))
        self.assertIn(FIRST, self.d.pvesm("lun", "show", f"/dev/disk/by-id/scsi-{FIRST}").out)

    def test_a_namespace_is_found_before_the_first_scan(self):
        """NVMe's names begin with "eui.", as those of SCSI disks may be written."""
        plant(self.root)
        self.put("block/nvme0n1/wwid", "eui.0025385b71b0c1d2\n")
        self.put("block/nvme0n1/size", "2048\n")
        self.start_daemon()
        self.assertIn("is an NVMe namespace", self.removal("eui.0025385b71b0c1d2"))

    def test_storages_on_a_lun_are_named(self):
        plant(self.root)
        self.write_config(f"lvm: far\n\tvgname x\n\tbase san:{FIRST[1:].upper()}\n\tcontent images\n")
        self.begin_again()
        self.assertEqual(self.lun()["storages"], ["far"])

    def begin_again(self):
        shutil.copy(os.path.join(DATA, "iscsi.json"), os.path.join(self.root, "run", "multipath-maps.json"))
        self.start_daemon()

    def test_refusals_name_what_is_wrong(self):
        self.begin()
        self.refused(self.d.request("GET", "/nodes/localhost/luns/3600"), 404, "wwid")
        self.refused(self.d.request("GET", "/nodes/localhost/luns", params={"transport": "pigeon"}), 400, "transport")
        task = self.d.wait_task(self.d.delete("/cluster/luns/3600"))
        self.assertIn("no node sees LUN 3600", json.dumps(task))
        self.refused(self.d.request("DELETE", "/cluster/luns/..%20x"), 400)


class Config(DaemonTest):
    """multipath.cfg of the cluster becomes drop-ins; below --root multipathd is not told."""

    def conf(self, name="storaged.conf"):
        path = os.path.join(self.root, "etc/multipath/conf.d", name)
        with contextlib.suppress(FileNotFoundError), open(path, encoding="ascii") as f:
            return f.read()
        return None

    def write(self, name, text, encoding="utf-8"):
        os.makedirs(os.path.join(self.root, "etc/pve"), exist_ok=True)
        path = os.path.join(self.root, "etc/pve", name)
        with open(path + ".new", "w", encoding=encoding, newline="") as f:
            f.write(text)
        os.replace(path + ".new", path)

    def state(self):
        return self.d.get("/nodes/localhost/multipath")

    def test_a_file_that_cannot_be_seen_at_the_start_is_applied_later(self):
        """A loop of links stands for a cluster directory that is slow. No event announces the end of either."""
        self.d.stop()
        target = self.tmp + "/elsewhere"
        os.symlink(target, target)
        os.symlink(target, self.root + "/etc/pve/multipath.cfg")
        self.start_daemon()
        self.write("../../new.cfg", "wwid: 3600a\n")
        os.replace(self.root + "/new.cfg", target)
        wait_until(lambda: "3600a" in (self.conf() or ""), "the drop-in")

    def test_allowed_luns_get_a_drop_in_and_lose_it(self):
        self.assertIsNone(self.conf())
        said = self.d.pvesm("lun", "allow", "3600a", "--alias", "data1")
        self.assertRegex(said.err, "warning: no node sees a LUN 3600a now; it is allowed for when it appears")
        self.assertEqual(said.out, "")
        wait_until(lambda: self.conf() and "data1" in self.conf(), "the drop-in")
        self.assertRegex(self.conf(), r'find_multipaths "strict"')
        self.assertRegex(self.conf(), r'user_friendly_names "no"')
        self.assertRegex(self.conf(), r'wwid "3600a"\n +alias "data1"\n +no_path_retry "24"')
        wait_until(lambda: self.state().get("added") == ["3600a"], "the LUN to be allowed")
        self.d.pvesm("lun", "allow", "3600b")
        wait_until(lambda: "3600b" in self.conf(), "the second LUN")
        self.d.pvesm("lun", "disallow", "3600a")
        wait_until(lambda: "3600a" not in self.conf(), "the first LUN to go")
        self.d.pvesm("lun", "disallow", "3600b")
        wait_until(lambda: self.conf() is None, "the drop-in to go with its last line")
        self.cli_refused(self.d.pvesm("lun", "disallow", "3600b", check=False), text="not in multipath.cfg")

    def test_a_mistake_changes_nothing_and_is_reported_by_line(self):
        self.write("multipath.cfg", "defaults: all\n\tpolling-interval 7\n\nwwid: 3600a\n")
        wait_until(lambda: self.conf() and 'polling_interval "7"' in self.conf(), "the drop-in")
        before = self.conf()
        for bad, why in (("defaults: all\n\tno-path-retry queue\n", "line 2.*no-path-retry"),
                         ("wwid: 3600a\n\tpolling-interval 5\n", "line 2.*polling-interval"),
                         ("wwid: ../x\n", "line 1.*invalid WWID"), ("devices: x\n", "line 1.*unknown section"),
                         ("wwid: 3600a\n\nwwid: 3600a\n", "line 3.*duplicate WWID"), ("\talias x\n", "line 1.*outside of a section")):
            self.write("multipath.cfg", bad)
            wait_until(lambda w=why: re.search(w, self.state().get("error", "")), f"the refusal of {bad!r}")
            self.assertEqual(self.conf(), before)

    # Guarantee: other-protections
    def test_manual_settings_stay_and_are_reported(self):
        os.makedirs(os.path.join(self.root, "etc/multipath"), exist_ok=True)
        with open(os.path.join(self.root, "etc/multipath.conf"), "w", encoding="ascii") as f:
            f.write('defaults {\n find_multipaths "greedy" # boot from SAN\n polling_interval 5\n}\n')
        with open(os.path.join(self.root, "etc/multipath/wwids"), "w", encoding="ascii") as f:
            f.write("# Valid WWIDs:\n/3600boot/\n")
        self.write("multipath.cfg", "wwid: 3600boot\n\nwwid: 3600a\n")
        wait_until(lambda: self.conf(), "the drop-in")
        self.assertNotIn("find_multipaths", self.conf())
        wait_until(lambda: self.state().get("applied"), "the application")
        self.assertEqual(len(self.state()["differences"]), 1)
        self.assertIn("find_multipaths greedy", self.state()["differences"][0])
        self.assertEqual(self.state()["added"], ["3600a"], "what was there before is not adopted")
        self.write("multipath.cfg", "")
        wait_until(lambda: self.conf() is None, "the drop-in to go")
        wait_until(lambda: self.state().get("pruned") == ["3600a"], "only our own to be pruned")

    def write_conf(self, name, text):
        path = os.path.join(self.root, "etc", name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="ascii") as f:
            f.write(text)

    def test_no_endless_queueing_unless_configured(self):
        """The built-in table of arrays has `queue` for many and comes before the defaults, so it stands with the LUN."""
        device = "devices {\n device {\n vendor X\n product Y\n no_path_retry 5\n }\n}\n"
        for place, text, retry in (("multipath.conf", "defaults {\n no_path_retry 70\n}\n", "70"), ("multipath.conf", "defaults {\n no_path_retry queue\n}\n", None),
                                   ("multipath.conf", device, None), ("multipath/conf.d/own.conf", device, None), ("multipath.conf", "", "24"),
                                   ("pve/multipath-overrides.conf", device, None)):
            self.write_conf(place, text)
            self.write("multipath.cfg", f"defaults: all\n\nwwid: 3600a\n# {place} {retry}\n")
            self.d.get("/nodes/localhost/multipath")
            said = f'wwid "3600a"\n {"{16}"}no_path_retry "{retry}"' if retry else 'wwid "3600a"\n +skip_kpartx "yes"\n {8}}'
            wait_until(lambda s=said: re.search(s, self.conf() or ""), f"no_path_retry {retry} after {place}")
            self.write_conf(place, "")

    # Guarantee: other-protections
    def test_a_default_of_the_node_never_shortens_queueing(self):
        for node, cluster, retry in (("no_path_retry 0", "", "24"), ("no_path_retry 2", "", "24"), ("polling_interval 3", "", "40"),
                                     ("", "polling-interval 1", "120"), ("polling_interval 10", "", "24"), ("no_path_retry fail", "no-path-retry 9", "9"),
                                     ("", "no-path-retry fail", "fail"), ("no_path_retry fail", "", "24")):
            self.write_conf("multipath.conf", f"defaults {{\n {node}\n}}\n")
            self.write("multipath.cfg", f"defaults: all\n\t{cluster}\nwwid: 3600a\n# {node}\n")
            self.assertTrue(self.state()["applied"])
            self.assertRegex(self.conf(), f'wwid "3600a"\n +no_path_retry "{retry}"', (node, cluster))
        self.assertEqual(self.state()["differences"], ["/etc/multipath.conf sets no_path_retry fail: allowed LUNs get 24 instead"])
        self.assert_start_replaces(self.conf().replace('"16"', '"fail"'))

    def test_other_luns_keep_their_timeouts(self):
        def defaults():
            return self.conf().partition("}")[0]
        self.d.pvesm("lun", "allow", "3600a")
        self.assertNotRegex(defaults(), "no_path_retry|dev_loss_tmo")
        self.write_conf("multipath.conf", 'defaults {\n features "1 queue_if_no_path"\n}\n')
        self.d.pvesm("lun", "allow", "3600b")
        self.assertNotIn("no_path_retry", self.conf())
        self.write_conf("multipath.conf", "")
        self.write_conf("multipath/conf.d/storaged.conf", 'defaults {\n        no_path_retry "16"\n}\n')
        self.d.pvesm("lun", "allow", "3600c")
        self.assertIn('no_path_retry "24"', defaults(), "they have queued under 0.3.0")

    def test_wwids_of_another_attribute_are_not_rechecked(self):
        for i, (line, is_on) in enumerate((("uid_attribute ID_WWN", False), ("uid_attribute ID_SERIAL", True),
                                           ('uid_attrs "dasd:ID_UID sd:ID_SERIAL"', True), ('uid_attrs "sd:ID_SERIAL_SHORT"', False))):
            self.write_conf("multipath.conf", f"defaults {{\n {line}\n}}\n")
            self.d.pvesm("lun", "allow", f"3600{i}")
            self.assertEqual("recheck_wwid" in self.conf(), is_on, line)
            self.assertEqual(not self.state()["differences"], is_on, line)

    def assert_start_replaces(self, old):
        """A drop-in that an earlier release wrote for the same multipath.cfg."""
        new = self.conf()
        self.d.stop()
        self.write_conf("multipath/conf.d/storaged.conf", old)
        self.d = self.start_daemon()
        wait_until(lambda: self.conf() == new, "the new drop-in, without any request")

    def skipping(self):
        self.assertTrue(self.state()["applied"])
        return dict(re.findall(r'(defaults|(?<= wwid ")\w+)[^}]*skip_kpartx "(\w+)"', self.conf()))

    # Guarantee: true-copies
    def test_partitions_are_hidden_unless_configured(self):
        self.write("multipath.cfg", "wwid: 3600a\n\tskip-kpartx no\n")
        self.d.pvesm("lun", "allow", "3600b")
        self.assertEqual(self.skipping(), {"3600a": "no", "3600b": "yes"})
        self.assert_start_replaces(re.sub(' +skip_kpartx "yes"\n', "", self.conf()).replace("defaults {\n", 'defaults {\n        skip_kpartx "yes"\n'))
        self.write("multipath.cfg", "defaults: all\n\tskip-kpartx no\nwwid: 3600b\n")
        self.assertEqual(self.skipping(), {"defaults": "no"})
        self.write_conf("multipath.conf", "defaults {\n skip_kpartx no\n}\n")
        self.write("multipath.cfg", "wwid: 3600b\n")
        self.assertEqual(self.skipping(), {})

    # Guarantee: true-copies
    def test_partitions_follow_the_settings_for_an_array(self):
        device = "devices {\n device {\n vendor IBM\n product 2145\n skip_kpartx no\n }\n}\n"
        for wwid, own, overrides in (("3600a", device, ""), ("3600b", "", device)):
            self.write_conf("multipath.conf", own)
            self.write("multipath-overrides.conf", overrides)
            self.write("multipath.cfg", f"wwid: {wwid}\n")
            self.assertEqual(self.skipping(), {})
            self.assertIn(wwid, self.conf())

    # Guarantee: true-copies
    def test_partitions_stay_if_they_have_devices(self):
        self.write_conf("../sys/block/dm-7/dm/uuid", "part2-mpath-3600a\n")
        self.write("multipath.cfg", "wwid: 3600a\nwwid: 3600b\n")
        self.assertEqual(self.skipping(), {"3600a": "no", "3600b": "yes"})
        self.d.stop()
        os.unlink(self.root + "/sys/block/dm-7/dm/uuid")  # a boot, and the LUN is late
        self.d = self.start_daemon()
        self.assertEqual(self.skipping(), {"3600a": "no", "3600b": "yes"})

    # Guarantee: true-copies
    def test_partitions_stay_for_a_storage_on_a_new_node(self):
        uuid = "aaaaaa-bbbb-cccc-dddd-eeee-ffff-gggggg"
        self.d.stop()
        self.write("storage.cfg", "lvm: old\n\tvgname old\n\tshared 1\n\tdisable 1\n")
        self.write_conf("pve/priv/storaged/vgs/old.json", json.dumps({"version": 1, "vg": "old", "uuid": uuid, "pvs": [{"uuid": uuid, "lun": FIRST}]}))
        self.write("multipath.cfg", f"wwid: {FIRST}\nwwid: 3600b\n")
        self.d = self.start_daemon()
        self.assertEqual(self.skipping(), {FIRST: "no", "3600b": "yes"})

    # Guarantee: other-protections
    def test_packaged_defaults_are_not_manual_settings(self):
        self.write_conf("multipath.conf", "# brought by the package\ndefaults {\n    user_friendly_names yes\n}\n")
        self.write("multipath.cfg", "wwid: 3600a\n")
        wait_until(lambda: 'user_friendly_names "no"' in (self.conf() or ""), "the cluster's word")
        self.assertEqual(self.state()["differences"], [])
        self.write_conf("multipath/bindings", "# Multipath bindings\nmpatha 3600boot\n")  # a map has such a name
        self.write("multipath.cfg", "wwid: 3600a\n\n")
        wait_until(lambda: "user_friendly_names" not in self.conf(), "the node's own word")
        wait_until(lambda: "user_friendly_names yes" in json.dumps(self.state().get("differences")), "the difference to be told")

    def test_invalid_file_is_not_edited(self):
        text = "wwid: 3600a # data\n\talias data1\n"
        self.write("multipath.cfg", text)
        self.cli_refused(self.d.pvesm("lun", "allow", "3600b", check=False), text="line 1: invalid WWID '3600a # data'; put comments on their own line")
        self.cli_refused(self.d.pvesm("lun", "disallow", "3600b", check=False), text="not in multipath.cfg")
        self.assertEqual(self.cluster_file(), text)
        rows = [r for r in self.d.get("/nodes/localhost/doctor") if r["code"] == "MULTIPATH_CFG"]
        self.assertEqual([(r["severity"], r["object"]) for r in rows], [("error", "multipath.cfg")])
        self.assertIn("line 1", rows[0]["summary"])
        self.d.pvesm("lun", "disallow", "3600a")  # the section with the mistake goes
        self.d.pvesm("lun", "allow", "3600b")
        self.assertIn("3600b", self.conf())
        self.assertNotIn("error", {r["severity"] for r in self.d.get("/nodes/localhost/doctor") if r["code"] == "MULTIPATH_CFG"})

    def test_command_warns_if_not_applied(self):
        os.makedirs(os.path.join(self.root, "etc/multipath/conf.d/storaged-overrides.conf"))
        said = self.d.pvesm("lun", "allow", "3600a")
        self.assertIn("changed, but not applied on node n1: can't read the drop-ins", said.err)
        self.assertIn("not applied on node n1", json.dumps(self.d.delete("/cluster/multipath/3600a")))

    def test_doctor_reports_pending_removal(self):
        place = os.path.join(self.root, "etc/pve/priv/storaged/luns")
        os.makedirs(place, exist_ok=True)
        with open(os.path.join(place, "3600a"), "w", encoding="ascii") as f:
            json.dump({"wwid": "3600a", "step": "unmap", "node": "n1"}, f)
        rows = [r for r in self.d.get("/nodes/localhost/doctor") if r["code"] == "LUN_REMOVAL"]
        self.assertEqual([(r["object"], r["severity"]) for r in rows], [("3600a", "warning")])
        self.assertIn("unmap the LUN on the array, then run pvesm lun remove 3600a", rows[0]["action"])

    def test_wwid_spellings_are_equivalent(self):
        wwid = "3600a098000000000000000000000abcd"
        self.write("multipath.cfg", "wwid: 600A098000000000000000000000ABCD\n\tprio alua\n\nwwid: naa.600a098000000000000000000000abcd\n\talias old\n")
        for i, name in enumerate((wwid.upper(), wwid[1:], "0x" + wwid[1:], f"/dev/disk/by-id/scsi-{wwid}")):
            self.assertEqual(self.d.put("/cluster/multipath/" + name.replace("/", "%2F"), alias=f"data{i}")["wwid"], wwid)
            self.assertRegex(self.conf(), f'wwid "{wwid}"\n +prio "alua"\n +alias "data{i}"')
            self.assertEqual(self.conf().count(' wwid "'), 1)
        self.d.pvesm("lun", "disallow", f"/dev/disk/by-id/wwn-0x{wwid[1:]}")
        self.assertEqual(self.cluster_file().strip(), "")
        self.cli_refused(self.d.pvesm("lun", "allow", "/dev/sda", check=False), text="a device name of this node")

    def test_files_are_read_as_people_save_them(self):
        text = "# f\u00fcr das B\u00fcro\r\nwwid: 3600a\r\n\talias data1"
        for i, encoding in enumerate(("utf-8", "utf-8-sig", "latin-1", "utf-16")):
            self.write("multipath.cfg", text.replace("data1", f"data{i}"), encoding)
            wait_until(lambda n=i: f'alias "data{n}"' in (self.conf() or ""), f"{encoding} to be read")
            self.d.pvesm("lun", "allow", f"3600b{i}")
            kept = self.cluster_file("utf-8" if encoding == "utf-16" else encoding)
            self.assertTrue(kept.startswith("# f\u00fcr das B\u00fcro"), kept)
            self.assertIn(f"alias data{i}", kept)

    def cluster_file(self, encoding="utf-8"):
        with open(os.path.join(self.root, "etc/pve/multipath.cfg"), encoding=encoding, newline="") as f:
            return f.read()

    def test_a_lun_that_is_being_removed_is_not_listed_again(self):
        os.makedirs(os.path.join(self.root, "run/storaged/held"), exist_ok=True)
        with open(os.path.join(self.root, "run/storaged/held/3600a"), "w", encoding="ascii"):
            pass
        self.write("multipath.cfg", "wwid: 3600a\n\nwwid: 3600b\n")
        wait_until(lambda: self.state().get("applied"), "the application")
        self.assertEqual(self.state()["added"], ["3600b"])

    def test_overrides_have_a_file_of_their_own(self):
        self.write("multipath-overrides.conf", 'devices {\n device {\n vendor "IBM"\n product "2145"\n no_path_retry 5\n }\n}\n')
        wait_until(lambda: self.conf("storaged-overrides.conf"), "the drop-in")
        self.assertIsNone(self.conf())
        self.write("multipath-overrides.conf", "multipaths {\n multipath {\n wwid 3600a\n }\n}\n")
        wait_until(lambda: "is not allowed here" in self.state().get("error", ""), "the refusal")
        self.assertIn("IBM", self.conf("storaged-overrides.conf"))
        self.write("multipath-overrides.conf", "devices {\n")
        wait_until(lambda: "is not closed" in self.state().get("error", ""), "the refusal")

    def test_the_keys_of_proxmox_ve_are_accepted(self):
        many = ",".join(f"a-node-with-a-long-name-{i}" for i in range(40))
        self.write("multipath.cfg", f"wwid: 3600a\n\tno-path-retry queue\n\tnodes {many},n1\n\tpaths-expected 4\n\n"
                                    "wwid: 3600b\n\talias other\n\tnodes n10,n2\n\nwwid: 3600c\n\tno-path-retry 0\n")
        self.d.pvesm("lun", "allow", "3600d")
        self.assertEqual(dict(re.findall(r' wwid "(\w+)"\n +no_path_retry "(\w+)"', self.conf())), {"3600a": "queue", "3600c": "0", "3600d": "24"})
        self.assertNotRegex(self.conf(), "3600b|other|nodes|expected")
        self.write("multipath.cfg", "wwid: 3600a\n\tnodes n2\n")
        wait_until(lambda: "3600a" in self.state().get("pruned", []), "the LUN of another node to leave the list")
        self.write("multipath.cfg", "wwid: 3600a\n\tpaths-expected 0\n")
        self.assertIn("line 2: invalid value '0' of paths-expected", self.state()["error"])

    def test_overrides_may_have_defaults_and_a_blacklist(self):
        text = 'defaults {\n polling_interval 2\n}\nblacklist {\n device {\n vendor X\n }\n}\nblacklist_exceptions {\n wwid 3600a\n}\n'
        self.write("multipath-overrides.conf", text)
        self.d.pvesm("lun", "allow", "3600a")
        self.assertIn(text, self.conf("storaged-overrides.conf"))
        self.assertNotIn("polling_interval", self.conf(), "storaged.conf is read later, and would win")
        self.assertIn('no_path_retry "60"', self.conf())
        self.assertEqual(self.state()["differences"], [])

    def test_unrestorable_file_is_not_replaced(self):
        place = os.path.join(self.root, "etc/multipath/conf.d")
        os.makedirs(os.path.join(place, "storaged-overrides.conf"))
        self.write("multipath.cfg", "defaults: all\n\tpolling-interval 7\n")
        wait_until(lambda: f"can't read the drop-ins in {place}: Is a directory" in self.state().get("error", ""), "the refusal")
        self.assertEqual(os.listdir(place), ["storaged-overrides.conf"])


if __name__ == "__main__":
    main()
