#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write, other-protections
"""The type iscsi against tgt and LIO. The nodes begin without sessions."""
import json
import os
import signal

from tests.lab.labkit import cluster, net, node, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import Counter
from tests.lib.lab.laboracle import Oracle, finds
from tests.lib.lab.labtarget import SLOW, STOP_MULTIPATHD, TargetStory

A, B = net.PORTALS[0], net.PORTALS[2]
CHAP = "--username cluster --password cluster-secret"
MUTUAL = "--mutual-username array --mutual-password secret-of-array"
ADD = f"pvesm add iscsi san --portal {A} --portals {B} --target {san.TARGET}"
VOLUME = f"san:0.0.1.scsi-{san.wwid(1)}"
N1 = "iqn.2026-01.lab:n1"


class IscsiCase(TargetStory, LabCase):
    KIND = "is"

    def prepare(self, n):
        """iscsid and multipathd. I/O waits for a server that restarts."""
        self.sh("NO_PATH_RETRY=150 /share/node/san-up", n)

    def start_tgt(self):
        san.up(self.lab, is_open=False)
        san.add_lun(self.lab, 1, megabytes=128)
        san.add_account(self.lab, "cluster", "cluster-secret")
        san.add_account(self.lab, "array", "secret-of-array", "--outgoing")

    def sessions(self, n=1):
        return sorted(self.on(n, "cat /sys/class/iscsi_connection/*/persistent_address 2> /dev/null")[1].split())

    def wait_sessions(self, *portals, n=1):
        wait_until(lambda: self.sessions(n) == sorted(portals), f"sessions of node {n} to {portals}", SLOW, 0.5)


