#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: no-lost-write
"""The type zfs against a server with OpenZFS, LIO and sshd, over two portals."""
import json
import os

from tests.lab.labkit import node, web
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import Guest
from tests.lib.lab.laboracle import Oracle, finds
from tests.lib.lab.labtarget import STOP_MULTIPATHD
from tests.lib.lab.labzfs import DISK, FAULTS, SLOW, ZfsStory
from tests.lib.web.browser import needs_browser, run_scenario

TARGET, KEYS = "iqn.2026-01.lab.test:zfs", "/etc/pve/priv/zfs"
GROUP, DEVICE = f"/iscsi/{TARGET}/tpg1", "/dev/storaged/iscsi/tank/vm-100-disk-0"
SAVED = "/etc/rtslib-fb-target/saveconfig.json"
SERVICES = """modprobe -a iscsi_target_mod target_core_iblock; mount -t configfs configfs /sys/kernel/config
              dmsetup create pool --table '0 2097152 linear /dev/vdb 0'; mkdir -p /run/dbus; dbus-daemon --system
              mkdir -p /run/sshd /root/.ssh; cp /share/key.pub /root/.ssh/authorized_keys; /usr/sbin/sshd -o KexAlgorithms=curve25519-sha256"""
LAB = ("--luns", "0", "--lock", "none", "--storaged", "--zfs", "server")


class ServerStory(ZfsStory):
    TYPE = "zfs"

    @property
    def config(self):
        return {"portal": f"10.77.2.{self.SERVER}", "target": TARGET, "pool": "tank/data", "iscsiprovider": "LIO", "lio_tpg": "tpg1",
                "blocksize": "16k", "sparse": "1"}

    def add(self, **other):
        return "pvesm add zfs tank " + " ".join(f"--{key} '{value}'" for key, value in {**self.config, **other}.items())

    def targetcli(self, *lines):
        self.server("targetcli <<END\n" + "\n".join(lines) + "\nexit\nEND")

    def setUp(self):
        if os.path.exists(f"{self.lab.share}/key"):
            return
        portal, nodes = self.config["portal"], node.all_of(self.lab)
        self.sh(f"ssh-keygen -t ed25519 -N '' -f /share/key; mkdir -p {KEYS}; cp /share/key {KEYS}/{portal}_id_rsa")
        self.server(f"{SERVICES}; zpool create -O compression=on tank /dev/mapper/pool; zfs create tank/data")
        self.targetcli("set global auto_add_default_portal=false", f"/iscsi create {TARGET}",
                       *(f"{GROUP}/portals create 10.77.{net}.{self.SERVER}" for net in (2, 3)),
                       *(f"{GROUP}/acls create iqn.2026-01.lab.test:n{n}" for n in nodes))
        self.sh(f"ssh-keyscan -T 60 -t ed25519 {portal} > {KEYS}/{portal}_known_hosts")
        for n in nodes:  # targetcli wants a dot in the domain; strict is Debian's default
            self.sh("""sed 's/01.lab:/01.lab.test:/; s/find_multipaths no/find_multipaths strict/; /noop_out/d' /share/node/san-up |
                       sh > /run/san-up.log 2>&1""", n)

    def devices(self, n=1):
        """The numbers of paths and of maps."""
        names = self.sh("ls /sys/block", n).split()
        return tuple(sum(name.startswith(prefix) for name in names) for prefix in ("sd", "dm-"))

    def saved_luns(self):
        """Where Proxmox VE looks for them."""
        return [lun["storage_object"] for lun in json.loads(self.server(f"cat {SAVED}"))["targets"][0]["tpgs"][0]["luns"]]

    def check_empty(self):
        super().check_empty()
        self.assertEqual((self.saved_luns(), self.devices()), ([], (0, 0)))


class Contract(ServerStory, LabCase):
    """Emulated, targetcli takes seconds for each LUN, so the whole suite does not fit into one slice."""
    KIND, SERVER, UP = "zk", 2, ("--nodes", "1", *LAB)

    def test_even_tests(self):
        self.run_contract("zfs", self.config, "export CONTRACT_HALF=0", FAULTS, is_lasting=True)

    def test_odd_tests(self):
        self.run_contract("zfs", self.config, "export CONTRACT_HALF=1", FAULTS, is_lasting=True)


