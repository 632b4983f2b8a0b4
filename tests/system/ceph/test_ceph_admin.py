#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Ceph administration on a real cluster: health explanations, repair of POOL_APP_NOT_ENABLED only on conclusive evidence, creation and removal
of pools."""
import json
import os

from tests.lib.api import openapi
from tests.lib.api.monitoring import Inbox
from tests.lib.api.sse import Listener
from tests.lib.base.harness import main, wait_until
from tests.lib.storage.ceph import CephTest, ceph

MONHOST = "127.0.0.1"
CODE = "POOL_APP_NOT_ENABLED"


class Admin(CephTest):
    def setUp(self):
        super().setUp()
        openapi.watch(self.d)
        self.keyring = os.path.join(self.tmp, "admin.keyring")
        with open(self.keyring, "w", encoding="utf-8") as f:
            f.write(self.admin_keyring())
        self.there = ("--monhost", MONHOST, "--keyring", self.keyring)

    def tearDown(self):
        super().tearDown()
        for name in self.pools():
            if name != "rbd":
                self.mon("osd pool delete", pool=name, pool2=name, yes_i_really_really_mean_it=True)
        wait_until(lambda: not self.checks(), "the cluster is healthy for the next test")

    # --- the cluster, as it tells it itself
    def pools(self):
        return [p["poolname"] for p in self.mon("osd lspools")]

    def applications(self, pool):
        return list(self.mon("osd pool application get", pool=pool))

    def checks(self):
        return self.mon("health", detail="detail")["checks"]

    def count_objects(self, pool):
        return {p["name"]: p["stats"]["objects"] for p in self.mon("df")["pools"]}.get(pool)

    def bare_pool(self, name, *objects):
        """A pool that nobody tagged, with these objects; the check is raised if there are any."""
        self.mon("osd pool create", pool=name)
        if objects:
            self.python("ctx = io(sys.argv[1])\nfor n in sys.argv[2:]: ctx.write_full(n, b'x')", name, *objects)
            wait_until(lambda: CODE in self.checks() and self.count_objects(name) == len(objects), "the check is raised")
        return name

    # --- storaged
    def ceph(self, *words, check=True):
        return self.d.pvesm("ceph", *words, *self.there, check=check)

    def health(self):
        return json.loads(self.ceph("health", "--output-format", "json").out)

    def refused(self, r, *words):
        self.assertNotEqual(r.rc, 0, r)
        for word in words:
            self.assertIn(word, r.out + r.err)


class Health(Admin):
    def test_a_healthy_cluster(self):
        self.assertEqual(self.ceph("health").out, "HEALTH_OK\n")
        self.assertEqual(self.health()["checks"], [])

    def test_the_check_is_explained_for_the_storages_it_is_about(self):
        self.bare_pool("kube", "obj")
        self.d.pvesm("add", "rbd", "kubestore", "--pool", "kube", "--monhost", MONHOST, "--keyring", self.keyring)
        health = self.health()
        check, = health["checks"]
        openapi.check_type("CephHealth", health)
        self.assertEqual((health["status"], check["code"], check["pools"], check["storages"], check["muted"]),
                         ("HEALTH_WARN", CODE, ["kube"], ["kubestore"], False))
        self.assertTrue(check["repairable"])
        os.makedirs(self.d.root + "/etc/pve/nodes/n1/lxc", exist_ok=True)
        with open(self.d.root + "/etc/pve/nodes/n1/lxc/100.conf", "w", encoding="ascii") as f:
            f.write("rootfs: kubestore:vm-100-disk-0\n")
        again, = self.d.get("/nodes/n1/ceph/health", storage="kubestore", affects=1)["checks"]
        self.assertEqual((again["since"], [guest["vmid"] for guest in again["affects"]]), (check["since"], [100]))
        self.assertEqual(health["full_ratio"], self.mon("osd dump")["full_ratio"])
        self.assertIn("kube", json.dumps(self.d.post("/nodes/n1/ceph/repair", storage="kubestore", dry_run=1, sync=1)))
        self.assertEqual((self.d.get("/nodes/n1/tasks"), self.applications("kube")), ([], []))
        text = self.ceph("health").out
        for word in ("HEALTH_WARN", CODE, "means", "pvesm ceph repair", "kubestore"):
            self.assertIn(word, text)

    def test_a_muted_check_is_marked(self):
        self.bare_pool("kube", "obj")
        self.mon("health mute", code=CODE, ttl="1h")
        self.assertTrue(self.health()["checks"][0]["muted"])
        self.mon("health unmute", code=CODE)

    def test_as_proxmox_ve_asks(self):
        status = self.d.get("/cluster/ceph/status", monhost=MONHOST, keyring=self.keyring)
        self.assertEqual(status["health"]["status"], "HEALTH_OK")
        row = {p["pool_name"]: p for p in self.d.get("/nodes/localhost/ceph/pool", monhost=MONHOST, keyring=self.keyring)}["rbd"]
        self.assertEqual((row["type"], list(row["application_metadata"])), ("replicated", ["rbd"]))

    def test_without_an_administrators_key(self):
        with open(self.keyring, "w", encoding="utf-8") as f:
            f.write(self.new_key("small", mon="profile rbd", osd="profile rbd pool=rbd"))
        self.there += ("--username", "small")
        self.refused(self.ceph("pool", "add", "mine", check=False), "permission denied", "client.small", "administrator")
        self.assertNotIn("mine", self.pools())

    def test_without_a_cluster(self):
        self.there = ()
        self.refused(self.ceph("health", check=False), "ceph.conf", "monhost")
        self.there = ("--monhost", "127.0.0.9", "--keyring", self.keyring)
        self.refused(self.ceph("health", check=False), "mon unreachable")


class Trouble(Admin):
    """Checks that are about room and addresses, on a cluster that really has them."""

    def full(self, check, **ratios):
        for name in ("nearfull", "backfillfull", "full"):
            self.mon(f"osd set-{name}-ratio", ratio=ratios.get(name, 0.9))
        return {c["code"]: c for c in wait_until(lambda: (lambda h: h if check in [c["code"] for c in h] else None)(self.health()["checks"]),
                                                 check, 60)}

    def roomy(self):
        for name, value in (("full", 0.95), ("backfillfull", 0.90), ("nearfull", 0.85)):
            self.mon(f"osd set-{name}-ratio", ratio=value)
        wait_until(lambda: not self.checks(), "room again", 60)

    def test_nearfull_and_full_name_the_largest_volumes(self):
        self.python("ctx = io('rbd')\nfor n, s in (('vm-1-disk-0', 8), ('vm-2-disk-0', 64), ('vm-3-disk-0', 16)): rbd.RBD().create(ctx, n, s << 20)")
        self.d.pvesm("add", "rbd", "store", "--pool", "rbd", "--monhost", MONHOST, "--keyring", self.keyring)
        self.d.settled("store", "active")
        try:
            checks = self.full("OSD_NEARFULL", nearfull=1e-7)
            for code in [c for c in checks if c.startswith("POOL")] + ["OSD_NEARFULL"]:
                check = checks[code]
                text = " ".join(check["detail"])
                self.assertIn("rbd/vm-2-disk-0, 64 MiB", text, code)
                self.assertLess(text.index("vm-2-disk-0"), text.index("vm-3-disk-0"), "the largest first")
                self.assertIn("hang", check["meaning"])
                self.assertIn("Remove or move volumes", check["advice"])
            self.assertIn("store", checks["POOL_NEARFULL"]["storages"])
            self.assertIn("FULL", self.d.settled("store", "degraded")["reason"])
            checks = self.full("OSD_FULL", nearfull=1e-7, backfillfull=1e-7, full=1e-7)
            self.assertIn("rbd/vm-2-disk-0, 64 MiB", " ".join(checks["OSD_FULL"]["detail"]))
            self.refused(self.ceph("repair", "--check", "OSD_FULL", check=False), "no automatic repair", "largest volumes")
        finally:
            self.roomy()
            self.python("ctx = io('rbd')\nfor n in (1, 2, 3): rbd.RBD().remove(ctx, f'vm-{n}-disk-0')")


class Clocks(Admin):
    CEPH = {"mons": 3}

    def test_a_monitor_whose_clock_is_wrong(self):
        ceph.mon_kill(self.lab, "c")
        ceph.mon_start(self.lab, "c", clock="+0.7s")
        try:
            check = wait_until(lambda: next((c for c in self.health()["checks"] if c["code"] == "MON_CLOCK_SKEW"), None), "MON_CLOCK_SKEW", 120)
            off = [line for line in check["detail"] if line.startswith("the clock of monitor c differs")]
            self.assertRegex(" ".join(off), r"clock of monitor c differs from the leader's by [+-]0\.[5-9]", check["detail"])
            self.assertIn("chrony", check["advice"])
        finally:
            ceph.mon_kill(self.lab, "c")
            ceph.mon_start(self.lab, "c")
            ceph.wait_quorum(self.lab, "abc", 60)
        wait_until(lambda: not self.checks(), "the clocks agree", 120)


class Repair(Admin):
    def test_one_command_from_warning_to_ok(self):
        self.bare_pool("kube", "rbd_directory", "rbd_id.x", "rbd_header.1")
        r = self.ceph("repair", "kube")
        self.assertIn("every object belongs to an RBD image", r.out + r.err)
        self.assertIn("HEALTH_OK", r.out + r.err)
        self.assertEqual(self.applications("kube"), ["rbd"])
        self.assertEqual(self.checks(), {})
        self.assertIn("nothing to repair", self.ceph("repair", "kube").out)

    def test_pools_of_kubernetes_and_openstack(self):
        self.bare_pool("kube", "rbd_directory", "rbd_id.csi-vol-1", "csi.volumes.default", "csi.volume.1", "csi.snaps.default")
        self.bare_pool("backups", "rbd_directory", "rbd_id.volume-1.backup.2", "backup.2.meta")
        self.ceph("repair")
        self.assertEqual((self.applications("kube"), self.applications("backups"), self.checks()), (["rbd"], ["rbd"], {}))

    def test_it_becomes_ready_for_images(self):
        self.bare_pool("kube", "rbd_id.x")
        self.ceph("repair", "kube")
        self.assertEqual(self.python("print(rbd.RBD().pool_metadata_list(io('kube')) is not None)").stdout.strip(), "True")

    def test_a_definition_counts_as_evidence(self):
        self.bare_pool("kube", "obj")
        self.d.pvesm("add", "rbd", "kubestore", "--pool", "kube", "--monhost", MONHOST, "--keyring", self.keyring)
        r = self.ceph("repair")
        self.assertIn("kubestore", r.out + r.err)
        self.assertEqual(self.applications("kube"), ["rbd"])

    def test_dry_run_changes_nothing(self):
        self.bare_pool("kube", "rbd_directory")
        r = self.ceph("repair", "--dry-run", "1")
        self.assertIn("would enable application 'rbd' on pool kube", r.out + r.err)
        self.assertEqual(self.applications("kube"), [])

    def left_alone(self, name, *words):
        r = self.ceph("repair")
        for word in (f"pool {name} is unchanged", "--application", *words):
            self.assertIn(word, r.out + r.err)
        self.assertEqual(self.applications(name), [])

    def test_like_a_gateway_pool(self):
        self.bare_pool("zone.rgw.meta", "zone_info.1", ".dir.abc.1")
        self.left_alone("zone.rgw.meta", "object gateway")

    def test_like_what_is_left_of_a_file_system(self):
        self.bare_pool("old", "10000000000.00000000", "mds0_inotable")
        self.left_alone("old", "file system")

    def test_mixed(self):
        self.bare_pool("both", "rbd_directory", "zone_info.1")
        self.left_alone("both", "mixed evidence")
        self.bare_pool("more", "rbd_directory", "holiday.jpg")
        self.left_alone("more", "holiday.jpg")

    def test_unknown_objects_until_the_administrator_says(self):
        self.bare_pool("kube", "obj")
        self.left_alone("kube", "'obj'")
        self.ceph("repair", "kube", "--application", "rbd")
        self.assertEqual(self.applications("kube"), ["rbd"])
        self.assertEqual(self.checks(), {})

    def test_the_application_option_cannot_override_evidence(self):
        self.bare_pool("kube", "rbd_directory")
        self.refused(self.ceph("repair", "kube", "--application", "rgw", check=False), "is for rbd")
        self.assertEqual(self.applications("kube"), [])

    def test_an_empty_pool(self):
        self.bare_pool("empty")
        r = self.ceph("repair", "empty")
        self.assertIn("is unchanged", r.out + r.err)
        self.assertEqual(self.applications("empty"), [])

    def test_a_tagged_pool_is_never_retagged(self):
        self.bare_pool("theirs")
        self.mon("osd pool application enable", pool="theirs", app="rgw")
        self.refused(self.ceph("repair", "theirs", "--application", "rbd", check=False), "never retagged", "rgw")
        self.assertIn("nothing to repair", self.ceph("repair", "theirs").out)
        self.assertEqual(self.applications("theirs"), ["rgw"])

    def test_one_sure_and_one_unsure(self):
        self.bare_pool("kube", "rbd_directory")
        self.bare_pool("mystery", "obj")
        self.ceph("repair")
        self.assertEqual((self.applications("kube"), self.applications("mystery")), (["rbd"], []))
        self.assertIn(CODE, self.checks())

    def test_no_such_pool_and_no_such_check(self):
        self.refused(self.ceph("repair", "nosuch", check=False), "no pool 'nosuch'")
        self.refused(self.ceph("repair", "--check", "MON_DOWN", check=False), "no automatic repair", "Start the monitors")

    def test_insecure_global_id(self):
        self.mon("config set", who="mon", name="auth_allow_insecure_global_id_reclaim", value="true")
        code = "AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED"
        wait_until(lambda: code in self.checks(), "the check is raised")
        self.assertIn(code, [c["code"] for c in self.health()["checks"]])
        # Ceph 20 drops this check until the monitor's next tick, which ends a mute that is not sticky.
        self.mon("health mute", code=code, sticky=True)
        self.addCleanup(self.mon, "health unmute", code=code)
        wait_until(lambda: self.checks().get(code, {}).get("muted"), "the check is muted")
        self.assertIn(f"{code} is muted", self.ceph("repair").out)
        self.assertIn(code, self.checks())
        for option in "auth_expose_insecure_global_id_reclaim", "mon_warn_on_insecure_global_id_reclaim":
            self.mon("config set", who="mon", name=option, value="false")
            self.refused(self.ceph("repair", "--check", code, check=False), option)
            self.mon("config rm", who="mon", name=option)
        self.ceph("repair", "--check", code)
        self.assertEqual(self.checks(), {})


class Degraded(Admin):
    def row(self, storage):
        return {r["storage"]: r for r in self.d.get("/nodes/localhost/storage")}[storage]

    def define(self, storage, pool, *more):
        self.d.pvesm("add", "rbd", storage, "--pool", pool, "--monhost", MONHOST, "--keyring", self.keyring, *more)

    def test_status_warns_only_for_the_affected_storage(self):
        self.define("good", "rbd")
        self.define("kubestore", self.bare_pool("kube", "obj"))
        wait_until(lambda: self.row("kubestore")["state"] == "degraded", "the storage is degraded")
        row = self.row("kubestore")
        self.assertEqual(row["active"], 1)
        self.assertIn("pvesm ceph repair", row["reason"])
        self.assertEqual(self.row("good")["state"], "active")
        self.assertIn("degraded", self.d.pvesm("status").out)
        self.ceph("repair", "kube")
        wait_until(lambda: self.row("kubestore")["state"] == "active", "the storage is well")

    def test_a_check_that_appears_is_an_event_and_an_alarm(self):
        inbox, events = Inbox(self.d, self.tmp), Listener(self.d)
        self.addCleanup(events.close)
        self.d.put("/cluster/monitor", delay=0)
        self.define("kubestore", self.bare_pool("kube", "obj"))
        events.expect("health", lambda health: CODE in [check["code"] for check in health["checks"]], storage="kubestore")
        self.assertIn("pvesm ceph repair", inbox.expect(f"health-check:kubestore:{CODE}", "raised", self.d)["summary"])
        self.ceph("repair", "kube")
        events.expect("health", storage="kubestore", checks=[])
        inbox.expect(f"health-check:kubestore:{CODE}", "ended", self.d)

    def test_auto_repair_is_a_task_when_the_check_appears(self):
        self.mon("osd pool create", pool="kube")
        self.assertEqual(self.applications("kube"), [])
        self.define("kubestore", "kube", "--auto-repair", "1")
        if ceph.command(self.lab, {"prefix": "mon dump"})[0]["min_mon_release"] < 18:  # 18 raises the check for empty pools, too
            self.assertEqual(self.applications("kube"), [])
        # Not bare_pool(): the repair may clear the check before this test has seen it.
        self.python("io('kube').write_full('obj', b'x')")
        wait_until(lambda: self.applications("kube") == ["rbd"], "the application is enabled", 60)
        def ended():
            return [t for t in self.d.get("/nodes/localhost/tasks") if t["type"] == "ceph-repair" and t.get("status") == "OK"]
        wait_until(ended, "the task has ended well")
        task, = ended()
        self.assertIn("storage kubestore uses it", self.d.task_log(task["upid"]))

    def test_without_auto_repair_nothing_is_touched(self):
        self.define("kubestore", self.bare_pool("kube", "obj"))
        wait_until(lambda: self.row("kubestore")["state"] == "degraded", "the storage is degraded")
        self.assertEqual(self.applications("kube"), [])


class Pools(Admin):
    def test_made_ready_listed_changed_removed(self):
        self.ceph("pool", "add", "kube", "--size", "1")
        self.assertEqual(self.applications("kube"), ["rbd"])
        self.assertIn("kube", self.ceph("pool", "list").out)
        self.ceph("pool", "set", "kube", "--quota-bytes", str(1 << 30))
        pool, = [p for p in self.mon("osd dump")["pools"] if p["pool_name"] == "kube"]
        self.assertEqual(pool["quota_max_bytes"], 1 << 30)
        self.ceph("pool", "remove", "kube")
        self.assertNotIn("kube", self.pools())
        self.assertEqual(self.checks(), {})

    def test_changes_that_would_stop_guests_are_refused(self):
        self.ceph("pool", "add", "kube", "--size", "1")
        self.python("io('kube').write_full('data', b'x' * (1 << 20))")
        wait_until(lambda: any(p["name"] == "kube" and p["stats"]["stored"] >= 1 << 20 for p in self.mon("df")["pools"]), "Ceph has counted it", 60)
        for change in "--quota-bytes 500", "--quota-objects 1", "--size 3", "--size 2 --min_size 2":
            with self.subTest(change):
                self.assertIn("would hang", self.ceph("pool", "set", "kube", *change.split(), check=False).err)
        pool, = [p for p in self.mon("osd dump")["pools"] if p["pool_name"] == "kube"]
        self.assertEqual([pool[key] for key in ("size", "min_size", "quota_max_bytes", "quota_max_objects")], [1, 1, 0, 0])
        for change in "--quota-bytes 1G", "--quota-bytes 0", "--size 3 --min_size 1", "--size 1":
            self.ceph("pool", "set", "kube", *change.split())

    def test_killed_between_any_two_steps(self):
        """The same command again takes back what the killed one had made, and makes it whole."""
        for point in ("rbd.pool-create.noted", "rbd.pool-create.bare", "rbd.pool-create.made", "rbd.pool-create.all", "ceph.pool.made"):
            with self.subTest(point):
                self.d.stop()
                self.d = self.start_daemon(env={"STORAGED_FAULTS": f"{point}=kill"})
                self.refused(self.ceph("pool", "add", "kube", "--add-storage", "kubestore", check=False))
                self.assertEqual("kube" in self.pools(), point != "rbd.pool-create.noted", "it was killed in the middle")
                if point.startswith("rbd."):
                    self.d.stop()
                else:
                    self.d.wait_dead()  # storaged itself
                self.d = self.start_daemon()
                self.ceph("pool", "add", "kube", "--add-storage", "kubestore")
                self.assertEqual(self.applications("kube"), ["rbd"])
                self.d.settled("kubestore", "active")
                self.assertEqual(os.listdir(os.path.join(self.d.root, "etc/pve/priv/ceph")), ["kubestore.keyring"])
                self.d.pvesm("remove", "kubestore")
                self.ceph("pool", "remove", "kube")
        self.d.stop()
        self.d = self.start_daemon(env={"STORAGED_FAULTS": "ceph.pool.defined=kill"})
        self.refused(self.ceph("pool", "add", "kube", "--add-storage", "kubestore", check=False))
        self.d.wait_dead()
        self.d = self.start_daemon()
        self.d.settled("kubestore", "active")
        self.refused(self.ceph("pool", "add", "kube", check=False), "already has a pool 'kube'")
        self.assertEqual(os.listdir(os.path.join(self.d.root, "etc/pve/priv/ceph")), ["kubestore.keyring"], "it was whole already")
        self.d.pvesm("remove", "kubestore")
        self.ceph("pool", "remove", "kube")
        self.d.stop()
        self.d = self.start_daemon(env={"STORAGED_FAULTS": "rbd.pool-create.made=kill"})
        self.refused(self.ceph("pool", "add", "kube", check=False))
        self.python("ctx = io('kube')\nfor n in range(2): rbd.RBD().create(ctx, f'vm-{n}-disk-0', 4 << 20)")
        self.d.stop()
        self.d = self.start_daemon()
        wait_until(lambda: (self.count_objects("kube") or 0) > 2, "its objects are counted")  # None: the pool is not in the figures yet
        self.refused(self.ceph("pool", "add", "kube", check=False), "now contains data")
        self.assertIn("kube", self.pools())

    def test_with_a_storage_and_a_user_of_its_own(self):
        self.ceph("pool", "add", "kube", "--add-storage", "kubestore", "--content", "images")
        vol = self.d.alloc("kubestore", 100, "", "8M")
        self.assertEqual(vol, "kubestore:vm-100-disk-0")
        user = self.mon("auth get", entity="client.kubestore")[0]
        self.assertEqual(user["caps"], {"mon": 'profile rbd, allow command "osd blocklist"', "osd": "profile rbd pool=kube"})
        key = os.path.join(self.d.root, "etc/pve/priv/ceph/kubestore.keyring")
        self.assertEqual(os.stat(key).st_mode & 0o777, 0o600)
        with open(os.path.join(self.d.root, "etc/pve/storage.cfg"), encoding="utf-8") as f:
            self.assertNotIn(user["key"], f.read())
        for upid in [t["upid"] for t in self.d.get("/nodes/localhost/tasks", source="all")]:
            self.assertNotIn(user["key"], self.d.task_log(upid))
        self.refused(self.ceph("pool", "remove", "kube", check=False), "used by storage kubestore")
        self.d.pvesm("remove", "kubestore")
        self.refused(self.ceph("pool", "remove", "kube", check=False), "1 image", "vm-100-disk-0")

    def test_a_storage_that_is_refused_rolls_back_the_pool(self):
        r = self.ceph("pool", "add", "kube", "--add-storage", "kubestore", "--content", "backup", check=False)
        self.refused(r, "backup")
        self.assertNotIn("kube", self.pools())
        self.assertNotIn("client.kubestore", [e["entity"] for e in self.mon("auth ls")["auth_dump"]])
        self.assertFalse(os.path.exists(os.path.join(self.d.root, "etc/pve/priv/ceph/kubestore.keyring")))
        self.assertEqual(self.d.get("/storage", type="rbd"), [])

    def test_a_name_that_is_taken(self):
        self.refused(self.ceph("pool", "add", "rbd", check=False), "already has a pool 'rbd'")
        self.assertEqual(self.applications("rbd"), ["rbd"])

    def test_bad_names(self):
        for name in ("-x", "a/b", ".hidden", "x" * 125):
            self.refused(self.ceph("pool", "add", name, check=False), "pool")
        self.assertEqual(self.pools(), ["rbd"])

    def test_destroy_refuses_the_data_pool_of_images_elsewhere(self):
        ceph.make_pools(self.lab, ["heads", "bulk"])
        for step, said in (
                ("r.namespace_create(io('heads'), 'team'); r.create(team, 'db', 4 << 20, data_pool='bulk')", "'heads/team/db'"),
                ("with rbd.Image(team, 'db') as i: i.write(b'rows', 0)", "'heads/team/db'"),
                ("with rbd.Image(team, 'db') as i: i.create_snap('only'); i.discard(0, 4 << 20)", "'heads/team/db'"),
                ("with rbd.Image(team, 'db') as i: i.remove_snap('only')\nr.trash_move(team, 'db')", "'heads/team/db'"),
                ("r.trash_remove(team, list(r.trash_list(team))[0]['id']); io('bulk', 'team').write_full('rbd_data.9.ab.0', b'x')", "rados ls")):
            self.python(f"r, team = rbd.RBD(), io('heads', 'team')\n{step}")
            self.refused(self.ceph("pool", "remove", "bulk", check=False), "data of images", said)
        self.python("io('bulk', 'team').remove_object('rbd_data.9.ab.0'); rbd.RBD().create(io('heads'), 'unrelated', 4 << 20)")
        self.ceph("pool", "remove", "bulk")
        self.assertNotIn("bulk", self.pools())

    def test_an_interrupted_creation_keeps_what_became_a_data_pool(self):
        self.d.stop()
        self.d = self.start_daemon(env={"STORAGED_FAULTS": "rbd.pool-create.made=kill"})
        self.refused(self.ceph("pool", "add", "bulk", check=False))
        self.python("rbd.RBD().create(io(sys.argv[1]), 'db', 4 << 20, data_pool='bulk')", self.fresh_pool("heads"))
        self.refused(self.ceph("pool", "add", "bulk", check=False), "now contains data")

    def test_destroy_does_not_read_the_pools_of_other_applications(self):
        ceph.make_pools(self.lab, ["spare"])
        self.bare_pool("theirs")
        self.python("ctx = io('theirs')\nfor n in range(90): rbd.RBD().namespace_create(ctx, f'{n:0200}')")  # too many to list
        self.refused(self.ceph("pool", "remove", "spare", check=False), "pool 'theirs'")
        self.mon("osd pool application enable", pool="theirs", app="rgw")
        self.ceph("pool", "remove", "spare")

    def test_destroy_keeps_a_user_that_others_need(self):
        self.ceph("pool", "add", "kube", "--client", "only")
        self.new_key("both", mon="profile rbd", osd="profile rbd pool=kube, profile rbd pool=rbd")
        self.new_key("all", mon="profile rbd", osd="profile rbd")
        for user in "both", "all":
            self.refused(self.ceph("pool", "remove", "kube", "--client", user, check=False), f"client.{user} is not only for pool 'kube'")
        self.ceph("pool", "remove", "kube", "--client", "only")
        self.assertNotIn("client.only", str(self.mon("auth ls")))

    def test_destroy_refuses_what_others_use(self):
        self.bare_pool("theirs")
        self.mon("osd pool application enable", pool="theirs", app="rgw")
        self.refused(self.ceph("pool", "remove", "theirs", check=False), "application 'rgw'")
        self.bare_pool("mystery", "obj")
        self.refused(self.ceph("pool", "remove", "mystery", check=False), "don't belong to images")
        self.assertEqual(sorted(self.pools()), ["mystery", "rbd", "theirs"])


class Look(Admin):
    """What Proxmox VE's API only reads: docs/reference/ceph-api.md, path by path."""
    CEPH = {"mds": 1}

    def tearDown(self):
        super(Admin, self).tearDown()  # the file system's pools stay

    def see(self, path, **params):
        return self.d.get(path, monhost=MONHOST, keyring=self.keyring, **params)

    def at(self, path, **params):
        return self.see("/nodes/localhost/ceph" + path, **params)

    def has(self, row, *keys):
        for key in keys:
            self.assertIn(key, row)

    def test_daemons(self):
        mon, = self.at("/mon")
        self.has(mon, "addr", "host", "ceph_version", "ceph_version_short")
        self.assertEqual((mon["name"], mon["rank"], mon["quorum"], mon["state"]), ("a", 0, 1, "running"))
        mds, = self.at("/mds")
        self.has(mds, "addr", "host", "ceph_version_short", "fs_name", "standby_replay")
        self.assertEqual((mds["name"], mds["rank"], mds["state"]), ("a", 0, "up:active"))
        for mgr in self.at("/mgr"):
            self.has(mgr, "name", "state", "host")
        metadata = self.see("/cluster/ceph/metadata")
        self.assertEqual(sorted(metadata), ["mds", "mgr", "mon", "node", "osd"])
        self.assertIn("cpu", list(metadata["mon"].values())[0])
        few = self.see("/cluster/ceph/metadata", scope="versions")
        self.assertNotIn("cpu", list(few["mon"].values())[0])
        self.has(few["osd"][0], "id", "ceph_version_short", "hostname")
        for service, name in (("osd", "0"), ("mon", "a"), ("mds", "a")):
            answer = self.at("/cmd-safety", service=service, id=name, action="stop")
            self.assertEqual(answer["safe"], 0, f"the only {service}")
            self.assertTrue(answer["status"])
        self.assertEqual(self.d.request("GET", "/nodes/localhost/ceph/cmd-safety", {"service": "mds", "id": "a", "action": "destroy"}).status // 100, 4)

    def test_osds(self):
        tree = self.at("/osd")
        self.has(tree, "flags", "root")
        root, = tree["root"]["children"]
        host, = root["children"]
        osd, = host["children"]
        self.assertEqual((tree["root"]["leaf"], root["leaf"], osd["leaf"], root["type"], host["type"]), (0, 0, 1, "root", "host"))
        self.assertEqual((osd["id"], osd["name"], osd["type"], osd["status"], osd["in"]), (0, "osd.0", "osd", "up", 1))
        self.has(osd, "crush_weight", "reweight", "pgs", "total_space", "bytes_used", "percent_used", "osdtype", "host", "ceph_version_short",
                 "commit_latency_ms", "apply_latency_ms")
        one = self.at("/osd/0/metadata")
        self.has(one["osd"], "hostname", "back_addr", "front_addr", "hb_back_addr", "hb_front_addr", "osd_data", "osd_objectstore", "version")
        self.assertIsInstance(one["devices"], list)
        self.assertEqual(self.d.get("/nodes/localhost/ceph/osd/0"), [{"name": "metadata"}])
        for name in ("1", "x", "9" * 16):
            self.assertEqual(self.d.request("GET", f"/nodes/localhost/ceph/osd/{name}/metadata", {"monhost": MONHOST, "keyring": self.keyring}).status,
                             404, name)

    def test_flags(self):
        flags = {f["name"]: f for f in self.see("/cluster/ceph/flags")}
        self.assertEqual(sorted(flags), ["nobackfill", "nodeep-scrub", "nodown", "noin", "noout", "norebalance", "norecover", "noscrub", "notieragent",
                                         "noup", "pause"])
        self.mon("osd set", key="noin")
        self.assertEqual(self.see("/cluster/ceph/flags/noin"), 1)
        self.mon("osd unset", key="noin")
        self.assertEqual(self.see("/cluster/ceph/flags/noin"), 0)

    def test_pools_file_systems_and_rules(self):
        self.assertEqual([r["name"] for r in self.at("/rules")], self.mon("osd crush rule ls"))
        fs, = self.at("/fs")
        self.has(fs, "name", "metadata_pool", "data_pool", "data_pool_ids", "metadata_pool_id")
        pool = self.at(f"/pool/{fs['data_pool']}/status")
        self.has(pool, "id", "size", "min_size", "pg_num", "pgp_num", "crush_rule", "nodelete", "nodeep-scrub", "statistics")
        self.assertEqual((pool["name"], pool["application"], pool["application_list"]), (fs["data_pool"], "cephfs", ["cephfs"]))
        self.assertEqual(self.d.get(f"/nodes/localhost/ceph/pool/{fs['data_pool']}"), [{"name": "removal"}, {"name": "status"}])

    def test_configuration_log_and_status(self):
        self.mon("config set", who="osd", name="osd_max_scrubs", value="2")
        row = {r["name"]: r for r in self.at("/cfg/db")}["osd_max_scrubs"]
        self.has(row, "level", "can_update_at_runtime", "mask")
        self.assertEqual((row["section"], row["value"]), ("osd", "2"))
        self.mon("config rm", who="osd", name="osd_max_scrubs")
        with open(os.path.join(self.d.root, "etc/pve/ceph.conf"), "w", encoding="utf-8") as f:
            f.write("[global]\n\tmon_host = 127.0.0.1\n")
        self.assertEqual(self.d.get("/nodes/localhost/ceph/cfg/raw", keyring=self.keyring), "[global]\n\tmon_host = 127.0.0.1\n")
        lines = self.at("/log", limit=3)
        self.assertEqual([line["n"] for line in lines], [1, 2, 3])
        # The monitors keep so many lines: one that is written between two looks pushes the first one out.
        wait_until(lambda: self.at("/log", limit=3)[1:2] == self.at("/log", start=1, limit=1), "a page is a part of the whole")
        status = self.see("/cluster/ceph/status")
        self.assertEqual(sorted(status), sorted(self.at("/status")))
        self.has(status, "fsid", "health", "monmap", "mgrmap", "osdmap", "pgmap", "quorum_names")
        self.has(status["health"], "checks", "status", "mutes")
        self.assertEqual(status["monmap"]["mons"][0]["name"], "a")
        for path, names in (("/nodes/localhost/ceph", {"status", "pool", "osd", "mon"}), ("/nodes/localhost/ceph/cfg", {"db", "raw"}),
                            ("/cluster/ceph", {"flags", "metadata", "status"})):
            self.assertLessEqual(names, {r["name"] for r in self.d.get(path)})


class ErasureCoded(Admin):
    CEPH = {"osds": 3, "store": "bluestore"}

    def test_data_in_a_separate_pool(self):
        self.ceph("pool", "add", "ec", "--erasure-coding", "k=2,m=1,failure-domain=osd", "--add-storage", "ecstore")
        rows = {p["pool_name"]: p for p in json.loads(self.ceph("pool", "list", "--output-format", "json").out)}
        self.assertEqual((rows["ec"]["type"], rows["ec-data"]["type"]), ("replicated", "erasure"))
        self.assertEqual((self.applications("ec"), self.applications("ec-data")), (["rbd"], ["rbd"]))
        self.d.alloc("ecstore", 100, "", "8M")
        answer = self.python("i = rbd.Image(io('ec'), 'vm-100-disk-0'); i.write(b'x' * 65536, 0); print(i.data_pool_id())").stdout
        self.assertEqual(int(answer), rows["ec-data"]["pool"])
        self.refused(self.ceph("pool", "remove", "ec-data", check=False), "ecstore")
        self.d.pvesm("remove", "ecstore")
        self.refused(self.ceph("pool", "remove", "ec-data", check=False), "data of images")
        self.python("rbd.RBD().remove(io('ec'), 'vm-100-disk-0')")
        self.ceph("pool", "remove", "ec-data")
        self.assertNotIn("ec-data", self.pools())

    def test_a_profile_that_is_refused_leaves_nothing(self):
        self.refused(self.ceph("pool", "add", "ec", "--erasure-coding", "k=2,m=1,failure-domain=planet", check=False), "planet")
        self.refused(self.ceph("pool", "add", "ec", "--erasure-coding", "k=two", check=False), "erasure-coding")
        self.assertEqual(self.pools(), ["rbd"])
        self.assertNotIn("storaged_ec", self.mon("osd erasure-code-profile ls"))


if __name__ == "__main__":
    main()