class Tgt(IscsiCase):
    UP = ("--nodes", "1", "--luns", "0", "--lock", "none", "--storaged")

    def test_story(self):
        self.prepare(1)
        self.start_tgt()
        self.steps(self.refusals, self.one_portal_is_enough, self.outages_under_a_writer, self.new_secret, self.whole_luns,
                   self.lun_of_several_storages, self.removal_waits_for_the_user, self.sessions_of_others, self.contract_suite, self.bound_interfaces,
                   self.new_secret_without_multipath, self.guest_on_another_path, self.two_servers_with_one_wwid)

    def refusals(self):
        self.refused(f"pvesm scan iscsi {A}", f"{A}:3260 shows no target.*{N1}")
        self.refused(f"{ADD} {CHAP}", f"{A}:3260.*not allowed.*{N1}")
        san.allow(self.lab)
        self.assertEqual(self.sh(f"pvesm scan iscsi {A}").split()[0], san.TARGET)
        self.refused(f"pvesm scan iscsi {A}:3261", "Connection refused")
        self.refused(ADD, f"{A}:3260.*CHAP.*{N1}")
        self.refused(f"{ADD} {CHAP}x --dry-run", "CHAP")
        self.refused(f"{ADD} {CHAP} {MUTUAL}x", "did not prove its identity")
        self.refused(f"{ADD} --username cluster", "'username' needs 'password'")
        self.refused(f"{ADD[:-1]} {CHAP}", "no such target")
        self.refused(f"{ADD}/.. {CHAP}", "invalid target")
        self.sh(f"{ADD} {CHAP} --dry-run")
        self.lab.kill(san.SERVER)
        san.up(self.lab)  # without accounts
        self.refused(f"{ADD} {CHAP} {MUTUAL}", "did not prove its identity")
        self.lab.kill(san.SERVER)
        self.start_tgt()
        san.allow(self.lab)
        self.assertEqual(self.sessions(), [])
        self.assertEqual(self.on(1, "grep -rls cluster-secret /etc/iscsi /var/lib/iscsi /etc/pve")[1], "")

    def one_portal_is_enough(self):
        self.fault("portal-off", A)
        self.sh(f"{ADD} {CHAP} {MUTUAL}")
        self.wait_state("degraded", f"{A}:3260: can't connect")
        self.fault("portal-on", A)
        self.wait_state("active")
        san.wait_paths(self.lab, 1, 2)
        self.assertEqual([(v["volid"], v["size"]) for v in self.data("list san")], [(VOLUME, 128 << 20)])
        self.assertNotIn("secret", self.sh("cat /etc/pve/storage.cfg /run/storaged.log"))
        # The administrator's own commands work as before.
        self.sh("iscsiadm -m session -P 3; iscsiadm -m iface; for s in /sys/class/iscsi_session/*; do iscsiadm -m session -r ${s##*n} -R; done")
        self.assertIn("Iface Name: default", self.sh(f"iscsiadm -m discovery -t st -p {net.PORTALS[1]} -P 1"))
        self.sh(f"iscsiadm -m node -p {net.PORTALS[1]} -o delete")
        self.assertIn("same volumes as storage 'san'", self.sh(ADD.replace(" san ", " twin ") + "; pvesm remove twin"))

    def outages_under_a_writer(self):
        self.sh(f"udevadm settle; pvesm activate {VOLUME}")
        oracle = Oracle(self.lab, "tgt", self.sh(f"pvesm path {VOLUME}"), pause=50)
        writer, alive = oracle.write(1), self.time("pvesm status")
        self.lab.signal_main(san.SERVER, signal.SIGSTOP)
        self.wait_state("unresponsive", "does not answer")
        self.check_status_time(alive)
        self.lab.signal_main(san.SERVER, signal.SIGCONT)
        self.wait_state("active")
        self.lab.kill(san.SERVER)
        self.wait_state("unresponsive", "Connection refused")
        self.start_tgt()
        san.allow(self.lab)
        self.wait_state("active")
        self.assertEqual((finds(writer.end()), finds(oracle.verify(1))), ({}, {}))

    def new_secret(self):
        """iscsid would go on trying the old one."""
        san.add_account(self.lab, "cluster", "a new $ecret #=")
        self.fault("portal-off", B)
        self.wait_state("degraded")
        self.fault("portal-on", B)
        self.wait_state("degraded", "CHAP")
        self.sh("pvesm set san --password 'a new $ecret #='")
        self.wait_state("active")
        san.add_account(self.lab, "cluster", "cluster-secret")

    def whole_luns(self):
        self.sh(f"pvesm deactivate {VOLUME}")
        self.sh(f"pvesm export {VOLUME} raw+size /share/stream; cmp -i 8:0 -n 2M /share/stream {san.device(1)}")
        self.add_local_storage()
        self.refused(f"pvesm move {VOLUME} files", "--vmid")
        self.sh(f"pvesm move {VOLUME} files --vmid 700; cmp -n 2M /files/images/700/vm-700-* {san.device(1)}; pvesm unmark {VOLUME}")
        self.refused("pvesm alloc san 100 '' 1M", "support")
        self.refused(f"pvesm free {VOLUME}", "support")

    def lun_of_several_storages(self):
        """The guest's device has a name in each."""
        def located():
            ask = "import json, socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); s.send(sys.stdin.buffer.read()); " \
                  "print(json.loads(s.makefile().readlines()[-1])[sys.argv[2]])"
            return [self.sh(f"printf 'GET /api2/json/nodes/localhost/guests/locate?file={path} HTTP/1.0\\r\\n\\r\\n' | "
                            f"python3 -c '{ask}' /run/storaged/api.sock data").strip()
                    for path in (san.device(1), f"/dev/disk/by-id/dm-uuid-mpath-{san.wwid(1)}", f"iscsi://{B}/{san.TARGET}/1")]

        self.sh(f"pvesm add iscsi too --portal {A} --target {san.TARGET} --force; pvesm add multipath twin --content images")
        for volume in VOLUME, VOLUME.replace("san", "too"), f"twin:{san.wwid(1)}":
            self.sh(f"pvesm activate {volume}")
            self.assertEqual(located(), [volume] * 3)
            guest = Counter(self.lab, "either", self.sh(f"pvesm path {volume}"))
            guest.start(1)
            self.refused(f"pvesm deactivate {volume}", "in use")
            guest.end(1)
            self.sh(f"pvesm deactivate {volume}")
        guest.start(1)
        self.assertIn(volume, self.sh("pvesm guest list"))
        self.sh("pvesm set twin --content none")
        self.assertNotIn(volume, self.sh("pvesm guest list"))
        self.refused(f"pvesm deactivate {volume}", "in use")
        self.refused(f"pvesm move {volume} files --vmid 702", "set its content to images")
        guest.end(1)
        self.sh("pvesm set twin --content images --disable 1")
        self.assertEqual(located(), [VOLUME] * 3)
        self.sh("pvesm set twin --disable 0")
        self.sh(f"pvesm activate {volume}")
        for change in "--disable 1", "--disable 0 --content none":
            self.sh(f"pvesm set twin {change}")
            self.assertEqual(located(), [volume] * 3, "its lease still counts")
        self.sh(f"pvesm deactivate {volume}")
        self.sh("pvesm remove too; pvesm remove twin")

    def removal_waits_for_the_user(self):
        holder = self.must(1, f"exec 3< {san.device(1)}; setsid sleep 999 > /dev/null 2>&1 & echo $!")
        self.sh("pvesm remove san")
        wait_until(lambda: "stays logged in" in self.sh("cat /run/storaged.log"), "the warning", SLOW, 0.5)
        self.assertEqual(self.sessions(), [A, B])
        self.sh(f"kill {holder}")
        self.wait_sessions()
        wait_until(lambda: not self.on(1, "find /etc/iscsi /var/lib/iscsi -name 'storaged-*' 2> /dev/null")[1], "no records", SLOW, 0.5)

    def sessions_of_others(self):
        """Set up by hand, with the account in iscsid.conf. The storage names the portal by a host name, and the target in capitals."""
        self.sh(f"""printf 'node.session.auth.%s\\n' 'authmethod = CHAP' 'username = cluster' 'password = cluster-secret' >> /etc/iscsi/iscsid.conf
                    echo {A} array >> /etc/hosts; iscsiadm -m discovery -t st -p {A}; iscsiadm -m node -p {A} -l""")
        theirs = "ls /sys/class/iscsi_session; iscsiadm -m node -o show"
        before = self.sh(theirs)
        self.sh(ADD.replace(A, "array").replace(san.TARGET, san.TARGET.upper()))
        self.wait_state("active")
        self.assertEqual(self.sessions(), [A, B])
        san.wait_paths(self.lab, 1, 2)
        self.sh("echo 120 | tee /sys/class/iscsi_session/*/recovery_tmo")
        self.assertIn("ISCSI_SLOW_FAILOVER", self.on(1, "pvesm doctor --output-format json")[1])
        self.sh("pvesm remove san")
        wait_until(lambda: self.on(1, theirs)[1] == before, "only their session and record", SLOW, 0.5)

    def contract_suite(self):
        self.run_contract("iscsi", {"portal": A, "target": san.TARGET})

    def bound_interfaces(self):
        """The site's records are not logged in yet, as after a boot."""
        self.sh(f"""iscsiadm -m node -u; iscsiadm -m node -o delete
                    for i in left right; do iscsiadm -m iface -I $i -o new; done; iscsiadm -m discovery -t st -p {A} -I left -I right
                    pvesm add iscsi san --portal {A} --target {san.TARGET}""")
        self.wait_sessions(A, A)
        self.assertEqual(sorted(self.sh("cat /sys/class/iscsi_session/*/ifacename").split()), ["left", "right"])
        self.sh("iscsiadm -m node -I left -u")
        self.wait_sessions(A, A)
        self.sh(f"pvesm remove san; udevadm settle; {STOP_MULTIPATHD}; dmsetup remove_all; iscsiadm -m node -u; iscsiadm -m node -o delete")

    def new_secret_without_multipath(self):
        """A new session would have a new device, and the guest the old one."""
        self.use_stock_udev_rules()
        self.sh(f"""sed -i /replacement_timeout/d /etc/iscsi/iscsid.conf; echo 'blacklist {{\n devnode .*\n}}' > /etc/multipath.conf
                    {ADD} {CHAP}; pvesm activate {VOLUME}""")
        self.wait_state("active")
        self.assertEqual(self.sh("udevadm settle; cat /sys/class/iscsi_session/*/recovery_tmo").split(), ["120", "120"])
        oracle = Oracle(self.lab, "bare", self.sh(f"pvesm path {VOLUME}"), pause=50)
        writer = oracle.write(1)
        self.lab.kill(san.SERVER)
        self.start_tgt()
        san.add_account(self.lab, "cluster", "the-next-secret")
        san.allow(self.lab)
        self.sh("pvesm set san --password the-next-secret")
        self.wait_state("degraded", "old secret")
        self.assertIn("ISCSI_OLD_SECRET", self.on(1, "pvesm doctor --output-format json")[1])
        san.add_account(self.lab, "cluster", "cluster-secret")
        self.sh("pvesm set san --password cluster-secret")
        self.wait_state("active")
        self.wait_for_writes(oracle)
        self.assertEqual((finds(writer.end()), finds(oracle.verify(1))), ({}, {}))

    def two_servers_with_one_wwid(self):
        """tgt's defaults."""
        for n in 1, 2:
            self.sh(f"""truncate -s {8 * n}M /run/nas{n}
                setsid tgtd -f -C {n} --iscsi portal=127.0.0.{n}:3260 <&- >&- 2>&- & echo $! > /run/nas{n}.pid
                until tgtadm -C {n} -m target -o new -t 1 -T {san.TARGET}{n}; do sleep 0.2; done
                tgtadm -C {n} -m logicalunit -o new -t 1 -l 1 -b /run/nas{n}; tgtadm -C {n} -m target -o bind -t 1 -I ALL
                pvesm add iscsi nas{n} --portal 127.0.0.{n} --target {san.TARGET}{n}""")
            wait_until(lambda n=n: "scsi-" in self.on(1, f"pvesm list nas{n}")[1], "its LUN is listed", SLOW, 0.5)
        self.sh("udevadm settle")
        answers = [self.on(1, f"pvesm activate nas{n}:0.0.1.scsi-360000000000000000e00000000010001 2>&1")[1] for n in (1, 2)]
        self.assertIn("has the same WWID", "".join(answers))

    def guest_on_another_path(self):
        """Without a map, udev's link leads to the path that had the last event."""
        path = self.sh(f"pvesm path {VOLUME}")
        self.sh(f"dd if=/dev/zero of={path} bs=1M count=1 oflag=direct")  # earlier data would pass for a high count
        guest, opened = Counter(self.lab, "bare", path), self.sh(f"realpath {path}")
        guest.start(1)
        self.sh(f"udevadm trigger -w $(realpath /dev/disk/by-path/*-lun-1 | grep -vx {opened})")
        self.assertNotEqual(self.sh(f"realpath {path}"), opened)
        self.refused(f"pvesm deactivate {VOLUME}", "in use")
        self.sh(f"rm /files/images/700/*; pvesm move {VOLUME} files --vmid 701")
        guest.disk = self.sh("ls /files/images/701/*.raw")
        guest.moves(1, "after the move")
        guest.end(1)


