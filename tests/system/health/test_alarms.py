#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Each alarm is raised by its fault and by nothing else, is sent once, and is repeated, acknowledged and ended."""
import concurrent.futures
import contextlib
import glob
import os
import shutil
import signal
import time
import unittest

from tests.lib.api import openapi
from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.monitoring import Clock, Inbox, RecordedSan, fill, grant, replace, run_round
from tests.lib.base.harness import DaemonTest, MiB, is_stopped, main, needs_root, run, tmpfs, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible
from tests.lib.storage.hangfs import HangFs
from tests.lib.storage.recorded import FIRST

LIFE = ["raised", "repeated", "acknowledged", "ended"]
NO_LOCAL = "dir: local\n\tpath /var/lib/vz\n\tdisable\n\n"  # the disk of this machine may be full


@needs_root()
class OneNode(DaemonTest):
    wants_daemon = False
    daemon_args = HTTPS_ARGS

    def setUp(self):
        super().setUp()
        self.clock, self.now = Clock(self.tmp), time.time()
        self.daemon_env = self.clock.env
        self.path = self.enterContext(tmpfs(self.tmp + "/fs", "100M"))
        self.write_config(NO_LOCAL)
        self.start_daemon()
        self.d.pvesm("monitor", "set", "--delay", "0", "--interval", "1", "--repeat", "3600")
        self.inbox = Inbox(self.d, self.tmp)

    def expect(self, alarm, event):
        return self.inbox.expect(alarm, event, self.d)

    def pass_an_hour(self):
        self.now += 4000
        self.clock.set(self.now)

    @contextlib.contextmanager
    def life_of(self, alarm):
        """The fault is there. Gives the first message; the body of the `with` removes the fault."""
        raised = self.expect(alarm, "raised")
        self.pass_an_hour()
        self.expect(alarm, "repeated")
        self.d.pvesm("alarm", "ack", alarm)
        self.assertEqual(self.expect(alarm, "acknowledged")["acknowledged"]["user"], "root@pam")
        self.pass_an_hour()
        run_round(self.d)
        openapi.check("GET", "/cluster/alarms", self.d.request("GET", "/cluster/alarms").json)
        self.assertIn(alarm, self.d.pvesm("alarm", "list").out)
        yield raised
        self.expect(alarm, "ended")
        self.assertEqual(self.inbox.events(alarm), LIFE)
        self.cli_refused(self.d.pvesm("alarm", "ack", alarm, check=False), text="no open alarm")

    def assert_quiet(self):
        run_round(self.d)
        self.assertEqual((self.inbox.messages(), self.d.get("/cluster/alarms")), ([], []))

    def use(self, percent):
        fill(self.d, "st", self.path, percent * MiB)
        run_round(self.d)

    def test_storage_full_does_not_flap(self):
        self.d.add_dir("st", self.path)
        self.use(84)
        self.assert_quiet()
        self.use(85)
        with self.life_of("storage-full:st@n1") as message:
            self.assertEqual(message["text"], "[n1] warning: storage 'st' is 85% full; there is not enough history for a forecast")
            for percent in (84, 86, 82):
                self.use(percent)

    def test_an_error_overrides_the_acknowledgement_once(self):
        pager = Inbox(self.d, self.tmp, "pager", severity="error")
        self.d.add_dir("st", self.path)
        self.use(90)
        self.d.pvesm("alarm", "ack", "storage-full:st@n1")
        self.expect("storage-full:st@n1", "acknowledged")
        self.assertEqual(pager.events(), [])
        for percent in (96, 94, 96, 10):
            self.use(percent)
        self.assertEqual((self.inbox.events(), pager.events()), (["raised", "acknowledged", "raised", "ended"], ["raised", "ended"]))

    def test_storage_unusable_survives_restarts(self):
        os.mkdir(self.tmp + "/disk")
        self.write_config(NO_LOCAL + f"dir: st\n\tpath {self.tmp}/disk\n\tis_mountpoint 1\n")
        self.expect("storage-unusable:st@n1", "raised")
        self.d.stop()
        self.start_daemon()
        with self.life_of("storage-unusable:st@n1"):
            self.d.stop()
            run_round(self.start_daemon())
            self.assertEqual([alarm["acknowledged"]["user"] for alarm in self.d.get("/cluster/alarms")], ["root@pam"])
            self.enterContext(tmpfs(self.tmp + "/disk", "1M"))

    def test_no_alarm_for_short_faults_or_storages_of_others(self):
        self.write_config(NO_LOCAL + "dir: far\n\tpath /nowhere\n\tis_mountpoint 1\n\tnodes n2\n\nbtrfs: foreign\n\tpath /tank\n")
        self.assert_quiet()
        self.d.put("/cluster/monitor", delay=3000)
        self.d.add_dir("st", self.path)
        self.use(99)
        self.pass_an_hour()
        self.assert_quiet()
        self.d.put("/cluster/monitor", delay=1)
        wait_until(self.inbox.messages, "the daemon's own timer raises the alarm")

    def test_health_check(self):
        replace(self.path + "/images/100/vm-100-disk-0.qcow2", "damaged")
        self.d.add_dir("st", self.path)
        with self.life_of("health-check:st:IMAGE_HEADER_INVALID@n1") as message:
            self.assertIn("vm-100-disk-0.qcow2", message["summary"])
            shutil.rmtree(self.path + "/images/100")

    def test_users_see_only_alarms_of_their_storages(self):
        self.d.add_dir("st", self.path)
        self.use(90)
        ann = Https(self.d, token=grant(self.root, {"/": "PVEAuditor"}))
        self.refused(ann.request("POST", f"/cluster/alarms/{ann.get('/cluster/alarms')[0]['id']}/acknowledge"), 403)
        grant(self.root, {"/": "PVEAuditor", "/storage/st": "NoAccess"})
        self.assertEqual(ann.get("/cluster/alarms"), [])

    def test_storage_unresponsive_and_workers_that_hang(self):
        with contextlib.closing(HangFs(self.tmp + "/fuse")) as fs:
            self.d.put("/cluster/monitor", interval=3600)
            self.write_config(NO_LOCAL + f"dir: st\n\tpath {fs.path}\n\tcontent images\n\tis_mountpoint 1\n")
            wait_until(lambda: b'storaged_storage_volumes{' in self.d.request("GET", "/metrics").body, "the inspection is over", pause=0.05)
            self.assert_quiet()
            fs.hang()
            self.expect("workers-hang:n1", "raised")
            with self.life_of("storage-unresponsive:st@n1"):
                self.d.pvesm("alarm", "ack", "workers-hang:n1")
                self.expect("workers-hang:n1", "acknowledged")
                run_round(self.d)  # what was sent is recorded
                self.d.kill()
                run_round(self.start_daemon())
                self.assertNotIn("ended", self.inbox.events(), "the workers of the last daemon still hang")
                fs.resume()
            self.expect("workers-hang:n1", "ended")
            self.assertIn("repeated", self.inbox.events("workers-hang:n1"))

    def san(self):
        """No round sees the recording half written."""
        self.d.put("/cluster/monitor", delay=3000)
        san = RecordedSan(self.d)
        run_round(self.d)
        self.d.put("/cluster/monitor", delay=0)
        return san

    def set_path_timeout(self, seconds):
        for session in glob.glob(self.root + "/sys/class/iscsi_session/*"):
            replace(session + "/recovery_tmo", f"{seconds}\n")

    def test_path_lost_for_longer_than_its_timeout(self):
        san = self.san()
        self.set_path_timeout(500)
        san.fail(1)
        self.assert_quiet()
        san.fail(0)
        self.set_path_timeout(1)
        device = f"{self.root}/sys/block/{san.fail(1)[0]}"
        with self.life_of("path-lost:n1") as message:
            self.assertIn(f"{FIRST} has 3 of 4", message["summary"])
            os.rename(device, self.tmp + "/deleted")  # as the kernel does after dev_loss_tmo
            san.reread()
            self.assertEqual(self.d.get(f"/nodes/n1/luns/{FIRST}")["n_paths"], 3)
            run_round(self.d)
            self.assertNotIn("ended", self.inbox.events())
            self.d.stop()
            san.d = self.start_daemon()
            run_round(self.d)
            self.assertNotIn("ended", self.inbox.events(), "a restart does not bring the path back")
            os.rename(self.tmp + "/deleted", device)
            san.fail(0)

    def test_lun_failed_and_multipathd_down(self):
        san = self.san()
        san.fail(4)
        with self.life_of("lun-failed:n1"):
            os.unlink(san.maps)
            san.reread()
            with self.life_of("multipathd-down:n1"):
                self.assertNotIn("ended", self.inbox.events(), "without multipathd nothing shows that the paths are back")
                san.fail(0)

    def test_a_fault_that_one_round_saw_raises_nothing(self):
        san = self.san()
        self.d.put("/cluster/monitor", delay=3000, interval=3600)
        replace(self.path + "/images/100/vm-100-disk-0.qcow2", "damaged")
        self.d.add_dir("st", self.path)
        os.rename(san.maps, san.maps + ".away")
        san.reread()
        wait_until(lambda: b'storage="st",severity="error"} 1' in self.d.request("GET", "/metrics").body, "the check fails", pause=0.05)
        run_round(self.d)
        os.rename(san.maps + ".away", san.maps)
        shutil.rmtree(self.path + "/images/100")
        self.d.put("/cluster/monitor", delay=0)
        self.assert_quiet()

    def set_certificate(self, days):
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", days, "-subj", "/CN=n1",
            "-keyout", self.tmp + "/key", "-out", self.tmp + "/cert")
        with open(self.tmp + "/key", encoding="ascii") as key, open(self.tmp + "/cert", encoding="ascii") as cert:
            self.d.post("/nodes/n1/certificates/custom", certificates=cert.read(), key=key.read(), force=1)

    def test_a_target_that_fails_is_a_problem(self):
        def failed(view="problems"):
            return [p["object"] for p in self.d.get(f"/cluster/{view}") if p["code"] == "TARGET_FAILED"]
        for name in "pager", "old":
            self.d.pvesm("notify", "add", "script", name, "--path", "/bin/false")
        self.d.add_dir("st", self.path)
        self.use(90)
        wait_until(lambda: len(failed()) == 2, "both failures")
        self.d.pvesm("notify", "remove", "old")
        self.assertEqual(failed("doctor"), ["pager"])
        self.d.put("/cluster/monitor/targets/pager", path="/bin/true")
        wait_until(lambda: not failed(), "the next attempt")

    def test_certificate_expires(self):
        self.set_certificate(15)
        self.assert_quiet()
        self.set_certificate(13)
        with self.life_of("certificate-expires:https@n1"):
            self.set_certificate(90)

    def test_a_full_system_disk_is_still_reported_once(self):
        self.d.stop()
        with tmpfs(self.root + "/var/lib/storaged", "1M") as lib:
            self.start_daemon(args=())
            run("dd", "if=/dev/zero", f"of={lib}/filler", check=False)
            self.d.add_dir("st", lib + "/st")
            self.expect("storage-full:st@n1", "raised")
            run_round(self.d)
            self.assertEqual(self.inbox.events(), ["raised"])