class Alone(ServerStory, LabCase):
    KIND, SERVER, UP = "za", 2, ("--nodes", "1", *LAB)

    @needs_browser
    def test_form(self):
        password = os.urandom(8).hex()
        self.sh(f"pvesm user add admin@pve --role Administrator --password {password}")
        run_scenario("lab-zfs", web.forward(self.lab, 1), "admin@pve", password, {"facts": lambda: self.config})
        self.remove("zfs")

    def test_story(self):
        self.steps(self.wrong_settings, self.existing_lun, self.snapshots, self.nothing_needed_is_destroyed, self.template_and_clone,
                   self.add_local_storage, self.snapshots_move, self.guest_of_proxmox, self.outages, self.guests_group_stays_inactive,
                   self.without_multipath, self.long_list, self.remove)

    def remove(self, storage="tank"):
        self.sh(f"pvesm remove {storage}")
        wait_until(lambda: not self.sh("ls /sys/class/iscsi_session"), "no session", SLOW, 1)

    def wrong_settings(self):
        for wrong, message in (({"iscsiprovider": "comstar"}, "'comstar' is not supported"), ({"lio_tpg": "tpg2"}, "no target .* tpg2"),
                               ({"pool": "tank;true"}, "invalid"), ({"target": "iqn.$HOME"}, "invalid"), ({"pool": "tank/dada"}, "no dataset")):
            self.refused(self.add(**wrong), message)
        portal = self.config["portal"]
        known = f"{KEYS}/{portal}_known_hosts"
        self.sh(f"mv {known} /run/known")
        self.refused(self.add(), "host key")
        self.sh(f"mkdir -p /root/.ssh; cp /run/known /root/.ssh/known_hosts; {self.add()} --dry-run; echo {portal} $(cat /share/key.pub) > {known}")
        self.refused(self.add(), "host key")
        self.sh(f"cp /run/known {known}")

    def existing_lun(self):
        """With the name that older versions of Proxmox VE gave it."""
        self.server("zfs create -V 4M tank/data/vm-100-disk-0; zvol_wait; echo theirs | dd of=/dev/zvol/tank/data/vm-100-disk-0 conv=fsync,nocreat")
        self.targetcli("/backstores/block create vm-100-disk-0 /dev/zvol/tank/data/vm-100-disk-0", f"/iscsi/{TARGET} create 9",
                       *(f"/iscsi/{TARGET}/tpg{n}/luns create /backstores/block/vm-100-disk-0" for n in (1, 9)))
        before = self.server(f"cat {SAVED}")
        self.sh(self.add())
        self.assertEqual((self.read(DISK), self.devices()), ("theirs", (0, 0)))
        self.sh("pvesm alloc tank 101 '' 1M")
        self.server("zfs set sync=standard tank/data")
        self.sh("pvesm alloc tank 102 '' 1M")
        self.assertEqual(self.server("zfs list -Hro sync -t volume tank/data").split(), ["always", "always", "standard"])
        self.server("zfs inherit sync tank/data")
        self.sh("pvesm free tank:vm-101-disk-0; pvesm free tank:vm-102-disk-0")
        self.sh("pvesm lun scan")
        self.assertEqual(self.devices(), (0, 0))
        self.sh(f"pvesm activate {DISK}")
        wwid = self.data("lun list")["luns"][0]["wwid"]
        for command in f"vg add {wwid} --vgname mine --locking none", f"lun remove {wwid}":
            self.refused(f"pvesm {command}", "tank")
        self.sh(f"pvesm deactivate {DISK}")
        self.refused(f"pvesm free {DISK}", "in another way")
        self.assertEqual(self.server(f"cat {SAVED}"), before)
        self.targetcli(f"/iscsi/{TARGET} delete 9")
        self.sh(f"pvesm free {DISK}")
        self.check_empty()

    def long_list(self):
        stem = f"{KEYS}/{self.config['portal']}"
        super().long_list(f"ssh -i {stem}_id_rsa -oUserKnownHostsFile={stem}_known_hosts {self.config['portal']}")

    def guest_of_proxmox(self):
        """Its QEMU logs in by itself, so the node has neither a device nor a lease."""
        self.sh("pvesm alloc tank 100 '' 4M")
        lun = json.loads(self.server(f"cat {SAVED}"))["targets"][0]["tpgs"][0]["luns"][0]["index"]
        conf = "/etc/pve/nodes/n1/qemu-server/100.conf"
        self.sh(f"""mkdir -p {os.path.dirname(conf)} /run/qemu-server; echo virtio0: {DISK} > {conf}
            qemu-system-x86_64 -S -m 16 -nodefaults -display none -daemonize -pidfile /run/qemu-server/100.pid \\
                -qmp unix:/run/qemu-server/100.qmp,server=on,wait=off -iscsi initiator-name=iqn.2026-01.lab.test:n1 \\
                -drive file=iscsi://{self.config['portal']}/{TARGET}/{lun},if=none,id=drive-virtio0,format=raw \\
                -device virtio-blk,drive=drive-virtio0,id=virtio0""")
        for verb in "free", "template":
            self.refused(f"pvesm {verb} {DISK}", "in use by guest 100")
        self.sh(f"cp /run/qemu-server/100.pid /run/pid; pkill -F /run/pid; pidwait -F /run/pid || true; rm {conf}; pvesm free {DISK}")

    def outages(self):
        self.sh(f"pvesm alloc tank 100 '' 4M; pvesm activate {DISK}")
        self.assertEqual((self.saved_luns(), self.devices()), (["/backstores/block/tank-data-vm-100-disk-0"], (2, 1)))
        self.sh(f"iscsiadm -m session -u -r $(iscsiadm -m session | sed -n 's/.*\\[\\(.*\\)] 10.77.3.{self.SERVER}.*/\\1/p')")
        wait_until(lambda: self.devices() == (2, 1), "the path of the new session", SLOW, 1)
        self.server("zfs set sync=always tank/data")
        oracle = Oracle(self.lab, "server", DEVICE, pause=200)
        writer, alive = oracle.write(1), self.time("pvesm status")
        self.server(f"cp {SAVED} /share/saved.json")
        node.freeze(self.lab, self.SERVER)
        self.wait_state("unresponsive")
        self.check_status_time(alive)
        node.thaw(self.lab, self.SERVER)
        self.wait_state("active")
        self.wait_for_writes(oracle)
        node.power_cut(self.lab, self.SERVER)
        node.boot(self.lab, self.SERVER)
        self.wait_state("unresponsive")
        node.wait_ready(self.lab, self.SERVER)
        self.server(f"{SERVICES}; zpool import -d /dev/mapper tank; zvol_wait; install -D /share/saved.json {SAVED}; targetctl restore")
        self.wait_state("active")
        self.wait_for_writes(oracle)
        self.assertEqual((finds(writer.end()), finds(oracle.verify(1))), ({}, {}))
        self.lun_is_not_restored()
        self.sh(f"pvesm deactivate {DISK}; pvesm free {DISK}")
        self.check_empty()

    def lun_is_not_restored(self, left=(0, 1)):
        """As after a boot at which LIO started before the pool was imported. A guest still has the old paths."""
        before, read = self.devices(), f"dd if={DEVICE} of=/dev/null count=1 iflag=direct"
        self.server(f"cp {SAVED} /share/saved.json")
        holder = self.must(1, f"exec 3< {DEVICE}; setsid sleep infinity > /dev/null 2>&1 & echo $!")
        self.targetcli("/backstores/block delete tank-data-vm-100-disk-0")
        self.server(f"cp /share/saved.json {SAVED}")
        self.refused("pvesm alloc tank 101 '' 4M", "not restored.*vm-100-disk-0")
        self.wait_state("degraded", DISK)
        self.assertEqual(self.devices(), left)
        self.assertNotIn("running", self.on(1, "cat /sys/block/sd*/device/state")[1])
        self.server("targetctl restore")
        wait_until(lambda: self.devices() == before and self.on(1, read)[0] == 0, "its paths return", SLOW, 1)
        self.wait_state("active")
        self.sh(f"kill {holder}")

    def without_multipath(self):
        self.sh(STOP_MULTIPATHD)
        self.sh(f"echo 'blacklist {{\n devnode .*\n}}' > /etc/multipath.conf; pvesm alloc tank 100 '' 4M; pvesm activate {DISK}")
        self.lun_is_not_restored(left=(2, 0))
        self.sh(f"pvesm deactivate {DISK}; pvesm free {DISK}")