class Lio(IscsiCase):
    """Node 2 is the array."""
    UP = ("--nodes", "2", "--luns", "0", "--lock", "none")
    TARGET, FIRST, SECOND = "iqn.2026-01.lab:lio", "10.77.2.2", "10.77.3.2"

    def test_story(self):
        self.prepare(1)
        cluster.start_storaged(self.lab, 1)
        self.steps(self.refusals, self.new_portal, self.outages_under_a_writer, self.start_without_the_named_portal)

    def array(self, *commands):
        self.sh("\n".join(f"/share/node/lio-array {c}" for c in commands), 2)

    def refusals(self):
        add = f"pvesm add iscsi san --portal {self.FIRST} --target {self.TARGET}"
        self.array("start", f"portal {self.FIRST}")
        self.assertIn(self.TARGET, self.sh(f"pvesm scan iscsi {self.FIRST} {CHAP} {MUTUAL}"))
        self.refused(f"{add} {CHAP}", f"{self.FIRST}:3260.*not allowed.*{N1}")
        self.array(f"allow {N1}", "discovery finder finder-secret")
        self.refused(f"{add} {CHAP}x {MUTUAL}", "CHAP")
        self.refused(f"{add} {CHAP} {MUTUAL}x", "did not prove its identity")
        self.refused(f"pvesm scan iscsi {self.FIRST}", "CHAP")
        self.assertEqual(self.sh(f"pvesm scan iscsi {self.FIRST} --username finder --password finder-secret"), f"{self.TARGET} {self.FIRST}:3260")
        self.sh(f"{add} {CHAP} {MUTUAL} --discovery-username finder --discovery-password finder-secret")

    def new_portal(self):
        self.array(f"portal {self.SECOND}")
        self.wait_sessions(self.FIRST, self.SECOND)
        wait_until(lambda: list(san.paths(self.lab, 1).values()) == [2], "two paths", SLOW, 0.5)

    def outages_under_a_writer(self):
        volume = self.data("list san")[0]["volid"]
        self.sh(f"udevadm settle; pvesm activate {volume}")
        oracle = Oracle(self.lab, "lio", self.sh(f"pvesm path {volume}"), pause=50)
        writer = oracle.write(1)
        self.fault("freeze", 2)
        self.wait_state("unresponsive")
        self.fault("thaw", 2)
        self.wait_state("active")
        node.power_cut(self.lab, 2)
        self.wait_state("unresponsive")
        self.fault("boot", 2)
        self.array("start", f"allow {N1}", "discovery finder finder-secret", f"portal {self.SECOND}", f"portal {self.FIRST}")
        self.wait_state("active")
        self.assertEqual((finds(writer.end()), finds(oracle.verify(1))), ({}, {}))

    def start_without_the_named_portal(self):
        self.sh("tar -C / -cf /share/disk.tar etc/pve var/lib/storaged/portals")
        node.power_cut(self.lab, 1)
        self.fault("path-down", 2, 2)
        self.fault("boot", 1)
        self.prepare(1)
        self.sh("tar -C / -xf /share/disk.tar")
        cluster.start_storaged(self.lab, 1)
        self.wait_state("degraded", f"{self.FIRST}:3260: can't connect")
        self.assertEqual(self.sessions(), [self.SECOND])


