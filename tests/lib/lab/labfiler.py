# SPDX-License-Identifier: GPL-2.0-or-later
"""What the stories of SMB and GlusterFS share. Their storage is called nas."""
import itertools
from pathlib import Path

from tests.lab.labkit import libvirt
from tests.lib.base.harness import wait_until
from tests.lib.lab.labguest import Guest
from tests.lib.lab.labtarget import SLOW, TargetStory

PATH = "/mnt/pve/nas"
VOLUME, FILE = "nas:100/vm-100-disk-0.raw", f"{PATH}/images/100/vm-100-disk-0.raw"
ONE_NODE = ("--nodes", "1", "--luns", "0", "--lock", "none", "--storaged", "--layer", "filers")
TWO_NODES = ("--nodes", "2", "--cluster", "--memory", "1G", *ONE_NODE[2:])
THREE_NODES = ("--nodes", "3", "--cluster", *ONE_NODE[2:])
DOMAIN = """<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
<name>web</name><memory unit='MiB'>16</memory><os><type arch='x86_64' machine='pc'>hvm</type></os><devices>{disk}
<serial type='file'><source path='/run/web.counts' append='on'/></serial>
<controller type='usb' model='none'/><memballoon model='none'/></devices>
<qemu:capabilities><qemu:del capability='cpu-unavailable-features'/></qemu:capabilities></domain>"""


