#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""LUNs by WWID on two nodes: discovery, monitoring, resize, removal, and reused LUN numbers.

The array is the lab's (iSCSI, four paths to each LUN); what is asserted is what pvesm and the API say.
"""
import json
import os
import struct
import time

from tests.lab.labkit import cluster, net, node, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.proxmox.pvemultipath import MODULE, OLD_FILE, generate

NODES = (1, 2)
UNTIL_EMPTY = "until dmsetup deps {wwid} | grep -q '^0 dep'; do sleep 0.1; done"  # multipathd has failed to remove the map with its last path

# Over the Unix socket, in the node: what the API says, and how long it took.
ASK = r"""
import json, socket, sys, time
def get(path):
    s = socket.socket(socket.AF_UNIX)
    s.connect("/run/storaged/api.sock")
    s.sendall(f"GET /api2/json{path} HTTP/1.0\r\n\r\n".encode())
    b = b""
    while d := s.recv(1 << 20):
        b += d
    return json.loads(b.split(b"\r\n\r\n", 1)[1])["data"]
"""


class Luns(LabCase):
    KIND = "lu"
    UP = ("--nodes", "2", "--luns", "1", "--size", "64", "--lock", "none", "--storaged")
    next_number = 10

    @classmethod
    def bring_up(cls):
        told = super().bring_up()
        wait_until(lambda: "error" not in json.dumps(cls.matrix()["nodes"]), "the nodes to ask each other", 60)
        return told

    @classmethod
    def matrix(cls, *options, n=1):
        return json.loads(node.must(cls.lab, n, f"pvesm lun list --output-format json {' '.join(options)}"))

    def row(self, wwid, *options, n=1):
        rows = [r for r in self.matrix(*options, n=n)["luns"] if r["wwid"] == wwid]
        return rows[0] if rows else None

    def new_lun(self, megabytes=64, model=None):
        """A LUN that both nodes have found: its number and WWID."""
        number = Luns.next_number
        Luns.next_number += 1
        self.fault("lun-add", number, number, megabytes)
        self.addCleanup(self.take_away, number)
        if model:
            san.set_model(self.lab, number, *model)
        out = self.must(1, "pvesm lun scan")
        self.assertIn(f"n2: new LUN {san.wwid(number)}", out)
        return number, san.wwid(number)

    def take_away(self, number):
        wwid = san.wwid(number)
        if number in san.mapped(self.lab):
            self.fault("lun-remove", number)
        if self.row(wwid, "--fresh") is not None:
            self.must(1, f"pvesm lun remove {wwid}")

    def held(self):
        return self.must(1, "ls /etc/pve/priv/storaged/luns 2>/dev/null || true").split()

    # --- what is there

    def test_inventory_lists_luns_and_paths(self):
        number, wwid = self.new_lun()
        row = self.row(wwid)
        self.assertEqual(row["state"], "ok")
        self.assertEqual((row["size"], row["transport"], row["vendor"], row["content"]), (64 << 20, "iscsi", "LABARRAY", "none"))
        self.assertEqual(row["findings"], [])
        for n in NODES:
            lun = row["nodes"][f"n{n}"]
            self.assertEqual((lun["n_paths"], lun["n_active"]), (4, 4))
            self.assertEqual(len({p["portal"] for p in lun["paths"]}), 4)
            self.assertEqual({(p["dm_state"], p["checker"], p["state"]) for p in lun["paths"]}, {("active", "ready", "running")})
            self.assertEqual(lun["device"], san.device(number))
        ports = json.loads(self.must(1, "pvesm lun port list --output-format json"))
        self.assertEqual({(p["kind"], p["state"]) for p in ports}, {("iscsi-session", "LOGGED_IN")})
        self.must(1, f"vgcreate -q vgfound {san.device(number)}")
        self.addCleanup(self.on, 1, f"vgremove -qy vgfound; pvremove -qy {san.device(number)}")
        row = self.row(wwid, "--fresh", n=2)
        self.assertEqual((row["content"], row["vg"]), ("pv", "vgfound"))
        self.assertIn("vgfound", self.must(1, "pvesm scan fc"))
        self.must(1, f"vgremove -qy vgfound; pvremove -qy {san.device(number)}; mkfs.ext4 -q {san.device(number)}")
        row = self.row(wwid, "--fresh", n=2)
        self.assertEqual((row["content"], row["signature"]), ("filesystem", "ext4"))
        table = r"\0\0\2\0\203\0\0\0\1\0\0\0\377\0\0\0" + r"\0" * 48 + r"\125\252"  # one partition of Linux
        self.must(1, f"wipefs -qa {san.device(number)}; printf '{table}' | dd of={san.device(number)} bs=1 seek=446 conv=fsync status=none")
        row = self.row(wwid, "--fresh", n=2)
        self.assertEqual((row["content"], row["signature"]), ("partitions", "dos"))

    def test_many_holders_are_listed_as_they_are_now(self):
        """Most of them come from the kernel's list of devices. The names differ in length, because that list pads them."""
        number, wwid = self.new_lun()
        names = {"held" + "x" * i: f"-u TEST-{i}" if i % 3 else "" for i in range(48)}
        parts = {f"{wwid}-part{i}": f"-u part{i}-mpath-{wwid}" for i in range(1, 13)}  # partitions are not users
        self.addCleanup(self.on, 1, f"dmsetup ls | awk '/^held|^{wwid}-part/ {{print $1}}' | xargs dmsetup remove")
        self.must(1, "; ".join(f"dmsetup create {name} {uuid} --table '0 8 linear {san.device(number)} 0'" for name, uuid in (names | parts).items()))
        self.assertCountEqual(self.row(wwid, "--fresh")["nodes"]["n1"]["holders"], names)
        self.must(1, "; ".join(["dmsetup remove held", *(f"dmsetup rename {name} {name}y" for name in names if name != "held")]))
        self.assertCountEqual(self.row(wwid, "--fresh")["nodes"]["n1"]["holders"], [name + "y" for name in names if name != "held"])

    # Guarantee: availability
    def test_a_path_that_fails_is_in_the_api_within_a_second(self):
        """From the kernel's event to the answer, measured in the node by one clock."""
        _, wwid = self.new_lun()
        dev = self.row(wwid)["nodes"]["n1"]["paths"][0]["dev"]
        yard = self.yard()
        out = self.must(1, f"python3 - <<'X'\n{ASK}\n" + rf"""
import subprocess
def usable():
    return get("/nodes/localhost/luns/{wwid}")["n_active"]
assert usable() == 4
monitor = socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, 15)
monitor.bind((0, 1))
monitor.settimeout(60)
subprocess.run(["multipathd", "fail", "path", "{dev}"], check=True, capture_output=True)
while b"DM_ACTION=PATH_FAILED" not in monitor.recv(8192):
    pass
begin = time.monotonic()
while usable() != 3:
    assert time.monotonic() - begin < 30
print("%.3f" % (time.monotonic() - begin))
subprocess.run(["multipathd", "reinstate", "path", "{dev}"], check=True, capture_output=True)
while usable() != 4:
    assert time.monotonic() - begin < 60
""" + "X\n", timeout=120)
        self.tell("during", f"path {dev} failed; in the API after {float(out) * 1000:.0f} ms")
        self.assertLess(float(out), yard.allows(10))  # promised: 1 s; the machine is shared

    # Guarantee: availability
    def test_a_pulled_cable_is_seen_on_that_node_only(self):
        _, wwid = self.new_lun()
        self.fault("path-down", 1, net.FABRIC_A)
        self.addCleanup(self.fault, "path-up", 1, net.FABRIC_A)

        def seen():
            nodes = self.row(wwid)["nodes"]
            return (nodes["n1"]["n_active"], nodes["n2"]["n_active"]) == (2, 4)
        wait_until(seen, "two paths to be down on n1", 90)
        row = self.row(wwid)
        self.assertEqual(row["state"], "degraded")
        self.assertTrue(any(f.startswith("n1: ") and "2 of 4" in f for f in row["findings"]), row["findings"])
        self.fault("path-up", 1, net.FABRIC_A)
        wait_until(lambda: self.row(wwid)["state"] == "ok", "the paths to be back", 90)

    # --- resize

    def test_a_grown_lun_is_resized_on_all_nodes(self):
        number, wwid = self.new_lun(64)
        self.fault("lun-resize", number, 128)
        row = self.row(wwid, "--fresh")
        self.assertEqual(row["state"], "changed")
        self.assertIn("128", self.must(2, f"pvesm lun resize {wwid}"))
        for n in NODES:
            self.assertEqual(self.must(n, f"blockdev --getsize64 {san.device(number)}"), str(128 << 20))
        self.assertEqual(self.row(wwid)["state"], "ok")

    # Guarantee: true-copies
    def test_a_path_that_is_down_in_a_resize_returns_later(self):
        number, wwid = self.new_lun(64)
        self.fault("lun-resize", number, 128)
        self.fault("path-down", 2, net.FABRIC_B)
        self.addCleanup(self.fault, "path-up", 2, net.FABRIC_B)
        wait_until(lambda: self.row(wwid)["nodes"]["n2"]["n_active"] == 2, "two paths to be down on n2", 90)
        self.must(1, f"pvesm lun resize {wwid}", timeout=120)
        for n in NODES:
            self.assertEqual(self.must(n, f"blockdev --getsize64 {san.device(number)}"), str(128 << 20))
        self.fault("path-up", 2, net.FABRIC_B)
        wait_until(lambda: self.row(wwid)["nodes"]["n2"]["n_active"] == 4, "the paths to be back", 90)
        self.assertEqual(self.row(wwid, "--fresh")["state"], "ok")

    # Guarantee: true-copies
    def test_resize_with_a_path_that_is_late_changes_nothing(self):
        number, wwid = self.new_lun(64)
        self.addCleanup(san.late_port_ends, self.lab, 2)
        san.late_port(self.lab, 2, number)
        wait_until(lambda: self.row(wwid, "--fresh")["nodes"]["n2"]["n_active"] == 5, "the fifth path of node 2", 60)
        self.fault("lun-resize", number, 128)
        status, said = self.on(1, f"pvesm lun resize {wwid} 2>&1", timeout=120)
        self.assertNotEqual(status, 0)
        self.assertRegex(said, "node n2: .*the map was not resized")
        for n in NODES:
            self.assertEqual(self.must(n, f"blockdev --getsize64 {san.device(number)}"), str(64 << 20))
        self.tell("during", said.splitlines()[-1])
        san.late_port_follows(self.lab, number)
        self.must(1, f"pvesm lun resize {wwid}", timeout=120)
        for n in NODES:
            self.assertEqual(self.must(n, f"blockdev --getsize64 {san.device(number)}"), str(128 << 20))

    def test_a_volume_group_grows_with_its_lun(self):
        number, wwid = self.new_lun(64)
        device = san.device(number)
        self.must(1, f"vgcreate -q --setautoactivation n vgrow {device} && lvcreate -qy -an -Zn -Wn -L 8M -n keep vgrow")
        self.addCleanup(self.on, 1, f"vgremove -qy vgrow; pvremove -qy {device}")
        self.must(1, "pvesm add lvm grow --vgname vgrow --shared 1", timeout=120)
        self.addCleanup(self.on, 1, "pvesm remove grow")
        size = lambda n: int(self.must(n, "vgs --noheadings --nosuffix --units b -o vg_size vgrow"))
        before = size(1)
        wait_until(lambda: self.row(wwid, "--fresh").get("vg") == "vgrow", "the LUN to be known as the group's", 30)
        self.fault("lun-resize", number, 128)
        self.fault("path-down", 2, net.FABRIC_B)
        self.addCleanup(self.fault, "path-up", 2, net.FABRIC_B)
        wait_until(lambda: self.row(wwid)["nodes"]["n2"]["n_active"] == 2, "two paths to be down on n2", 90)
        self.must(2, f"pvesm lun resize {wwid}", timeout=120)
        self.fault("path-up", 2, net.FABRIC_B)
        wait_until(lambda: self.row(wwid)["nodes"]["n2"]["n_active"] == 4, "the paths to be back", 90)
        for n in NODES:
            self.assertEqual(size(n), before + (64 << 20), f"as node {n} sees it")
        self.assertEqual(self.must(1, "lvs --noheadings -o lv_name vgrow"), "keep")
        self.tell("during", f"LUN {number} and its volume group grew from 64 to 128 MiB, the group once, after all paths of both nodes")

    def test_two_groups_of_one_name_are_not_one_storage(self):
        number, wwid = self.new_lun()
        other = number + 50
        with open(san.backing(self.lab, other), "wb") as f:
            f.truncate(64 << 20)
        self.must(1, f"vgcreate -q --setautoactivation n vtwin {san.device(number)}")
        self.addCleanup(self.on, 1, f"vgremove -qy vtwin; pvremove -qy {san.device(number)}")
        san.forget(self.lab, 2, number)
        self.addCleanup(san.late_port_ends, self.lab, 2)
        san.late_port(self.lab, 2, other)
        wait_until(lambda: self.on(2, f"test -b {san.device(other)}")[0] == 0, "node 2 to have a LUN of its own", 60)
        self.must(2, f"vgcreate -q --setautoactivation n vtwin {san.device(other)}")
        self.addCleanup(self.on, 2, f"vgremove -qy vtwin; pvremove -qy {san.device(other)}; /share/node/san-forget {san.wwid(other)}")
        mine, theirs = (self.must(n, "vgs --noheadings -o vg_uuid vtwin").strip() for n in NODES)
        self.assertNotEqual(mine, theirs)
        status, said = self.on(1, "pvesm add lvm twin --vgname vtwin --shared 1 2>&1", timeout=60)
        self.assertNotEqual(status, 0, said)
        for word in ("n2", mine, theirs):
            self.assertIn(word, said)
        self.assertNotIn("twin", self.must(1, "pvesm status"))
        self.tell("during", said.splitlines()[0])

    # --- udev

    def properties(self, n, path):
        return dict(line.split("=", 1) for line in self.must(n, f"udevadm info -q property {path}").splitlines() if "=" in line)

    def test_udev_names_and_marks(self):
        number, wwid = self.new_lun()
        for n in NODES:
            link = f"/dev/storaged/by-wwid/{wwid}"
            self.assertEqual(self.must(n, f"readlink -f {link}"), self.must(n, f"readlink -f {san.device(number)}"))
            for path in self.row(wwid)["nodes"][f"n{n}"]["paths"]:
                self.assertEqual(self.properties(n, f"/dev/{path['dev']}").get("STORAGED_MEMBER"), "1", path)
        self.must(1, f"vgcreate -q vgmark {san.device(number)} && lvcreate -qy -Zn -Wn -L 8M -n vm-100-disk-0 vgmark && "
                     "lvcreate -qy -Zn -Wn -L 8M -n hosts vgmark && udevadm settle -t 30")
        self.addCleanup(self.on, 1, f"vgremove -qfy vgmark; pvremove -qy {san.device(number)}")
        guests, hosts = (self.properties(1, f"/dev/vgmark/{name}") for name in ("vm-100-disk-0", "hosts"))
        self.assertEqual(guests.get("STORAGED_GUEST"), "1", guests)
        self.assertNotIn("STORAGED_GUEST", hosts)
        # What is on a guest's disk is not looked for; on one of the host's it is.
        self.must(1, "for d in vm-100-disk-0 hosts; do mkfs.ext4 -q /dev/vgmark/$d; udevadm trigger --settle --action=change "
                     "$(readlink -f /dev/vgmark/$d); done")
        self.assertNotIn("ID_FS_TYPE", self.properties(1, "/dev/vgmark/vm-100-disk-0"))
        self.assertEqual(self.properties(1, "/dev/vgmark/hosts").get("ID_FS_TYPE"), "ext4")
        self.looking_makes_no_events(number, wwid)
        self.must(1, "vgremove -qfy vgmark")

    def looking_makes_no_events(self, number, wwid):
        """A device that was open for writing is looked at again by udev when it is closed, and its links go for a moment."""
        self.must(1, "pvesm add lvm marked --vgname vgmark --shared 0 && pvesm lun list --fresh && pvesm list marked", timeout=60)
        self.addCleanup(self.on, 1, "pvesm remove marked")
        closed = lambda script: self.must(1, "cat > /run/look && /share/node/closed-after-writing sh -e /run/look", stdin=script.encode(), timeout=240).split()
        path = self.row(wwid)["nodes"]["n1"]["paths"][0]["dev"]
        devices = self.must(1, f"readlink -f /dev/{path} {san.device(number)} /dev/vgmark/hosts").split()
        open_and_close = f"python3 -c 'import os; [os.close(os.open(device, os.O_RDWR)) for device in {json.dumps(devices)}]'"
        self.assertEqual(closed(open_and_close), sorted(devices), "the control")
        looks = ("lun list --fresh", f"lun show {wwid}", "lun scan", "scan fc", "scan lvm", "status", "list marked", "path marked:vm-100-disk-0",
                 "doctor || true", "vg show vgmark")
        self.assertEqual(closed("".join(f"pvesm {look}\n" for look in looks)), [], looks)
        self.must(1, "pvesm remove marked")

    def test_unit_attention_is_marked_and_heard(self):
        """The array tells that its list of LUNs changed with the next command to any of its LUNs; nothing is scanned for it."""
        first = self.matrix()["luns"][0]["nodes"]["n1"]["paths"][0]
        scsi = f"/sys/class/scsi_device/{first['hctl']}/device"
        number = Luns.next_number
        Luns.next_number += 1
        self.addCleanup(self.take_away, number)
        self.fault("lun-add", number, number, 64)
        self.must(1, f"sg_turs /dev/{first['dev']} > /dev/null 2>&1; sg_turs /dev/{first['dev']} > /dev/null 2>&1; udevadm settle -t 30 || true")
        found = wait_until(lambda: self.properties(1, scsi).get("STORAGED_ATTENTION"), "the mark of the attention", 30)
        self.tell("during", f"LUN {number} was mapped: udev marks {first['hctl']} with {found}")
        self.assertRegex(found, "REPORTED_LUNS_DATA_HAS_CHANGED")
        self.assertIsNone(self.row(san.wwid(number)), "nothing is scanned by itself")

    # --- multipath.cfg and multipathd

    def reconfigures(self, n):
        return int(self.must(n, "grep -c '\"reconfigure' /run/multipathd.strace || true"))

    def test_multipath_cfg_is_applied_by_multipathd(self):
        number, wwid = self.new_lun()
        dropin = "/etc/multipath/conf.d/storaged.conf"
        for n in NODES:
            self.must(n, "setsid strace -f -qq -s 64 -e trace=read,recvfrom,recvmsg -p $(pidof multipathd) -o /run/multipathd.strace "
                         "> /dev/null 2>&1 < /dev/null & until grep -q TracerPid:.[1-9] /proc/$(pidof multipathd)/status; do sleep 0.1; done")
            self.addCleanup(self.on, n, "pkill -x strace")
            self.addCleanup(self.on, n, "rm -f /run/multipathd.strace")
        listed = self.must(1, "cat /etc/multipath/wwids 2> /dev/null || true")
        self.must(1, f"pvesm lun allow {wwid} --alias ibm-1")
        self.addCleanup(self.on, 1, f"pvesm lun disallow {wwid}")
        for n in NODES:
            wait_until(lambda n=n: wwid in self.on(n, f"cat {dropin}")[1], f"the drop-in on node {n}", 60)
            wait_until(lambda n=n: "ibm-1" in self.must(n, "dmsetup ls"), f"the map's alias on node {n}", 60)
            self.assertIn('alias "ibm-1"', self.must(n, "multipathd show config local"))
            # With the LUN, where the built-in table of arrays can't overrule it.
            self.assertRegex(self.must(n, "multipathd show config local"), f'wwid "{wwid}"[^}}]*no_path_retry 60')
            # The node's own configuration stays, and where it differs that is said.
            self.assertIn('find_multipaths "no"', self.must(n, "multipathd show config local").replace('"off"', '"no"'))
            self.assertRegex(self.must(n, "pvesm lun multipath"), "differs: .*find_multipaths no, the cluster sets strict")
            self.assertEqual(self.reconfigures(n), 1, f"node {n}")
        self.assertEqual(self.row(wwid)["state"], "ok")
        # The same once more, and a change of what concerns no drop-in: multipathd is left alone.
        stamp = self.must(1, f"stat -c %Y.%i {dropin}")
        self.must(1, "echo >> /etc/pve/multipath.cfg; pvesm status > /dev/null; pvesm lun multipath > /dev/null")
        self.assertEqual(self.must(1, f"stat -c %Y.%i {dropin}"), stamp)
        self.must(1, f"pvesm lun disallow {wwid}")
        for n in NODES:
            wait_until(lambda n=n: self.on(n, f"test -e {dropin}")[0] != 0, f"the drop-in to be gone from node {n}", 60)
            wait_until(lambda n=n: "ibm-1" not in self.must(n, "dmsetup ls"), f"the alias to be gone from node {n}", 60)
            self.assertEqual(self.reconfigures(n), 2, f"node {n}")
        self.assertEqual(self.must(1, "cat /etc/multipath/wwids 2> /dev/null || true"), listed, "what was in the list before us stays in it")
        self.assertEqual({node["n_active"] for node in self.row(wwid)["nodes"].values()}, {4})
        self.tell("during", "allowed, aliased, taken back: one reconfigure a change on each node, the node's own words kept and reported")

    def remake_map(self, wwid):
        """As a boot does."""
        self.must(1, f"udevadm settle; multipath -R 5 -f {wwid} && multipathd add map {wwid} && udevadm settle", timeout=120)

    def test_partitions_get_their_devices_after_lun_allow(self):
        number, wwid = self.new_lun()
        lun, rule = san.device(number), "/etc/udev/rules.d/60-kpartx.rules"
        self.addCleanup(self.must, 1, f"ln -sf /dev/null {rule}; udevadm control -R; udevadm settle; kpartx -ds -p -part {lun}")
        table = bytes(446) + struct.pack("<4xB3xII", 0x83, 2048, 8192) + bytes(48) + b"\x55\xaa"
        self.must(1, f"dd of={lun} conv=fsync status=none && rm {rule} && udevadm control -R", stdin=table)
        for allowed in san.wwid(1), wwid:
            self.addCleanup(self.on, 1, f"pvesm lun disallow {allowed}")
            self.must(1, f"pvesm lun allow {allowed}")
            self.remake_map(wwid)
            wait_until(lambda: self.on(1, f"test -b {lun}-part1")[0] == 0, f"the partition, with {allowed} allowed", 60, 0.5)

    # Guarantee: other-protections
    def test_a_default_of_fail_does_not_reach_an_allowed_lun(self):
        """multipathd's built-in entry for this array overrules the default, and queues forever. Another array's section does not count."""
        _, wwid = self.new_lun(model=("IBM", "2145"))
        site = "/etc/multipath/conf.d/site.conf"

        def warned_at(queueing):
            wait_until(lambda: f"{wwid} {queueing}" in self.on(1, "multipathd show maps raw format '%w %Q'")[1], queueing, 60, 0.5)
            rows = json.loads(self.on(1, "pvesm doctor --output-format json", timeout=120)[1])
            return {row["object"]: row["code"] for row in rows if "QUEUE" in row["code"]}

        self.assertEqual(warned_at("on")[san.wwid(1)], "MULTIPATH_SHORT_QUEUEING")
        self.addCleanup(self.must, 1, f"rm {site}; pvesm lun disallow {wwid}; multipathd reconfigure")
        self.must(1, f"mkdir -p {os.path.dirname(site)} && cat > {site} && multipathd reconfigure",
                  stdin=b"defaults {\n no_path_retry fail\n}\ndevices {\n device {\n no_path_retry 9\n vendor OTHER\n product .*\n }\n}\n")
        self.assertEqual(warned_at("on")[wwid], "MULTIPATH_QUEUES_FOR_EVER")
        self.must(1, f"pvesm lun allow {wwid}")
        self.assertEqual(warned_at("60 chk"), {san.wwid(1): "MULTIPATH_NO_QUEUEING"})  # the lab checks every 2 s
        self.assertIn("queue_if_no_path", self.must(1, f"dmsetup table {wwid}"))

    def use_debians_defaults(self):
        for n in NODES:
            self.addCleanup(self.must, n, "sed -i 's/find_multipaths strict/find_multipaths no/' /etc/multipath.conf; multipathd reconfigure")
            self.must(n, "sed -i 's/find_multipaths no/find_multipaths strict/' /etc/multipath.conf; multipathd reconfigure")

    def test_managed_multipath_maps_the_luns_of_a_target(self):
        self.use_debians_defaults()
        _, wwid = self.new_lun()
        self.assertEqual(self.row(wwid)["state"], "nomap")
        self.addCleanup(self.on, 1, "pvesm remove base")
        self.must(1, f"pvesm add iscsi base --portal {net.PORTALS[0]} --target {san.TARGET} --content none --managed-multipath 1", timeout=120)
        wait_until(lambda: self.row(wwid, "--fresh")["state"] == "ok", "maps with all paths on both nodes", 90, 1)

    def test_vg_add_allows_a_lun_on_debians_defaults(self):
        self.use_debians_defaults()
        _, wwid = self.new_lun()
        self.assertEqual(self.row(wwid)["state"], "nomap")
        rows = json.loads(self.on(1, "pvesm doctor --output-format json", timeout=120)[1])
        self.assertEqual([(r["severity"], f"pvesm lun allow {wwid}" in r["action"]) for r in rows if r.get("object") == wwid], [("info", True)])
        self.addCleanup(self.on, 1, f"pvesm vg remove fresh; pvesm lun disallow {wwid}")
        self.must(1, f"pvesm vg add {wwid} --vgname fresh", timeout=180)
        for n in NODES:
            self.assertIn(f"/dev/mapper/{wwid}", self.must(n, "pvs --noheadings -o pv_name -S vg_name=fresh"))

    # Guarantee: other-protections
    def test_handover_to_proxmox_ve_keeps_each_setting(self):
        first, second = self.new_lun()[1], self.new_lun()[1]
        files = f"{MODULE} /etc/multipath/conf.d/pve-aliases.conf /etc/multipath/conf.d/previous-storaged.conf"

        def settings():
            """Of each node: what multipath makes of all its files, and the maps that result."""
            for n in NODES:
                self.assertNotIn("error", self.must(n, "pvesm lun multipath"))
            return [self.must(n, "multipath -t | sed -n '/^defaults/,/^}/p; /^multipaths/,$p'; dmsetup table db; dmsetup table logs") for n in NODES]

        self.addCleanup(self.on, 1, ": > /etc/pve/multipath.cfg; rm /etc/pve/multipath-storaged.cfg; pvesm lun multipath")
        self.must(1, "cat > /etc/pve/multipath.cfg", stdin=OLD_FILE.format(a=first, b=second).encode())
        for n in NODES:
            self.addCleanup(self.on, n, f"rm -f {files}")
            wait_until(lambda n=n: self.on(n, "dmsetup table db && dmsetup table logs")[0] == 0, f"the aliases on node {n}", 60, 0.5)
        before = settings()
        self.assertRegex(before[0], r'alias "db"[^}]*prio "alua"[^}]*no_path_retry 60')
        for n in NODES:
            self.must(n, f"install -D /dev/null {MODULE}")
            self.assertEqual(settings(), before, f"after the upgrade of node {n}")
        wait_until(lambda: "no-path-retry 60" in self.must(1, "cat /etc/pve/multipath.cfg"), "the conversion", 90, 0.5)
        self.assertEqual(settings(), before, "after the conversion")
        generated = generate(self.must(1, "cat /etc/pve/multipath.cfg"))
        for n in NODES:
            self.must(n, "cat > /etc/multipath/conf.d/pve-aliases.conf && multipathd reconfigure", stdin=generated.encode())
        self.assertEqual(settings(), before, "after Proxmox VE has generated its drop-in")
        self.assertNotRegex(self.must(2, "cat /etc/multipath/conf.d/*storaged.conf"), "alias|no_path_retry")
        self.tell("during", before[0][before[0].index("multipaths {"):])

    def test_path_grouping_policy_applies_with_alua_priorities(self):
        """multipath-tools 0.9.6 and later would group these paths by priority, whatever the configured policy is."""
        wwid = san.wwid(1)

        def groups():
            """In the kernel's table, each group begins with its selector. multipathd may not answer while it reconfigures."""
            return [self.must(n, f"dmsetup table {wwid}").split().count("round-robin") for n in NODES]

        self.assertEqual(groups(), [1, 1])
        self.addCleanup(wait_until, lambda: groups() == [1, 1], "one path group again", 120)
        self.addCleanup(self.on, 1, f"pvesm lun disallow {wwid}")
        self.must(1, "cat > /etc/pve/multipath.cfg", stdin=f"wwid: {wwid}\n\tprio alua\n\tpath-grouping-policy failover\n".encode())
        wait_until(lambda: groups() == [4, 4], "one group for each path", 120)

    # --- removal

    # Guarantee: no-lost-write
    def test_a_node_that_lacks_a_lun_starts_a_guest_and_rolls_no_disk_back(self):
        number, wwid = self.new_lun()
        luns = f"{san.device(self.new_lun()[0])} {san.device(number)}"
        first, second, conf = "files:100/vm-100-disk-0.qcow2", "half:vm-100-disk-0.qcow2", "/etc/pve/nodes/n1/qemu-server/100.conf"
        self.addCleanup(self.on, 1, f"multipathd add map {wwid}; udevadm settle; rm {conf}; pvesm remove half; pvesm remove files; "
                                    f"vgremove -ff half; pvremove -ff {luns}; udevadm settle", timeout=120)
        self.must(1, f"""set -e; vgcreate -q half {luns}; pvesm add lvm half --vgname half --shared 1 --snapshot-as-volume-chain 1
            pvesm add dir files --path /run/files --nodes n1; for s in files half; do pvesm alloc $s 100 '' 4M --format qcow2; done
            mkdir -p $(dirname {conf}); printf 'scsi0: {first}\\nscsi1: {second}\\n' > {conf}; pvesm guest snapshot add 100 monday
            qemu-io -c 'write -P 7 0 4k' $(pvesm path {first})
            lvcreate -q -an -Zn -L 4M -n storaged-old-vm-100-disk-0.qcow2 --addtag pve-vm-100-disk-0.qcow2 half
            udevadm settle; multipath -R 5 -f {wwid}""", timeout=300)
        self.assertIn("is missing on this node", self.on(1, "pvesm guest snapshot rollback 100 monday 2>&1", timeout=120)[1])
        self.must(1, f"qemu-io -r -c 'read -P 7 0 4k' $(pvesm path {first}) && pvesm activate {second} && pvesm deactivate {second}", timeout=120)

    # Guarantee: no-lost-write
    def test_a_node_that_lacks_a_lun_does_not_mark_it_missing(self):
        number, wwid = self.new_lun()
        luns = f"{san.device(self.new_lun()[0])} {san.device(number)}"
        near, wide = "pair:vm-100-disk-0", "pair:vm-100-disk-1"
        self.addCleanup(self.on, 1, f"pvesm remove pair; vgremove -ff pair; pvremove -ff {luns}; udevadm settle", timeout=120)
        self.must(1, f"vgcreate -q pair {luns} && pvesm add lvm pair --vgname pair --shared 1 && "
                     "pvesm alloc pair 100 '' 4M && pvesm alloc pair 100 '' 80M", timeout=120)
        self.must(1, f"udevadm settle; multipath -R 5 -f {wwid}", timeout=120)
        self.assertIn("is missing on this node", self.on(1, f"pvesm free {near} 2>&1", timeout=120)[1])
        self.assertIn("node n1 lacks a LUN", self.on(1, "pvesm vg convert pair --locking none 2>&1", timeout=120)[1])
        for n, volume in (1, near), (2, wide):
            self.must(n, f"pvesm activate {volume} && pvesm deactivate {volume}", timeout=120)
        self.must(1, f"multipathd add map {wwid} && udevadm settle && pvesm free {near}", timeout=120)

    # Guarantee: true-copies
    def test_removal_refuses_what_is_in_use_and_takes_nothing(self):
        number, wwid = self.new_lun()
        device = san.device(number)
        self.must(2, f"dmsetup create user --table '0 1000 linear {device} 0'")
        self.addCleanup(self.on, 2, "dmsetup remove user")
        status, said = self.on(1, f"pvesm lun remove {wwid} 2>&1")
        self.assertNotEqual(status, 0)
        self.assertRegex(said, "in use on node n2 by user")
        self.must(2, f"dmsetup remove user; mkfs.ext4 -q {device}; mkdir -p /mnt/lun; mount {device} /mnt/lun")
        self.addCleanup(self.on, 2, "umount /mnt/lun")
        status, said = self.on(1, f"pvesm lun remove {wwid} 2>&1")
        self.assertNotEqual(status, 0)
        self.assertRegex(said, "mounted on node n2 at /mnt/lun")
        self.must(2, "umount /mnt/lun")
        self.assertEqual(self.held(), [])
        self.assertEqual({n["n_active"] for n in self.row(wwid)["nodes"].values()}, {4})

    def test_removal_without_an_answer_of_multipathd_takes_nothing(self):
        """What has the LUN in use is known to the kernel; the map of a node without multipathd stays."""
        number, wwid = self.new_lun()
        self.must(2, f"mkfs.ext4 -q {san.device(number)}; mkdir -p /mnt/lun; mount {san.device(number)} /mnt/lun; pkill -STOP -x multipathd")
        self.addCleanup(self.on, 2, "umount /mnt/lun; pkill -CONT -x multipathd || multipathd")
        status, said = self.on(1, f"pvesm lun remove {wwid} 2>&1", timeout=120)
        self.assertNotEqual(status, 0)
        self.assertRegex(said, "mounted on node n2 at /mnt/lun")
        self.must(2, "umount /mnt/lun; pkill -KILL -x multipathd; while pidof multipathd; do sleep 0.1; done")
        status, said = self.on(1, f"pvesm lun remove {wwid} 2>&1", timeout=120)
        self.assertNotEqual(status, 0)
        self.assertRegex(said, f"node n2 can't remove the map of LUN {wwid}: multipathd is not running")
        self.assertEqual(self.must(2, f"dmsetup deps -o devname {wwid} | grep -o '[(]' | wc -l").strip(), "4")
        self.assertEqual(self.held(), [])
        self.must(2, "multipathd")
        wait_until(lambda: {n["n_active"] for n in self.row(wwid)["nodes"].values()} == {4}, "multipathd of node 2", 60)

    # Guarantee: true-copies
    def test_removal_refuses_while_a_guest_writes_to_a_path(self):
        """QEMU does not open a disk exclusively, and the kernel shows no holder for it."""
        _, wwid = self.new_lun()
        path = self.must(2, f"ls /sys/block/$(basename $(realpath /dev/mapper/{wwid}))/slaves").split()[0]
        pid = self.must(2, f"qemu-nbd --fork --pid-file /run/guest.pid -k /run/guest.sock -f raw /dev/{path}; cat /run/guest.pid").strip()
        self.addCleanup(self.on, 2, f"kill {pid}; while [ -e /proc/{pid}/exe ]; do sleep 0.1; done")
        for before in ("true", f"multipath -w {wwid}; multipath -f {wwid}"):
            self.must(2, before)
            status, said = self.on(1, f"pvesm lun remove {wwid} 2>&1", timeout=120)
            self.assertNotEqual(status, 0, said)
            self.assertIn(f"process {pid} has {path} open for writing", said)
            self.must(2, f"dd if=/dev/{path} of=/dev/null bs=4k count=1 iflag=direct; udevadm settle")
            self.assertEqual(self.held(), [])

    def test_removal_ends_by_proving_absence(self):
        number, wwid = self.new_lun()
        said = self.must(1, f"pvesm lun remove {wwid}")
        self.assertIn("unmap the LUN on the array", said)
        self.assertIsNone(self.row(wwid))
        self.assertEqual(self.held(), [wwid])
        status, said = self.on(1, f"pvesm lun remove {wwid} 2>&1", timeout=120)  # not unmapped yet
        self.assertNotEqual(status, 0)
        self.assertRegex(said, r"the array still shows LUN \S+ to n1, n2")
        self.assertIsNone(self.row(wwid))
        self.fault("lun-remove", number)
        self.assertIn("gone from all nodes", self.must(2, f"pvesm lun remove {wwid}"))
        self.assertEqual(self.held(), [])
        self.assertEqual(self.must(1, "ls /run/storaged/held"), "")
        self.assertNotIn(wwid, self.must(1, "grep -v '^#' /etc/multipath/wwids; ls /dev/disk/by-id"))
        # The same LUN comes back: nothing that was late in its going takes it away again.
        self.fault("lun-add", number, number, 64)
        self.assertIn(f"n2: new LUN {wwid}", self.must(1, "pvesm lun scan"))
        row = self.row(wwid, "--fresh")
        self.assertEqual((row["state"], {n["n_active"] for n in row["nodes"].values()}), ("ok", {4}), row)

    def test_removed_by_the_array_first(self):
        number, wwid = self.new_lun()
        self.fault("lun-remove", number)
        self.assertEqual(self.row(wwid, "--fresh")["state"], "failed")
        self.assertIn("gone from all nodes", self.must(1, f"pvesm lun remove {wwid}", timeout=180))
        self.assertIsNone(self.row(wwid, "--fresh"))
        for n in NODES:
            self.assertNotIn(wwid, self.must(n, "multipathd show maps; dmsetup ls"))

    def test_removal_of_a_map_without_paths_scans_all_hosts(self):
        """Fibre Channel deletes a path after dev_loss_tmo. A map that is open then stays, and no longer says where its LUN was."""
        number, wwid = self.new_lun()
        for n in NODES:
            self.must(n, f"exec 3< {san.device(number)}; for d in /sys/class/scsi_device/*:{number}; do echo 1 > $d/device/delete; done; "
                         + UNTIL_EMPTY.format(wwid=wwid))
        self.assertEqual({n["n_paths"] for n in self.row(wwid, "--fresh")["nodes"].values()}, {0})
        status, said = self.on(1, f"pvesm lun remove {wwid} 2>&1", timeout=180)
        self.assertNotEqual(status, 0)
        self.assertRegex(said, r"the array still shows LUN \S+ to n1, n2")
        self.fault("lun-remove", number)
        self.assertIn("gone from all nodes", self.must(1, f"pvesm lun remove {wwid}"))
        self.assertEqual(self.held(), [])

    def test_killed_before_each_step_removal_resumes(self):
        """kill -9 of the daemon before each step of one removal: the next one goes on from the journal by itself."""
        number, wwid = self.new_lun()
        self.addCleanup(lambda: self.on(1, "pgrep -x storaged")[0] == 0 or self.restart(1))  # so that a failure spares the later tests
        self.restart(1, "lun.remove.checked=kill")
        self.assertNotEqual(self.on(1, f"pvesm lun remove {wwid} 2>&1", timeout=120)[0], 0)
        self.assertEqual(self.held(), [])  # nothing had begun
        self.restart(1, "lun.remove.block=kill")
        self.assertNotEqual(self.on(1, f"pvesm lun remove {wwid} 2>&1", timeout=120)[0], 0)
        for done, dies_at in (("block", "flush"), ("flush", "delete")):
            self.assertEqual(self.step_of(wwid), done)
            self.restart(1, f"lun.remove.{dies_at}=kill")
            wait_until(lambda: self.on(1, "pgrep -x storaged")[0] != 0, f"the resumed removal to be killed before {dies_at}", 90, 0.5)
            self.tell("during", f"killed before {dies_at}; the journal says {self.step_of(wwid)}")
        # Node 2 has booted meanwhile: it holds nothing, and has the map again.
        devs = [p["dev"] for p in self.row(wwid, n=2)["nodes"]["n2"]["paths"]]
        self.must(2, f"rm /run/storaged/held/{wwid}; multipath -a {wwid}; for d in {' '.join(devs)}; do multipathd del path $d; multipathd add path $d; done")
        wait_until(lambda: self.on(2, f"dmsetup info {wwid}")[0] == 0, "the map of node 2", 60)
        self.restart(1)
        wait_until(lambda: self.step_of(wwid) == "unmap", "the removal to come to its end", 90, 0.5)
        self.assertIsNone(self.row(wwid, "--fresh"))
        self.fault("lun-remove", number)
        self.restart(1, "lun.remove.prove=kill")
        self.assertNotEqual(self.on(1, f"pvesm lun remove {wwid} 2>&1", timeout=120)[0], 0)
        self.restart(1, "lun.remove.forget=kill")
        wait_until(lambda: self.on(1, "pgrep -x storaged")[0] != 0, "the proof to be killed at its end", 90, 0.5)
        self.restart(1)
        wait_until(lambda: self.held() == [], "the proof to go on", 90, 0.5)
        self.assertIsNone(self.row(wwid, "--fresh"))

    def step_of(self, wwid):
        status, text = self.on(1, f"cat /etc/pve/priv/storaged/luns/{wwid}")
        return json.loads(text)["step"] if status == 0 else None

    def restart(self, n, faults=""):
        cluster.restart_storaged(self.lab, n, faults=faults, signal="KILL")

    # --- another LUN behind the same number

    # Guarantee: no-lost-write
    def test_a_reused_number_is_noticed_before_use(self):
        number, wwid = self.new_lun()
        other = number + 500
        self.fault("lun-renumber", number, other, 96)
        row = self.row(wwid, "--fresh")
        self.assertEqual(row["state"], "changed")
        self.assertTrue(all(san.wwid(other) in f for f in row["findings"]) and row["findings"], row["findings"])
        status, said = self.on(1, f"pvesm lun resize {wwid} 2>&1")
        self.assertNotEqual(status, 0)
        self.assertIn(f"leads to LUN {san.wwid(other)}", said)
        said = self.must(1, "pvesm lun scan")
        self.assertIn("led to another LUN and was replaced", said)
        self.assertIsNone(self.row(wwid))
        row = self.row(san.wwid(other))
        self.assertEqual((row["state"], row["size"]), ("ok", 96 << 20))
        self.assertEqual({n["n_active"] for n in row["nodes"].values()}, {4})
        self.fault("lun-remove", number)
        self.must(1, f"pvesm lun remove {san.wwid(other)}", timeout=180)

    # Guarantee: no-lost-write
    def test_the_old_map_of_a_reused_number_goes_once_it_is_closed(self):
        """On node 1 it is open when it loses its last path, and a read waits in a queue that multipathd believes is off. On node 2 it is in use."""
        number, wwid = self.new_lun()
        other = number + 500
        reader = (f"{UNTIL_EMPTY.format(wwid=wwid)}; multipathd disablequeueing map {wwid}; dmsetup message {wwid} 0 queue_if_no_path; "
                  f"dd if={san.device(number)} count=1 iflag=direct")
        self.must(1, f"setsid sh -c {node.quote(reader)} 3< {san.device(number)} > /dev/null 2>&1 &")
        self.must(2, f"dmsetup create user --table '0 1000 linear {san.device(number)} 0'")
        self.addCleanup(self.on, 2, "dmsetup remove user")
        self.fault("lun-renumber", number, other, 96)
        said = self.must(1, "pvesm lun scan")
        self.assertIn(f"n1: disappeared: LUN {wwid}", said)
        self.assertRegex(said, f"n2: a map has no paths left .* multipath -f {wwid}")
        self.assertEqual(list(self.row(wwid)["nodes"]), ["n2"])
        self.assertRegex(self.on(1, f"pvesm lun remove {wwid} 2>&1")[1], "in use on node n2 by user.*dmsetup remove")
        self.must(2, "dmsetup remove --retry user")
        self.assertIn("gone from all nodes", self.must(1, f"pvesm lun remove {wwid}", timeout=180))
        self.assertIsNone(self.row(wwid, "--fresh"))
        self.assertEqual(self.row(san.wwid(other))["state"], "ok")
        self.fault("lun-remove", number)
        self.must(1, f"pvesm lun remove {san.wwid(other)}", timeout=180)

    def test_a_narrow_scan_finds_one_lun(self):
        number = Luns.next_number
        Luns.next_number += 1
        self.fault("lun-add", number, number, 64)
        self.addCleanup(self.take_away, number)
        said = self.must(1, f"pvesm lun scan --target {san.TARGET} --lun {number} --on n1")
        self.assertIn(f"n1: new LUN {san.wwid(number)}", said)
        self.assertIn("n2: does not see it", self.row(san.wwid(number))["findings"])
        self.assertRegex(self.must(1, "pvesm lun list"), rf"(?m)^{san.wwid(number)} .* n1 4/4, n2 -$")
        status, said = self.on(1, "pvesm lun scan --target iqn.2026-01.lab:nobody 2>&1")
        self.assertNotEqual(status, 0)
        self.assertRegex(said, "sees no target 'iqn.2026-01.lab:nobody'")

    def test_an_array_that_waits_longer_keeps_its_time(self):
        """multipath's own table gives this one 60 checks."""
        own = "/etc/multipath/conf.d/own.conf"
        self.addCleanup(self.must, 1, f"rm {own}; multipathd reconfigure")
        self.must(1, f"mkdir -p /etc/multipath/conf.d; cat > {own}", stdin=b"defaults {\n polling_interval 5\n}\n")
        self.must(1, """multipathd reconfigure; modprobe scsi_debug inq_vendor='"AIX     "' inq_product=VDASD""")
        wwid = wait_until(lambda: self.on(1, "ls /dev/mapper | grep ^3[35]3333")[1].strip(), "its map", 60, 0.5)
        unplug = f"udevadm settle; multipath -R 5 -f {wwid}; udevadm settle; modprobe -r scsi_debug"
        self.addCleanup(self.on, 1, f"pvesm lun disallow {wwid}; {unplug}")
        self.must(1, f"pvesm lun allow {wwid}")
        wait_until(lambda: f"{wwid} 60 chk" in self.must(1, "multipathd show maps raw format '%w %Q'"), "it queues for 60 checks", 30, 1)
        # multipathd derives another WWID for it than udev, so recheck_wwid would remove a path that comes back.
        wait_until(lambda: 'recheck_wwid "no"' in self.must(1, "multipathd show config local"), "its array is exempt", 60, 1)
        disk = self.must(1, "ls /sys/bus/pseudo/drivers/scsi_debug/adapter0/host*/target*/*/block")
        self.assertEqual(self.must(1, f"multipathd fail path {disk}; multipathd reinstate path {disk}").split(), ["ok", "ok"])
        self.assertIn('recheck_wwid "yes"', self.must(1, "multipathd show config local"), "the other arrays keep it")
        self.must(1, unplug + "; echo >> /etc/pve/multipath.cfg; pvesm lun multipath")
        self.assertNotIn('no_path_retry "', self.must(1, "cat /etc/multipath/conf.d/storaged.conf"))

    def test_a_host_whose_scan_hangs_is_skipped(self):
        """scsi_debug takes commands and answers none: the write to its host's `scan` is in the D state, where no signal reaches it."""
        number = Luns.next_number
        Luns.next_number += 1
        quiet = "/sys/bus/pseudo/drivers/scsi_debug"
        self.must(1, "modprobe scsi_debug dev_size_mb=8; udevadm settle -t 60")
        self.addCleanup(self.on, 1, f"echo 0 > {quiet}/opts; multipath -f $(ls /dev/disk/by-id | sed -n 's/^dm-uuid-mpath-\\(353333.*\\)/\\1/p'); modprobe -r scsi_debug")
        host = self.must(1, "ls -d /sys/bus/pseudo/devices/adapter0/host*").rpartition("/")[2]
        self.fault("lun-add", number, number, 64)
        self.addCleanup(self.take_away, number)
        self.addCleanup(self.on, 1, f"echo 0 > {quiet}/opts")
        self.must(1, f"echo 1 > {quiet}/every_nth; echo 4 > {quiet}/opts")  # from now on each command is lost
        begin = time.monotonic()
        self.must(1, "pvesm lun scan > /tmp/scan.out 2>&1 & echo $! > /tmp/scan.pid")
        stuck = "for p in /proc/[0-9]*; do grep -q '^State:.D' $p/status 2> /dev/null && grep -qz storaged-worker $p/cmdline && echo ${p#/proc/}; done || true"
        wait_until(lambda: self.must(1, stuck), "a child of the worker in the D state", 60, 0.2)
        pid = self.must(1, stuck).split()[0]
        self.tell("during", f"process {pid}: {self.must(1, f'grep State: /proc/{pid}/status; cat /proc/{pid}/wchan')}")
        # Nobody else waits for it: not the daemon, not the LUNs of the others, not the other node.
        for n in NODES:
            self.must(n, "timeout 20 pvesm status")
            self.assertEqual(self.row(san.wwid(1), n=n)["state"], "ok")
        wait_until(lambda: self.on(1, "kill -0 $(cat /tmp/scan.pid)")[0] != 0, "the scan to end", 120, 0.5)
        seconds = time.monotonic() - begin
        said = self.must(1, "cat /tmp/scan.out")
        self.assertRegex(said, f"n1: not scanned: '- - -' to /sys/class/scsi_host/{host}/scan: timed out")
        for n in NODES:
            self.assertIn(f"n{n}: new LUN {san.wwid(number)}", said, "found over the hosts that answer")
        self.must(1, f"echo 0 > {quiet}/opts")
        wait_until(lambda: self.on(1, f"test -e /proc/{pid}")[0] != 0, "the kernel to let go of what was left behind", 300, 1)
        self.tell("after", f"the scan ended after {seconds:.0f} s and found LUN {number} on both nodes; {host} was left behind, and gone later")

    def test_what_is_never_done(self):
        """A scan, a resize, a removal: no host's loop is initialised, no configuration read again, no map made anew by force."""
        number = Luns.next_number
        Luns.next_number += 1
        watch = "setsid strace -f -qq -s 200 -e trace={what} -p {pid} -o {file} > /dev/null 2>&1 < /dev/null & " \
                "until grep -q TracerPid:.[1-9] /proc/{pid}/status; do sleep 0.1; done"
        self.must(1, watch.format(what="openat,execve,write,sendto", pid="$(cat /run/storaged.pid)", file="/run/storaged.strace"))
        self.must(1, watch.format(what="read,recvfrom,recvmsg", pid="$(pidof multipathd)", file="/run/multipathd.strace"))
        self.addCleanup(self.on, 1, "pkill -x strace; rm -f /run/*.strace")
        self.must(1, "for p in $(pgrep -x storaged-worker); do kill $p; done")  # the next ones are looked at from their start
        self.fault("lun-add", number, number, 64)
        self.addCleanup(self.take_away, number)
        wwid = san.wwid(number)
        self.assertIn(f"n1: new LUN {wwid}", self.must(1, "pvesm lun scan", timeout=300))
        self.fault("lun-resize", number, 96)
        self.assertIn("96M, was 64M", self.must(1, f"pvesm lun resize {wwid}", timeout=300))
        self.must(1, f"pvesm lun remove {wwid}", timeout=300)
        self.fault("lun-remove", number)
        self.assertIn("gone from all nodes", self.must(1, f"pvesm lun remove {wwid}", timeout=300))
        written = set(self.must(1, r"grep -oE 'openat\([^,]*, \"/sys/[^\"]*\", O_(WRONLY|RDWR)' /run/storaged.strace | grep -o '/sys/[^\"]*' | sort -u").split())
        self.assertTrue(any(w.endswith("/scan") for w in written), "strace has seen the scan")
        self.assertEqual({w.rpartition("/")[2] for w in written} - {"scan", "delete", "rescan"}, set(), written)
        told = self.must(1, r"grep -oE '\"(add|del|remove|reconfigure|resize|switch|fail|reinstate|restore|disable|force|suspend|resume|show|list)[^\"]*' "
                            "/run/multipathd.strace | sort | uniq -c")
        self.assertIn("resize map", told, "strace has seen what multipathd was told")
        self.assertNotIn("reconfigure", told)
        run = self.must(1, "grep -oE 'execve\\(\"[^\"]*multipath\"[^)]*' /run/storaged.strace || true")
        self.assertNotRegex(run, r'"-[a-zA-Z]*r')
        self.tell("seen", f"written: {len(written)} files of sysfs, all scan, delete or rescan; told: {' '.join(told.split())}")


if __name__ == "__main__":
    main()