class Clones(IscsiCase):
    """Two nodes with one initiator name."""
    UP = ("--nodes", "2", "--luns", "0", "--lock", "none", "--cluster", "--storaged")

    def test_the_status_names_the_other_node(self):
        for n in 1, 2:
            self.sh("sed 's/:$(hostname)/:clone/' /share/node/san-up | sh", n)
        san.up(self.lab)
        san.add_lun(self.lab, 1, megabytes=128)
        self.sh(ADD)
        self.fault("path-down", 2, 2)  # tgt drops a session only if the other node's has the same number, too
        self.wait_state("degraded", "node 'n1' has the same initiator name", n=2)


class Cluster(IscsiCase):
    """LUN 1 is a guest's disk, LUN 2 has a volume group."""
    UP = ("--nodes", "3", "--luns", "0", "--lock", "dlm", "--storaged")

    def test_story(self):
        self.steps(self.every_node_is_checked, self.shared_initiator_name, self.guest_migrates_on_a_lun, self.a_guests_group_stays_inactive,
                   self.volume_group, self.move_and_drain, self.separation, self.fencing)

    def every_node_is_checked(self):
        cluster.on_all((1, 2, 3), self.prepare)
        self.start_tgt()
        san.add_lun(self.lab, 2, megabytes=512)
        add = f"pvesm add iscsi san --portal {A} --target {san.TARGET} {CHAP}"
        for n in 1, 2:
            san.allow(self.lab, f"10.77.2.{n}")
        self.refused(add, "node 'n3'.*allow the initiator iqn.2026-01.lab:n3")
        san.allow(self.lab, "10.77.2.3")
        self.sh(add)
        cluster.on_all((1, 2, 3), lambda n: san.wait_paths(self.lab, n, 1))
        self.refused("pvesm set san --password mistyped", "CHAP.*nothing was changed")

    def shared_initiator_name(self):
        def found():
            rows = json.loads(self.on(1, "pvesm doctor --all --output-format json", timeout=SLOW)[1])
            return [(row["node"], row["object"]) for row in rows if row["code"] == "INITIATOR_NAME_SHARED"]

        self.sh("sed -i s/:n3/:N1/ /etc/iscsi/initiatorname.iscsi", 3)
        self.assertEqual(found(), [("n3", "iqn.2026-01.lab:N1")])
        self.sh("sed -i s/:N1/:n3/ /etc/iscsi/initiatorname.iscsi", 3)

    def guest_migrates_on_a_lun(self):
        guest = Counter(self.lab, "counter", self.sh(f"pvesm activate {VOLUME} > /dev/null; pvesm path {VOLUME}"))
        self.sh("pvesm add multipath twin --content images")
        for n in 1, 2:
            self.refused(f"pvesm activate twin:{san.wwid(1)}", "same LUN.*n1", n)
        guest.start(1)
        self.refused(f"pvesm activate {VOLUME}", "n1", 2)
        wait_until(lambda: self.sh(f"blockdev --getro {san.device(1)}", 2) == "1", "the LUN is read-only on n2", SLOW, 1)
        for n in 1, 2:
            self.refused(f"pvesm activate twin:{san.wwid(1)}", "(same LUN|in use by guest counter).*n1", n)
        self.sh("pvesm remove twin")
        self.refused(f"pvesm deactivate {VOLUME}", "guest")
        self.sh(f"pvesm migrate prepare {VOLUME} --target n2")
        self.sh(f"pvesm activate {VOLUME}", 2)
        guest.wait_incoming(2)
        guest.migrate(2)
        self.sh(f"pvesm migrate commit {VOLUME}")
        guest.moves(2, "after the migration")
        guest.end(2)
        self.assertEqual(guest.damage(2), [])
        self.sh(f"pvesm deactivate {VOLUME}", 2)
        wait_until(lambda: self.sh(f"blockdev --getro {san.device(1)}", 3) == "0", "the LUN is writable on n3 again", SLOW, 1)

    def a_guests_group_stays_inactive(self):
        mark = f"/var/lib/storaged/guest-luns/{san.wwid(1)}"
        self.sh(f"mkdir -p /etc/pve/nodes/n1/qemu-server; echo 'scsi0: {VOLUME}' > /etc/pve/nodes/n1/qemu-server/900.conf")
        self.sh("pvesm lun scan")
        wait_until(lambda: self.on(3, f"test -e {mark}")[0] == 0, "n3 marks the LUN", SLOW, 1)
        self.assertIn("STORAGED_GUEST=1", self.sh(f"udevadm trigger -w {san.device(1)}; udevadm info {san.device(1)}", 3))
        self.sh("rm /etc/pve/nodes/n1/qemu-server/900.conf; pvesm lun scan")
        wait_until(lambda: self.on(3, f"test -e {mark}")[0] != 0, "n3 removes the mark", SLOW, 1)

    def volume_group(self):
        self.sh(f"pvesm vg add {san.wwid(2)} --vgname ibm")
        self.refused(f"pvesm add lvm ibm --vgname ibm --base {VOLUME}", "not on LUN")
        self.sh("pvesm add lvm ibm --vgname ibm")
        for change in "remove san", "set san --disable 1", "set san --nodes n1,n2":
            self.refused(f"pvesm {change}", "storage 'ibm' is on a LUN")
        self.refused(f"pvesm activate san:0.0.2.scsi-{san.wwid(2)}", "disks of storage 'ibm'", 2)
        self.sh("pvesm remove ibm")
        # The lab's udev lacks the rule for such links.
        self.sh("ln -s /dev/$(ls /sys/class/scsi_device/*:2/device/block) /dev/disk/by-id/scsi-SLABARRAY_LUN_2\n"
                "pvesm add lvm ibm --vgname ibm --base san:0.0.2.scsi-SLABARRAY_LUN_2 --nodes n1 --dry-run")
        self.sh(f"pvesm add lvm ibm --vgname ibm --base san:0.0.2.scsi-{san.wwid(2)}")
        self.refused("pvesm remove san", "base of storage 'ibm'")

    def move_and_drain(self):
        conf, disk = "/etc/pve/nodes/n1/qemu-server/100.conf", VOLUME.replace("san:", "ibm:vm-100-")
        serial = next(lun["serial"] for lun in self.data("lun list")["luns"] if lun["wwid"] == san.wwid(1))
        self.sh(f"mkdir -p {os.path.dirname(conf)}; echo virtio0: san:0.0.1.scsi-SLAB_ARRAY_{serial} > {conf}")
        self.refused(f"pvesm lun remove {san.wwid(1)}", "virtio0 of guest 100")
        self.sh(f"echo virtio0: {VOLUME} > {conf}")
        self.sh("pvesm add dir files --path /share/files --content images --nodes n1")
        self.sh(f"pvesm move {VOLUME} files --format raw; pvesm drain files --to ibm; grep {disk} {conf}")
        self.sh(f"pvesm activate {disk}; cmp -n 1M $(pvesm path {disk}) {san.device(1)}; pvesm deactivate {disk}")
        self.refused(f"pvesm move {disk} san", "can't create")

    def fencing(self):
        self.sh(f"pvesm unmark {VOLUME}; pvesm activate {VOLUME}", 3)
        self.refused("pvesm fence n3", "iscsi can't fence")
        self.sh("pvesm set san --content none")
        self.refused("pvesm fence n3", "iscsi can't fence")
        self.sh(f"pvesm deactivate {VOLUME}", 3)
        conf = "/etc/pve/nodes/n3/qemu-server/300.conf"
        self.sh(f"mkdir -p {os.path.dirname(conf)}; echo virtio0: {VOLUME} > {conf}")
        self.refused("pvesm fence n3", "iscsi can't fence")
        self.sh(f"rm {conf}; pvesm fence n3")
        self.refused(f"dd if=/dev/zero of={san.device(2)} bs=1M seek=511 count=1 oflag=direct", "Invalid exchange", 3)

    def separation(self):
        self.sh("pvesm separate prepare n2 --storage solo --type dir --path /srv/solo; pvesm separate move n2; pvesm separate detach n2")
        self.assertEqual((self.sessions(2), self.sh("ls /sys/kernel/dlm | grep ibm || true", 2)), ([], ""))
        self.refused("pvesm separate verify n2", "remove that node's initiator name")
        san.allow(self.lab, "10.77.2.2", "unbind")
        self.sh("pvesm separate verify n2")
        san.allow(self.lab, "10.77.2.2")
        self.sh("pvesm separate abort n2")
        self.sh("pvesm alloc ibm 200 '' 4M", 2)


if __name__ == "__main__":
    main()
