#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-reports
"""What is wrong shows alike in a storage's status and health, the doctor, the list of problems and the alarms."""
import errno
import os
import re
import unittest

from tests.lib.api import openapi
from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.monitoring import RecordedSan, fill, grant, replace, run_round
from tests.lib.base.harness import DaemonTest, MiB, main, needs_root, run, tmpfs, wait_until
from tests.lib.cluster.cluster import ClusterTest, cluster_is_possible
from tests.lib.guests.qemuguest import write_conf
from tests.lib.project import sentences
from tests.lib.storage.hangfs import HangFs, libc
from tests.lib.storage.recorded import FIRST

NO_LOCAL = "dir: local\n\tpath /var/lib/vz\n\tdisable\n\n"  # the disk of this machine may be full


def checked(daemon, path, route=None):
    reply = daemon.request("GET", path)
    openapi.check("GET", route or path, reply.json)
    return reply.json["data"]


def views(daemon, storage):
    """The warnings and errors of a storage, as each view has them."""
    doctor = daemon.pvesm("doctor", "--output-format", "json", check=False).json
    return {name: sorted((row["code"], row["severity"]) for row in rows if row["severity"] in ("warning", "error")) for name, rows in {
        "doctor": [row for row in doctor if row.get("object") == storage],
        "health": daemon.pvesm("health", storage, "--output-format", "json").json,
        "list": [row for row in checked(daemon, "/cluster/problems") if row.get("storage") == storage and row["node"] == daemon.node],
        "status": daemon.status(storage).get("problems", []),
    }.items()}


def everywhere(*problems):
    return dict.fromkeys(("doctor", "health", "list", "status"), list(problems))