class Cluster(ServerStory, LabCase):
    KIND, SERVER, UP = "zc", 4, ("--nodes", "3", "--cluster", *LAB)

    def test_story(self):
        self.sh(self.add())
        self.steps(self.migration, self.no_stale_path, self.not_fenced, self.add_local_storage, self.guest_moves, self.separation)

    def migration(self):
        self.wait_state("active", n=2)
        self.sh("pvesm alloc tank 100 '' 4M")
        self.check_migration(DISK, DEVICE)
        self.sh(f"pvesm free {DISK}", 2)
        self.assertEqual([self.devices(n) for n in (1, 2, 3)], [(0, 0)] * 3)

    def no_stale_path(self):
        self.sh("pvesm alloc tank 100 '' 4M; for s in /sys/class/scsi_host/*/scan; do echo - - - > $s; done", 2)
        wait_until(lambda: self.devices(2)[0] == 2, "the paths that the scan has found", SLOW, 1)
        self.sh(f"pvesm free {DISK}")
        wait_until(lambda: self.devices(2) == (0, 0), "no path", SLOW, 1)

    def separation(self):
        guest = Guest(self, 3, 103, "tank", iops=2)
        self.sh("modprobe loop; truncate -s 200M /share/solo.img; mkfs.ext4 -q /share/solo.img; mkdir /solo; mount -o loop /share/solo.img /solo", 3)
        self.sh("pvesm separate prepare n3 --storage solo --type dir --path /solo; pvesm separate move n3; pvesm separate detach n3")
        self.assertRegex(guest.volume(), "^solo:")
        guest.stop_and_check()
        self.refused("pvesm separate verify n3", "initiator name")
        self.targetcli(f"{GROUP}/acls delete iqn.2026-01.lab.test:n3")
        self.sh("pvesm separate verify n3")


if __name__ == "__main__":
    main()