@needs_root()
class WithoutTarget(DaemonTest):
    wants_daemon = False

    def start(self, settings, **kwargs):
        """Starts a daemon that has a full storage, and that nobody asks for a round."""
        self.path = self.enterContext(tmpfs(self.tmp + "/fs", "10M"))
        run("fallocate", "-l", "9M", self.path + "/filler")
        self.write_config(f"{NO_LOCAL}dir: st\n\tpath {self.path}\n\tcontent images\n\tis_mountpoint 1\n")
        replace(self.root + "/etc/pve/priv/storaged/notifications.cfg", f"settings: monitor\n\tdelay 0\n{settings}")
        self.start_daemon(**kwargs)

    def alarms(self):
        return [alarm["id"] for alarm in self.d.get("/cluster/alarms")]

    def jobs(self):
        return [job["name"].split()[0] for job in self.d.get("/nodes/n1/workers")["jobs"]]

    # Guarantee: availability
    def test_alarms_are_raised_logged_and_ended(self):
        self.start("\tinterval 1\n")
        wait_until(lambda: self.alarms() == ["storage-full:st@n1"], "the alarm is raised")
        self.assertIn("alarm storage-full:st@n1 raised: storage 'st' is 90% full", self.d.log)
        os.unlink(self.path + "/filler")
        wait_until(lambda: not self.alarms(), "the alarm ends")

    # Guarantee: availability
    def test_the_first_round_leaves_the_start_to_the_guests(self):
        self.start("\tinterval 3600\n")
        wait_until(lambda: "monitor" not in self.jobs(), "the settings are read")
        self.assertEqual(self.alarms(), [])
        run_round(self.d)
        self.assertEqual(self.alarms(), ["storage-full:st@n1"])

    # Guarantee: availability
    def test_a_round_postpones_the_health_checks_of_a_busy_storage(self):
        self.start("\tinterval 3600\n", env={"STORAGED_FAULTS": "dir.alloc.created=stop@1"})
        replace(self.path + "/images/100/vm-100-disk-0.qcow2", "damaged")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            allocation = pool.submit(self.d.alloc, "st", 101, size="4")
            worker = wait_until(lambda: next(filter(is_stopped, self.d.workers()), None), "the allocation is held")
            try:
                run_round(self.d)
                self.assertNotIn("inspect", self.jobs())
            finally:
                os.kill(worker, signal.SIGCONT)
            allocation.result()
        run_round(self.d)
        self.assertIn("health-check:st:IMAGE_HEADER_INVALID@n1", self.alarms())

    def test_the_doctor_says_that_alarms_reach_nobody(self):
        def says_so():
            return "ALARMS_REACH_NOBODY" in [row["code"] for row in self.d.get("/cluster/doctor")]

        self.start("")
        self.assertTrue(says_so())
        Inbox(self.d, self.tmp)
        self.assertFalse(says_so())
        self.d.pvesm("notify", "set", "inbox", "--disable", "1")
        self.assertTrue(says_so())