@needs_root()
class OneNode(DaemonTest):
    wants_daemon = False
    daemon_args = HTTPS_ARGS

    def setUp(self):
        super().setUp()
        self.path = self.enterContext(tmpfs(self.tmp + "/fs", "10M"))
        self.write_config(NO_LOCAL)
        self.start_daemon()

    def test_a_full_storage(self):
        self.d.add_dir("st", self.path)
        self.assertEqual(views(self.d, "st"), everywhere())
        fill(self.d, "st", self.path, 9 * MiB)
        self.assertEqual(views(self.d, "st"), everywhere(("STORAGE_FULL", "warning")))
        self.assertEqual(self.d.status("st")["state"], "active")
        with open(self.path + "/more", "wb") as f:
            f.write(bytes(MiB))
        self.assertEqual(self.d.pvesm("doctor", check=False).rc, 1)
        self.assertEqual(views(self.d, "st"), everywhere(("STORAGE_FULL", "error")))
        row = checked(self.d, "/cluster/storages")[-1]
        self.assertEqual((row["state"], row["active"], row["reason_msg"]), ("degraded", 1, {"code": "STORAGE_FULL", "values": {"percent": "100"}}))
        self.d.put("/cluster/monitor", delay=0)
        run_round(self.d)
        self.assertEqual([alarm["id"] for alarm in self.d.get("/cluster/alarms")], [row["problems"][0]["alarm"]])
        os.unlink(self.path + "/filler")
        self.assertEqual(views(self.d, "st"), everywhere())

    def test_a_read_only_directory(self):
        self.d.add_dir("st", self.path, content="images")
        self.d.add_dir("library", self.path + "/library", content="iso")
        run("mount", "-o", "remount,ro", self.path)
        self.assertEqual(views(self.d, "st"), everywhere(("READ_ONLY", "error")))
        self.assertEqual([self.d.status(storage)["state"] for storage in ("st", "library")], ["degraded", "active"])

    def test_a_guest_whose_storage_is_off(self):
        def findings():
            return [(row["code"], row["severity"]) for row in self.d.get("/nodes/n1/doctor") if row["check"] == "guests"]
        self.d.add_dir("st", self.path)
        volid = self.d.alloc("st")
        for option, value in ("disable", "1"), ("nodes", "n2"):
            self.d.pvesm("set", "st", "--" + option, value)
            write_conf(self.d, 100, f"unused0: {volid}\n")
            self.assertEqual(findings(), [("GUESTS", "ok")])
            for line in "ide2: st:iso/a.iso,media=cdrom\n", f"scsi0: {volid}\n":
                write_conf(self.d, 100, line)
                self.assertEqual(findings(), [("GUEST_STORAGE_OFF", "warning")])
            self.d.pvesm("set", "st", "--delete", option)
            self.assertEqual(findings(), [("GUESTS", "ok")])

    def test_an_unreadable_configuration_is_not_called_valid(self):
        def findings():
            return [(row["code"], row["severity"]) for row in self.d.get("/nodes/n1/doctor") if row["check"] == "configuration"]
        os.unlink(self.d.config)
        os.mkdir(self.d.config)
        self.assertEqual(findings(), [("CHECK_FAILED", "warning")])
        os.rmdir(self.d.config)
        self.assertEqual(findings(), [("CONFIG", "ok")])

    def test_a_note_comes_with_its_advice(self):
        self.write_config(NO_LOCAL + "btrfs: tank\n\tpath /tank\n")
        self.assertRegex(self.d.pvesm("doctor", "--human").out, r"info NO_PLUGIN tank on n1: .*\n  What to do: .*its own tools")

    def test_advice_to_rewrite_an_image_stops_its_guest_first(self):
        """No image lock holds qemu-img back under Proxmox VE, or on another node of a volume group."""
        for storage in "old", "new":
            self.d.add_dir(storage, f"{self.path}/{storage}")
        base, top = self.d.alloc("old", 100), "new:101/vm-101-disk-0.qcow2"
        os.makedirs(self.path + "/new/images/101")
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", self.d.path(base), self.d.path(top))
        write_conf(self.d, 101, f"virtio0: {top}\n")
        for words in ("drain", "old", "--to", "new", "--dry-run"), ("move", base, "new", "--dry-run"), ("free", base):
            told = self.d.pvesm(*words, check=False)
            self.assertRegex(told.out + told.err, "stop .*guest.*qemu-img rebase")
        for source in sentences.sources().values():
            for _, text in sentences.literals(source) if "qemu-img" in source else ():
                if re.search("`qemu-img (rebase|snapshot -d)", text):
                    self.assertRegex(text, "stop .*guest.*`qemu-img")

    def test_a_full_library_is_not_degraded(self):
        self.d.add_dir("st", self.path, content="iso")
        with open(self.path + "/all", "wb") as f:
            f.write(bytes(10 * MiB))
        self.assertEqual(views(self.d, "st"), everywhere(("STORAGE_FULL", "error")))
        self.assertEqual(self.d.status("st")["state"], "active")
        [finding] = checked(self.d, self.d.at("st", "/health"), "/nodes/{node}/storage/{storage}/health")
        self.assertEqual(repr(finding["repairable"]), "0")

    def test_no_inode_is_left(self):
        self.d.add_dir("st", self.path, content="images")
        space = os.statvfs(self.path)
        run("mount", "-o", f"remount,nr_inodes={space.f_files - space.f_ffree}", self.path)
        self.assertEqual(views(self.d, "st"), everywhere(("NO_INODES", "warning")))
        self.assertEqual(self.d.status("st")["state"], "degraded")

    def test_a_dead_mount_can_be_unmounted(self):
        fs = HangFs(self.tmp + "/fuse")
        self.addCleanup(fs.close)
        self.write_config(NO_LOCAL + f"dir: st\n\tpath {fs.path}\n\tis_mountpoint 1\n\tcontent iso\n")
        wait_until(lambda: "'st'" in str(self.d.get("/storage")), "it is defined")
        self.d.settled("st", "active")
        fs.error = errno.ESTALE
        reason = self.d.settled("st", "inactive")["reason"]
        self.assertRegex(reason, "is stale.*unmount it")
        self.assertNotIn("is_mountpoint", reason)
        self.assertEqual(libc.umount2(fs.path.encode(), 0), 0, "storaged no longer has it open")

    def test_a_failed_alloc_leaves_no_directory(self):
        self.d.add_dir("st", self.path)
        fill(self.d, "st", self.path, 10 * MiB)
        self.assertIn("no space left", self.d.pvesm("alloc", "st", "521", "", "4M", "--format", "qcow2", check=False).err)
        self.assertEqual(os.listdir(self.path + "/images"), [])

    def test_users_see_only_problems_of_their_storages(self):
        self.d.add_dir("st", self.path)
        fill(self.d, "st", self.path, 9 * MiB)
        ann = Https(self.d, token=grant(self.root, {"/": "PVEAuditor"}))
        self.assertEqual([row["storage"] for row in ann.get("/cluster/problems")], ["st"])
        grant(self.root, {"/": "PVEAuditor", "/storage/st": "NoAccess"})
        self.assertEqual(ann.get("/cluster/problems") + ann.get("/nodes/n1/problems"), [])

    def test_a_health_check_names_no_volume_in_the_status(self):
        replace(self.path + "/images/100/vm-100-disk-0.qcow2", "damaged")
        self.d.add_dir("st", self.path)
        run_round(self.d)
        self.assertEqual(views(self.d, "st"), everywhere(("IMAGE_HEADER_INVALID", "error")))
        self.assertNotIn("vm-100", str(self.d.status("st")))
        self.assertNotIn("free it", self.d.pvesm("health", "st").out)

    def test_a_health_check_names_no_volume_to_a_user_of_the_storage(self):
        replace(self.path + "/images/100/vm-100-disk-0.qcow2", "damaged")
        self.d.add_dir("st", self.path)
        run_round(self.d)
        self.assertIn("vm-100", str(self.d.get("/cluster/problems")))
        seen = Https(self.d, token=grant(self.root, {"/storage/st": "PVEDatastoreUser"})).get("/cluster/problems")
        self.assertEqual([(p["code"], p["summary"]) for p in seen], [("IMAGE_HEADER_INVALID", "a health check has failed")])
        self.assertNotIn("vm-100", str(seen))

    def test_lost_paths_degrade_a_storage(self):
        san = RecordedSan(self.d)
        self.d.post("/storage", type="multipath", storage="luns")
        self.assertEqual(views(self.d, "luns"), everywhere(), "it is not full, though all its space is used")
        san.fail(2)
        self.assertEqual(self.d.settled("luns", "degraded")["reason"], f"node n1 has 2 of 4 paths to LUN {FIRST}")
        self.assertEqual(views(self.d, "luns"), everywhere(("STORAGE_PATHS_LOST", "warning")))
        self.assertIn('state="degraded"', self.d.request("GET", "/metrics").body.decode())
        san.fail(0)
        self.assertEqual(views(self.d, "luns"), everywhere())

    def test_a_dead_storage_gives_the_cause_of_its_lun(self):
        san = RecordedSan(self.d)
        self.write_config(NO_LOCAL + f"lvm: ibm\n\tvgname ibm\n\tbase luns:{FIRST}\n")
        row = wait_until(lambda: "ibm" in str(self.d.get("/storage")) and self.d.status("ibm").get("luns"), "the storage names its LUN")
        self.assertEqual(row, [{"wwid": FIRST, "state": "ok", "n_paths": 4, "n_active": 4}])
        self.d.settled("ibm", "inactive")
        san.fail(2)
        self.assertIn(f"node n1 has 2 of 4 paths to LUN {FIRST}", [p["summary"] for p in self.d.status("ibm")["problems"]])
        san.fail(4)
        cause = f"LUN {FIRST}: no path is usable"
        self.assertEqual(self.d.status("ibm")["reason"], cause)
        self.assertIn(cause, self.d.pvesm("health", "ibm", check=False).err)
        rows = checked(self.d, "/nodes/n1/doctor", "/nodes/{node}/doctor")
        self.assertIn("inactive: " + cause, [row["summary"] for row in rows])
        self.assertEqual([row["object"] for row in rows if row["code"] == "LUN_BROKEN"], [FIRST])
        self.assertEqual({row["action"] for row in rows if "LUN_BROKEN" in row["code"]}, {f"run `pvesm lun show {FIRST}` for details"})
        san.fail(0)
        self.assertEqual([p["code"] for p in self.d.status("ibm")["problems"]], ["INACTIVE"])

    def test_advice_on_types_without_a_plugin(self):
        text = NO_LOCAL + "btrfs: tank\n\tpath /tank\n\nbtrfs: tree\n\tpath /tree\n\n"
        text += "iscsidirect: far\n\tportal 127.0.0.1\n\ttarget iqn.2000-01.example:far\n"
        self.write_config(text)
        rows = wait_until(lambda: [row for row in self.d.get("/nodes/n1/doctor") if row["code"] == "NO_PLUGIN"], "the doctor has the storages")
        self.assertEqual([row["action_msg"]["code"] for row in rows], ["DO_USE_OWN_TOOLS"] * 3)
        self.d.stop()
        replace(self.root + "/usr/bin/pveversion", "")
        self.start_daemon()
        rows = self.d.get("/nodes/n1/doctor")
        self.assertEqual([row["code"] for row in rows if row.get("object") in ("tank", "tree", "far")], ["SERVED_BY_PVE"] * 3)


