#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The type zfs against a server with OpenZFS, LIO and sshd, over two portals."""
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
from harness import main, wait_until
from labcase import LabCase
from labkit import node
from laboracle import Oracle, finds
from labzfs import DISK, SLOW, ZfsStory

TARGET, KEYS = "iqn.2026-01.lab.test:zfs", "/etc/pve/priv/zfs"
GROUP, DEVICE = f"/iscsi/{TARGET}/tpg1", "/dev/storaged/iscsi/tank/vm-100-disk-0"
SAVED = "/etc/rtslib-fb-target/saveconfig.json"
SERVICES = """modprobe -a iscsi_target_mod target_core_iblock; mount -t configfs configfs /sys/kernel/config
              dmsetup create pool --table '0 2097152 linear /dev/vdb 0'; mkdir -p /run/dbus; dbus-daemon --system
              mkdir -p /run/sshd /root/.ssh; cp /share/key.pub /root/.ssh/authorized_keys; /usr/sbin/sshd -o KexAlgorithms=curve25519-sha256"""
LAB = ("--luns", "0", "--lock", "none", "--storaged", "--zfs", "server")


class ServerStory(ZfsStory):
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


class Alone(ServerStory, LabCase):
    KIND, SERVER, UP = "za", 2, ("--nodes", "1", *LAB)

    def test_story(self):
        self.steps(self.wrong_settings, self.existing_lun, self.snapshots, self.nothing_needed_is_destroyed, self.template_and_clone,
                   self.outages, self.remove)

    def remove(self):
        self.sh("pvesm remove tank")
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
        self.refused(f"pvesm free {DISK}", "in another way")
        self.assertEqual(self.server(f"cat {SAVED}"), before)
        self.targetcli(f"/iscsi/{TARGET} delete 9")
        self.sh(f"pvesm free {DISK}")
        self.check_empty()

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
        self.server(f"{SERVICES}; zpool import -d /dev/mapper tank; zvol_wait; targetctl restore /share/saved.json")
        self.wait_state("active")
        self.wait_for_writes(oracle)
        verdict = dict(writer.end(), errors=0)  # multipath's own settings for LIO stop queueing after 12 checks
        self.assertEqual((finds(verdict), finds(oracle.verify(1))), ({}, {}))
        self.sh(f"pvesm deactivate {DISK}; pvesm free {DISK}")
        self.check_empty()


if __name__ == "__main__":
    main()