@unittest.skipUnless(clusterfs_is_possible(), "needs root, /dev/fuse, corosync and build/clusterfs")
class Cluster(ClusterfsTest):
    def expect(self, alarm, event, *nodes):
        """All these nodes compete for the notification."""
        with concurrent.futures.ThreadPoolExecutor() as pool:
            return list(pool.map(lambda node: self.inbox.expect(alarm, event, node.d), nodes))[0]

    def repeat_and_acknowledge(self, alarm, *nodes):
        self.expect(alarm, "raised", *nodes)
        self.now += 20000
        self.clock.set(self.now)
        self.expect(alarm, "repeated", *nodes)
        nodes[-1].d.pvesm("alarm", "ack", alarm)
        self.expect(alarm, "acknowledged", *nodes)

    def test_once_per_cluster(self):
        self.clock, self.now = Clock(self.tmp), time.time()
        n1, n2, n3 = self.start_all(env=self.clock.env)
        path = self.enterContext(tmpfs(self.tmp + "/fs", "10M"))
        replace(n1.d.config, NO_LOCAL + f"dir: st\n\tpath {path}\n\tshared 1\n")
        n1.d.put("/cluster/monitor", delay=0, interval=3600)
        self.inbox = Inbox(n1.d, self.tmp)
        for node in self.nodes:
            fill(node.d, "st", path, 9 * MiB)
        self.repeat_and_acknowledge("storage-full:st", n1, n2, n3)
        self.assertEqual(sorted(n2.d.get("/cluster/alarms")[0]["nodes"]), ["n1", "n2", "n3"])
        n1.d.stop()
        n1.start(env=self.clock.env)

        n2.wait_unlocked()
        n2.stop_fs()
        self.repeat_and_acknowledge("cluster-directory:n2", n2)
        n2.start_fs()
        self.expect("cluster-directory:n2", "ended", n2)
        self.assertEqual(self.inbox.events("cluster-directory:n2"), LIFE)

        os.makedirs(n1.pve + "/nodes/n3/qemu-server", exist_ok=True)
        replace(n1.pve + "/nodes/n3/qemu-server/900.conf", "name: wiki\n")
        n3.wait_unlocked()
        n3.stop_network()
        self.expect("no-quorum:n3", "raised", n3)
        self.repeat_and_acknowledge("node-offline:n3", n1, n2)
        self.assertRegex(self.inbox.messages("node-offline:n3")[0]["text"], "node 'n3' is offline; not restarted: wiki$")
        self.assertNotIn("wiki", str(n1.d.get("/cluster/alarms")), "Sys.Audit gives no right to guests")
        self.expect("no-quorum:n3", "repeated", n3)
        n3.d.pvesm("alarm", "ack", "no-quorum:n3")
        self.expect("no-quorum:n3", "acknowledged", n3)
        for node in self.nodes:
            fill(node.d, "st", path, MiB)
        self.expect("storage-full:st", "ended", n1, n2)
        n3.start_network()
        self.expect("no-quorum:n3", "ended", n3)
        self.expect("node-offline:n3", "ended", n1, n2, n3)
        for alarm in ("storage-full:st", "no-quorum:n3", "node-offline:n3"):
            self.assertEqual(self.inbox.events(alarm), LIFE, alarm)
        self.assertEqual(self.inbox.events("node-offline:n1"), [], "the node that was cut off blames nobody")


if __name__ == "__main__":
    main(namespace=True)