@unittest.skipUnless(cluster_is_possible(), "needs root and corosync")
class Cluster(ClusterTest):
    def start(self):
        pool = self.enterContext(tmpfs(self.tmp + "/pool", "10M"))
        nodes = self.start_all()
        nodes[0].d.post("/storage", type="dir", storage="pool", path=pool, shared=1)
        for n in nodes:
            wait_until(lambda n=n: "pool" in [r["storage"] for r in n.d.get("/storage")], f"{n.name} sees the storage")
        return nodes

    def test_the_last_answer_of_a_silent_node_is_not_its_state(self):
        n1, _, n3 = self.start()
        wait_until(lambda: re.search("pool +dir +n3 +active", n1.d.pvesm("cluster", "status").out), "n3 has answered")
        n3.d.kill()
        on_terminal = "script", "-qc", f"stty cols 200; {n1.d.build}/pvesm cluster status", "/dev/null"
        wait_until(lambda: re.search("pool +dir +n3 +unknown", run(*on_terminal, env=n1.d.env).out), "it is unknown")
        self.assertRegex(n1.d.pvesm("cluster", "status").out, "pool +dir +n3 +active", "scripts get what they always got")

    def test_a_dead_holder(self):
        n1, n2, n3 = self.start()
        volid = n1.d.alloc("pool", 100)
        n3.d.pvesm("activate", volid)
        self.assertEqual(views(n1.d, "pool"), everywhere())
        n3.d.kill()
        told = n1.d.pvesm("doctor", "--all", "--human", check=False).out
        self.assertIn("NODE_UNREACHABLE on n3", told)
        self.assertNotIn("IDENTITY_DIFFERS", told)
        n3.kill_corosync()
        problem = wait_until(lambda: n2.d.status("pool").get("problems"), "the status shows it, though nobody has run the doctor")[0]
        self.assertEqual((problem["member"], problem["summary"]), ("n3", "node 'n3' is away and holds 1 volume(s)"))
        self.assertIn("'n3' is away", n2.d.pvesm("status").err)
        self.assertEqual(views(n1.d, "pool"), everywhere(("DEAD_HOLDER", "warning")))
        rows = {row["code"]: row for row in n1.d.get("/nodes/n1/doctor")}
        self.assertIn(volid, rows["DEAD_HOLDER"]["summary"])
        self.assertIn("`pvesm fence n3`", rows["DEAD_HOLDER"]["action"])
        self.assertIn(f"`pvesm activate {volid} --force`", rows["DEAD_HOLDER"]["action"])
        self.assertNotIn(volid, str(problem), "other users may not see it")
        self.assertRegex(rows["NODE_OFFLINE"]["action"], "`pvesm fence n3` before.*remove")
        n3.start_corosync()
        wait_until(lambda: "problems" not in n2.d.status("pool"), "the holder is back", 60)

    def test_a_storage_that_fails_everywhere_is_one_problem(self):
        n1, n2, _ = nodes = self.start()
        os.mkdir(path := self.tmp + "/pool/filer")
        n1.d.pvesm("add", "dir", "filer", "--path", path, "--shared", "1", "--create-base-path", "0")
        for vmid, n in (100, n1), (101, n2):
            os.makedirs(folder := f"{self.shared}/nodes/{n.name}/qemu-server", exist_ok=True)
            replace(f"{folder}/{vmid}.conf", f"virtio0: {n1.d.alloc('filer', vmid)}\n")
        os.rename(path, path + ".gone")
        for n in nodes:
            n.d.settled("filer", "inactive")
        told = n1.d.pvesm("doctor", "--all", "--human", check=False).out
        self.assertRegex(told, r"error INACTIVE filer on n1, n2, n3: .*\n  Affects: 100, 101\n")
        self.assertEqual(told.count(" filer on "), 1, told)

    def test_the_doctor_reports_alarms_of_other_nodes(self):
        own = self.enterContext(tmpfs(self.tmp + "/own", "10M"))
        n1, n2, _ = self.start()
        n2.d.post("/storage", type="dir", storage="own", path=own, nodes="n2")
        fill(n2.d, "own", own, 9 * MiB)
        n2.d.put("/cluster/monitor", delay=0)
        wait_until(lambda: run_round(n2.d) or "storage-full:own@n2" in str(n1.d.get("/cluster/alarms")), "the alarm is open")

        def about_own(path):
            return [(row["node"], row["code"], row["severity"]) for row in n1.d.get(path) if row.get("storage") == "own"]
        self.assertEqual(about_own("/nodes/n1/doctor"), [("n1", "ALARM_OPEN", "warning")])
        self.assertEqual(about_own("/cluster/doctor"), [("n2", "STORAGE_FULL", "warning")])
        wait_until(lambda: about_own("/cluster/problems") == [("n2", "STORAGE_FULL", "warning")], "the list has it")
        wait_until(lambda: [row["id"] for row in n1.d.get("/cluster/alarms", cached=1)] == ["storage-full:own@n2"], "n1 has it in memory")
        fill(n2.d, "own", own, MiB)
        self.assertNotIn("warning", [severity for _, _, severity in about_own("/cluster/doctor")], "n2 knows that the problem is gone")


if __name__ == "__main__":
    main(namespace=True)