class FilerStory(TargetStory):
    """The class has TYPE; ADD, which adds nas; SOLO, the options for a second share or volume; and deny(share, *nodes)."""
    STORAGE = "nas"

    def mounts(self, n=1):
        return self.on(n, f"grep ' - [^ ]*{self.TYPE} ' /proc/self/mountinfo")[1]

    def remove(self):
        self.sh("pvesm remove nas")
        wait_until(lambda: not self.mounts(), "no mount", SLOW, 0.5)

    def hold(self):
        """Starts a process that keeps the mount busy; returns its id."""
        return self.must(1, f"exec 3< {PATH}; setsid sleep infinity > /dev/null 2>&1 & echo $!")

    def check_nothing_else_waits(self, alive):
        self.check_status_time(alive)
        self.refused("pvesm list nas", "unresponsive")
        self.sh("pvesm list local")
        self.assertNotIn("worker", self.data("status --storage nas")[0]["reason"])

    def other_mount_is_left_alone(self):
        self.sh(f"mkdir -p {PATH}; mount -t tmpfs other {PATH}")
        self.refused(self.ADD, r"'other' \(tmpfs\) is mounted")
        self.sh(f"umount {PATH}")

    def check_adoption(self, mount, section, state="active", reason=""):
        """The mount and its section are there before storaged knows of them."""
        self.sh(f"mkdir -p {PATH}; {mount} {PATH}")
        before, holder = self.mounts(), self.hold()
        self.sh(f"printf '\\n{self.TYPE}: nas\\n\\tpath {PATH}\\n{section}' >> /etc/pve/storage.cfg")
        wait_until(lambda: "nas" in self.sh("pvesm status"), "the new section", SLOW, 0.2)
        self.wait_state(state, reason)
        self.sh("pvesm alloc nas 900 '' 1M; pvesm free nas:900/vm-900-disk-0.raw; pvesm remove nas")
        wait_until(lambda: "it is in use" in self.sh("cat /run/storaged.log"), "the warning", SLOW, 0.5)
        self.assertEqual(self.mounts(), before)
        self.sh(f"kill {holder}")
        wait_until(lambda: not self.mounts(), "no mount", SLOW, 0.5)

    def check_names_are_fresh(self, mount):
        """Another client gives the name to a new file, just after this node has read the old one."""
        volume, name = "nas:901/vm-901-disk-0.raw", "images/901/vm-901-disk-0.raw"
        read = self.sh(f"""mkdir -p /run/other; {mount} /run/other; mkdir /run/other/images/901; there=/run/other/{name}; echo 0 > $there
            for i in 1 2 3 4 5; do
                echo $i > $there.new; pvesm activate {volume} > /dev/null
                echo 2 > /proc/sys/vm/drop_caches; read old < {PATH}/{name}
                mv $there $there.$i; mv $there.new $there
                pvesm activate {volume} > /dev/null; read new < {PATH}/{name}; echo $new
            done
            pvesm deactivate {volume} > /dev/null; umount /run/other; rm -r {PATH}/images/901""")
        self.assertEqual(read.split(), list("12345"))

    def long_list(self):
        """Proxmox VE runs qemu-img for each image; a fiftieth of them is timed here."""
        self.sh(f"""cd {PATH}/images; mkdir $(seq 1000 1249)
                    truncate -s 1M $(for i in $(seq 1000 1249); do for d in 0 1 2 3; do echo $i/vm-$i-disk-$d.raw; done; done)""", timeout=5 * SLOW)
        begin, middle, end = map(int, self.sh(f"""echo 2 > /proc/sys/vm/drop_caches; date +%s%3N; pvesm list nas > /run/list; date +%s%3N
            for f in {PATH}/images/100[0-4]/*; do qemu-img info --output=json -f raw $f > /dev/null; done; date +%s%3N""").split())
        self.assertEqual(self.sh("grep -c 'vm-1...-disk' /run/list"), "1000")
        self.tell("time", f"1000 volumes: {middle - begin} ms; with qemu-img {50 * (end - middle)} ms")
        self.assertLess(10 * (middle - begin), 50 * (end - middle))

    def check_contract(self, config, setup):
        """`setup` runs before each test; $1 is its directory."""
        faults = [f"{self.TYPE}.{point}" for point in ("alloc.created", "alloc.linked", "resize.before", "free.before", "free.unlinked")]
        self.run_contract(self.TYPE, config, f"echo '#!/bin/sh\n{setup}' > /run/setup; chmod +x /run/setup; export CONTRACT_SETUP=/run/setup", faults)

    # --- on three nodes

    def cluster_story(self):
        self.steps(self.every_node_is_checked, self.guest_migrates, self.move_and_drain, self.not_fenced, self.separation)

    def every_node_is_checked(self):
        self.deny("vm", 3)
        self.refused(self.ADD, "n3.*refuses access")
        self.deny("vm", 99)
        self.sh(self.ADD)
        for n in 1, 2, 3:
            self.wait_state("active", n=n)

    def guest_migrates(self):
        self.sh("pvesm alloc nas 100 '' 4M")
        self.check_migration(VOLUME, FILE)
        self.sh(f"pvesm free {VOLUME}", 2)

    def libvirt_guest_migrates(self):
        """The guest counts on its disk once a second (tests/lab/witness.S), also after a restart, which reads the last number."""
        def counts():
            """Each node has its own file, because two nodes can't append to one in the lab's share."""
            return [int(word) for n in (1, 2) for word in self.sh("touch /run/web.counts; od -An -v -tu1 /run/web.counts", n).split()]

        def check_writes():
            enough = len(counts()) + 3
            wait_until(lambda: len(counts()) > enough, "the guest writes", 300, 2)
            self.assertLessEqual({(b - a) % 256 for a, b in itertools.pairwise(counts())}, {0, 1})

        libvirt.up(self.lab)  # first, so that the share is mounted for libvirt's user
        self.sh(self.ADD)
        for n in 1, 2:
            self.wait_state("active", n=n)
        self.sh(f"pvesm alloc nas 100 '' 4M; qemu-io -f raw -c 'write -q -s /share/witness.img 0 1k' -c 'write -q -P 18 508 1' {FILE}")
        Path(self.lab.share, "web.xml").write_text(DOMAIN.format(disk=self.sh(f"pvesm guest disk-xml {VOLUME}")), encoding="utf-8")
        self.sh("virsh define /share/web.xml; pvesm guest start web", timeout=600)
        check_writes()
        self.sh("pvesm guest migrate web n2 --online", timeout=600)
        check_writes()
        self.refused(f"pvesm activate {VOLUME}", "n2")
        self.sh("pvesm guest stop web; pvesm guest start web", 2, timeout=600)
        check_writes()
        self.sh(f"pvesm guest stop web; virsh undefine web; pvesm free {VOLUME}", 2, timeout=600)

    def move_and_drain(self):
        self.add_local_storage()
        guest = Guest(self, 1, 101, "files", is_file=True)
        self.sh(f"pvesm move {guest.volume()} nas --format qcow2 --delete 1; grep nas: {guest.conf}")
        self.sh("pvesm drain nas --to files; pvesm set nas --disable 0")
        self.assertRegex(guest.volume(), "^files:")
        self.sh("pvesm drain files --to nas; pvesm set files --disable 0")
        self.assertRegex(guest.volume(), "^nas:")
        self.tell("wrote", f"{guest.stop_and_check()} blocks, none lost")

    def separation(self):
        guest = Guest(self, 3, 103, "nas", is_file=True)
        self.deny("solo", 1, 2)
        self.sh(f"pvesm separate prepare n3 --storage solo --type {self.TYPE} {self.SOLO}", timeout=5 * SLOW)
        self.sh("pvesm separate move n3; pvesm separate detach n3", timeout=5 * SLOW)
        self.assertNotIn(PATH, self.mounts(3))
        self.refused("pvesm separate verify n3", "addresses of that node")
        self.deny("vm", 3)
        self.sh("pvesm separate verify n3")
        self.assertRegex(guest.volume(), "^solo:")
        guest.stop_and_check()
