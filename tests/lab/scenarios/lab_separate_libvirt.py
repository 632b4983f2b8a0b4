#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Node 3 leaves a cluster with HA and libvirt's guests, although storaged is killed in each step. Then both sides reboot."""
import itertools
import subprocess
from pathlib import Path

from tests.lab.labkit import ceph, cluster, libvirt, nfs, node
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL
from tests.lib.lab.labha import HaWords
from tests.lib.lab.labseparate import PATIENCE, STOPPED, SeparateWords

# All are linked clones of the template `gold`, and count on their disks (tests/lab/witness.S).
HOMES = {"web": 3, "db": 3, "shop": 2}
TICKS = 36  # between two writes: 2 s
FILLING = b"gold" * ((4 << 20) // 4 - 256)  # the disk after the boot sector and the counter
DOMAIN = """<domain type='qemu'><name>{name}</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>
<disk type='{kind}'><driver type='{format}' cache='none'/><source {attribute}='{path}'/><target dev='vda'/></disk>
<serial type='file'><source path='/share/{name}.counts' append='on'/></serial>
<controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""
CONTROL = "/share/node/service-control"
KEEP = f"""pkill -KILL -F /run/storaged.pid; {CONTROL} stop clusterfs; mkdir /share/kept.{{n}}
cp -a --parents /etc/corosync /etc/storaged /etc/libvirt /var/lib/corosync /var/lib/storaged /share/kept.{{n}}"""
START = f"""mkdir -p /etc/pve; mknod -m 666 /dev/fuse c 10 229; ln -s /build/clusterfs /usr/local/bin; cp -rsn /share/libvirt/usr /
if [ -e /etc/corosync/corosync.conf ]; then {CONTROL} start corosync; else {CONTROL} start clusterfs; fi"""


class Story(SeparateWords, HaWords):
    def counts(self, name):
        return Path(self.lab.share, f"{name}.counts").read_bytes()

    def writes(self, *names):
        """Each start has continued with the last number that was acknowledged."""
        for name in names:
            enough = len(self.counts(name)) + 3
            wait_until(lambda name=name, enough=enough: len(self.counts(name)) > enough, f"{name} writes", 300, 1)
            self.assertLessEqual({(b - a) % 256 for a, b in itertools.pairwise(self.counts(name))}, {0, 1}, name)

    def sh(self, n, script):
        return self.must(n, "set -e; " + script, timeout=PATIENCE)

    def wait_for(self, n, script):
        wait_until(lambda: self.on(n, script, timeout=PATIENCE)[0] == 0, f"n{n}: {script}", 300, 2)

    def define(self, n, name, volume):
        Path(self.lab.share, f"{name}.counts").touch()
        Path(self.lab.share, f"{name}.xml").write_text(DOMAIN.format(name=name, path=self.sh(n, f"pvesm path {volume}"), **self.DISK))
        self.sh(n, f"virsh define /share/{name}.xml")

    def add_guests(self, storage):
        self.begin(watchdog_s=60)
        libvirt.up(self.lab)
        cluster.on_all(ALL, lambda n: self.wait_for(n, f"pvesm list {storage}"))
        image = Path(self.lab.share, "witness.img").read_bytes()
        Path(self.lab.share, "gold").write_bytes(image[:508] + bytes([TICKS]) + image[509:1024] + FILLING)
        self.sh(3, "cp /share/gold /run")
        self.sh(3, f"pvesm move /run/gold {storage} --vmid 100 --format {self.DISK['format']}")
        self.sh(3, f"pvesm template {self.volume(3, storage, 100)}")
        self.define(3, "gold", gold := self.volume(3, storage, 100))
        for vmid, (name, n) in enumerate(HOMES.items(), 101):
            self.sh(n, f"pvesm clone {gold} {vmid}")
            self.define(n, name, self.volume(n, storage, vmid))
            self.sh(n, f"virsh start {name}")
        self.writes(*HOMES)
        self.sh(3, "virsh destroy db; pvesm guest snapshot add db monday")
        self.monday = self.counts("db")
        self.sh(3, "virsh start db; virsh autostart web; pvesm ha add vm:web")
        self.sh(2, "pvesm guest snapshot add shop monday; pvesm ha add vm:shop")
        self.writes("db")
        self.wait_for(1, "[ $(pvesm ha status | grep -c ', started)') = 2 ]")

    def volume(self, n, storage, vmid):
        (row,) = self.pvesm(n, f"list {storage} --vmid {vmid}")
        return row["volid"]

    def restart(self, n, step=None):
        cluster.restart_storaged(self.lab, n, faults=f"separate.{step}.after=stop" if step else "", signal="KILL")

    def interrupt(self, step, words):
        """It has had its effect, but the journal does not say so."""
        self.restart(1, step)
        self.wait_for(1, "pvesm status --node n2")
        self.run_until_stopped(words)
        self.tell("during", f"n1 is killed in the step {step}")
        self.outsider_writes(self.client)

    def interrupt_mirror(self):
        cluster.restart_storaged(self.lab, 3, faults="move.ready=stop", signal="KILL")
        self.wait_for(1, "pvesm status --node n3")
        self.run_until_stopped("move n3", 3)
        self.tell("during", "n3 is killed while web writes to both storages")
        self.restart(3)
        self.wait_for(1, "test -e /run/ended")
        self.writes("web")

    def run_phase(self, steps, phase, arguments="n3"):
        own = [step["name"] for step in steps if step["phase"] == phase and step["side"] == "node"]
        if own:
            self.restart(3, own[0])
        for step in steps:
            if step["name"] in own:
                self.wait_for(3, STOPPED)
                self.tell("during", f"n3 is killed in the step {own.pop(0)}")
                self.sh(3, "pkill -KILL -F /run/storaged.pid; pidwait -F /run/storaged.pid || true;"  # it may stop again before it answers
                           f"STORAGED_FAULTS={f'separate.{own[0]}.after=stop' if own else ''} setsid storaged >> /run/storaged.log 2>&1 < /dev/null &"
                           "echo $! > /run/storaged.pid")
            elif step["phase"] == phase:
                self.interrupt(step["name"], f"{phase} {arguments}")
        self.restart(1)
        self.wait_for(1, "pvesm status --node n2")
        self.assertNotIn("by hand", self.separate(f"{phase} {arguments}"))

    def leave(self, target):
        options = f"n3 --storage solo {target}"
        self.refuses(f"plan {options}", "HA resource vm:web")
        self.sh(1, "pvesm ha remove vm:web")
        self.refuses(f"plan {options}", "snapshots")
        self.sh(3, "virsh destroy db")
        steps = self.pvesm(1, f"separate plan {options}")["steps"]
        self.run_phase(steps, "prepare", options)
        self.interrupt_mirror()
        self.run_phase(steps, "move")
        self.sh(2, "kill -9 $(cat /run/libvirt/qemu/shop.pid)")
        self.writes("web", "shop")  # HA is still at work
        self.sh(1, "pvesm ha crm-command disarm-ha freeze; pvesm fencing set --mode manual")
        self.wait_for(1, "pvesm ha status | grep -w disarmed")
        self.run_phase(steps, "detach")
        self.run_phase(steps, "verify")
        self.run_phase(steps, "isolate", "n3 --confirm n3")
        for n in 1, 3:
            wait_until(lambda n=n: self.pvesm(n, "separate status n3")["state"] == "done", f"n{n} is done", 300, 2)
        self.sh(1, "pvesm fencing set --mode auto; pvesm ha crm-command arm-ha")

    def reboot(self, n):
        node.boot(self.lab, n)
        node.wait_ready(self.lab, n)
        self.sh(n, START)
        cluster.start_storaged(self.lab, n)
        self.sh(n, "/share/node/libvirt-up")

    def outsider(self, disk):
        """A host that is no member writes to the same server. The end of its input ends it."""
        argv = "ip", "netns", "exec", self.lab.netns, "qemu-io", "-f", "raw", "-t", "directsync", disk
        return self.enterContext(subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1))

    def outsider_writes(self, client):
        client.stdin.write("write -C 0 4k\n")
        self.assertIn("4096,1,", client.stdout.readline())

    def check_disk(self, n, name, storage):
        volume = self.volume(n, storage, 100 + ["gold", *HOMES].index(name))
        self.assertIn(f"{storage}/", self.sh(n, f"virsh domblklist {name} --inactive"))
        self.sh(n, f'qemu-img convert -U "$(pvesm path {volume})" /run/disk; cmp -i 1024 /run/disk /share/gold')

    def play(self, storage, target, outside):
        self.client = self.outsider(outside)
        self.outsider_writes(self.client)
        self.add_guests(storage)
        pid = self.sh(3, "cat /run/libvirt/qemu/web.pid")
        self.leave(target)
        self.writes("web", "shop")
        self.assertEqual(self.sh(3, "cat /run/libvirt/qemu/web.pid"), pid)
        cluster.on_all(ALL, lambda n: self.sh(n, KEEP.format(n=n)))
        for n in ALL:
            node.power_cut(self.lab, n)
        cluster.on_all(ALL, self.reboot)
        self.writes("web", "shop")  # by autostart, and by HA
        self.sh(3, "virsh start db")
        self.writes("db")
        self.sh(3, "virsh destroy db; pvesm guest snapshot rollback db monday")
        n_before = len(self.counts("db"))
        self.sh(3, "virsh start db")
        found = wait_until(lambda: self.counts("db")[n_before:], "db writes", 300, 1)[0]
        self.assertIn((found - self.monday[-1]) % 256, (0, 1))
        (home,) = (n for n in (1, 2) if self.sh(n, "virsh list --name") == "shop")  # HA may choose either
        self.check_disk(home, "shop", storage)
        for name in "gold", "web", "db":
            self.check_disk(3, name, "solo")
        self.assertEqual({row["vmid"] for row in self.pvesm(1, f"list {storage}")}, {100, 103})  # shop still needs the old template
        self.sh(3, "pvesm doctor")
        for one in self.client, self.outsider(outside):
            self.outsider_writes(one)


class OntoSquashedExport(Story, LabCase):
    KIND = "sv"
    UP = ("--nodes", "3", "--luns", "0", "--lock", "none", "--cluster", "--memory", "768M", "--nfs", "--storaged")
    DISK = {"kind": "file", "attribute": "file", "format": "qcow2"}

    def test_onto_an_export_with_root_squash(self):
        self.serve_hook()
        cluster.on_all(ALL, lambda n: self.sh(n, "install -D /share/hook/script /etc/storaged/export-hooks/filer"))
        self.sh(1, f"pvesm add nfs filer --server {nfs.ADDRESSES[1]} --export /vm1 --content images")
        for n in 1, 2:
            nfs.hook(self.lab, 2, "fence-export", f"n{n}", f"10.77.1.{n}", "/squashed").check_returncode()
        Path(nfs.exports(self.lab, 1), "outside").write_bytes(bytes(1 << 20))
        self.play("filer", f"--type nfs --server {nfs.ADDRESSES[2]} --export /squashed", f"nfs://{nfs.ADDRESSES[1]}/vm1/outside")


class OntoOwnPool(Story, LabCase):
    KIND = "sw"
    UP = ("--nodes", "3", "--luns", "0", "--lock", "none", "--cluster", "--memory", "768M", "--ceph", "--storaged")
    DISK = {"kind": "block", "attribute": "dev", "format": "raw"}

    def test_onto_a_pool(self):
        """The outside host has the cluster's user, for another pool. The guests go from the kernel's client to QEMU's."""
        shared, own = self.make_pool("kube"), self.make_pool("solo").removesuffix(" --krbd 1")
        ceph.make_pools(self.lab, ["site"])
        for user, caps in ("kube", "profile rbd pool=kube, profile rbd pool=site"), ("solo", "profile rbd pool=solo network 10.77.1.3/32"):
            ceph.command(self.lab, {"prefix": "auth caps", "entity": f"client.{user}",
                                    "caps": ["mon", "profile rbd, allow command 'osd blocklist'", "osd", caps]})
        cluster.on_all(ALL, lambda n: self.sh(n, "install -D /share/ceph/keyring /etc/ceph/ceph.client.admin.keyring"))
        self.sh(1, f"pvesm add rbd kube {shared}")
        outside = f"rbd:site/outside:id=kube:conf={ceph.host_conf(self.lab)}:keyring={self.lab.share}/kube.keyring"
        subprocess.run(["ip", "netns", "exec", self.lab.netns, "qemu-img", "create", "-q", outside, "1M"], check=True)
        self.play("kube", f"--type rbd {own}", outside)


if __name__ == "__main__":
    main()
